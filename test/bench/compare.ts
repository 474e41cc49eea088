/** Support for benchmarks that compare this checkout with other builds of mesoctl or with other systems. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { mesoctlPath } from '../harness/process.mjs';
import { checkOutRelease, releaseOf } from '../upgrade/released.js';
import { quantile } from './report.js';

/** The results of one run, by a label that includes the unit. */
export type Figures = Record<string, number>;

/** Returns the bin/run.js of `mesoctl` (this checkout), of a built checkout's directory, or of a released commit. */
export async function binPathOf(build: string): Promise<string> {
  if (build === 'mesoctl') return mesoctlPath;
  const path = resolve(build, 'bin/run.js');
  return existsSync(path) ? path : (await checkOutRelease(releaseOf(build))).binPath;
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
      console.log(`# run ${run}, ${name}: ${Object.values(figures).map(formatFigure).join(', ')}`);
    }
  printTable(results);
}

/** Prints the table of `compare` for the runs of each system. */
export function printTable(results: ReadonlyMap<string, readonly Figures[]>): void {
  const columns = [...results.values()];
  console.log(`| Median (min to max) | ${[...results.keys()].join(' | ')} |\n|---${'|---'.repeat(results.size)}|`);
  for (const label of new Set(columns.flat().flatMap(Object.keys))) {
    const cells = columns.map((column) => formatCell(column.flatMap((figures) => figures[label] ?? [])));
    console.log(`| ${label} | ${cells.join(' | ')} |`);
  }
}

function formatCell(samples: readonly number[]): string {
  const [median, min, max] = [0.5, 0, 1].map((q) => formatFigure(quantile(samples, q)));
  return samples.length === 0 ? '' : `${median} (${min} to ${max})`;
}

function formatFigure(value: number): string {
  return value >= 100 ? value.toFixed(0) : value.toPrecision(3);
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
  return quantile(samples, 0.5);
}

export function parseCount(name: string, text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new Error(`${name} must be a positive integer, not '${text}'`);
}
