/**
 * Detects verdict changes, records them as events and wakes waiting long-poll requests.
 *
 * A core step only marks the objects that it changed. Their verdicts are recomputed later, in throttled passes.
 * Verdicts also change with time alone, so a periodic sweep with a fixed time budget re-evaluates the other objects in
 * rotation.
 */

import { once } from 'node:events';
import { getOrInsert } from '../../../base/get-or-insert.js';
import { pause } from '../../../base/system/pause.js';
import { randomUuid } from '../../../base/system/random.js';
import type { EventPage } from '../../api/resources.js';
import type { Permissions } from '../../auth/permissions.js';
import type { PublishedEvent } from '../../core/protocol/protocol.js';
import { SAMPLE_SIZE } from '../../core/read/instance-summary.js';
import { isRunFinished, type RunState } from '../../records/jobs.js';
import type { ActiveScheduler } from '../../shell/services.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { EventLog } from './event-log.js';
import { listSubjects, type Observation, observe, projectOf, type Subject } from './observe.js';

/** The pause after a pass is its duration times this factor, clamped between `MIN_PAUSE_MS` and `MAX_PAUSE_MS`. */
const PAUSE_FACTOR = 4;
const MIN_PAUSE_MS = 10;
const MAX_PAUSE_MS = 1_000;
/** Interval between sweeps while long-poll requests are waiting. `IDLE_SWEEP_MS` applies otherwise. */
const SWEEP_MS = 200;
const IDLE_SWEEP_MS = 1_000;
/**
 * Time budget for each of a sweep's two passes: one over the objects that requests are waiting for, and one over all
 * objects.
 */
const SWEEP_BUDGET_MS = 2;
/** Rate limits for re-evaluating apps, while a client follows the events and while none does. */
const SCANNED_INSTANCES_PER_MS = { followed: 50, unread: 5 };
/** The fixed cost of an app's verdict, in scanned instances. */
const VERDICT_COST = 20;
/** How long after a read the events count as followed. */
const FOLLOWED_MS = 60_000;
const SCAN_BURST_MS = 1_000;

/** The last observed state of an object, used to detect a change and to report its deletion. */
interface Known extends Pick<Observation, 'owner' | 'version'> {
  readonly subject: Subject;
  readonly code: string;
}

/**
 * An object whose verdict must be re-evaluated. `isLast` marks a finished run, which is no longer tracked afterwards.
 */
type Marked = Subject & { readonly isLast?: boolean };

interface Waiter {
  /** The app's version or the project's release whose verdict is awaited. Undefined means the current verdict. */
  readonly version: string | undefined;
  wake(): void;
}

interface EventQuery {
  readonly after?: string | undefined;
  readonly limit: number;
  readonly project?: string | undefined;
}

const feeds = new WeakMap<ActiveScheduler, VerdictFeed>();

/** Returns the term's feed. The first call starts it, and it stops with the term. */
export function verdictFeedOf(services: ActiveScheduler): VerdictFeed {
  return getOrInsert(feeds, services, () => new VerdictFeed(services));
}

class VerdictFeed {
  readonly #services: ActiveScheduler;
  readonly #log = new EventLog(randomUuid());
  /** The last observed state of each object. This map and the next three are keyed by `keyOf`. */
  readonly #known = new Map<string, Known>();
  #marked = new Map<string, Marked>();
  /** The changed apps that the rate limit has postponed, oldest first. */
  readonly #deferred = new Map<string, Subject>();
  readonly #awaited = new Map<string, { readonly subject: Subject; readonly waiters: Set<Waiter> }>();
  readonly #eventReaders = new Set<() => void>();
  /** Resolves once the initial verdict of every object is known. That first pass records no events. */
  readonly #baseline: Promise<void>;
  #hasNewEvents = false;
  #nextScanAtMs = Number.NEGATIVE_INFINITY;
  #readAtMs = Number.NEGATIVE_INFINITY;
  #idle = new AbortController();

