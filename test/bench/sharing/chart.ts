/** Draws each engine's CPUs over time as stacked areas, with one panel for each policy. */
import { durationOf, ENGINES, type Engine, sum, TOTAL_CPUS, type Trial } from './experiment.js';

const COLOURS: Readonly<Record<Engine, string>> = {
  spark: '#e69f00',
  dask: '#0072b2',
  mpi: '#cc79a7',
  short: '#009e73',
};
const STACK = Object.keys(COLOURS) as Engine[];
const PLOT = { left: 44, top: 96, width: 690, height: 110, pitch: 176 };
const TICK_SECONDS = 20;

export function drawChart(trials: ReadonlyMap<string, Trial>): string {
  const seconds = TICK_SECONDS * Math.ceil(Math.max(...Array.from(trials.values(), durationOf)) / TICK_SECONDS);
  const [width, height] = [PLOT.left + PLOT.width + 26, PLOT.top + trials.size * PLOT.pitch - 26];
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12" fill="#222">`,
    '<title>The CPUs of each engine over time</title>',
    '<rect width="100%" height="100%" fill="#fff"/>',
    text(
      PLOT.left,
      24,
      'CPUs allocated to each engine. The engines are real, and their tasks sleep.',
      'font-size="15"',
    ),
    ...STACK.map((engine, i) =>
      text(PLOT.left + 110 * i, 48, `<tspan fill="${COLOURS[engine]}">■</tspan> ${ENGINES[engine].title}`),
    ),
    text(PLOT.left + 110 * STACK.length, 48, '▼ Work is submitted'),
    ...[...trials].flatMap(([title, trial], i) => [
      `<g transform="translate(${PLOT.left} ${PLOT.top + i * PLOT.pitch})">`,
      ...drawPanel(title, trial, seconds),
      '</g>',
    ]),
    '</svg>\n',
  ].join('\n');
}

function drawPanel(title: string, trial: Trial, seconds: number): string[] {
  const x = (at: number) => Math.round((PLOT.width * at) / seconds);
  const y = (cpus: number) => Math.round(PLOT.height * (1 - cpus / TOTAL_CPUS));
  const end = durationOf(trial);
  const areas = STACK.map((engine, level) => {
    const tops = trial.samples.map(({ cpus }) => y(sum(STACK.slice(0, level + 1).map((one) => cpus[one] ?? 0))));
    const steps = trial.samples.map(({ at }, i) => (tops[i] === tops[i - 1] ? '' : `H${x(at)}V${tops[i]}`));
    return `<path d="M0 ${y(0)}${steps.join('')}H${x(end)}V${y(0)}Z" fill="${COLOURS[engine]}"/>`;
  });
  const ticks = (last: number, step: number) => Array.from({ length: last / step + 1 }, (_, i) => i * step);
  return [
    text(0, -18, `${title}: all work is done after ${Math.round(end)} s`, 'font-weight="bold"'),
    ...ticks(TOTAL_CPUS, 2).flatMap((cpus) => [
      `<path d="M0 ${y(cpus)}H${PLOT.width}" stroke="#ddd"/>`,
      text(-8, y(cpus) + 4, `${cpus}`, 'text-anchor="end"'),
    ]),
    // Each area reaches down to the axis, so the lower ones are drawn over it.
    ...areas.reverse(),
    ...trial.submissions.map(({ at, engine }) => `<path d="M${x(at)} -2l-5 -9h10Z" fill="${COLOURS[engine]}"/>`),
    ...ticks(seconds, TICK_SECONDS).map((at) => text(x(at), y(0) + 17, `${at} s`, 'text-anchor="middle"')),
  ];
}

function text(x: number, y: number, content: string, attributes = ''): string {
  return `<text x="${x}" y="${y}" ${attributes}>${content}</text>`;
}
