/** Assesses an app once, so that its state, verdict, problem and symptom agree. Pure; times are Unix ms. */

import { isRolloutActive } from '../records/apps.js';
import { GRACE_MS } from '../records/grace-periods.js';
import type { FailureStreak, LeaderVacancy } from '../records/instances.js';
import type { Verdict } from '../records/verdict.js';
import { type AppFacts, findObstacle } from './app-obstacle.js';
import { type ExaminedApp, judgeApp } from './app-verdict.js';
import { currentStreakOf } from './failure-streak.js';

export interface AppAssessment extends ExaminedApp {
  readonly verdict: Verdict;
  readonly isShortageExpected: boolean;
}

/** The facts have the shape of a report, so a client can assess the apps of a scheduler that is older than 0.3.0. */
export function assessApp(facts: AppFacts, now: number): AppAssessment {
  const app = { now, obstacle: findObstacle(facts, now), streak: findLongestStreak(facts, now), ...facts };
  const verdict = judgeApp(app);
  return Object.assign(app, { verdict, isShortageExpected: verdict.state !== 'failed' && isShortageExpected(app) });
}

/** Returns the app's vacancy once it has lasted longer than a handover. A planned handover gets more time. */
export function findOverdueVacancy({ leaderVacancy, now, rollout, stopping }: ExaminedApp): LeaderVacancy | undefined {
  const isPlanned = isRolloutActive(rollout) || Boolean(stopping?.length);
  const graceMs = isPlanned ? GRACE_MS.shortage : GRACE_MS.handover;
  return leaderVacancy && now - leaderVacancy.since >= graceMs ? leaderVacancy : undefined;
}

/**
 * Returns the longest failure streak of the current configuration's instances. A `run-failed` streak is returned
 * regardless of its length, because it is final.
 */
function findLongestStreak({ instances, rollout }: AppFacts, now: number): FailureStreak | undefined {
  let longest: FailureStreak | undefined;
  for (const instance of instances) {
    const streak =
      instance.configId === (rollout?.to ?? instance.configId) ? currentStreakOf(instance, now) : undefined;
    if (streak?.code === 'run-failed') return streak;
    if (streak !== undefined && streak.count > (longest?.count ?? 0)) longest = streak;
  }
  return longest;
}

/**
 * Whether instances are missing only because a deployment is in progress. Always false if a previously running app has
 * no ready instance.
 */
function isShortageExpected({ instances, lastFailure, now, ready, rollout, wait }: ExaminedApp): boolean {
  if (rollout === undefined || !isRolloutActive(rollout)) return false;
  if (now - rollout.progressAt >= GRACE_MS.shortage) return false;
  if (ready === 0 && rollout.from !== undefined && rollout.instancesBefore > 0) return false;
  if (wait !== undefined && now - wait.since >= GRACE_MS.unplacedProblem) return false;
  if (instances.some(({ phase }) => phase === 'unreachable')) return false;
  return lastFailure === undefined || lastFailure.at < rollout.progressAt;
}
