/**
 * Schedules the HTTP, HTTPS and TCP checks that the scheduler runs. It only reports results; the core evaluates them.
 *
 * Invariants: at most 256 checks run at once and 1,000 start per second, most overdue first, so overload stretches all
 * intervals equally. Each check finishes within its timeout. Results of removed or changed checks are discarded.
 */
import { setMaxListeners } from 'node:events';
import type { Clock } from '../../base/clock.js';
import { LogRateLimiter } from '../../base/log-rate-limiter.js';
import { DeadlineTimer } from '../../base/system/deadline-timer.js';
import type { Logger } from '../../base/system/logger.js';
import { type TimerHandle, Timers } from '../../base/timers.js';
import type { ProbeResult, ProbeTarget } from '../core/protocol/protocol.js';
import { type ProbeResponse, probe, whyCannotProbe } from './probe.js';

export interface ProberOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  ipOf(agentId: string): string | undefined;
  /** Returns the port of the agent's API. */
  portOf?(agentId: string): number | undefined;
  /** Receives a batch of recent results. */
  post(results: readonly ProbeResult[]): void;
}

const MAX_AT_ONCE = 256;
const MAX_PER_SECOND = 1_000;
/** Starting more checks in one event-loop tick would delay offers and requests, each of which needs several ticks. */
const MAX_PER_TICK = 16;
/** Maximum delay before a health check first runs. */
const FIRST_AFTER_MS = 5_000;
/** A check that starts this much too late triggers a rate-limited warning. */
const LATE_MS = 1_000;

type Check = ProbeTarget['checks'][number];

/** The schedule of one check of one instance. */
interface Watch {
  readonly target: ProbeTarget;
  readonly check: Check;
  timer: TimerHandle | undefined;
  dueMs: number;
  hasFailed: boolean;
  isOver: boolean;
}

export class Prober {
  readonly #options: ProberOptions;
  readonly #timer: DeadlineTimer;
  readonly #due = new Timers<Watch>();
  readonly #watches = new Map<string, readonly Watch[]>();
  readonly #shutdown = new AbortController();
  #running = 0;
  /** Token bucket: the number of checks that may start now. */
  #allowed = MAX_PER_SECOND;
  #allowedAtMs: number;
  readonly #warnings: LogRateLimiter;
  #found: ProbeResult[] = [];

  constructor(options: ProberOptions) {
    this.#options = options;
    this.#warnings = new LogRateLimiter(options.clock);
    this.#timer = new DeadlineTimer(options.clock, () => this.#begin());
    this.#allowedAtMs = options.clock.now().monotonicMs;
    // Every running check adds an abort listener.
    setMaxListeners(0, this.#shutdown.signal);
  }

  /** Replaces the checks of an instance. Unchanged checks keep their schedule. */
  watch(target: ProbeTarget): void {
    const before = this.#watches.get(target.instanceId) ?? [];
    const watches = target.checks.map((check) => {
      const known = before.find((one) => !one.isOver && isSame(one, target, check));
      return known ?? this.#open(target, check);
    });
    for (const watch of before) if (!watches.includes(watch)) this.#end(watch);
    if (watches.length === 0) this.#watches.delete(target.instanceId);
    else this.#watches.set(target.instanceId, watches);
    this.#follow();
  }

  close(): void {
    this.#timer.stop();
    for (const watches of this.#watches.values()) for (const watch of watches) this.#end(watch);
    this.#watches.clear();
    this.#shutdown.abort(new Error('the prober is closed'));
  }

  #open(target: ProbeTarget, check: Check): Watch {
    const dueMs = this.#nowMs + (typeof check.check === 'number' ? Math.min(intervalMsOf(check), FIRST_AFTER_MS) : 0);
    const watch: Watch = { target, check, dueMs, timer: undefined, hasFailed: false, isOver: false };
    watch.timer = this.#due.arm(dueMs, watch);
    return watch;
  }

  #end(watch: Watch): void {
    watch.isOver = true;
    this.#due.cancel(watch.timer);
  }

