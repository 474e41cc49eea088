/**
 * Scheduled jobs without retries come due while their scheduler is killed repeatedly.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import { isLong } from '../harness/long.js';
import { testSeed } from '../harness/seed.js';
import { createSteps } from '../harness/steps.js';
import { KilledJobs } from './killed-jobs.js';

const KILLS = isLong ? 300 : 10;

let jobs: KilledJobs;

beforeAll(async () => {
  jobs = new KilledJobs();
  await jobs.start();
});

afterAll(() => jobs?.stop());

const step = createSteps();

step(
  `serves every due time and ends every run across ${KILLS} kills of the scheduler`,
  () => jobs.killScheduler(KILLS, seededRandom(testSeed())),
  { timeout: (isLong ? 120 : 10) * 60_000 },
);

step('records a run with the correct result for every due time', () => {
  const { errors, summary } = jobs.auditHistory();
  expect(errors, jobs.schedulerLog()).toEqual([]);
  return summary;
});

// This is not a step: it also checks what ran before a step failed.
test('never starts a run of a job without retries twice', () => {
  expect(jobs.findRepeatedRuns(), jobs.schedulerLog()).toEqual([]);
});
