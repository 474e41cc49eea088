/** People see names, short digests and native keys, while scripts keep the stored IDs. */
import { expect, test } from 'vitest';
import { withJobName } from '../../../src/base/text/format.js';
import { createListPrinter } from '../../../src/cli/shared/list/print-services-list.js';
import { describeApp } from '../../../src/cli/workloads/app/show-app.js';
import { describeJob } from '../../../src/cli/workloads/job/show-job.js';
import { judgeJob } from '../../../src/services/diagnosis/run-verdict.js';
import { toProblem } from '../../../src/views/fields/health/problems.js';
import { JOB_COLUMNS, toListedJob } from '../../../src/views/fields/services/service-fields.js';
import { jobSpec } from '../../sim/services/job-simulation.js';
import { reportOf, VERSION } from './fixtures.js';

const job = { spec: { ...jobSpec([]), id: 'shop.migrate', dependencies: ['shop.dump'] }, version: VERSION, runs: [] };
const JOB = { ...job, verdict: judgeJob(job) };

test('job show names the job and its parents', () => {
  expect(describeJob(JOB, 0)).toMatch(/^shop\/migrate .*AFTER +shop\/dump/s);
});

test.each([
  [true, /^shop\/migrate\s+after shop\/dump\n$/],
  [false, /^shop\.migrate\s+after shop\.dump\n$/],
])('job list with isTerminal %s prints %s', async (isTerminal, expected) => {
  const printed: string[] = [];
  const console = { isTerminal, print: (text: string) => printed.push(text) };
  const print = createListPrinter(
    { columns: JOB_COLUMNS, nameOf: () => JOB.spec.id } as never,
    { columns: 'job,schedule', 'no-header': true } as never,
  );
  await print([{ ...toListedJob(JOB, undefined), report: JOB }], { console, nowMs: () => 0 } as never);
  expect(printed).toEqual([expect.stringMatching(expected)]);
});

test('app show has a short digest, native keys, and the parameters that have no key', () => {
  const given = { 'health-start-period': '8999999s', 'shm-size': '64m', tmpfs: '/run', 'pids-limit': '9' };
  const parameters = Object.entries(given).map(([key, value]) => ({ key, value }));
  const docker = { image: `web@sha256:${'ab'.repeat(32)}`, parameters };
  const text = describeApp(reportOf({ container: { type: 'DOCKER', docker } }), 0);
  expect(text).toMatch(/^IMAGE +web@sha256:abababababab$/m);
  expect(text).toMatch(/^OPTIONS +shm_size: 64M, health: \{grace: unlimited\}, .*\/run.*, pids-limit=9$/m);
});

test.each([
  ['app', '/shop/web.v2', 'shop/web.v2'],
  ['job', 'shop.migrate', 'shop/migrate'],
  ['registry', 'hub.example.com', 'hub.example.com'],
])('the problem of the %s %s names %s', (kind, id, name) => {
  const title = `${kind} ${id} failed`;
  const problem = toProblem({ id, cause: 'OTHER', severity: 'CRITICAL', since: 0, subject: { kind, id }, title });
  expect(problem).toMatchObject({ name, text: `${kind} ${name} failed`, piped: { name: id, text: title } });
});

test("a job's name replaces neither a run's ID nor a part of a path", () => {
  const others = 'shop.migrate.20270102T030405Z /opt/shop.migrate';
  expect(withJobName([`${others} of shop.migrate.`], { kind: 'job', name: 'shop.migrate' })).toEqual([
    `${others} of shop/migrate.`,
  ]);
});
