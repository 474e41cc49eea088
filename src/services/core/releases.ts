/** Chooses the version that a rollback restores. `versions` are those of one app, newest first, including the current one. Pure. */
import { faultsOfApp } from '../spec/app-rules.js';
import type { AppSpec } from '../spec/app-spec.js';
import { isSame } from './configuration.js';
import type { App } from './model.js';

export function lastHealthyOf(versions: readonly App[]): App | undefined {
  return versions.find(({ isUnproven }) => isUnproven !== true);
}

/**
 * The newest healthy version that differs from the current one in more than its instance count. An app that stays without instances has no
 * healthy versions, so any earlier release will do for it.
 */
export function previousReleaseOf([current, ...older]: readonly App[]): App | undefined {
  const releases = older.filter(({ spec }) => !isSame({ ...spec, instances: 0 }, { ...current?.spec, instances: 0 }));
  return lastHealthyOf(releases) ?? (current?.spec.instances === 0 ? releases[0] : undefined);
}

/** An older definition with the current instance count. It keeps its own count if it does not allow that many, as a single-instance app does not. */
export function withInstances(spec: AppSpec, instances: number): AppSpec {
  const scaled = { ...spec, instances };
  return faultsOfApp(scaled, [spec.role]).some(({ at }) => at[0] === 'instances') ? spec : scaled;
}
