/**
 * Runs jobs that must never start twice while their scheduler is killed repeatedly. Cron has a resolution of one
 * minute, so the scheduler's clock jumps from minute to minute. Masters and agents use the real clock.
 *
 * Each run appends its task id, which includes the due time, to a file that outlives all processes.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../src/base/random.js';
import type { Run } from '../../src/services/records/jobs.js';
import { requestApi } from '../e2e/services-fixture.js';
import { type Cluster, cleanEnvironment, freePorts, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath, StartedProcess, until } from '../harness/process.mjs';
import { CLOCK_ARGS, CLOCK_VARIABLE } from '../secured/namespaced-cluster.js';

const JOBS = ['first', 'second', 'third', 'fourth'] as const;
const MINUTE_MS = 60_000;
const REQUEST_TIMEOUT_MS = 5_000;
/** Maximum delay from a due time to the scheduler's kill. It spans storing, placing, starting and finishing a run. */
const MAX_KILL_DELAY_MS = 1_500;
const TERMINAL_RUN_STATES: ReadonlySet<Run['state']> = new Set<Run['state']>([
  'succeeded',
  'failed',
  'timed-out',
  'stopped',
  'missed',
  'skipped',
]);

interface ObservedJob {
  readonly nextDueAt?: number;
  readonly runs: readonly Run[];
}

export class KilledJobs {
  readonly #directory = mkdtempSync(join(tmpdir(), 'mesoctl-jobs-'));
  readonly #clock = join(this.#directory, 'clock');
  readonly #trace = join(this.#directory, 'trace');
  /** Last observed state of each run, by id. The test retains them because job histories are limited. */
  readonly #runs = new Map<string, Run>();
  #aheadMs = 0;
  /** The due times to which the scheduler's clock was advanced, in Unix ms. */
  readonly #dueTimes: number[] = [];
  #cluster: Cluster | undefined;
  #scheduler: StartedProcess | undefined;
  #api = '';

