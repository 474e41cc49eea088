/**
 * Runs `mesoctl master start` processes for one emulation, on loopback and in a temporary directory. None outlives this
 * process.
 */
import { once } from 'node:events';
import { closeSync, existsSync, fstatSync, mkdtempSync, openSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { systemClock } from '../../base/system/clock.js';
import { masterHeapFlags } from '../../base/system/heap-flags.js';
import { systemRandom } from '../../base/system/random.js';
import { ADMIN_SOCKET_RELATIVE_PATH } from '../../base/system/work-dir.js';
import { OperatorClient } from '../../client/operator-client.js';
import { isPortInUse } from '../../net/port-use.js';
import type { ChildProcess } from '../../runtime/process/start-process.js';
import { startWorkerTiedToParent } from '../../runtime/process/tied-process.js';
import { createCertificateAuthority } from '../../security/certificates/certificate.js';
import { writeSecurityFile } from '../auth/nodes/security-file.js';
import type { EmulatorCredentials, LeaderFailureMode, LeaderProcess, MasterUsage, TargetMasters } from './masters.js';
import { type ProcessUsage, readProcessUsage } from './process-usage.js';

export interface SpawnedMastersOptions {
  readonly count: number;
  /** Directory in which the temporary directory is created. */
  readonly parentDir: string;
  /** Additional flags for `master start`. */
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** Creates accounts and tokens through a master's admin socket. Undefined for an unsecured cluster. */
  readonly enroll?:
    | ((masters: string, adminSocket: string, signal: AbortSignal) => Promise<EmulatorCredentials>)
    | undefined;
  /** Whether to start the masters with support for `measureHeap`. */
  readonly measuresHeap: boolean;
  /** Called when a master exits unexpectedly. */
  onEnded(error: MesoError): void;
}

interface Member {
  readonly name: string;
  readonly port: number;
  readonly raftPort: number;
  child?: ChildProcess | undefined;
  /** Resolves when the killed process exits. Cleared once a restart is scheduled. */
  exit?: Promise<unknown> | undefined;
  /** Last CPU time read for the process, which may have exited since. */
  cpuSeconds: number;
}

/** Ports below the kernel's ephemeral range, so that a restarted master finds its ports free. */
const PORTS = { first: 20_000, count: 10_000 };
const START_MS = 120_000;
const HEAP_MEASURE_TIMEOUT_MS = 120_000;

export class SpawnedMasters implements TargetMasters {
  readonly own = this;
  credentials: EmulatorCredentials | undefined;
  readonly #options: SpawnedMastersOptions;
  readonly #members: readonly Member[];
  readonly #directory: string;
  /** CPU time used by processes that were killed. */
  #pastCpuSeconds = 0;
  #peakBytes = 0;
  #failure: MesoError | undefined;
  #isStopped = false;

  /** Starts the masters and resolves once a leader is elected. */
  static async start(options: SpawnedMastersOptions, signal: AbortSignal): Promise<SpawnedMasters> {
    const ports = await findPorts(2 * options.count);
    const masters = new SpawnedMasters(options, ports);
    try {
      await masters.#bootstrap(signal);
      return masters;
    } catch (error) {
      await masters.stop();
      throw error;
    }
  }

  private constructor(options: SpawnedMastersOptions, ports: readonly number[]) {
    this.#options = options;
    this.#members = Array.from({ length: options.count }, (_, at) => ({
      name: `m${at + 1}`,
      port: ports[2 * at] ?? 0,
      raftPort: ports[2 * at + 1] ?? 0,
      cpuSeconds: 0,
    }));
    try {
      this.#directory = mkdtempSync(join(options.parentDir, 'mesoctl-emulate-'));
    } catch (error) {
      throw new MesoError('BAD_INPUT', `cannot create a work directory for the masters: ${getErrorMessage(error)}`, {
        suggestions: ['--work-dir DIR'],
      });
    }
    process.once('exit', this.#cleanUp);
  }

  get addresses(): readonly string[] {
    return this.#members.map(addressOf);
  }

  usage(): MasterUsage {
    let cpuSeconds = this.#pastCpuSeconds;
    const memoryBytes: number[] = [];
    for (const member of this.#members) {
      const now = findUsage(member.child?.pid);
      member.cpuSeconds = now?.cpuSeconds ?? member.cpuSeconds;
      cpuSeconds += member.cpuSeconds;
      memoryBytes.push(now?.memoryBytes ?? 0);
      this.#peakBytes = Math.max(this.#peakBytes, now?.peakBytes ?? 0);
    }
    return { cpuSeconds, memoryBytes, peakBytes: this.#peakBytes };
  }

  async measureHeap(signal: AbortSignal): Promise<number> {
    const measure = async ({ child, name }: Member): Promise<number> => {
      signal.throwIfAborted();
      // Ignore send errors: if the master has exited, the signal is aborted or soon will be.
      child?.send('weigh', () => undefined);
      const late = sleep(HEAP_MEASURE_TIMEOUT_MS, undefined, { ref: false });
      const answer = child && (await Promise.race([once(child, 'message', { signal }), late]).catch(() => undefined));
      signal.throwIfAborted();
      if (answer === undefined)
        throw new MesoError('TIMEOUT', `master ${name} did not report its heap size within two minutes`);
      return Number(answer[0]);
    };
    return Math.max(...(await Promise.all(this.#members.map(measure))));
  }

  async findLeader(signal: AbortSignal): Promise<LeaderProcess> {
    const client = new OperatorClient({ masters: this.addresses.join(','), access: this.credentials?.operator });
    const poll = async (): Promise<LeaderProcess | undefined> => {
      const answer = await client.call({ type: 'GET_MASTER' }, { signal }).catch(() => undefined);
      const { id = '', port } = answer?.get_master?.master_info ?? {};
      const member = this.#members.find((one) => one.port === port);
      return (
        member && {
          id,
          address: addressOf(member),
          end: (how) => this.#end(member, how),
          resume: () => this.#resume(member),
        }
      );
    };
    try {
      return await this.#whenAllAreUp(poll, signal);
    } finally {
      client.close();
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    const children = this.#members.flatMap(({ child }) => child ?? []);
    await Promise.all(children.filter((child) => child.kill('SIGKILL')).map((child) => once(child, 'exit')));
    process.off('exit', this.#cleanUp);
    this.#cleanUp();
  }

  /**
   * Kills the masters and deletes their directory. Also runs on exit without `stop`, as after a second signal or a
   * closed output pipe.
   */
  readonly #cleanUp = (): void => {
    for (const { child } of this.#members) child?.kill('SIGKILL');
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  };

  async #bootstrap(signal: AbortSignal): Promise<void> {
    const { enroll } = this.#options;
    if (enroll !== undefined) {
      const authority = createCertificateAuthority({ nowMs: systemClock.now().unixMs });
      writeSecurityFile(this.#authorityFile, { authority, authorities: [authority.certificate] });
    }
    for (const member of this.#members) this.#start(member);
    const { name } = await this.#whenAllAreUp(async () => this.#members[0], signal);
    this.credentials = await enroll?.(
      this.addresses.join(','),
      join(this.#directory, name, ADMIN_SOCKET_RELATIVE_PATH),
      signal,
    );
    await this.findLeader(signal);
  }

  #end(member: Member, how: LeaderFailureMode): void {
    const { child } = member;
    if (how === 'stop') {
      child?.kill('SIGSTOP');
      return;
    }
    this.usage();
    this.#pastCpuSeconds += member.cpuSeconds;
    member.cpuSeconds = 0;
    member.child = undefined;
    rmSync(this.#readyFile(member), { force: true });
    member.exit = child && once(child, 'exit');
    child?.kill('SIGKILL');
    // With fewer than three masters, an election needs this one.
    if (this.#members.length < 3) this.#resume(member);
  }

  #resume(member: Member): void {
    const { child, exit } = member;
    member.exit = undefined;
    child?.kill('SIGCONT');
    void exit?.then(() => this.#isStopped || this.#start(member));
  }

  #start(member: Member): void {
    const { measuresHeap, args, enroll, environment, onEnded } = this.#options;
    const { name, port, raftPort } = member;
    const peers = this.#members.map((one) => `${one.name}=127.0.0.1:${one.raftPort}`).join(',');
    const own = { name, ip: '127.0.0.1', port, 'raft-port': raftPort, peers, 'work-dir': join(this.#directory, name) };
    const security = enroll && { security: 'required', 'security-file': this.#authorityFile };
    const flags = Object.entries({ ...own, ...security, 'ready-file': this.#readyFile(member) }).map(
      ([flag, value]) => `--${flag}=${value}`,
    );
    const log = join(this.#directory, `${name}.log`);
    const stderr = openSync(log, 'w');
    const child = startWorkerTiedToParent(import.meta.url, measuresHeap ? 'heap-worker' : '../../../bin/run', {
      args: ['master', 'start', ...flags, ...args],
      environment: { MESOS_SERVICES: 'false', ...environment },
      flags: [...masterHeapFlags(environment.NODE_OPTIONS), ...(measuresHeap ? ['--expose-gc'] : [])],
      niceness: 0,
      stderr,
    });
    closeSync(stderr);
    member.child = child;
    const onGone = (how: string) => {
      if (member.child !== child || this.#isStopped) return;
      member.child = undefined;
      this.#failure ??= masterExitError(name, how, log);
      onEnded(this.#failure);
    };
    child.once('error', (error) => onGone(getErrorMessage(error)));
    child.once('exit', (status, signal) => onGone(signal ?? `status ${status}`));
  }

  /** Waits until all masters are ready, then polls the callback until it returns a value. */
  async #whenAllAreUp<T>(poll: () => Promise<T | undefined>, signal: AbortSignal): Promise<T> {
    for (const endMs = performance.now() + START_MS; performance.now() < endMs; await sleep(50)) {
      if (this.#failure !== undefined) throw this.#failure;
      signal.throwIfAborted();
      const answer = this.#members.every((member) => existsSync(this.#readyFile(member))) ? await poll() : undefined;
      if (answer !== undefined) return answer;
    }
    throw new MesoError('NO_LEADER', 'the masters did not elect a leader within two minutes');
  }

  get #authorityFile(): string {
    return join(this.#directory, 'cluster.pem');
  }

  #readyFile({ name }: Member): string {
    return join(this.#directory, `${name}.json`);
  }
}

function addressOf({ port }: Member): string {
  return `127.0.0.1:${port}`;
}

async function findPorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  for (let tries = 0; ports.size < count; tries++) {
    if (tries === PORTS.count) throw new MesoError('PORT_IN_USE', 'cannot find free ports for the masters');
    const port = PORTS.first + Math.floor(systemRandom.next() * PORTS.count);
    if (!(await isPortInUse('tcp', port))) ports.add(port);
  }
  return [...ports];
}

/** Returns the usage of a process, or undefined if it has exited. */
function findUsage(pid: number | undefined): ProcessUsage | undefined {
  try {
    return pid === undefined ? undefined : readProcessUsage(pid);
  } catch {
    return undefined;
  }
}

const WRONG_FLAGS = 'status 2';
const LOG_TAIL_BYTES = 64 * 1024;

function masterExitError(name: string, how: string, log: string): MesoError {
  const logTail = readTail(log);
  if (logTail.includes('heap out of memory'))
    return new MesoError('OVERLOADED', `master ${name} has run out of memory`, {
      suggestions: ['NODE_OPTIONS=--max-old-space-size=16384 mesoctl emulate ...'],
    });
  const last = logTail.trim().split('\n').slice(-5).join('\n');
  return new MesoError(how === WRONG_FLAGS ? 'BAD_INPUT' : 'INTERNAL', `master ${name} exited (${how}):\n${last}`);
}

function readTail(path: string): string {
  const file = openSync(path, 'r');
  try {
    const tail = Buffer.alloc(LOG_TAIL_BYTES);
    const read = readSync(file, tail, 0, tail.length, Math.max(0, fstatSync(file).size - tail.length));
    return tail.toString('utf8', 0, read);
  } finally {
    closeSync(file);
  }
}
