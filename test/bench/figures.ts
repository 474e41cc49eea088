/** The results that benchmarks share with `page.ts`. */
import { appendFileSync } from 'node:fs';

/**
 * Results by label. A label ends with a comma and its unit, as in "Idle memory, MiB", unless the figure is a count or the
 * label says "per second".
 */
export type Figures = Record<string, number>;

/** Figures of one run. Several samples with the same system and label are repetitions. */
export interface Sample {
  /** The name of a build (builds.ts), or the name and version of a peer. */
  readonly system: string;
  readonly figures: Figures;
}

/** Names the file to which `recordFigures` appends each sample as a line of JSON. */
export const SAMPLES_FILE = 'BENCH_SAMPLES_FILE';

/** Reports figures to `page.ts`. It does nothing in a benchmark that runs alone. */
export function recordFigures(figures: Figures, system = 'mesoctl'): void {
  const path = process.env[SAMPLES_FILE];
  const measured = Object.fromEntries(Object.entries(figures).filter(([, value]) => Number.isFinite(value)));
  if (path !== undefined) appendFileSync(path, `${JSON.stringify({ system, figures: measured } satisfies Sample)}\n`);
}

/** Returns the middle value, or the mean of the two middle values. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? Number.NaN) + (sorted[Math.ceil(middle)] ?? Number.NaN)) / 2;
}

/** Rounds to three significant digits, or to a whole number from 100 upwards. */
export function formatFigure(value: number): string {
  return value.toLocaleString('en-US', value >= 100 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 3 });
}

/** Formats the median of repetitions, with their range if they differ. */
export function formatRepetitions(values: readonly number[], unit = ''): string {
  if (values.length === 0) return '';
  const [min, max] = [Math.min(...values), Math.max(...values)].map(formatFigure);
  return `${formatFigure(median(values))}${unit}${min === max ? '' : ` (${min} to ${max})`}`;
}

export function formatMarkdownTable(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const format = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [format(heads), `${'|---'.repeat(heads.length)}|`, ...rows.map(format)].join('\n');
}
