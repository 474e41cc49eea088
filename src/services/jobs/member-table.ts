/** Stores the members and outcomes of all arrays and gangs, and deletes the outcomes of finished runs when they expire. */
import type { Instant } from '../../base/clock.js';
import { getOrInsert } from '../../base/get-or-insert.js';
import type { OutcomePage } from '../core/protocol/job-archive.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import type { JobRecord } from '../core/protocol/job-protocol.js';
import { outcomePageId } from '../core/protocol/job-protocol.js';
import type { Run } from '../records/jobs.js';
import { splitMemberId } from '../records/run-id.js';
import { RETENTION_MS } from './history.js';
import { MemberLimit } from './member-limit.js';
import { MemberSet } from './member-set.js';
import { isGang } from './run.js';

/** The number of ended indexes that move into pages together. Rewriting a page for each would cost far more than its record. */
const COMPACTION_BATCH = 100;
/** The size of the pages of all finished runs above which the oldest expire early. It is enough for a million outcomes. */
const MAX_RETAINED_CHARS = 32 * 1024 * 1024;
/** How long TASK_RUNNING may remain unstored. A task that exits within this time saves a write. */
const RUNNING_WRITE_DELAY_MS = 1_000;

export class MemberTable {
  readonly limit = new MemberLimit();
  readonly #sets = new Map<string, MemberSet>();
  /** The finished runs whose outcomes are kept, by id, oldest first. */
  readonly #retained = new Map<string, { readonly expiresAt: number; readonly chars: number }>();
  #retainedChars = 0;
  /** The running members whose record still says `starting`, by id, oldest first. `dueMs` is monotonic. */
  readonly #unstored = new Map<string, { readonly member: Run; readonly dueMs: number }>();

  /** When `runTimers` has work, in monotonic ms. */
  nextDeadlineMs({ monotonicMs, unixMs }: Instant, postponedMs: number): number | undefined {
    const [unstored] = this.#unstored.values();
    const [retained] = this.#retained.values();
    return unstored?.dueMs ?? (retained && monotonicMs + Math.max(postponedMs, retained.expiresAt - unixMs));
  }

  /** `runs` has the active and finished arrays and gangs, by id. */
  load(records: readonly JobRecord[], runs: ReadonlyMap<string, Run>, host: JobSchedulerContext): void {
    for (const record of records) {
      if (record.kind === 'member') {
        const run = runs.get(splitMemberId(record.member.id).runId);
        if (run === undefined) host.remove({ kind: 'member', id: record.member.id });
        else this.#add(this.of(run), { ...record.member, spec: run.spec });
      } else if (record.kind === 'outcomes') {
        // The stored history omits its oldest runs if it is too large.
        const run = runs.get(record.page.runId);
        if (run === undefined) host.remove({ kind: 'outcomes', id: outcomePageId(record.page) });
        else this.of(run).loadPage(record.page);
      }
    }
    const finished = [...runs.values()].filter(({ endedAt }) => endedAt !== undefined);
    for (const run of finished.sort((a, b) => (a.endedAt ?? 0) - (b.endedAt ?? 0))) this.close(run, host);
  }

  find(runId: string): MemberSet | undefined {
    return this.#sets.get(runId);
  }

  /** Returns the members of an active array or gang. */
  of(run: Run): MemberSet {
    return getOrInsert(this.#sets, run.id, () => new MemberSet(run));
  }

  put(run: Run, member: Run, host: JobSchedulerContext): void {
    const set = this.of(run);
    const before = set.live.get(member.index ?? 0);
    this.#add(set, member);
    // The stored `isSeen` already prevents a second start, and reconciliation restores the state after a takeover.
    if (before?.state === 'starting' && before.isSeen === true && member.state === 'running')
      this.#unstored.set(member.id, { member, dueMs: host.now.monotonicMs + RUNNING_WRITE_DELAY_MS });
    else this.#store(member, host);
    // A paused array may never complete a batch, and its ended members would keep it paused.
    if (set.ended.size >= COMPACTION_BATCH || (set.ended.size >= set.counts.active && this.limit.isPaused(run)))
      this.compactArray(run, host);
  }

  /** Moves an array's ended indexes into pages. A gang needs the records of its ended members until all have ended. */
  compactArray(run: Run, host: JobSchedulerContext): void {
    if (!isGang(run)) this.#compact(this.of(run), host);
  }

  /** Retains the outcomes of a run that has finished. */
  close({ endedAt = 0, id }: Run, host: JobSchedulerContext): void {
    const set = this.#sets.get(id);
    if (set === undefined) return;
    this.#compact(set, host);
    const chars = [...set.pages.values()].reduce((sum, { text }) => sum + text.length, 0);
    this.#retained.set(id, { expiresAt: endedAt + RETENTION_MS, chars });
    this.#retainedChars += chars;
  }

  /** Stores the outcomes of a run that returns from the archive. */
  restore(run: Run, pages: Iterable<OutcomePage>, host: JobSchedulerContext): void {
    for (const page of pages) {
      this.of(run).loadPage(page);
      host.put({ kind: 'outcomes', page });
    }
    this.close(run, host);
  }

  /**
   * Performs the delayed writes that are due, and deletes expired outcomes. Expiry by age is suspended while
   * `postponedMs` is positive.
   */
  runTimers(host: JobSchedulerContext, postponedMs: number): void {
    for (const { dueMs, member } of this.#unstored.values()) {
      if (dueMs > host.now.monotonicMs) break;
      this.#store(member, host);
    }
    for (const [runId, { expiresAt }] of this.#retained) {
      if ((postponedMs > 0 || expiresAt > host.now.unixMs) && this.#retainedChars <= MAX_RETAINED_CHARS) return;
      this.delete(runId, host);
    }
  }

  /** Deletes all members and outcomes of a run. */
  delete(runId: string, host: JobSchedulerContext): void {
    const set = this.#sets.get(runId);
    if (set === undefined) return;
    this.#removeRecords(set, [...set.live.values(), ...set.ended.values()], host);
    for (const page of set.pages.values()) host.remove({ kind: 'outcomes', id: outcomePageId(page) });
    this.#retainedChars -= this.#retained.get(runId)?.chars ?? 0;
    this.#retained.delete(runId);
    this.#sets.delete(runId);
  }

  #add(set: MemberSet, member: Run): void {
    if (!set.live.has(member.index ?? 0)) this.limit.count(set.run, 1);
    set.put(member);
  }

  #store({ spec: _, ...member }: Run, host: JobSchedulerContext): void {
    this.#unstored.delete(member.id);
    host.put({ kind: 'member', member });
  }

  #compact(set: MemberSet, host: JobSchedulerContext): void {
    this.#removeRecords(set, [...set.ended.values()], host);
    for (const page of set.compact()) host.put({ kind: 'outcomes', page });
  }

  #removeRecords(set: MemberSet, members: readonly Run[], host: JobSchedulerContext): void {
    for (const { id } of members) {
      this.#unstored.delete(id);
      host.remove({ kind: 'member', id });
    }
    this.limit.count(set.run, -members.length);
  }
}
