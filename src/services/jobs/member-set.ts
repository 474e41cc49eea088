/**
 * The members of one array or gang. Each is live, has ended, or has no record yet. An ended member keeps its record
 * until its outcome moves into a page.
 *
 * Invariant: the indexes of an array that have no record or outcome are exactly those from position `created` on.
 */
import { groupBy } from '../../base/group-by.js';
import type { OutcomePage } from '../core/protocol/job-archive.js';
import { isRunFinished, type MemberCounts, type Run, type RunMember } from '../records/jobs.js';
import { type ArrayIndexes, memberIndexesOf } from '../spec/array-indexes.js';
import { decodeOutcomePage, encodeOutcomePage, OUTCOMES_PER_PAGE, outcomeOf, toRunMember } from './outcome-pages.js';

export class MemberSet {
  /** The run when the set was created. Only its id, owner and indexes are current. */
  readonly run: Run;
  /** Only `maxActive` ever changes. */
  indexes: ArrayIndexes;
  /** The members that have not ended, by index. */
  readonly live = new Map<number, Run>();
  /** The live members that have no task, by index. */
  readonly waiting = new Map<number, Run>();
  /** The waiting members with a backoff, which may have expired, by index. */
  readonly delayed = new Map<number, Run>();
  /** The indexes of the members between ACCEPT and TASK_RUNNING. */
  readonly starting = new Set<number>();
  /** The ended members that are in no page yet, by index. */
  readonly ended = new Map<number, Run>();
  readonly pages = new Map<number, OutcomePage>();
  readonly #outcomes = { succeeded: 0, failed: 0, stopped: 0 };

  constructor(run: Run) {
    this.run = run;
    this.indexes = memberIndexesOf(run.spec.run);
  }

  /** The number of members that are live or have ended. */
  get created(): number {
    const { failed, stopped, succeeded } = this.#outcomes;
    return this.live.size + succeeded + failed + stopped;
  }

  get counts(): MemberCounts {
    const total = this.indexes.count;
    const waiting = total - this.created + this.waiting.size;
    return { total, waiting, active: this.live.size - this.waiting.size, ...this.#outcomes };
  }

  put(member: Run): void {
    const { index = 0, state } = member;
    if (state === 'waiting') this.waiting.set(index, member);
    else this.waiting.delete(index);
    if (member.notBefore === undefined) this.delayed.delete(index);
    else this.delayed.set(index, member);
    if (state === 'starting') this.starting.add(index);
    else this.starting.delete(index);
    if (isRunFinished(member)) {
      this.live.delete(index);
      this.ended.set(index, member);
      this.#outcomes[outcomeOf(state)]++;
    } else this.live.set(index, member);
  }

  loadPage(page: OutcomePage): void {
    this.pages.set(page.number, page);
    for (const outcome of ['succeeded', 'failed', 'stopped'] as const) this.#outcomes[outcome] += page.counts[outcome];
  }

  /** Moves the ended members into pages, and returns the pages that changed. */
  compact(): readonly OutcomePage[] {
    const changed = Array.from(this.#groupByPage([...this.ended.values()]), ([number, members]) =>
      encodeOutcomePage(this.run.id, number, this.#readPage(number, members)),
    );
    for (const page of changed) this.pages.set(page.number, page);
    this.ended.clear();
    return changed;
  }

  /** Yields the live and ended members in ascending order, decoding one page at a time. */
  *list(fromIndex = 0): Generator<RunMember, void> {
    const unpaged = this.#groupByPage([...this.live.values(), ...this.ended.values()]);
    for (let number = this.#pageOf(fromIndex); number * OUTCOMES_PER_PAGE < this.created; number++)
      yield* this.#readPage(number, unpaged.get(number) ?? []).filter(({ index }) => index >= fromIndex);
  }

  findLowestFailed(): RunMember | undefined {
    const numbers = [...this.pages.values()].flatMap(({ counts, number }) => (counts.failed > 0 ? number : []));
    const candidates = this.#readPage(Math.min(...numbers), [...this.ended.values()]);
    return candidates.find(({ state }) => outcomeOf(state) === 'failed');
  }

  /** Yields the indexes of a finished array that failed, were stopped or never started, in ascending order. */
  *unsuccessfulIndexes(): Generator<number, void> {
    for (const page of [...this.pages.values()].sort((a, b) => a.number - b.number)) {
      if (page.counts.failed + page.counts.stopped === 0) continue;
      for (const { index, state } of decodeOutcomePage(page)) if (state !== 'succeeded') yield index;
    }
    for (let position = this.created; position < this.indexes.count; position++) yield this.indexes.at(position);
  }

  /** Returns the outcomes of a page together with `others`, in ascending order. */
  #readPage(number: number, others: readonly Run[]): readonly RunMember[] {
    const page = this.pages.get(number);
    const paged = page === undefined ? [] : decodeOutcomePage(page);
    return [...paged, ...others.map(toRunMember)].sort((a, b) => a.index - b.index);
  }

  #groupByPage(members: readonly Run[]) {
    return groupBy(members, ({ index = 0 }) => this.#pageOf(index));
  }

  #pageOf(index: number): number {
    return Math.floor(this.indexes.positionOf(index) / OUTCOMES_PER_PAGE);
  }
}
