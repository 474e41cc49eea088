/** What every part of the core works with. One per core; `now` is that of the running step. Parts are functions over this. */

import type { Instant } from '../../base/clock.js';
import type { Random } from '../../base/random.js';
import type { Rejection } from '../../base/rejection.js';
import { type TimerHandle, Timers } from '../../base/timers.js';
import type { JobRecord } from '../jobs/protocol.js';
import type { PassInput, PassResult } from '../placement/placement.js';
import type { TakenPorts } from '../placement/service-ports.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { AppBook } from './app-book.js';
import { Books } from './books.js';
import { type JobsHost, type JobsPart, jobsHostOf } from './jobs-part.js';
import { Kills } from './kills.js';
import { DEFAULT_LAUNCH_TIMEOUT_MS } from './launch-timeout.js';
import type { Rollout } from './model.js';
import { Outbox } from './outbox.js';
import { Placing } from './placing.js';
import { RestingPorts } from './resting-ports.js';
import { VolumeKeeper } from './volume-keeper.js';
import { Works } from './works.js';

export interface ServicesCoreOptions {
  readonly random: Random;
  readonly uuid: () => string;
  /** `matchInSlices` of the placement; each `next` is short. */
  readonly match: (input: PassInput) => Iterator<undefined, PassResult>;
  /** Fills in service ports that are 0, those of before first. `taken`: by all other apps. */
  readonly giveServicePorts: (
    spec: AppSpec,
    previous: AppSpec | undefined,
    taken: TakenPorts,
    random: Random,
  ) => AppSpec | Rejection;
  readonly jobs?: JobsPart | undefined;
  /** Units of work in one step at most: apps that are looked at, offers that are compared. */
  readonly stepBudget?: number | undefined;
  /** The current size limit of the archive of deleted apps, in bytes of JSON. */
  readonly archiveBytes?: (() => number) | undefined;
  /** How long a task may take to start without any status update. */
  readonly launchTimeoutMs?: number | undefined;
}

export class Context {
  readonly options: ServicesCoreOptions;
  readonly books = new Books();
  readonly outbox = new Outbox();
  readonly timers = new Timers<() => void>();
  /** Apps of which something has changed since they were looked at. */
  readonly changed = new Set<string>();
  readonly kills = new Kills();
  readonly placing = new Placing();
  readonly volumes = new VolumeKeeper();
  readonly restingPorts = new RestingPorts();
  /** Deployments that may be able to go on. */
  readonly checked = new Set<string>();
  readonly works = new Works();
  /** Whose maintenance has come near, or was called off. */
  readonly leavingAgents = new Set<string>();
  /** Until all is loaded: jobs get theirs at once. */
  readonly jobRecords: JobRecord[] = [];
  /** The newest version among the loaded apps that an earlier release stored; '' if there is none. */
  newestLegacyVersion = '';
  asksAgain: TimerHandle | undefined;
  /** The reconciliation that follows when agents return to a new leader. */
  lateReconciliation: TimerHandle | undefined;
  /** Monotonic time of the last SUBSCRIBED. */
  connectedAtMs = 0;
  /** Instances with tasks of which the master has been asked, and has said nothing since. */
  readonly unanswered = new Set<string>();
  readonly jobsHost: JobsHost;
  /** Monotonic; when a warning about the prober may be repeated. */
  silentUntilMs = 0;
  /** Since the last look at deployments. */
  readonly endedRollouts: Rollout[] = [];
  /** One timer for each instance that waits for a time. */
  readonly #wakes = new Map<string, TimerHandle>();
  #stepAt: number | undefined;
  #lastVersionMs = 0;
  #now: Instant = { monotonicMs: 0, unixMs: 0 };

  constructor(options: ServicesCoreOptions) {
    this.options = options;
    this.jobsHost = jobsHostOf(this);
  }

  get now(): Instant {
    return this.#now;
  }

  set now(now: Instant) {
    this.#now = now;
    this.books.monotonicMs = now.monotonicMs;
    this.books.unixMs = now.unixMs;
  }

  /** How long the current connection to the master has lasted; 0 while there is none. Status updates cannot arrive without one. */
  get connectedForMs(): number {
    return this.books.framework.isConnected ? this.#now.monotonicMs - this.connectedAtMs : 0;
  }

  get launchTimeoutMs(): number {
    return this.options.launchTimeoutMs ?? DEFAULT_LAUNCH_TIMEOUT_MS;
  }

  after(delayMs: number, run: () => void): TimerHandle {
    return this.timers.arm(this.#now.monotonicMs + Math.max(0, delayMs), run);
  }

  /** A step is wanted then, whatever happens. */
  stepAt(monotonicMs: number): void {
    if (this.#stepAt !== undefined && this.#stepAt <= monotonicMs && this.#stepAt > this.#now.monotonicMs) return;
    this.#stepAt = monotonicMs;
    this.timers.arm(monotonicMs, () => {});
  }

  /** At an app, though nothing of it changes. */
  lookAgain(book: AppBook, delayMs: number): void {
    this.timers.cancel(book.look);
    book.look = this.after(delayMs, () => this.changed.add(book.app.spec.id));
  }

  /** The one thing that an instance waits for; in place of what it waited for before. */
  wake(instanceId: string, delayMs: number, run: () => void): void {
    this.letSleep(instanceId);
    const handle = this.after(delayMs, () => {
      this.#wakes.delete(instanceId);
      run();
    });
    this.#wakes.set(instanceId, handle);
  }

  isWaiting(instanceId: string): boolean {
    return this.#wakes.has(instanceId);
  }

  letSleep(instanceId: string): void {
    const handle = this.#wakes.get(instanceId);
    if (handle === undefined) return;
    this.timers.cancel(handle);
    this.#wakes.delete(instanceId);
  }

  /** Of a change that is made now: later than any before, also where the clock has gone back. */
  newVersion(): string {
    this.#lastVersionMs = Math.max(Math.floor(this.#now.unixMs), this.#lastVersionMs + 1);
    return new Date(this.#lastVersionMs).toISOString();
  }

  /** Of what was stored. */
  sawVersion(version: string): void {
    const ms = Date.parse(version);
    if (!Number.isNaN(ms)) this.#lastVersionMs = Math.max(this.#lastVersionMs, ms);
  }
}
