/**
 * A released cluster whose daemons are replaced one at a time by today's build, and the invariants that hold after every
 * step. The commands of both versions are used throughout. A release that has accounts and services runs secured, with apps.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { readProductVersion } from '../../src/base/system/product-version.js';
import { savedFiles } from '../contract/images/saved-image.js';
import type { Json } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { mesoctlPath } from '../harness/process.mjs';
import { tar } from '../unit/fetcher/archives.js';
import { ClusterClient, runCommand } from './cluster-client.js';
import { readContent, readTasks } from './cluster-content.js';
import { OldFramework } from './old-framework.js';
import type { ReleasedCheckout } from './released.js';
import { SERVICES_ARGS, ServicesWorkload, WORKLOAD_TASKS } from './services-workload.js';
import { SteadyWriter } from './steady-writer.js';

/** The method of `Daemon` that terminates it: SIGTERM or SIGKILL. */
export type Shutdown = 'stop' | 'kill';
export type Age = 'old' | 'new';

/** Read-only commands that support --json. */
const READING: readonly string[] = [
  'master list',
  'master show',
  'agent list',
  'framework list',
  'task list',
  'offer list',
  'role list',
  'quota list',
  'maintenance show',
  'why role eng/db',
];
const READING_SERVICES: readonly string[] = ['app list', 'job list', 'user list', 'token list'];
/** It only detects a hang. Three masters and their services start slowly on an overloaded machine. */
const START_DEADLINE_MS = 180_000;
const BOTH = [
  ['old', 'new'],
  ['new', 'old'],
] as const;
const GOOD_STATES: ReadonlySet<string> = new Set(['TASK_STAGING', 'TASK_STARTING', 'TASK_RUNNING']);
/** The error of a daemon that finds the work directory of a newer version. */
const REFUSAL = /WORK_DIR_NEWER|newer version of mesoctl/;

export class RollingCluster {
  /** The versions that have led while a master of the other version was a follower. */
  readonly ledOthers = new Set<Age>();
  readonly #released: ReleasedCheckout;
  readonly #cluster: Cluster;
  readonly #client: ClusterClient;
  readonly #writer: SteadyWriter;
  readonly #commands: readonly string[];
  /** The long form runs every read command after each step. The short form rotates through them. */
  readonly #commandsPerStep: number;
  #nextCommand = 0;
  #snapshots = 0;
  #framework: OldFramework | undefined;
  #workload: ServicesWorkload | undefined;
  #expected: Json;

  /** `masters` is their number. Undefined starts a single master without `--peers`. */
  static async start(released: ReleasedCheckout, masters: number | undefined): Promise<RollingCluster> {
    const cluster = await startMasters(released, masters);
    let rolling: RollingCluster | undefined;
    try {
      const client = released.hasServices ? await ClusterClient.createAdmin(cluster) : new ClusterClient(cluster);
      await addAgents(released, cluster, client);
      rolling = new RollingCluster(released, cluster, client);
      await rolling.#fill();
      return rolling;
    } catch (error) {
      await (rolling ?? cluster).stop();
      throw error;
    }
  }

  private constructor(released: ReleasedCheckout, cluster: Cluster, client: ClusterClient) {
    this.#released = released;
    this.#commands = released.hasServices ? [...READING_SERVICES, ...READING] : READING;
    this.#commandsPerStep = isLong ? this.#commands.length : 1;
    this.#cluster = cluster;
    this.#client = client;
    this.#writer = new SteadyWriter(client);
  }

