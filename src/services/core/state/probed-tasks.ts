/**
 * Tracks the instances that the scheduler probes, and guards against mass kills: when most instances that were healthy fail at once, the likely
 * cause is the scheduler's own network.
 *
 * In a large cluster every failure counts. In a small one only probes without an HTTP response count, because a response proves that the task
 * is reachable. The tasks may really be hung, so the guard lets one of them restart as a trial, and the next one when a new task has passed.
 *
 * After a takeover the first results come from the apps with the shortest intervals. A kill waits while the missing results could trip the guard.
 */
import { addToCount } from '../../../base/group-by.js';
import { appIdFromInstanceId } from '../../records/instance-id.js';
import type { Instance } from '../../records/instances.js';

/**
 * The check rate at which the prober counts as busy. The prober's limit is 1,000 a second; the remainder is reserved
 * for tasks that are still launching and for readiness checks.
 */
const BUSY_CHECKS_PER_SECOND = 800;
const LARGE_INSTANCES = 20;
const LARGE_APPS = 3;
const FIRST_TRIAL_AFTER_MS = 5 * 60_000;
/** Timeout for a trial restart. Its app may be broken or deleted, in which case no new task ever passes. */
const NEXT_TRIAL_AFTER_MS = 30 * 60_000;
/** Maximum time that a kill waits for missing probe results. Covers agent reregistration and a first probe timeout. */
const MAX_WAIT_FOR_RESULTS_MS = 60_000;

export type ProbeOutcome = 'passed' | 'failed' | 'unanswered';

export class ProbedTasks {
  /** Checks per second, by the id of the probed instance. `#checksPerSecond` is their sum. */
  readonly #probed = new Map<string, number>();
  #checksPerSecond = 0;
  /** Probed instances that are or were healthy. The next four sets are subsets of it. */
  readonly #wasGood = new Set<string>();
  /** Maps each failing instance's id to its agent id. */
  readonly #failing = new Map<string, string>();
  readonly #unanswered = new Set<string>();
  /** Instances that were ready before a takeover and have never answered this process. */
  readonly #neverReached = new Set<string>();
  /** Instances that were ready before a takeover and have no result yet. */
  readonly #pending = new Set<string>();
  #waitUntilMs: number | undefined;
  /** Number of instances in `#wasGood`, keyed by app id. */
  readonly #apps = new Map<string, number>();
  /** Number of instances in `#failing`, keyed by agent id. */
  readonly #failingAgents = new Map<string, number>();
  #nextTrialAtMs: number | undefined;
  /** Id of the app under a trial restart, until its new task passes a probe. */
  #trialAppId: string | undefined;

  /** Registers an instance that was ready before a takeover and has not been probed yet. */
  inherit(instanceId: string): void {
    this.#wasGood.add(instanceId);
    this.#pending.add(instanceId);
    addToCount(this.#apps, appIdFromInstanceId(instanceId), 1);
  }

  begin(instanceId: string, checksPerSecond: number): void {
    this.#checksPerSecond += checksPerSecond - (this.#probed.get(instanceId) ?? 0);
    this.#probed.set(instanceId, checksPerSecond);
  }

  /**
   * Whether the prober is near its rate limit, so that health checks of new tasks should be delegated to their agents.
   */
  get isBusy(): boolean {
    return this.#checksPerSecond >= BUSY_CHECKS_PER_SECOND;
  }

  /** Stops tracking an instance. Returns whether it was being probed. */
  end(instanceId: string): boolean {
    this.#clearFailure(instanceId);
    for (const set of [this.#unanswered, this.#neverReached, this.#pending]) set.delete(instanceId);
    if (this.#wasGood.delete(instanceId)) addToCount(this.#apps, appIdFromInstanceId(instanceId), -1);
    this.#resetIfRecovered();
    this.#checksPerSecond -= this.#probed.get(instanceId) ?? 0;
    return this.#probed.delete(instanceId);
  }

  record({ id, hasBeenReady, place }: Instance, outcome: ProbeOutcome): void {
    if (this.#pending.delete(id)) this.#neverReached.add(id);
    if (!this.#wasGood.has(id)) {
      if (outcome !== 'passed' && hasBeenReady !== true) return;
      this.#wasGood.add(id);
      this.#neverReached.add(id);
      addToCount(this.#apps, appIdFromInstanceId(id), 1);
      if (outcome === 'passed' && hasBeenReady !== true && this.#trialAppId !== undefined) {
        this.#trialAppId = undefined;
        this.#nextTrialAtMs = 0;
      }
    }
    if (outcome === 'passed') this.#clearFailure(id);
    else this.#addFailure(id, place?.agentId ?? '');
    if (outcome === 'unanswered') this.#unanswered.add(id);
    else for (const set of [this.#unanswered, this.#neverReached]) set.delete(id);
    this.#resetIfRecovered();
  }

  get isCutOff(): boolean {
    const passing = this.#passing;
    if (this.#isLarge) return this.#failing.size > passing;
    if (this.#unanswered.size <= passing) return false;
    // A single task that stops answering is an ordinary failure.
    return this.#unanswered.size > 1 || this.#neverReached.size > 0 || this.#trialAppId !== undefined;
  }

  /** True if all failures are on one agent while other instances pass. That points to the agent rather than to the scheduler's network. */
  get isConfinedToOneAgent(): boolean {
    return this.#failingAgents.size === 1 && this.#passing > 0;
  }

  /** Decides whether an instance that has failed too often may be killed. A true result may begin a trial. `nowMs` is monotonic. */
  allowKill(instanceId: string, outcome: ProbeOutcome, nowMs: number): boolean {
    if (outcome === 'failed' && !this.#isLarge) return true;
    if (!this.isCutOff) return !this.#awaitsResults(nowMs);
    const appId = appIdFromInstanceId(instanceId);
    if (!this.#wasGood.has(instanceId)) return appId === this.#trialAppId;
    this.#nextTrialAtMs ??= nowMs + FIRST_TRIAL_AFTER_MS;
    if (nowMs < this.#nextTrialAtMs) return false;
    this.#trialAppId = appId;
    this.#nextTrialAtMs = nowMs + NEXT_TRIAL_AFTER_MS;
    return true;
  }

  #awaitsResults(nowMs: number): boolean {
    const failing = this.#isLarge ? this.#failing : this.#unanswered;
    if (this.#pending.size === 0 || failing.size + this.#pending.size <= this.#passing) return false;
    this.#waitUntilMs ??= nowMs + MAX_WAIT_FOR_RESULTS_MS;
    return nowMs < this.#waitUntilMs;
  }

  get #passing(): number {
    return this.#wasGood.size - this.#failing.size - this.#pending.size;
  }

  get #isLarge(): boolean {
    return this.#wasGood.size >= LARGE_INSTANCES && this.#apps.size >= LARGE_APPS;
  }

  #resetIfRecovered(): void {
    if (this.isCutOff) return;
    this.#nextTrialAtMs = undefined;
    this.#trialAppId = undefined;
  }

  #addFailure(instanceId: string, agentId: string): void {
    if (this.#failing.has(instanceId)) return;
    this.#failing.set(instanceId, agentId);
    addToCount(this.#failingAgents, agentId, 1);
  }

  #clearFailure(instanceId: string): void {
    const agentId = this.#failing.get(instanceId);
    if (agentId === undefined) return;
    this.#failing.delete(instanceId);
    addToCount(this.#failingAgents, agentId, -1);
  }
}
