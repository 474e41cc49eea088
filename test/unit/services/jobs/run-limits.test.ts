/** The rules of docs/reference/jobs.md#run-limits. */
import { expect, it } from 'vitest';
import { RunLimitTable } from '../../../../src/services/core/model/run-limits.js';
import { jobSpec } from '../../../sim/services/job-simulation.js';

const table = new RunLimitTable([
  { role: 'ml', max_priority: 50, default_timeout: 60, max_timeout: 600, account_limit: { cpus: { value: 3 } } },
  { role: 'ml', account: 'ann', max_priority: 80, default_timeout: 90, max_timeout: 900 },
  { role: 'ml', account: 'bob', account_limit: { cpus: { value: 8 } } },
  { role: 'ml/sub', max_priority: 99, default_timeout: 30 },
  { role: 'capped', max_timeout: 600 },
  { role: 'untimed', max_priority: 50 },
]);

it.each([
  ['eve', { priority: 50, timeoutSeconds: 600, cpus: 3 }, /^$/],
  ['eve', { priority: 51 }, /priority 51 exceeds the maximum priority of 50 in role ml\./],
  ['eve', { priority: 51, role: 'ml/sub' }, /of 50 in role ml\./],
  ['eve', { priority: 51, role: 'ml/other' }, /of 50 in role ml\./],
  ['eve', { priority: 51, role: 'web' }, /^$/],
  ['eve', { timeoutSeconds: 660 }, /time limit of 11m\w* exceeds the maximum of 10m/],
  ['eve', { cpus: 0.1, nodes: 30 }, /^$/],
  ['eve', { cpus: 2, nodes: 2 }, /4 cpus exceeds the account limit of 3 cpus/],
  ['ann', { priority: 80, timeoutSeconds: 900 }, /^$/],
  ['ann', { cpus: 4 }, /account limit/],
  ['bob', { cpus: 8 }, /^$/],
  ['bob', { priority: 51 }, /priority/],
  ['bob', { timeoutSeconds: 601 }, /time limit/],
])('the refusal of a run of %s with %j matches %s', (account, run, expected) => {
  expect(table.findExceeded({ role: 'ml', ...run }, account) ?? '').toMatch(expected);
});

it.each([
  [
    { role: 'ml/sub', priority: 70 },
    { timeoutSeconds: 30, priority: 50 },
  ],
  [{ role: 'ml', timeoutSeconds: 601 }, { timeoutSeconds: 600 }],
  [
    { role: 'capped', taskKillGracePeriodSeconds: 301 },
    { timeoutSeconds: 600, taskKillGracePeriodSeconds: 300 },
  ],
])('a run with %j gets %j', (run, changes) => {
  expect(table.apply(jobSpec([], run), 'eve')).toEqual(jobSpec([], { ...run, ...changes }));
});

it.each([
  { role: 'ml', priority: 50, timeoutSeconds: 600, taskKillGracePeriodSeconds: 300 },
  { role: 'untimed', taskKillGracePeriodSeconds: 301 },
])('a run with %j is unchanged', (run) => {
  const spec = jobSpec([], run);
  expect(table.apply(spec, 'eve')).toBe(spec);
});

it('the runs of a job share their limited definition only within an account', () => {
  const spec = jobSpec([], { role: 'ml' });
  expect(table.apply(spec, 'ann')).toBe(table.apply(spec, 'ann'));
  expect(['ann', 'bob'].map((account) => table.apply(spec, account).run.timeoutSeconds)).toEqual([90, 60]);
});