  constructor(services: ActiveScheduler) {
    this.#services = services;
    const apps = services.view.watchBackends();
    apps.take([]);
    services.onPublished((event) => this.#markSubjectsOf(event));
    services.termEnded.addEventListener('abort', () => this.#idle.abort());
    this.#baseline = forEachInTimeSlices(listSubjects(services), (subject) => this.#judge(subject, true));
    // The empty list skips the search for apps on changed agents, because the periodic sweep reaches them anyway.
    void this.#baseline.then(() => this.#run(() => apps.take([])));
  }

  /** Resolves when the verdict is no longer pending, the object is gone, its evaluation throws, or `signal` aborts. */
  async untilSettled(subject: Subject, version: string | undefined, signal: AbortSignal): Promise<void> {
    const key = keyOf(subject);
    const entry = this.#awaited.get(key) ?? { subject, waiters: new Set() };
    const woken = new AbortController();
    const waiter = { version, wake: () => woken.abort() };
    this.#awaited.set(key, entry);
    entry.waiters.add(waiter);
    await this.#sleep(woken, signal);
    entry.waiters.delete(waiter);
    if (entry.waiters.size === 0) this.#awaited.delete(key);
  }

  /**
   * Returns a page of events. With a signal, it waits until the page has events or reports a reset, or the signal
   * aborts.
   */
  async readEvents(
    reader: Permissions,
    { after, limit, project }: EventQuery,
    signal?: AbortSignal,
  ): Promise<EventPage> {
    await this.#baseline;
    if (!this.#isFollowed) this.#resumeDeferred();
    this.#readAtMs = performance.now();
    let page = this.#log.read(reader, after, limit, project);
    while (page.events.length === 0 && !page.reset && signal?.aborted === false) {
      const woken = new AbortController();
      const wake = () => woken.abort();
      this.#eventReaders.add(wake);
      await this.#sleep(woken, signal);
      this.#eventReaders.delete(wake);
      this.#readAtMs = performance.now();
      page = this.#log.read(reader, page.cursor, limit, project);
    }
    return page;
  }

  get #isFollowed(): boolean {
    return this.#eventReaders.size > 0 || performance.now() - this.#readAtMs < FOLLOWED_MS;
  }

  #resumeDeferred(): void {
    for (const [key, subject] of this.#deferred) this.#marked.set(key, subject);
    this.#nextScanAtMs = Number.NEGATIVE_INFINITY;
    this.#idle.abort();
  }

  async #sleep(woken: AbortController, signal: AbortSignal): Promise<void> {
    // When the first request starts to wait, interrupt the idle pause so that sweeps switch to the short interval.
    if (this.#awaited.size + this.#eventReaders.size === 1) this.#idle.abort();
    const wake = () => woken.abort();
    signal.addEventListener('abort', wake);
    if (!signal.aborted) await once(woken.signal, 'abort');
    signal.removeEventListener('abort', wake);
  }

  #markSubjectsOf({ body: { appId, index, jobId, runId, state } }: PublishedEvent): void {
    if (typeof appId === 'string') this.#mark({ kind: 'app', id: appId });
    if (typeof runId === 'string')
      this.#mark({
        kind: 'run',
        id: runId,
        isLast: index === undefined && isRunFinished({ state: state as RunState }),
      });
    if (typeof jobId === 'string') this.#mark({ kind: 'job', id: jobId });
    // Every call of `abort` builds an exception with a stack trace, even if the signal is already aborted.
    if (!this.#idle.signal.aborted) this.#idle.abort();
  }

  #mark(subject: Marked): void {
    this.#marked.set(keyOf(subject), subject);
    const project = { kind: 'project', id: projectOf(subject) ?? '' } as const;
    if (this.#known.has(keyOf(project))) this.#marked.set(keyOf(project), project);
  }

