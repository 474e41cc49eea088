/** In-memory state of jobs and runs. Every record change goes through this class, which also stores it. */

import { addToCount, deleteFromGroup } from '../../base/group-by.js';
import { secretsNamedBy } from '../core/model/secret-catalog.js';
import type { FinishedJob } from '../core/protocol/job-archive.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import type { JobRecord, JobsView } from '../core/protocol/job-protocol.js';
import type { Job, Run, RunMember } from '../records/jobs.js';
import { isRunFinished } from '../records/jobs.js';
import { jobIdFromRunId, splitMemberId } from '../records/run-id.js';
import { recordDeletedJob, recordEvictedRun } from './deleted-names.js';
import { addToHistory, removeFromHistory } from './history.js';
import { JobArchive, type JobArchiveOptions } from './job-archive.js';
import { Leases } from './leases.js';
import type { MemberSet } from './member-set.js';
import { MemberTable } from './member-table.js';
import { RunQueue } from './run-queue.js';
import { withMemberCounts } from './stopped-indexes.js';

const NONE: ReadonlyMap<string, Run> = new Map();
const NO_MEMBERS: ReadonlyMap<number, Run> = new Map();

export class JobTable implements JobsView {
  readonly stalls = new Map<string, string>();
  readonly jobs = new Map<string, Job>();
  readonly archive: JobArchive;
  readonly queue = new RunQueue();
  readonly members = new MemberTable();
  readonly jobLeases = new Leases();
  /** Active runs by job id, in start order. */
  readonly #live = new Map<string, Map<string, Run>>();
  readonly #ended = new Map<string, readonly Run[]>();
  #endedCount = 0;
  readonly #jobOfRun = new Map<string, string>();
  readonly #waitingByRole = new Map<string, number>();
  /** The highest `serial` of the jobs that this table has held. */
  lastSerial = 0;
  /** Called in the step that stores the end of a run. */
  onRunEnded: ((run: Run, host: JobSchedulerContext) => void) | undefined;

  constructor(archive?: JobArchiveOptions) {
    this.archive = new JobArchive(archive);
  }

  /** The number of finished runs outside the archive. */
  get endedCount(): number {
    return this.#endedCount;
  }

  load(records: readonly JobRecord[], host: JobSchedulerContext): void {
    for (const record of records) {
      if (record.kind === 'job') this.#setJob(record.job, host);
      else if (record.kind === 'runs') this.#setHistory(record.jobId, record.runs);
      else if (record.kind === 'run') this.#addActive(record.run);
    }
    // Remove active records of runs that are already in the history, left by a partly stored multi-write step.
    for (const run of [...this.live()])
      if (this.#hasEnded(run)) {
        this.#removeActive(run);
        host.remove({ kind: 'run', jobId: run.jobId, id: run.id });
      }
    const withMembers = [...this.live(), ...[...this.#ended.values()].flat()].filter(
      (run) => run.members !== undefined,
    );
    this.members.load(records, new Map(withMembers.map((run) => [run.id, run])), host);
    for (const run of withMembers) if (!isRunFinished(run)) this.#addActive(this.#withCounts(run));
  }

  findJob(jobId: string): Job | undefined {
    return this.jobs.get(jobId) ?? this.archive.read(jobId)?.job;
  }

  runsOf(jobId: string): readonly Run[] {
    return [...[...this.liveOf(jobId).values()].reverse(), ...this.#historyOf(jobId)];
  }

  findRun(runId: string): Run | undefined {
    return this.run(runId) ?? this.#historyOf(jobIdFromRunId(runId)).find(({ id }) => id === runId);
  }

  membersOf(runId: string, fromIndex?: number): Iterable<RunMember> {
    return this.findMembers(runId)?.list(fromIndex) ?? [];
  }

  findMembers(runId: string): MemberSet | undefined {
    return this.members.find(runId) ?? this.#readArchived(jobIdFromRunId(runId))?.members.get(runId);
  }

  #historyOf(jobId: string): readonly Run[] {
    return this.#ended.get(jobId) ?? this.#readArchived(jobId)?.runs ?? [];
  }

  #readArchived(jobId: string) {
    return this.jobs.has(jobId) ? undefined : this.archive.read(jobId);
  }

