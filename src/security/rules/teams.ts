/** Which team a role belongs to, and which rights teams give to an account. Pure. See docs/operate/teams.md. */
import type { Team } from '../../wire/gen/mesoctl-teams.js';
import { topLevelRole } from '../../wire/validation/roles.js';
import { GROUP_PREFIX } from '../../wire/validation/team-call.js';
import type { AccountRights } from '../caller.js';

/** The teams of a cluster, by name. */
export type Teams = ReadonlyMap<string, Team>;

export const NO_TEAMS: Teams = new Map();

/**
 * The uid range from which the leader allocates team users. Their subordinate id ranges (runtime/users/user-map.ts) are
 * all distinct.
 */
export const TEAM_USERS = { first: 2_001_020_000, count: 5_000 } as const;

/** Whether `user` is a number in the range that is reserved for teams. */
export function isAllocatedUser(user: string): boolean {
  const offset = Number(user) - TEAM_USERS.first;
  return offset >= 0 && offset < TEAM_USERS.count;
}

/** Returns the team of a role or role pattern. */
export function teamOf(teams: Teams, role: string): Team | undefined {
  return teams.size === 0 ? undefined : teams.get(topLevelRole(role));
}

/** Returns the team to which all of `roles` belong, or undefined if there is no such team. */
export function soleTeamOf(teams: Teams, roles: readonly string[] = []): Team | undefined {
  const team = teamOf(teams, roles[0] ?? '');
  return roles.every((role) => teamOf(teams, role) === team) ? team : undefined;
}

/** Returns the distinct teams of these roles. */
export function teamsOf(teams: Teams, roles: readonly string[]): readonly Team[] {
  return [...new Set(roles.flatMap((role) => teamOf(teams, role) ?? []))];
}

export function rolesOfTeam({ name }: Pick<Team, 'name'>): readonly string[] {
  return [name, `${name}/%`];
}

/** Returns NAME if the roles are exactly `NAME` and `NAME/%`, which are the roles of one team. */
export function soleTeamName([name, ...others]: readonly string[] = []): string | undefined {
  return others.length === 1 && others[0] === `${name}/%` ? name : undefined;
}

/**
 * Returns the first of an account's several roles, for work that names no role and would otherwise be refused.
 * Undefined if the account may use a built-in default, or has several role trees, as a member of several teams does:
 * their order is not the administrator's choice.
 */
export function fallbackRoleOf(roles: readonly string[] = []): string | undefined {
  const names = roles.filter((role) => !role.endsWith('/%'));
  const hasBuiltInDefault = names.includes('*') || names.includes('marathon');
  return hasBuiltInDefault || roles.length - names.length > 1 ? undefined : names[0];
}

/** Whether `host` is `domain` or one of its subdomains. */
export function isInDomain(host: string, domain: string): boolean {
  return host === domain || host.endsWith(`.${domain}`);
}

/** Returns the rights of an account with this name and these groups, or undefined if it is in no team. */
export function rightsOfMember(
  teams: readonly Team[],
  account: string,
  groups: readonly string[] = [],
): AccountRights | undefined {
  const entries = new Set([account, ...groups.map((group) => GROUP_PREFIX + group)]);
  const isListed = (members: readonly string[] = []) => members.some((entry) => entries.has(entry));
  // Sort by name, so that all masters compute identical rights regardless of the order of their team records.
  const select = (has: (team: Team) => boolean) => teams.filter(has).sort((a, b) => (a.name < b.name ? -1 : 1));
  const operated = select(({ members }) => isListed(members?.operate));
  const viewed = select(({ members }) => isListed(members?.view) && !isListed(members?.operate));
  const viewRoles = viewed.length === 0 ? undefined : viewed.flatMap(rolesOfTeam);
  if (operated.length === 0) return viewRoles && { level: 'view', roles: viewRoles };
  return { ...rightsToOperate(operated), viewRoles };
}

/** Returns the rights of an account that operates these teams, of which there must be at least one. */
export function rightsToOperate(teams: readonly Team[]): AccountRights {
  return {
    level: 'operate',
    roles: teams.flatMap(rolesOfTeam),
    runAs: teams.map(({ policy }) => policy.host_user ?? ''),
  };
}
