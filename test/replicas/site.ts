/**
 * A secured cluster of three machines, each with a master and an agent, and the faults that can befall them. A machine has
 * the name of its agent. A further agent, CLIENT, has no room for a member's volume, and never fails.
 *
 * A machine without power drops all packets. Its disk keeps unflushed data.
 */
import { chmodSync, cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { assertPresent } from '../../src/base/assert.js';
import type { AppReport } from '../../src/services/api/reports.js';
import type { CliResult } from '../e2e/cli-process.js';
import { builderEnvironment, writeFiles } from '../harness/builders.js';
import { projectRoot } from '../harness/process.mjs';
import { AGENTS, MASTERS, MultihostCluster } from '../multihost/cluster.js';
import { BOOT_ID, Machines } from '../year/machines.js';
import { WriteRecord } from './write-record.js';

export const MACHINES: readonly string[] = AGENTS;
export const CLIENT = 'client';
const RESOURCES = 'cpus:4;mem:8192;disk:102400';
const REQUEST_TIMEOUT_MS = 5_000;

export interface Member {
  readonly index: number | undefined;
  readonly machine: string | undefined;
  readonly taskId: string;
  readonly isRunning: boolean;
  readonly isReady: boolean;
  readonly isLeader: boolean;
}

export class ReplicaSite {
  readonly cluster = new MultihostCluster({ masters: 3, isColocated: true });
  /** The keys that place an app on CLIENT, and mount the directory of `record` at /records. */
  readonly clientKeys = { where: { node: CLIENT }, volumes: { '/records': { host: this.cluster.path('records') } } };
  readonly #hardware = new Machines(this.cluster);
  readonly #builderEnv = builderEnvironment(this.cluster.path('builder'));
  readonly #machines = [...MACHINES, CLIENT];
  /** The machines whose masters cannot answer. */
  readonly #absent = new Set<string>();

  /** Call `stop` even if this rejects. */
  async start(): Promise<void> {
    // The harness shortens this period, so restore its default.
    await this.cluster.start(['--resources', RESOURCES], ['--stability-period', '10secs']);
    await this.cluster.addAgent(CLIENT, ['--resources', 'cpus:2;mem:1024;disk:64']);
    mkdirSync(this.cluster.path('records'));
    chmodSync(this.cluster.path('records'), 0o777);
  }

  /** Another site can be created afterwards. */
  async stop(): Promise<void> {
    for (const path of ['/etc/resolv.conf', BOOT_ID]) await execa('umount', ['--lazy', path], { reject: false });
    await this.cluster.stop();
    this.cluster.network.remove();
  }

  /** Adds a machine that has only an agent. */
  async addMachine(name: string): Promise<void> {
    // The first master, on which the harness would create the token, may be the lost machine.
    const token = (await this.must('token create --join agent')).trim();
    await this.cluster.addAgent(name, ['--resources', RESOURCES], token);
    this.#machines.push(name);
  }

  /* ---------------------------------------------------------------- the operator's terminal */

  /** Runs a command as an administrator. It builds images with buildah. */
  run(command: string, ...args: readonly string[]): Promise<CliResult> {
    const words = [...command.split(' '), ...args];
    const builder = /^(project|app) deploy/.test(command) ? ['--builder', 'buildah'] : [];
    return this.cluster.run('admin', [...words, ...builder], this.#builderEnv);
  }

  /** Like `run`, but returns stdout, and rejects unless the command succeeds. */
  async must(command: string, ...args: readonly string[]): Promise<string> {
    const { status, stderr, stdout } = await this.run(command, ...args);
    if (status !== 0)
      throw new Error(`mesoctl ${command} ${args.join(' ')} exited with ${status}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Gives the builder an image with the files of tar archives, so that `FROM name` needs no registry. */
  async addBaseImage(name: string, ...rootArchives: readonly string[]): Promise<void> {
    const buildah = (...args: string[]) => execa('buildah', args, { env: this.#builderEnv });
    const { stdout: container } = await buildah('from', 'scratch');
    await buildah('add', container, ...rootArchives, '/');
    await buildah('config', '--env', 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', container);
    await buildah('commit', '--rm', container, name);
  }

  /** Like `addBaseImage`, for archives in memory. */
  async addLayeredImage(name: string, layers: readonly Buffer[]): Promise<void> {
    const files = Object.fromEntries(layers.map((layer, index) => [`${index}.tar`, layer]));
    const directory = this.cluster.path('layers', name);
    writeFiles(directory, files);
    await this.addBaseImage(name, ...Object.keys(files).map((file) => join(directory, file)));
  }

  /** Copies a folder of the checkout, such as "examples/postgres-ha", and returns the path of the copy. */
  copy(folder: string): string {
    const target = this.cluster.path('files', folder);
    cpSync(join(projectRoot, folder), target, { recursive: true });
    return target;
  }

  /** Deploys an app. Paths in its definition are relative to `directory`. */
  async deployApp(directory: string, definition: object): Promise<void> {
    writeFileSync(join(directory, 'app.json'), JSON.stringify({ kind: 'app', ...definition }));
    await this.must('app deploy', join(directory, 'app.json'));
  }

  /** Returns the record that a client writes to /records/NAME. */
  record(name: string): WriteRecord {
    return new WriteRecord(this.cluster.path('records', name));
  }

  /* ---------------------------------------------------------------- inspecting the cluster */

  /** Returns the name by which commands know the machine's agent. */
  hostOf(machine: string): string {
    return this.cluster.network.ipOf(machine);
  }

  /** Returns the instances of an app such as "shop/db", ordered by their indexes. */
  async members(app: string): Promise<readonly Member[]> {
    const { instances = [], reservations = [] } = await this.#read<AppReport>(`/mesoctl/v1/apps/${app}`);
    const members = instances.map(({ id, isLeader, isReady, phase, place, taskId }) => {
      const reservation = reservations.find(({ instanceId }) => instanceId === id);
      return {
        index: reservation?.memberIndex,
        machine: this.#machines.find((name) => this.hostOf(name) === (place ?? reservation?.place)?.host),
        taskId,
        isRunning: phase === 'running',
        isReady,
        isLeader: isLeader === true,
      };
    });
    return members.sort((a, b) => (a.index ?? 0) - (b.index ?? 0));
  }

  /** Waits until each app has three ready members. */
  async untilReady(...apps: readonly string[]): Promise<void> {
    await this.cluster.until(`all members of ${apps.join(' and ')} are ready`, async () => {
      const lists = await Promise.all(apps.map((app) => this.members(app)));
      if (lists.every((members) => members.filter(({ isReady }) => isReady).length === 3)) return true;
      throw new Error(JSON.stringify(lists));
    });
  }

  /** Waits until a master schedules, and returns its machine. */
  async schedulerMachine(): Promise<string> {
    const { leader } = await this.#read<{ leader: string }>('/v2/leader');
    return assertPresent(
      MACHINES.find((name) => leader.startsWith(`${this.hostOf(name)}:`)),
      `${leader} is the address of a master`,
    );
  }

  /** Makes the master of `machine` the leader and the scheduler. A scheduler moves only when its master stops. */
  async lead(machine: string): Promise<void> {
    await this.cluster.until(`${machine} leads and schedules`, async () => {
      await this.must('master transfer', masterOf(machine));
      const scheduler = await this.schedulerMachine();
      if (scheduler !== machine) await this.cluster.daemon(masterOf(scheduler)).restart();
      return scheduler === machine;
    });
  }

  #read<T>(path: string): Promise<T> {
    return this.cluster.until(`a master answers ${path}`, async () => {
      const viewer = MACHINES.find((name) => !this.#absent.has(name)) ?? '';
      const { json, status } = await Promise.race([
        this.cluster.request('admin', this.cluster.urlOf(viewer, 'services', path)),
        new Promise<never>((_, reject) => setTimeout(reject, REQUEST_TIMEOUT_MS, new Error('no response')).unref()),
      ]);
      return status === 200 && json<T>();
    });
  }

  /* ---------------------------------------------------------------- faults */

  async cutPower(machine: string): Promise<void> {
    this.isolate(machine);
    await Promise.all(daemonsOf(machine).map((name) => this.#hardware.powerOff(name)));
  }

  async boot(machine: string): Promise<void> {
    this.cluster.network.heal(machine, 'both');
    if (MACHINES.includes(machine)) await this.cluster.daemon(masterOf(machine)).restart();
    await this.#hardware.boot(machine);
    this.#absent.delete(machine);
  }

  /** Drops all packets from and to the machine. */
  isolate(machine: string): void {
    this.#absent.add(machine);
    this.cluster.network.cut(machine, 'both');
  }

  reconnect(machine: string): void {
    this.cluster.network.heal(machine, 'both');
    this.#absent.delete(machine);
  }

  /** Drops the packets that the daemons of the other two machines send to this one. Those of containers still pass. */
  hideFromMasters(machine: string): void {
    this.#absent.add(machine);
    const chain = `chain output { type filter hook output priority 0; ip daddr ${this.hostOf(machine)} drop; }`;
    for (const other of othersThan(machine)) this.cluster.network.shell(other, `nft 'table ip fault { ${chain}; }'`);
  }

  revealToMasters(machine: string): void {
    for (const other of othersThan(machine)) this.cluster.network.shell(other, 'nft delete table ip fault');
    this.#absent.delete(machine);
  }
}

export function othersThan(machine: string): readonly string[] {
  return MACHINES.filter((name) => name !== machine);
}

function masterOf(machine: string): string {
  return assertPresent(MASTERS[MACHINES.indexOf(machine)], `${machine} has a master`);
}

function daemonsOf(machine: string): readonly string[] {
  return MACHINES.includes(machine) ? [masterOf(machine), machine] : [machine];
}
