/**
 * Builds the role list of `/roles` and GET_ROLES. It includes every role with a subscription, allocation, weight, quota
 * or reservation, and their ancestors. If `--roles` is set, it has those roles instead. Amounts include descendant
 * roles. Source: Mesos, Master::knownRoles and RoleResourceBreakdown.
 *
 * The inputs are immutable per-role summaries of frameworks and agents, so a later request recomputes only those that
 * changed.
 */

import { getOrInsert } from '../../../../base/get-or-insert.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { listRoleAndAncestors, parentRole } from '../../../../offers/resources/roles.js';
import { DEFAULT_ROLE } from '../../../../wire/validation/roles.js';
import type { AgentView, FrameworkView } from '../model/view.js';

export interface RoleReport {
  readonly name: string;
  readonly weight: number;
  /** The frameworks subscribed to this exact role. */
  readonly frameworkIds: readonly string[];
  readonly allocated: Resources;
  readonly offered: Resources;
  readonly reserved: Resources;
}

type ByRole = ReadonlyMap<string, Resources>;

export interface FrameworkUsageByRole {
  readonly id: string;
  /** The roles that the framework subscribes to. */
  readonly names: readonly string[];
  readonly allocated: ByRole;
  readonly offered: ByRole;
}

export function collectFrameworkUsageByRole(framework: FrameworkView): FrameworkUsageByRole {
  return {
    id: framework.id,
    names: framework.roles,
    allocated: framework.allocated().byAllocationRole(),
    offered: framework.offered().byAllocationRole(),
  };
}

/** Sums the reservations on `agents` by role, including those of descendant roles. */
export function reservationsByRole(agents: readonly AgentView[]): ByRole {
  const parts = new Map<string, Resources[]>();
  for (const { total } of agents) {
    const reserved = total.reserved();
    for (const role of new Set(reserved.entries.map(({ kind }) => kind.reservationRole)))
      for (const above of listRoleAndAncestors(role))
        getOrInsert(parts, above, () => []).push(reserved.reservedTo(role));
  }
  return new Map(Array.from(parts, ([role, amounts]) => [role, Resources.sum(amounts)]));
}

export interface RoleReportInput {
  /** Configured weights. */
  readonly weights: ReadonlyMap<string, number>;
  /** The roles that have a quota. */
  readonly quotas: Iterable<string>;
  /** The value of `--roles`. */
  readonly listed: readonly string[] | undefined;
  readonly frameworks: readonly FrameworkUsageByRole[];
  /** The reservations of all agents, with one entry per batch of agents. */
  readonly reserved: readonly ByRole[];
}

/** Builds the role reports, sorted by name. The caller may pause at each `yield`. */
export function* buildRoleReports(input: RoleReportInput): Generator<void, readonly RoleReport[], void> {
  const { weights, quotas, listed, frameworks, reserved } = input;
  const parts = new RoleParts();
  for (const role of listed === undefined ? [...weights.keys(), ...quotas] : [DEFAULT_ROLE, ...listed]) parts.of(role);
  const known = listed === undefined ? undefined : new Set(parts.names());
  for (const framework of frameworks) {
    for (const role of framework.names) parts.of(role).frameworkIds.push(framework.id);
    for (const [role, part] of framework.allocated)
      for (const above of listRoleAndAncestors(role)) parts.of(above).allocated.push(part);
    for (const [role, part] of framework.offered)
      for (const above of listRoleAndAncestors(role)) parts.of(above).offered.push(part);
    yield;
  }
  for (const byRole of reserved) {
    for (const [role, part] of byRole) parts.of(role).reserved.push(part);
    yield;
  }
  const reports: RoleReport[] = [];
  const names = parts.names().filter((name) => known === undefined || known.has(name));
  for (const name of names.sort()) {
    reports.push(describe(name, weights.get(name) ?? 1, parts.of(name)));
    yield;
  }
  return reports;
}

interface Parts {
  readonly frameworkIds: string[];
  readonly allocated: Resources[];
  readonly offered: Resources[];
  readonly reserved: Resources[];
}

class RoleParts {
  readonly #ofRole = new Map<string, Parts>();

  names(): string[] {
    return [...this.#ofRole.keys()];
  }

  /** Returns the role's accumulator, creating it and those of its ancestors if needed. */
  of(role: string): Parts {
    const known = this.#ofRole.get(role);
    if (known !== undefined) return known;
    const parent = parentRole(role);
    if (parent !== undefined) this.of(parent);
    const made: Parts = { frameworkIds: [], allocated: [], offered: [], reserved: [] };
    this.#ofRole.set(role, made);
    return made;
  }
}

function describe(name: string, weight: number, parts: Parts): RoleReport {
  return {
    name,
    weight,
    frameworkIds: parts.frameworkIds,
    allocated: Resources.sum(parts.allocated),
    offered: Resources.sum(parts.offered),
    reserved: Resources.sum(parts.reserved),
  };
}
