/**
 * Network storage for the simulated machines of a lab, and a secured cluster that uses it. The test process is the storage
 * host. It runs the disks' servers and one controller service, which every master reaches through a socket of its own.
 * Each agent runs its node service itself, so a power cut takes the plugin, the mounts and their page cache away.
 */
import { randomUUID } from 'node:crypto';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { sh } from '../../src/base/text/shell-word.js';
import { type CliResult, CommandHost } from '../e2e/cli-process.js';
import { CLIENTS } from '../failover/network.js';
import { cluster } from '../guides/harness/clusters.js';
import { Lab } from '../guides/harness/lab.js';
import type { Json } from '../harness/api.mjs';
import { until } from '../harness/process.mjs';
import { CommitLog } from './commit-log.js';
import {
  ANY_VOLUME,
  type LogEntry,
  PLUGIN_NAME,
  type Plugin,
  type PluginOptions,
  Provider,
  type Switches,
} from './provider.js';

/** The flags of masters and agents. */
const PLUGIN_FLAGS = '--csi-plugin-config-dir /home/admin/csi';
const SOCKET_DIR = '/run/csi-nbd';
export const CONTROLLER_SOCKET = `${SOCKET_DIR}/controller.sock`;
const NODE_SOCKET = `${SOCKET_DIR}/node.sock`;

export const DATA_PATH = '/var/lib/postgresql/data';
const SQL_PORT = 31_432;
/** The keys of a PostgreSQL service that are the same in an app and in the `x-mesoctl` of a Compose service. */
export const DATABASE_KEYS = {
  ports: { sql: { container: 5432, host: SQL_PORT } },
  health: { tcp: true, interval: '1s' },
  rollout: { drain: '0s', min_healthy: '0s' },
};

const MASTER = 'm1';
/** An agent is unreachable after 10 s. A shorter time would not cover its restart on a busy machine. */
const MASTER_FLAGS = `${PLUGIN_FLAGS} --agent-ping-timeout 2secs --stability-period 1secs`;
const WAIT = { deadlineMs: 180_000, pollMs: 500 };

/** The agents' machines by name, with the settings of their node services. */
type Nodes = Readonly<Record<string, Pick<PluginOptions, 'maxVolumes' | 'zone'>>>;

interface NetworkStorage {
  readonly provider: Provider;
  readonly controller: Plugin;
}

/** The options of a guide that has the plugin on m1, a1 and a2. */
export const STORAGE_GUIDE = {
  prepare: async (lab: Lab) => void (await provideNetworkStorage(lab, { a1: {}, a2: {} })),
  setup: cluster({
    agents: ['a1', 'a2'],
    masterFlags: `${PLUGIN_FLAGS} --agent-ping-timeout 4secs`,
    agentFlags: PLUGIN_FLAGS,
  }),
};

/** Returns the definition of the PostgreSQL app `db`. */
export function databaseApp(size = '300M', keys: object = {}): object {
  return {
    name: 'db',
    image: 'postgres:16',
    volumes: { [DATA_PATH]: { size, class: 'cloud' } },
    ...DATABASE_KEYS,
    ...keys,
  };
}

/** Returns the definition of an app that only holds a volume. */
export function idleApp(name: string, volume: object = {}, keys: object = {}): object {
  const volumes = { '/data': { size: '300M', class: 'cloud', ...volume } };
  return { name, image: 'busybox', cmd: 'trap exit TERM; sleep 3600 & wait', volumes, ...keys };
}

