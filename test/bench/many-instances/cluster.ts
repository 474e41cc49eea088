/** Masters with their built-in schedulers, and the agents of `mesoctl emulate` in this process. */
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { assertPresent } from '../../../src/base/assert.js';
import { seededRandom } from '../../../src/base/random.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { createLogger } from '../../../src/base/system/logger.js';
import {
  countRegistered,
  EmulatedAgents,
  type EmulatedAgentsOptions,
} from '../../../src/daemon/emulator/emulated-agents.js';
import { servicesPid } from '../../e2e/services-fixture.js';
import { isAlive, StartedProcess, sweep, until } from '../../harness/process.mjs';
import { scalar } from '../emulator.js';
import { cpuMsByThread, type Usage, usageOf } from '../process-usage.js';
import { type BenchMaster, BenchMasters, DEFAULT_ENVIRONMENT, type MastersOptions } from './masters.js';

export const PROCESSES = ['scheduler', 'master', 'emulator'] as const;
type ProcessName = (typeof PROCESSES)[number];

/** CPU time is the sum over all processes of a kind, including past ones. Memory is that of the largest current one. */
export type Sample = Readonly<Record<ProcessName, Usage>> & { readonly seconds: number };

interface Options extends MastersOptions {
  readonly emulation?: Partial<EmulatedAgentsOptions>;
  /** Enables `stepTimes`. */
  readonly timesSteps?: boolean;
  readonly agents: number;
  readonly profileDir: string | undefined;
  /** Ends every wait and request. It is read at each use. */
  readonly signal: AbortSignal;
}

const PROGRESS_SECONDS = 15;
const STEP_TIMES_FILE = 'step-times';

export class BenchCluster {
  readonly agents: EmulatedAgents;
  /** The last reading of every process so far, by pid. */
  readonly #readings = new Map(PROCESSES.map((name) => [name, new Map<number, Usage>()]));
  readonly #schedulerPids = new Map<number, number | undefined>();
  #printedSeconds = 0;

  static async start(options: Options): Promise<BenchCluster> {
    // As in `mesoctl emulate`.
    setFlagsFromString('--no-allocation-site-pretenuring');
    const dir = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
    const imports = options.timesSteps ? [moduleUrl('step-timer.mjs', { path: join(dir, STEP_TIMES_FILE) })] : [];
    if (options.profileDir !== undefined) {
      mkdirSync(options.profileDir, { recursive: true });
      const profiler = moduleUrl('profiler.mjs', { dir: resolve(options.profileDir) });
      imports.push(profiler);
      await import(profiler);
    }
    const masters = new BenchMasters(options, dir, imports);
    await masters.startAll(options.signal);
    return new BenchCluster(options, masters);
  }

  private constructor(
    readonly options: Options,
    readonly masters: BenchMasters,
  ) {
    this.agents = new EmulatedAgents({
      masters,
      count: options.agents,
      perConnection: 100,
      resources: [scalar('cpus', 8), scalar('mem', 32_768)],
      reportsStarting: true,
      clock: systemClock,
      random: seededRandom(1),
      logger: createLogger({ name: 'emulator', level: 'error' }),
      onFailed: (error) => console.error('emulator:', error),
      ...options.emulation,
    });
  }

  get registeredAgents(): number {
    return countRegistered(this.agents.registered);
  }

  /** Calls the scheduler's API, and retries while it is unavailable. */
  async call<Reply>(method: string, path: string, body?: object, signal = this.options.signal): Promise<Reply> {
    const headers = method === 'POST' ? { 'Idempotency-Key': randomUUID() } : {};
    for (;;) {
      const port = assertPresent(this.masters.running[0] ?? this.masters.all[0], 'a master must exist').servicesPort;
      const reply = await this.masters.request({ port, method, path, headers, signal }, body);
      if (reply !== undefined && reply.status < 300) return JSON.parse(reply.text) as Reply;
      if (reply !== undefined && ![429, 502, 503, 504].includes(reply.status))
        throw new Error(`${method} ${path}: ${reply.status} ${reply.text.slice(0, 500)}`);
      this.sample();
      await sleep(250, undefined, { signal });
    }
  }

  /** Returns a metric of the leader, or undefined if none responds. */
  async metric(name: string): Promise<number | undefined> {
    return (await this.#findLeader())?.metrics[`master/${name}`];
  }

  /** Returns the durations of the schedulers' steps so far, in ms (see step-timer.mjs). */
  stepTimes(): number[] {
    const path = join(this.masters.dir, STEP_TIMES_FILE);
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1).map(Number) : [];
  }

