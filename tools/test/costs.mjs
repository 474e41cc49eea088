// The recorded cost of each test file that is not trivial. It orders the files, and divides the unit tests into two tiers.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');
const TABLE = join(root, 'test/costs.json');
const MIN_RECORDED_SECONDS = 1;

/** Elapsed seconds and CPU seconds, by the file's path in the project. @type {Record<string, [number, number]>} */
export const COSTS = JSON.parse(readFileSync(TABLE, 'utf8'));

/** Returns `costs` with the figures of the files that passed in `results`, and without trivial or deleted files. */
export function mergeCosts(costs, results) {
  const measured = results
    // These tiers repeat the files of other tiers, with a larger budget or a slower supervisor.
    .filter(({ tier }) => tier !== 'properties' && tier !== 'sanitizers')
    .filter(({ tests }) => tests.every(({ state }) => state === 'passed' || state === 'skipped'))
    .map(({ path, seconds, cpuSeconds }) => [path, [Math.round(seconds), Number(cpuSeconds.toFixed(1))]]);
  const rows = Object.entries({ ...costs, ...Object.fromEntries(measured) })
    .filter(([path, [seconds]]) => seconds > MIN_RECORDED_SECONDS && existsSync(join(root, path)))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(rows);
}

export function recordCosts(results) {
  const rows = Object.entries(mergeCosts(COSTS, results)).map(([path, cost]) => `  "${path}": [${cost.join(', ')}]`);
  writeFileSync(TABLE, `{\n${rows.join(',\n')}\n}\n`);
}
