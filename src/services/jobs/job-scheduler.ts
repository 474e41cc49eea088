/**
 * The job scheduler, which runs inside the services core and handles requests, due times and run status. Pure.
 *
 * One write advances a job's due time and creates its run. A second records the task and its agent, and only then is
 * the ACCEPT sent. After a takeover, each due time therefore has exactly one run, and every task can be reconciled.
 */

import type { Instant } from '../../base/clock.js';
import type { ClockStepDetector } from '../../base/clock-steps.js';
import type { Random } from '../../base/random.js';
import type { TimerHandle } from '../../base/timers.js';
import { Timers } from '../../base/timers.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { classifyTaskStatus } from '../core/model/statuses.js';
import type { ArchivedJob } from '../core/protocol/job-archive.js';
import { jobIdInChange } from '../core/protocol/job-change.js';
import type { JobSchedulerContext, JobSchedulerHooks } from '../core/protocol/job-hooks.js';
import type { JobChange, JobChangeResult, JobEvent, JobRecord, JobsView } from '../core/protocol/job-protocol.js';
import type { ServicesEvent, TaskToReconcile } from '../core/protocol/protocol.js';
import { FIRST_ROUND_AT_MAX_BACKOFF, reconcileRetryDelayMs } from '../core/takeover/reconcile-retry.js';
import type { PlacedTask } from '../placement/placement.js';
import type { Job } from '../records/jobs.js';
import { jobIdFromRunId, runIdFromTaskId, scheduledRunId, unitIdFromTaskId } from '../records/run-id.js';
import type { Schedule } from '../spec/job-spec.js';
import type { NextDueTimeFn } from '../spec/schedule/job-due-time.js';
import { maxLatenessMs } from '../spec/schedule/job-due-time.js';
import { DependencyTracker } from './dependency-tracker.js';
import { listElapsedDueTimes } from './due-times.js';
import { type JobArchiveOptions, lastActivityOf } from './job-archive.js';
import type { JobRequestContext } from './job-requests.js';
import { checkJobChanges, handleJobRequest } from './job-requests.js';
import { JobTable } from './job-table.js';
import type { NewRunOptions } from './run.js';
import {
  applyRunStatus,
  createMissedOrSkippedRun,
  endTask,
  isGang,
  mayRestart,
  newRun,
  withLateExitStatus,
} from './run.js';
import { RunTracker } from './run-tracker.js';
import { hasFutureTimes, isServed, resumeSchedule, withNextDueTime, withServedTime } from './served-times.js';

export interface JobsOptions {
  readonly random: Random;
  readonly nextDue: NextDueTimeFn;
  /**
   * Detects jumps of the wall clock. It is shared by all scheduler terms of a process, because a forward jump ends the
   * term.
   */
  readonly clockSteps?: ClockStepDetector | undefined;
  /** If undefined, unnamed jobs are deleted instead of archived. */
  readonly archive?: JobArchiveOptions | undefined;
}

/** Number of active runs of a job at which its schedules start no more. */
const MAX_ACTIVE_RUNS = 1_000;
/** Maximum number of due jobs handled per step. Each takes a few tenths of a millisecond. */
const DUE_JOBS_PER_STEP = 10;
/** Maximum sleep before a due time, so that changes of the wall clock are noticed. */
const CLOCK_CHECK_MS = 30_000;
/** How long after its last run a temporary job moves into the archive. */
const TEMPORARY_JOB_MS = 24 * 3_600_000;

export class JobScheduler implements JobSchedulerHooks {
  readonly #options: JobsOptions;
  readonly #table: JobTable;
  readonly queue: JobTable['queue'];
  readonly #tracker: RunTracker;
  readonly #dependencies: DependencyTracker;
  /** Job ids, ordered by due time in Unix ms. */
  readonly #due = new Timers<string>();
  readonly #dueHandles = new Map<string, TimerHandle>();
  /** Ids of the jobs whose schedule must resume because the clock was set back. They are due immediately. */
  readonly #resuming = new Set<string>();
  /** Ids of runs and members whose task reconciliation is pending or unanswered. */
  readonly #unconfirmed = new Set<string>();
  #reconcileAt: number | undefined;
  #round = 0;
  #hasExhaustedSchedule = false;
  /** Time left, as of `#now`, until a forward jump of the wall clock is accepted as permanent. */
  #unsettledMs = 0;
  #now: Instant = { monotonicMs: 0, unixMs: 0 };