/** Starts the storage host, and the plugin on each machine. A machine may be both a node and a master. */
async function provideNetworkStorage(lab: Lab, nodes: Nodes, masters = [MASTER]): Promise<NetworkStorage> {
  const provider = new Provider();
  lab.defer(() => provider.stop());
  chmodSync(provider.dir, 0o755);
  const controller = provider.addPlugin('storage', { service: 'controller', address: lab.network.ipOf(CLIENTS) });
  await startController(controller);
  const installOn = async (name: string) => {
    const node = nodes[name] && provider.addPlugin(name, { ...nodes[name], service: 'node' });
    const endpoints = [
      ...(masters.includes(name) ? [{ csi_service: 'CONTROLLER_SERVICE', endpoint: CONTROLLER_SOCKET }] : []),
      ...(node ? [{ csi_service: 'NODE_SERVICE', endpoint: NODE_SOCKET }] : []),
    ];
    const { home, shell } = lab.machine(name);
    mkdirSync(join(home, 'csi'));
    writeFileSync(join(home, 'csi/nbd.json'), `${JSON.stringify({ type: PLUGIN_NAME, endpoints }, null, 2)}\n`);
    const script = startScript({ provider, controller }, node);
    writeFileSync(join(shell.home, 'bin/start-csi-plugin'), script, { mode: 0o755 });
    await lab.run(`${name}# start-csi-plugin`);
  };
  await Promise.all([...new Set([...masters, ...Object.keys(nodes)])].map(installOn));
  return { provider, controller };
}

async function startController(controller: Plugin): Promise<void> {
  await controller.start();
  // The scheduler does not run as root.
  chmodSync(controller.socket, 0o666);
}

/** Returns the script `start-csi-plugin`. The plugin is not a job of the machine's shell, whose jobs a guide counts. */
function startScript({ controller, provider }: NetworkStorage, node: Plugin | undefined): string {
  const link = sh`mkdir -p ${SOCKET_DIR}; ln -sf ${controller.socket} ${CONTROLLER_SOCKET}`;
  if (node === undefined) return `#!/bin/sh -e\n${link}\n`;
  const state = provider.disks.nodeDirectory(node.nodeId);
  const command = [process.execPath, ...node.args].map((word) => sh`${word}`).join(' ');
  return `#!/bin/sh -e
${sh`state=${state} socket=${node.socket} log=${node.logPath}`}
if [ -d "$state" ] && [ ! -d ${SOCKET_DIR} ]; then
  # The machine has booted again. All machines share one kernel, so it needs a new boot ID too.
  rm -r "$state"
  cat /proc/sys/kernel/random/uuid >/run/boot_id
  mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
fi
${link}
ln -sf "$socket" ${NODE_SOCKET}
rm -f "$socket"
${command} >>"$log" 2>&1 &
until [ -S "$socket" ]; do kill -0 $!; sleep 0.05; done
`;
}

/** A call that a switch is delaying. */
export interface HangingCall {
  readonly plugin: Plugin;
  readonly volumeId: string;
  /** The node that the call concerns, if any. */
  readonly nodeId: string | undefined;
}

/** One master, and agents with node services. Its volumes are known by their IDs at the provider. */
export class StorageCluster {
  readonly lab: Lab;
  readonly provider: Provider;
  readonly controller: Plugin;
  /** Writes to the database that has `DATABASE_KEYS`, on whichever agents it runs. */
  readonly client: CommitLog;
  readonly #commands = new CommandHost();
  /** The volumes of `storage test`, which detaches beneath a writer on purpose. */
  readonly #scratchIds = new Set<string>();

  private constructor(lab: Lab, { controller, provider }: NetworkStorage, agents: readonly string[]) {
    this.lab = lab;
    this.provider = provider;
    this.controller = controller;
    this.client = new CommitLog(agents, SQL_PORT);
  }

  static async start(nodes: Nodes): Promise<StorageCluster> {
    const lab = new Lab();
    try {
      await lab.start();
      const storage = await provideNetworkStorage(lab, nodes);
      const agents = Object.keys(nodes);
      await lab.run(cluster({ agents, masterFlags: MASTER_FLAGS, agentFlags: PLUGIN_FLAGS }));
      return new StorageCluster(lab, storage, agents);
    } catch (error) {
      await lab.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.client.stop(), this.#commands.stop()]);
    await this.lab.stop();
  }

  /* ---------------------------------------------------------------- commands */

  /** Runs a command, whose words are separated by spaces. By default, it runs as root on the master. */
  attempt(command: string, login?: Readonly<Record<string, string>>): Promise<CliResult> {
    const env = login ?? { MESOCTL_ADMIN_SOCKET: this.#masterFile('security/admin.sock') };
    return this.#commands.run(command.split(' '), { XDG_CONFIG_HOME: join(this.lab.scratchDir, 'config'), ...env });
  }

  /** Like `attempt`, but returns stdout, and rejects unless the command succeeds. */
  async run(command: string, login?: Readonly<Record<string, string>>): Promise<string> {
    const { status, stderr, stdout } = await this.attempt(command, login);
    if (status === 0) return stdout;
    throw new Error(`mesoctl ${command} exited with ${status}:\n${stdout}${stderr}\n${this.#logs()}`);
  }

  async json(command: string): Promise<Json> {
    return JSON.parse(await this.run(`${command} --json`));
  }

  /** Returns the `login` of an account. */
  async logIn(user: string): Promise<Record<string, string>> {
    return {
      MESOCTL_MASTER: `${this.lab.network.ipOf(MASTER)}:5050`,
      MESOCTL_CA_FILE: this.#masterFile('security/ca.pem'),
      MESOCTL_TOKEN_FILE: this.save(await this.run(`token create --user ${user}`)),
    };
  }

  /** Writes a new file, and returns its path. An object is written as JSON. */
  save(content: string | object): string {
    const path = join(this.lab.scratchDir, `${randomUUID()}.yaml`);
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content), { mode: 0o600 });
    return path;
  }

