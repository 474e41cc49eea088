import { expect, it } from 'vitest';
import { ServicesClient } from '../../../../src/services/api/services-client.js';
import type { Run } from '../../../../src/services/records/jobs.js';
import type { RunSpec } from '../../../../src/services/spec/job-spec.js';
import { QUEUED_GANG } from '../../../harness/batch-reports.js';
import { jobSpec } from '../../../sim/services/job-simulation.js';
import { FakeMaster } from './fake-master.js';
import { startPort, type TestPort } from './fixture.js';

const { signal } = new AbortController();

function addRun({ services }: TestPort, id: string, run: Partial<RunSpec>): Run {
  const job = { spec: { ...jobSpec([], run), id: id.split('.')[0] ?? '' }, version: '1' };
  services.jobs.jobs.set(job.spec.id, job);
  return services.startRun(job, { id });
}

it('reads a large array in several requests, and finds a failure behind empty pages', async () => {
  const port = await startPort();
  const run = addRun(port, 'render.1', { array: '0-11999' });
  const all = Array.from({ length: 12_000 }, (_, index) => ({
    index,
    state: index === 11_000 ? 'timed-out' : 'succeeded',
  }));
  Object.assign(port.services.jobs, { membersOf: (_: string, from: number) => all.slice(from) });
  const path = '/mesoctl/v1/jobs/render/runs/render.1/members';
  expect((await port.ask('GET', `${path}?state=failed`)).json).toEqual({ members: [], next: 5_000 });
  const client = new ServicesClient({ address: port.address });
  expect(await client.runMembers(run, { first: 9, state: 'failed' }, signal)).toEqual([all[11_000]]);
  expect(await client.runMembers(run, { first: 2, from: 7 }, signal)).toEqual(all.slice(7, 9));
  for (const query of ['from=-1', 'first=x', 'state=odd'])
    expect((await port.ask('GET', `${path}?${query}`)).status).toBe(422);
});

it('hides the runs and tasks of other roles, also in the reason for a wait', async () => {
  const master = await FakeMaster.start();
  master.security = 'required';
  master.callers.set('Bearer ann', { principal: 'ann', security: 'required', level: 'OPERATE', roles: ['ml'] });
  const port = await startPort({ master });
  addRun(port, QUEUED_GANG.runId, { role: 'ml' });
  const hidden = addRun(port, 'report.20260102T030000Z', { role: 'other' });
  const queue = { list: () => [QUEUED_GANG, { ...QUEUED_GANG, runId: hidden.id }], find: () => QUEUED_GANG };
  Object.assign(port.services.jobs, { queue });
  const get = (path: string) => port.ask('GET', `/mesoctl/v1/${path}`, undefined, { authorization: 'Bearer ann' });
  for (const path of ['queue', 'jobs', 'jobs/clean']) {
    const { text } = await get(path);
    expect([text.includes('node-7'), text.includes(hidden.id)]).toEqual([true, false]);
  }
  expect((await get(`jobs/clean/runs/${hidden.id}/members`)).status).toBe(404);
});

it.each([
  [{}, undefined, true],
  [{ nodes: 2 }, undefined, false],
  [{ nodes: 2 }, 16, true],
  [{ nodes: 17 }, 16, false],
  [{ array: '1-2' }, 16, false],
])('the tasks of %j wait for a client that reads %s ranks: %s', async (run, attachedRanks, isAttached) => {
  const port = await startPort();
  addRun(port, 'train.1', run);
  await port.ask('POST', '/mesoctl/v1/jobs/train/runs', { attached: true, attachedRanks });
  expect(port.services.jobsAsked).toMatchObject([{ isAttached }]);
});
