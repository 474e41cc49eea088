/**
 * Restricts a team's routes to its `domains` and `listen` ports, and prevents roles outside the team from using them.
 * Pure.
 */

import { isInDomain, type Teams, teamOf } from '../../../security/rules/teams.js';
import type { Team } from '../../../wire/gen/mesoctl-teams.js';
import { wildcardOf } from './match-request.js';
import type { RouteAddress } from './routes.js';

/**
 * Returns why team policies forbid `role` to use the route, or undefined. The message never names another team, because
 * the caller may not be allowed to see it.
 */
export function findTeamRouteViolation(teams: Teams, role: string, route: RouteAddress): string | undefined {
  const [key, what] =
    route.scheme === 'tcp' ? ['listen', `port ${route.listen}`] : ['domains', `the host ${route.host}`];
  const own = teamOf(teams, role);
  if (own !== undefined)
    return grants(own, route)
      ? undefined
      : `${what} is not in the "${key}" of team ${own.name}. Choose another, or ask an administrator to add it`;
  return [...teams.values()].some((team) => grants(team, route) || coversDomain(route, team))
    ? `${what} overlaps the "${key}" of a team. Choose another`
    : undefined;
}

function grants({ domains = [], listen = [] }: Team, route: RouteAddress): boolean {
  return route.scheme === 'tcp'
    ? listen.some(({ begin, end }) => route.listen >= begin && route.listen <= end)
    : domains.some((domain) => isInDomain(route.host, domain));
}

function coversDomain(route: RouteAddress, { domains = [] }: Team): boolean {
  return route.scheme !== 'tcp' && domains.some((domain) => wildcardOf(domain) === route.host);
}
