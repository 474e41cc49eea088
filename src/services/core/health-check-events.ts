/** Marathon's events about individual health checks. Marathon publishes none of them for pods. */
import type { AppSpec, HealthCheck } from '../spec/app-spec.js';
import { writeHealthCheck } from '../spec/write-app.js';
import { isSame } from './configuration.js';
import type { Context } from './context.js';
import type { App } from './model.js';
import { tell } from './tell.js';

/** Marathon registers the checks again for each version of an app, so unchanged checks are published as added, too. */
export function publishCheckChanges(context: Context, before: App | undefined, after: App): void {
  if (after.spec.pod !== undefined) return;
  const appId = after.spec.id;
  const checks = activeChecksOf(after);
  for (const old of activeChecksOf(before))
    if (!checks.some((check) => isSame(check, old))) tell(context, 'remove_health_check_event', { appId });
  for (const check of checks)
    tell(context, 'add_health_check_event', { appId, version: after.version, healthCheck: writeHealthCheck(check) });
}

export function publishFailedCheck(context: Context, spec: AppSpec, instanceId: string, check: HealthCheck): void {
  // The settings of an image's HEALTHCHECK are known only to the agent.
  if (spec.pod !== undefined || !spec.healthChecks.includes(check)) return;
  // In this event, Marathon's `taskId` holds the instance id.
  tell(context, 'failed_health_check_event', {
    appId: spec.id,
    taskId: instanceId,
    healthCheck: writeHealthCheck(check),
  });
}

function activeChecksOf(app: App | undefined): readonly HealthCheck[] {
  return app === undefined || app.isDeleting ? [] : app.spec.healthChecks;
}
