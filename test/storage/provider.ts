/** Runs the test plugin for each node of one storage provider, and acts as that provider's administrator. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { execa } from 'execa';
import type { Json } from '../harness/api.mjs';
import { findProcesses, killProcessesOf, StartedProcess, sweep, until } from '../harness/process.mjs';
import { PLUGIN_LIBRARIES } from './install-csi.js';
import { Disks, writeJson } from './plugin/disks.mjs';
import { loadCsi } from './plugin/grpc.mjs';

export const PLUGIN_NAME = 'nbd.csi.example.com';
export const CAPABILITY = { mount: { fs_type: 'xfs' }, access_mode: { mode: 'SINGLE_NODE_WRITER' } };

/** In place of a volume's ID, selects every volume without switches of its own for the method. */
export const ANY_VOLUME = '*';

export interface PluginOptions {
  /** The default is true. */
  readonly hasStaging?: boolean;
  /** The only service besides the identity service. By default, the plugin has both. */
  readonly service?: 'controller' | 'node';
  /** The IP address on which the controller service serves disks. The default is loopback. */
  readonly address?: string;
  /** The default is "east". */
  readonly zone?: string;
  readonly maxVolumes?: number;
}

/** An attach or detach, as the storage has recorded it. */
export interface StorageEvent {
  readonly action: 'attach' | 'detach';
  readonly volumeId: string;
  readonly nodeId: string;
  /** The nodes that had the disk mounted and could write to it, just before the action. */
  readonly writers: readonly string[];
}

/** Changes how the plugin handles one method for one volume. */
export interface Switches {
  /** The call waits until the switch is removed. */
  readonly hangs?: boolean;
  /** The call has its effect, and its response waits until the switch is removed. */
  readonly hangsAfter?: boolean;
  /** The call formats and mounts a blank disk instead of the volume. */
  readonly mountsEmptyDisk?: boolean;
  /** `status` is the name of a gRPC code. */
  readonly failure?: { readonly status: string; readonly message: string };
  /** The call fails unless it has exactly these secrets. */
  readonly secrets?: Readonly<Record<string, string>>;
}

/** A call's arrival, with the `request` and only the keys of its secrets, or its result, with the `status`. */
export interface LogEntry {
  readonly method: string;
  readonly volumeId?: string;
  readonly request?: Json;
  readonly status?: string;
  /** Set in a third kind of entry, for a call that a switch has begun to delay. */
  readonly isHanging?: true;
  /** The node that a hanging call concerns, if any. */
  readonly nodeId?: string;
}

/** Returns the mount points below a directory, the latest first. */
export function mountsBelow(directory: string): string[] {
  const lines = readFileSync('/proc/self/mounts', 'utf8').split('\n');
  return lines.flatMap((line) => line.split(' ', 2).filter((path) => path.startsWith(`${directory}/`))).reverse();
}

export class Plugin {
  readonly socket: string;
  /** A directory for `--csi-plugin-config-dir`, with the file of this plugin. */
  readonly configDir: string;
  readonly logPath: string;
  readonly #switches: Record<string, Record<string, Switches>> = {};

  constructor(
    readonly providerDir: string,
    readonly nodeId: string,
    readonly options: PluginOptions,
  ) {
    this.socket = join(providerDir, `${nodeId}.sock`);
    this.configDir = join(providerDir, `${nodeId}.d`);
    this.logPath = join(providerDir, `${nodeId}.log`);
    mkdirSync(this.configDir);
    this.writeConfig();
  }

  /** Writes the plugin file, with additional `keys`. */
  writeConfig(keys: Json = {}): void {
    const endpoints = [{ csi_service: 'NODE_SERVICE', endpoint: this.socket }];
    writeFileSync(join(this.configDir, 'nbd.json'), JSON.stringify({ type: PLUGIN_NAME, endpoints, ...keys }));
  }

