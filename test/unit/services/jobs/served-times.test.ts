/** An hourly job runs once for each due time, even if the clock is set back. The tables give times in hours. */
import { expect, it } from 'vitest';
import { hasFutureTimes, resumeSchedule, withServedTime } from '../../../../src/services/jobs/served-times.js';
import type { Job, Run } from '../../../../src/services/records/jobs.js';
import { scheduledRunId } from '../../../../src/services/records/run-id.js';
import { jobSpec } from '../../../sim/services/job-simulation.js';

const HOUR = 3_600_000;
const nextHour = (_: unknown, after: number) => (Math.floor(after / HOUR) + 1) * HOUR;
const changedAt = (hour: number) => ({ version: new Date(hour * HOUR).toISOString() });
const served = (first: number, last: number) => ({ served: [{ first: first * HOUR, last: last * HOUR }] });
const JOB: Job = {
  spec: jobSpec([{ enabled: true, startingDeadlineSeconds: 2.5 * 3600 } as never]),
  nextDueAt: 100 * HOUR,
  ...changedAt(0),
};

function run(hour: number, state = 'succeeded', more = {}): Run {
  const id = scheduledRunId('report', hour * HOUR);
  return { id, jobId: 'report', taskId: `${id}.1`, state, dueAt: hour * HOUR, endedAt: hour * HOUR, ...more } as Run;
}

it.each([
  [3, false, '3-5'],
  [5, false, '3-5'],
  [6, false, '3-6'],
  [6, true, '3-6'],
  [7, false, '3-5 7-7'],
  [7, true, '3-5'],
  [1, false, '1-1 3-5'],
])('serving hour %i (skipped: %s) turns 3-5 into %s', (hour, isSkipped, expected) => {
  const job = withServedTime({ ...JOB, ...served(3, 5) }, hour * HOUR, isSkipped, nextHour);
  expect(job.served?.map(({ first, last }) => `${first / HOUR}-${last / HOUR}`).join(' ')).toBe(expected);
});

it.each([
  ['the present', { ...changedAt(10), ...served(1, 10) }, [run(10)], false],
  ['a later version', changedAt(11), [], true],
  ['a later served time', served(1, 11), [], true],
  ['a later run', {}, [run(9), run(11, 'running', { endedAt: undefined })], true],
  ['a later end', {}, [run(9, 'failed', { endedAt: 11 * HOUR })], true],
  ['a job without a schedule', { spec: jobSpec([]) }, [run(11)], false],
])('whether the clock was set back is decided for %s', (_, job, runs, expected) => {
  expect(hasFutureTimes({ ...JOB, ...job }, runs, 10 * HOUR)).toBe(expected);
});

it.each([
  [8, 'its catch-up period allows', {}, []],
  [5, 'that was due already', { nextDueAt: 5 * HOUR }, []],
  [9, 'it was changed at 8', changedAt(8), []],
  [11, 'it was changed in the future', changedAt(50), []],
  [11, 'it ran at 10', {}, [run(10)]],
  [8, 'it ran by hand at 10', {}, [run(10, 'succeeded', { id: 'report.manual' })]],
  [8, 'it ran only in the future', {}, [run(50)]],
  [13, 'it has served the hours until 12', served(8, 12), []],
  [13, 'only its history has these hours', {}, [run(12), run(11), run(10)]],
])('after a step back to hour 10, a job is due at %i if %s', (hour, _, job, runs) => {
  expect(resumeSchedule({ ...JOB, ...job }, runs, 10 * HOUR, nextHour).job.nextDueAt).toBe(hour * HOUR);
});

it.each([
  [11, 'missed', {}, 1],
  [11, 'skipped', {}, 1],
  [11, 'failed', {}, 0],
  [11, 'missed', { taskId: `${run(11).id}.2` }, 0],
  [20, 'skipped', {}, 0],
  [9, 'missed', { startBy: 11 * HOUR, endedAt: 50 * HOUR }, 1],
  [9, 'missed', { startBy: 10 * HOUR, endedAt: 50 * HOUR }, 0],
  [9, 'skipped', { startBy: 11 * HOUR }, 0],
])('after a step back to hour 10, the run of %i that is %s with %j gets %i more chance', (hour, state, more, count) => {
  const { retracted } = resumeSchedule({ ...JOB, ...served(19, 21) }, [run(hour, state, more)], 10 * HOUR, nextHour);
  expect(retracted.size).toBe(count);
});