  /** Polls `count` until it reaches `goal`, and prints the progress of a long wait. */
  async waitFor(what: string, goal: number, count: () => Promise<number | undefined> | number, pollMs = 500) {
    const startSeconds = performance.now() / 1000;
    for (; ; await sleep(pollMs, undefined, { signal: this.options.signal })) {
      const reached = await count();
      if (reached !== undefined && reached >= goal) return;
      if (performance.now() / 1000 - Math.max(startSeconds, this.#printedSeconds) < PROGRESS_SECONDS) continue;
      const now = this.sample();
      this.#printedSeconds = now.seconds;
      const usage = PROCESSES.map(
        (name) => `${name} ${now[name].cpuSeconds.toFixed(0)} s, ${now[name].rssMb.toFixed(0)} MB`,
      );
      console.log(
        `# ${(now.seconds - startSeconds).toFixed(0)} s: ${reached ?? '?'} of ${goal} ${what}; ${usage.join('; ')}`,
      );
    }
  }

  sample(): Sample {
    const [scheduler, master, emulator] = [this.#read('scheduler'), this.#read('master'), this.#read('emulator')];
    return { seconds: performance.now() / 1000, scheduler, master, emulator };
  }

  /** Returns the CPU time of each running master in ms, by master and thread name. */
  masterThreads(): Map<string, Map<string, number>> {
    return new Map(
      this.masters.running.flatMap(({ name, process }) =>
        process?.pid === undefined ? [] : [[name, cpuMsByThread(process.pid)] as const],
      ),
    );
  }

  killScheduler(): void {
    const [pid] = this.#pidsOf('scheduler');
    if (pid === undefined) throw new Error('cannot kill the scheduler, because it is not running');
    process.kill(pid, 'SIGKILL');
  }

  /** Kills the leader, and the active scheduler even if another master runs it. Only a single master is restarted. */
  async replaceMaster(): Promise<void> {
    this.sample();
    const { master } = assertPresent(await this.#findLeader(), 'a master must lead');
    const { leader } = await this.call<{ leader: string }>('GET', '/v2/leader');
    const other = this.masters.running.find((one) => one !== master && leader.endsWith(`:${one.servicesPort}`));
    const pid = other && this.#schedulerPidOf(other);
    if (pid !== undefined) process.kill(pid, 'SIGKILL');
    await this.masters.kill(master);
    if (this.masters.all.length === 1) this.masters.start(master);
  }

  /** Runs a command of the master's build. */
  async runCommand(args: readonly string[]): Promise<void> {
    const env = { ...DEFAULT_ENVIRONMENT, HOME: this.masters.dir };
    const logPath = join(this.masters.dir, 'command.log');
    const run = new StartedProcess({
      name: 'mesoctl',
      logPath,
      command: this.options.binPath,
      args: [...args, `--master=${this.masters.addresses.join(',')}`],
      env,
    });
    const { code } = await run.exited;
    if (code !== 0) throw new Error(`mesoctl ${args.join(' ')} exited with status ${code}: ${run.log().slice(-500)}`);
  }

  /** Writes the CPU profiles since the previous call, if they were requested. */
  async saveProfiles(phase: string): Promise<void> {
    const { profileDir } = this.options;
    if (profileDir === undefined) return;
    for (const name of PROCESSES)
      for (const [at, pid] of this.#pidsOf(name).entries()) {
        const path = join(profileDir, `${pid}.cpuprofile`);
        process.kill(pid, 'SIGUSR2');
        await until(`the ${name} writes its profile`, () => existsSync(path));
        renameSync(path, join(profileDir, `${phase}-${name}${at === 0 ? '' : at + 1}.cpuprofile`));
      }
  }

  printWarnings(): void {
    const lines = this.#warnings();
    const count = (text: string) => lines.filter((line) => line.includes(text)).length;
    console.log(
      `lost leases: ${count('lost the scheduler lease')}; exits of the scheduler, with kills: ${count('the services process exited')}`,
    );
    const examples = new Map(lines.map((line) => [/"msg":"[^"]*"/.exec(line)?.[0] ?? line, line]));
    for (const [message, line] of [...examples].slice(0, 10))
      console.log(`# ${count(message)} times: ${line.slice(0, 300)}`);
  }

  /** Returns the warnings and errors of master and scheduler, and Node's fatal errors. */
  #warnings(): string[] {
    const pattern = '"level":"?(warn|error|fatal|[456]0)|^FATAL';
    const { stdout } = spawnSync('grep', ['-ahE', pattern, ...this.masters.all.map(({ logPath }) => logPath)], {
      encoding: 'utf8',
      maxBuffer: 2 ** 28,
    });
    return stdout.split('\n').filter(Boolean);
  }

  async stop(): Promise<void> {
    await Promise.all(this.masters.all.map((master) => this.masters.kill(master)));
    await sweep(this.masters.dir);
  }

  async #findLeader() {
    for (const master of this.masters.all.filter((one) => one.process !== undefined)) {
      const reply = await this.masters.request({
        port: master.port,
        path: '/metrics/snapshot',
        signal: this.options.signal,
      });
      const metrics: Record<string, number> = reply?.status === 200 ? JSON.parse(reply.text) : {};
      if (metrics['master/elected'] === 1) return { master, metrics };
    }
    return undefined;
  }

  #schedulerPidOf(master: BenchMaster): number | undefined {
    const pid = master.process?.pid;
    if (pid === undefined) return undefined;
    const known = this.#schedulerPids.get(pid);
    if (known === undefined || !isAlive(known)) this.#schedulerPids.set(pid, servicesPid({ pid }));
    return this.#schedulerPids.get(pid);
  }

  #pidsOf(name: ProcessName): number[] {
    if (name === 'emulator') return [process.pid];
    return this.masters.running.flatMap(
      (one) => (name === 'master' ? one.process?.pid : this.#schedulerPidOf(one)) ?? [],
    );
  }

  #read(name: ProcessName): Usage {
    const readings = this.#readings.get(name) ?? new Map<number, Usage>();
    const pids = this.#pidsOf(name);
    for (const pid of pids) {
      try {
        readings.set(pid, usageOf(pid));
      } catch {
        // The process has just exited, so its last reading stands.
      }
    }
    const largest = (key: keyof Usage) => Math.max(0, ...pids.map((pid) => readings.get(pid)?.[key] ?? 0));
    const cpuSeconds = [...readings.values()].reduce((sum, one) => sum + one.cpuSeconds, 0);
    return { rssMb: largest('rssMb'), peakMb: largest('peakMb'), cpuSeconds };
  }
}

function moduleUrl(file: string, parameters: Record<string, string>): string {
  return new URL(`${file}?${new URLSearchParams(parameters)}`, import.meta.url).href;
}
