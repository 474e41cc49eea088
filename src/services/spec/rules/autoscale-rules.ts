/** The rules for the definition of an autoscaled app or pod. Pure. */

import type { AppSpec, Autoscale } from '../app-spec.js';
import { hasPersistentVolumes } from '../app-traits.js';
import type { FieldError } from '../spec-errors.js';

const at = ['instances'];

/**
 * Returns the maximum instance count that the app can reach. Limits are validated against this count up front, because
 * the autoscaler does not check them.
 */
export function maxInstancesOf({ autoscale, instances }: AppSpec): number {
  return instances > 0 && autoscale !== undefined ? autoscale.max : instances;
}

/**
 * Sets an autoscaled definition's instance count to the running app's count, clamped to the range. `spec.instances`
 * matters only if it is 0 or the app is not running.
 */
export function withAutoscaledCount(spec: AppSpec, current: AppSpec | undefined): AppSpec {
  const { autoscale, instances } = spec;
  if (autoscale === undefined || instances === 0) return spec;
  return { ...spec, instances: Math.min(autoscale.max, Math.max(autoscale.min, current?.instances || instances)) };
}

export function formatAutoscale({ cpu, max, min }: Autoscale): string {
  return `${min} to ${max} at ${Number((cpu * 100).toFixed(4))}% CPU`;
}

export function* validateAutoscale(app: AppSpec): Iterable<FieldError> {
  if (app.autoscale === undefined) return;
  const { cpu, max, min } = app.autoscale;
  if (min < 1) yield { at, why: '"min" must be at least 1, because an app without instances has no CPU usage' };
  if (max < min) yield { at, why: `"max" must be at least "min", which is ${min}` };
  if (cpu === 0) yield { at, why: '"cpu" must be more than 0%' };
  if (app.cpus === 0) yield { at, why: 'autoscaling targets a share of "cpus", which must be more than 0' };
  if (app.allAgents === true) yield { at, why: '"all" cannot be combined with autoscaling' };
  if (hasPersistentVolumes(app))
    yield { at, why: 'an app with persistent volumes cannot autoscale, because each instance has its own data' };
}

/**
 * Rejects a request that only changes an autoscaled app's instance count, because it would have no effect. Scaling to
 * or from 0 is allowed. So are requests with other keys, because a complete definition may contain a stale count.
 */
export function* validateScaleRequest(json: object, existing: AppSpec | undefined): Iterable<FieldError> {
  const { id: _, instances, ...others } = json as Readonly<Record<string, unknown>>;
  if (!existing?.autoscale || existing.instances === 0 || Object.keys(others).length > 0) return;
  if (typeof instances === 'number' && instances > 0 && instances !== existing.instances)
    yield { at, why: `${existing.id} autoscales. For a fixed number, also send "autoscale": null` };
}
