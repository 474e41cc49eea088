/**
 * The work of one entry in a scenario's `frameworks`: jobs arrive, and tasks run until they finish or are preempted. A
 * scheduler decides where they start. Arrivals and job sizes use a per-workload generator, and durations and input
 * locations a per-job one, so the demand does not depend on other workloads.
 */
import { type Random, seededRandom } from '../base/random.js';
import type { Resources } from '../offers/resources/resources.js';
import { PRIORITY } from '../wire/claims.js';
import { sample, sampleExponential, samplePositiveInteger } from './distribution.js';
import { type JobOptions, SimulatedJob } from './job.js';
import { QuantileCollector } from './samples.js';
import type { FrameworkSpec, RecordedJob } from './scenario.js';
import type { RunningWork, SimulatedCluster } from './simulated-cluster.js';

/** The scheduler that runs a workload. */
export interface WorkloadOwner {
  readonly id: string;
  /** Adds a job that had no waiting tasks and now has some. */
  enqueue(job: SimulatedJob, workload: Workload): void;
  /** Called when more tasks may be able to start, such as when a job drops below its parallelism limit. */
  onMoreStartable(): void;
  /** Called when the workload has reached its end time and has cancelled its waiting tasks. */
  onStopped(): void;
  updateSuppression(): void;
}

interface WorkloadCounts {
  launched: number;
  ended: number;
  jobsArrived: number;
  jobsDone: number;
  offers: number;
  /** Launches on an agent that has the task's input. Like `remote`, it counts only tasks with a locality preference. */
  local: number;
  remote: number;
  /** Total duration of the launched tasks. */
  lengthMs: number;
  preempted: number;
  /** The CPU time that preempted tasks had been allocated. */
  lostCpuMs: number;
}

export class Workload {
  readonly counts: WorkloadCounts = {
    launched: 0,
    ended: 0,
    jobsArrived: 0,
    jobsDone: 0,
    offers: 0,
    local: 0,
    remote: 0,
    lengthMs: 0,
    preempted: 0,
    lostCpuMs: 0,
  };
  /** Task waiting times in ms, excluding backlog tasks. */
  readonly waits = new QuantileCollector();
  /** Job durations from arrival to completion, in ms. */
  readonly jobTimes = new QuantileCollector();
  /** The generator for arrivals and job sizes, which are always sampled in the same order. */
  readonly #random: Random;
  readonly #unfinished = new Set<SimulatedJob>();
  readonly #taggedTask: Resources;
  #longestCancelledWaitMs = 0;

  constructor(
    readonly spec: FrameworkSpec,
    seed: number,
    private readonly cluster: SimulatedCluster,
    private readonly owner: WorkloadOwner,
  ) {
    this.#random = seededRandom(seed);
    this.#taggedTask = spec.taskResources.allocatedTo(spec.role);
  }

  get priority(): number {
    return this.spec.priority ?? PRIORITY.default;
  }

  get isBacklog(): boolean {
    return this.spec.arrivals.kind === 'backlog';
  }

