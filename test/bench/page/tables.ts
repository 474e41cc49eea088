/** Formats the results of a section as a region of the performance page, and as ratios to a baseline. */
import { formatFigure, formatMarkdownTable, formatRepetitions, median, type Sample } from '../figures.js';

/** The systems of the two builds under test. All other systems are peers. */
export const SUBJECT = 'mesoctl';
export const BASELINE = 'baseline';

export interface RunResult {
  /** The arguments of `npm run bench --`. */
  readonly line: string;
  readonly column: string | undefined;
  readonly samples: readonly Sample[];
}

export interface Ratio {
  readonly label: string;
  readonly subject: number;
  readonly baseline: number;
  /** Whether the subject is more than 10% worse. */
  readonly isWorse: boolean;
}

const TOLERANCE = 0.1;
/** The units of costs. Lower is better for these, higher for a rate or a plain percentage, and a count has no direction. */
const COST_UNITS = ['s', 'ms', 'µs', 'MiB', '% of a core'];

function splitLabel(label: string): { readonly name: string; readonly unit: string } {
  const unit = [...COST_UNITS, '%'].find((one) => label.endsWith(`, ${one}`));
  return unit === undefined ? { name: label, unit: '' } : { name: label.slice(0, -`, ${unit}`.length), unit };
}

const labelsOf = (samples: readonly Sample[]) => [...new Set(samples.flatMap(({ figures }) => Object.keys(figures)))];
const valuesOf = (samples: readonly Sample[], label: string) => samples.flatMap(({ figures }) => figures[label] ?? []);

/** Returns the table of the subject and its peers, followed by its attribution. */
export function formatRegion(results: readonly RunResult[], build: string, machine: string): string {
  const samples = results
    .flatMap(({ column, samples: own }) => own.map((sample) => ({ ...sample, column })))
    .filter(({ system }) => system !== BASELINE)
    .toSorted((a, b) => Number(b.system === SUBJECT) - Number(a.system === SUBJECT));
  const columns = Map.groupBy(samples, ({ column, system }) => (system === SUBJECT ? (column ?? system) : system));
  const rows = labelsOf(samples).map((label) => {
    const { name, unit } = splitLabel(label);
    const suffix = unit === '' || unit.startsWith('%') ? unit : ` ${unit}`;
    return [name, ...columns.values().map((own) => formatRepetitions(valuesOf(own, label), suffix))];
  });
  return [
    formatMarkdownTable(['Figure', ...columns.keys()], rows),
    `Measured with ${build}, on ${machine}:`,
    ['```sh', ...results.map(({ line }) => `npm run bench -- ${line}`), '```'].join('\n'),
  ].join('\n\n');
}

/** Compares the medians of the two builds. A figure that one of them lacks is NaN. */
export function compareWithBaseline(results: readonly RunResult[]): Ratio[] {
  return [...Map.groupBy(results, ({ column }) => column)].flatMap(([column, runs]) => {
    const samplesOf = (name: string) => runs.flatMap(({ samples }) => samples.filter(({ system }) => system === name));
    const [own, other] = [samplesOf(SUBJECT), samplesOf(BASELINE)];
    if (other.length === 0) return [];
    return labelsOf([...own, ...other]).map((label) => {
      const [subject, baseline] = [median(valuesOf(own, label)), median(valuesOf(other, label))];
      const { unit } = splitLabel(label);
      const isWorse = COST_UNITS.includes(unit)
        ? subject > (1 + TOLERANCE) * baseline
        : (unit === '%' || label.includes('per second')) && subject < (1 - TOLERANCE) * baseline;
      return { label: column === undefined ? label : `${column}: ${label}`, subject, baseline, isWorse };
    });
  });
}

export function formatRatios(ratios: readonly Ratio[]): string {
  const format = (value: number) => (Number.isFinite(value) ? formatFigure(value) : '');
  const rows = ratios.map(({ baseline, isWorse, label, subject }) => [
    label,
    ...[subject, baseline, subject / baseline].map(format),
    isWorse ? 'WORSE' : '',
  ]);
  return formatMarkdownTable(['Figure', 'Build', 'Baseline', 'Ratio', 'By more than 10%'], rows);
}

/** Replaces the text between the two markers of a section. Throws if the page lacks them. */
export function replaceRegion(page: string, section: string, text: string): string {
  const [opening, closing] = [`<!-- measured: ${section} -->\n`, `<!-- end of ${section} -->\n`];
  const [start, end] = [page.indexOf(opening), page.indexOf(closing)];
  if (start < 0 || end < start)
    throw new Error(
      `Cannot write the section ${section}: add the lines ${opening.trim()} and ${closing.trim()} to the page`,
    );
  return `${page.slice(0, start)}${opening}${text}\n${page.slice(end)}`;
}
