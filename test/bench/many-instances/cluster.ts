/** One master with default settings and its built-in scheduler, and the agents of `mesoctl emulate` in this process. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { seededRandom } from '../../../src/base/random.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { masterHeapFlags } from '../../../src/base/system/heap-flags.js';
import { createLogger } from '../../../src/base/system/logger.js';
import { countRegistered, EmulatedAgents } from '../../../src/daemon/emulator/emulated-agents.js';
import { servicesPid } from '../../e2e/services-fixture.js';
import { cleanEnvironment, freePorts } from '../../harness/cluster.mjs';
import { isAlive, StartedProcess, sweep, until } from '../../harness/process.mjs';
import { scalar } from '../emulator.js';
import { type Usage, usageOf } from '../process-usage.js';

export const PROCESSES = ['scheduler', 'master', 'emulator'] as const;
type ProcessName = (typeof PROCESSES)[number];

/** The CPU time of each process includes that of its predecessors. */
export type Sample = Readonly<Record<ProcessName, Usage>> & { readonly seconds: number };

interface Options {
  readonly binPath: string;
  readonly agents: number;
  readonly profileDir: string | undefined;
  /** Ends every wait and request. */
  readonly signal: AbortSignal;
}

const PROGRESS_SECONDS = 15;
/** Compression would add to the measured cost. */
const HEADERS = { 'Content-Type': 'application/json', 'Accept-Encoding': 'identity' };
const { MESOS_SERVICES: _, MESOS_STABILITY_PERIOD: __, ...DEFAULT_ENVIRONMENT } = cleanEnvironment({});

export class BenchCluster {
  readonly agents: EmulatedAgents;
  readonly #dir = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
  readonly #logPath = join(this.#dir, 'master.log');
  /** The last reading of every process so far, by pid. */
  readonly #readings = new Map(PROCESSES.map((name) => [name, new Map<number, Usage>()]));
  #master: StartedProcess;
  #schedulerPid: number | undefined;

  static async start(options: Options): Promise<BenchCluster> {
    // As in `mesoctl emulate`.
    setFlagsFromString('--no-allocation-site-pretenuring');
    const [port = 0, servicesPort = 0] = await freePorts(2);
    if (options.profileDir !== undefined) {
      mkdirSync(options.profileDir, { recursive: true });
      await import(profilerUrl(options.profileDir, 'emulator'));
    }
    return new BenchCluster(options, port, servicesPort);
  }

  private constructor(
    readonly options: Options,
    readonly port: number,
    readonly servicesPort: number,
  ) {
    this.#master = this.#startMaster();
    this.agents = new EmulatedAgents({
      masters: { addresses: [`127.0.0.1:${port}`] },
      count: options.agents,
      perConnection: 100,
      resources: [scalar('cpus', 8), scalar('mem', 32_768)],
      reportsStarting: true,
      clock: systemClock,
      random: seededRandom(1),
      logger: createLogger({ name: 'emulator', level: 'error' }),
      onFailed: (error) => console.error('emulator:', error),
    });
  }

  get registeredAgents(): number {
    return countRegistered(this.agents.registered);
  }

  /** Calls the scheduler's API. Retries while it is unavailable, so the request must be idempotent. */
  async call<Reply>(method: 'GET' | 'PUT', path: string, body?: object): Promise<Reply> {
    const { signal } = this.options;
    const request = {
      method,
      body: body ? JSON.stringify(body) : null,
    };
    for (;;) {
      const reply = await this.#fetch(this.servicesPort, path, request);
      if (reply !== undefined && reply.status < 300) return JSON.parse(reply.text) as Reply;
      if (reply !== undefined && ![429, 502, 503, 504].includes(reply.status))
        throw new Error(`${method} ${path}: ${reply.status} ${reply.text.slice(0, 500)}`);
      this.sample();
      await sleep(250, undefined, { signal });
    }
  }

  /** Returns a metric of the master, or undefined if it does not respond. */
  async metric(name: string): Promise<number | undefined> {
    const reply = await this.#fetch(this.port, '/metrics/snapshot');
    return reply?.status === 200 ? (JSON.parse(reply.text) as Record<string, number>)[`master/${name}`] : undefined;
  }

  /** Polls `count` until it reaches `goal`, and prints the progress of a long wait. */
  async waitFor(what: string, goal: number, count: () => Promise<number | undefined> | number, pollMs = 500) {
    const start = this.sample();
    for (let printed = start; ; await sleep(pollMs, undefined, { signal: this.options.signal })) {
      const reached = await count();
      if (reached !== undefined && reached >= goal) return;
      const now = this.sample();
      if (now.seconds - printed.seconds < PROGRESS_SECONDS) continue;
      printed = now;
      const usage = PROCESSES.map(
        (name) => `${name} ${now[name].cpuSeconds.toFixed(0)} s, ${now[name].rssMb.toFixed(0)} MB`,
      );
      console.log(
        `# ${(now.seconds - start.seconds).toFixed(0)} s: ${reached ?? '?'} of ${goal} ${what}; ${usage.join('; ')}`,
      );
    }
  }

