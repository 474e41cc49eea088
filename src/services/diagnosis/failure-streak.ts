/** Decides when the consecutive task failures of an instance are a crash loop, and when that loop is over. Pure. */

import { backoffMs } from '../../base/backoff.js';
import { truncateMiddle } from '../../base/text/truncate.js';
import type { TaskFailureCode } from '../records/apps.js';
import type { FailureStreak } from '../records/instances.js';

/** The default of --stability-period. */
export const DEFAULT_STABILITY_PERIOD_MS = 10_000;
/** Number of consecutive failures that make a loop. */
export const LOOP_FAILURES = 3;
/** The failure of a task that became ready and ran for at least this long begins a new streak. */
const STREAK_RESET_MS = 60_000;
/** Long enough for an error that quotes a plugin or a registry. */
const MAX_MESSAGE_CHARS = 600;
const PREEMPTION_DELAY_MS = { first: 10 * 60_000, max: 24 * 3_600_000 };

export interface FailedTask {
  readonly code: TaskFailureCode;
  readonly taskId: string;
  readonly message: string;
}

/** Adds a failure to a streak. `uptimeMs` is how long the task ran, or 0 if it never became ready. */
export function extendStreak(
  before: FailureStreak | undefined,
  { code, message, taskId }: FailedTask,
  uptimeMs: number,
  stabilityPeriodMs: number,
): FailureStreak {
  const isLongLived = uptimeMs >= STREAK_RESET_MS;
  const count = before === undefined || isLongLived ? 1 : before.count + 1;
  // Scale the recovery time with the last uptime: a task that crashes every 20 s has not recovered after 10 s.
  const recoveryMs = Math.max(stabilityPeriodMs, isLongLived ? 0 : Math.min(STREAK_RESET_MS, 2 * uptimeMs));
  return { code, count, recoveryMs, taskId, message: truncateMiddle(message, MAX_MESSAGE_CHARS) };
}

interface InstanceWithStreak {
  readonly failures?: FailureStreak | undefined;
  readonly hasBeenReady?: boolean | undefined;
  readonly phase: string;
  readonly phaseSince: number;
}

/**
 * Returns the instance's failure streak. Undefined if it has none, is stopping or lost, or if its task became ready and
 * has run for `recoveryMs`. `now` is in Unix ms.
 */
export function currentStreakOf(
  { failures, hasBeenReady, phase, phaseSince }: InstanceWithStreak,
  now: number,
): FailureStreak | undefined {
  if (failures === undefined || phase === 'stopping' || phase === 'unreachable' || phase === 'replaced')
    return undefined;
  return hasBeenReady === true && now - phaseSince >= failures.recoveryMs ? undefined : failures;
}

/**
 * Returns how long a repeatedly failing instance must wait before it may preempt tasks. The delay is finite, because
 * the cause may go away.
 */
export function preemptionDelayMs({ count }: Pick<FailureStreak, 'count'> = { count: 0 }): number {
  return count < 2 ? 0 : backoffMs(PREEMPTION_DELAY_MS.first, PREEMPTION_DELAY_MS.max, count - 2);
}

const LOOP_TEXTS: Readonly<Record<Exclude<TaskFailureCode, 'run-failed'>, (count: number) => string>> = {
  'image-unavailable': (count) => `failed to start ${count} times`,
  'launch-failed': (count) => `failed to start ${count} times`,
  'crash-loop': (count) => `is in a crash loop: its task exited ${count} times`,
  unhealthy: (count) => `does not become ready: ${count} tasks in a row were killed`,
};

/** Describes a loop as the predicate of a sentence about an app or a version. */
export function describeLoop(code: keyof typeof LOOP_TEXTS, count: number): string {
  return LOOP_TEXTS[code](count);
}

export function isInCrashLoop(instance: InstanceWithStreak, now: number): boolean {
  return (currentStreakOf(instance, now)?.count ?? 0) >= LOOP_FAILURES;
}
