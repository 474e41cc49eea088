/** Converts quotas into table rows, one per role and resource, and into JSON records (docs/schemas/quota-list.json). */

import { groupBy } from '../../../base/group-by.js';
import { STANDARD_RESOURCE_NAMES } from '../../../offers/resources/resource-kind.js';
import { type QuotaAmounts, toQuotaAmounts } from '../../../views/fields/cluster/quota.js';
import type { Severity } from '../../../views/fields/rows.js';
import type { RoleSettings } from '../../../views/operations/role-settings.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import { type RunLimitsJson, runLimitsToJson } from './run-limits.js';

export interface QuotaRow {
  readonly role: string;
  /** Name of the resource. A role with settings but no quota amounts gets a single row, in which this is empty. */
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
  readonly lent: number | undefined;
  readonly borrowed: number | undefined;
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
  readonly lent?: QuotaAmounts;
  readonly borrowed?: QuotaAmounts;
  readonly run_limits?: readonly RunLimitsJson[];
  readonly preemptible: boolean;
}

type MarkedRole = api.Role & { readonly preemptible?: boolean; readonly runLimits?: readonly RunLimitsJson[] };

/** Adds the settings to the roles, and appends the roles that have settings but are not in use. */
export function withSettings(roles: readonly api.Role[], { marked, runLimits }: RoleSettings): readonly MarkedRole[] {
  const byName = new Map<string, MarkedRole>(roles.map((role) => [role.name, role]));
  const extend = (name: string, more: Partial<MarkedRole>) =>
    byName.set(name, { ...byName.get(name), ...more, name, quota: byName.get(name)?.quota ?? {} });
  for (const name of marked) extend(name, { preemptible: true });
  for (const [name, own] of groupBy(runLimits, ({ role }) => role))
    extend(name, { runLimits: own.map(runLimitsToJson) });
  return [...byName.values()];
}

function byResourceName(amounts: api.Amounts = {}): QuotaAmounts {
  const entries = Object.entries({
    cpus: amounts.cpus,
    mem: amounts.mem_mb,
    disk: amounts.disk_mb,
    gpus: amounts.gpus,
  });
  return Object.fromEntries(entries.flatMap(([name, amount]) => (amount ? [[name, amount] as const] : [])));
}

/** Returns the rows in the order of the role hierarchy. */
export function quotaRows(roles: readonly MarkedRole[]): readonly QuotaRow[] {
  return sorted(roles).flatMap(rowsOf);
}

function rowsOf({ borrowed, lent, name: role, preemptible = false, quota = {} }: MarkedRole): readonly QuotaRow[] {
  const { guarantees, limits, consumed, offered } = amountsIn(quota);
  const resources = resourcesOf(quota);
  return (resources.length === 0 ? [''] : resources).map((resource) => {
    const guarantee = guarantees[resource];
    const limit = limits[resource];
    const used = consumed[resource] ?? 0;
    const held = offered[resource] ?? 0;
    const met = guarantee === undefined ? undefined : metOf(guarantee, used + held);
    const severity = limit !== undefined && used > limit ? 'bad' : met !== undefined && met < 1 ? 'waiting' : 'normal';
    const loans = { lent: byResourceName(lent)[resource], borrowed: byResourceName(borrowed)[resource] };
    return { role, resource, guarantee, ...loans, limit, used, offered: held, met, severity, preemptible };
  });
}

export function roleQuotasToJson(roles: readonly MarkedRole[]): readonly RoleQuotaJson[] {
  return sorted(roles).map(({ borrowed, lent, runLimits, name, preemptible = false, quota = {} }) => {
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
      ...(lent && { lent: byResourceName(lent) }),
      ...(borrowed && { borrowed: byResourceName(borrowed) }),
      ...(runLimits && { run_limits: runLimits }),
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
