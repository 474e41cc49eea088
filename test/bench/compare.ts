/** Support for benchmarks that compare this checkout with other builds of mesoctl or with other systems. */
import { installBuild } from './builds.js';
import {
  type Figures,
  formatFigure,
  formatMarkdownTable,
  formatRepetitions,
  median,
  recordFigures,
} from './figures.js';

/** Returns the bin/run.js of a build (see builds.ts). */
export async function binPathOf(build: string): Promise<string> {
  const { binPath } = await installBuild(build);
  if (binPath === undefined) throw new Error(`This benchmark cannot run the build '${build}', which has no bin/run.js`);
  return binPath;
}

/**
 * Runs the systems alternately, so that a change in the machine's speed affects all of them. Prints each run, and then a
 * Markdown table with the median, minimum and maximum of each figure.
 */
export async function compare(systems: ReadonlyMap<string, () => Promise<Figures>>, runs: number): Promise<void> {
  const results = new Map([...systems.keys()].map((name) => [name, [] as Figures[]]));
  for (let run = 1; run <= runs; run++)
    for (const [name, measure] of systems) {
      const figures = await measure();
      results.get(name)?.push(figures);
      recordFigures(figures, name);
      console.log(`# run ${run}, ${name}: ${Object.values(figures).map(formatFigure).join('; ')}`);
    }
  printTable(results);
}

/** Prints the table of `compare` for the runs of each system. */
export function printTable(results: ReadonlyMap<string, readonly Figures[]>): void {
  const columns = [...results.values()];
  const rows = [...new Set(columns.flat().flatMap(Object.keys))].map((label) => [
    label,
    ...columns.map((column) => formatRepetitions(column.flatMap((figures) => figures[label] ?? []))),
  ]);
  console.log(formatMarkdownTable(['Median (min to max)', ...results.keys()], rows));
}

/** Returns the duration of `action` in ms. */
export async function timed(action: () => unknown): Promise<number> {
  const startedMs = performance.now();
  await action();
  return performance.now() - startedMs;
}

/** Returns the median of `count` sequential measurements. */
export async function medianOf(count: number, measure: (at: number) => Promise<number>): Promise<number> {
  const samples: number[] = [];
  for (let at = 0; at < count; at++) samples.push(await measure(at));
  return median(samples);
}

export function parseCount(name: string, text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new Error(`${name} must be a positive integer, not '${text}'`);
}
