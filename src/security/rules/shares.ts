/**
 * Divides a cluster-wide limit among owners. An owner may use at most 75% of what the other owners leave unused. Pure.
 *
 * An owner is the set of roles that an account is bound to. Their usage is summed, because an account that is bound to
 * `eng/%` can create any number of roles. An unbound caller may use every role, so this rule does not limit it.
 *
 * A team is also limited to its `share` of each limit, for every caller.
 */

import { groupBy } from '../../base/group-by.js';
import { formatCount } from '../../base/text/format.js';
import type { ProblemSubject } from '../../wire/gen/mesoctl-problems.js';
import type { Team } from '../../wire/gen/mesoctl-teams.js';
import { isNearLimit, type Reading } from '../../wire/monitored-limits.js';
import { matchesRolePattern } from './matching.js';
import { soleTeamOf, type Teams, teamOf, teamsOf } from './teams.js';

/** The roles and role patterns of an account. Undefined for an unbound caller. */
export type BoundRoles = readonly string[] | undefined;

export interface SharedLimit {
  readonly max: number;
  /** The fields of its readings. `item` names what is limited. */
  readonly reading: Partial<Reading> & { readonly item: string };
  /** Formats an amount with its unit. */
  format(amount: number): string;
}

export interface LimitUsage {
  readonly total: number;
  /** The part of `total` that counts against the caller's share. It is 0 for an unbound caller. */
  readonly own: number;
}

const SHARE = 3 / 4;

/** Returns how much of the limit `max` one owner may use, given that all other owners together use `others`. */
export function shareOf(max: number, others: number): number {
  return Math.floor(Math.max(0, max - others) * SHARE);
}

/**
 * Whether the account is bound to `role`, so that the role's usage counts against the account's share. False for an
 * unbound caller.
 */
export function isBoundTo(boundRoles: BoundRoles, role: string): boolean {
  return boundRoles?.some((pattern) => matchesRolePattern(pattern, role)) === true;
}

export function countLimit(max: number, pluralNoun: string): SharedLimit {
  return { max, reading: { item: pluralNoun }, format: (amount) => `${formatCount(amount)} ${pluralNoun}` };
}

/**
 * Returns an error clause if a change raises usage above the cluster's limit or the caller's share. A change that does
 * not increase usage is always allowed.
 */
export function findExceededLimit(limit: SharedLimit, before: LimitUsage, after: LimitUsage): string | undefined {
  const { format, max } = limit;
  if (after.total > Math.max(max, before.total)) return `the cluster is limited to ${format(max)}`;
  const share = shareOf(max, after.total - after.own);
  if (after.own <= Math.max(share, before.own)) return undefined;
  return `your roles would have ${format(after.own)}, and their allowance of the cluster's limit is ${format(share)}`;
}

export const DEFAULT_TEAM_SHARE_PERCENT = 10;

export function teamShareOf(max: number, { share = DEFAULT_TEAM_SHARE_PERCENT }: Team): number {
  return Math.floor((max * share) / 100);
}

/** Returns an error clause if a change raises a team's usage above its share of `limit`. */
export function findExceededTeamShare(
  limit: SharedLimit,
  team: Team,
  before: number,
  after: number,
): string | undefined {
  const share = teamShareOf(limit.max, team);
  if (after <= Math.max(share, before)) return undefined;
  return `team ${team.name} would have ${limit.format(after)}, and its "share" allows ${limit.format(share)}`;
}

export interface LimitUse {
  readonly subject?: ProblemSubject;
  readonly roles?: readonly string[] | undefined;
  readonly used: number;
}

/**
 * Returns the cluster's reading of a limit, and those of the teams that are near their shares. `uses` are summed, and
 * the largest of `consumers` is named.
 */
export function readShares(limit: SharedLimit, uses: readonly LimitUse[], teams: Teams, consumers = uses): Reading[] {
  const measure = (own: readonly LimitUse[], candidates: readonly LimitUse[] = []) => {
    const { subject, used } = candidates.reduce((a, b) => (b.used > a.used ? b : a), { used: 0 });
    return { used: own.reduce((sum, one) => sum + one.used, 0), largest: subject && { subject, used } };
  };
  const ownerOf = ({ roles }: LimitUse) => soleTeamOf(teams, roles);
  const consumersByTeam = groupBy(consumers, ownerOf);
  const ofTeams = [...groupBy(uses, ownerOf)].flatMap(([team, own]) =>
    team === undefined ? [] : readTeamShare(limit, team, measure(own, consumersByTeam.get(team))),
  );
  return [{ kind: 'shared-limit', ...limit.reading, limit: limit.max, ...measure(uses, consumers) }, ...ofTeams];
}

/** Returns the team's reading of a limit if it is near its share, and otherwise nothing. */
export function readTeamShare(limit: SharedLimit, team: Team, use: Pick<Reading, 'largest' | 'used'>): Reading[] {
  const { in_bytes, item } = limit.reading;
  const owner = { subject: { kind: 'role', id: team.name }, role: team.name };
  const reading: Reading = {
    kind: 'team-share',
    ...owner,
    ...use,
    in_bytes,
    item,
    limit: teamShareOf(limit.max, team),
  };
  return isNearLimit(reading, 0) ? [reading] : [];
}

/** Limits on a team's roles, because each role adds work for the allocator. Roles outside teams are not limited. */
const TEAM_ROLES = { subroles: countLimit(500, 'subroles'), maxNameLength: 255 };

/**
 * Returns an error clause if adding the `wanted` roles to those in use would exceed a team's role limits. The ancestors
 * of a role count as roles too.
 */
export function findExceededRoleShare(
  teams: Teams,
  inUse: Iterable<string>,
  wanted: readonly string[],
): string | undefined {
  if (teams.size === 0) return undefined;
  const known = new Set(inUse);
  const added = wanted.filter((role) => !known.has(role) && teamOf(teams, role) !== undefined);
  if (added.some((role) => role.length > TEAM_ROLES.maxNameLength))
    return `the name of a team's role is limited to ${TEAM_ROLES.maxNameLength} characters`;
  return teamsOf(teams, added)
    .map((team) =>
      findExceededTeamShare(
        TEAM_ROLES.subroles,
        team,
        countSubroles(team, known),
        countSubroles(team, [...known, ...added]),
      ),
    )
    .find(Boolean);
}

function countSubroles({ name }: Team, roles: Iterable<string>): number {
  const found = new Set<string>();
  for (const role of roles)
    for (let path = role; path.startsWith(`${name}/`); path = path.slice(0, path.lastIndexOf('/'))) found.add(path);
  return found.size;
}