  constructor(options: JobsOptions) {
    this.#options = options;
    this.#table = new JobTable(options.archive);
    this.queue = this.#table.queue;
    this.#tracker = new RunTracker(this.#table, options.clockSteps);
    this.#dependencies = new DependencyTracker(this.#table, this.#tracker, options.random);
    this.#table.onRunEnded = (run) => {
      this.#dependencies.runEnded(run);
      if (this.#table.jobs.get(run.jobId)?.isTemporary) this.#armAgain(run.jobId);
    };
  }

  get view(): JobsView {
    return this.#table;
  }

  get launching(): number {
    return this.#tracker.launching;
  }

  load(records: readonly JobRecord[], host: JobSchedulerContext): void {
    this.#now = host.now;
    this.queue.load(records, { host, demandOf: (run, limit) => this.#tracker.demandOf(run, limit, host.now.unixMs) });
    this.#table.load(records, host);
    this.#dependencies.load();
    for (const job of this.#table.jobs.values()) {
      host.countRole(job.spec.run.role, 1);
      this.#arm(job);
    }
    this.#reviseDueTimes(host.now.unixMs);
    for (const run of this.#table.live()) this.#tracker.resume(run, host);
  }

  loadArchive(entries: readonly ArchivedJob[], host: JobSchedulerContext): void {
    this.#table.archive.load(entries, this.#table.jobs, host);
  }

  purgeArchive(matches: (entry: ArchivedJob) => boolean, host: JobSchedulerContext): void {
    this.#table.archive.purge(matches, host);
  }

  teamsChanged(before: JobSchedulerContext['teams'], host: JobSchedulerContext): void {
    this.#table.archive.teamsChanged(before, host);
  }

  request({ change, id }: JobEvent, host: JobSchedulerContext): void {
    const answer = this.#apply(change, this.#requestContext(host));
    host.push({ type: 'afterPersist', kind: 'job-answer', id, answer });
  }

  checkAll(changes: readonly JobChange[], host: JobSchedulerContext): JobChangeResult | undefined {
    return checkJobChanges(changes, this.#requestContext(host));
  }

  applyAll(changes: readonly JobChange[], host: JobSchedulerContext): readonly JobChangeResult[] {
    const context = { ...this.#requestContext(host), isGraphChecked: true };
    return changes.map((change) => this.#apply(change, context));
  }

  #requestContext(host: JobSchedulerContext): JobRequestContext {
    // Process the runs that ended earlier in this step first, before a request can change their job or start a newer
    // run.
    this.#dependencies.flush(host);
    const { nextDue, random } = this.#options;
    return { table: this.#table, tracker: this.#tracker, dependencies: this.#dependencies, host, nextDue, random };
  }

  #apply(change: JobChange, context: JobRequestContext): JobChangeResult {
    const result = handleJobRequest(change, context);
    this.#armAgain(jobIdInChange(change));
    return result;
  }

  owns(taskId: string): boolean {
    return runIdFromTaskId(taskId) !== undefined;
  }

  isWaiting(taskId: string): boolean {
    return this.#tracker.isWaiting(taskId);
  }

  claimDecided(runId: string, isRefused: boolean): void {
    const run = this.view.findRun(runId);
    if (run !== undefined) this.#tracker.limiter.claimDecided(run, isRefused);
  }

  limitsChanged(host: JobSchedulerContext): void {
    this.#tracker.limitsChanged(host);
  }

  volumesChanged(host: JobSchedulerContext): void {
    this.#tracker.volumesChanged(host);
  }

  avoidanceChanged(runId: string, host: JobSchedulerContext): void {
    this.#tracker.avoidanceChanged(runId, host);
  }

  secretsChanged(host: JobSchedulerContext): void {
    this.#tracker.secretsChanged(host);
  }

  placed(tasks: readonly PlacedTask[], host: JobSchedulerContext): void {
    for (const { instanceId, place } of tasks) this.#tracker.place(instanceId, place, host);
  }

  status(status: mesos.TaskStatus, host: JobSchedulerContext): void {
    const taskId = status.task_id.value;
    const unitId = unitIdFromTaskId(taskId);
    const run = this.#table.unit(unitId);
    const statusClass = classifyTaskStatus(status);
    if (statusClass === 'ended') host.killed(taskId);
    if (run === undefined || run.taskId !== taskId || run.place === undefined) {
      if (statusClass === 'ended')
        this.#table.correct(taskId, jobIdFromRunId(unitId), (ended) => withLateExitStatus(ended, status), host);
      // The master reports the task again if its agent returns. Until then every KILL would be dropped.
      else if (statusClass === 'unreachable') host.killed(taskId);
      else host.kill({ taskId, agentId: status.agent_id?.value });
      return;
    }
    this.#unconfirmed.delete(unitId);
    const stall = status.state === 'TASK_KILLED' ? this.#tracker.stallOf(unitId) : undefined;
    const isExcused = this.#tracker.recordLaunch(run, run.place, status, host);
    const later = applyRunStatus(
      run,
      stall === undefined ? status : { ...status, message: stall },
      host.now.unixMs,
      isExcused,
    );
    if (later !== run) this.#tracker.put(later, host);
    if (statusClass !== 'ended') this.#tracker.recordReachability(later, statusClass !== 'unreachable', host);
    // A later event or due time of this step could create a newer run of the job, which would hide this one's success.
    else this.#dependencies.flush(host);
  }

  notAccepted(event: Extract<ServicesEvent, { readonly kind: 'not-accepted' }>, host: JobSchedulerContext): void {
    for (const taskId of event.taskIds) {
      const run = this.#table.unit(unitIdFromTaskId(taskId));
      if (run?.taskId !== taskId || run.state !== 'starting' || run.isSeen === true) continue;
      if (event.outcome === 'refused')
        this.#tracker.put(endTask(run, { state: 'TASK_DROPPED' }, host.now.unixMs), host);
      else {
        // A gang's KILL could overtake this ACCEPT, so TASK_GONE would not prove that the member never starts.
        // In a batch, no member can fail and cause that KILL before the others have arrived.
        if (isGang(run) && !mayRestart(run) && event.isBatch !== true)
          this.#tracker.put({ ...run, isSeen: true }, host);
        this.#unconfirmed.add(run.id);
        // The ACCEPT may still be in flight, so use the longest delay.
        this.#round = FIRST_ROUND_AT_MAX_BACKOFF;
        this.#reconcileAt = host.now.monotonicMs + reconcileRetryDelayMs(FIRST_ROUND_AT_MAX_BACKOFF);
      }
    }
  }

  tasksToReconcile(): readonly TaskToReconcile[] {
    const tasks = [...this.#tracker.tasks()];
    this.#unconfirmed.clear();
    for (const { taskId } of tasks) this.#unconfirmed.add(unitIdFromTaskId(taskId));
    this.#round = 0;
    this.#scheduleReconciliation();
    return tasks;
  }

  run(host: JobSchedulerContext): void {
    if (host.now.unixMs < this.#now.unixMs) this.#reviseDueTimes(host.now.unixMs);
    this.#now = host.now;
    this.#unsettledMs = this.#options.clockSteps?.unsettledForMs(host.now) ?? 0;
    for (let i = 0; i < DUE_JOBS_PER_STEP; i++) {
      const jobId = this.#due.pop(host.now.unixMs);
      if (jobId === undefined) break;
      const job = this.#table.jobs.get(jobId);
      if (this.#resuming.delete(jobId) && job !== undefined) this.#resume(job, host);
      else if (job?.nextDueAt !== undefined) this.#serve(job, job.nextDueAt, host);
      else if (job?.isTemporary) this.#expire(job, host);
    }
    for (const jobId of this.#table.jobLeases.takeExpired(host)) this.#deleteAbandoned(jobId, host);
    this.#tracker.runTimers(host);
    this.#dependencies.flush(host);
    this.#tracker.applyMemberLimit(host);
    this.#table.members.runTimers(host, this.#unsettledMs);
    this.#table.archive.evict(host, this.#table.endedCount, this.#unsettledMs);
    this.#reconcileIfDue(host);
    this.#tracker.limiter.run(host);
    this.queue.run(host);
  }

  nextDeadlineMs(): number | undefined {
    const { monotonicMs, unixMs } = this.#now;
    if (this.#tracker.limiter.hasWork) return monotonicMs;
    const dueAt = this.#due.nextDeadlineMs();
    // Keep checking the clock if a schedule has no due times left, because the cause may be a clock that is far ahead.
    const dueInMs = Math.min(CLOCK_CHECK_MS, Math.max(0, (dueAt ?? Number.POSITIVE_INFINITY) - unixMs));
    const due = dueAt === undefined && !this.#hasExhaustedSchedule ? undefined : monotonicMs + dueInMs;
    const deadlines = [
      due,
      this.#table.members.nextDeadlineMs(this.#now, this.#unsettledMs),
      this.#table.archive.nextDeadlineMs(this.#now, this.#table.endedCount, this.#unsettledMs),
      this.#tracker.nextDeadlineMs(),
      this.#tracker.leases.nextDeadlineMs(),
      this.#table.jobLeases.nextDeadlineMs(),
      this.queue.nextDeadlineMs(),
      this.#reconcileAt,
    ].filter((time) => time !== undefined);
    return deadlines.length === 0 ? undefined : Math.min(...deadlines);
  }

  /* -------------------------------------------------------------- due times */

  #serve(job: Job, first: number, host: JobSchedulerContext): void {
    const { nextDue } = this.#options;
    const { account, accountEpoch, author, spec } = job;
    const now = host.now.unixMs;
    const { next: nextDueAt, times } = listElapsedDueTimes(spec, first, now, nextDue);
    const { restoredAt = 0 } = host;
    let served = job;
    for (const { at, isMissed, schedule } of times) {
      const run = {
        id: scheduledRunId(spec.id, at),
        spec,
        imageDigests: job.imageDigests,
        account,
        ...(accountEpoch !== undefined && { accountEpoch }),
        ...(author !== undefined && { author }),
        dueAt: at,
        startBy: at + maxLatenessMs(schedule),
      };
      if (isServed(job, at) || this.#table.hasRun(run)) continue;
      // A run that was due before a snapshot restore may already have run. Ignore a restore time in the future, which
      // came from a wrong clock.
      const mayHaveRun = at <= restoredAt && restoredAt <= now;
      const why = mayHaveRun
        ? 'it was due before the masters were restored from a snapshot, so it may have run'
        : 'no scheduler was active at the scheduled time';
      if (isMissed || mayHaveRun) this.#table.putRun(createMissedOrSkippedRun(run, 'missed', now, why), host);
      else served = withServedTime(job, at, this.#start(run, schedule, host) === 'skipped', nextDue);
    }
    // Advance the due time last. If only part of this step is stored, a repetition produces the same run ids and skips
    // them.
    this.#table.putJob(withNextDueTime(served, nextDueAt, nextDue), host);
    this.#armAgain(spec.id);
  }

  #resume(before: Job, host: JobSchedulerContext): void {
    const { id } = before.spec;
    const { job, retracted } = resumeSchedule(before, this.#table.runsOf(id), host.now.unixMs, this.#options.nextDue);
    if (job.nextDueAt !== before.nextDueAt || job.served !== before.served) this.#table.putJob(job, host);
    this.#table.retract(id, retracted, host);
    this.#armAgain(id);
  }

  /** Queues due times for recomputation after the clock went backwards. A few are handled in each step. */
  #reviseDueTimes(now: number): void {
    for (const job of this.#table.jobs.values()) {
      const { id } = job.spec;
      if (!hasFutureTimes(job, this.#table.runsOf(id), now)) continue;
      this.#resuming.add(id);
      this.#armAgain(id);
    }
  }

  #start(run: NewRunOptions, { concurrencyPolicy }: Schedule, host: JobSchedulerContext): 'skipped' | 'created' {
    const others = [...this.#table.liveOf(run.spec.id).values()];
    const [other] = others;
    if (other !== undefined && (concurrencyPolicy === 'FORBID' || others.length >= MAX_ACTIVE_RUNS)) {
      this.#table.putRun(
        createMissedOrSkippedRun(run, 'skipped', host.now.unixMs, `${other.id} was still active`),
        host,
      );
      return 'skipped';
    }
    const isReplacing = concurrencyPolicy === 'REPLACE' && other !== undefined;
    // A run that lacks a secret stops no task. `secretsChanged` does that once the run can launch.
    const canLaunch = host.secrets.findUnavailableFor(run) === undefined;
    if (isReplacing) for (const old of others) if (canLaunch || old.state === 'waiting') this.#tracker.stop(old, host);
    this.#tracker.put(newRun(isReplacing ? { ...run, isReplacing } : run), host);
    return 'created';
  }

  #armAgain(jobId: string): void {
    this.#due.cancel(this.#dueHandles.get(jobId));
    this.#dueHandles.delete(jobId);
    const job = this.#table.jobs.get(jobId);
    if (job !== undefined) this.#arm(job);
  }

  /**
   * Archives a temporary job, or postpones that while other jobs depend on the job or the clock may be wrong. A leased job
   * is only deleted, because it belongs to a program.
   */
  #expire(job: Job, host: JobSchedulerContext): void {
    const jobId = job.spec.id;
    const records = this.#table.recordsOf(job);
    const change = { type: 'delete-job', jobId, stopsRuns: false } as const;
    if (this.#unsettledMs === 0 && this.#apply(change, this.#requestContext(host)).type === 'done') {
      if (job.leaseSeconds === undefined) this.#table.archive.add(records, host);
      return;
    }
    this.#due.cancel(this.#dueHandles.get(jobId));
    this.#dueHandles.set(jobId, this.#due.arm(host.now.unixMs + (this.#unsettledMs || TEMPORARY_JOB_MS), jobId));
  }

  /** Deletes a job whose lease has expired. While other jobs depend on it, only its runs stop, and the lease restarts. */
  #deleteAbandoned(jobId: string, host: JobSchedulerContext): void {
    host.push({ type: 'now', kind: 'log', level: 'info', message: 'the lease of a job expired', fields: { jobId } });
    this.#apply({ type: 'delete-job', jobId, stopsRuns: true, hasLeaseExpired: true }, this.#requestContext(host));
    for (const runId of [...this.#table.liveOf(jobId).keys()]) this.#tracker.stopAbandoned(runId, host);
    this.#table.jobLeases.track(jobId, this.#table.jobs.get(jobId)?.leaseSeconds, host);
  }

  #expiryOf(job: Job): number | undefined {
    if (job.isTemporary !== true || this.#table.liveOf(job.spec.id).size > 0) return undefined;
    return lastActivityOf(job, this.#table.runsOf(job.spec.id)) + TEMPORARY_JOB_MS;
  }

  #arm(job: Job): void {
    const { nextDueAt, spec } = job;
    const at = this.#resuming.has(spec.id) ? 0 : (nextDueAt ?? this.#expiryOf(job));
    if (at !== undefined) this.#dueHandles.set(spec.id, this.#due.arm(at, spec.id));
    else if (spec.schedules.some(({ enabled }) => enabled)) this.#hasExhaustedSchedule = true;
  }

  /* -------------------------------------------------------------- tasks that nobody answers for */

  #scheduleReconciliation(): void {
    const waitMs = reconcileRetryDelayMs(this.#round++);
    this.#reconcileAt = this.#unconfirmed.size === 0 ? undefined : this.#now.monotonicMs + waitMs;
  }

  #reconcileIfDue(host: JobSchedulerContext): void {
    if (this.#reconcileAt === undefined || this.#reconcileAt > host.now.monotonicMs) return;
    const tasks = [...this.#tracker.tasks()].filter(({ taskId }) => this.#unconfirmed.has(unitIdFromTaskId(taskId)));
    if (tasks.length > 0) host.push({ type: 'now', kind: 'reconcile', tasks });
    // The remaining ids belong to tasks that were abandoned or whose job was deleted.
    else this.#unconfirmed.clear();
    this.#scheduleReconciliation();
  }
}