  /** The arguments with which Node runs the plugin. */
  get args(): string[] {
    const { address, hasStaging = true, maxVolumes, service, zone } = this.options;
    const values = {
      libraries: PLUGIN_LIBRARIES,
      provider: this.providerDir,
      socket: this.socket,
      'node-id': service === 'controller' ? undefined : this.nodeId,
      address,
      zone,
      'max-volumes': maxVolumes,
    };
    return [
      join(import.meta.dirname, 'plugin/main.mjs'),
      ...Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, String(value)])),
      ...(hasStaging ? [] : ['--no-staging']),
      ...(service === 'node' ? ['--no-controller'] : []),
    ];
  }

  async start(): Promise<void> {
    new StartedProcess({
      name: `plugin of ${this.nodeId}`,
      logPath: this.logPath,
      command: process.execPath,
      args: this.args,
    });
    await until('the plugin listens', () => existsSync(this.socket), { explain: () => this.log() });
  }

  /** Kills the plugin and removes its socket. Its mounts and attachments keep working. */
  async stop(): Promise<void> {
    await killProcessesOf(this.socket);
    rmSync(this.socket, { force: true });
  }

  /** Replaces the switches of a volume, by the names of the methods. */
  setSwitches(volumeId: string, switches: Record<string, Switches>): void {
    this.#switches[volumeId] = switches;
    writeJson(`${this.socket}.switches`, this.#switches);
  }

  log(): string {
    return existsSync(this.logPath) ? readFileSync(this.logPath, 'utf8') : '';
  }

  entries(): LogEntry[] {
    return (this.log().match(/^\{"method":.*\n/gm) ?? []).map((line) => JSON.parse(line));
  }

  /** Returns the log of the node service's calls for a volume. */
  nodeLog(volumeId: string): LogEntry[] {
    return this.entries().filter((entry) => entry.method.startsWith('Node') && entry.volumeId === volumeId);
  }

  async call(service: 'Controller' | 'Node', method: string, request: Json): Promise<Json> {
    const { grpc, csi } = loadCsi(PLUGIN_LIBRARIES);
    const client = new csi[service](`unix://${this.socket}`, grpc.credentials.createInsecure(), {
      // A shared connection would still be in its backoff after the plugin has restarted.
      'grpc.use_local_subchannel_pool': 1,
    });
    try {
      return await promisify(client[method]).call(client, request, { deadline: Date.now() + 60_000 });
    } finally {
      client.close();
    }
  }

  /** Creates a disk unless it exists, and attaches it to this node instead of any other. The first mount formats it. */
  async attach(volumeId: string): Promise<void> {
    await this.call('Controller', 'CreateVolume', { name: volumeId, volume_capabilities: [CAPABILITY] });
    await this.call('Controller', 'ControllerUnpublishVolume', { volume_id: volumeId });
    const request = { volume_id: volumeId, node_id: this.nodeId, volume_capability: CAPABILITY };
    await this.call('Controller', 'ControllerPublishVolume', request);
  }
}

export class Provider {
  readonly dir = mkdtempSync(join(tmpdir(), 'mesoctl-csi-'));
  readonly disks = new Disks(this.dir);
  readonly plugins: Plugin[] = [];

  /** Returns a plugin that has not been started. */
  addPlugin(nodeId: string, options: PluginOptions = {}): Plugin {
    const plugin = new Plugin(this.dir, nodeId, options);
    this.plugins.push(plugin);
    return plugin;
  }

  async startPlugin(nodeId: string, options?: PluginOptions): Promise<Plugin> {
    const plugin = this.addPlugin(nodeId, options);
    await plugin.start();
    return plugin;
  }

  /** Returns the attaches and detaches that were made while a node could write to the disk. */
  eventsUnderWriters(): StorageEvent[] {
    return this.disks.history().filter(({ writers }: StorageEvent) => writers.length > 0);
  }

  /** Returns the IDs of the disks whose nbdfuse is running. It exits once no mount namespace has the disk mounted. */
  connectedDisks(): string[] {
    const nodes = join(this.dir, 'nodes');
    // A recursive listing could stat a FUSE mount whose disk has been detached.
    return readdirSync(nodes)
      .filter((node) => !node.includes('.json'))
      .flatMap((node) => readdirSync(join(nodes, node)).map((name) => join(node, name)))
      .filter((file) => file.endsWith('.pid') && findProcesses(join(nodes, file)).length > 0)
      .map((file) => basename(file, '.pid'));
  }

  /** Unmounts what a failed test has left below `workDirs`, and removes the plugins and their disks. */
  async stop(...workDirs: readonly string[]): Promise<void> {
    for (const plugin of this.plugins) await plugin.stop();
    for (const path of [...workDirs, this.dir].flatMap(mountsBelow))
      await execa('umount', ['--lazy', path], { reject: false });
    await sweep(this.dir);
  }
}