  get #nowMs(): number {
    return this.#options.clock.now().monotonicMs;
  }

  /** Starts the due checks, within the concurrency and rate limits. */
  #begin(): void {
    const nowMs = this.#nowMs;
    this.#allowed = Math.min(MAX_PER_SECOND, this.#allowed + ((nowMs - this.#allowedAtMs) * MAX_PER_SECOND) / 1_000);
    this.#allowedAtMs = nowMs;
    for (let started = 0; started < MAX_PER_TICK && this.#running < MAX_AT_ONCE && this.#allowed >= 1; started++) {
      const watch = this.#due.pop(nowMs);
      if (watch === undefined) break;
      this.#allowed -= 1;
      if (nowMs - watch.dueMs > LATE_MS) this.#warnOfOverload(nowMs - watch.dueMs);
      void this.#run(watch);
    }
    this.#follow();
  }

  #follow(): void {
    const dueMs = this.#due.nextDeadlineMs();
    // At the concurrency limit no timer is needed, because a finishing check starts the next.
    if (dueMs === undefined || this.#running >= MAX_AT_ONCE) {
      this.#timer.follow(undefined);
      return;
    }
    const allowedMs = this.#allowed >= 1 ? dueMs : this.#allowedAtMs + (1_000 * (1 - this.#allowed)) / MAX_PER_SECOND;
    this.#timer.follow(Math.max(dueMs, allowedMs));
  }

  async #run(watch: Watch): Promise<void> {
    const { check, target } = watch;
    const agentIp = target.agentId === undefined ? undefined : this.#options.ipOf(target.agentId);
    const agentPort = target.checksAgent && watch.hasFailed ? this.#options.portOf?.(target.agentId ?? '') : undefined;
    const startedMs = this.#nowMs;
    this.#running += 1;
    const cause = whyCannotProbe(check, agentIp);
    const result = await (cause === undefined
      ? probe(check, this.#shutdown.signal, agentIp, agentPort)
      : this.#failUnreachable(watch, cause));
    this.#running -= 1;
    watch.hasFailed = !result.isGood;
    if (!watch.isOver) {
      this.#report(watch, result);
      watch.dueMs = startedMs + intervalMsOf(check);
      watch.timer = this.#due.arm(watch.dueMs, watch);
    }
    if (!this.#shutdown.signal.aborted) this.#follow();
  }

  /** Returns a failed result for a check whose target is unreachable, and logs the cause with rate limiting. */
  #failUnreachable({ check, target }: Watch, cause: string): ProbeResponse {
    if (this.#warnings.isDue('unreachable')) {
      const fields = { instanceId: target.instanceId, check: check.check, cause };
      this.#options.logger.warn(fields, 'cannot run a health or readiness check; it counts as failed');
    }
    return { isGood: false, cause };
  }

  /** Queues a result. Results from the same event-loop tick are posted together. */
  #report({ check, target }: Watch, result: ProbeResponse): void {
    if (this.#found.length === 0)
      setImmediate(() => {
        const found = this.#found;
        this.#found = [];
        if (!this.#shutdown.signal.aborted) this.#options.post(found);
      });
    const { incarnation, instanceId } = target;
    this.#found.push({
      instanceId,
      incarnation,
      check: check.check,
      ...result,
      ...(check.check === 'leader' && { target }),
    });
  }

  #warnOfOverload(lateMs: number): void {
    if (!this.#warnings.isDue('overload')) return;
    const checks = [...this.#watches.values()].reduce((sum, watches) => sum + watches.length, 0);
    this.#options.logger.warn(
      { checks, lateMs: Math.round(lateMs) },
      'too many health checks; running them less often than configured',
    );
  }
}

function intervalMsOf({ definition }: Check): number {
  return Math.max(definition.intervalSeconds, 1) * 1_000;
}

function isSame({ check, target }: Watch, { incarnation }: ProbeTarget, other: Check): boolean {
  return (
    target.incarnation === incarnation &&
    check.check === other.check &&
    check.host === other.host &&
    check.port === other.port &&
    check.definition === other.definition
  );
}
