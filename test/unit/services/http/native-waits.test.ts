import { Agent, request } from 'node:http';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ServicesClient } from '../../../../src/services/api/services-client.js';
import { countWaits } from '../../../../src/services/http/native/waits.js';
import { QUEUED_GANG } from '../../../harness/batch-reports.js';
import { jobSpec } from '../../../sim/services/job-simulation.js';
import { until } from '../../http/fixture.js';
import { startPort } from './fixture.js';
import { startReadsPort } from './reads-fixture.js';
import { WEB } from './simulated-port.js';

const JOB = { run: { cmd: 'x', cpus: 0.1 } };

async function startRun() {
  const fixture = await startReadsPort();
  await fixture.change('PUT', '/mesoctl/v1/jobs/report', JOB);
  const { id } = await fixture.change('POST', '/mesoctl/v1/jobs/report/runs', {});
  return { ...fixture, id: id as string };
}

describe('a read with ?wait', () => {
  it('stays open while the run is pending, and returns its outcome', async () => {
    const { get, id, report, untilWaits } = await startRun();
    const waiting = get(`runs/${id}?wait=1m`);
    await untilWaits(1);
    report(id, 'TASK_RUNNING');
    expect((await get(`runs/${id}?wait=300ms`)).json.verdict).toMatchObject({ state: 'pending', code: 'running' });
    report(id, 'TASK_FAILED', 'Command exited with status 3');
    expect((await waiting).json).toMatchObject({ exit_status: 3, verdict: { state: 'failed' } });
    await untilWaits(0);
  });

  it('returns the verdict of the given version, although the current one is pending', async () => {
    const { change, get, untilWaits } = await startReadsPort();
    const { version } = await change('POST', '/v2/apps', WEB);
    const waiting = get(`apps/shop/web?version=${version}&wait=1m`);
    await untilWaits(1);
    await change('PUT', '/v2/apps/shop/web?force=true', { cmd: 'other' });
    expect((await waiting).json.verdict.code).toBe('superseded');
    expect((await get('apps/shop/web')).json.verdict.state).toBe('pending');
  });

  it('wakes the verdict feed once for a burst of events', async () => {
    const { change, get, report, untilWaits } = await startReadsPort();
    await change('POST', '/v2/apps', { ...WEB, instances: 3 });
    const waiting = get('apps/shop/web?wait=1m');
    await untilWaits(1);
    const abort = vi.spyOn(AbortController.prototype, 'abort');
    onTestFinished(() => abort.mockRestore());
    report('shop_web', 'TASK_RUNNING');
    expect(abort.mock.calls.length).toBeLessThanOrEqual(1);
    await change('DELETE', '/v2/apps/shop/web?force=true');
    report('shop_web', 'TASK_KILLED');
    await waiting;
  });

  it('answers 404 once the app is gone', async () => {
    const { change, get, report, untilWaits } = await startReadsPort();
    await change('POST', '/v2/apps', WEB);
    const waiting = get('apps/shop/web?wait=1m');
    await untilWaits(1);
    await change('DELETE', '/v2/apps/shop/web?force=true');
    report('shop_web', 'TASK_KILLED');
    expect((await waiting).status).toBe(404);
  });

  it('notices a verdict that changes without an event', async () => {
    const { ask, services } = await startPort();
    services.view.watchBackends = () => ({ take: () => new Set() });
    const job = { spec: jobSpec([]), version: '1' };
    services.jobs.jobs.set('report', job);
    const run = services.startRun(job);
    const waiting = ask('GET', `/mesoctl/v2/runs/${run.id}?wait=1m`);
    await until('the request waits', () => countWaits(services) === 1);
    services.runs.set('report', [{ ...run, state: 'succeeded' }]);
    expect((await waiting).json.verdict.state).toBe('ok');
  });

  it('frees its slot when the client of a standby disconnects', async () => {
    const { id, port, untilWaits } = await startRun();
    const standby = await startPort({ services: () => undefined, holder: () => port.address });
    const client = new AbortController();
    const options = { headers: { authorization: 'ann' }, signal: client.signal };
    const waiting = fetch(`${standby.url}/mesoctl/v2/runs/${id}?wait=1m`, options).catch(() => undefined);
    await untilWaits(1);
    client.abort();
    await Promise.all([waiting, untilWaits(0)]);
  });

  it('outlasts the response timeouts of the client and of a standby', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
    onTestFinished(() => void vi.useRealTimers());
    const { id, port, report, untilWaits } = await startRun();
    const standby = await startPort({ services: () => undefined, holder: () => port.address });
    const client = new ServicesClient({ address: standby.address, access: { authorization: () => 'ann' } });
    const { signal } = new AbortController();
    const waiting = client.native.job({ name: 'report', waitMs: 45_000 }, signal);
    await untilWaits(1);
    await vi.advanceTimersByTimeAsync(40_000);
    report(id, 'TASK_FINISHED');
    expect((await waiting)?.verdict.state).toBe('ok');
    expect(await client.native.job({ name: 'none' }, signal)).toBeUndefined();
  });

  it('gets 503 at the end of the term', async () => {
    const { get, id, services, untilWaits } = await startRun();
    const { cursor } = (await get('events')).json;
    const waiting = [get(`runs/${id}?wait=1m`), get(`events?after=${cursor}&wait=1m`, 'bob')];
    await untilWaits(2);
    services.close();
    expect((await Promise.all(waiting)).map(({ status }) => status)).toEqual([503, 503]);
  });

  it('reports no outcome that was not stored', async () => {
    const { get, id, report, services, untilWaits } = await startRun();
    const waiting = get(`runs/${id}?wait=1m`);
    await untilWaits(1);
    services.whenDurable = () => Promise.resolve(false);
    report(id, 'TASK_FINISHED');
    expect((await waiting).status).toBe(503);
  });

  it('ends when the account is deleted', async () => {
    const { accounts, get, id, untilWaits } = await startRun();
    const waiting = get(`runs/${id}?wait=1m`);
    await untilWaits(1);
    accounts.delete('ann');
    expect((await waiting).status).toBe(503);
  });

  it("gets 429 beyond its roles' share and beyond 1,000, and idle waits add no work to a step", async () => {
    const { get, id, port, services, untilWaits, world } = await startRun();
    const agent = new Agent();
    onTestFinished(() => agent.destroy());
    const hold = async (count: number, authorization: string, path: string) => {
      const total = countWaits(services) + count;
      for (let i = 0; i < count; i++)
        request(`${port.url}/mesoctl/v2/${path}`, { agent, headers: { authorization } })
          .on('error', () => undefined)
          .end();
      await untilWaits(total);
    };
    const statusOf = async (account: string) => (await get('logs/none', account)).status;
    await hold(750, 'ann', `runs/${id}?wait=1m`);
    expect([await statusOf('ann'), await statusOf('bob')]).toEqual([429, 404]);
    expect([(await get(`runs/${id}?wait=1m`)).status, (await get(`runs/${id}`)).status]).toEqual([429, 200]);
    await hold(250, 'ops', `runs/${id}?wait=1m`);
    expect([await statusOf('bob'), await statusOf('ops')]).toEqual([429, 429]);
    const lookups = vi.spyOn(services.jobs, 'findRun');
    world.cluster.update(`${id}.1`, 'TASK_RUNNING');
    world.settle();
    expect(lookups).not.toHaveBeenCalled();
  });
});

