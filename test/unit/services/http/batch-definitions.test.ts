/** Dependencies and batch keys on the real port and core, in virtual time. */
import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../../src/base/rejection.js';
import { systemClock } from '../../../../src/base/system/clock.js';
import { Auditor } from '../../../../src/http/audit/auditor.js';
import { parseAcls } from '../../../../src/security/rules/acls.js';
import { createApprover } from '../../../../src/security/rules/create-approver.js';
import { jobSpec } from '../../../sim/services/job-simulation.js';
import { startJobsPort } from './jobs-fixture.js';
import { POD, startSimulatedPort, WEB } from './simulated-port.js';

const OWN = '/mesoctl/v1/jobs';
const job = (id: string, parents: readonly string[] = [], run = {}) => ({
  id,
  dependencies: parents.map((parent) => ({ id: parent })),
  run: { cmd: 'true', ...run },
});

describe("Metronome's dependencies", () => {
  async function start() {
    const port = await startJobsPort();
    await port.ask('POST', '/v1/jobs', job('extract'));
    await port.ask('POST', '/v1/jobs', job('report', ['extract']));
    return port;
  }

  it('are returned as sent and obeyed, and a PUT without them removes them', async () => {
    const { ask, world } = await start();
    expect((await ask('GET', '/v1/jobs/report')).json.dependencies).toEqual([{ id: 'extract' }]);
    await ask('POST', '/v1/jobs/extract/runs');
    world.begin();
    expect(world.ends).toEqual([]);
    world.finish('TASK_FINISHED');
    expect(world.runs).toHaveLength(1);
    await ask('PUT', '/v1/jobs/report', job('report'));
    expect((await ask('DELETE', '/v1/jobs/extract')).status).toBe(200);
  });

  it.each([
    ['PUT', '/v1/jobs/extract', 422, '"extract" after "report" after "extract"', job('extract', ['report'])],
    ['POST', '/v1/jobs', 422, 'cycle', job('self', ['self'])],
    ['POST', '/v1/jobs', 422, 'does not exist', job('other', ['absent'])],
    ['POST', '/v1/jobs/report/schedules', 422, 'both dependencies and a schedule', { id: 'a', cron: '0 2 * * *' }],
    ['DELETE', '/v1/jobs/extract', 409, 'parent of "report"', undefined],
  ])('%s %s is refused with %d: %s', async (method, path, status, text, body) => {
    const { ask } = await start();
    expect(await ask(method, path, body)).toMatchObject({ status, json: { message: expect.stringContaining(text) } });
  });
});

it("does not reveal another role's jobs through dependencies, and records the account", async () => {
  const acls = parseAcls({});
  if (isRejection(acls)) throw new Error(acls.message);
  const { ask, world } = await startJobsPort({
    accessControl: {
      approver: createApprover({ acls, forbidsRoot: false, hasAccounts: true }),
      auditor: new Auditor({ clock: systemClock, member: () => 'm1', write: () => undefined }),
      authenticate: ({ authorization: principal = 'ops' }) => ({
        proof: 'token',
        principal,
        level: 'operate',
        ...(principal === 'ann' && { roles: ['a'] }),
      }),
      onAccountsChanged: () => undefined,
    },
  });
  const ann = async (method: string, path: string, body?: object) => {
    const { json, status } = await ask(method, path, body, { authorization: 'ann' });
    return `${status} ${json.message}`;
  };
  const probe = async () => [
    await ann('PUT', `${OWN}/own`, job('own', ['payroll'])),
    await ann('POST', `${OWN}/own/runs`, { after: [{ jobId: 'payroll' }] }),
  ];
  await ann('POST', '/v1/jobs', job('own'));
  const whenAbsent = await probe();
  await ask('POST', '/v1/jobs', job('payroll', ['own'], { role: 'b' }));
  expect(whenAbsent).toEqual(Array(2).fill('422 cannot depend on job "payroll": it does not exist'));
  expect(await probe()).toEqual(whenAbsent);
  expect(await ann('DELETE', '/v1/jobs/own')).toMatch(/^409 .* parent of \(a job that you may not see\)\./);
  await ask('POST', '/v1/jobs/own/runs');
  expect([world.core.jobs.jobs.get('own')?.account, world.core.jobs.runsOf('own')[0]?.account]).toEqual(['ann', 'ops']);
});

it("lets a new job wait for two hours, while a stored job and Metronome's JSON keep their hour", async () => {
  const { ask, world } = await startJobsPort();
  const large = { cpus: 200 };
  world.stored.set('job report', { kind: 'job', job: { spec: jobSpec([], large), version: '2025-01-01T00:00:00Z' } });
  world.restart();
  world.settle();
  for (const id of ['new', 'report']) await ask('PUT', `${OWN}/${id}`, job(id, [], large));
  await ask('POST', '/v1/jobs', job('metronome', [], large));
  const ids = ['new', 'report', 'metronome'];
  for (const id of ids) await ask('POST', `/v1/jobs/${id}/runs`);
  world.advance(2 * 3_600_000);
  world.cluster.addAgent('large', 1_000);
  world.advance(10_000);
  expect(ids.map((id) => world.core.jobs.runsOf(id)[0]?.state)).toEqual(['starting', 'missed', 'missed']);
});

it.each([
  { ...job('report', ['extract'], { array: '1-3', max_failures: 1, priority: 9, preemptible: true }), suspended: true },
  { ...job('report', [], { nodes: 2, wait: '12h' }), schedule: { cron: '0 2 * * *', start: '2090-01-01T00:00:00Z' } },
])("hides the keys of %j from Metronome's routes, and keeps them after a PUT there", async (definition) => {
  const { ask } = await startJobsPort();
  await ask('POST', '/v1/jobs', job('extract'));
  const { spec } = (await ask('PUT', `${OWN}/report`, definition)).json;
  const { json, text } = await ask('GET', '/v1/jobs/report');
  expect(text).not.toMatch(/"(after|array|max_failures|nodes|priority|preemptible|start|suspended|wait)"/);
  expect((await ask('PUT', '/v0/scheduled-jobs/report', json)).status).toBe(200);
  expect((await ask('GET', `${OWN}/report`)).json.spec).toEqual(spec);
});

it('refuses invalid batch keys in a job and in the request for a run', async () => {
  const { ask } = await startJobsPort();
  await ask('POST', '/v1/jobs', job('report'));
  for (const keys of [
    { array: '5-1' },
    { array: '1', nodes: 2 },
    { max_failures: 1 },
    { nodes: 1001 },
    { priority: 0 },
    { wait: 0 },
    { wait: 'soon' },
  ]) {
    const responses = [
      await ask('PUT', `${OWN}/report`, job('report', [], keys)),
      await ask('POST', `${OWN}/report/runs`, keys),
    ];
    expect(
      responses.map(({ status }) => status),
      JSON.stringify(keys),
    ).toEqual([422, 422]);
  }
});

it.each([
  ['/v2/apps', WEB],
  ['/v2/pods', POD],
])('changes a priority in place under %s, hides it, and keeps it if it is omitted', async (base, app) => {
  const { ask, report, world } = await startSimulatedPort();
  await ask('POST', base, app);
  report('TASK_RUNNING');
  const tasks = [...world.cluster.tasks.keys()];
  for (const body of [{ ...app, priority: 80 }, app])
    await ask('PUT', `${base}${app.id}?partialUpdate=false&force=true`, body);
  expect(world.core.view.apps.get(app.id)?.spec.priority).toBe(80);
  expect([...world.cluster.tasks.keys()]).toEqual(tasks);
  expect((await ask('GET', `${base}${app.id}`)).text).not.toContain('priority');
});
