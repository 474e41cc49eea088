/** Decides whether a corrected document may replace an app's deployment without `force`. Pure. */

import type { AppAssessment } from '../diagnosis/assess-app.js';
import { currentStreakOf } from '../diagnosis/failure-streak.js';
import type { VerdictCode } from '../records/verdict.js';

/** Verdict codes of a pending deployment that is blocked, and will not finish just by waiting. */
const OBSTACLES: ReadonlySet<VerdictCode> = new Set<VerdictCode>([
  'rolling-back',
  'unplaced',
  'over-quota',
  'secret-unavailable',
  'volume-unavailable',
  'agent-unreachable',
]);

export function isObstacle(code: VerdictCode): boolean {
  return OBSTACLES.has(code);
}

/**
 * Whether the app's deployment is failing or blocked. One task failure is enough, so that the user can deploy a fix
 * before the whole deployment is declared failed.
 */
export function isFailing({ instances, now, rollout, verdict }: AppAssessment): boolean {
  if (verdict.state === 'failed' || OBSTACLES.has(verdict.code)) return true;
  const deployed = instances.filter(({ configId }) => configId === rollout?.to);
  return deployed.some((instance) => instance.isHealthy === false || currentStreakOf(instance, now) !== undefined);
}
