/** Marathon's events about individual health checks. Marathon publishes none of them for pods. */

import { serializeHealthCheck } from '../../formats/marathon/write-app.js';
import type { App } from '../../records/apps.js';
import type { AppSpec, HealthCheck } from '../../spec/app-spec.js';
import type { ServicesContext } from '../step/context.js';
import { publishEvent } from './publish.js';

/**
 * Publishes events for added and removed health checks. Unchanged checks are also published as added, because Marathon
 * reregisters them for each app version.
 */
export function publishCheckChanges(context: ServicesContext, before: App | undefined, after: App): void {
  if (after.spec.pod !== undefined) return;
  const appId = after.spec.id;
  const checks = activeChecksOf(after);
  const kept = new Set(checks.map(textOf));
  for (const old of activeChecksOf(before))
    if (!kept.has(textOf(old))) publishEvent(context, 'remove_health_check_event', { appId });
  for (const check of checks)
    publishEvent(context, 'add_health_check_event', {
      appId,
      version: after.version,
      healthCheck: serializeHealthCheck(check),
    });
}

export function publishFailedCheck(
  context: ServicesContext,
  spec: AppSpec,
  instanceId: string,
  check: HealthCheck,
): void {
  // The settings of an image's HEALTHCHECK are known only to the agent.
  if (spec.pod !== undefined || !spec.healthChecks.includes(check)) return;
  // In this event, Marathon's `taskId` holds the instance id.
  publishEvent(context, 'failed_health_check_event', {
    appId: spec.id,
    taskId: instanceId,
    healthCheck: serializeHealthCheck(check),
  });
}

function activeChecksOf(app: App | undefined): readonly HealthCheck[] {
  return app === undefined || app.isDeleting ? [] : app.spec.healthChecks;
}

/** Serializes a check with sorted keys, so that equal checks give the same text. */
function textOf(check: object): string {
  return JSON.stringify(check, [...Object.keys(check).sort(), 'value']);
}
