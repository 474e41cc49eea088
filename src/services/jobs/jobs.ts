/**
 * The job scheduler, which runs inside the services core and handles requests, due times and run status. Pure.
 *
 * One write advances a job's due time and creates its run. A second records the task and its agent, and only then is
 * the ACCEPT sent. After a takeover, each due time therefore has exactly one run, and every task can be reconciled.
 */
import type { Instant } from '../../base/clock.js';
import type { Random } from '../../base/random.js';
import { type TimerHandle, Timers } from '../../base/timers.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { askAgainMs, SLOW_ROUND } from '../core/ask-again.js';
import type { JobsHost, JobsPart } from '../core/jobs-part.js';
import type { ServicesEvent, TaskToReconcile } from '../core/protocol.js';
import { meaningOf } from '../core/statuses.js';
import type { Reject } from '../core/view.js';
import type { Demand, PlacedTask } from '../placement/placement.js';
import { answerToJobs, MOST_LIVE } from './answer-to-jobs.js';
import { dueTimes, isDueTooLate, latenessOf, type NextDue, nextDueOf } from './due-times.js';
import { JobBook } from './job-book.js';
import type { Schedule } from './job-spec.js';
import type { Job, JobEvent, JobRecord, JobsView } from './protocol.js';
import { complete, hearOf, isOver, type NewRun, newRun, placeRun, refuse, runIdOf, unmadeRun } from './run.js';
import { jobIdOf, runIdAt } from './run-id.js';
import { RunKeeper } from './run-keeper.js';

export interface JobsOptions {
  readonly random: Random;
  readonly nextDue: NextDue;
}

/** Maximum number of due jobs handled per step. Each takes a few tenths of a millisecond. */
const DUE_OF_A_STEP = 10;
/** Maximum sleep before a due time, so that changes of the wall clock are noticed. */
const LOOK_AT_CLOCK_MS = 30_000;

export class Jobs implements JobsPart {
  readonly #options: JobsOptions;
  readonly #book = new JobBook();
  readonly #keeper = new RunKeeper(this.#book);
  /** Job ids, ordered by due time in Unix ms. */
  readonly #due = new Timers<string>();
  readonly #dueHandles = new Map<string, TimerHandle>();
  /** Ids of runs whose task reconciliation is pending or unanswered. */
  readonly #unheard = new Set<string>();
  #askAt: number | undefined;
  #round = 0;
  #now: Instant = { monotonicMs: 0, unixMs: 0 };

  constructor(options: JobsOptions) {
    this.#options = options;
  }

  get view(): JobsView {
    return this.#book;
  }

  get underWay(): number {
    return this.#keeper.underWay;
  }