  get workload(): ServicesWorkload {
    if (this.#workload === undefined) throw new Error(`Release ${this.#released.commit} has no services`);
    return this.#workload;
  }

  get masters(): readonly Daemon[] {
    return this.#cluster.masters;
  }

  get agents(): readonly Daemon[] {
    return this.#cluster.agents;
  }

  get report(): string {
    const gap = (this.#writer.longestGapMs / 1000).toFixed(1);
    return `${this.#writer.count} writes kept, at most ${gap} s without one`;
  }

  ageOf({ binPath }: Daemon): Age {
    return binPath === mesoctlPath ? 'new' : 'old';
  }

  leader(): Promise<Daemon> {
    return this.#client.leader();
  }

  /** Terminates the daemon and starts that version with the same work directory and command line. */
  async replace(daemon: Daemon, age: Age, shutdown: Shutdown = 'stop'): Promise<void> {
    await daemon[shutdown]();
    daemon.binPath = age === 'new' ? mesoctlPath : this.#released.binPath;
    await daemon.restart();
  }

  /** Replaces the daemon by the release. Returns whether that starts, which must be what `upgrade check` predicted. */
  async downgrade(daemon: Daemon, shutdown: Shutdown): Promise<boolean> {
    const { version } = this.#released;
    const predictions = (await this.checkUpgrade()).rollback[`${daemon.kind}s`];
    const hasStarted = await this.replace(daemon, 'old', shutdown).then(
      () => true,
      (error: Error) => {
        if (!REFUSAL.test(error.message)) throw error;
        return false;
      },
    );
    const prediction = predictions.find(({ to }: Json) => to === version);
    assert.equal(prediction?.possible, hasStarted, JSON.stringify(predictions));
    return hasStarted;
  }

  /** Returns the report of `upgrade check --wait`, after checking its versions and its next step against this cluster. */
  async checkUpgrade(): Promise<Json> {
    const report = JSON.parse(await this.run('new', 'upgrade', 'check', '--wait', '--timeout', '100secs', '--json'));
    const target = readProductVersion();
    const versionOf = (daemon: Daemon) => (this.ageOf(daemon) === 'old' ? this.#released.version : target);
    assert.deepEqual(
      report.masters.map(({ mesoctl_version }: Json) => mesoctl_version),
      this.masters.map(versionOf),
    );
    const left = report.masters.filter(({ mesoctl_version }: Json) => mesoctl_version !== target);
    const due = left.length === 1 ? left : left.filter(({ leader }: Json) => !leader);
    const agents = left.length === 0 ? this.agents.filter((agent) => versionOf(agent) !== target).length : 0;
    assert.deepEqual(
      [report.verdict, report.next.masters, report.next.agents],
      [left.length + agents === 0 ? 'DONE' : 'GO', due.map(({ name }: Json) => name), agents],
    );
    return report;
  }

  /** Transfers leadership to `master` with the other version's CLI. */
  async transferTo(master: Daemon): Promise<void> {
    await this.run(this.ageOf(master) === 'old' ? 'new' : 'old', 'master', 'transfer', master.name);
    const leader = await this.leader();
    if (leader !== master) throw new Error(`${leader.name} leads, not ${master.name}\n${this.#cluster.logs()}`);
  }

  /** Checks that the cluster's state is unchanged and that the commands of both versions work. */
  async check(): Promise<void> {
    await this.#settle();
    const leader = await this.leader();
    if (this.masters.some((master) => this.ageOf(master) !== this.ageOf(leader)))
      this.ledOthers.add(this.ageOf(leader));
    await this.checkUpgrade();
    const commands = Array.from({ length: this.#commandsPerStep }, () => this.#takeCommand());
    for (const age of ['old', 'new'] as const) {
      const printed = await Promise.all(commands.map((words) => this.run(age, ...words, '--json')));
      for (const text of printed) JSON.parse(text);
    }
  }

  #takeCommand(): readonly string[] {
    const words = this.#commands[this.#nextCommand++ % this.#commands.length] ?? '';
    return words.split(' ');
  }

  /** Sets a quota with each version's CLI and removes it with the other's. Each version also runs a task. */
  async change(): Promise<void> {
    for (const [age, other] of BOTH) {
      await this.run(age, 'quota', 'set', 'passing', '--limit', 'cpus=2');
      await this.run(other, 'quota', 'remove', 'passing', '--yes');
      const hello = await this.run(age, 'task', 'launch', '--cpus', '0.1', '--mem', '32', '--', 'echo', 'hello');
      if (hello !== 'hello\n') throw new Error(`task launch of the ${age} version printed ${JSON.stringify(hello)}`);
    }
    await this.#settle();
  }

  /** Checks, by a dry run in the mixed cluster, that each version can restore a snapshot that the other saved. */
  async exchangeSnapshots(): Promise<void> {
    for (const [age, other] of BOTH) {
      const file = join(this.#cluster.scratchDir, `${++this.#snapshots}.snapshot`);
      await this.run(age, 'master', 'snapshot', 'save', file);
      const place = ['--work-dir', `${file}-restored`, '--name', 'm1', '--raft-address', '127.0.0.1:5060'];
      await this.run(other, 'master', 'snapshot', 'restore', file, ...place, '--dry-run');
    }
  }

  /** Sends a call of the extension API to the leader. */
  async callExtension(type: string, payload?: Json): Promise<Json> {
    return this.#client.callExtension(await this.leader(), type, payload);
  }

  /** Turns a role into a team, and returns the team's file. */
  async adopt(role: string): Promise<string> {
    const stdin = await this.run('new', 'team', 'print', role, '--adopt');
    await this.#client.run(mesoctlPath, ['team', 'apply', '-'], { stdin });
    return stdin;
  }

  /** Deploys the project `notes`, whose app and job share a volume. */
  async deployProject(age: Age): Promise<void> {
    const common = { cpus: 0.1, mem: '32M', user: userInfo().username, network: 'host', volumes: { data: 'data' } };
    const services = {
      writer: { ...common, cmd: 'echo started >>data/starts && exec sleep 100000' },
      reader: { ...common, kind: 'job', cmd: 'cat data/starts' },
    };
    const project = {
      kind: 'project',
      name: 'notes',
      services,
      volumes: { data: '16M' },
      release: { stable_for: '1s' },
    };
    const file = join(this.#cluster.scratchDir, 'notes.yaml');
    writeFileSync(file, JSON.stringify(project));
    await this.run(age, 'project', 'deploy', '-f', file);
  }

  /** Waits until an app has this many running tasks, and returns their ids. */
  untilRunning(app: string, count: number): Promise<readonly string[]> {
    return this.#client.until(`${app} has ${count} running tasks`, async () => {
      const { tasks } = await this.#client.services('GET', `/v2/apps/${app}/tasks`);
      const ids = tasks.filter(({ state }: Json) => state === 'TASK_RUNNING').map(({ id }: Json) => id);
      return ids.length === count && ids;
    });
  }

  /** Runs a command of that version; resolves with its stdout. */
  run(age: Age, ...args: readonly string[]): Promise<string> {
    return this.#client.run(age === 'new' ? mesoctlPath : this.#released.binPath, args);
  }

  async stop(): Promise<void> {
    await this.#writer.end();
    await this.#framework?.close();
    await this.#cluster.stop();
  }

  /** Populates the cluster: a volume, framework and CLI tasks, quota, maintenance and a deactivated agent. */
  async #fill(): Promise<void> {
    const leader = await this.leader();
    const agents = await this.#client.until('both agents are registered', async () => {
      const { agents: known = [] } = await this.#client.call(leader, 'GET_AGENTS');
      return known.length === 2 && known;
    });
    const [first, second]: readonly string[] = agents.map(({ agent_info }: Json) => agent_info.id.value);
    this.#framework = await OldFramework.start(this.#released.dir, this.#client);
    await this.#framework.launch(first ?? '', 'with-volume', { hasVolume: true });
    await this.#framework.launch(first ?? '', 'on-first', { hasVolume: false });
    await this.#framework.launch(second ?? '', 'on-second', { hasVolume: false });
    await this.#framework.suppress();
    for (const name of ['detached-1', 'detached-2'])
      await this.run('old', 'task', 'launch', '--name', name, '--mem', '32', '--detach', '--', 'sleep', '100000');
    if (this.#released.hasServices) this.#workload = await ServicesWorkload.deploy(this.#client);
    const { hasSecrets = false, hasTeams = false } = this.#released;
    if (hasSecrets) await this.#deployRoutedApp();
    await this.run('old', 'quota', 'set', 'eng', '--guarantee', 'cpus=1', '--limit', 'cpus=3,mem=1G');
    await this.run('old', 'maintenance', 'schedule', first ?? '', '--start', 'in 2h', '--duration', '1h');
    await this.run('old', 'agent', 'deactivate', second ?? '');
    // The project's volume has to be on the active agent.
    if (hasTeams) await Promise.all([this.#addTeamAndImage(), this.deployProject('old')]);
    if (this.#released.hasLeases) await this.#addLeaseRunAndIngress();
    this.#expected = await this.#read();
    assert.equal(
      Object.keys(this.#expected.tasks).length,
      5 + (this.#workload === undefined ? 0 : WORKLOAD_TASKS) + Number(hasSecrets) + Number(hasTeams),
    );
  }

  async #deployRoutedApp(): Promise<void> {
    await this.#client.run(this.#released.binPath, ['secret', 'set', 'api-key', '--role', 'api'], { stdin: 'example' });
    const flags = [
      '--cpus',
      '0.1',
      '--mem',
      '32',
      '--port',
      'http',
      '--route',
      'http://api.test',
      '--secret',
      'KEY=api-key',
    ];
    await this.run(
      'old',
      'app',
      'run',
      'api',
      '--role',
      'api',
      ...flags,
      '--',
      'test "$KEY" = example && exec sleep 100000',
    );
  }

  async #addTeamAndImage(): Promise<void> {
    const [name, file] = ['wiki/pages:1', join(this.#cluster.scratchDir, 'image.tar')];
    writeFileSync(file, tar(savedFiles({ [name]: { layers: [tar([{ path: 'page', data: 'text' }])], config: {} } })));
    await this.run('old', 'team', 'create', 'wiki', '--member', 'bob', '--domain', 'wiki.test');
    await this.run('old', 'image', 'push', name, '--file', file, '--role', 'wiki');
  }

  /** Neither job has a task. The run's command writes to its own copy of a file. */
  async #addLeaseRunAndIngress(): Promise<void> {
    const job = { kind: 'job', cpus: 0.1, mem: '32M', user: userInfo().username };
    const files = { note: { content: 'first\n', writable: true } };
    const held = { ...job, name: 'held', cmd: 'echo second >>note; cat note', files, timeout: '1h', requeue: 2 };
    const leased = { ...job, name: 'leased', cmd: 'true' };
    await this.#client.services('POST', '/mesoctl/v2/runs', { document: held, paused: true });
    await this.#client.services('POST', '/mesoctl/v2/apply', { documents: [leased], lease: '24h' });
    await this.run('old', 'user', 'create', 'edge', '--level', 'ingress', '--renewable');
  }

  async #readLeaseAndRun(): Promise<Json> {
    const renewal = { kind: 'job', name: 'leased', action: 'renew' };
    const [{ hold, spec, state }] = (await this.#client.services('GET', '/mesoctl/v1/jobs/held')).runs;
    assert(hold !== undefined, 'The run is not suspended');
    return {
      leaseSeconds: (await this.#client.services('POST', '/mesoctl/v2/actions', renewal)).lease_seconds,
      suspendedRun: { hold, state, requeue: spec.run.requeue, files: spec.run.files },
    };
  }

  async #readTeamImageAndProject(): Promise<Json> {
    const { number, state } = (await this.#client.services('GET', '/mesoctl/v2/projects/notes')).release;
    return {
      teams: (await this.callExtension('LIST_TEAMS')).teams,
      images: (await this.callExtension('LIST_IMAGES', { name: 'wiki/pages:1' })).images,
      release: { number, state },
    };
  }

  async #readSecretAndRoutes(): Promise<Json> {
    const { routes } = await this.#client.services('GET', '/mesoctl/v1/routes');
    return {
      secret: await this.callExtension('READ_SECRET', { name: 'api-key' }),
      routes: routes.map(({ key, backends }: Json) => ({ key, backends })),
    };
  }

  async #read(): Promise<Json> {
    const leader = await this.leader();
    return {
      ...(await readContent(this.#client, leader)),
      tasks: await readTasks(this.#client, leader),
      lostWrites: await this.#writer.findLost(leader),
      ...(this.#released.hasServices && { accounts: await this.#readAccounts(leader) }),
      ...(this.#released.hasSecrets && (await this.#readSecretAndRoutes())),
      ...(this.#released.hasTeams && (await this.#readTeamImageAndProject())),
      ...(this.#released.hasLeases && (await this.#readLeaseAndRun())),
    };
  }

  async #readAccounts(leader: Daemon): Promise<Json> {
    const [users, tokens, { nodes }] = await Promise.all(
      ['LIST_USERS', 'LIST_TOKENS', 'LIST_NODES'].map((type) =>
        this.#client.callExtension(leader, type, type === 'LIST_TOKENS' ? {} : undefined),
      ),
    );
    return { users, tokens, authorities: nodes.authorities };
  }

  /** Waits until the leader reports the initial content, the same processes and every acknowledged write. */
  async #settle(): Promise<void> {
    await this.#client.until('the cluster has its initial content', async () => {
      assert.deepEqual(await this.#read(), { ...this.#expected, lostWrites: [] });
      return true;
    });
    await this.#workload?.untilUnchanged();
    const failure = this.#framework?.failure;
    if (failure !== undefined) throw new Error('a master refused the framework', { cause: failure });
    const bad = [...(this.#framework?.states ?? [])].filter(([, states]) =>
      states.some((one) => !GOOD_STATES.has(one)),
    );
    if (bad.length > 0) throw new Error(`the framework heard ${JSON.stringify(bad)}`);
  }
}

async function startMasters({ binPath, hasServices }: ReleasedCheckout, masters: number | undefined): Promise<Cluster> {
  if (!hasServices) return startCluster({ masters, agents: 0, master: { binPath, deadlineMs: START_DEADLINE_MS } });
  // Masters read the security file only at their first start.
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-ca-'));
  const file = join(directory, 'cluster.pem');
  try {
    await runCommand(binPath, ['security', 'init', '--out', file]);
    const args = ['--security', 'required', '--security-file', file, ...SERVICES_ARGS];
    return await startCluster({ masters, agents: 0, master: { binPath, args, deadlineMs: START_DEADLINE_MS } });
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function addAgents(
  { binPath, hasServices }: ReleasedCheckout,
  cluster: Cluster,
  client: ClusterClient,
): Promise<void> {
  const tokenFile = join(cluster.scratchDir, 'join.token');
  if (hasServices)
    writeFileSync(tokenFile, await client.run(binPath, ['token', 'create', '--join', 'agent']), { mode: 0o600 });
  const options = {
    binPath,
    resources: 'cpus:4;mem:2048;disk:1024',
    deadlineMs: START_DEADLINE_MS,
    args: hasServices ? ['--token-file', tokenFile] : [],
  };
  await cluster.addAgent(options);
  await cluster.addAgent(options);
}
