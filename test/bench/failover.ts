/**
 * Measures how soon a new app runs after the loss of one of three masters, which is the leader and has the active scheduler.
 * The master is killed, or stopped with its scheduler, which is as silent as a lost machine. Nomad loses the leader of three
 * servers in the same ways. Each loss has a new cluster with one agent.
 *
 *   npm run bench -- failover [--systems deb,nomad] [--runs 10] [--losses killed,silent]
 *
 * A system is a build (see builds.ts) or `nomad`. Requires root, and micromamba for Nomad.
 */
import { chmodSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { assertPresent } from '../../src/base/assert.js';
import { OperatorClient } from '../../src/client/operator-client.js';
import { waitForServicesApi, waitForServicesPid } from '../e2e/services-fixture.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { sweep, until } from '../harness/process.mjs';
import { buildEnvironment, installBuild } from './builds.js';
import { compare, parseCount } from './compare.js';
import type { Figures } from './figures.js';
import { enterNetworkNamespace } from './peers/network-namespace.js';
import { installNomad, NomadCluster } from './peers/nomad.js';
import { printHeader } from './report.js';
import { keepRunning, timeTasks } from './small-cluster/task-markers.js';

const { values } = parseArgs({
  options: {
    systems: { type: 'string', default: 'deb,nomad' },
    runs: { type: 'string', default: '10' },
    losses: { type: 'string', default: 'killed,silent' },
  },
});

/** The cluster becomes idle before the loss. */
const SETTLE_MS = 3_000;
/** The client tries again this often, without waiting for an attempt that the lost master may never answer. */
const RETRY_MS = 50;
const REQUEST_TIMEOUT_MS = 500;

const LOSSES = new Map<string, { readonly signal: NodeJS.Signals; readonly label: string }>([
  ['killed', { signal: 'SIGKILL', label: 'Time until a new app runs after `kill -9`, s' }],
  ['silent', { signal: 'SIGSTOP', label: 'Time until a new app runs after a silent loss, s' }],
]);

/** Repeats `submit` until it resolves, and returns the time in ms until the app's process runs. */
function timeNewApp(
  directory: string,
  id: string,
  submit: (command: string, signal: AbortSignal) => Promise<unknown>,
): Promise<number> {
  return timeTasks(directory, id, 1, (command) => {
    const isAccepted = () =>
      submit(keepRunning(command), AbortSignal.timeout(REQUEST_TIMEOUT_MS)).then(
        () => true,
        () => false,
      );
    return until(`the app ${id} is accepted`, isAccepted, { deadlineMs: 120_000, pollMs: RETRY_MS });
  });
}

/** A PUT is safe to repeat. Status 409 means that an earlier attempt is being deployed. */
function timeMesoctlApp({ scratchDir }: Cluster, api: string, id: string): Promise<number> {
  return timeNewApp(scratchDir, id, async (cmd, signal) => {
    const body = JSON.stringify({ cmd, cpus: 0.1, mem: 32 });
    const headers = { 'Content-Type': 'application/json' };
    const { ok, status } = await fetch(`${api}/v2/apps/${id}`, { method: 'PUT', headers, body, signal });
    if (!ok && status !== 409) throw new Error(`status ${status}`);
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

async function timeMesoctl(command: string, signal: NodeJS.Signals): Promise<number> {
  // The launcher replaces the harness's Node and bin/run.js with the build's command.
  const agent = { launcher: ['sh', '-c', 'shift 2; exec "$0" "$@"', command], env: buildEnvironment() };
  const master = { ...agent, args: ['--services', '--services-port', '0'] };
  const cluster = await startCluster({ masters: 3, agents: 1, master, agent });
  try {
    // Tasks run as another user, and create their markers there.
    chmodSync(cluster.scratchDir, 0o755);
    const apis = await Promise.all(cluster.masters.map(waitForServicesApi));
    await timeMesoctlApp(cluster, apis[0] ?? '', 'before');
    const active = apis.indexOf((await fetch(`${apis[0]}/v2/apps`)).headers.get('x-marathon-leader') ?? '');
    const lost = cluster.masters[active];
    if (lost === undefined) throw new Error('no master has the active scheduler');
    await makeLeader(cluster, active);
    const pids = [lost.pid, await waitForServicesPid(lost)];
    await pause(SETTLE_MS);
    if (signal === 'SIGKILL') lost.signal(signal);
    else for (const pid of pids) process.kill(pid, signal);
    return await timeMesoctlApp(cluster, apis.at(active - 1) ?? '', 'after').finally(() => lost.kill());
  } finally {
    await cluster.stop();
  }
}

async function timeNomad(signal: NodeJS.Signals): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
  const nomad = new NomadCluster(directory, { cpus: 2, memoryMb: 1024 }, 3);
  const timeApp = (id: string, server: number) =>
    timeNewApp(directory, id, (command, timeout) =>
      nomad.submit({ id, type: 'service', command, count: 1, cpus: 0.1, memoryMb: 32 }, server, timeout),
    );
  try {
    await nomad.untilReady();
    await timeApp('before', 0);
    await pause(SETTLE_MS);
    const leader = await nomad.findLeader();
    const lost = assertPresent(nomad.servers[leader], 'a Nomad server leads');
    lost.signal(signal);
    return await timeApp('after', (leader + 1) % nomad.servers.length).finally(() => lost.end('SIGKILL'));
  } catch (error) {
    console.error(nomad.logs());
    throw error;
  } finally {
    await nomad.stop().finally(() => sweep(directory));
  }
}

const losses = values.losses
  .split(',')
  .map((name) => assertPresent(LOSSES.get(name), `--losses accepts killed and silent, not '${name}'`));

async function measure(time: (signal: NodeJS.Signals) => Promise<number>): Promise<Figures> {
  const figures: Figures = {};
  for (const { label, signal } of losses) figures[label] = (await time(signal)) / 1000;
  return figures;
}

const systems = new Map<string, () => Promise<Figures>>();
for (const name of values.systems.split(',')) {
  if (name === 'nomad') systems.set(await installNomad(), () => measure(timeNomad));
  else {
    const { command } = await installBuild(name);
    systems.set(name, () => measure((signal) => timeMesoctl(command, signal)));
  }
}
enterNetworkNamespace();
printHeader('three masters and one agent');
await compare(systems, parseCount('--runs', values.runs));
