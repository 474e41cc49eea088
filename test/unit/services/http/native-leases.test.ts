/** Leases in the native API, and the deletion of a job's secrets. test/sim/services/leases.test.ts covers the timing. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { collectJobSecrets } from '../../../../src/services/shell/job-secrets.js';
import { until } from '../../../harness/process.mjs';
import { silentLogger } from '../../http/fixture.js';
import { REPORT, startNativePort, WEB } from './native-fixture.js';

const LEASED = { lease: '1m' };

it('lets only those who may stop a job renew it', async () => {
  const { as, world } = await startNativePort();
  const renew = (account: string) => as(account).act('job', REPORT.name, 'renew');
  await as('ann').apply([REPORT], LEASED);
  for (let round = 0; round < 2; round++) {
    expect((await renew('ann')).json).toMatchObject({ lease_seconds: 60 });
    world.advance(50_000);
  }
  expect([await renew('bob'), await renew('vic')]).toMatchObject([{ status: 404 }, { status: 403 }]);
  world.advance(10_000);
  expect((await renew('ann')).status).toBe(404);
});

it('reports that an expired run and its job have no lease to renew', async () => {
  const { act, ask, world } = await startNativePort();
  const { name } = (await ask('POST', 'runs', { document: REPORT, ...LEASED })).json;
  expect((await act('run', name, 'renew')).json.lease_seconds).toBe(60);
  world.advance(60_000);
  expect((await act('run', name, 'renew')).json.lease_seconds).toBe(0);
  expect((await act('job', REPORT.name, 'renew')).json.lease_seconds).toBe(0);
  expect((await ask('GET', `runs/${name}`)).json.verdict.message).toContain('its lease expired');
});

it.each([
  ['its lease has expired', true],
  ['it was stopped on request', undefined],
])('says whether a run has stopped because %s', async (_, hasExpired) => {
  const { act, ask, world } = await startNativePort();
  const { name } = (await ask('POST', 'runs', { document: REPORT, ...LEASED })).json;
  if (!hasExpired) await act('run', name, 'stop');
  world.advance(60_000);
  const { lease_expired, verdict } = (await ask('GET', `runs/${name}`)).json;
  expect([verdict.code, lease_expired]).toEqual(['cancelled', hasExpired]);
});

it('says that a missing job has lost its lease, unless it was last deleted on request', async () => {
  const { act, apply, as, ask, world } = await startNativePort();
  await apply([REPORT], LEASED);
  world.advance(60_000);
  const replies = [
    await act('job', REPORT.name, 'renew'),
    await ask('GET', `jobs/${REPORT.name}`),
    await ask('POST', 'runs', { job: REPORT.name }),
  ];
  const error = { code: 'NOT_FOUND', message: expect.stringContaining('lease'), details: { lease_expired: true } };
  for (const { json } of replies) expect(json).toMatchObject({ error });
  expect((await as('bob').act('job', REPORT.name, 'renew')).json.error.details).toEqual({});

  await apply([REPORT], LEASED);
  await ask('DELETE', `jobs/${REPORT.name}`);
  world.advance(60_000);
  expect((await act('job', REPORT.name, 'renew')).json.error.details).toEqual({});
});

it('keeps one run of a leased job off the given hosts, in addition to its own constraints', async () => {
  const { apply, ask } = await startNativePort();
  await apply([{ ...REPORT, where: { rack: 'r1' } }], LEASED);
  const whereOf = async (avoid_hosts: readonly string[]) => {
    const { name } = (await ask('POST', 'runs', { job: REPORT.name, avoid_hosts })).json;
    return (await ask('GET', `runs/${name}`)).json.definition.where;
  };
  expect(await whereOf(['a.lan', 'b'])).toEqual({ rack: 'r1', hostname: { not: ['a.lan', 'b'] } });
  expect(await whereOf([])).toEqual({ rack: 'r1' });
  expect((await ask('POST', 'runs', { job: REPORT.name, avoid_hosts: [''] })).status).toBe(422);
});

it("retries a run that avoids hosts with the job's current constraints", async () => {
  const { act, apply, ask } = await startNativePort();
  await apply([{ ...REPORT, where: { rack: 'r1' } }]);
  const { name } = (await ask('POST', 'runs', { job: REPORT.name, avoid_hosts: ['b'] })).json;
  await act('run', name, 'stop');
  await apply([{ ...REPORT, where: { rack: 'r2' } }]);
  const retry = (await act('run', name, 'retry')).json.name;
  expect((await ask('GET', `runs/${retry}`)).json.definition.where).toEqual({ rack: 'r2', hostname: { not: 'b' } });
});

it('stores no receipt for a renewal', async () => {
  const { apply, ask, dispatcher } = await startNativePort();
  await apply([{ ...REPORT, schedule: '0 3 * * *' }], LEASED);
  const answer = vi.spyOn(dispatcher, 'answer');
  for (const action of ['renew', 'pause'])
    await ask('POST', 'actions', { kind: 'job', name: REPORT.name, action }, { 'idempotency-key': action });
  expect(answer.mock.results.map(({ value }) => value)).toEqual([undefined, expect.any(Promise)]);
});

it('refuses a lease that is invalid, or for anything but a new job', async () => {
  const { apply, ask, machine, world } = await startNativePort();
  const invalid = { error: { code: 'BAD_INPUT', details: { fields: [{ path: ['lease'] }] } } };
  for (const lease of ['4s', '25h', '60', '', 60])
    expect((await ask('POST', 'runs', { document: REPORT, lease })).json).toMatchObject(invalid);
  for (const documents of [[REPORT, WEB], [{ kind: 'project', name: 'shop', services: {} }]])
    expect((await apply(documents, LEASED)).json).toMatchObject(invalid);
  await apply([REPORT]);
  expect((await apply([{ ...REPORT, cmd: './other' }], LEASED)).status).toBe(409);
  world.advance(120_000);
  expect(machine.jobs.jobs.size).toBe(1);
});

async function startCollector(isDurable: boolean) {
  const { apply, dispatcher: scheduler, world } = await startNativePort();
  await apply([REPORT], LEASED);
  const secrets = new Map(Object.entries({ plain: undefined, key: REPORT.name, orphan: 'gone' }));
  const operator = {
    listSecrets: async () => Array.from(secrets, ([name, job]) => ({ name, job, version: 3 })),
    deleteSecret: vi.fn(async ({ name }) => void secrets.delete(name)),
  };
  const whenDurable = vi.spyOn(scheduler, 'whenDurable').mockResolvedValue(isDurable);
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void collectJobSecrets({ operator, scheduler, logger: silentLogger, signal: stop.signal });
  await until('the first sweep has found the orphan', () => whenDurable.mock.calls.length > 0);
  await new Promise(setImmediate);
  return { operator, secrets, world };
}

it('deletes the secrets of missing jobs at a takeover, and those of a job when it expires', async () => {
  const { operator, secrets, world } = await startCollector(true);
  expect(operator.deleteSecret.mock.calls.map(([call]) => call)).toEqual([{ name: 'orphan', if_version: 3 }]);
  world.advance(60_000);
  await until('the key is deleted', () => !secrets.has('key'));
  expect([...secrets.keys()]).toEqual(['plain']);
});

it('deletes no secret if the scheduler may have been replaced', async () => {
  expect((await startCollector(false)).secrets.size).toBe(3);
});
