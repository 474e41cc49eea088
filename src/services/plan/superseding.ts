/** Decides whether a corrected document may replace an app's deployment without `force`. Pure. */
import type { VerdictCode } from '../api/verdict.js';
import type { AppFacts } from '../diagnosis/app-obstacle.js';
import { currentStreakOf } from '../diagnosis/failure-streak.js';
import { verdictOf } from '../diagnosis/verdict.js';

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
export function isFailing(app: AppFacts, now: number): boolean {
  const { code, state } = verdictOf({ kind: 'app', app, now });
  if (state === 'failed' || OBSTACLES.has(code)) return true;
  const deployed = app.instances.filter(({ configId }) => configId === app.rollout?.to);
  return deployed.some((instance) => instance.isHealthy === false || currentStreakOf(instance, now) !== undefined);
}
