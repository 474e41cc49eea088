/**
 * Decides which app changes require new tasks. Scheduler-only settings are updated in place. As in Marathon, health and
 * readiness checks are part of the configuration: a wrong check can kill every instance, so it must go through a
 * rollout. An instance's checks therefore never change, and their results can be stored by index.
 */
import type { AppSpec } from './app-spec.js';
import { APP_FIELDS, fieldsWith } from './fields.js';
import type { ImageDigests } from './image-digests.js';
import { withMemberIndex } from './index-placeholder.js';

const IN_PLACE: ReadonlySet<string> = new Set(fieldsWith(APP_FIELDS, 'inPlace').map(({ name }) => name));

export function needsNewTasks(before: AppSpec, after: AppSpec): boolean {
  return !isDeepEqual(partOfTasks(before), partOfTasks(after));
}

type PinnedSpec = { readonly spec: AppSpec; readonly imageDigests?: ImageDigests | undefined };

/** Whether two versions of an app would launch identical tasks, ignoring secret versions. */
export function haveSameTasks(a: PinnedSpec, b: PinnedSpec): boolean {
  return isDeepEqual(a.imageDigests, b.imageDigests) && !needsNewTasks(a.spec, b.spec);
}

function partOfTasks(spec: AppSpec): Record<string, unknown> {
  // `hasMembers` changes in place, unless it decides whether a placeholder is replaced.
  const usesIndex = spec.hasMembers && !isDeepEqual(withMemberIndex(spec, 0), spec) ? true : undefined;
  return { ...Object.fromEntries(Object.entries(spec).filter(([key]) => !IN_PLACE.has(key))), usesIndex };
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

/**
 * Returns a restored definition with the current backup settings. Restoring the old settings could disable backups, or
 * delete some because of a smaller `keep`.
 */
export function withBackupOf<Spec extends Pick<AppSpec, 'backup'>>(
  spec: Spec,
  { backup }: Pick<AppSpec, 'backup'>,
): Spec {
  return spec.backup === backup ? spec : { ...spec, backup };
}
