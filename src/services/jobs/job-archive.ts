/**
 * Holds unnamed jobs, compressed, from a day after their last run. Only lookups by id and explicit listings see them, so
 * they appear in no list, hold no secret, image or role, and count towards no limit of other work. Pure.
 */

import type { Instant } from '../../base/clock.js';
import { type Teams, teamOf } from '../../security/rules/teams.js';
import { labelOfJob } from '../../wire/job-label.js';
import type { ArchivedJob, FinishedJob, JobArchiveView } from '../core/protocol/job-archive.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import type { Job, Run } from '../records/jobs.js';
import { hostUsersOf } from '../spec/app-traits.js';
import { MAX_TOTAL_RUNS, RETENTION_MS } from './history.js';
import { MemberSet } from './member-set.js';

export interface JobArchiveOptions {
  compress(finished: FinishedJob): Uint8Array;
  decompress(data: Uint8Array): FinishedJob;
  /** Returns how much of the store the archive may use now. */
  maxBytes(): number;
}

interface OpenedJob extends FinishedJob {
  /** The outcomes of arrays and gangs, by run id. */
  readonly members: ReadonlyMap<string, MemberSet>;
}

/** Estimated size of an entry's key and of its fields other than `data`. */
const ENTRY_BYTES = 200;
const EVICTIONS_PER_STEP = 100;
/** The ids that the scheduler generates for unnamed jobs, also within a project. */
const GENERATED_ID = /(^|\.)run-[0-9a-f]{12}$/;

