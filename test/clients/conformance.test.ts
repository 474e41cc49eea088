/**
 * All libraries use one secured cluster at the same time, so that each fault is injected once. Each has an account that
 * is bound to a role with reserved resources. values.test.ts has the cases that need no cluster.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import type { OperatorClient } from '../../src/client/index.js';
import { killServices, waitForServicesApi } from '../e2e/services-fixture.js';
import type { Json } from '../harness/api.mjs';
import type { Daemon } from '../harness/cluster.mjs';
import { identityOf, newAuthority } from '../harness/identities.js';
import { sweep, until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { createSteps } from '../harness/steps.js';
import { ConformanceProgram, DEADLINE_MS } from './conformance-program.js';
import { BUILD_TIMEOUT_MS, installLibraries, LIBRARIES } from './libraries.js';
import { openTunnel } from './tunnel.js';
import { createEventually, eachOf, findLeader, type User as LoggedInUser, logIn, startProgram } from './users.js';

vi.setConfig({ testTimeout: 3 * DEADLINE_MS });

const SMALL = { cpus: 0.01, mem: '32M' };
const MIB = 2 ** 20;

interface User extends LoggedInUser {
  /** Keeps one client through all steps. */
  readonly program: ConformanceProgram;
}

const step = createSteps();
const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-clients-'));
const users: User[] = [];
const each = eachOf(users);
const eventually = createEventually(() => cluster.daemons.logs());
let cluster: SecuredCluster;
let operator: OperatorClient;
let authorization: string | undefined;
let firstCursor: string;

beforeAll(async () => {
  const installed = await installLibraries();
  // The masters show this certificate to a client that does not ask for the cluster's server name.
  const { certificate, key } = identityOf(newAuthority(), 'master');
  const custom = ['--ssl-cert-file', write('custom.pem', certificate), '--ssl-key-file', write('custom.key', key)];
  cluster = await SecuredCluster.start({
    masters: 3,
    masterArgs: ['--services', '--services-port', '0', ...custom],
    agents: 2,
    resources: `${LIBRARIES.map((role) => `cpus(${role}):4;mem(${role}):384`).join(';')};disk:1024`,
  });
  const access = await cluster.accessOf({ name: 'ops', level: 'ADMIN' });
  [operator, authorization] = [cluster.operator(access), access.authorization?.()];
  firstCursor = (await read('events')).cursor;
  for (const library of installed) {
    const user = await logIn(cluster, await findLeader(cluster, operator), library, join(scratch, library.name));
    users.push({ ...user, program: new ConformanceProgram(user.programs.conformance, user.env) });
  }
}, BUILD_TIMEOUT_MS);

afterAll(async () => {
  operator?.close();
  await sweep(scratch);
  await cluster?.stop();
});

function write(name: string, content: string | Buffer): string {
  writeFileSync(join(scratch, name), content, { mode: 0o600 });
  return join(scratch, name);
}

function askScheduler(master: Daemon, path: string) {
  return eventually(`the scheduler serves ${path}`, async () => {
    const port = Number(new URL(await waitForServicesApi(master)).port);
    const response = await cluster.ask({ ip: master.ip, port } as Daemon, `/mesoctl/v2/${path}`, { authorization });
    return response.status === 200 && response;
  });
}

/** Reads from the native API without a library. */
async function read(path: string): Promise<Json> {
  return JSON.parse((await askScheduler(cluster.master, path)).text);
}

function findActiveScheduler(): Promise<Daemon> {
  return eventually('a scheduler is active', async () => {
    for (const master of cluster.daemons.masters)
      if (!('x-marathon-via' in (await askScheduler(master, 'info')).headers)) return master;
  });
}

/** Returns a shell command that blocks until `open` is called. */
async function createGate(name: string) {
  const holder = execa('flock', [join(scratch, name), 'sh', '-c', 'echo; exec cat'], { reject: false });
  await once(holder.stdout, 'data');
  return { pass: `flock --shared ${join(scratch, name)} true`, open: () => holder.stdin.end() };
}

step('a bound account deploys, scales and deletes an app, and reads its events', () =>
  each(async ({ name: role, program }) => {
    const name = `${role}/web`;
    const document = { kind: 'app', name, cmd: 'exec sleep 1000', rollout: { min_healthy: '1s' }, ...SMALL };
    await program.request({ op: 'apply', document });
    expect(await program.request({ op: 'app', name })).toMatchObject({ role, ready: 1, verdict: { code: 'ready' } });
    await program.request({ op: 'scale', name, instances: 2 });
    expect(await program.request({ op: 'app', name })).toMatchObject({ ready: 2 });
    await program.request({ op: 'delete', name });
    const { events, reset } = await program.request({ op: 'events', after: firstCursor, name });
    expect(reset).toBe(false);
    expect(events.map(({ verdict }: Json) => verdict?.code)).toContain('ready');
    expect(events.at(-1)).toMatchObject({ name, deleted: true });
  }),
);