describe('events', () => {
  type Fixture = Awaited<ReturnType<typeof startReadsPort>>;

  /** Returns a function that waits until the last event has the given text, and returns the texts since its previous call. */
  async function follow({ get }: Fixture, account: string, kind: string) {
    let { cursor } = (await get('events', account)).json;
    return async (last: string) => {
      const seen: string[] = [];
      while (seen.at(-1) !== last) {
        const { json } = await get(`events?after=${cursor}&wait=1m`, account);
        cursor = json.cursor;
        for (const event of json.events)
          if (event.kind === kind) seen.push(`${event.name} ${event.deleted ? 'deleted' : event.verdict.code}`);
      }
      return seen;
    };
  }

  it('report each change of a run once, and not the runs that ended before', async () => {
    const fixture = await startRun();
    const { change, id, report } = fixture;
    const next = await follow(fixture, 'ann', 'run');
    report(id, 'TASK_RUNNING');
    expect(await next(`${id} running`)).toEqual([`${id} running`]);
    report(id, 'TASK_FINISHED');
    expect(await next(`${id} completed`)).toEqual([`${id} completed`]);
    const second = await change('POST', '/mesoctl/v1/jobs/report/runs', {});
    await next(`${second.id} starting`);
    await change('DELETE', '/v1/jobs/report?stopCurrentJobRuns=true');
    expect(await next(`${second.id} deleted`)).toEqual([`${second.id} deleted`]);
  });

  it.each([
    ['app', '/v2/apps/', { cmd: 'x', instances: 0 }, 'stopped'],
    ['job', '/v1/jobs/', JOB, 'ready'],
  ])("report each version and the deletion of one %s, but not another role's", async (kind, path, body, code) => {
    const fixture = await startReadsPort();
    const put = (id: string, labels: object, account: string) =>
      fixture.change('PUT', `${kind === 'job' ? '/mesoctl' : ''}${path}${id}`, { ...body, labels }, account);
    const next = await follow(fixture, 'bob', kind);
    for (const labels of [{}, { a: 'b' }]) {
      await put('hidden', labels, 'ann');
      await put('own', labels, 'bob');
      expect(await next(`own ${code}`)).toEqual([`own ${code}`]);
    }
    await fixture.change('DELETE', `${path}hidden`);
    await fixture.change('DELETE', `${path}own`, undefined, 'bob');
    expect(await next('own deleted')).toEqual(['own deleted']);
  });

  it('name no other work in the reason for a wait, because all readers share them', async () => {
    const { ask, services } = await startPort();
    const { cursor } = (await ask('GET', '/mesoctl/v2/events')).json;
    const { id } = services.startRun({ spec: jobSpec([]), version: '1' });
    Object.assign(services.jobs.queue, { findWithoutPosition: () => QUEUED_GANG });
    services.publish('run_changed_event', { runId: id, state: 'waiting' });
    const [{ verdict }] = (await ask('GET', `/mesoctl/v2/events?after=${cursor}&wait=1m`)).json.events;
    expect([verdict.message.includes('node-7'), verdict.message.includes('030000')]).toEqual([true, false]);
  });

  it("reset a reader with another term's cursor at once", async () => {
    const [before, after] = [await startReadsPort(), await startReadsPort()];
    const { cursor } = (await before.get('events')).json;
    expect((await after.get(`events?after=${cursor}&wait=1m`)).json).toMatchObject({ reset: true, events: [] });
  });
});