  /** Returns the command that deploys an app. */
  deployment(app: object): string {
    return `app deploy ${this.save({ kind: 'app', ...app })} --timeout 3m`;
  }

  /** Waits for the scheduler, and creates or changes a class of the test plugin. */
  async setClass(name: string, parameters: Readonly<Record<string, string>> = {}): Promise<void> {
    await this.until('a master schedules', () => this.run('app list'));
    const flags = Object.entries({ type: 'ssd', ...parameters }).map(([key, value]) => `--parameter ${key}=${value}`);
    await this.run(`storage set ${name} --plugin ${PLUGIN_NAME} ${flags.join(' ')}`);
  }

  /** Runs `storage test`, expects that it leaves nothing behind, and returns its JSON. */
  async testClass(name: string): Promise<Json> {
    const before: string[] = this.provider.disks.list();
    const result = await this.json(`storage test ${name}`);
    for (const { volumeId } of this.provider.disks.history())
      if (!before.includes(volumeId)) this.#scratchIds.add(volumeId);
    await this.expectVolumes(before);
    return result;
  }

  /** Runs a command that creates a volume. Returns the IDs of the new volumes. */
  async createVolumes(command: string, login?: Readonly<Record<string, string>>): Promise<string[]> {
    const before: string[] = this.provider.disks.list();
    await this.run(command, login);
    return this.provider.disks.list().filter((id: string) => !before.includes(id));
  }

  /** Deploys `databaseApp` for the first time, and returns the ID of its volume. */
  async deployDatabase(size?: string, keys?: object): Promise<string> {
    const ids = await this.createVolumes(this.deployment(databaseApp(size, keys)));
    expect(ids).toHaveLength(1);
    const id = assertPresent(ids[0], 'a new volume');
    // The image runs initdb with --no-sync.
    await this.lab.run(`${await this.client.progress()}# sync -f ${this.mountPointOf(id)}`);
    return id;
  }

  /** Returns the size of the file system of `databaseApp` in MiB, as its task sees it. */
  databaseSizeMb(): Promise<number> {
    return this.until('df works in the task', async () => {
      const output = await this.run(`app exec db -- df -Pm ${DATA_PATH}`);
      return Number(output.split('\n')[1]?.split(/ +/)[1]);
    });
  }

  /** Drains the volume's agent, runs `meanwhile`, and reactivates the agent once the volume has left. Returns the new holder. */
  async move(id: string, meanwhile?: (source: string) => Promise<void>): Promise<string> {
    const source = await this.holderOf(id);
    const command = `agent drain ${source} --yes`;
    const drain = this.attempt(command);
    await meanwhile?.(source);
    const { status, stderr } = await drain;
    // A fault may interrupt the command.
    if (meanwhile === undefined) expect(status, stderr).toBe(0);
    else if (status !== 0) await this.until('the repeated drain succeeds', () => this.run(command));
    const holder = await this.holderOf(id, source);
    await this.until(`${source} is reactivated`, () => this.run(`agent reactivate ${source}`));
    return holder;
  }

  /* ---------------------------------------------------------------- inspecting the cluster */

