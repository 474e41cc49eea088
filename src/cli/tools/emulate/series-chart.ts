/**
 * Renders a run as an SVG chart of memory, running tasks and launch rate over time, with a mark at each leader kill.
 */
import { formatCount } from '../../../base/text/format.js';
import type { EmulationSample } from '../../../daemon/emulator/emulation.js';

interface Panel {
  readonly title: string;
  /** Data series, each with one value per sample. */
  readonly lines: readonly (readonly number[])[];
}

const WIDTH = 720;
const LEFT = 64;
const RIGHT = WIDTH - 20;
const TOP = 34;
/** Heights of a panel's title and plot area, in pixels. */
const HEAD = 28;
const PLOT = 96;
const FOOT = 42;
/** The colour-blind-safe palette of Okabe and Ito. */
const COLOURS = ['#0072b2', '#d55e00', '#009e73', '#cc79a7', '#e69f00', '#56b4e9', '#000'];
const GRID = '#ddd';

/** Returns the SVG document. `title` is not escaped and must not contain markup. */
export function renderTimeSeriesSvg(title: string, samples: readonly EmulationSample[]): string {
  const panels = panelsOf(samples);
  const bottom = TOP + panels.length * (HEAD + PLOT);
  const lastMs = Math.max(1, samples.at(-1)?.atMs ?? 0);
  const xOf = (ms: number) => Math.round(LEFT + ((RIGHT - LEFT) * ms) / lastMs);
  const xs = samples.map(({ atMs }) => xOf(atMs));
  const kills = xs.filter((_, at) => (samples[at]?.kills ?? 0) > (samples[at - 1]?.kills ?? 0));
  const [unit, unitMs] = lastMs > 300_000 ? ['minutes', 60_000] : ['seconds', 1_000];
  const step = roundUp(lastMs / unitMs / 8);
  const ticks = Array.from({ length: Math.floor(lastMs / unitMs / step) + 1 }, (_, at) => at * step);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${bottom + FOOT}" font-family="sans-serif" font-size="12" fill="#333">`,
    `<title>${title}</title>`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    `<text x="${LEFT}" y="22" font-size="14" font-weight="bold">${title}</text>`,
    ...panels.flatMap((panel, at) => drawPanel(panel, TOP + at * (HEAD + PLOT) + HEAD, xs, kills)),
    ...ticks.map((tick) => text(xOf(tick * unitMs), bottom + 16, formatCount(tick), 'middle')),
    text(RIGHT, bottom + 34, unit, 'end'),
    ...(kills.length === 0 ? [] : [text(LEFT, bottom + 34, 'dashed: leader failure', 'start')]),
    '</svg>\n',
  ].join('\n');
}

function panelsOf(samples: readonly EmulationSample[]): readonly Panel[] {
  const memory = (samples[0]?.masters?.memoryBytes ?? []).map((_, master) =>
    samples.map(({ masters }) => (masters?.memoryBytes[master] ?? 0) / 1024 ** 2),
  );
  const launches = samples.map(({ atMs, started }, at) => {
    const before = samples[at - 1] ?? { atMs: 0, started: 0 };
    return (1000 * (started - before.started)) / (atMs - before.atMs);
  });
  return [
    ...(memory.length === 0 ? [] : [{ title: 'memory of each master, MiB', lines: memory }]),
    { title: 'running tasks', lines: [samples.map(({ running }) => running)] },
    { title: 'launches per second', lines: [launches] },
  ];
}

function drawPanel({ lines, title }: Panel, top: number, xs: readonly number[], kills: readonly number[]): string[] {
  const highest = Math.max(1, ...lines.flat());
  const step = roundUp(highest / 4);
  const steps = Math.ceil(highest / step);
  const yOf = (value: number) => Math.round(top + PLOT - (PLOT * value) / (steps * step));
  const levels = Array.from({ length: steps + 1 }, (_, at) => at * step);
  const pointsOf = (line: readonly number[]) => line.map((value, at) => `${xs[at]},${yOf(value)}`).join(' ');
  return [
    text(LEFT, top - 8, title, 'start'),
    ...levels.map((level) => text(LEFT - 6, yOf(level) + 4, formatCount(level), 'end')),
    `<path stroke="${GRID}" d="${levels.map((level) => `M${LEFT} ${yOf(level)}H${RIGHT}`).join('')}"/>`,
    `<path stroke="#999" stroke-dasharray="3" d="${kills.map((x) => `M${x} ${top}v${PLOT}`).join('')}"/>`,
    ...lines.map(
      (line, at) => `<polyline fill="none" stroke="${COLOURS[at]}" stroke-width="1.5" points="${pointsOf(line)}"/>`,
    ),
  ];
}

function text(x: number, y: number, words: string, anchor: 'start' | 'middle' | 'end'): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${words}</text>`;
}

/** Rounds up to 1, 2, 5, 10, 20 and so on. */
function roundUp(value: number): number {
  const power = 10 ** Math.max(0, Math.floor(Math.log10(value)));
  return power * ([1, 2, 5].find((digit) => digit * power >= value) ?? 10);
}
