/**
 * The roles that a group belongs to: those of the apps below it, those of the bound accounts that created it or a group below it, and its own name
 * if it enforces that role. Pure.
 */
import type { Group } from '../core/model.js';
import type { ServicesView } from '../core/view.js';
import { parentOf } from '../spec/app-id.js';
import type { Permissions } from './permissions.js';

/** Has an entry for each group that exists, except the root. The set is empty for an empty group that an unbound account created. */
export type GroupRoles = ReadonlyMap<string, ReadonlySet<string>>;

export function findGroupRoles({ apps, groups }: ServicesView): GroupRoles {
  const found = new Map<string, Set<string>>();
  const addUpwards = (group: string, roles: readonly string[]) => {
    for (let id = group; id !== '/'; id = parentOf(id)) {
      const known = found.get(id) ?? new Set();
      for (const role of roles) known.add(role);
      found.set(id, known);
    }
  };
  for (const { spec } of apps.values()) addUpwards(parentOf(spec.id), [spec.role]);
  for (const { enforceRole, id, roles = [] } of groups.values()) addUpwards(id, enforceRole ? [id.slice(1)] : roles);
  return found;
}

/** Returns the stored groups that have no role, or a role that the caller may see. */
export function visibleGroups(view: ServicesView, permissions: Permissions): ReadonlyMap<string, Group> {
  if (permissions.seesAll || view.groups.size === 0) return view.groups;
  const groupRoles = findGroupRoles(view);
  const isVisible = (id: string) => {
    const roles = [...(groupRoles.get(id) ?? [])];
    return roles.length === 0 || roles.some((role) => permissions.maySee({ role }));
  };
  return new Map([...view.groups].filter(([id]) => isVisible(id)));
}
