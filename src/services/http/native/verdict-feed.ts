/**
 * Detects verdict changes, records them as events and wakes waiting long-poll requests.
 *
 * A core step only marks the objects that it changed. Their verdicts are recomputed later, in throttled passes.
 * Verdicts also change with time alone, so a periodic sweep with a fixed time budget re-evaluates the other objects in
 * rotation.
 */

import { once } from 'node:events';
import { pause } from '../../../base/system/pause.js';
import { randomUuid } from '../../../base/system/random.js';
import { isRunFinished, type RunState } from '../../api/records/jobs.js';
import type { EventPage } from '../../api/resources.js';
import type { Permissions } from '../../auth/permissions.js';
import type { PublishedEvent } from '../../core/protocol/protocol.js';
import { SAMPLE_SIZE } from '../../core/read/instance-summary.js';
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
/** Rate limit for re-evaluating large apps, which scans their instances. Apps that a request waits for are exempt. */
const SCANNED_INSTANCES_PER_MS = 50;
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
  const feed = feeds.get(services) ?? new VerdictFeed(services);
  feeds.set(services, feed);
  return feed;
}

class VerdictFeed {
  readonly #services: ActiveScheduler;
  readonly #log = new EventLog(randomUuid());
  /** The last observed state of each object. This map and the next two are keyed by `keyOf`. */
  readonly #known = new Map<string, Known>();
  readonly #marked = new Map<string, Marked>();
  readonly #awaited = new Map<string, { readonly subject: Subject; readonly waiters: Set<Waiter> }>();
  readonly #eventReaders = new Set<() => void>();
  /** Resolves once the initial verdict of every object is known. That first pass records no events. */
  readonly #baseline: Promise<void>;
  #hasNewEvents = false;
  #nextScanAtMs = Number.NEGATIVE_INFINITY;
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
    let page = this.#log.read(reader, after, limit, project);
    while (page.events.length === 0 && !page.reset && signal?.aborted === false) {
      const woken = new AbortController();
      const wake = () => woken.abort();
      this.#eventReaders.add(wake);
      await this.#sleep(woken, signal);
      this.#eventReaders.delete(wake);
      page = this.#log.read(reader, page.cursor, limit, project);
    }
    return page;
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
    const rotations = [createRotation(this.#awaited), createRotation(this.#known)];
    let sweptAtMs = Number.NEGATIVE_INFINITY;
    while (!termEnded.aborted) {
      const startedMs = performance.now();
      this.#idle = new AbortController();
      for (const id of takeChangedApps()) this.#mark({ kind: 'app', id });
      for (const [id, [{ number }]] of this.#services.view.projects)
        if (this.#known.get(keyOf({ kind: 'project', id }))?.version !== String(number))
          this.#mark({ kind: 'project', id });
      const marked = this.#takeMarked(startedMs);
      await forEachInTimeSlices(marked, (subject) => {
        this.#judge(subject);
        if (subject.isLast === true) this.#known.delete(keyOf(subject));
      });
      if (startedMs - sweptAtMs >= SWEEP_MS) {
        sweptAtMs = startedMs;
        for (const rotate of rotations) rotate(({ subject }) => this.#judge(subject));
      }
      if (this.#hasNewEvents) for (const wake of this.#eventReaders) wake();
      this.#hasNewEvents = false;
      const pauseMs = PAUSE_FACTOR * (performance.now() - startedMs);
      await pause(Math.min(Math.max(pauseMs, MIN_PAUSE_MS), MAX_PAUSE_MS), termEnded);
      await pause(this.#awaited.size + this.#eventReaders.size > 0 ? SWEEP_MS : IDLE_SWEEP_MS, this.#idle.signal);
    }
  }

  /**
   * Dequeues and returns the marked objects to re-evaluate now. Large apps over the scan rate limit stay queued, in
   * order.
   */
  #takeMarked(nowMs: number): readonly Marked[] {
    const taken: Marked[] = [];
    for (const [key, subject] of this.#marked) {
      const size = subject.kind === 'app' ? this.#services.view.instancesOf(subject.id).size : 0;
      if (size > SAMPLE_SIZE && !this.#awaited.has(key)) {
        if (this.#nextScanAtMs > nowMs) continue;
        this.#nextScanAtMs = Math.max(this.#nextScanAtMs, nowMs - SCAN_BURST_MS) + size / SCANNED_INSTANCES_PER_MS;
      }
      this.#marked.delete(key);
      taken.push(subject);
    }
    return taken;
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
 * round or `SWEEP_BUDGET_MS`.
 */
function createRotation<Value>(map: ReadonlyMap<string, Value>): (visit: (value: Value) => void) => void {
  let values = map.values();
  return (visit) => {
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
