/** Warns when a volume loses `protect: true`, and suggests that key for a volume that has a backup. Pure. */

import type { ProjectDocument } from '../formats/native/document-schema.js';
import { volumesOf } from '../formats/native/read-project.js';
import type { AppSpec } from '../spec/app-spec.js';
import { backupMountsOf } from '../spec/backup-coverage.js';
import type { JobSpec } from '../spec/job-spec.js';
import { listMounts } from '../spec/mounts.js';
import { effectiveProtectionOf, type ProjectSpec } from '../spec/project-spec.js';
import type { FieldError } from '../spec/spec-errors.js';
import type { PlannedObject } from './plan-state.js';

/** Returns the warnings for the volumes whose key is in the app's definition. */
export function warnOfProtection({ before, kind, spec }: PlannedObject): readonly string[] {
  if (kind !== 'app') return [];
  const earlier = before === undefined ? [] : listMounts(before.spec);
  const unprotected = listMounts(spec).flatMap(({ name, protect }) =>
    protect !== true && earlier.some((one) => one.name === name && one.protect) ? describeRemoval(name) : [],
  );
  const suggestions = listBackedUpWithoutKey(spec, spec.backup)
    .filter((name) => !name.includes(':') && !unprotected.includes(describeRemoval(name)))
    .map(describeSuggestion);
  return [...new Set([...unprotected, ...suggestions])];
}

/** Returns the warnings for a project's shared volumes, and the suggestions for all volumes that its `backup` covers. */
export function warnOfProjectProtection(
  project: ProjectDocument,
  services: readonly (AppSpec | JobSpec)[],
  current: ProjectSpec | undefined,
): readonly FieldError[] {
  const declared = Array.from(volumesOf(project), ([name, keys]) => ({
    ...keys,
    name,
    protect: effectiveProtectionOf({ protect: keys.protect, storageClass: keys.class }),
  }));
  const removed = declared.flatMap(({ name, per_instance, protect }) =>
    effectiveProtectionOf(current?.volumes[name]) && !protect && !per_instance ? `${project.name}:${name}` : [],
  );
  const hasKey = (volume: string) =>
    declared.some(({ name, protect }) => volume === `${project.name}:${name}` && protect !== undefined);
  const suggested = services
    .flatMap((spec) => listBackedUpWithoutKey(spec, project.backup))
    .filter((volume) => !hasKey(volume) && !removed.includes(volume));
  return [...removed.map(describeRemoval), ...[...new Set(suggested)].map(describeSuggestion)].map((why) => ({
    at: ['volumes'],
    why,
  }));
}

/** Names the volumes that `backup` covers, and for which the service's own definition has no key. */
function listBackedUpWithoutKey(spec: AppSpec | JobSpec, backup: AppSpec['backup']): readonly string[] {
  const covered = (backup ? backupMountsOf(spec, backup) : []).filter(({ app, isExcluded }) => app && !isExcluded);
  return listMounts(spec).flatMap(({ name, path, protect }) =>
    protect === undefined && covered.some((one) => one.path === path) ? name : [],
  );
}

function describeRemoval(volume: string): string {
  return `the volume ${volume} is no longer protected, so a service can start on other data in its place. To keep the protection, set "protect: true"`;
}

function describeSuggestion(volume: string): string {
  return `the volume ${volume} has a backup, but is not protected. Set "protect: true" on it, which restarts nothing. See: mesoctl help reference/protected-volumes`;
}
