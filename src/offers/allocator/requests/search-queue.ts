/**
 * The searches that one client's requests wait for, and the reports that wait for those searches.
 *
 * Invariant: every update yields exactly one report, in the order of the updates.
 */
import { Heap } from '../../../base/heap.js';
import type { OfferRequestReport } from '../../../wire/offer-requests.js';
import type { AllocationRun } from '../allocation-run.js';
import type { FrameworkRoleClient } from '../allocator-state.js';
import type { RequestState } from './request.js';
import { RequestSearch, type SearchContext } from './request-search.js';

type Reason = OfferRequestReport['unmet'][number]['reason'];

interface PendingReport {
  readonly sequence: number;
  /** The number of listed requests whose search has not finished. */
  searches: number;
  readonly unmet: (readonly [RequestState, Reason])[];
}

interface Entry {
  readonly request: RequestState;
  readonly search: RequestSearch;
  readonly reports: PendingReport[];
  /** How often the search has given way to the others. */
  delays: number;
  heapIndex: number;
}

class EntryHeap extends Heap<Entry> {
  protected isBefore(a: Entry, b: Entry): boolean {
    return a.delays === b.delays ? a.request.precedes(b.request) : a.delays < b.delays;
  }

  protected override onMove(entry: Entry, index: number): void {
    entry.heapIndex = index;
  }
}

export class SearchQueue {
  readonly #entries = new Map<RequestState, Entry>();
  readonly #heap = new EntryHeap();
  readonly #reports: PendingReport[] = [];

  constructor(
    private readonly context: SearchContext,
    private readonly client: FrameworkRoleClient,
  ) {}

  get hasSearches(): boolean {
    return this.#entries.size > 0;
  }

  get pendingReports(): number {
    return this.#reports.length;
  }

  beginReport(sequence: number): PendingReport {
    const report = { sequence, searches: 0, unmet: [] };
    this.#reports.push(report);
    return report;
  }

  /** Queues a search, unless one is under way. Call it as soon as the request's priority has changed. */
  add(request: RequestState, report?: PendingReport): void {
    let entry = this.#entries.get(request);
    if (entry === undefined) {
      const search = new RequestSearch(this.context, this.client, request);
      entry = { request, search, reports: [], delays: 1, heapIndex: 0 };
      this.#entries.set(request, entry);
      this.#heap.push(entry);
    } else if (entry.search.isBlockedByQuota) entry.search.restart();
    if (report === undefined) return;
    // The searches that a report waits for precede those of standing requests.
    if (entry.reports.push(report) === 1) entry.delays = 0;
    report.searches++;
    this.#heap.update(entry.heapIndex);
  }

  /** Forgets which agents the request's searches have ruled out. */
  reset(request: RequestState): void {
    request.forgetTests();
    this.#entries.get(request)?.search.restart();
  }

  /** Takes one step of the first search. */
  advance(run: AllocationRun): void {
    if (this.#heap.first === undefined) return;
    const { request, search } = this.#heap.first;
    if (request.count === 0) this.finish(request);
    else if (!this.context.ledger.isOpen(this.client.slot)) this.finish(request, 'quota');
    else {
      search.advance(run);
      if (search.isFinished) this.finish(request, search.isBlockedByQuota ? 'quota' : 'no-match');
    }
  }

  /** Lets the other searches precede the first one. */
  delayFirst(): void {
    if (this.#heap.first === undefined) return;
    this.#heap.first.delays++;
    this.#heap.update(0);
  }

  /** Ends the request's search, if it has one. With `reason`, the request is unmet. */
  finish(request: RequestState, reason?: Reason): void {
    const entry = this.#entries.get(request);
    if (entry === undefined) return;
    this.#entries.delete(request);
    this.#heap.removeAt(entry.heapIndex);
    for (const report of entry.reports) {
      report.searches--;
      if (reason !== undefined) report.unmet.push([request, reason]);
    }
  }

  takeReports(): OfferRequestReport[] {
    const unfinished = this.#reports.findIndex(({ searches }) => searches > 0);
    return this.#reports.splice(0, unfinished < 0 ? Infinity : unfinished).map(({ sequence, unmet }) => ({
      role: this.client.role.path,
      sequence,
      unmet: unmet.filter(([{ count }]) => count > 0).map(([{ id }, reason]) => ({ id, reason })),
    }));
  }
}
