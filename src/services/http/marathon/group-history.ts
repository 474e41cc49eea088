/**
 * Reconstructs a group at an earlier version from app histories and the archive. Includes only apps that the caller may
 * see.
 */

import { canViewGroup, findGroupRoles, visibleGroups } from '../../auth/group-roles.js';
import { isArchiveGap } from '../../core/apps/archive.js';
import { MAX_PREVIOUS_VERSIONS } from '../../core/apps/history.js';
import type { ArchiveEntry, Group } from '../../core/model/records.js';
import type { App } from '../../records/apps.js';
import { isWithinGroup } from '../../spec/app-id.js';
import type { ApiRequest } from '../api-request.js';
import { listAppsAndPods } from './app-list.js';

export interface PastGroup {
  readonly apps: readonly App[];
  /** The settings of the group and of the groups below it. */
  readonly groups: ReadonlyMap<string, Group>;
  /** The id of an app or group whose state at that version is no longer stored. Undefined if the result is complete. */
  readonly incomplete: string | undefined;
}

/** Every version at which something in the group changed, newest first. */
export function groupVersionsOf(request: ApiRequest, id: string): readonly string[] {
  const versions = [
    ...historiesWithin(request, id).flatMap((history) => history.map(({ version }) => version)),
    ...visibleGroupSettingsWithin(request, id).map(({ version }) => version),
    ...archivedWithin(request, id).flatMap(({ group, until, versions }) => [
      until,
      ...[...versions, group ?? []].flat().map(({ version }) => version),
    ]),
  ];
  return [...new Set(versions)].sort().reverse();
}

/** The version of the last deletion or replacement in the group; an empty string if there was none. */
export function lastArchivedAt(request: ApiRequest, id: string): string {
  const versions = archivedWithin(request, id).map(({ until }) => until);
  return versions.sort().at(-1) ?? '';
}

export function reconstructGroupAtVersion(request: ApiRequest, id: string, version: string): PastGroup {
  const archived = archivedWithin(request, id).filter(({ until }) => version < until);
  let incomplete = archived.find(isArchiveGap)?.id;
  const apps: App[] = [];
  const deleted = archived.map(({ versions }) => versions).filter(({ length }) => length > 0);
  for (const history of [...historiesWithin(request, id), ...deleted]) {
    const app = appAt(history, version);
    if (app === 'unknown') incomplete ??= history[0]?.spec.id;
    else if (app !== undefined) apps.push(app);
  }
  // Older entries overwrite newer ones, leaving each group's oldest settings that were still in effect after `version`.
  const newestFirst = archived.toSorted((a, b) => (a.until < b.until ? 1 : -1)).flatMap(({ group }) => group ?? []);
  const lasting = new Map(
    [...visibleGroupSettingsWithin(request, id), ...newestFirst].map((group) => [group.id, group]),
  );
  return { apps, groups: new Map([...lasting].filter(([, { createdAt = '' }]) => createdAt <= version)), incomplete };
}

/**
 * Returns the app as of `version`, undefined if it was created later, or 'unknown' if that version is no longer stored.
 */
function appAt(history: readonly App[], version: string): App | 'unknown' | undefined {
  const createdAt = history[0]?.createdAt;
  if (createdAt !== undefined && version < createdAt) return undefined;
  const index = history.findIndex((app) => app.version <= version);
  if (index === -1) return createdAt === undefined && history.length <= MAX_PREVIOUS_VERSIONS ? undefined : 'unknown';
  // Beyond the limit only the versions that tasks or a rollback need are kept, so the ones in between are missing.
  return index > MAX_PREVIOUS_VERSIONS && history[index]?.version !== version ? 'unknown' : history[index];
}

function historiesWithin({ permissions, services: { view } }: ApiRequest, id: string): readonly (readonly App[])[] {
  return listAppsAndPods(view)
    .filter(({ spec }) => spec.id !== id && isWithinGroup(spec.id, id) && permissions.maySee(spec))
    .map(({ spec }) => view.versionsOf(spec.id));
}

/** Returns the stored settings of the group and its subgroups that the caller may see. */
export function visibleGroupSettingsWithin({ permissions, services }: ApiRequest, id: string): readonly Group[] {
  return [...visibleGroups(services.view, permissions).values()].filter((group) => isWithinGroup(group.id, id));
}

function archivedWithin({ permissions, services }: ApiRequest, id: string): readonly ArchiveEntry[] {
  const groupRoles = permissions.seesAll ? undefined : findGroupRoles(services.view);
  return [...services.view.archive.values()].filter((entry) => {
    const [app] = entry.versions;
    if (!isWithinGroup(entry.id, id)) return false;
    if (app !== undefined) return entry.id !== id && permissions.maySee(app.spec);
    // Gap markers and settings from an unbound account fall back to the group's current roles.
    const stored = entry.group?.enforceRole === true ? [entry.id.slice(1)] : entry.group?.roles;
    return canViewGroup(stored ?? groupRoles?.get(entry.id), permissions);
  });
}
