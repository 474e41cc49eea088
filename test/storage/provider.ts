/** Runs the test plugin for each node of one storage provider, and acts as that provider's administrator. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { execa } from 'execa';
import type { Json } from '../harness/api.mjs';
import { findProcesses, StartedProcess, sweep, until } from '../harness/process.mjs';
import { PLUGIN_LIBRARIES } from './install-csi.js';
import { loadCsi } from './plugin/grpc.mjs';

export const PLUGIN_NAME = 'nbd.csi.example.com';
export const CAPABILITY = { mount: { fs_type: 'xfs' }, access_mode: { mode: 'SINGLE_NODE_WRITER' } };

/** Changes how the plugin handles one method for one volume. */
export interface Switches {
  /** The call waits until the switch is removed. */
  readonly hangs?: boolean;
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
  readonly #switches: Record<string, Record<string, Switches>> = {};
  #process: StartedProcess | undefined;

  constructor(
    readonly providerDir: string,
    readonly nodeId: string,
    readonly hasStaging: boolean,
  ) {
    this.socket = join(providerDir, `${nodeId}.sock`);
    this.configDir = join(providerDir, `${nodeId}.d`);
    mkdirSync(this.configDir);
    this.writeConfig();
  }

  /** Writes the plugin file, with additional `keys`. */
  writeConfig(keys: Json = {}): void {
    const endpoints = [{ csi_service: 'NODE_SERVICE', endpoint: this.socket }];
    writeFileSync(join(this.configDir, 'nbd.json'), JSON.stringify({ type: PLUGIN_NAME, endpoints, ...keys }));
  }

  async start(): Promise<void> {
    const flags = ['--libraries', PLUGIN_LIBRARIES, '--provider', this.providerDir, '--socket', this.socket];
    const node = ['--node-id', this.nodeId, ...(this.hasStaging ? [] : ['--no-staging'])];
    this.#process = new StartedProcess({
      name: `plugin of ${this.nodeId}`,
      logPath: join(this.providerDir, `${this.nodeId}.log`),
      command: process.execPath,
      args: [join(import.meta.dirname, 'plugin/main.mjs'), ...flags, ...node],
    });
    await until('the plugin listens', () => existsSync(this.socket), { explain: () => this.log() });
  }

  /** Kills the plugin and removes its socket. Its mounts and attachments keep working. */
  async stop(): Promise<void> {
    await this.#process?.end('SIGKILL');
    rmSync(this.socket, { force: true });
  }

  /** Replaces the switches of a volume, by the names of the methods. */
  setSwitches(volumeId: string, switches: Record<string, Switches>): void {
    this.#switches[volumeId] = switches;
    writeFileSync(`${this.socket}.new`, JSON.stringify(this.#switches));
    renameSync(`${this.socket}.new`, `${this.socket}.switches`);
  }

  log(): string {
    return this.#process?.log() ?? '';
  }

  /** Returns the log of the node service's calls for a volume. */
  nodeLog(volumeId: string): LogEntry[] {
    const entries: LogEntry[] = (this.log().match(/^\{"method":"Node.*\n/gm) ?? []).map((line) => JSON.parse(line));
    return entries.filter((entry) => entry.volumeId === volumeId);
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
  readonly #plugins: Plugin[] = [];

  async startPlugin(nodeId: string, { hasStaging = true } = {}): Promise<Plugin> {
    const plugin = new Plugin(this.dir, nodeId, hasStaging);
    this.#plugins.push(plugin);
    await plugin.start();
    return plugin;
  }

  /** Returns the IDs of the disks whose nbdfuse is running. It exits once no mount namespace has the disk mounted. */
  connectedDisks(): string[] {
    const nodes = join(this.dir, 'nodes');
    // A recursive listing could stat a FUSE mount whose disk has been detached.
    return readdirSync(nodes)
      .flatMap((node) => readdirSync(join(nodes, node)).map((name) => join(node, name)))
      .filter((file) => file.endsWith('.pid') && findProcesses(join(nodes, file)).length > 0)
      .map((file) => basename(file, '.pid'));
  }

  /** Unmounts what a failed test has left below `workDirs`, and removes the plugins and their disks. */
  async stop(...workDirs: readonly string[]): Promise<void> {
    for (const plugin of this.#plugins) await plugin.stop();
    for (const path of [...workDirs, this.dir].flatMap(mountsBelow))
      await execa('umount', ['--lazy', path], { reject: false });
    await sweep(this.dir);
  }
}
