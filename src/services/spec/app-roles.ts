/** Which role an app or a pod has. Unless its group decides it may name any: that of another Marathon is whatever its flags said. Pure. */
import { DEFAULT_ROLE } from '../../wire/validation/roles.js';
import { segmentsOf } from './app-id.js';
import type { AppJson } from './app-shape.js';
import type { AppSpec } from './app-spec.js';
import { RESIDENT_ROLE } from './resident-rules.js';

export interface RoleOptions {
  /** Its top-level group is the only role for new apps. */
  readonly enforceRole: boolean;
  readonly existing: AppSpec | undefined;
  /** It needs a role to reserve for, and keeps it. */
  readonly isResident: boolean;
  /** The only role of the caller's account. It replaces the built-in default. */
  readonly accountRole: string | undefined;
}

export interface Roles {
  /** If it names none. */
  readonly role: string;
  /** That it may have. */
  readonly roles: readonly string[];
}

export function rolesFor(
  id: string,
  { acceptedResourceRoles: accepted = [], role: named }: Pick<AppJson, 'acceptedResourceRoles' | 'role'>,
  { accountRole, enforceRole, existing, isResident }: RoleOptions,
): Roles {
  const [top, ...below] = segmentsOf(id);
  const enforced = enforceRole && below.length > 0 ? top : undefined;
  // Files from before Marathon 1.9 have no `role`, and name theirs only among the accepted ones.
  const candidates = isResident
    ? [existing?.role, enforced, accountRole, RESIDENT_ROLE]
    : [enforced, ...accepted, accountRole];
  const role = candidates.find((name) => name !== undefined && name !== DEFAULT_ROLE) ?? DEFAULT_ROLE;
  return {
    role,
    roles: enforced === undefined ? [named ?? role] : [...new Set([enforced, existing?.role ?? enforced])],
  };
}
