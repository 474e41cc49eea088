/**
 * Tracks active runs: which need an offer, which need reconciliation, and their timers. All changes of active runs
 * and their members go through this class. Timers and task state belong to units: single runs and members.
 */

import { assertPresent } from '../../base/assert.js';
import type { ClockStepDetector } from '../../base/clock-steps.js';
import { type TimerHandle, Timers } from '../../base/timers.js';
import { parseFailureCause } from '../../wire/failure-cause.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { parseLaunchWait } from '../../wire/launch-wait.js';
import { isFailedLaunch } from '../../wire/task-state.js';
import { describeLaunchStall, launchTimeoutMessage } from '../api/messages/launch-timeout.js';
import { canNeverStart, describeWaitReason } from '../api/messages/queue-messages.js';
import { describeUnavailableSecret } from '../api/messages/secret-messages.js';
import { parseRefusedVolumes } from '../core/model/refused-volumes.js';
import { secretsNamedBy } from '../core/model/secret-catalog.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import type { TaskToReconcile } from '../core/protocol/protocol.js';
import { isBackupJob } from '../core/state/backup-jobs.js';
import { hasCountedConstraints } from '../placement/counted-constraints.js';
import type { PlacementDemand } from '../placement/placement.js';
import type { InstancePlacement } from '../records/instances.js';
import { hasWaitingTask, isRunBlocked, isRunFinished, isStopping, leaseSecondsOf, type Run } from '../records/jobs.js';
import type { RunBlocker } from '../records/queues.js';
import { splitMemberId, unitIdFromTaskId } from '../records/run-id.js';
import { memberIndexesOf } from '../spec/array-indexes.js';
import { isDeepEqual } from '../spec/configuration.js';
import { UNLIMITED_WAIT_SECONDS } from '../spec/job-spec.js';
import type { JobTable } from './job-table.js';
import { describeKillCause } from './kill-cause.js';
import { Leases } from './leases.js';
import { applyMemberChange, concludeRun, listStartableMembers, mustStopMembers, newMember } from './member-rules.js';
import { endTask, isGang, mayRestart, placeRun, stopRun, unitsOf, withUnusedTaskId } from './run.js';
import { applyRunDeadlines, awaitedStartOf, backoffLeftMs, nextRunDeadline } from './run-clock.js';
import { buildRunPlacementDemand, taskTemplateOf } from './run-demand.js';
import { RunLimiter } from './run-limiter.js';
import { stoppedIndexesOf } from './stopped-indexes.js';

/** How long a task may be unreachable before its attempt fails. */
const UNREACHABLE_MS = 10 * 60_000;
/** Grace period after reconnecting, in which the master can report that an unreachable agent has returned. */
const RECONCILIATION_MS = 60_000;

/** Applies the defaults and maximums of the run limits to a waiting run. Returns members and other runs unchanged. */
export function withRunLimits(run: Run, { runLimits }: JobSchedulerContext): Run {
  const isLimited = run.state === 'waiting' && run.index === undefined;
  const spec = isLimited ? runLimits.apply(run.spec, runLimits.accountOf(run), run.exemptions) : run.spec;
  return spec === run.spec ? run : { ...run, spec };
}

export class RunTracker {
  readonly limiter: RunLimiter;
  readonly leases = new Leases();
  readonly #table: JobTable;
  readonly #clockSteps: ClockStepDetector | undefined;
  readonly #alarms = new Timers<string>();
  readonly #handles = new Map<string, TimerHandle>();
  /** When each run became unreachable, in monotonic ms. */
  readonly #unreachable = new Map<string, number>();
  /** Runs between ACCEPT and RUNNING, with the monotonic time of their last status update. */
  readonly #launching = new Map<string, number>();
  /** The message of each starting run whose agent has reported that it waits for a host path. */
  readonly #hostPathWaits = new Map<string, string | undefined>();
  /** The placements of a job's tasks, cached until one of its runs or members changes. */
  readonly #placements = new Map<string, readonly InstancePlacement[]>();

  constructor(table: JobTable, clockSteps: ClockStepDetector | undefined) {
    this.#clockSteps = clockSteps;
    this.#table = table;
    this.limiter = new RunLimiter(table);
  }

  get launching(): number {
    return this.#launching.size;
  }