  /** Returns everything that the archive stores of a job without active runs. */
  recordsOf(job: Job): FinishedJob {
    const runs = this.runsOf(job.spec.id);
    return { job, runs, pages: runs.flatMap(({ id }) => [...(this.members.find(id)?.pages.values() ?? [])]) };
  }

  /** Moves a job from the archive back into the table, if it is archived. */
  restore(jobId: string, host: JobSchedulerContext): void {
    const archived = this.#readArchived(jobId);
    if (archived === undefined) return;
    const { job, members, runs } = archived;
    host.countRole(job.spec.run.role, 1);
    this.putJob(job, host);
    this.#putHistory(jobId, runs, host);
    for (const set of members.values()) this.members.restore(set.run, set.pages.values(), host);
    this.archive.remove(jobId, host);
  }

  activeMembersOf(runId: string): ReadonlyMap<number, Run> {
    return this.members.find(runId)?.live ?? NO_MEMBERS;
  }

  liveOf(jobId: string): ReadonlyMap<string, Run> {
    return this.#live.get(jobId) ?? NONE;
  }

  /** The number of waiting runs in each role that has any. */
  get waitingByRole(): ReadonlyMap<string, number> {
    return this.#waitingByRole;
  }

  *live(): Iterable<Run> {
    for (const runs of this.#live.values()) yield* runs.values();
  }

  hasRun(run: { readonly id: string; readonly spec: { readonly id: string } }): boolean {
    return this.run(run.id) !== undefined || this.#hasEnded({ id: run.id, jobId: run.spec.id });
  }

  #hasEnded({ id, jobId }: Pick<Run, 'id' | 'jobId'>): boolean {
    return this.#ended.get(jobId)?.some((run) => run.id === id) === true;
  }