  /** Polls `probe`, which may reject while the cluster is changing. A timeout reports its last error and the logs. */
  until<T>(what: string, probe: () => Promise<T | undefined | false> | T | undefined | false): Promise<T> {
    let lastError: unknown = 'none';
    const attempt = async () => {
      try {
        return await probe();
      } catch (error) {
        lastError = error;
        return undefined;
      }
    };
    return until(what, attempt, { ...WAIT, explain: () => `last error: ${lastError}\n${this.#logs()}` });
  }

  /** Repeats a command until its output matches, and returns that output with each run of white space as one space. */
  untilPrints(command: string, expected: RegExp | string): Promise<string> {
    return this.until(`"mesoctl ${command}" prints ${expected}`, async () => {
      const output = (await this.run(command)).replace(/\s+/g, ' ');
      expect(output).toMatch(expected);
      return output;
    });
  }

  /** Waits until the only node that can write to a volume is the attached one, and not `former`. Returns that node. */
  holderOf(id: string, former?: string): Promise<string> {
    return this.until(`${id} has one writer${former ? `, other than ${former}` : ''}`, () => {
      const nodeId = this.provider.disks.attachmentOf(id)?.nodeId;
      return nodeId !== undefined && nodeId !== former && this.provider.disks.writersOf(id).join() === nodeId && nodeId;
    });
  }

  /** Returns the path at which the attached node has last published a volume. */
  mountPointOf(id: string): string {
    const log = this.pluginOf(this.provider.disks.attachmentOf(id).nodeId).nodeLog(id);
    return log.findLast(({ method, request }) => method === 'NodePublishVolume' && request)?.request.target_path;
  }

  pluginOf(name: string): Plugin {
    return assertPresent(
      this.provider.plugins.find(({ nodeId }) => nodeId === name),
      `${name} has a plugin`,
    );
  }

  /** Returns the calls that concern a volume, grouped by plugin. */
  calls(): LogEntry[] {
    return this.provider.plugins.flatMap((plugin) => plugin.entries()).filter((one) => one.volumeId && one.request);
  }

  /* ---------------------------------------------------------------- invariants */

