/**
 * Tracks active runs: which need an offer, which need reconciliation, and their timers. All changes of active runs go
 * through this class.
 */
import { type TimerHandle, Timers } from '../../base/timers.js';
import { launchTimeoutMessage } from '../core/instances/launch-timeout.js';
import type { JobSchedulerContext } from '../core/job-hooks.js';
import type { TaskToReconcile } from '../core/protocol.js';
import { secretsNamedBy } from '../core/secrets/secret-catalog.js';
import { describeUnavailableSecret } from '../core/secrets/secret-messages.js';
import type { OfferRejectionCount } from '../core/view.js';
import type { PlacementDemand } from '../placement/placement.js';
import type { JobTable } from './job-table.js';
import type { Run } from './protocol.js';
import { failAttempt, finishRun, isRunBlocked, isRunFinished } from './run.js';
import { applyRunDeadlines, backoffLeftMs, nextRunDeadline } from './run-clock.js';
import { buildRunPlacementDemand } from './run-demand.js';
import { describeOfferRejections } from './why-waiting.js';

/** Maximum number of runs per placement pass. More could not launch anyway. */
const MAX_DEMANDS = 1_000;
/** How long a task may be unreachable before its attempt fails. */
const UNREACHABLE_MS = 10 * 60_000;
/** Grace period after reconnecting, in which the master can report that an unreachable agent has returned. */
const RECONCILIATION_MS = 60_000;

export class RunTracker {
  readonly #table: JobTable;
  readonly #alarms = new Timers<string>();
  readonly #handles = new Map<string, TimerHandle>();
  /** Ids of runs that may be placed now, in the order in which they became eligible. */
  readonly #ready = new Set<string>();
  /** When each run became unreachable, in monotonic ms. */
  readonly #unreachable = new Map<string, number>();
  /** Runs between ACCEPT and RUNNING, with the monotonic time of their last status update. */
  readonly #launching = new Map<string, number>();
  /** Runs whose task is being killed because its launch timed out, with the message to record. */
  readonly #stalled = new Map<string, string>();
  /** Why the last placement pass rejected offers, by waiting run. */
  readonly #rejections = new Map<string, readonly OfferRejectionCount[]>();
  /** True if the set of runs that need offers has changed. */
  hasNewDemand = false;

  constructor(table: JobTable) {
    this.#table = table;
  }

  get launching(): number {
    return this.#launching.size;
  }

  put(run: Run, host: JobSchedulerContext): void {
    this.#table.putRun(run, host);
    this.follow(run, host);
  }

