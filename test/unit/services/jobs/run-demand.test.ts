/** What the runs of a job demand from an agent. */
import { expect, it } from 'vitest';
import { taskTemplateOf } from '../../../../src/services/jobs/run-demand.js';
import type { RunSpec, Schedule } from '../../../../src/services/spec/job-spec.js';
import { runSpec } from '../../../sim/services/job-simulation.js';

const NIGHTLY: Schedule = {
  id: 'nightly',
  cron: '0 3 * * *',
  timezone: 'UTC',
  startingDeadlineSeconds: 900,
  concurrencyPolicy: 'FORBID',
  enabled: true,
};

it.each<[string, Partial<RunSpec>, Schedule[], number | undefined]>([
  ['an unscheduled job is its time limit', { timeoutSeconds: 60 }, [], 60_000],
  ['a scheduled job is not set', { timeoutSeconds: 60 }, [NIGHTLY], undefined],
  ['a preemptible job is not set', { timeoutSeconds: 60, preemptible: true }, [], undefined],
  ['a job without a time limit is not set', {}, [], undefined],
])('the uninterrupted time of %s', (_, run, schedules, expected) => {
  expect(taskTemplateOf({ id: 'report', labels: {}, schedules, run: runSpec(run) }).uninterruptedMs).toBe(expected);
});
