/**
 * Soak workload of the built-in framework: a job that always has queued runs, and an app with one long-running task.
 */
import { userInfo } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { OperatorClient } from '../../../src/client/operator-client.js';
import { waitForSchedulerAddress } from '../../../src/services/api/connection/find-services.js';
import { ServicesClient } from '../../../src/services/api/services-client.js';
import type { Run } from '../../../src/services/records/jobs.js';
import type { Daemon } from '../../harness/cluster.mjs';
import { until } from '../../harness/process.mjs';
import type { ReportedTaskResult } from './invariants.js';

const JOB = 'short';
const APP = '/long';
/** Number of runs to keep queued. It exceeds the role's fair share. */
const WAITING = 12;
/** Poll interval. It must be short, because a job's history retains only the last 50 runs. */
const POLL_INTERVAL_MS = 500;
const REQUEST_TIMEOUT_MS = 10_000;

const ENDS: Readonly<Record<Run['state'], ReportedTaskResult['end']>> = {
  waiting: undefined,
  starting: undefined,
  running: undefined,
  succeeded: 'finished',
  failed: 'failed',
  'timed-out': 'other',
  stopped: 'other',
  missed: 'other',
  skipped: 'other',
};

export interface Work {
  readonly role: string;
  readonly mem: number;
  readonly short: string;
  readonly long: string;
}

export class Services {
  readonly #masters: OperatorClient;
  /** Last observed state of each run, by id. */
  readonly #runs = new Map<string, Run>();
  #state: 'filling' | 'draining' | 'closed' = 'draining';
  #following: Promise<void> | undefined;
  #lastFailure = '';

  constructor(masters: readonly Daemon[]) {
    this.#masters = new OperatorClient({ masters: masters.map(({ address }) => address).join(',') });
  }

  async start({ long, mem, role, short }: Work): Promise<void> {
    const both = { cpus: 1, mem, role, user: userInfo().username };
    const job = { id: JOB, run: { ...both, cmd: short, retries: 0 } };
    await this.#insist('takes the job', (client, signal) => client.native.apply({ documents: [job] }, signal));
    // Keep the task alive after its script exits, or the app would start a replacement.
    const app = { ...both, id: APP, cmd: `${long}; exec sleep 100000`, portDefinitions: [] };
    await this.#insist('takes the app', (client, signal) => client.native.apply({ documents: [app] }, signal));
    this.#following = this.#follow();
  }

  fill(isWanted: boolean): void {
    this.#state = isWanted ? 'filling' : 'draining';
  }

  /** HOST:PORT of the process that schedules. */
  address(): Promise<string> {
    return this.#insist('schedules', async (client, signal) => (await client.jobs(signal)) && client.address);
  }

  /** Returns the reported result of each job run, by task id. */
  reportedResults(): ReadonlyMap<string, ReportedTaskResult> {
    const resultOf = ({ message = '', state }: Run) => ({ end: ENDS[state], statusText: `${state} ${message}`.trim() });
    return new Map([...this.#runs.values()].map((run) => [run.taskId, resultOf(run)]));
  }

  /** Returns the app's task ids, or an empty list unless all its instances are ready. */
  async runningTasks(): Promise<readonly string[]> {
    const { instances = [], ready } = await this.#insist('shows the app', (client, signal) => client.app(APP, signal));
    return ready === instances.length ? instances.map(({ taskId }) => taskId) : [];
  }

  async deleteApp(): Promise<void> {
    await this.#insist('deletes the app', async (client, signal) => {
      if ((await client.app(APP, signal)) === undefined) return true;
      await client.native.delete({ kind: 'app', name: APP.replace(/^\//, '') }, signal);
      return false;
    });
  }

  describe(): string {
    return `--- services, the last request that failed: ${this.#lastFailure}`;
  }

  async close(): Promise<void> {
    this.#state = 'closed';
    await this.#following;
    this.#masters.close();
  }

  async #follow(): Promise<void> {
    for (; this.#state !== 'closed'; await pause(POLL_INTERVAL_MS))
      await this.#ask(async (client, signal) => {
        const { runs = [] } = (await client.job(JOB, signal)) ?? {};
        for (const run of runs) this.#runs.set(run.id, run);
        let waiting = runs.filter(({ state }) => state === 'waiting').length;
        for (; waiting < WAITING && this.#state === 'filling'; waiting++) {
          const { name: id } = await client.native.submitRun({ job: JOB }, signal);
          const report = await client.jobWithRun({ id, jobId: JOB }, signal);
          for (const run of report?.runs ?? []) this.#runs.set(run.id, run);
        }
      });
  }

  #insist<T>(what: string, request: Request<T | undefined | false>): Promise<T> {
    return until(`services ${what}`, () => this.#ask(request), { pollMs: 200, explain: () => this.describe() });
  }

  /** Sends one request. Returns undefined if it fails, for example while a process is down. */
  async #ask<T>(request: Request<T>): Promise<T | undefined> {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    try {
      return await request(
        new ServicesClient({ address: await waitForSchedulerAddress(this.#masters, signal) }),
        signal,
      );
    } catch (error) {
      this.#lastFailure = String(error);
      return undefined;
    }
  }
}

type Request<T> = (client: ServicesClient, signal: AbortSignal) => Promise<T>;
