/**
 * A secured cluster in a private network, with a non-loopback address for each master and agent. It is set up with the
 * commands of docs/explanations/security-model.md. Given a clock file, all its processes use the clock of clock.cjs.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { assertPresent } from '../../src/base/assert.js';
import { accessViaAdminSocket } from '../../src/client/contexts/admin-access.js';
import { OperatorClient } from '../../src/client/index.js';
import type { Network } from '../failover/network.js';
import { cleanEnvironment, type Daemon, startAgent, startMaster } from '../harness/cluster.mjs';
import { mesoctlPath, sweep } from '../harness/process.mjs';

export const MASTERS = ['m1', 'm2', 'm3'] as const;
export const AGENTS = ['a1', 'a2', 'a3', 'a4', 'a5'] as const;
export const CLOCK_VARIABLE = 'SECURED_CLOCK';
export const CLOCK_ARGS: readonly string[] = ['--require', fileURLToPath(new URL('clock.cjs', import.meta.url))];

const PORT = 5050;
const RAFT_PORT = 5060;
const COMMAND_MS = 90_000;
const START_MS = 300_000;
/**
 * A leader that gets no CPU for an election timeout loses its leadership, which closes every stream. The tests assert
 * that streams stay open, so masters take precedence over the other tests that run at the same time.
 */
const HIGH_PRIORITY = ['nice', '-n', '-15'];

export function adminSocketOf({ workDir }: Daemon): string {
  return join(workDir, 'security/admin.sock');
}

export class NamespacedCluster {
  readonly scratchDir = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
  readonly network: Network;
  readonly masters = new Map<string, Daemon>();
  readonly agents = new Map<string, Daemon>();
  /** The build that new daemons run. The default is this checkout. */
  binPath: string | undefined;
  readonly #clockFile: string | undefined;
  readonly #nodeArgs: readonly string[];

  /** Without `clockFile`, the daemons use the real clock. */
  constructor(network: Network, clockFile?: string) {
    this.network = network;
    this.#clockFile = clockFile;
    this.#nodeArgs = clockFile === undefined ? [] : CLOCK_ARGS;
  }

  /** Comma-separated API addresses of all masters. */
  get addresses(): string {
    return MASTERS.map((name) => `${this.network.ipOf(name)}:${PORT}`).join(',');
  }

  raftAddressOf(name: string): string {
    return `${this.network.ipOf(name)}:${RAFT_PORT}`;
  }

  /** Sets the wall clock offset. All processes pick it up within 100 ms. */
  setClock(aheadMs: number): void {
    writeFileSync(assertPresent(this.#clockFile, 'the site has a clock file'), String(aheadMs));
  }

  /** Runs `mesoctl ARGS` as root on the host of `master`, and returns its stdout. */
  async command(master: string, ...args: readonly string[]): Promise<string> {
    const daemon = this.masters.get(master);
    const socket = daemon && { MESOCTL_ADMIN_SOCKET: adminSocketOf(daemon) };
    const [program = '', ...launcher] = this.network.launcherOf(master);
    const all = [...launcher, process.execPath, ...this.#nodeArgs, mesoctlPath, ...args];
    const env = cleanEnvironment({ ...socket, XDG_CONFIG_HOME: this.scratchDir });
    return new Promise((resolve, reject) => {
      execFile(program, all, { env, timeout: COMMAND_MS }, (error, stdout, stderr) => {
        if (error === null) resolve(stdout.trim());
        else reject(new Error(`mesoctl ${args.join(' ')}: ${error.code ?? error.signal}\n${stderr}\n${this.logs()}`));
      });
    });
  }

  /** Returns the Raft role of each master. It authenticates with a ticket from the admin socket of `master`. */
  async memberRoles(master: string): Promise<readonly (string | undefined)[]> {
    const socket = {
      path: adminSocketOf(assertPresent(this.masters.get(master), `${master} was started`)),
      isNamed: true,
    };
    const { access } = await accessViaAdminSocket({ masters: [], source: 'default', context: undefined }, socket);
    const client = new OperatorClient({ masters: this.addresses, access });
    try {
      const { members } = await client.members();
      return members?.members?.map(({ role }) => role) ?? [];
    } finally {
      client.close();
    }
  }

  async startMaster(name: string, args: readonly string[]): Promise<void> {
    const daemon = await startMaster({
      name,
      // Use a separate parent directory: an agent runs no tasks as the user that owns the keys of a master next to it.
      workDir: join(this.scratchDir, `disk-${name}`, 'master'),
      scratchDir: this.scratchDir,
      port: PORT,
      binPath: this.binPath,
      deadlineMs: START_MS,
      launcher: [...HIGH_PRIORITY, ...this.network.launcherOf(name)],
      nodeArgs: this.#nodeArgs,
      args: ['--ip', this.network.ipOf(name), '--name', name, ...args],
    });
    this.masters.set(name, daemon);
  }

  /** `launcher` is a command prefix that runs inside the host's network namespace. */
  async startAgent(
    name: string,
    args: readonly string[],
    master = this.addresses,
    { launcher = [], ...options }: { readonly isolation?: string; readonly launcher?: readonly string[] } = {},
  ): Promise<void> {
    const daemon = await startAgent({
      name,
      master,
      scratchDir: this.scratchDir,
      port: 5051,
      binPath: this.binPath,
      deadlineMs: START_MS,
      launcher: [...this.network.launcherOf(name), ...launcher],
      nodeArgs: this.#nodeArgs,
      ...options,
      ...(!args.includes('--resources') && { resources: 'cpus:2;mem:1024;disk:1024' }),
      args,
    });
    this.agents.set(name, daemon);
  }

  logs(): string {
    return [...this.masters.values(), ...this.agents.values()]
      .map((daemon) => `--- ${daemon.name}\n${daemon.log().slice(-2500)}`)
      .join('\n');
  }

  /** Kills all daemons and tasks, and deletes their files. */
  async end(): Promise<void> {
    await Promise.all([...this.agents.values(), ...this.masters.values()].map((daemon) => daemon.kill()));
    await sweep(this.scratchDir);
  }
}
