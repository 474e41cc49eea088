/** Simulates jobs in virtual time. The test controls when their commands start and how they exit. */

import { ClockStepDetector } from '../../../src/base/clock-steps.js';
import { seededRandom } from '../../../src/base/random.js';
import type { JobChange, JobChangeResult } from '../../../src/services/core/protocol/job-protocol.js';
import { JobScheduler } from '../../../src/services/jobs/job-scheduler.js';
import { RUN_DEADLINE_SETTLE_MS } from '../../../src/services/jobs/run-clock.js';
import type { Run } from '../../../src/services/records/jobs.js';
import { runIdFromTaskId } from '../../../src/services/records/run-id.js';
import type { JobSpec, RunSpec, Schedule } from '../../../src/services/spec/job-spec.js';
import { nextDue } from '../../../src/services/spec/schedule/next-due.js';
import { compressJob, decompressJob } from '../../../src/services/store/archived-jobs.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import type { FakeTask } from './cluster.js';
import { ServicesSimulation, type ServicesSimulationOptions, START_UNIX_MS } from './services-simulation.js';

export function runSpec(given: Partial<RunSpec> = {}): RunSpec {
  return {
    cmd: './report',
    cpus: 1,
    mem: 128,
    disk: 0,
    gpus: 0,
    env: {},
    secrets: {},
    fetch: [],
    networks: [{ mode: 'host' }],
    constraints: [],
    role: '*',
    retries: 0,
    maxLaunchDelaySeconds: 3600,
    ...given,
  };
}

export function schedule(cron: string, given: Partial<Schedule> = {}): Schedule {
  return {
    id: 'default',
    cron,
    timezone: 'UTC',
    startingDeadlineSeconds: 900,
    concurrencyPolicy: 'ALLOW',
    enabled: true,
    ...given,
  };
}

export function jobSpec(schedules: readonly Schedule[], run: Partial<RunSpec> = {}): JobSpec {
  return { id: 'report', labels: {}, run: runSpec(run), schedules };
}

export function archiveOptions(space = { bytes: Number.POSITIVE_INFINITY }) {
  return { compress: compressJob, decompress: decompressJob, maxBytes: () => space.bytes };
}

export class JobSimulation extends ServicesSimulation {
  /** The number of times that each run's command started, by run id. */
  readonly begun = new Map<string, number>();
  /** The part of the store that the job archive may use. */
  readonly archiveSpace: { bytes: number };
  readonly #begunTasks = new WeakSet<FakeTask>();

  constructor(options: Omit<ServicesSimulationOptions, 'jobs'> = {}) {
    const clockSteps = new ClockStepDetector(RUN_DEADLINE_SETTLE_MS, { monotonicMs: 0, unixMs: START_UNIX_MS });
    const archiveSpace = { bytes: Number.POSITIVE_INFINITY };
    const archive = archiveOptions(archiveSpace);
    super({
      ...options,
      jobs: () => new JobScheduler({ random: seededRandom(options.seed ?? 1), nextDue, clockSteps, archive }),
    });
    this.archiveSpace = archiveSpace;
    this.cluster.addAgent('a1', 100);
  }

  /** Sends a job request and returns its response. */
  answerTo(change: JobChange): JobChangeResult | undefined {
    const id = this.submitJobChange(change);
    this.settle();
    return this.jobAnswers.get(id);
  }

  /** Moves newly launched job tasks to TASK_RUNNING. */
  begin(): void {
    for (const task of [...this.cluster.tasks.values()]) {
      const { id } = task;
      const runId = runIdFromTaskId(id);
      if (runId === undefined || this.#begunTasks.has(task)) continue;
      this.#begunTasks.add(task);
      this.begun.set(runId, (this.begun.get(runId) ?? 0) + 1);
      this.cluster.update(id, 'TASK_STARTING');
      this.cluster.update(id, 'TASK_RUNNING');
    }
    this.settle();
  }

  /** Moves all running tasks to `state`. */
  finish(state: mesos.TaskState, message?: string): void {
    for (const task of [...this.cluster.tasks.values()])
      if (task.state === 'TASK_RUNNING') this.cluster.update(task.id, state, { message });
    this.settle();
  }

  /** The state and non-zero exit status of each run, newest first, such as "succeeded" or "failed 3". */
  get ends(): readonly string[] {
    return this.runs.map(({ exitStatus, state }) => (exitStatus ? `${state} ${exitStatus}` : state));
  }

  get runs(): readonly Run[] {
    return this.core.jobs.runsOf('report');
  }
}