export class JobArchive implements JobArchiveView {
  entries = new Map<string, ArchivedJob>();
  misses = 0;
  readonly #options: JobArchiveOptions | undefined;
  #runCount = 0;
  #bytes = 0;
  #oldest: ArchivedJob | undefined;
  /** The entry that was read last. A request reads the same job several times. */
  #opened: OpenedJob | undefined;
  /** The changes of this term that the stored entries may not reflect. Undefined once those are loaded. */
  #beforeLoad: { readonly added: Set<string>; readonly purges: ((entry: ArchivedJob) => boolean)[] } | undefined = {
    added: new Set(),
    purges: [],
  };

  /** Without `options`, nothing is archived. */
  constructor(options?: JobArchiveOptions) {
    this.#options = options;
  }

  get isLoaded(): boolean {
    return this.#beforeLoad === undefined;
  }

  /** Adds the stored entries. Deletes those whose id a job of `current` has taken since the takeover. */
  load(stored: readonly ArchivedJob[], current: ReadonlyMap<string, Job>, host: JobSchedulerContext): void {
    const { added = new Set(), purges = [] } = this.#beforeLoad ?? {};
    this.#beforeLoad = undefined;
    const all = [...this.entries.values()];
    for (const entry of stored) {
      if (added.has(entry.id)) continue;
      if (current.has(entry.id) || purges.some((matches) => matches(entry))) removeRecord(entry, host);
      else {
        all.push(entry);
        this.#count(entry, 1);
      }
    }
    this.entries = new Map(all.sort((a, b) => a.endedAt - b.endedAt).map((entry) => [entry.id, entry]));
    this.#recordTeams(host);
  }

  add(finished: FinishedJob, host: JobSchedulerContext): void {
    if (this.#options === undefined) return;
    const { job, runs } = finished;
    const { spec, submission } = job;
    const entry = {
      id: spec.id,
      role: spec.run.role,
      teamUser: teamUserOf(host.teams, spec.run.role),
      users: hostUsersOf(spec.run),
      label: submission && labelOfJob(spec),
      account: submission?.account,
      accountEpoch: submission?.accountEpoch,
      endedAt: lastActivityOf(job, runs),
      runCount: runs.length,
      data: this.#options.compress(finished),
    };
    this.#beforeLoad?.added.add(entry.id);
    this.entries.set(entry.id, entry);
    this.#count(entry, 1);
    this.#oldest ??= entry;
    host.put({ kind: 'archived-job', entry });
  }

  read(id: string): OpenedJob | undefined {
    const entry = this.entries.get(id);
    if (entry === undefined || this.#options === undefined) {
      if (!this.isLoaded && GENERATED_ID.test(id)) this.misses++;
      return undefined;
    }
    if (this.#opened?.job.spec.id !== id) this.#opened = withMembers(this.#options.decompress(entry.data));
    return this.#opened;
  }

  remove(id: string, host: JobSchedulerContext): void {
    const entry = this.entries.get(id);
    if (entry === undefined) return;
    this.entries.delete(id);
    this.#count(entry, -1);
    this.#opened = undefined;
    if (entry === this.#oldest) [this.#oldest] = this.entries.values();
    removeRecord(entry, host);
  }

  /** Deletes the matching entries, including those that are not loaded yet. */
  purge(matches: (entry: ArchivedJob) => boolean, host: JobSchedulerContext): void {
    this.#beforeLoad?.purges.push(matches);
    for (const entry of [...this.entries.values()].filter(matches)) this.remove(entry.id, host);
  }

  /** Deletes the entries of teams that no longer exist, even if no scheduler has seen the deletion. */
  teamsChanged(before: Teams, host: JobSchedulerContext): void {
    const { teams } = host;
    this.purge(({ role, teamUser = teamUserOf(before, role) }) => {
      return teamUser !== undefined && teamUser !== teamUserOf(teams, role);
    }, host);
    this.#recordTeams(host);
  }

  /** Assigns the entries that are older than the team of their role to that team. */
  #recordTeams(host: JobSchedulerContext): void {
    for (const before of this.entries.values()) {
      const teamUser = before.teamUser ?? teamUserOf(host.teams, before.role);
      if (teamUser === before.teamUser) continue;
      const entry = { ...before, teamUser };
      this.entries.set(entry.id, entry);
      host.put({ kind: 'archived-job', entry });
    }
    [this.#oldest] = this.entries.values();
  }

  /**
   * Deletes the oldest entries that have expired or exceed a limit. `otherRuns` is the number of finished runs outside the
   * archive. Expiry by age is suspended while `postponedMs` is positive.
   */
  evict(host: JobSchedulerContext, otherRuns: number, postponedMs: number): void {
    for (let i = 0; i < EVICTIONS_PER_STEP; i++) {
      if (this.#oldest === undefined || this.#msUntilEviction(this.#oldest, host.now, otherRuns, postponedMs) > 0)
        return;
      this.remove(this.#oldest.id, host);
    }
  }

  /** When `evict` has work, in monotonic ms. */
  nextDeadlineMs(now: Instant, otherRuns: number, postponedMs: number): number | undefined {
    return this.#oldest && now.monotonicMs + this.#msUntilEviction(this.#oldest, now, otherRuns, postponedMs);
  }

  #msUntilEviction({ endedAt }: ArchivedJob, now: Instant, otherRuns: number, postponedMs: number): number {
    const isFull = this.#runCount + otherRuns > MAX_TOTAL_RUNS || this.#bytes > (this.#options?.maxBytes() ?? 0);
    return isFull ? 0 : Math.max(postponedMs, endedAt + RETENTION_MS - now.unixMs);
  }

  #count({ data, runCount }: ArchivedJob, sign: 1 | -1): void {
    // A job without runs still takes a key of the store.
    this.#runCount += sign * Math.max(1, runCount);
    this.#bytes += sign * (ENTRY_BYTES + data.length);
  }
}

/** Returns when the job was last changed or its last run ended, whichever is later, in Unix ms. */
export function lastActivityOf({ version }: Job, runs: readonly Run[]): number {
  return Math.max(Date.parse(version), ...runs.map(({ endedAt = 0 }) => endedAt));
}

function teamUserOf(teams: Teams, role: string): string | undefined {
  const team = teamOf(teams, role);
  return team && (team.policy.host_user ?? '');
}

function removeRecord({ data, id }: ArchivedJob, host: JobSchedulerContext): void {
  host.remove({ kind: 'archived-job', id, dataBytes: data.length });
}

function withMembers(finished: FinishedJob): OpenedJob {
  const members = new Map<string, MemberSet>();
  for (const run of finished.runs) {
    const pages = finished.pages.filter(({ runId }) => runId === run.id);
    if (pages.length === 0) continue;
    const set = new MemberSet(run);
    for (const page of pages) set.loadPage(page);
    members.set(run.id, set);
  }
  return { ...finished, members };
}
