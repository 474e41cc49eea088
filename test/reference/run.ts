/**
 * The allocator of crowded clusters against the reference and the laws, with other seeds than the commit's.
 *
 *   node --import tsx test/reference/run.ts --soak 20m     new seeds until the time is over, or one fails
 *   node --import tsx test/reference/run.ts --seed 205     one seed
 *
 * Ends with `N passed, N failed, N skipped`.
 */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { isRejection } from '../../src/base/rejection.js';
import { parseDuration } from '../../src/base/text/duration.js';
import { CROWD_SEARCHES } from './crowd-searches.js';
import { findViolation } from './trial.js';

function passes(seed: number): boolean {
  for (const [name, search] of Object.entries(CROWD_SEARCHES)) {
    const violation = findViolation({ ...search, seed });
    if (violation === undefined) continue;
    console.log(`${violation}\nfailed: ${name}; again: node --import tsx test/reference/run.ts --seed ${seed}`);
    return false;
  }
  console.log(`passed: seed ${seed}`);
  return true;
}

const { values } = parseArgs({ options: { soak: { type: 'string' }, seed: { type: 'string' } } });
const soakMs = values.soak === undefined ? 0 : parseDuration(values.soak);
if (isRejection(soakMs)) throw new Error(soakMs.message);
const first = values.seed === undefined ? randomInt(2 ** 30) : Number(values.seed);
if (!Number.isInteger(first)) throw new Error(`--seed takes a whole number, not ${values.seed}`);

const untilMs = performance.now() + soakMs;
let passed = 0;
let failed = 0;
do {
  if (passes(first + passed)) passed++;
  else failed++;
} while (failed === 0 && performance.now() < untilMs);
console.log(`${passed} passed, ${failed} failed, 0 skipped`);
process.exitCode = failed;
