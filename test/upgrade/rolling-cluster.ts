/**
 * A cluster of the released version with something in it, whose masters and agents are replaced by those of today one after the other, and
 * what must hold after every step. Commands of both versions are used all the way.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FIRST_RELEASE } from '../../src/base/release.js';
import { readProductVersion } from '../../src/daemon/http/version.js';
import { findLeader } from '../failover/api.js';
import type { Json } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath, until } from '../harness/process.mjs';
import { ask, type ProcessMark, readContent, readTasks } from './cluster-content.js';
import { OldFramework } from './old-framework.js';
import type { ReleasedCheckout } from './released.js';
import { SteadyWriter } from './steady-writer.js';

export type Age = 'old' | 'new';

/** Commands that only read; each prints JSON. */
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
const BOTH = [
  ['old', 'new'],
  ['new', 'old'],
] as const;
const GOOD_STATES: ReadonlySet<string> = new Set(['TASK_STAGING', 'TASK_STARTING', 'TASK_RUNNING']);
const SETTLED_MS = 60_000;
/** Of a version that meets the directory of a newer one. */
const REFUSAL = /WORK_DIR_NEWER|newer version of mesoctl/;

export interface RollingOptions {
  /** How many; undefined: one that is told of no others. */
  readonly masters?: number | undefined;
  /** How many reading commands of each version are tried after a step; the next step goes on behind them. */
  readonly commandsPerStep: number;
}

export class RollingCluster {
  /** Which kind led while a master of the other kind followed. */
  readonly ledOthers = new Set<Age>();
  readonly #released: ReleasedCheckout;
  readonly #cluster: Cluster;
  readonly #writer: SteadyWriter;
  readonly #commandsPerStep: number;
  #nextCommand = 0;
  #snapshots = 0;
  #framework: OldFramework | undefined;
  #content: Json;
  #tasks: Readonly<Record<string, ProcessMark>> = {};

  static async start(released: ReleasedCheckout, options: RollingOptions): Promise<RollingCluster> {
    const { binPath } = released;
    const cluster = await startCluster({
      masters: options.masters,
      agents: 2,
      master: { binPath },
      agent: { binPath, resources: 'cpus:4;mem:2048;disk:1024' },
    });
    const rolling = new RollingCluster(released, cluster, options.commandsPerStep);
    try {
      await rolling.#fill();
    } catch (error) {
      await rolling.stop();
      throw error;
    }
    return rolling;
  }

