/**
 * Computes the roles of each group: those of its apps, its subgroups and the project with the same name. A group that
 * enforces a role adds that role; any other group adds the roles to which its creator was bound. Pure.
 */

import type { Group } from '../core/model/records.js';
import type { ServicesView } from '../core/model/view.js';
import { isWithinGroup, parentGroupId } from '../spec/app-id.js';
import type { Permissions } from './permissions.js';

/**
 * Roles of every group except the root, keyed by group id. An empty group created by an unbound account has an empty
 * set.
 */
export type RolesByGroupId = ReadonlyMap<string, ReadonlySet<string>>;

export const HIDDEN_MEMBERS_MESSAGE =
  'Cannot change the group: the group or one of its members belongs to a role that you may not use. Change your own apps separately';

export function findGroupRoles({ apps, groups, projects }: ServicesView): RolesByGroupId {
  const found = new Map<string, Set<string>>();
  const addUpwards = (group: string, roles: readonly string[]) => {
    for (let id = group; id !== '/'; id = parentGroupId(id)) {
      const known = found.get(id) ?? new Set();
      for (const role of roles) known.add(role);
      found.set(id, known);
    }
  };
  for (const { spec } of apps.values()) addUpwards(parentGroupId(spec.id), [spec.role]);
  for (const { enforceRole, id, roles = [] } of groups.values()) addUpwards(id, enforceRole ? [id.slice(1)] : roles);
  for (const [name, [{ plan }]] of projects) addUpwards(`/${name}`, [plan.spec.role]);
  return found;
}

/** Returns the stored groups that have no role, or a role that the caller may see. */
export function visibleGroups(view: ServicesView, permissions: Permissions): ReadonlyMap<string, Group> {
  if (permissions.seesAll || view.groups.size === 0) return view.groups;
  const groupRoles = findGroupRoles(view);
  return new Map([...view.groups].filter(([id]) => canViewGroup(groupRoles.get(id), permissions)));
}

/** A group is visible if it has no role, or one that the caller may see. */
export function canViewGroup(groupRoles: Iterable<string> | undefined, permissions: Permissions): boolean {
  const roles = [...(groupRoles ?? [])];
  return roles.length === 0 || roles.some((role) => permissions.maySee({ role }));
}

/** Returns whether the group contains apps or groups that the caller may not see. */
export function hasHiddenMembers(view: ServicesView, permissions: Permissions, id: string): boolean {
  if (permissions.seesAll) return false;
  const visible = visibleGroups(view, permissions);
  return (
    [...view.apps.values()].some(({ spec }) => isWithinGroup(spec.id, id) && !permissions.maySee(spec)) ||
    [...view.groups.keys()].some((group) => isWithinGroup(group, id) && !visible.has(group))
  );
}