  async stop(): Promise<void> {
    await this.#scheduler?.end('SIGTERM');
    await this.#cluster?.stop();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async start(): Promise<void> {
    this.#setClock(0);
    writeFileSync(this.#trace, '');
    this.#cluster = await startCluster();
    await this.#startScheduler();
    for (const id of JOBS) {
      const cmd = `echo $MESOS_TASK_ID >> ${this.#trace}`;
      const run = { cmd, cpus: 0.01, mem: 32, retries: 0, user: userInfo().username };
      const schedule = { cron: '* * * * *', timezone: 'UTC', overlap: 'allow' };
      await requestApi(this.#api, '/v1/jobs', { id, run, schedule });
    }
  }

  /** Kills the scheduler at a random moment after each of `times` due times, then waits until all runs have ended. */
  async killScheduler(times: number, random: Random): Promise<void> {
    for (let kill = 0; kill < times; kill++) {
      await this.#nextMinute();
      await sleep(random.next() * MAX_KILL_DELAY_MS);
      await this.#scheduler?.end('SIGKILL');
      await this.#startScheduler();
      await this.#look();
    }
    await this.#waitForRuns();
  }

  /* ---------------------------------------------------------------- time */

  #minute(): number {
    return Math.floor((Date.now() + this.#aheadMs) / MINUTE_MS);
  }

  #setClock(aheadMs: number): void {
    this.#aheadMs = aheadMs;
    writeFileSync(this.#clock, String(aheadMs));
  }

  /**
   * Advances the clock to the next minute. The scheduler reads its clock only on events, so this sends dummy requests.
   */
  async #nextMinute(): Promise<void> {
    const next = (this.#minute() + 1) * MINUTE_MS;
    this.#dueTimes.push(next);
    this.#setClock(next - Date.now());
    const isServed = async () => {
      const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
      await fetch(`${this.#api}/v1/jobs/nobody`, { method: 'DELETE', signal }).catch(() => undefined);
      const { nextDueAt = 0 } = await this.#job(JOBS[0]);
      return nextDueAt > next;
    };
    await until('the due time is served', isServed, this.#waitOptions);
  }

  /* ---------------------------------------------------------------- what became of them */

  async #waitForRuns(): Promise<void> {
    const lastDueAt = this.#dueTimes.at(-1) ?? 0;
    const haveEnded = async () => {
      for (const id of JOBS) if (((await this.#job(id)).nextDueAt ?? 0) <= lastDueAt) return false;
      await this.#look();
      return [...this.#runs.values()].every(({ state }) => TERMINAL_RUN_STATES.has(state));
    };
    await until('all runs have ended', haveEnded, this.#waitOptions);
  }

  /** Returns how often each run started its command, by run id. A task of an unknown run is listed by its task id. */
  #countStarts(): ReadonlyMap<string, number> {
    const starts = new Map<string, number>();
    for (const taskId of readFileSync(this.#trace, 'utf8').split('\n').filter(Boolean)) {
      const key = [...this.#runs.keys()].find((id) => taskId.includes(id)) ?? taskId;
      starts.set(key, (starts.get(key) ?? 0) + 1);
    }
    return starts;
  }

  /** Describes the runs that started more than once. The result is valid at any time, also after a failure. */
  findRepeatedRuns(): readonly string[] {
    return [...this.#countStarts()].filter(([, times]) => times > 1).map(([id, times]) => `${id} ran ${times} times`);
  }

  /** Compares the scheduler's history with what really ran. Call it only after `killScheduler` has succeeded. */
  auditHistory(): { readonly errors: readonly string[]; readonly summary: string } {
    const starts = this.#countStarts();
    const errors = [...starts.keys()].filter((id) => !this.#runs.has(id)).map((id) => `${id} ran but is in no history`);
    const counts = new Map<string, number>();
    for (const dueAt of this.#dueTimes)
      for (const jobId of JOBS) {
        const run = [...this.#runs.values()].find((one) => one.jobId === jobId && one.dueAt === dueAt);
        const name = `${jobId} at ${new Date(dueAt).toISOString()}`;
        if (run === undefined) errors.push(`${name} is missing from the history`);
        else if (run.state === 'succeeded' && !starts.has(run.id)) errors.push(`${name} succeeded but never ran`);
        else if (run.state !== 'succeeded' && !run.message) errors.push(`${name} is ${run.state} without a reason`);
        counts.set(run?.state ?? 'missing', (counts.get(run?.state ?? 'missing') ?? 0) + 1);
      }
    return { errors, summary: [...counts].map(([state, count]) => `${count} ${state}`).join(', ') };
  }

  schedulerLog(): string {
    return this.#scheduler?.log() ?? '';
  }

  async #look(): Promise<void> {
    for (const id of JOBS) for (const run of (await this.#job(id)).runs) this.#runs.set(run.id, run);
  }

  async #job(id: string): Promise<ObservedJob> {
    return until(
      `an answer about ${id}`,
      async () => {
        const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
        const answer = await fetch(`${this.#api}/mesoctl/v1/jobs/${id}`, { signal }).catch(() => undefined);
        return answer?.ok === true
          ? ((await answer.json().catch(() => undefined)) as ObservedJob | undefined)
          : undefined;
      },
      this.#waitOptions,
    );
  }

  /* ---------------------------------------------------------------- who schedules */

  async #startScheduler(): Promise<void> {
    const [port = 0] = await freePorts(1);
    this.#api = `http://127.0.0.1:${port}`;
    const where = ['--master', this.#cluster?.master.address ?? '', '--listen', `127.0.0.1:${port}`];
    this.#scheduler = new StartedProcess({
      name: 'scheduler',
      logPath: join(this.#directory, 'scheduler.log'),
      command: process.execPath,
      args: [...CLOCK_ARGS, mesoctlPath, 'services', 'start', ...where],
      env: cleanEnvironment({ [CLOCK_VARIABLE]: this.#clock }),
    });
    await requestApi(this.#api, '/v1/jobs');
  }

  get #waitOptions() {
    return { deadlineMs: 90_000, pollMs: 100, explain: () => this.schedulerLog() };
  }
}
