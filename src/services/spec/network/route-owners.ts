/**
 * Indexes the routes of all current definitions, to decide who may use a route. A route belongs to one app, and a host
 * to one role. Ownership is derived from the definitions, so it ends with the last route of a host.
 */

import { addToCount } from '../../../base/group-by.js';
import { type BoundRoles, isBoundTo } from '../../../security/rules/shares.js';
import { NO_TEAMS, type Teams, teamOf } from '../../../security/rules/teams.js';
import type { AppSpec } from '../app-spec.js';
import { wildcardOf } from './match-request.js';
import { type AppRoute, routesOf } from './routes.js';
import { findTeamRouteViolation } from './team-routes.js';

/** Counts routes by a name and their role. */
class RoleCounts {
  readonly #counts = new Map<string, Map<string, number>>();

  add(name: string, role: string, change: 1 | -1): void {
    const roles = this.#counts.get(name) ?? new Map<string, number>();
    addToCount(roles, role, change);
    if (roles.size === 0) this.#counts.delete(name);
    else this.#counts.set(name, roles);
  }

  rolesOf(name: string): readonly string[] {
    return [...(this.#counts.get(name)?.keys() ?? [])];
  }

  names(): Iterable<string> {
    return this.#counts.keys();
  }

  hasOtherRole(name: string, role: string): boolean {
    const roles = this.#counts.get(name);
    return roles !== undefined && (roles.size > 1 || !roles.has(role));
  }
}

export class RouteOwners {
  readonly #byApp = new Map<string, AppSpec>();
  readonly #byKey = new Map<string, AppSpec>();
  readonly #hosts = new RoleCounts();
  /** The routes with an exact host, by the wildcard that would cover them. */
  readonly #coveredHosts = new RoleCounts();

  constructor(private readonly getTeams: () => Teams = () => NO_TEAMS) {}

  /** Replaces the routes of an app. Undefined releases them. */
  set(appId: string, spec: AppSpec | undefined): void {
    const before = this.#byApp.get(appId);
    if (before === spec) return;
    if (before !== undefined) this.#count(before, -1);
    this.#byApp.delete(appId);
    if (spec?.routes === undefined) return;
    this.#byApp.set(appId, spec);
    this.#count(spec, 1);
  }

  /**
   * Returns an error if a route violates a team's policy, or if routes conflict once all changes are applied. Only the
   * final state is checked, so one request can move a route between apps.
   */
  findConflict(changes: readonly { readonly id: string; readonly spec: AppSpec | null }[]): string | undefined {
    const specs = changes.flatMap(({ spec }) => (spec?.routes === undefined ? [] : spec));
    if (specs.length === 0) return undefined;
    const violation = this.#findTeamViolation(specs);
    if (violation !== undefined) return violation;
    const before = changes.map(({ id }) => [id, this.#byApp.get(id)] as const);
    for (const [id] of before) this.set(id, undefined);
    const conflict = this.#addUntilConflict(specs);
    for (const [id, spec] of before) this.set(id, spec);
    return conflict;
  }

  /**
   * Returns an error if a new host is a subdomain or parent domain of a host owned by a role that the caller may not
   * use. A caller with both roles can therefore delegate a subdomain. Hosts that the role already owns are not checked.
   */
  findDomainConflict(specs: readonly AppSpec[], boundRoles: BoundRoles): string | undefined {
    if (boundRoles === undefined) return undefined;
    const isForeign = (host: string) => this.#hosts.rolesOf(host).some((role) => !isBoundTo(boundRoles, role));
    const ownsNamesBelow = (host: string) => this.#hosts.rolesOf(host).length > 0;
    const refusals = new Map<string, string>();
    // Roles of a team are exempt, because an administrator has assigned their domains.
    for (const spec of specs.filter(({ role }) => teamOf(this.getTeams(), role) === undefined))
      for (const route of routesOf(spec)) {
        if (route.scheme === 'tcp' || this.#hosts.rolesOf(route.host).includes(spec.role)) continue;
        const refusal = `cannot route ${route.key} to ${spec.id}`;
        const nearest = parentDomainsOf(route.host)
          .flatMap((domain) => [`*.${domain}`, domain])
          .find(ownsNamesBelow);
        if (nearest !== undefined && isForeign(nearest))
          return `${refusal}: the host ${nearest} and the names below it belong to another role. Choose another host, or ask an administrator to deploy this route`;
        refusals.set(route.host.replace(/^\*\./, ''), refusal);
      }
    for (const host of refusals.size === 0 ? [] : this.#hosts.names()) {
      const domain = parentDomainsOf(host).find((one) => refusals.has(one));
      if (domain !== undefined && isForeign(host))
        return `${refusals.get(domain)}: a name below ${domain} belongs to another role. Choose another host, or ask an administrator to deploy this route`;
    }
    return undefined;
  }

  /** Returns `spec` without the routes that its app can no longer have, for a rollback that must not fail. */
  withoutConflicts(spec: AppSpec): AppSpec {
    const isAllowed = (candidate: AppSpec) => this.findConflict([{ id: spec.id, spec: candidate }]) === undefined;
    if (isAllowed(spec)) return spec;
    let allowed: AppSpec = { ...spec, routes: undefined };
    for (const route of spec.routes ?? []) {
      const candidate = { ...spec, routes: [...(allowed.routes ?? []), route] };
      if (isAllowed(candidate)) allowed = candidate;
    }
    return allowed;
  }

  /**
   * Returns an error if a route violates a team's policy. Checks only the routes that are new to their role, so that an
   * app can still be scaled after a team has changed.
   */
  #findTeamViolation(specs: readonly AppSpec[]): string | undefined {
    for (const spec of specs)
      for (const route of routesOf(spec)) {
        if (this.#byKey.get(route.key)?.role === spec.role) continue;
        const cause = findTeamRouteViolation(this.getTeams(), spec.role, route);
        if (cause !== undefined) return `cannot route ${route.key} to ${spec.id}: ${cause}`;
      }
    return undefined;
  }

  #addUntilConflict(specs: readonly AppSpec[]): string | undefined {
    for (const spec of specs) {
      for (const route of routesOf(spec)) {
        const cause = this.#whyTaken(route, spec.role);
        if (cause !== undefined) return `cannot route ${route.key} to ${spec.id}: ${cause}`;
      }
      this.set(spec.id, spec);
    }
    return undefined;
  }

  /**
   * Returns why the route is already taken, if it is. The message names no app, role or exact host of another role,
   * because the caller may not be allowed to see them.
   */
  #whyTaken(route: AppRoute, role: string): string | undefined {
    const owner = this.#byKey.get(route.key);
    if (owner?.role === role)
      return `${owner.id} has this route. Remove it there, first or in the same deployment, or choose another route`;
    if (route.scheme === 'tcp') return owner && `port ${route.listen} belongs to another role. Choose another port`;
    const taken = [route.host, wildcardOf(route.host)].find((host) => host && this.#hosts.hasOtherRole(host, role));
    if (taken !== undefined) return `the host ${taken} belongs to another role. Choose another host`;
    if (this.#coveredHosts.hasOtherRole(route.host, role))
      return `${route.host} covers a host that belongs to another role. Use exact hosts or another domain`;
    return undefined;
  }

  #count(spec: AppSpec, change: 1 | -1): void {
    for (const route of routesOf(spec)) {
      if (change === 1) this.#byKey.set(route.key, spec);
      // When a route moves, its new app may be set before its old one.
      else if (this.#byKey.get(route.key) === spec) this.#byKey.delete(route.key);
      if (route.scheme === 'tcp') continue;
      this.#hosts.add(route.host, spec.role, change);
      const wildcard = wildcardOf(route.host);
      if (wildcard !== undefined) this.#coveredHosts.add(wildcard, spec.role, change);
    }
  }
}

/** Returns the domains above a host, the nearest first. A top-level domain is left out, because no role may own all of `com`. */
function parentDomainsOf(host: string): readonly string[] {
  const domains: string[] = [];
  for (let dot = host.indexOf('.'); dot < host.lastIndexOf('.'); dot = host.indexOf('.', dot + 1))
    domains.push(host.slice(dot + 1));
  return domains;
}
