/**
 * Gangs, backfill and preemption between the built-in scheduler and a real master, on four agents with 2 CPUs each. A
 * task runs until the test creates a file with the name of its job, followed by its array index if it has one.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { RunReport } from '../../src/services/api/reports.js';
import {
  API_POLL,
  requestApi,
  type ServicesCluster,
  startServicesCluster,
  waitForScheduler,
} from '../e2e/services-fixture.js';
import { untilAgentsActive } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

const user = userInfo().username;
const submitted: string[] = [];
let cluster: ServicesCluster;
let api: string;

beforeAll(async () => {
  cluster = await startServicesCluster({ agents: 0 });
  for (const n of [1, 2, 3, 4])
    await cluster.addAgent({ resources: 'cpus:2;mem:1024', args: ['--hostname', `127.0.0.${n}`] });
  await untilAgentsActive(cluster);
  api = await waitForScheduler(cluster.master);
});

afterEach(async () => {
  for (const id of submitted.splice(0).reverse())
    await requestApi(api, `/v1/jobs/${id}?stopCurrentJobRuns=true`, undefined, 'DELETE');
  await waitFor('the cluster is empty', async () => {
    const { slaves } = (await (await fetch(`${cluster.master.url}/slaves`)).json()) as {
      slaves: { used_resources: { cpus: number } }[];
    };
    return slaves.every(({ used_resources }) => used_resources.cpus === 0);
  });
});

afterAll(() => cluster?.stop());

const pathOf = (name: string) => join(cluster.scratchDir, name);
const finish = (id: string) => writeFileSync(pathOf(`${id}.end`), '');
const waitFor = (what: string, check: () => boolean | Promise<boolean>) =>
  until(what, check, { ...API_POLL, deadlineMs: 60_000, explain: () => cluster.master.log() });

async function submit(id: string, run: Readonly<Record<string, unknown>>): Promise<void> {
  const line = '$MESOCTL_RANK $HOST $MESOCTL_SIZE $MESOCTL_HOSTS $MESOCTL_LEADER';
  const cmd = `echo "${line}" >> ${pathOf(id)}; until [ -e ${pathOf(id)}$MESOCTL_ARRAY_INDEX.end ]; do sleep 0.3; done`;
  await requestApi(api, `/mesoctl/v1/jobs/${id}`, { id, run: { cmd, mem: 64, user, ...run } }, 'PUT');
  submitted.push(id);
  await requestApi(api, `/v1/jobs/${id}/runs`, {});
}

/** Returns the words that each started task of the job has written, in the order of ranks. */
function startsOf(id: string): readonly string[][] {
  const lines = existsSync(pathOf(id)) ? readFileSync(pathOf(id), 'utf8').split('\n').slice(0, -1) : [];
  return lines.sort().map((line) => line.split(' '));
}

const untilStarted = (id: string, count = 1) =>
  waitFor(`${count} tasks of ${id} have started`, () => startsOf(id).length >= count);

async function runOf(id: string): Promise<RunReport | undefined> {
  return ((await (await requestApi(api, `/mesoctl/v1/jobs/${id}`)).json()) as { runs: RunReport[] }).runs[0];
}

function untilReason(id: string, reason: Readonly<Record<string, unknown>>): Promise<void> {
  return expect
    .poll(async () => (await runOf(id))?.queued?.reason, { timeout: 60_000, interval: 200 })
    .toMatchObject(reason);
}

test('runs two gangs of 3 one after the other, past a gang that is larger than the cluster', async () => {
  await submit('huge', { nodes: 5, cpus: 2 });
  await submit('first', { nodes: 3, cpus: 2 });
  await submit('second', { nodes: 3, cpus: 2 });
  await untilStarted('first', 3);
  await untilReason('huge', { type: 'too-large', agents: 4 });
  await untilReason('second', { type: 'claim', state: 'holding', held: 1 });
  expect(startsOf('second')).toEqual([]);
  finish('first');
  await untilStarted('second', 3);
  for (const members of [startsOf('first'), startsOf('second')]) {
    const hosts = members.map(([, host]) => host);
    const leader = members[0]?.[4];
    expect(new Set(hosts).size).toBe(3);
    expect(leader?.split(':')).toEqual([hosts[0], expect.stringMatching(/^\d+$/)]);
    expect(members).toEqual(hosts.map((host, rank) => [String(rank), host, '3', hosts.join(), leader]));
  }
});

