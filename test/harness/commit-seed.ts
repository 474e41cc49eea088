/**
 * Returns the seed for random tests. It is derived from the HEAD commit, so that each commit tests new cases
 * reproducibly, and is 1 without git. MESOCTL_SEED overrides it. `offset` is added unless MESOCTL_SEED is set.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export function commitSeed(offset = 0): number {
  const given = process.env.MESOCTL_SEED;
  if (given !== undefined && given !== '') return Number(given);
  const cwd = fileURLToPath(new URL('../..', import.meta.url));
  const { stdout } = spawnSync('git', ['rev-parse', 'HEAD'], { cwd, encoding: 'utf8' });
  const seed = Number.parseInt((stdout ?? '').slice(0, 7), 16);
  return (Number.isNaN(seed) ? 1 : seed) + offset;
}
