/** Builds the definition that a rollback deploys: the old version with some of the current settings. Pure. */

import type { AppSpec } from '../app-spec.js';
import { withBackupOf } from '../configuration.js';
import { validateApp } from '../rules/app-rules.js';

/**
 * Returns `restored` with the app's current backup settings and scaling (`instances`, `allAgents`, `autoscale`). If the
 * current count is invalid for `restored`, as for a single-instance app, `restored` keeps its own scaling.
 */
export function toRollbackSpec(
  restored: AppSpec,
  { allAgents, autoscale, backup, instances }: Pick<AppSpec, 'allAgents' | 'autoscale' | 'backup' | 'instances'>,
): AppSpec {
  const spec = withBackupOf(restored, { backup });
  const scaled = { ...spec, allAgents, autoscale, instances };
  return validateApp(scaled, [spec.role]).some(({ at }) => at[0] === 'instances') ? spec : scaled;
}
