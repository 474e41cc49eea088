/**
 * Detects conflicting ids. As in Marathon, an app and a group cannot share an id, because dependencies and paths would
 * be ambiguous.
 */
import { parentGroupId } from '../../spec/app-id.js';
import type { Group } from '../model/records.js';
import type { AppChange } from '../protocol/protocol.js';
import type { ServicesState } from '../state/services-state.js';
import { ancestorGroupIds } from './dependencies.js';

const groupIdsOf = ({ id }: { readonly id: string }) => ancestorGroupIds(id);

/**
 * Returns an error if a new app or group id conflicts with another. `groups` holds the changed groups; null means
 * deleted. Conflicts that are already stored are ignored, so those apps can still be changed.
 */
export function findIdClash(
  state: Pick<ServicesState, 'apps' | 'groups'>,
  apps: readonly AppChange[],
  groups: ReadonlyMap<string, Group | null>,
): string | undefined {
  const specs = new Map(apps.map(({ id, spec }) => [id, spec]));
  const wasApp = (id: string) => state.apps.get(id)?.isDeleting === false;
  const isApp = (id: string) => (specs.has(id) ? specs.get(id) !== null : wasApp(id));
  const newApps = new Set([...specs.keys()].filter((id) => isApp(id) && !wasApp(id)));
  const newGroups = [...groups.keys()].filter((id) => groups.get(id) !== null && !state.groups.has(id));

  for (const id of [...newApps, ...newGroups]) {
    const app = ancestorGroupIds(newApps.has(id) ? id : `${id}/`).find(isApp);
    if (app !== undefined) return `${app} is an app or a pod and cannot also be a group: choose another id for ${id}`;
  }
  if (newApps.size === 0) return undefined;

  const newAppAt = (id: string): string | undefined => {
    for (let at = id; at !== '/'; at = parentGroupId(at)) if (newApps.has(at)) return at;
    return undefined;
  };
  let taken: string | undefined;
  for (const { spec } of state.apps.listBy(groupIdsOf, newApps))
    if (isApp(spec.id)) taken ??= newAppAt(parentGroupId(spec.id));
  for (const id of state.groups.keys()) if (groups.get(id) !== null) taken ??= newAppAt(id);
  if (taken !== undefined)
    return `${taken} is a group and cannot also be an app or a pod: choose another id, or delete the group first`;
  return undefined;
}
