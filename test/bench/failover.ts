/**
 * Measures how soon a new app runs after the loss of one of three masters, which is the leader and has the active scheduler.
 * The master is killed, or stopped with its scheduler, which is as silent as a lost machine.
 *
 *   node --import tsx test/bench/failover.ts [--systems mesoctl,4290e64ec] [--runs 10] [--losses killed,silent]
 *
 * A system is `mesoctl` (this checkout), a released commit, or the directory of a built checkout.
 */
import { chmodSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { OperatorClient } from '../../src/client/operator-client.js';
import { waitForServicesApi, waitForServicesPid } from '../e2e/services-fixture.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { binPathOf, compare, type Figures, parseCount } from './compare.js';
import { printHeader } from './report.js';
import { timeTasks } from './small-cluster/task-markers.js';

const { values } = parseArgs({
  options: {
    systems: { type: 'string', default: 'mesoctl,4290e64ec' },
    runs: { type: 'string', default: '10' },
    losses: { type: 'string', default: 'killed,silent' },
  },
});

/** The cluster becomes idle before the loss. */
const SETTLE_MS = 3_000;
/** The client tries again this often, without waiting for an attempt that the lost master may never answer. */
const RETRY_MS = 50;
const REQUEST_TIMEOUT_MS = 500;

/** A PUT is safe to repeat. */
function timeNewApp({ scratchDir }: Cluster, api: string, id: string): Promise<number> {
  return timeTasks(scratchDir, id, 1, (command) => {
    const body = JSON.stringify({ cmd: `${command}; exec sleep 600`, cpus: 0.1, mem: 32 });
    const headers = { 'Content-Type': 'application/json' };
    const put = () =>
      fetch(`${api}/v2/apps/${id}`, { method: 'PUT', headers, body, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    const isAccepted = () =>
      put().then(
        ({ ok, status }) => ok || status === 409,
        () => false,
      );
    return until(`the app ${id} is accepted`, isAccepted, { deadlineMs: 60_000, pollMs: RETRY_MS });
  });
}

async function makeLeader({ masters }: Cluster, index: number): Promise<void> {
  const client = new OperatorClient({ masters: masters.map(({ address }) => address).join() });
  try {
    const { master } = await client.members();
    if (master.port !== masters[index]?.port)
      await client.changeMembers({ type: 'TRANSFER_LEADERSHIP', transfer_leadership: { name: masters[index]?.name } });
  } finally {
    client.close();
  }
}

async function timeFailover(binPath: string, loss: string): Promise<number> {
  const master = { binPath, args: ['--services', '--services-port', '0'] };
  const cluster = await startCluster({ masters: 3, agents: 1, master, agent: { binPath } });
  try {
    // Tasks run as another user, and create their markers there.
    chmodSync(cluster.scratchDir, 0o755);
    const apis = await Promise.all(cluster.masters.map(waitForServicesApi));
    await timeNewApp(cluster, apis[0] ?? '', 'before');
    const active = apis.indexOf((await fetch(`${apis[0]}/v2/apps`)).headers.get('x-marathon-leader') ?? '');
    const lost = cluster.masters[active];
    if (lost === undefined) throw new Error('no master has the active scheduler');
    await makeLeader(cluster, active);
    const pids = [lost.pid, await waitForServicesPid(lost)];
    await pause(SETTLE_MS);
    if (loss === 'killed') lost.signal('SIGKILL');
    else for (const pid of pids) process.kill(pid, 'SIGSTOP');
    return await timeNewApp(cluster, apis.at(active - 1) ?? '', 'after').finally(() => lost.kill());
  } finally {
    await cluster.stop();
  }
}

const systems = new Map<string, () => Promise<Figures>>();
for (const name of values.systems.split(',')) {
  const binPath = await binPathOf(name);
  systems.set(name, async () => {
    const figures: Figures = {};
    for (const loss of values.losses.split(','))
      figures[`New app, ${loss} master, ms`] = await timeFailover(binPath, loss);
    return figures;
  });
}
printHeader('three masters and one agent');
await compare(systems, parseCount('--runs', values.runs));
