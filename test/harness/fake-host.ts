/**
 * The network of a machine, as a test needs one: a network namespace of its own, with nothing but `lo` in it. Whatever makes interfaces, routes,
 * rules or settings of the kernel runs in one, never in that of the machine. It has its own mounts as well, so namespaces that an agent keeps as
 * files go with it. Invariant: nothing of it outlives the test's process, however that ends, but the processes that were started in it.
 */
import { type ChildProcess, type SpawnOptions, spawn, spawnSync } from 'node:child_process';
import { readlinkSync } from 'node:fs';
import { projectRoot } from './process.mjs';

/** This deadline only detects a hang. Some programs start a whole cluster. */
const DEADLINE_MS = 120_000;
const MAX_OUTPUT_BYTES = 1 << 26;

/** Returns this process's environment without NODE_EXTRA_CA_CERTS, which Node would parse at every start. */
function defaultEnvironment(): NodeJS.ProcessEnv {
  const { NODE_EXTRA_CA_CERTS: _certificates, ...env } = process.env;
  return env;
}

export interface Ran {
  /** undefined: killed by a signal, or at the deadline. */
  readonly status: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

export class FakeHost {
  readonly #holder: ChildProcess;

  private constructor(holder: ChildProcess) {
    this.#holder = holder;
  }

  /** Needs root and iproute2. */
  static async open(): Promise<FakeHost> {
    if (process.geteuid?.() !== 0) throw new Error('a test of networks needs root');
    // Plugins remember addresses there. It ends when nobody holds the other end of its input any more.
    const script =
      'mkdir -p /var/lib/cni && mount -t tmpfs cni /var/lib/cni && ip link set lo up && echo ready && exec cat';
    const holder = spawn('unshare', ['--net', '--mount', 'sh', '-c', script], { stdio: ['pipe', 'pipe', 'inherit'] });
    const host = new FakeHost(holder);
    await new Promise<void>((resolve, reject) => {
      holder.stdout?.once('data', () => resolve());
      holder.once('error', reject);
      holder.once('exit', () => reject(new Error('a network namespace cannot be made here')));
    });
    if (readlinkSync(host.namespacePath) === readlinkSync('/proc/self/ns/net'))
      throw new Error('this is the network of the machine');
    return host;
  }

  /** For `ip link ... netns PID`, among others. */
  get pid(): number {
    return this.#holder.pid as number;
  }

  get namespacePath(): string {
    return `/proc/${this.pid}/ns/net`;
  }

  /** In front of a program with its arguments; what `startAgent` and `startMaster` take as `launcher`. */
  get launcher(): readonly string[] {
    return [
      'nsenter',
      `--net=${this.namespacePath}`,
      `--mount=/proc/${this.pid}/ns/mnt`,
      `--wdns=${projectRoot}`,
      '--',
    ];
  }

  /** Runs a program in it to its end; whatever comes of it is a result. */
  try(program: string, args: readonly string[] = [], input = ''): Ran {
    const [command = '', ...before] = this.launcher;
    const { error, status, stderr, stdout } = spawnSync(command, [...before, program, ...args], {
      encoding: 'utf8',
      input,
      env: defaultEnvironment(),
      timeout: DEADLINE_MS,
      maxBuffer: MAX_OUTPUT_BYTES,
    });
    if (error !== undefined && !('code' in error && error.code === 'ETIMEDOUT')) throw error;
    return { status: status ?? undefined, stdout, stderr };
  }

  /** As `try`, and throws unless it succeeded. Returns what it printed. */
  run(program: string, args: readonly string[] = [], input = ''): string {
    const { status, stderr, stdout } = this.try(program, args, input);
    if (status === 0) return stdout;
    throw new Error(`${[program, ...args].join(' ')}: exit status ${status}\n${stdout}${stderr}`);
  }

  /** As `run`, a line of a shell. */
  shell(script: string): string {
    return this.run('sh', ['-c', script]);
  }

  /** A program that goes on beside the test, which is to end it. */
  start(program: string, args: readonly string[] = [], options: SpawnOptions = {}): ChildProcess {
    const [command = '', ...before] = this.launcher;
    return spawn(command, [...before, program, ...args], { env: defaultEnvironment(), ...options });
  }

  /** A cable to another one; each end is an interface with that address (192.0.2.1/24), which is up. */
  connect(other: FakeHost, name: string, own: string, theirs: string): void {
    this.run('ip', ['link', 'add', name, 'type', 'veth', 'peer', 'name', name, 'netns', `${other.pid}`]);
    for (const [host, address] of [
      [this, own],
      [other, theirs],
    ] as const) {
      host.run('ip', ['address', 'add', address, 'dev', name]);
      host.run('ip', ['link', 'set', name, 'up']);
    }
  }

  /** What runs in it still is to be ended by whoever started it. */
  async close(): Promise<void> {
    const { exitCode, signalCode } = this.#holder;
    if (exitCode !== null || signalCode !== null) return;
    const ended = new Promise<void>((resolve) => this.#holder.once('exit', () => resolve()));
    this.#holder.stdin?.end();
    await ended;
  }
}
