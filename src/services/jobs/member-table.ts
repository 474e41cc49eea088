/** Stores the members and outcomes of all arrays and gangs, and deletes the outcomes of finished runs when they expire. */
import type { JobSchedulerContext } from '../core/job-hooks.js';
import { memberIndexesOf } from './array-indexes.js';
import { MemberSet } from './member-set.js';
import { outcomePageId } from './outcome-pages.js';
import type { JobRecord, Run } from './protocol.js';
import { isGang } from './run.js';
import { splitMemberId } from './run-id.js';

/** The number of ended indexes that move into pages together. Rewriting a page for each would cost far more than its record. */
const COMPACTION_BATCH = 100;
const RETENTION_MS = 7 * 24 * 3_600_000;
/** The size of the pages of all finished runs above which the oldest expire early. It is enough for a million outcomes. */
const MAX_RETAINED_CHARS = 32 * 1024 * 1024;
/** The number of member records at which arrays start no further indexes. The store keeps 20,000 keys free for running work. */
const MAX_RECORDS = 15_000;
const RESUME_AT_RECORDS = 14_000;

export class MemberTable {
  readonly #sets = new Map<string, MemberSet>();
  /** The finished runs whose outcomes are kept, by id, oldest first. */
  readonly #retained = new Map<string, { readonly expiresAt: number; readonly chars: number }>();
  #retainedChars = 0;
  #records = 0;
  #isFull = false;

  /** True while arrays must not create members. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** When the oldest outcomes expire, in Unix ms. */
  get nextExpiryAt(): number | undefined {
    return this.#retained.values().next().value?.expiresAt;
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
  of({ id, spec }: Run): MemberSet {
    const set = this.#sets.get(id) ?? new MemberSet(id, memberIndexesOf(spec.run));
    this.#sets.set(id, set);
    return set;
  }

  put(run: Run, member: Run, host: JobSchedulerContext): void {
    const set = this.of(run);
    const { spec: _, ...stored } = member;
    this.#add(set, member);
    host.put({ kind: 'member', member: stored });
    if (set.ended.size >= (this.#isFull ? 1 : COMPACTION_BATCH)) this.compactArray(run, host);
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

  expire(host: JobSchedulerContext): void {
    for (const [runId, { expiresAt }] of this.#retained) {
      if (expiresAt > host.now.unixMs && this.#retainedChars <= MAX_RETAINED_CHARS) return;
      this.delete(runId, host);
    }
  }

  /** Deletes all members and outcomes of a run. */
  delete(runId: string, host: JobSchedulerContext): void {
    const set = this.#sets.get(runId);
    if (set === undefined) return;
    this.#removeRecords([...set.live.values(), ...set.ended.values()], host);
    for (const page of set.pages.values()) host.remove({ kind: 'outcomes', id: outcomePageId(page) });
    this.#retainedChars -= this.#retained.get(runId)?.chars ?? 0;
    this.#retained.delete(runId);
    this.#sets.delete(runId);
  }

  #add(set: MemberSet, member: Run): void {
    if (!set.live.has(member.index ?? 0) && ++this.#records >= MAX_RECORDS) this.#isFull = true;
    set.put(member);
  }

  #compact(set: MemberSet, host: JobSchedulerContext): void {
    this.#removeRecords([...set.ended.values()], host);
    for (const page of set.compact()) host.put({ kind: 'outcomes', page });
  }

  #removeRecords(members: readonly Run[], host: JobSchedulerContext): void {
    for (const { id } of members) host.remove({ kind: 'member', id });
    this.#records -= members.length;
    if (this.#records <= RESUME_AT_RECORDS) this.#isFull = false;
  }
}