  sample(): Sample {
    const [scheduler, master, emulator] = [this.#read('scheduler'), this.#read('master'), this.#read('emulator')];
    return { seconds: performance.now() / 1000, scheduler, master, emulator };
  }

  killScheduler(): void {
    const pid = this.#pidOf('scheduler');
    if (pid === undefined) throw new Error('cannot kill the scheduler, because it is not running');
    process.kill(pid, 'SIGKILL');
  }

  async replaceMaster(): Promise<void> {
    await this.#master.end('SIGKILL');
    this.#master = this.#startMaster();
  }

  /** Runs a command of the master's build. */
  async runCommand(args: readonly string[]): Promise<void> {
    const env = { ...DEFAULT_ENVIRONMENT, HOME: this.#dir };
    const logPath = join(this.#dir, 'command.log');
    const run = new StartedProcess({
      name: 'mesoctl',
      logPath,
      command: this.options.binPath,
      args: [...args, `--master=127.0.0.1:${this.port}`],
      env,
    });
    const { code } = await run.exited;
    if (code !== 0) throw new Error(`mesoctl ${args.join(' ')} exited with status ${code}: ${run.log().slice(-500)}`);
  }

  /** Writes the CPU profiles since the previous call, if they were requested. */
  async saveProfiles(phase: string): Promise<void> {
    const { profileDir } = this.options;
    if (profileDir === undefined) return;
    for (const name of PROCESSES) {
      const pid = this.#pidOf(name);
      if (pid === undefined) continue;
      const path = join(profileDir, `${name}.cpuprofile`);
      process.kill(pid, 'SIGUSR2');
      await until(`the ${name} writes its profile`, () => existsSync(path));
      renameSync(path, join(profileDir, `${phase}-${name}.cpuprofile`));
    }
  }

  /** Returns the warnings and errors of master and scheduler, and Node's fatal errors. */
  warnings(): string[] {
    const pattern = '"level":"?(warn|error|fatal|[456]0)|^FATAL';
    const { stdout } = spawnSync('grep', ['-aE', pattern, this.#logPath], { encoding: 'utf8', maxBuffer: 2 ** 28 });
    return stdout.split('\n').filter(Boolean);
  }

  async stop(): Promise<void> {
    await this.#master.end('SIGKILL');
    await sweep(this.#dir);
  }

  #startMaster(): StartedProcess {
    const { binPath, profileDir } = this.options;
    const profiler = profileDir === undefined ? [] : [`--import=${profilerUrl(profileDir, 'master')}`];
    const flags = [`--port=${this.port}`, `--services-port=${this.servicesPort}`, `--work-dir=${this.#dir}/master`];
    return new StartedProcess({
      name: 'master',
      logPath: this.#logPath,
      command: process.execPath,
      args: [...masterHeapFlags(), ...profiler, binPath, 'master', 'start', ...flags],
      env: DEFAULT_ENVIRONMENT,
    });
  }

  async #fetch(port: number, path: string, request?: RequestInit) {
    if (!this.#master.running) throw new Error(`the master exited:\n${this.#master.log().slice(-2000)}`);
    // fetch leaves a listener on its signal, so each request gets its own.
    const signal = AbortSignal.any([this.options.signal]);
    return fetch(`http://127.0.0.1:${port}${path}`, { ...request, headers: HEADERS, signal })
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch(() => undefined);
  }

  #pidOf(name: ProcessName): number | undefined {
    if (name === 'emulator') return process.pid;
    const { pid, running } = this.#master;
    if (pid === undefined || !running) return undefined;
    if (name === 'master') return pid;
    if (this.#schedulerPid === undefined || !isAlive(this.#schedulerPid)) this.#schedulerPid = servicesPid({ pid });
    return this.#schedulerPid;
  }

  #read(name: ProcessName): Usage {
    const readings = this.#readings.get(name) ?? new Map<number, Usage>();
    const pid = this.#pidOf(name);
    try {
      if (pid !== undefined) readings.set(pid, usageOf(pid));
    } catch {
      // The process has just exited, so its last reading stands.
    }
    const all = [...readings.values()];
    return { rssMb: 0, peakMb: 0, ...all.at(-1), cpuSeconds: all.reduce((sum, one) => sum + one.cpuSeconds, 0) };
  }
}

function profilerUrl(dir: string, name: ProcessName): string {
  return new URL(`profiler.mjs?${new URLSearchParams({ dir: resolve(dir), name })}`, import.meta.url).href;
}