  load(records: readonly JobRecord[], host: JobsHost): void {
    this.#now = host.now;
    this.#book.load(records, host);
    for (const job of this.#book.jobs.values()) {
      host.countRole(job.spec.run.role, 1);
      this.#arm(job);
    }
    this.#reviseDueTimes(host.now.unixMs);
    for (const run of this.#book.live()) this.#keeper.follow(run, host);
    for (const run of this.#book.live()) if (run.ending !== undefined) this.#keeper.killAgain(run, host);
  }

  request({ change, id }: JobEvent, host: JobsHost): void {
    const { nextDue, random } = this.#options;
    const answer = answerToJobs(change, { book: this.#book, keeper: this.#keeper, host, nextDue, random });
    if ('jobId' in change) this.#armAgain(change.jobId);
    else this.#armAgain(change.spec.id);
    host.push({ type: 'afterPersist', kind: 'job-answer', id, answer });
  }

  owns(taskId: string): boolean {
    return runIdOf(taskId) !== undefined;
  }

  isWaiting(taskId: string): boolean {
    return this.#keeper.isWaiting(taskId, runIdOf(taskId) ?? '');
  }

  demands(): readonly Demand[] {
    return this.#keeper.demands();
  }

  placed(tasks: readonly PlacedTask[], host: JobsHost): void {
    for (const { instanceId, place } of tasks) {
      const run = this.#book.run(instanceId);
      if (run !== undefined) this.#keeper.put(placeRun(run, place), host);
    }
  }

  status(status: mesos.TaskStatus, host: JobsHost): void {
    const taskId = status.task_id.value;
    const runId = runIdOf(taskId) ?? '';
    const run = this.#book.run(runId);
    const meaning = meaningOf(status);
    if (meaning === 'ended') host.killed(taskId);
    if (run === undefined || run.taskId !== taskId || run.state === 'waiting') {
      if (meaning === 'ended') this.#book.correct(taskId, jobIdOf(runId), (ended) => complete(ended, status), host);
      // The master reports the task again if its agent returns. Until then every KILL would be dropped.
      else if (meaning === 'unreachable') host.killed(taskId);
      else host.kill({ taskId, agentId: status.agent_id?.value });
      return;
    }
    this.#unheard.delete(runId);
    const stall = status.state === 'TASK_KILLED' ? this.#keeper.stallOf(runId) : undefined;
    const later = hearOf(run, stall === undefined ? status : { ...status, message: stall }, host.now.unixMs);
    if (later !== run) this.#keeper.put(later, host);
    if (!isOver(later)) this.#keeper.reach(later, meaning !== 'unreachable', host);
  }

  notAccepted(event: Extract<ServicesEvent, { readonly kind: 'not-accepted' }>, host: JobsHost): void {
    for (const taskId of event.taskIds) {
      const run = this.#book.run(runIdOf(taskId) ?? '');
      if (run?.taskId !== taskId || run.state !== 'starting' || run.isSeen === true) continue;
      if (event.outcome === 'refused') this.#keeper.put(refuse(run, host.now.unixMs), host);
      else {
        this.#unheard.add(run.id);
        // The ACCEPT may still be in flight, so use the longest delay.
        this.#round = SLOW_ROUND;
        this.#askAt = host.now.monotonicMs + askAgainMs(SLOW_ROUND);
      }
    }
  }

  rejected(rejects: ReadonlyMap<string, readonly Reject[]>): void {
    for (const [id, reasons] of rejects) this.#keeper.rejected(id, reasons);
  }

  tasksToReconcile(): readonly TaskToReconcile[] {
    const tasks = [...this.#keeper.tasks()];
    this.#unheard.clear();
    for (const { runId } of tasks) this.#unheard.add(runId);
    this.#round = 0;
    this.#askLater();
    return tasks.map(({ agentId, taskId }) => ({ taskId, agentId }));
  }

  run(host: JobsHost): void {
    if (host.now.unixMs < this.#now.unixMs) this.#reviseDueTimes(host.now.unixMs);
    this.#now = host.now;
    for (let i = 0; i < DUE_OF_A_STEP; i++) {
      const jobId = this.#due.pop(host.now.unixMs);
      if (jobId === undefined) break;
      const job = this.#book.jobs.get(jobId);
      if (job?.nextDueAt === undefined) continue;
      if (job.nextDueAt <= host.now.unixMs) this.#serve(job, job.nextDueAt, host);
      else this.#setNextDue(job, nextDueOf(job.spec, host.now.unixMs, this.#options.nextDue), host);
    }
    this.#keeper.runTimers(host);
    this.#askAgain(host);
    if (!this.#keeper.hasNewDemand) return;
    this.#keeper.hasNewDemand = false;
    host.demandChanged();
  }

  nextDeadlineMs(): number | undefined {
    const { monotonicMs, unixMs } = this.#now;
    if (this.#keeper.hasNewDemand) return monotonicMs;
    const dueAt = this.#due.nextDeadlineMs();
    const due = dueAt && monotonicMs + Math.min(LOOK_AT_CLOCK_MS, Math.max(0, dueAt - unixMs));
    const deadlines = [due, this.#keeper.nextDeadlineMs(), this.#askAt].filter((time) => time !== undefined);
    return deadlines.length === 0 ? undefined : Math.min(...deadlines);
  }

  /* -------------------------------------------------------------- due times */

  #serve(job: Job, first: number, host: JobsHost): void {
    const { nextDue } = this.#options;
    const { spec } = job;
    const now = host.now.unixMs;
    const { next: nextDueAt, times } = dueTimes(spec, first, now, nextDue);
    for (const { at, isMissed, schedule } of times) {
      const run = { id: runIdAt(spec.id, at), spec, dueAt: at, startBy: at + latenessOf(schedule) };
      if (this.#book.knows(run)) continue;
      if (isMissed) this.#book.putRun(unmadeRun(run, 'missed', now, 'nobody was there to start it'), host);
      else this.#start(run, schedule, host);
    }
    // Advance the due time last. If only part of this step is stored, a repetition produces the same run ids and skips
    // them.
    this.#setNextDue(job, nextDueAt, host);
  }

  #setNextDue(job: Job, nextDueAt: number | undefined, host: JobsHost): void {
    const next = { ...job, nextDueAt };
    this.#book.putJob(next, host);
    this.#arm(next);
  }

  /** Queues due times for recomputation after the clock went backwards. A few are handled in each step. */
  #reviseDueTimes(now: number): void {
    for (const job of this.#book.jobs.values()) {
      const { id } = job.spec;
      if (!isDueTooLate(job, this.#book.runsOf(id), now)) continue;
      this.#due.cancel(this.#dueHandles.get(id));
      this.#dueHandles.set(id, this.#due.arm(now, id));
    }
  }

  #start(run: NewRun, { concurrencyPolicy }: Schedule, host: JobsHost): void {
    const others = [...this.#book.liveOf(run.spec.id).values()];
    const [other] = others;
    if (other !== undefined && (concurrencyPolicy === 'FORBID' || others.length >= MOST_LIVE)) {
      this.#book.putRun(unmadeRun(run, 'skipped', host.now.unixMs, `${other.id} was not over`), host);
      return;
    }
    const isReplacing = concurrencyPolicy === 'REPLACE' && other !== undefined;
    if (isReplacing) for (const old of others) this.#keeper.stop(old, host);
    this.#keeper.put(newRun(isReplacing ? { ...run, isReplacing } : run), host);
  }

  #armAgain(jobId: string): void {
    this.#due.cancel(this.#dueHandles.get(jobId));
    this.#dueHandles.delete(jobId);
    const job = this.#book.jobs.get(jobId);
    if (job !== undefined) this.#arm(job);
  }

  #arm({ nextDueAt, spec }: Job): void {
    if (nextDueAt !== undefined) this.#dueHandles.set(spec.id, this.#due.arm(nextDueAt, spec.id));
    else this.#dueHandles.delete(spec.id);
  }

  /* -------------------------------------------------------------- tasks that nobody answers for */

  #askLater(): void {
    const waitMs = askAgainMs(this.#round++);
    this.#askAt = this.#unheard.size === 0 ? undefined : this.#now.monotonicMs + waitMs;
  }

  #askAgain(host: JobsHost): void {
    if (this.#askAt === undefined || this.#askAt > host.now.monotonicMs) return;
    const tasks: TaskToReconcile[] = [];
    for (const { agentId, runId, taskId } of this.#keeper.tasks())
      if (this.#unheard.has(runId)) tasks.push({ taskId, agentId });
    if (tasks.length > 0) host.push({ type: 'now', kind: 'reconcile', tasks });
    this.#askLater();
  }
}