  /** Updates the timers and queues for a run that is already stored. */
  follow(run: Run, host: JobSchedulerContext): void {
    const { id, jobId } = run;
    if (run.state !== 'starting') this.#launching.delete(id);
    else if (!this.#launching.has(id)) this.#launching.set(id, host.now.monotonicMs);
    if (run.state === 'waiting' || isRunFinished(run))
      for (const runs of [this.#unreachable, this.#stalled]) runs.delete(id);
    this.#arm(run, host);
    this.#updateQueue(run, host);
    if (isRunFinished(run)) for (const other of this.#table.liveOf(jobId).values()) this.#updateQueue(other, host);
  }

  stop(run: Run, host: JobSchedulerContext): void {
    if (run.state === 'waiting' || run.state === 'blocked') this.put(finishRun(run, 'stopped', host.now.unixMs), host);
    else if (run.ending === undefined) {
      this.put({ ...run, ending: 'stopped', stoppedAt: host.now.unixMs }, host);
      this.#kill(run, host);
    }
  }

  /**
   * Kills and stops tracking a run whose job is being deleted. If its task is reported later, it is killed as unknown.
   */
  drop(run: Run, host: JobSchedulerContext): void {
    if (run.place !== undefined) this.#kill(run, host);
    this.#alarms.cancel(this.#handles.get(run.id));
    for (const runs of [
      this.#handles,
      this.#ready,
      this.#unreachable,
      this.#launching,
      this.#stalled,
      this.#rejections,
    ])
      runs.delete(run.id);
    this.hasNewDemand = true;
  }

  /** Re-evaluates the waiting runs. A run that has got its secrets now stops the runs that it replaces. */
  secretsChanged(host: JobSchedulerContext): void {
    const waiting = [...this.#table.live()].filter(
      ({ spec, state }) => state === 'waiting' && secretsNamedBy(spec.run).length > 0,
    );
    for (const run of waiting) this.#updateQueue(run, host);
    for (const { dueAt, id, isReplacing, jobId, spec } of waiting) {
      if (isReplacing !== true || host.secrets.findUnavailable(spec.run) !== undefined) continue;
      for (const old of [...this.#table.liveOf(jobId).values()])
        if (old.id !== id && old.dueAt <= dueAt) this.stop(old, host);
    }
  }

  /** Repeats a KILL that the previous scheduler may not have sent. */
  killAgain(run: Run, host: JobSchedulerContext): void {
    this.#kill(run, host);
  }

  /** Why the run's task was killed, if its launch timed out. */
  stallOf(runId: string): string | undefined {
    return this.#stalled.get(runId);
  }

  /** Records whether the run's task is reachable and rearms its timer. Called for each status update of a live task. */
  recordReachability(run: Run, isReachable: boolean, host: JobSchedulerContext): void {
    if (this.#launching.has(run.id)) this.#launching.set(run.id, host.now.monotonicMs);
    if (isReachable) this.#unreachable.delete(run.id);
    else if (!this.#unreachable.has(run.id)) this.#unreachable.set(run.id, host.now.monotonicMs);
    this.#arm(run, host);
  }

  rejected(runId: string, rejects: readonly OfferRejectionCount[]): void {
    if (this.#ready.has(runId)) this.#rejections.set(runId, rejects);
  }

  isWaiting(taskId: string, runId: string): boolean {
    return this.#ready.has(runId) && this.#table.run(runId)?.taskId === taskId;
  }

  demands(): readonly PlacementDemand[] {
    const demands: PlacementDemand[] = [];
    for (const id of this.#ready) {
      const run = this.#table.run(id);
      if (run === undefined) continue;
      const others = run.spec.run.constraints.length === 0 ? [] : [...this.#table.liveOf(run.jobId).values()];
      const version = this.#table.jobs.get(run.jobId)?.version ?? '';
      demands.push(
        buildRunPlacementDemand(
          run,
          version,
          others.flatMap(({ place }) => place ?? []),
        ),
      );
      if (demands.length === MAX_DEMANDS) break;
    }
    return demands;
  }

  *tasks(): Iterable<TaskToReconcile & { readonly runId: string }> {
    for (const { id, place, taskId } of this.#table.live())
      if (place !== undefined) yield { runId: id, taskId, agentId: place.agentId };
  }

  /** Handles the runs whose timers have expired. */
  runTimers(host: JobSchedulerContext): void {
    for (;;) {
      const id = this.#alarms.pop(host.now.monotonicMs);
      if (id === undefined) return;
      this.#handles.delete(id);
      const run = this.#table.run(id);
      if (run !== undefined) this.#checkDeadlines(run, host);
    }
  }

  nextDeadlineMs(): number | undefined {
    return this.#alarms.nextDeadlineMs();
  }

  #checkDeadlines(run: Run, host: JobSchedulerContext): void {
    const now = host.now.unixMs;
    if (this.#unreachableLeftMs(run, host) < 1) {
      const lost = { ...run, message: 'its agent is unreachable' };
      // If the agent returns, the task is unknown and is killed then.
      host.killed(run.taskId);
      const state = 'TASK_UNREACHABLE';
      this.put(run.ending === undefined ? failAttempt(lost, now, { state }) : finishRun(lost, run.ending, now), host);
      return;
    }
    if (this.#launchLeftMs(run, host) < 1) {
      this.#stalled.set(run.id, launchTimeoutMessage(host.launchTimeoutMs, run.message));
      this.#kill(run, host);
    }
    const later = applyRunDeadlines(run, now, this.#missedMessage(run, host));
    if (later === run) this.follow(run, host);
    else this.put(later, host);
    if (later.ending !== undefined && run.ending === undefined) this.#kill(run, host);
  }

  #missedMessage({ id, spec }: Run, host: JobSchedulerContext): string {
    const secret = host.secrets.findUnavailable(spec.run);
    if (secret !== undefined)
      return `a secret was unavailable at the start deadline: ${describeUnavailableSecret(secret)}`;
    const why = describeOfferRejections(this.#rejections.get(id) ?? [], spec.run);
    return `no suitable offer before the start deadline${why === undefined ? '' : `: ${why}`}`;
  }

  #arm(run: Run, host: JobSchedulerContext): void {
    const { monotonicMs, unixMs } = host.now;
    this.#alarms.cancel(this.#handles.get(run.id));
    this.#handles.delete(run.id);
    if (isRunFinished(run)) return;
    const changesInMs = (nextRunDeadline(run, unixMs) ?? Number.POSITIVE_INFINITY) - unixMs;
    const waitMs = Math.min(changesInMs, this.#unreachableLeftMs(run, host), this.#launchLeftMs(run, host));
    if (waitMs < Number.POSITIVE_INFINITY)
      this.#handles.set(run.id, this.#alarms.arm(monotonicMs + Math.max(0, waitMs), run.id));
  }

  /**
   * Returns the time until an unreachable task is abandoned. It never expires while disconnected from the master,
   * because the agent may have returned.
   */
  #unreachableLeftMs({ id }: Run, { connectedForMs, now }: JobSchedulerContext): number {
    const since = this.#unreachable.get(id) ?? Number.POSITIVE_INFINITY;
    return Math.max(since + UNREACHABLE_MS - now.monotonicMs, RECONCILIATION_MS - connectedForMs);
  }

  /** Time until the launch times out. It counts from the last status update, or from the connection to the master if that is more recent. */
  #launchLeftMs({ ending, id, isSeen }: Run, { connectedForMs, launchTimeoutMs, now }: JobSchedulerContext): number {
    // Leave a task that its agent has not confirmed to reconciliation, which does not consume an attempt.
    const updatedAt = isSeen === true ? this.#launching.get(id) : undefined;
    if (updatedAt === undefined || ending !== undefined || this.#stalled.has(id) || this.#unreachable.has(id))
      return Number.POSITIVE_INFINITY;
    return launchTimeoutMs - Math.min(now.monotonicMs - updatedAt, connectedForMs);
  }

  /** Adds the run to the placement queue or removes it, depending on whether it may launch now. */
  #updateQueue(run: Run, host: JobSchedulerContext): void {
    const { id, isReplacing, jobId, state } = run;
    const isAlone = isReplacing !== true || this.#table.liveOf(jobId).size === 1;
    const hasSecrets = host.secrets.findUnavailable(run.spec.run) === undefined;
    if (!hasSecrets) host.watchSecrets();
    const isReady =
      state === 'waiting' && !isRunBlocked(run) && backoffLeftMs(run, host.now.unixMs) === 0 && isAlone && hasSecrets;
    if (isReady === this.#ready.has(id)) return;
    if (isReady) this.#ready.add(id);
    else this.#ready.delete(id);
    this.#rejections.delete(id);
    this.hasNewDemand = true;
  }

  #kill({ place, spec, taskId }: Run, host: JobSchedulerContext): void {
    host.kill({ taskId, agentId: place?.agentId, graceSeconds: spec.run.taskKillGracePeriodSeconds });
  }
}
