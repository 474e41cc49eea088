/**
 * Which role owns the name of an app, group, job, project, secret or image repository. Names are segments joined by
 * "/". `projectRole` is the role of the project that the first segment names. Pure. See "Names and rights" in
 * ../DESIGN.md.
 */
import { topLevelRole } from '../../wire/validation/roles.js';
import { DEFAULT_SECRET_ROLES, secretAllowsRole } from '../secrets/secret-rules.js';
import { type BoundRoles, isBoundTo } from './shares.js';
import { type Teams, teamOf, teamsOf } from './teams.js';

/** Returns the role of the name's project or else of its team, or undefined if any role may use the name. */
export function ownerOfName(teams: Teams, name: string, projectRole: string | undefined): string | undefined {
  return projectRole ?? teamOf(teams, name)?.name;
}

/** Returns an error clause if an account with `boundRoles` may not create an object of this name. */
export function whyNameIsReserved(
  teams: Teams,
  boundRoles: BoundRoles,
  name: string,
  projectRole: string | undefined,
): string | undefined {
  const owner = ownerOfName(teams, name, projectRole);
  if (owner === undefined || boundRoles === undefined) return undefined;
  const segments = name.split('/');
  const subject = `the name ${segments[0]} and the names below it belong to`;
  const team = teamOf(teams, name);
  if (team !== undefined && !teamsOf(teams, boundRoles).includes(team))
    return `${subject} a team that you do not operate. Choose another name`;
  // The role shop/preview owns the names below shop/preview.
  const subroles =
    topLevelRole(owner) === segments[0] ? segments.slice(2).map((_, at) => segments.slice(0, at + 2).join('/')) : [];
  if ([owner, ...subroles].some((role) => isBoundTo(boundRoles, role))) return undefined;
  return `${subject} a role that you may not use. Choose another name${team ? ", such as one below your role's name, or have a team member deploy the project once in your role" : ''}`;
}

/** Returns the roles of a new secret or repository whose creator chooses none. */
export function defaultRolesOfName(
  teams: Teams,
  boundRoles: BoundRoles,
  name: string,
  projectRole: string | undefined,
): readonly string[] {
  const roles = boundRoles ?? DEFAULT_SECRET_ROLES;
  if (!name.includes('/')) return roles;
  const owner = ownerOfName(teams, name, projectRole);
  if (owner !== undefined && (boundRoles ? isBoundTo(boundRoles, owner) : !roles.includes(owner))) return [owner];
  // The project may be deployed later, so subroles get no access now either.
  return roles.filter((role) => !roles.some((parent) => role.startsWith(`${parent}/`)));
}

/** Returns those of the roles and patterns `wider` that `roles` does not cover, or undefined if it covers all. */
export function findOmittedRoles(wider: readonly string[], roles: readonly string[]): string[] | undefined {
  const omitted = wider.filter((role) => !secretAllowsRole(roles, role));
  return omitted.length > 0 ? omitted : undefined;
}

/** Returns the value of `--role` that adds `omitted` to `roles`. */
export function formatRolesWith(roles: readonly string[], omitted: readonly string[]): string {
  return [...(findOmittedRoles(roles, omitted) ?? []), ...omitted].sort().join(',');
}