step('errors have the code of the API, the path of a misspelled key, and the verdict of a failure', () =>
  each(async ({ program }) => {
    const errorOf = async (number: number) => (await program.reply(number)).error;
    const document = { kind: 'app', name: 'typo', cmd: 'true', rollout: { canery: 1 } };
    expect(await errorOf(program.send({ op: 'apply', document }))).toMatchObject({
      code: 'BAD_INPUT',
      paths: [['documents', 0, 'rollout', 'canery']],
    });
    expect(await errorOf(program.send({ op: 'app', name: 'typo' }))).toMatchObject({ code: 'NOT_FOUND' });
    const id = await program.request({ op: 'run', document: { kind: 'job', cmd: 'exit 3', ...SMALL } });
    expect(await errorOf(program.send({ op: 'wait', id }))).toMatchObject({ verdict: 'run-failed' });
  }),
);

step(
  'a killed scheduler neither loses nor repeats a submission or a byte of a log, and resets the events',
  async () => {
    const content = randomBytes(5 * MIB);
    const gate = await createGate('log-gate');
    const [head, tail] = [write('head', content.subarray(0, 2 * MIB)), write('tail', content.subarray(2 * MIB))];
    const followers = await each(async (user) => {
      const [follower, path] = [startProgram(user), write(`${user.name}.log`, '')];
      const document = { kind: 'job', user: 'root', cmd: `cat ${head}; ${gate.pass}; cat ${tail}`, ...SMALL };
      const id = await user.program.request({ op: 'run', document });
      const task = await eventually('the task starts', async () => (await read(`runs/${id}`)).tasks[0]?.id);
      const number = follower.send({ op: 'log', task, path });
      await follower.waitFor('the first part of the log', () => statSync(path).size === 2 * MIB);
      return () => follower.result(number).then(() => readFileSync(path));
    });
    const earlier = new Set((await read('runs?limit=500')).items.map(({ id }: Json) => id));
    const active = await findActiveScheduler();
    const submit = { op: 'run', document: { kind: 'job', cmd: 'true', ...SMALL } } as const;
    let killed: Promise<void> | undefined;
    const ids = await each(async ({ program }) => {
      const results = Array.from({ length: 20 }, () => program.send(submit)).map((number) => program.result(number));
      const kill = () => (killed ??= killServices(active));
      return (await Promise.all([Promise.all(results), results[1]?.then(kill)]))[0];
    });
    gate.open();
    const runs = (await read('runs?limit=500')).items.filter(({ id }: Json) => !earlier.has(id));
    await each(async ({ name, program }, i) => {
      const own = runs.filter(({ role }: Json) => role === name).map(({ id }: Json) => id);
      expect(own.toSorted()).toEqual(ids[i]?.toSorted());
      for (const id of own) await program.request({ op: 'wait', id });
      expect((await followers[i]?.())?.equals(content)).toBe(true);
      expect(await program.request({ op: 'events', after: firstCursor, name })).toMatchObject({ reset: true });
    });
  },
);

step('a framework that is killed while it handles an update receives it again', () =>
  each(async (user) => {
    const { name } = user;
    const framework = { op: 'framework', name, role: name, user: 'root', cmd: 'true' } as const;
    const finishOf = (program: ConformanceProgram) =>
      program.waitFor('a task finishes', () => program.events.find((e) => e.state === 'TASK_FINISHED' && e.uuid));
    const first = startProgram(user);
    first.send({ ...framework, tasks: 1, hang: true });
    const update = await finishOf(first);
    first.kill();
    const id = first.events[0].subscribed;
    const second = startProgram(user);
    second.send({ ...framework, id, tasks: 2 });
    expect(await finishOf(second)).toEqual(update);
    second.kill();
    await user.program.request({ op: 'call', call: { type: 'TEARDOWN', teardown: { framework_id: { value: id } } } });
  }),
);

step('a client that reaches only a tunnel to a follower runs a job, reads its log and runs a framework', async () => {
  const leader = await findLeader(cluster, operator);
  const follower = cluster.daemons.masters.find((master) => master !== leader) ?? expect.unreachable();
  const { launcher, master } = await openTunnel(follower, join(scratch, 'tunnel.sock'));
  const login = {
    MESOCTL_MASTER: master,
    MESOCTL_CA_FILE: write('tunnel.pem', cluster.authorities.join('')),
    MESOCTL_TOKEN_FILE: write('tunnel.token', authorization?.replace('Bearer ', '') ?? ''),
  };
  await each(async (user) => {
    const { name, programs } = user;
    const conformance = [...launcher, ...programs.conformance];
    const program = startProgram({ ...user, env: { ...user.env, ...login }, programs: { ...programs, conformance } });
    const document = { kind: 'job', role: name, user: 'root', cmd: 'echo relayed', ...SMALL };
    const id = await program.request({ op: 'run', document });
    await program.request({ op: 'wait', id });
    const path = write(`${name}.relayed`, '');
    await program.request({ op: 'log', task: (await read(`runs/${id}`)).tasks[0].id, path });
    expect(readFileSync(path, 'utf8')).toBe('relayed\n');
    await program.request({
      op: 'framework',
      name: `${name}-outside`,
      role: name,
      user: 'root',
      cmd: 'true',
      tasks: 2,
    });
    expect(program.events).toContainEqual(expect.objectContaining({ state: 'TASK_FINISHED' }));
  });
});

