/** Serializes apps and groups as Marathon's group tree. Pure. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { isWithinGroup, parentGroupId, segmentsOf } from '../../spec/app-id.js';
import type { GroupSettings } from './read-group.js';

export interface SerializedGroup<App> {
  readonly id: string;
  readonly apps: readonly App[];
  readonly dependencies: readonly string[];
  readonly groups: readonly SerializedGroup<App>[];
  readonly pods: readonly object[];
  readonly version: string;
  /** Present only if true, because strict clients do not know this field. */
  readonly enforceRole?: true;
}

/**
 * Builds the tree of group `id`, or returns undefined if it does not exist. `apps` and `pods` hold the serialized
 * members by id. A group exists if it has members or stored settings.
 */
export function serializeGroupTree<App>(
  id: string,
  apps: ReadonlyMap<string, App>,
  notes: ReadonlyMap<string, GroupSettings>,
  version: string,
  pods: ReadonlyMap<string, object> = new Map(),
): SerializedGroup<App> | undefined {
  const childrenOf = new Map<string, Set<string>>();
  const register = (group: string): void => {
    if (childrenOf.has(group)) return;
    childrenOf.set(group, new Set());
    if (group === '/' || group === id) return;
    register(parentGroupId(group));
    childrenOf.get(parentGroupId(group))?.add(group);
  };
  if (id === '/') register('/');
  const appsOf = byGroup(apps, id);
  const podsOf = byGroup(pods, id);
  for (const group of [...appsOf.keys(), ...podsOf.keys()]) register(group);
  for (const group of notes.keys()) if (isWithinGroup(group, id)) register(group);
  if (!childrenOf.has(id)) return undefined;
  const write = (group: string): SerializedGroup<App> => ({
    id: group,
    apps: appsOf.get(group) ?? [],
    dependencies: notes.get(group)?.dependencies ?? [],
    groups: [...(childrenOf.get(group) ?? [])].map(write),
    pods: podsOf.get(group) ?? [],
    version,
    ...(notes.get(group)?.enforceRole === true && segmentsOf(group).length === 1 ? { enforceRole: true as const } : {}),
  });
  return write(id);
}

/** Groups the items below `top` by their parent group. */
function byGroup<Item>(items: ReadonlyMap<string, Item>, top: string): ReadonlyMap<string, readonly Item[]> {
  const found = new Map<string, Item[]>();
  for (const [id, item] of items) {
    if (id === top || !isWithinGroup(id, top)) continue;
    getOrInsert(found, parentGroupId(id), () => []).push(item);
  }
  return found;
}
