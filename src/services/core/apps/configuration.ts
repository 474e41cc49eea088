/**
 * Decides which changes of an app need new tasks. Keys that only steer the scheduler change in place.
 *
 * Health and readiness checks belong to the configuration, as in Marathon. A wrong check can kill every instance, so it has to pass a rollout.
 * The checks of an instance therefore never change, and its results can be kept by index.
 */
import type { AppSpec } from '../../spec/app-spec.js';

const IN_PLACE: ReadonlySet<string> = new Set<keyof AppSpec>([
  'instances',
  'dependencies',
  'backoffSeconds',
  'backoffFactor',
  'maxLaunchDelaySeconds',
  'upgradeStrategy',
  'killSelection',
  'unreachableStrategy',
  'rollout',
  'accountDefaults',
]);

export function needsNewTasks(before: AppSpec, after: AppSpec): boolean {
  return !isDeepEqual(partOfTasks(before), partOfTasks(after));
}

function partOfTasks(spec: AppSpec): Record<string, unknown> {
  return Object.fromEntries(Object.entries(spec).filter(([key]) => !IN_PLACE.has(key)));
}

/** Deep equality that treats undefined properties as absent. */
export function isDeepEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (Array.isArray(a) !== Array.isArray(b)) return false;
  const [x, y] = [a as Record<string, unknown>, b as Record<string, unknown>];
  const keys = new Set([...Object.keys(x), ...Object.keys(y)]);
  for (const key of keys) if (!isDeepEqual(x[key], y[key])) return false;
  return true;
}
