/** Converts quotas into table rows, one per role and resource, and into JSON records (docs/schemas/quota-list.json). */
import { STANDARD_RESOURCE_NAMES } from '../../offers/resources/resource-kind.js';
import { type QuotaAmounts, toQuotaAmounts } from '../../views/fields/cluster/quota.js';
import type { Severity } from '../../views/fields/rows.js';
import type * as api from '../../wire/gen/mesoctl-api.js';

export interface QuotaRow {
  readonly role: string;
  /** Name of the resource. Empty in the only row of a role that is preemptible and has no amounts. */
  readonly resource: string;
  readonly guarantee: number | undefined;
  readonly limit: number | undefined;
  /** The amount that is allocated or reserved. */
  readonly used: number;
  /** The amount in outstanding offers to the role's frameworks. */
  readonly offered: number;
  /** Fraction of the guarantee that is used or offered, from 0 to 1. Undefined without a guarantee. */
  readonly met: number | undefined;
  readonly severity: Severity;
  readonly preemptible: boolean;
}

export interface RoleQuotaJson {
  readonly role: string;
  readonly guarantees: QuotaAmounts;
  readonly limits: QuotaAmounts;
  readonly used: QuotaAmounts;
  readonly offered: QuotaAmounts;
  /** Fraction of each guarantee that is used or offered, from 0 to 1. */
  readonly met: QuotaAmounts;
  readonly preemptible: boolean;
}

type MarkedRole = api.Role & { readonly preemptible?: boolean };

/** Adds the marks to the roles. A marked role that is not in use is missing from `roles`. */
export function withPreemptible(roles: readonly api.Role[], marked: ReadonlySet<string>): readonly MarkedRole[] {
  const byName = new Map<string, MarkedRole>(roles.map((role) => [role.name, role]));
  for (const name of marked) byName.set(name, { name, quota: byName.get(name)?.quota ?? {}, preemptible: true });
  return [...byName.values()];
}

/** Returns the rows in the order of the role hierarchy. */
export function quotaRows(roles: readonly MarkedRole[]): readonly QuotaRow[] {
  return sorted(roles).flatMap(rowsOf);
}

function rowsOf({ name: role, preemptible = false, quota = {} }: MarkedRole): readonly QuotaRow[] {
  const { guarantees, limits, consumed, offered } = amountsIn(quota);
  const resources = resourcesOf(quota);
  return (resources.length === 0 ? [''] : resources).map((resource) => {
    const guarantee = guarantees[resource];
    const limit = limits[resource];
    const used = consumed[resource] ?? 0;
    const held = offered[resource] ?? 0;
    const met = guarantee === undefined ? undefined : metOf(guarantee, used + held);
    const severity = limit !== undefined && used > limit ? 'bad' : met !== undefined && met < 1 ? 'waiting' : 'normal';
    return { role, resource, guarantee, limit, used, offered: held, met, severity, preemptible };
  });
}

export function roleQuotasToJson(roles: readonly MarkedRole[]): readonly RoleQuotaJson[] {
  return sorted(roles).map(({ name, preemptible = false, quota = {} }) => {
    const { guarantees, limits, consumed, offered } = amountsIn(quota);
    const names = resourcesOf(quota);
    const whole = (amounts: QuotaAmounts) =>
      Object.fromEntries(names.map((resource) => [resource, amounts[resource] ?? 0]));
    const met = Object.entries(guarantees).map(([resource, guarantee]) => {
      const part = metOf(guarantee, (consumed[resource] ?? 0) + (offered[resource] ?? 0));
      return [resource, Number(part.toFixed(4))] as const;
    });
    return {
      role: name,
      guarantees,
      limits,
      used: whole(consumed),
      offered: whole(offered),
      met: Object.fromEntries(met),
      preemptible,
    };
  });
}

function metOf(guarantee: number, has: number): number {
  return guarantee <= has ? 1 : has / guarantee;
}

function amountsIn({ guarantees, limits, consumed, offered }: api.RoleQuota) {
  return {
    guarantees: toQuotaAmounts(guarantees),
    limits: toQuotaAmounts(limits),
    consumed: toQuotaAmounts(consumed),
    offered: toQuotaAmounts(offered),
  };
}

/** Returns the names of the quota's resources, standard ones first. */
function resourcesOf({ guarantees = {}, limits = {} }: api.RoleQuota): readonly string[] {
  const rankOf = (name: string) =>
    STANDARD_RESOURCE_NAMES.includes(name) ? STANDARD_RESOURCE_NAMES.indexOf(name) : STANDARD_RESOURCE_NAMES.length;
  return [...new Set([...Object.keys(guarantees), ...Object.keys(limits)])].sort(
    (left, right) => rankOf(left) - rankOf(right) || (left < right ? -1 : 1),
  );
}

/** Returns the roles that have a quota, each before its descendants. */
function sorted(roles: readonly MarkedRole[]): readonly MarkedRole[] {
  const key = ({ name }: api.Role) => name.replaceAll('/', '\0');
  return roles.filter(({ quota }) => quota !== undefined).sort((left, right) => (key(left) < key(right) ? -1 : 1));
}
