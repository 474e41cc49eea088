/**
 * Determines the role of an app or pod. Any role is allowed unless its group enforces one, because definitions from
 * another Marathon may use whatever role its flags set. Pure.
 */
import { DEFAULT_ROLE } from '../../../wire/validation/roles.js';
import { segmentsOf } from '../app-id.js';
import type { AppSpec } from '../app-spec.js';
import { DEFAULT_RESIDENT_ROLE } from '../rules/resident-rules.js';
import type { AppJson } from '../schemas/app-schema.js';

export interface RoleOptions {
  /** True if new apps must use the name of their top-level group as role. */
  readonly enforceRole: boolean;
  readonly existing: AppSpec | undefined;
  /** True if the app has persistent volumes, so it needs a reservable role that never changes. */
  readonly isResident: boolean;
  /** The only role of the caller's account. It replaces the built-in default. */
  readonly accountRole: string | undefined;
}

export interface ResolvedAppRoles {
  /** The default role, used if the definition has none. */
  readonly role: string;
  /** The roles that the app is allowed to use. */
  readonly roles: readonly string[];
}

export function resolveAppRoles(
  id: string,
  { acceptedResourceRoles: accepted = [], role: named }: Pick<AppJson, 'acceptedResourceRoles' | 'role'>,
  { accountRole, enforceRole, existing, isResident }: RoleOptions,
): ResolvedAppRoles {
  const [top, ...below] = segmentsOf(id);
  const enforced = enforceRole && below.length > 0 ? top : undefined;
  // Definitions from before Marathon 1.9 have no `role`, and specify it only in the accepted resource roles.
  const candidates = isResident
    ? [existing?.role, enforced, accountRole, DEFAULT_RESIDENT_ROLE]
    : [enforced, ...accepted, accountRole];
  const role = candidates.find((name) => name !== undefined && name !== DEFAULT_ROLE) ?? DEFAULT_ROLE;
  return {
    role,
    roles: enforced === undefined ? [named ?? role] : [...new Set([enforced, existing?.role ?? enforced])],
  };
}