test('starts only the run that ends in time on resources that are held for a gang', async () => {
  await submit('busy', { cpus: 2, timeout: '1h' });
  await untilStarted('busy');
  // A run that downloads has no max_completion_time, so the master reads its estimate from a label.
  const artifacts = [{ uri: pathOf('busy') }];
  await submit('download', { cpus: 2, timeout: '1h', artifacts });
  await untilStarted('download');
  await submit('gang', { nodes: 4, cpus: 2 });
  await untilReason('gang', { state: 'holding', held: 2, expectedAt: expect.any(Number) });
  await submit('endless', { cpus: 1 });
  await submit('long', { cpus: 1, timeout: '2h' });
  await submit('short', { cpus: 1, timeout: '10m', artifacts });
  await untilStarted('short');
  finish('short');
  finish('busy');
  finish('download');
  await untilStarted('gang', 4);
  expect([...startsOf('endless'), ...startsOf('long')]).toEqual([]);
  finish('gang');
  await untilStarted('endless');
  await untilStarted('long');
});

test('preempts only the youngest runs for an app, and reruns them without using an attempt', async () => {
  const ids = ['spare1', 'spare2', 'spare3', 'spare4'];
  for (const id of ids) {
    await submit(id, { cpus: 2, preemptible: true });
    await untilStarted(id);
  }
  await requestApi(api, '/v2/apps', {
    id: '/web',
    cmd: `echo >> ${pathOf('web')}; exec sleep 600`,
    cpus: 1,
    instances: 3,
    user,
  });
  await untilStarted('web', 3);
  expect(await (await requestApi(api, '/v2/apps/web')).text()).not.toContain('mesoctl.');
  await requestApi(api, '/v2/apps/web', undefined, 'DELETE');
  await untilStarted('spare3', 2);
  await untilStarted('spare4', 2);
  const runs = await Promise.all(ids.map(runOf));
  expect(runs.map((run) => run?.preemptions ?? 0)).toEqual([0, 0, 1, 1]);
  expect(runs.map((run) => run?.attempt)).toEqual([1, 1, 1, 1]);
});

test('applies a new priority to the running indexes of a preemptible array', async () => {
  const setPriority = (priority: number) => requestApi(api, '/mesoctl/v1/jobs/sweep/priority', { priority });
  // The leader preempts on the second call of a claim, which is also the first to report that it holds agents.
  const untilHolding = (id: string) => untilReason(id, { type: 'claim', state: 'holding' });
  const countPreempted = async () =>
    /^mesoctl_\w*tasks_preempted_total (\d+)/m.exec(await (await fetch(`${cluster.master.url}/metrics`)).text())?.[1];
  const before = await countPreempted();
  await submit('sweep', { array: '1-5', cpus: 2, preemptible: true });
  await untilStarted('sweep', 4);
  await setPriority(80);
  await untilHolding('sweep');
  expect(await countPreempted()).toBe(before);
  // The array stops claiming once its last index has started.
  finish('sweep1');
  await untilStarted('sweep', 5);
  await submit('normal', { cpus: 2 });
  await untilHolding('normal');
  expect(await countPreempted()).toBe(before);
  await setPriority(20);
  await untilStarted('normal');
  expect(Number(await countPreempted()) - Number(before)).toBe(1);
});

test('starts a waiting gang before the run behind it after a restart of the master', async () => {
  await submit('blocker', { cpus: 2 });
  await untilStarted('blocker');
  await submit('wide', { nodes: 4, cpus: 2 });
  await untilReason('wide', { state: 'holding', held: 3 });
  await submit('later', { cpus: 1 });
  await cluster.master.restart();
  await untilAgentsActive(cluster);
  await untilReason('wide', { state: 'holding', held: 3 });
  finish('blocker');
  await untilStarted('wide', 4);
  expect(startsOf('later')).toEqual([]);
});

test('explains that a gang cannot start with --no-claims, and starts single runs', async () => {
  await cluster.master.restart(['--no-claims']);
  await untilAgentsActive(cluster);
  await submit('stuck', { nodes: 2, cpus: 1 });
  await submit('single', { cpus: 1 });
  await untilStarted('single');
  await untilReason('stuck', { type: 'no-claims', message: expect.stringContaining('--no-claims') });
});