  /** Returns the active run with this id. */
  run(runId: string): Run | undefined {
    return this.liveOf(this.#jobOfRun.get(runId) ?? '').get(runId);
  }

  /** Returns the active run or live member with this id. */
  unit(id: string): Run | undefined {
    const { index, runId } = splitMemberId(id);
    return index === undefined ? this.run(id) : this.activeMembersOf(runId).get(index);
  }

  putJob(job: Job, host: JobSchedulerContext): void {
    const isNewVersion = this.jobs.get(job.spec.id)?.version !== job.version;
    this.#setJob(job, host);
    host.put({ kind: 'job', job });
    if (isNewVersion) publishJobChange(job, host);
  }

  /** Stores a run. A finished run moves into the history in the same write. */
  putRun(run: Run, host: JobSchedulerContext): void {
    const { id, jobId } = run;
    if (!isRunFinished(run)) {
      this.#addActive(run);
      host.put({ kind: 'run', run });
    } else {
      this.members.close(run, host);
      const totals = { jobs: this.jobs.size, runs: this.#endedCount };
      this.#putHistory(jobId, addToHistory(this.#ended.get(jobId) ?? [], run, totals), host);
      if (this.run(id) !== undefined) host.remove({ kind: 'run', jobId, id });
      this.#removeActive(run);
    }
    publishRunChange(run, host);
    if (isRunFinished(run)) this.onRunEnded?.(run, host);
  }

  /**
   * Stores a member, and returns its run with the new counts. The run's record is not written, because it has the whole
   * definition. A takeover counts the members again.
   */
  putMember(run: Run, member: Run, host: JobSchedulerContext): Run {
    const before = this.unit(member.id)?.state ?? 'waiting';
    this.members.put(run, member, host);
    const counted = this.#withCounts(run);
    this.#addActive(counted);
    if (member.state !== before) publishRunChange(run, host, member.index);
    return counted;
  }

  /** Deletes the members of a gang's ended attempt, and returns the run with the new counts. */
  clearMembers(run: Run, host: JobSchedulerContext): Run {
    this.members.delete(run.id, host);
    return this.#withCounts(run);
  }

  #withCounts(run: Run): Run {
    return withMemberCounts(run, this.members.of(run));
  }

  /** Updates a finished run with information from a late status update. */
  correct(taskId: string, jobId: string, change: (run: Run) => Run, host: JobSchedulerContext): void {
    const runs = this.#ended.get(jobId) ?? [];
    const at = runs.findIndex((run) => run.taskId === taskId);
    const before = runs[at];
    const after = before && change(before);
    if (after !== undefined && after !== before) this.#putHistory(jobId, runs.with(at, after), host);
  }

  /** Deletes finished runs that never started. */
  retract(jobId: string, runs: ReadonlySet<Run>, host: JobSchedulerContext): void {
    if (runs.size > 0) this.#putHistory(jobId, removeFromHistory(this.#ended.get(jobId) ?? [], runs), host);
  }

  remove(jobId: string, host: JobSchedulerContext, hasLeaseExpired?: true): void {
    for (const run of this.runsOf(jobId)) {
      for (const index of this.activeMembersOf(run.id).keys())
        publishRunChange({ ...run, state: 'stopped' }, host, index);
      this.members.delete(run.id, host);
    }
    for (const run of [...this.liveOf(jobId).values()]) {
      this.#removeActive(run);
      host.remove({ kind: 'run', jobId, id: run.id });
      publishRunChange({ ...run, state: 'stopped' }, host);
    }
    this.#endedCount -= this.#ended.get(jobId)?.length ?? 0;
    if (this.#ended.delete(jobId)) host.remove({ kind: 'runs', id: jobId });
    const job = this.jobs.get(jobId);
    if (job !== undefined) {
      publishJobChange(job, host);
      recordDeletedJob(job, host, hasLeaseExpired);
    }
    this.jobs.delete(jobId);
    this.jobLeases.track(jobId, undefined, host);
    host.remove({ kind: 'job', id: jobId });
  }

  #setJob(job: Job, host: JobSchedulerContext): void {
    if (secretsNamedBy(job.spec.run).length > 0) host.watchSecrets();
    this.lastSerial = Math.max(this.lastSerial, job.serial ?? 0);
    this.jobs.set(job.spec.id, job);
    this.jobLeases.track(job.spec.id, job.leaseSeconds, host);
  }

  #putHistory(jobId: string, runs: readonly Run[], host: JobSchedulerContext): void {
    const retained = new Set(runs.map(({ id }) => id));
    for (const run of this.#ended.get(jobId) ?? []) {
      if (retained.has(run.id)) continue;
      if (run.members !== undefined) this.members.delete(run.id, host);
      recordEvictedRun(run, this.liveOf(jobId).keys(), host);
    }
    this.#setHistory(jobId, runs);
    host.put({ kind: 'runs', jobId, runs });
  }

  #setHistory(jobId: string, runs: readonly Run[]): void {
    this.#endedCount += runs.length - (this.#ended.get(jobId)?.length ?? 0);
    this.#ended.set(jobId, runs);
  }

  #countWaiting(run: Run | undefined, change: 1 | -1): void {
    if (run?.state !== 'waiting') return;
    const { role } = run.spec.run;
    addToCount(this.#waitingByRole, role, change);
  }

  #addActive(run: Run): void {
    this.#countWaiting(this.run(run.id), -1);
    this.#countWaiting(run, 1);
    const runs = this.#live.get(run.jobId) ?? new Map<string, Run>();
    this.#live.set(run.jobId, runs.set(run.id, run));
    this.#jobOfRun.set(run.id, run.jobId);
  }

  #removeActive({ id, jobId }: Run): void {
    this.#countWaiting(this.run(id), -1);
    deleteFromGroup(this.#live, jobId, id);
    this.#jobOfRun.delete(id);
  }
}

/** Announces that a job has a new version or was deleted. */
function publishJobChange({ spec }: Job, host: JobSchedulerContext): void {
  const body = { jobId: spec.id };
  const event = { isExtension: true, type: 'job_changed_event', at: host.now.unixMs, body, subjects: [spec.run] };
  host.push({ type: 'afterPersist', kind: 'publish', event });
}

/** `index` names the member that has changed, if one has. */
function publishRunChange({ id, jobId, spec, state }: Run, host: JobSchedulerContext, index?: number): void {
  const body = { jobId, runId: id, state, index };
  const event = { isExtension: true, type: 'run_changed_event', at: host.now.unixMs, body, subjects: [spec.run] };
  host.push({ type: 'afterPersist', kind: 'publish', event });
}
