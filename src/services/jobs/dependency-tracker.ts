/**
 * Reacts to the end of a run: starts the jobs that depend on its job, and releases or skips the runs that wait for it.
 * All of that happens in the step that stores the end, so a crash neither loses nor repeats it. Pure.
 */
import { deleteFromGroup } from '../../base/group-by.js';
import type { Random } from '../../base/random.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import { isRunBlocked, type Job, type Run } from '../records/jobs.js';
import { manualRunId } from '../records/run-id.js';
import { type JobSpec, MAX_PARENTS } from '../spec/job-spec.js';
import type { JobTable } from './job-table.js';
import { newRun } from './run.js';
import { applyParentOutcome, findNewestRun } from './run-conditions.js';
import type { RunTracker } from './run-tracker.js';

type IdsByParent = Map<string, Set<string>>;

export class DependencyTracker {
  readonly #childJobs: IdsByParent = new Map();
  readonly #blockedRuns: IdsByParent = new Map();
  /** The runs that have ended in this step. */
  #ended: Run[] = [];

  constructor(
    private readonly table: JobTable,
    private readonly runs: RunTracker,
    private readonly random: Random,
  ) {}

  /** Builds the indexes from the loaded table. */
  load(): void {
    for (const { spec } of this.table.jobs.values()) this.jobChanged(spec.id, undefined, spec);
    for (const run of this.table.live()) this.runCreated(run);
  }

  childrenOf(jobId: string): readonly string[] {
    return [...(this.#childJobs.get(jobId) ?? [])];
  }

  jobChanged(id: string, before: JobSpec | undefined, after: JobSpec | undefined): void {
    for (const parent of before?.dependencies ?? []) deleteFromGroup(this.#childJobs, parent, id);
    for (const parent of after?.dependencies ?? []) link(this.#childJobs, parent, id);
  }

  runCreated({ blockedBy = [], id }: Run): void {
    for (const { runId } of blockedBy) link(this.#blockedRuns, runId, id);
  }

  runEnded(run: Run): void {
    this.#ended.push(run);
  }

  /** Handles the runs that have ended. Must be called at the end of every step. */
  flush(host: JobSchedulerContext): void {
    // The loop also visits the runs that it skips, so a chain of any length needs no recursion.
    for (const run of this.#ended) {
      for (const { runId } of run.blockedBy ?? []) deleteFromGroup(this.#blockedRuns, runId, run.id);
      // Children come first, because a released run of the same job would become its newest run.
      if (run.blockedBy === undefined) this.#updateChildJobs(run, host);
      this.#updateBlockedRuns(run, host);
    }
    this.#ended = [];
  }

  #updateBlockedRuns(parent: Run, host: JobSchedulerContext): void {
    for (const id of this.#blockedRuns.get(parent.id) ?? []) {
      const run = this.table.run(id);
      if (run !== undefined) this.runs.put(applyParentOutcome(run, parent, host.now.unixMs), host);
    }
    this.#blockedRuns.delete(parent.id);
  }

  #updateChildJobs({ id, jobId, state }: Run, host: JobSchedulerContext): void {
    if (!this.#childJobs.has(jobId) || this.#newestRunOf(jobId, host)?.id !== id) return;
    for (const childId of this.childrenOf(jobId)) {
      const child = this.table.jobs.get(childId);
      if (child === undefined || child.spec.suspended) continue;
      const others = (child.succeededParents ?? []).filter((parent) => parent !== jobId);
      const succeeded = state === 'succeeded' ? [...others, jobId] : others;
      const isDue =
        succeeded.length === child.spec.dependencies?.length &&
        others.every((parent) => this.#newestRunOf(parent, host)?.state === 'succeeded');
      if (isDue) this.#startChild(child, host);
      const succeededParents = isDue ? [] : succeeded;
      if (succeededParents.length !== (child.succeededParents?.length ?? 0))
        this.table.putJob({ ...child, succeededParents }, host);
    }
  }

  /** A run that was never released does not count. Otherwise the next run of a busy job would hide each of its successes. */
  #newestRunOf(jobId: string, { now }: JobSchedulerContext): Run | undefined {
    return findNewestRun(
      this.table.runsOf(jobId).filter(({ blockedBy }) => blockedBy === undefined),
      now.unixMs,
    );
  }

  /** Creates a run that waits for the job's active runs, unless such a run is already waiting. */
  #startChild({ account, accountEpoch, author, imageDigests, spec }: Job, host: JobSchedulerContext): void {
    const live = [...this.table.liveOf(spec.id).values()];
    if (live.some((run) => run.isTriggered && isRunBlocked(run))) return;
    const blockedBy = live
      .filter((run) => !isRunBlocked(run))
      .slice(-MAX_PARENTS)
      .map(({ id, jobId }) => ({ jobId, runId: id, on: 'any' as const }));
    const dueAt = host.now.unixMs;
    const startBy = dueAt + spec.run.maxLaunchDelaySeconds * 1000;
    const run: Run = {
      ...newRun({ id: manualRunId(spec.id, dueAt, this.random), spec, imageDigests, account, dueAt, startBy }),
      ...(accountEpoch !== undefined && { accountEpoch }),
      ...(author !== undefined && { author }),
      isTriggered: true,
      ...(blockedBy.length > 0 && { blockedBy, startBy: undefined }),
    };
    this.runCreated(run);
    this.runs.put(run, host);
  }
}

function link(index: IdsByParent, parent: string, id: string): void {
  index.set(parent, (index.get(parent) ?? new Set<string>()).add(id));
}
