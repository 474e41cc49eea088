/**
 * The seed of random tests: of the commit that is tested, so that every commit meets new cases and each run can be repeated.
 * MESOCTL_SEED gives another; without git it is 1. `offset` is added unless MESOCTL_SEED is set.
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