  /** Stores a run or a member. A member's change may also stop the other members, or end the run. */
  put(changed: Run, host: JobSchedulerContext): void {
    const run = withUnusedTaskId(withRunLimits(changed, host), host.restoredAt);
    if (run.index === undefined) {
      this.#table.putRun(run, host);
      this.#follow(run, host);
      return;
    }
    const before = this.#putMember(run, host);
    const after = applyMemberChange(before, run, host.now.unixMs);
    if (after !== before) this.put(after, host);
    this.#advance(after, host);
  }

  /** Tracks a run after a takeover, and repeats the KILLs that the previous scheduler may not have sent. */
  resume(stored: Run, host: JobSchedulerContext): void {
    const run = withUnusedTaskId(stored, host.restoredAt);
    if (run !== stored) this.#table.putRun(run, host);
    for (const member of [...this.#table.activeMembersOf(run.id).values()]) {
      const renumbered = withUnusedTaskId(member, host.restoredAt);
      if (renumbered === member) this.#watch(member, host);
      else this.#putMember(renumbered, host);
    }
    this.#follow(run, host);
    for (const unit of unitsOf(run, this.#table)) if (unit.ending !== undefined) this.#kill(unit, host);
  }

  place(unitId: string, place: InstancePlacement, host: JobSchedulerContext): void {
    const unit = this.#findWaiting(unitId);
    if (unit === undefined) return;
    if (unit.index !== undefined && !isGang(unit)) {
      // Lower indexes may belong to an offer that is accepted later, or was rescinded. They wait with a record.
      const run = this.#runOf(unit);
      this.#createMembers(run, unit.index, host);
    }
    this.put(placeRun(unit, place), host);
    host.gpuFailures.placed(splitMemberId(unitId).runId, place.agentId);
  }

  stop(run: Run, host: JobSchedulerContext, account?: string): void {
    if (isStopping(run)) return;
    const stopped = stopRun(run, host.now.unixMs, account);
    this.put(stopped, host);
    this.#kill(stopped, host);
    if (run.members !== undefined && !isRunFinished(stopped)) this.#advance(stopped, host);
  }

  /** Kills the run's tasks. A single run or a gang then returns to the queue, and so does each index of an array. */
  requeue(run: Run, host: JobSchedulerContext, account?: string): void {
    for (const unit of isGang(run) ? [run] : unitsOf(run, this.#table)) {
      if (unit.state === 'waiting' || unit.ending !== undefined) continue;
      const requeued = { ...unit, ending: 'requeued', stoppedBy: account } as const;
      this.put(requeued, host);
      this.#kill(requeued, host);
      if (isGang(run)) this.#advance(requeued, host);
    }
  }

  /** Stores a run whose definition has changed, and passes that definition to its live members. */
  redefine(run: Run, host: JobSchedulerContext): void {
    if (run.members !== undefined) this.#table.members.of(run).indexes = memberIndexesOf(run.spec.run);
    this.put(run, host);
    const { spec } = this.#runOf(run);
    for (const member of [...this.#table.activeMembersOf(run.id).values()]) this.#putMember({ ...member, spec }, host);
  }

  /** Stops members of an array, and stores the `stoppedIndexes` of its run. */
  stopMembers(run: Run, members: readonly Run[], host: JobSchedulerContext, account?: string): void {
    const marked = isStopping(run) ? run : { ...run, stoppedBy: account };
    this.#table.putRun(marked, host);
    this.#advance(this.#stopEach(marked, members, host, account), host);
  }

  renewLease(runId: string, host: JobSchedulerContext): void {
    const run = this.#table.run(runId);
    this.leases.renew(runId, run && leaseSecondsOf(run), host);
  }

  /** Stops a run because its lease, or that of its job, has expired. */
  stopAbandoned(runId: string, host: JobSchedulerContext): void {
    const run = this.#table.run(runId);
    if (run !== undefined) this.stop({ ...run, hasLeaseExpired: true }, host);
  }

  /**
   * Kills and stops tracking a run whose job is being deleted. If its task is reported later, it is killed as unknown.
   */
  drop(run: Run, host: JobSchedulerContext, account?: string): void {
    const cause = `was stopped because its job was deleted${account === undefined ? '' : ` by ${account}`}`;
    for (const one of [run, ...this.#table.activeMembersOf(run.id).values()]) {
      this.#kill(one, host, cause);
      this.#watch({ ...one, state: 'stopped' }, host);
    }
    this.#updateQueue({ ...run, state: 'stopped' }, host);
  }

  limitsChanged(host: JobSchedulerContext): void {
    this.limiter.reset();
    for (const run of [...this.#table.live()])
      if (withRunLimits(run, host) === run) this.#updateQueue(run, host);
      else this.put(run, host);
  }

  /** Re-evaluates the runs that need volumes. */
  volumesChanged(host: JobSchedulerContext): void {
    for (const run of [...this.#table.live()]) {
      if (run.state === 'waiting' && isBackupJob(run.spec)) this.#followBackupJob(run, host);
      else if (run.spec.run.sharedVolumes) this.#updateQueue(run, host);
    }
  }

  /** Gives a waiting backup the constraints of its job, which name the agent that has the volumes now. */
  #followBackupJob(run: Run, host: JobSchedulerContext): void {
    const { jobId, spec } = run;
    const { constraints } = (this.#table.jobs.get(jobId) ?? run).spec.run;
    if (isDeepEqual(constraints, spec.run.constraints)) this.#updateQueue(run, host);
    else this.put({ ...run, spec: { ...spec, run: { ...spec.run, constraints } } }, host);
  }

  /** Re-evaluates the waiting runs. A run that has got its secrets now stops the runs that it replaces. */
  secretsChanged(host: JobSchedulerContext): void {
    const waiting = [...this.#table.live()].filter(
      (run) => hasWaitingTask(run) && secretsNamedBy(run.spec.run).length > 0,
    );
    for (const run of waiting) this.#updateQueue(run, host);
    for (const run of waiting) {
      const { dueAt, id, isReplacing, jobId } = run;
      if (isReplacing !== true || host.secrets.findUnavailableFor(run) !== undefined) continue;
      for (const old of [...this.#table.liveOf(jobId).values()])
        if (old.id !== id && old.dueAt <= dueAt) this.stop(old, host);
    }
  }

  avoidanceChanged(runId: string, host: JobSchedulerContext): void {
    const run = this.#table.run(runId);
    if (run !== undefined) this.#updateQueue(run, host);
  }

  /**
   * Records a launch's result or an index's exit, if the status shows one. Returns true if the failure is attributed to the
   * agent and must not use up one of the run's attempts.
   */
  recordLaunch(unit: Run, place: InstancePlacement, status: mesos.TaskStatus, host: JobSchedulerContext): boolean {
    if (parseRefusedVolumes(status) !== undefined) return true;
    if (unit.state === 'running' && unit.index !== undefined)
      host.gpuFailures.record(unit, status, this.#table.activeMembersOf(this.#runOf(unit).id));
    if (unit.state !== 'starting') return false;
    if (parseLaunchWait(status)?.hostPath !== undefined) this.#hostPathWaits.set(unit.id, status.message);
    else if (status.source !== 'SOURCE_MASTER') this.#hostPathWaits.delete(unit.id);
    const run = this.#runOf(unit);
    if (status.state === 'TASK_RUNNING') host.launches.started(run.id, place.agentId);
    if (!isFailedLaunch(status)) return false;
    const { nodes } = run.spec.run;
    // Normally, a task of the run that started elsewhere suggests that this agent caused the failure. Ignore that
    // evidence for a gang, whose other members start again on every attempt.
    const hasStarted = nodes === undefined && run.startedAt !== undefined;
    const units = nodes === undefined ? unitsOf(run, this.#table) : [];
    const isExcused = host.launches.failed(
      { id: run.id, spec: taskTemplateOf(run.spec), nodes, hasStarted, units },
      place,
      status,
    );
    // If the agent had already reported the task, a Docker Engine failure uses up an attempt, because the command may
    // have started just before Docker stopped responding.
    return isExcused && !(unit.isSeen === true && parseFailureCause(status) === 'docker-engine');
  }

  /** Why the run's task was killed, if its launch timed out. */
  stallOf(runId: string): string | undefined {
    const stall = this.#table.stalls.get(runId);
    return stall && launchTimeoutMessage(stall);
  }

  /** Records whether the run's task is reachable and rearms its timer. Called for each status update of a live task. */
  recordReachability(run: Run, isReachable: boolean, host: JobSchedulerContext): void {
    if (this.#launching.has(run.id)) this.#launching.set(run.id, host.now.monotonicMs);
    if (isReachable) this.#unreachable.delete(run.id);
    else if (!this.#unreachable.has(run.id)) this.#unreachable.set(run.id, host.now.monotonicMs);
    this.#arm(run, host);
  }

  isWaiting(taskId: string): boolean {
    const unitId = unitIdFromTaskId(taskId);
    return this.#table.queue.isReady(splitMemberId(unitId).runId) && this.#findWaiting(unitId)?.taskId === taskId;
  }

  /** Returns the demand of a ready run: up to `limit` indexes of an array, or all members of a gang. */
  demandOf(run: Run, limit: number, now: number): PlacementDemand {
    const table = this.#table;
    const units = run.members === undefined ? [run] : listStartableMembers(run, table.members, now, limit);
    const placed = hasCountedConstraints(run.spec.run.constraints) ? this.#placementsOf(run.jobId) : [];
    return buildRunPlacementDemand(run, table.jobs.get(run.jobId)?.version ?? '', placed, units);
  }

  *tasks(): Iterable<TaskToReconcile> {
    for (const run of this.#table.live())
      for (const { place, taskId } of unitsOf(run, this.#table))
        if (place !== undefined) yield { taskId, agentId: place.agentId };
  }

  /** Pauses or resumes the arrays and gangs of owners that have crossed their limit of member records. */
  applyMemberLimit(host: JobSchedulerContext): void {
    const { members } = this.#table;
    // Compaction frees records, which may resume an owner again.
    while (members.limit.update())
      for (const run of this.#table.live()) {
        if (run.members === undefined) continue;
        if (members.limit.isPaused(run)) members.compactArray(run, host);
        this.#updateQueue(run, host);
      }
  }

  /** Handles the runs whose timers have expired. */
  runTimers(host: JobSchedulerContext): void {
    for (const runId of this.leases.takeExpired(host)) this.stopAbandoned(runId, host);
    for (;;) {
      const id = this.#alarms.pop(host.now.monotonicMs);
      if (id === undefined) return;
      this.#handles.delete(id);
      const run = this.#table.unit(id);
      if (run !== undefined) this.#checkDeadlines(run, host);
    }
  }

  nextDeadlineMs(): number | undefined {
    return this.#alarms.nextDeadlineMs();
  }

  /** Returns a single run or a member that has no task, including a member that has no record yet. */
  #findWaiting(unitId: string): Run | undefined {
    const unit = this.#table.unit(unitId);
    if (unit !== undefined) return unit.state === 'waiting' ? unit : undefined;
    const { index, runId } = splitMemberId(unitId);
    const run = this.#table.run(runId);
    if (run === undefined || index === undefined) return undefined;
    const set = this.#table.members.of(run);
    const { created, ended, indexes } = set;
    const hasEnded = isGang(run) ? ended.has(index) : indexes.positionOf(index) < created;
    return hasEnded || stoppedIndexesOf(run, set).has(index) ? undefined : newMember(run, index);
  }

  #placementsOf(jobId: string): readonly InstancePlacement[] {
    const known = this.#placements.get(jobId);
    if (known !== undefined) return known;
    const units = [...this.#table.liveOf(jobId).values()].flatMap((run) => unitsOf(run, this.#table));
    const placements = units.flatMap(({ place }) => place ?? []);
    this.#placements.set(jobId, placements);
    return placements;
  }

  #runOf({ id }: Run): Run {
    return assertPresent(this.#table.run(splitMemberId(id).runId), 'the run of a live member must be active');
  }

  /** Stores a member, and returns its run. */
  #putMember(member: Run, host: JobSchedulerContext): Run {
    this.#watch(member, host);
    return this.#table.putMember(this.#runOf(member), member, host);
  }

  /**
   * Creates member records for the indexes below `end`, and for any stopped indexes directly after them. Returns the
   * run with updated counts.
   */
  #createMembers(before: Run, end: number, host: JobSchedulerContext): Run {
    const set = this.#table.members.of(before);
    const stopped = stoppedIndexesOf(before, set);
    let run = before;
    while (set.created < set.indexes.count) {
      const index = set.indexes.at(set.created);
      if (index >= end && !stopped.has(index)) break;
      const member = newMember(run, index);
      run = this.#putMember(stopped.has(index) ? stopRun(member, host.now.unixMs) : member, host);
    }
    return run;
  }

  /** Stops the members that are not stopping yet. Returns the run with the new counts. */
  #stopEach(before: Run, members: Iterable<Run>, host: JobSchedulerContext, account?: string): Run {
    let run = before;
    for (const member of members) {
      if (isStopping(member)) continue;
      const stopped = stopRun(member, host.now.unixMs, account);
      run = this.#putMember(stopped, host);
      this.#kill(stopped, host);
    }
    return run;
  }

  /** Stops the members of an array or gang that cannot continue, and concludes the run once all have ended. */
  #advance(before: Run, host: JobSchedulerContext): void {
    const now = host.now.unixMs;
    const set = this.#table.members.of(before);
    const run = mustStopMembers(before, set)
      ? this.#stopEach(before, set.live.values(), host, before.ending && before.stoppedBy)
      : this.#createMembers(before, 0, host);
    const next = concludeRun(run, set, now);
    if (next === undefined) this.#updateQueue(run, host);
    else this.put(isRunFinished(next) ? next : this.#table.clearMembers(next, host), host);
  }

  /** Updates the timers and the queue for a run or member that is already stored. */
  #follow(run: Run, host: JobSchedulerContext): void {
    this.#watch(run, host);
    this.#updateQueue(run.index === undefined ? run : this.#runOf(run), host);
    // The last run of a job may have waited to replace the others.
    const others = this.#table.liveOf(run.jobId);
    if (isRunFinished(run) && others.size === 1) for (const last of others.values()) this.#updateQueue(last, host);
  }

  #watch(run: Run, host: JobSchedulerContext): void {
    const { id, jobId, members, state } = run;
    this.#placements.delete(jobId);
    this.#table.queue.loads.track(run);
    this.leases.track(id, leaseSecondsOf(run), host);
    if (state !== 'starting' || members !== undefined) this.#launching.delete(id);
    else if (!this.#launching.has(id)) this.#launching.set(id, host.now.monotonicMs);
    if (state === 'waiting' || isRunFinished(run))
      for (const runs of [this.#unreachable, this.#table.stalls, this.#hostPathWaits]) runs.delete(id);
    this.#arm(run, host);
  }

  #checkDeadlines(run: Run, host: JobSchedulerContext): void {
    const now = host.now.unixMs;
    if (this.#unreachableLeftMs(run, host) < 1) {
      // If the agent returns, the task is unknown and is killed then.
      host.killed(run.taskId);
      this.put(endTask(run, { state: 'TASK_UNREACHABLE' }, now, { message: 'its agent is unreachable' }), host);
      return;
    }
    if (this.#launchLeftMs(run, host) < 1) {
      const lastMessage = this.#hostPathWaits.get(run.id) ?? (run.isDownloading === true ? run.message : undefined);
      this.#table.stalls.set(run.id, describeLaunchStall(host.launchTimeoutMs, lastMessage));
      this.#kill(run, host);
    }
    const later = applyRunDeadlines(run, now, this.#postponedMs(host), () => this.#describeMiss(run, host));
    if (later === run) this.#follow(run, host);
    else this.put(later, host);
    if (later.ending !== undefined && run.ending === undefined) this.#kill(later, host);
  }

  #postponedMs({ now }: JobSchedulerContext): number {
    return this.#clockSteps?.unsettledForMs(now) ?? 0;
  }

  #describeMiss(run: Run, host: JobSchedulerContext): Pick<Run, 'isUnschedulable' | 'message'> {
    const secret = host.secrets.findUnavailableFor(run);
    if (secret !== undefined)
      return { message: `a secret was unavailable at the start deadline: ${describeUnavailableSecret(secret)}` };
    const queued = this.#table.queue.findWithoutPosition(run.id);
    if (queued && canNeverStart(queued))
      // Clients before 0.3.0 match the start of this message.
      return {
        message: `unschedulable at the start deadline: it ${describeWaitReason(queued)}`,
        isUnschedulable: true,
      };
    if (queued?.reason.type === 'account-limit')
      return { message: `its account was at its limit in role ${queued.reason.role} at the start deadline` };
    const why = this.#table.queue.describeRejections(run.id);
    return { message: `no suitable offer before the start deadline${why === undefined ? '' : `: ${why}`}` };
  }

  #arm(run: Run, host: JobSchedulerContext): void {
    const { monotonicMs, unixMs } = host.now;
    this.#alarms.cancel(this.#handles.get(run.id));
    this.#handles.delete(run.id);
    if (isRunFinished(run)) return;
    const changesInMs = (nextRunDeadline(run, unixMs, this.#postponedMs(host)) ?? Number.POSITIVE_INFINITY) - unixMs;
    const waitMs = Math.min(changesInMs, this.#unreachableLeftMs(run, host), this.#launchLeftMs(run, host));
    if (waitMs < Number.POSITIVE_INFINITY)
      this.#handles.set(run.id, this.#alarms.arm(monotonicMs + Math.max(0, waitMs), run.id));
  }

  /**
   * Returns the time until an unreachable task is abandoned. It never expires while disconnected from the master,
   * because the agent may have returned.
   */
  #unreachableLeftMs(unit: Run, { connectedForMs, now }: JobSchedulerContext): number {
    const since = this.#unreachable.get(unit.id) ?? Number.POSITIVE_INFINITY;
    // The rest of a gang must not run on without a member that probably never arrived. But the member may be
    // running, so give it up early only if the gang may start again and has no start deadline to miss.
    const mayRequeue = mayRestart(unit) && unit.spec.run.maxLaunchDelaySeconds >= UNLIMITED_WAIT_SECONDS;
    const waitMs = isGang(unit) && mayRequeue && unit.isSeen !== true ? 0 : UNREACHABLE_MS;
    return Math.max(since + waitMs - now.monotonicMs, RECONCILIATION_MS - connectedForMs);
  }

  /** Time until the launch times out. It counts from the last status update, or from the connection to the master if that is more recent. */
  #launchLeftMs({ ending, id, isSeen }: Run, { connectedForMs, launchTimeoutMs, now }: JobSchedulerContext): number {
    // Leave a task that its agent has not confirmed to reconciliation, which does not consume an attempt.
    const updatedAt = isSeen === true ? this.#launching.get(id) : undefined;
    const isStalled = this.#table.stalls.has(id) || this.#unreachable.has(id);
    if (updatedAt === undefined || ending !== undefined || isStalled) return Number.POSITIVE_INFINITY;
    return launchTimeoutMs - Math.min(now.monotonicMs - updatedAt, connectedForMs);
  }

  /** Reports to the queue how many of the run's tasks are live, and how many may start now. */
  #updateQueue(run: Run, host: JobSchedulerContext): void {
    if (isRunFinished(run)) host.gpuFailures.delete(run.id);
    if (isRunFinished(run)) this.limiter.delete(run);
    else this.limiter.update(run, hasWaitingTask(run) ? this.#findBlocker(run, host) : undefined, host);
  }

  #findBlocker(run: Run, host: JobSchedulerContext): RunBlocker | undefined {
    const { blockedBy = [], isReplacing, jobId, notBefore = 0, spec } = run;
    if (run.hold !== undefined) return { type: 'held', account: run.hold.account };
    if (isRunBlocked(run)) return { type: 'parent', runIds: blockedBy.map(({ runId }) => runId) };
    const startAt = awaitedStartOf(run, host.now.unixMs);
    if (startAt !== undefined) return { type: 'start-time', at: startAt };
    const secret = host.secrets.findUnavailableFor(run);
    if (secret !== undefined) {
      host.watchSecrets();
      return { type: 'secret', message: describeUnavailableSecret(secret) };
    }
    const obstacle = spec.run.sharedVolumes || isBackupJob(spec) ? host.findVolumeObstacle(spec.run) : undefined;
    if (obstacle !== undefined) return { type: 'volume', message: obstacle };
    if (isReplacing === true && this.#table.liveOf(jobId).size > 1) return { type: 'replacing' };
    return backoffLeftMs(run, host.now.unixMs) > 0 ? { type: 'backoff', until: notBefore } : undefined;
  }

  #kill(unit: Run, host: JobSchedulerContext, given?: string): void {
    const { place, spec, taskId } = unit;
    if (place === undefined) return;
    const cause =
      given ??
      describeKillCause(unit, (unit.index !== undefined && this.#table.run(splitMemberId(unit.id).runId)) || unit);
    host.kill({ taskId, agentId: place.agentId, graceSeconds: spec.run.taskKillGracePeriodSeconds, cause });
  }
}