  /** Number of waiting tasks that are ready to start. */
  get waiting(): number {
    let waiting = 0;
    for (const job of this.#unfinished) waiting += job.wanted - job.running;
    return waiting;
  }

  /** Returns the number of running or ready tasks for each task size. */
  wantedTasks(): ReadonlyMap<Resources, number> {
    const wanted = new Map<Resources, number>();
    for (const job of this.#unfinished)
      if (job.wanted > 0) wanted.set(job.resources, (wanted.get(job.resources) ?? 0) + job.wanted);
    return wanted;
  }

  /** Starts job arrivals, after the framework has subscribed. */
  start(): void {
    const { arrivals, endMs } = this.spec;
    const { cluster } = this;
    if (Number.isFinite(endMs)) cluster.after(endMs - cluster.nowMs, () => this.#stop());
    switch (arrivals.kind) {
      case 'backlog':
        this.#addJob({ tasks: Number.POSITIVE_INFINITY });
        break;
      case 'poisson':
        this.#scheduleArrivals(() => sampleExponential(arrivals.meanGapMs, this.#random), arrivals.limit);
        break;
      case 'fixed':
        this.#addJob();
        this.#scheduleArrivals(() => arrivals.everyMs, arrivals.limit - 1);
        break;
      case 'at':
        for (const atMs of arrivals.timesMs) cluster.after(atMs - cluster.nowMs, () => this.#addJob());
        break;
      case 'back-to-back':
        this.#addJob();
        break;
      case 'recorded':
        for (const job of arrivals.jobs) cluster.after(job.atMs - cluster.nowMs, () => this.#addRecorded(job));
        break;
    }
    this.owner.updateSuppression();
  }

  /** Returns the longest wait for a first launch, including tasks that never started. Undefined for a backlog. */
  longestWaitMs(nowMs: number): number | undefined {
    if (this.isBacklog) return undefined;
    let longest = Math.max(this.waits.quantile(1), this.#longestCancelledWaitMs);
    for (const job of this.#unfinished)
      if (job.waiting > job.preempted) longest = Math.max(longest, nowMs - job.readyMs);
    return longest;
  }

  /** Runs one task, or a gang, that `job.maybeStart` has admitted. `uses` has the resources by agent id. */
  launch(job: SimulatedJob, uses: ReadonlyMap<string, Resources>, placement: 'local' | 'remote' = 'local'): void {
    const { cluster, counts, spec } = this;
    const { nowMs } = cluster;
    const {
      timeoutMs = Number.POSITIVE_INFINITY,
      graceMs = 0,
      scheduler: { locality },
    } = spec;
    const rerunMs = job.takeRerun(uses.size);
    const localMs = rerunMs ?? job.lengthMs ?? sample(spec.taskLengthMs, job.lengths);
    const lengthMs = Math.min(timeoutMs, localMs * (placement === 'remote' ? (locality?.remoteFactor ?? 1) : 1));
    counts.launched += uses.size;
    counts.lengthMs += lengthMs * uses.size;
    if (locality !== undefined) counts[placement]++;
    if (!this.isBacklog && rerunMs === undefined) for (const _ of uses) this.waits.push(nowMs - job.readyMs);
    const work: RunningWork = {
      spec,
      frameworkId: this.owner.id,
      role: spec.role,
      priority: this.priority,
      uses,
      startedAtMs: nowMs,
      endsAtMs: nowMs + timeoutMs,
      isPreempted: false,
      preempt: () => {
        work.isPreempted = true;
        work.endsAtMs = Math.min(cluster.nowMs + graceMs, nowMs + lengthMs);
        cluster.after(work.endsAtMs - cluster.nowMs, () => this.#requeue(job, work, localMs));
      },
    };
    cluster.accept(work);
    cluster.after(lengthMs, () => this.#end(job, work));
  }

  #end(job: SimulatedJob, work: RunningWork): void {
    if (work.isPreempted) return;
    this.counts.ended += work.uses.size;
    this.cluster.release(work);
    if (job.endTasks(work.uses.size, this.cluster.nowMs)) this.owner.enqueue(job, this);
    else if (job.isDone) this.#finish(job);
    else this.owner.onMoreStartable();
  }

  /** Ends preempted work. It starts again from the beginning, unless the workload has stopped. */
  #requeue(job: SimulatedJob, work: RunningWork, lengthMs: number): void {
    const { cluster, counts } = this;
    const tasks = work.uses.size;
    counts.preempted += tasks;
    counts.lostCpuMs += tasks * job.resources.scalar('cpus') * (cluster.nowMs - work.startedAtMs);
    cluster.release(work);
    job.requeue(tasks, lengthMs);
    if (cluster.nowMs >= this.spec.endMs) this.#cancel(job);
    else if (job.waiting === tasks) this.owner.enqueue(job, this);
    else this.owner.onMoreStartable();
  }

  #finish(job: SimulatedJob): void {
    this.#unfinished.delete(job);
    this.counts.jobsDone++;
    this.jobTimes.push(this.cluster.nowMs - job.arrivedMs);
    const { arrivals } = this.spec;
    if (arrivals.kind === 'back-to-back' && this.counts.jobsArrived < arrivals.limit)
      this.cluster.after(arrivals.pauseMs, () => this.#addJob());
    this.owner.updateSuppression();
  }

  // Arrivals.

  #scheduleArrivals(nextGapMs: () => number, left: number): void {
    if (left <= 0) return;
    this.cluster.after(nextGapMs(), () => {
      if (this.cluster.nowMs >= this.spec.endMs) return;
      this.#addJob();
      this.#scheduleArrivals(nextGapMs, left - 1);
    });
  }

  #addRecorded({ tasks, lengthMs, resources }: RecordedJob): void {
    const own = resources?.allocatedTo(this.spec.role);
    this.#addJob({ tasks, lengthMs, ...(own === undefined ? {} : { resources: own }) });
  }

  #addJob(recorded: Partial<JobOptions> = {}): void {
    const { jobs, scheduler, endMs } = this.spec;
    const arrivedMs = this.cluster.nowMs;
    if (arrivedMs >= endMs) return;
    const options: JobOptions = {
      arrivedMs,
      stages: jobs.stages,
      parallelism: jobs.parallelism,
      resources: this.#taggedTask,
      lengthMs: undefined,
      locality: scheduler.locality,
      ...recorded,
      tasks: recorded.tasks ?? samplePositiveInteger(jobs.tasks, this.#random),
    };
    const job = new SimulatedJob(options, {
      agents: this.cluster.agents,
      seed: Math.floor(this.#random.next() * 2 ** 32),
    });
    this.counts.jobsArrived++;
    this.#unfinished.add(job);
    this.owner.enqueue(job, this);
  }

  #stop(): void {
    this.#longestCancelledWaitMs = this.longestWaitMs(this.cluster.nowMs) ?? 0;
    for (const job of this.#unfinished) this.#cancel(job);
    this.owner.onStopped();
  }

  #cancel(job: SimulatedJob): void {
    job.cancelWaiting();
    if (job.isDone) this.#unfinished.delete(job);
  }
}
