/** The Python pool against three secured masters and two agents. The programs are in pool/cases.py. */
import { randomUUID } from 'node:crypto';
import { cpSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { pause } from '../../src/base/system/pause.js';
import { openSessionOutput } from '../../src/client/container-session.js';
import type { Access, OperatorClient } from '../../src/client/index.js';
import type { Task } from '../../src/wire/gen/mesos.js';
import { isTerminal } from '../../src/wire/task-state.js';
import { cleanEnvironment, type Daemon } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { projectRoot, until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { buildEnvironment } from './pool/environment.js';
import { openTunnel } from './tunnel.js';

const TIMEOUT_MS = 300_000;
const ACCOUNTS = {
  owner: { level: 'OPERATE', roles: { names: ['ml'] }, run_as: { names: ['root'] } },
  colleague: { level: 'OPERATE', roles: { names: ['ml'] }, run_as: { names: ['root'] } },
  outsider: { level: 'OPERATE', roles: { names: ['web'] }, run_as: { names: ['root'] } },
  viewer: { level: 'VIEW', roles: { names: ['ml'] } },
} as const;

let cluster: SecuredCluster;
let python: string;
let owner: OperatorClient;
const accesses = new Map<string, Access>();
const scratch = (name: string) => join(cluster.daemons.scratchDir, name);

beforeAll(async () => {
  const environment = await buildEnvironment();
  python = environment.python;
  cluster = await SecuredCluster.start({
    masters: 3,
    masterArgs: ['--services', '--services-port', '0'],
    agents: 2,
    agentArgs: ['--docker-registry', environment.images],
    resources: 'cpus:2;mem:4096;disk:1024',
  });
  cpSync(join(projectRoot, 'clients/python/src'), scratch('library'), { recursive: true });
  writeFileSync(scratch('ca.pem'), cluster.authorities.join(''));
  for (const [name, account] of Object.entries(ACCOUNTS)) {
    const access = await cluster.accessOf({ name, ...account });
    accesses.set(name, access);
    writeFileSync(scratch(name), access.authorization?.()?.replace('Bearer ', '') ?? '');
  }
  owner = cluster.operator(accesses.get('owner') ?? {});
}, 600_000);
afterAll(() => cluster?.stop());

function runCase(args: readonly string[], account = 'owner', tunnel?: Awaited<ReturnType<typeof openTunnel>>) {
  const env = cleanEnvironment({
    PYTHONPATH: scratch('library'),
    MESOCTL_MASTER: tunnel?.master ?? cluster.addresses,
    MESOCTL_CA_FILE: scratch('ca.pem'),
    MESOCTL_TOKEN_FILE: scratch(account),
  });
  const options = { cwd: mkdtempSync(scratch('case-')), env, extendEnv: false, timeout: TIMEOUT_MS - 30_000 };
  const [command = '', ...prefix] = [...(tunnel?.launcher ?? []), python];
  const program = execa(command, [...prefix, join(projectRoot, 'test/clients/pool/cases.py'), ...args], options);
  onTestFinished(() => void program.kill('SIGINT'));
  return program;
}

async function firstOutput(program: ReturnType<typeof runCase>): Promise<string> {
  return String(await Promise.race([program, new Promise((resolve) => program.stdout.once('data', resolve))]));
}

/** Starts a client with a busy worker, and resolves with a function that ends it with a signal. */
async function startBusyClient(...args: readonly string[]) {
  const program = runCase(['hang', ...args]);
  await firstOutput(program);
  return (signal: NodeJS.Signals) => {
    process.kill(program.pid ?? Number.NaN, signal);
    return program.catch((error: unknown) => error);
  };
}

async function liveTasks(): Promise<readonly Task[]> {
  const { get_tasks } = await owner.call({ type: 'GET_TASKS' });
  return (get_tasks?.tasks ?? []).filter(({ state }) => !isTerminal(state));
}

async function agentOf(reference: string): Promise<Daemon> {
  const { matches } = await owner.find({ kind: 'TASKS', reference });
  const agent = cluster.daemons.agents.find(({ port }) => port === matches?.[0]?.agent?.port);
  return agent ?? expect.unreachable(`no agent has task ${reference}`);
}

describe('the Python pool', { timeout: TIMEOUT_MS }, () => {
  it.each([
    ['runs a closure and local packages in an image with only Python, and raises a remote error', 'image'],
    ['refuses another minor version, and names both', 'other_version'],
    ['reports invalid options and a missing image', 'cannot_start'],
    ['says why all or some of its workers are waiting', 'unplaced'],
    ['supports map, as_completed, asyncio, cancellation and shutdown', 'executor'],
    ['fails only the call that crashes its worker, and repeats it only if retries allow', 'crashes'],
    ['starts a new run after its lease has expired, and repeats a running call only if retries allow', 'expired_lease'],
    ['runs in its workdir, and takes arguments and batches of results above 64 MiB from joblib', 'large_data'],
    ['gives GridSearchCV on two agents the same result as locally', 'search'],
    ...(isLong
      ? [
          ['fails its calls if no agent could ever run a worker', 'never_placed'],
          ['keeps an idle worker for longer than all timeouts', 'idle'],
        ]
      : []),
  ])('%s', async (_, name) => {
    await runCase([name]);
    expect(await liveTasks()).toEqual([]);
  });

  it('keeps its worker after unpicklable values, and forwards its output to stderr', async () => {
    const stderr = expect.stringContaining('from a subprocess\ngrößer');
    expect(await runCase(['values'])).toMatchObject({ stdout: '', stderr });
  });

  it('reaches its workers through a tunnel to a follower', async () => {
    const { master } = await owner.members();
    const follower = cluster.daemons.masters.find(({ port }) => port !== master.port) ?? expect.unreachable();
    const { stderr } = await runCase(['values'], 'owner', await openTunnel(follower, scratch('tunnel.sock')));
    expect(stderr).toContain('from a subprocess');
  });

  if (isLong)
    it('finishes its calls and stops its run if it is garbage collected or the program exits', async () => {
      expect((await runCase(['no_shutdown'])).stderr).toContain('ran before the exit');
      expect(await liveTasks()).toEqual([]);
    });

  it.each([
    ['in the with block', 'body'],
    ...(isLong
      ? [
          ['during shutdown', 'shutdown'],
          ['without a with block', 'outside'],
        ]
      : []),
  ])('kills its calls and stops its run on Ctrl-C %s', async (_, where) => {
    const end = await startBusyClient(where);
    const stderr = expect.not.stringContaining('queued call ran');
    expect(await end('SIGINT')).toMatchObject({ signal: 'SIGINT', stderr });
    await until('the task is killed', async () => (await liveTasks()).length === 0, { deadlineMs: 45_000 });
  });

  it('replaces a worker after a kill and an agent restart, and reports the verdict of a stopped run', async () => {
    for await (const line of runCase(['lost_tasks'])) {
      const [fault, value = ''] = line.split(' ');
      if (fault === 'kill') await owner.killTask({ task_id: { value } });
      else await (await agentOf(value)).restart();
    }
  });

  it('restarts a worker between calls when the token file changes', async () => {
    await runCase(['new_token', scratch('colleague')]);
    expect(await liveTasks()).toEqual([]);
  });

  it('cannot be entered or started by another role or by level view', async () => {
    const end = await startBusyClient('body');
    const [task = expect.unreachable()] = await liveTasks();
    const { ip: host, port } = await agentOf(task.task_id.value);
    const enter = async (account: string) => {
      const access = cluster.operator(accesses.get(account) ?? {}).accessToAgent(task.agent_id.value);
      const container_id = { value: randomUUID(), parent: task.statuses?.at(-1)?.container_status?.container_id };
      const output = await openSessionOutput(
        { host, port, access },
        {
          type: 'LAUNCH_NESTED_CONTAINER_SESSION',
          launch_nested_container_session: { container_id, command: { value: 'printf inside' } },
        },
      );
      let text = '';
      for await (const { data } of output) text += Buffer.from(data).toString();
      return text;
    };
    expect(await enter('owner')).toBe('inside');
    for (const account of ['outsider', 'viewer']) {
      await expect(enter(account)).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
      await runCase(['denied'], account);
    }
    await end('SIGINT');
  });

  it('runs each of 1,000 calls once while the leader is killed', async () => {
    const { get_master } = await owner.call({ type: 'GET_MASTER' });
    const leader = cluster.daemons.masters.find(({ port }) => port === get_master?.master_info?.port);
    await runCase(['failover', String(leader?.pid)]);
    expect(leader?.running).toBe(false);
  });

  // The two pools share the minute that a lease lasts.
  it('frees the whole run of a killed client, and keeps that of a live one through an agent outage', async () => {
    const live = runCase(['agent_outage']);
    const taskId = (await firstOutput(live)).trim();
    const end = await startBusyClient('body', '30');
    const agent = await agentOf(taskId);
    await agent.kill();
    const outage = pause(65_000);
    await end('SIGKILL');
    await outage;
    await agent.restart();
    const others = async () => (await liveTasks()).filter(({ task_id }) => task_id.value !== taskId);
    await until('the abandoned pool has no task', async () => (await others()).length === 0, { deadlineMs: 45_000 });
    live.stdin.end('\n');
    await live;
    expect(await liveTasks()).toEqual([]);
  });
});