  async #run(takeChangedApps: () => Iterable<string>): Promise<void> {
    const { termEnded } = this.#services;
    const [sweepAwaited, sweepAll] = [createRotation(this.#awaited), createRotation(this.#known)];
    while (!termEnded.aborted) {
      const startedMs = performance.now();
      this.#idle = new AbortController();
      await forEachInTimeSlices(takeChangedApps(), (id) => this.#mark({ kind: 'app', id }));
      for (const [id, [{ number }]] of this.#services.view.projects)
        if (this.#known.get(keyOf({ kind: 'project', id }))?.version !== String(number))
          this.#mark({ kind: 'project', id });
      await forEachInTimeSlices(this.#takeDue(startedMs), (subject) => {
        if (subject === undefined) return;
        this.#judge(subject);
        if (subject.isLast === true) this.#known.delete(keyOf(subject));
      });
      sweepAwaited(startedMs, SWEEP_MS, ({ subject }) => this.#judge(subject));
      sweepAll(startedMs, this.#isFollowed ? SWEEP_MS : IDLE_SWEEP_MS, ({ subject }) => {
        if (!this.#deferred.has(keyOf(subject))) this.#judge(subject);
      });
      if (this.#hasNewEvents) for (const wake of this.#eventReaders) wake();
      this.#hasNewEvents = false;
      const pauseMs = PAUSE_FACTOR * (performance.now() - startedMs);
      await pause(Math.min(Math.max(pauseMs, MIN_PAUSE_MS), MAX_PAUSE_MS), termEnded);
      await pause(this.#awaited.size + this.#eventReaders.size > 0 ? SWEEP_MS : IDLE_SWEEP_MS, this.#idle.signal);
    }
  }

  /** Dequeues and yields the objects to re-evaluate now. Yields undefined for a deferred app, so that the caller can pause. */
  *#takeDue(nowMs: number): Generator<Marked | undefined> {
    for (const [key, subject] of this.#deferred) {
      if (!this.#admitScan(subject, nowMs)) break;
      this.#deferred.delete(key);
      this.#marked.delete(key);
      yield subject;
    }
    const marked = this.#marked;
    this.#marked = new Map();
    for (const [key, subject] of marked) {
      const isDue = !this.#mayDefer(key, subject) || this.#admitScan(subject, nowMs);
      if (isDue) this.#deferred.delete(key);
      else this.#deferred.set(key, subject);
      yield isDue ? subject : undefined;
    }
  }

  /** Awaited apps, new versions and deletions are exempt from the rate limit, as are small apps while events are followed. */
  #mayDefer(key: string, { id, kind }: Subject): boolean {
    const { view } = this.#services;
    if (kind !== 'app' || this.#awaited.has(key)) return false;
    if (view.apps.get(id)?.version !== this.#known.get(key)?.version) return false;
    return !this.#isFollowed || view.instancesOf(id).size > SAMPLE_SIZE;
  }

  /** Charges the app's verdict to the rate limit. Returns false if the limit is used up. */
  #admitScan({ id }: Subject, nowMs: number): boolean {
    if (this.#nextScanAtMs > nowMs) return false;
    const cost = VERDICT_COST + this.#services.view.instancesOf(id).size;
    const rate = SCANNED_INSTANCES_PER_MS[this.#isFollowed ? 'followed' : 'unread'];
    this.#nextScanAtMs = Math.max(this.#nextScanAtMs, nowMs - SCAN_BURST_MS) + cost / rate;
    return true;
  }

  #judge(subject: Subject, isBaseline = false): void {
    const waiters = this.#awaited.get(keyOf(subject))?.waiters ?? [];
    try {
      const current = observe(this.#services, subject);
      this.#record(subject, current, isBaseline);
      const byVersion = new Map([[undefined as string | undefined, current]]);
      for (const { version, wake } of waiters) {
        if (!byVersion.has(version)) byVersion.set(version, observe(this.#services, subject, version));
        if (byVersion.get(version)?.verdict.state !== 'pending') wake();
      }
    } catch {
      // An error in one verdict must not stop the scheduler. Wake the waiting requests: they hit the same error when
      // they read the object, and it is logged there.
      for (const { wake } of waiters) wake();
    }
  }

  #record(subject: Subject, current: Observation | undefined, isBaseline: boolean): void {
    const key = keyOf(subject);
    const before = this.#known.get(key);
    if (current === undefined) this.#known.delete(key);
    else if (before?.code === current.verdict.code && before.version === current.version) return;
    else {
      const { owner, verdict, version } = current;
      this.#known.set(key, { subject, owner, version, code: verdict.code });
    }
    const about = current ?? before;
    if (about === undefined || isBaseline) return;
    const { owner, version } = about;
    const name = subject.kind === 'app' ? subject.id.slice(1) : subject.id;
    const event = { time: new Date().toISOString(), kind: subject.kind, name, version };
    this.#log.append(
      owner,
      { ...event, deleted: current === undefined, verdict: current?.verdict },
      projectOf(subject),
    );
    this.#hasNewEvents = true;
  }
}

function keyOf({ id, kind }: Subject): string {
  return `${kind} ${id}`;
}

/**
 * Returns a function that visits the map's values, starting where its previous call stopped. A call ends after one full
 * round or `SWEEP_BUDGET_MS`, and does nothing within `intervalMs` of the previous visit.
 */
function createRotation<Value>(map: ReadonlyMap<string, Value>) {
  let values = map.values();
  let visitedAtMs = Number.NEGATIVE_INFINITY;
  return (nowMs: number, intervalMs: number, visit: (value: Value) => void): void => {
    if (nowMs - visitedAtMs < intervalMs) return;
    visitedAtMs = nowMs;
    const untilMs = performance.now() + SWEEP_BUDGET_MS;
    for (let left = map.size; left > 0 && performance.now() < untilMs; left--) {
      let next = values.next();
      if (next.done === true) {
        values = map.values();
        next = values.next();
      }
      if (next.done !== true) visit(next.value);
    }
  };
}