  /** Expects that no volume was ever attached while it had a writer, or detached beneath one, except from `fencedNodes`. */
  expectOneWriter(fencedNodes: readonly string[] = []): void {
    const events = this.provider.eventsUnderWriters().filter(({ volumeId }) => !this.#scratchIds.has(volumeId));
    expect(events, 'the attaches and detaches under a writer').toMatchObject(
      fencedNodes.map((nodeId) => ({ action: 'detach', nodeId })),
    );
  }

  /** Expects `expectOneWriter`, and that the database accepts writes and has every acknowledged row. */
  async expectNoLoss(fencedNodes?: readonly string[]): Promise<void> {
    const missing = await this.client.missing().catch((error: unknown) => {
      throw new Error(`${error}\n${this.#logs()}`);
    });
    this.expectOneWriter(fencedNodes);
    expect(missing, 'the acknowledged rows that are missing').toEqual([]);
  }

  /** Waits until the provider has exactly these volumes, and each is mounted once. */
  async expectVolumes(ids: readonly string[]): Promise<void> {
    await this.until(`the provider has only the volumes [${ids}]`, () => {
      const found = { existing: this.provider.disks.list().sort(), mounted: this.provider.connectedDisks().sort() };
      expect(found, JSON.stringify(found)).toEqual({ existing: ids.toSorted(), mounted: ids.toSorted() });
      return true;
    });
    for (const id of ids) await this.holderOf(id);
  }

  /** Waits until neither the cluster nor the provider has a volume. */
  async expectNothingLeft(): Promise<void> {
    await this.untilPrints('volume list --json', /^\[ ?\] $/);
    await this.expectVolumes([]);
  }

  /* ---------------------------------------------------------------- faults */

  /** Replaces the switches of a volume in all plugins. */
  setSwitches(id: string, switches: Record<string, Switches>): void {
    for (const plugin of this.provider.plugins) plugin.setSwitches(id, switches);
  }

  /**
   * Makes the next calls of a method hang. Returns a function that waits for the first, runs an action, and then lets the
   * calls continue.
   */
  hang(method: string, when: 'hangs' | 'hangsAfter' = 'hangs') {
    const counts = new Map(this.provider.plugins.map((plugin) => [plugin, plugin.entries().length]));
    const find = (): HangingCall | undefined =>
      [...counts].flatMap(([plugin, count]) => {
        const entries = plugin.entries().slice(count);
        const hanging = entries.filter((entry) => entry.method === method && entry.isHanging);
        return hanging.map(({ nodeId, volumeId = '' }) => ({ plugin, nodeId, volumeId }));
      })[0];
    this.setSwitches(ANY_VOLUME, { [method]: { [when]: true } });
    return async <T>(action: (call: HangingCall) => Promise<T> | T): Promise<T> => {
      try {
        return await action(await this.until(`${method} hangs`, find));
      } finally {
        this.setSwitches(ANY_VOLUME, {});
      }
    };
  }

  /** Drops all packets between an agent and the master. The storage and the client still reach the agent. */
  partition(agent: string): void {
    this.lab.network.partition(agent, [MASTER]);
  }

  heal(agent: string): void {
    this.lab.network.rejoin(agent, [MASTER]);
  }

  /** Kills everything on a machine, without a packet to the master. Writes that were not synced never reach the storage. */
  async cutPower(agent: string): Promise<void> {
    this.partition(agent);
    // nbdfuse dies with the other processes, before the kernel unmounts their file systems.
    await this.lab.machine(agent).shell.stop();
  }

  async boot(agent: string): Promise<void> {
    this.heal(agent);
    this.lab.powerOn(agent);
    await this.lab.run(`${agent}# start-csi-plugin`);
    await this.#startAgent(agent);
  }

  /** Kills an agent with SIGKILL, and starts it again. Its tasks keep running. */
  async crashAgent(agent: string): Promise<void> {
    await this.lab.run(`${agent}# kill -KILL $! && { wait $! || true; }`);
    await this.#startAgent(agent);
  }

  /** Kills the master's services subprocess with SIGKILL, and waits until its successor schedules. */
  async crashScheduler(): Promise<void> {
    await this.lab.run(`${MASTER}# pkill -KILL --parent $! --full '^mesoctl-services'`);
    await this.until('a master schedules', () => this.run('app list'));
  }

  /** Kills a plugin with SIGKILL, runs `meanwhile`, and starts the plugin again. */
  async crashPlugin(plugin: Plugin, meanwhile?: () => Promise<void>): Promise<void> {
    await plugin.stop();
    await meanwhile?.();
    if (plugin === this.controller) await startController(plugin);
    else await this.lab.run(`${plugin.nodeId}# start-csi-plugin`);
  }

  /** Saves the cluster state. Returns a function that replaces the master by one that is restored from it. */
  async saveSnapshot(): Promise<() => Promise<void>> {
    await this.lab.run('$ mesoctl master snapshot save cluster.snapshot && mesoctl security export --out cluster.pem');
    const ip = this.lab.network.ipOf(MASTER);
    return async () => {
      await this.lab.run(`$ kill $!; wait $!; mv /var/lib/mesoctl/master /var/lib/mesoctl/master-old
$ mesoctl master snapshot restore cluster.snapshot --work-dir /var/lib/mesoctl/master --name ${MASTER} --raft-address ${ip}:5060 --confirm ${MASTER}
$ mesoctl master start --name ${MASTER} --ip ${ip} --security-file cluster.pem ${MASTER_FLAGS} >>master.log 2>&1 &`);
    };
  }

  /** The daemon is the last background job of its machine's shell, which `$!` therefore names. */
  async #startAgent(agent: string): Promise<void> {
    const master = `${this.lab.network.ipOf(MASTER)}:5050`;
    await this.lab.run(`${agent}# mesoctl agent join ${master} --hostname ${agent} ${PLUGIN_FLAGS} >>agent.log 2>&1 &`);
  }

  #masterFile(name: string): string {
    return join(this.lab.machine(MASTER).shell.home, 'state/master', name);
  }

  #logs(): string {
    const plugins = this.provider.plugins.map(
      (plugin) => `--- plugin of ${plugin.nodeId}\n${plugin.log().slice(-2500)}`,
    );
    return [this.lab.logs(), ...plugins].join('\n');
  }
}