// The later steps make the running clients open new connections, and start new clients.
step('clients keep working after a rotation of the CA', async () => {
  const [old] = cluster.authorities;
  await operator.callExtension({ type: 'ROTATE_AUTHORITY', rotate_authority: {} });
  const finish = { type: 'ROTATE_AUTHORITY', rotate_authority: { finish: true } } as const;
  await eventually('the rotation finishes', () => operator.callExtension(finish));
  await until('the old CA is retired', () => !cluster.authorities.join('').includes(old?.trim() ?? ''));
  await each(async ({ program }) => {
    // After an election, the leader lists no agents until they have reregistered.
    await until('both agents are listed', async () => {
      const { get_agents } = await program.request({ op: 'call', call: { type: 'GET_AGENTS' } });
      return get_agents.agents?.length === 2;
    });
  });
});

step('a framework runs 200 tasks, each once, despite a killed and then a frozen leader', async () => {
  // The tasks from each of these indexes on wait for a gate, so every framework has work during both faults.
  const gates = await Promise.all(
    [20, 100, 180].map(async (from) => ({ from, ...(await createGate(`gate-${from}`)) })),
  );
  const waits = gates.map(({ from, pass }) => `[ $2 -lt ${from} ] || ${pass}`);
  const script = write('task.sh', ['echo $2 >>$1', ...waits].join('\n'));
  const startsOf = ({ name }: User) =>
    readFileSync(join(scratch, `${name}.starts`), 'utf8')
      .split('\n')
      .slice(0, -1);
  const subscriptionsOf = ({ program }: User) => program.events.flatMap(({ subscribed }) => subscribed ?? []);
  const requests = users.map(({ name, program }) => {
    const cmd = `sh ${script} ${write(`${name}.starts`, '')}`;
    return program.send({ op: 'framework', name, role: name, user: 'root', tasks: 200, cmd });
  });

  /** Signals the leader while tasks end and start. Returns it with the seconds until each framework has resubscribed. */
  async function signalLeader({ from, open }: (typeof gates)[number], signal: NodeJS.Signals) {
    await each((user) => user.program.waitFor(`task ${from} starts`, () => startsOf(user).length > from));
    const leader = await findLeader(cluster, operator);
    open();
    await eventually('tasks pass the gate', async () => users.some((user) => startsOf(user).length > from + 25));
    leader.signal(signal);
    const startMs = performance.now();
    const seconds = await each(async (user) => {
      const count = subscriptionsOf(user).length;
      await user.program.waitFor('the next subscription', () => subscriptionsOf(user).length > count);
      return (performance.now() - startMs) / 1000;
    });
    return { leader, seconds };
  }

  const killed = await signalLeader(gates[0], 'SIGKILL');
  await killed.leader.restart();
  const frozen = await signalLeader(gates[1], 'SIGSTOP');
  frozen.leader.signal('SIGCONT');
  gates[2].open();
  await each(async (user, i) => {
    await user.program.result(requests[i]);
    expect(startsOf(user)).toHaveLength(200);
    expect(new Set(startsOf(user)).size).toBe(200);
    expect(new Set(subscriptionsOf(user)).size).toBe(1);
  });
  const times = users.map(
    ({ name }, i) => `${name} ${killed.seconds[i].toFixed(1)} s and ${frozen.seconds[i].toFixed(1)} s`,
  );
  return `Resubscriptions after the kill and the freeze: ${times.join(', ')}.`;
});

step('the example framework runs its 100 tasks through a failover, and removes itself', async () => {
  const leader = await findLeader(cluster, operator);
  const listFrameworks = async () =>
    (await operator.getFrameworks()).frameworks?.map((f) => f.framework_info.id?.value);
  const earlier = await listFrameworks();
  const examples = await each(async ({ env, home, name, programs }) => {
    const [command = '', ...args] = programs.example;
    const example = execa(command, args, { cwd: home, env, extendEnv: false, reject: false, timeout: 2 * DEADLINE_MS });
    await eventually('the example launches a task', async () => {
      const { tasks = [] } = await operator.getTasks();
      const isOwn = ({ framework_id, resources }: Json) =>
        !earlier?.includes(framework_id.value) && resources[0].allocation_info.role === name;
      return tasks.some(isOwn) || example.nodeChildProcess.exitCode !== null;
    });
    if (example.nodeChildProcess.exitCode !== null)
      throw new Error(`The example ended early: ${(await example).stderr}`);
    example.kill('SIGSTOP');
    return { example };
  });
  await leader.kill();
  await each(async (_user, i) => {
    examples[i].example.kill('SIGCONT');
    const { exitCode, stdout, stderr } = await examples[i].example;
    expect([exitCode, stdout.split('\n').at(-1)], stderr).toEqual([0, '100 tasks finished']);
  });
  await eventually(
    'the frameworks are removed',
    async () => (await listFrameworks())?.every((id) => earlier?.includes(id)) ?? true,
  );
});