  private constructor(released: ReleasedCheckout, cluster: Cluster, commandsPerStep: number) {
    this.#released = released;
    this.#commandsPerStep = commandsPerStep;
    this.#cluster = cluster;
    this.#writer = new SteadyWriter(cluster.masters);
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
    return until('a master leads', () => findLeader(this.masters), { explain: () => this.#cluster.logs() });
  }

  /** Ends it and starts that version on the same directory with the same command line. */
  async replace(daemon: Daemon, age: Age, end: 'stop' | 'kill' = 'stop'): Promise<void> {
    await daemon[end]();
    daemon.binPath = age === 'new' ? mesoctlPath : this.#released.binPath;
    await daemon.restart();
  }

  /** Replaces it by the released version. Resolves with whether that starts, which is what `upgrade check` has said before. */
  async goBack(daemon: Daemon, end: 'stop' | 'kill'): Promise<boolean> {
    const said = (await this.askUpgrade()).back[`${daemon.kind}s`];
    const hasStarted = await this.replace(daemon, 'old', end).then(
      () => true,
      (error: Error) => {
        if (!REFUSAL.test(error.message)) throw error;
        return false;
      },
    );
    assert.deepEqual(
      { to: said.to, possible: said.possible },
      { to: FIRST_RELEASE, possible: hasStarted },
      said.reason,
    );
    return hasStarted;
  }

  /** What `upgrade check` says when one may go on; the releases and the next step in it are those of this cluster. */
  async askUpgrade(): Promise<Json> {
    const said = JSON.parse(await this.run('new', 'upgrade', 'check', '--wait', '--timeout', '50secs', '--json'));
    const isOld = (daemon: Daemon) => this.ageOf(daemon) === 'old';
    assert.deepEqual(
      said.masters.map(({ mesoctl_version }: Json) => mesoctl_version),
      this.masters.map((master) => (isOld(master) ? FIRST_RELEASE : readProductVersion())),
    );
    const left = said.masters.filter(({ mesoctl_version }: Json) => mesoctl_version === FIRST_RELEASE);
    const due = left.length === 1 ? left : left.filter(({ leader }: Json) => !leader);
    const agents = left.length === 0 ? this.agents.filter(isOld).length : 0;
    assert.deepEqual(
      [said.verdict, said.next.masters, said.next.agents],
      [left.length + agents === 0 ? 'DONE' : 'GO', due.map(({ name }: Json) => name), agents],
    );
    return said;
  }

  /** Leadership goes to that master by the command of the other version. */
  async transferTo(master: Daemon): Promise<void> {
    await this.run(this.ageOf(master) === 'old' ? 'new' : 'old', 'master', 'transfer', master.name);
    const leader = await this.leader();
    if (leader !== master) throw new Error(`${leader.name} leads, not ${master.name}\n${this.#cluster.logs()}`);
  }

  /** Everything is as it was, and both versions' commands work. */
  async check(): Promise<void> {
    await this.#settle();
    const leader = await this.leader();
    if (this.masters.some((master) => this.ageOf(master) !== this.ageOf(leader)))
      this.ledOthers.add(this.ageOf(leader));
    await this.askUpgrade();
    const commands = Array.from({ length: this.#commandsPerStep }, () => this.#takeCommand());
    for (const age of ['old', 'new'] as const) {
      const printed = await Promise.all(commands.map((words) => this.run(age, ...words, '--json')));
      for (const text of printed) JSON.parse(text);
    }
  }

  #takeCommand(): readonly string[] {
    const words = READING[this.#nextCommand++ % READING.length] ?? '';
    return words.split(' ');
  }

  /** Both versions change things: what one sets the other takes back. */
  async change(): Promise<void> {
    for (const [age, other] of BOTH) {
      await this.run(age, 'quota', 'set', 'passing', '--limit', 'cpus=2');
      await this.run(other, 'quota', 'remove', 'passing', '--yes');
      const hello = await this.run(age, 'task', 'launch', '--cpus', '0.1', '--mem', '32', '--', 'echo', 'hello');
      if (hello !== 'hello\n') throw new Error(`task launch of the ${age} version printed ${JSON.stringify(hello)}`);
    }
    await this.#settle();
  }

  /** What one version saves the other could restore, while masters of both are there. */
  async exchangeSnapshots(): Promise<void> {
    for (const [age, other] of BOTH) {
      const file = join(this.#cluster.scratchDir, `${++this.#snapshots}.snapshot`);
      await this.run(age, 'master', 'snapshot', 'save', file);
      const place = ['--work-dir', `${file}-restored`, '--name', 'm1', '--raft-address', '127.0.0.1:5060'];
      await this.run(other, 'master', 'snapshot', 'restore', file, ...place, '--dry-run');
    }
  }

  /** Runs a command of that version; resolves with its stdout. */
  run(age: Age, ...args: readonly string[]): Promise<string> {
    const binPath = age === 'new' ? mesoctlPath : this.#released.binPath;
    const masters = this.masters.map(({ address }) => address).join(',');
    return new Promise((resolve, reject) => {
      const env = { ...process.env, MESOCTL_MASTER: masters };
      execFile(process.execPath, [binPath, ...args], { env, timeout: 60_000 }, (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else reject(new Error(`${age} mesoctl ${args.join(' ')}: ${error.code}\n${stderr}\n${this.#cluster.logs()}`));
      });
    });
  }

  async stop(): Promise<void> {
    await this.#writer.end();
    await this.#framework?.close();
    await this.#cluster.stop();
  }

  /** A volume, tasks of a framework and of the command line, quota, weights, maintenance, a deactivated agent. */
  async #fill(): Promise<void> {
    const leader = await this.leader();
    const agents = await until('both agents are registered', async () => {
      const { agents: known = [] } = await ask(leader.url, 'GET_AGENTS');
      return known.length === 2 && known;
    });
    const [first, second]: readonly string[] = agents.map(({ agent_info }: Json) => agent_info.id.value);
    const masters = this.masters.map(({ address }) => address).join(',');
    this.#framework = await OldFramework.start(this.#released.dir, masters);
    await this.#framework.launch(first ?? '', 'with-volume', { hasVolume: true });
    await this.#framework.launch(first ?? '', 'on-first', { hasVolume: false });
    await this.#framework.launch(second ?? '', 'on-second', { hasVolume: false });
    await this.#framework.suppress();
    for (const name of ['detached-1', 'detached-2'])
      await this.run('old', 'task', 'launch', '--name', name, '--mem', '32', '--detach', '--', 'sleep', '100000');
    await this.run('old', 'quota', 'set', 'eng', '--guarantee', 'cpus=1', '--limit', 'cpus=3,mem=1G');
    await this.run('old', 'maintenance', 'schedule', first ?? '', '--start', 'in 2h', '--duration', '1h');
    await this.run('old', 'agent', 'deactivate', second ?? '');
    this.#content = await readContent(leader.url);
    this.#tasks = await readTasks(leader.url);
    const count = Object.keys(this.#tasks).length;
    if (count !== 5) throw new Error(`${count} tasks run, not 5`);
  }

  /** The leader tells of the same content, the same processes and every acknowledged write. */
  async #settle(): Promise<void> {
    let found: unknown;
    await until(
      'the cluster holds what it held',
      async () => {
        const leader = await findLeader(this.masters);
        if (leader === undefined) return false;
        try {
          const [content, tasks] = [await readContent(leader.url), await readTasks(leader.url)];
          found = { content, tasks, lost: await this.#writer.findLost(leader.url) };
        } catch (error) {
          // A leader that goes, or does not know all agents yet.
          found = error;
        }
        return isDeepStrictEqual(found, { content: this.#content, tasks: this.#tasks, lost: [] });
      },
      { deadlineMs: SETTLED_MS, pollMs: 200, explain: () => this.#explain(found) },
    );
    const failure = this.#framework?.failure;
    if (failure !== undefined) throw new Error('a master refused the framework', { cause: failure });
    const bad = [...(this.#framework?.states ?? [])].filter(([, states]) =>
      states.some((one) => !GOOD_STATES.has(one)),
    );
    if (bad.length > 0) throw new Error(`the framework heard ${JSON.stringify(bad)}`);
  }

  /** Only what differs. */
  #explain(found: unknown): string {
    if (found === undefined || found instanceof Error)
      return `${found?.message ?? 'no leader'}\n${this.#cluster.logs()}`;
    const { content, ...rest } = found as Json;
    const flat = { ...content, ...rest };
    const wanted = { ...this.#content, tasks: this.#tasks, lost: [] };
    const lines = Object.keys(wanted)
      .filter((key) => !isDeepStrictEqual(flat[key], wanted[key]))
      .map((key) => `${key}: wanted ${JSON.stringify(wanted[key])}\n  found ${JSON.stringify(flat[key])}`);
    return `${lines.join('\n')}\n${this.#cluster.logs()}`;
  }
}
