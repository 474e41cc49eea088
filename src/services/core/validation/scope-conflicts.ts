/** Refuses changes that give one name to two apps of a scope, or that exceed the limits of one scope. */
import { groupBy } from '../../../base/group-by.js';
import { formatCount } from '../../../base/text/format.js';
import { DEFAULT_SCOPE, SCOPE_WIRE_LIMITS, scopeKey } from '../../../wire/scopes.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isServiceName } from '../../spec/network/scope.js';
import { maxInstancesOf } from '../../spec/rules/autoscale-rules.js';
import type { AppTableView } from '../model/app-table.js';
import { type ScopeClaim, scopeClaimsOf } from '../model/scope-claims.js';
import type { ScopeIndexView } from '../model/scope-index.js';
import { specsInChanges } from '../protocol/job-change.js';
import type { AppChange, ServicesChange } from '../protocol/protocol.js';

const MAX_APPS = 100;
const MAX_BACKENDS = 1_000;
/** Half of what the masters accept, because spares and earlier definitions also have addresses. */
const MAX_ADDRESSES = SCOPE_WIRE_LIMITS.services / 2;

/**
 * Returns an error if the changes add a name conflict or exceed a scope's limits. Existing conflicts, which an
 * automatic rollback can cause, are tolerated so that they can be resolved.
 */
export function findScopeConflict(apps: AppTableView, changes: readonly AppChange[]): string | undefined {
  const changed = changes.flatMap(({ spec }) => (spec === null || scopeClaimsOf(spec).length === 0 ? [] : spec));
  if (changed.length === 0) return undefined;
  const ids = new Set(changes.map(({ id }) => id));
  const stored = apps
    .listBy(scopeKeysOf, changed.flatMap(scopeKeysOf))
    .filter(({ isDeleting }) => !isDeleting)
    .map(({ spec }) => spec);
  const resulting = stored.filter(({ id }) => !ids.has(id)).concat(changed);
  const [before, after] = [groupByScope(stored), groupByScope(resulting)];
  for (const [key, [first]] of groupByScope(changed)) {
    const [problem] = problemsOf(before.get(key) ?? [], after.get(key) ?? []);
    if (problem !== undefined) return `cannot change the scope ${first?.scope}: ${problem}`;
  }
  const [vipsBefore, vipsAfter] = [groupVipsByRole(stored), groupVipsByRole(resulting)];
  for (const role of groupVipsByRole(changed).keys()) {
    const count = countServices(vipsAfter.get(role));
    if (count > Math.max(SCOPE_WIRE_LIMITS.services, countServices(vipsBefore.get(role))))
      return `cannot add VIPs to role ${role}: it would have ${formatCount(count)}, and the limit is ${formatCount(SCOPE_WIRE_LIMITS.services)}. Remove some VIP labels`;
  }
  return undefined;
}

/** Lists the apps and jobs of a request that reach other scopes. */
export function listReachingWorkloads({ apps, jobs = [] }: Extract<ServicesChange, { readonly type: 'apps' }>) {
  const ofJobs = Array.from(specsInChanges(jobs.map(({ change }) => change)).values(), ({ id, run }) => ({
    id,
    ...run,
  }));
  return [...apps.flatMap(({ spec }) => spec ?? []), ...ofJobs].flatMap(({ id, reaches, role, scope = '' }) =>
    reaches === undefined ? [] : { id, reaches, role, scope },
  );
}

/** Returns an error if a workload would reach two services at one address, which earlier releases could allocate. */
export function findAddressClash(
  scopes: ScopeIndexView,
  change: Parameters<typeof listReachingWorkloads>[0],
): string | undefined {
  for (const { id, reaches, role, scope } of listReachingWorkloads(change)) {
    const owners = new Map<string, string>();
    for (const name of new Set([scope, ...reaches]))
      for (const appId of scopes.appsIn({ role, name })) {
        const address = scopes.claimsOf(appId).find((claim) => claim.scope.name === name)?.address ?? appId;
        const other = owners.get(address) ?? appId;
        if (other !== appId)
          return `${id} cannot reach both ${other} and ${appId}, because they have the address ${address}. Rename one of them`;
        owners.set(address, appId);
      }
  }
  return undefined;
}

/** Returns the number of named scopes, and of the roles whose default scope has VIPs. */
export function countScopes(specs: readonly AppSpec[]): { readonly named: number; readonly withVips: number } {
  return { named: groupByScope(specs).size, withVips: groupVipsByRole(specs).size };
}

export function countVipLabels(specs: readonly AppSpec[]): number {
  return specs.flatMap(vipClaimsIn).length;
}

/** Counts the names, ports and backends that the masters get once all instances run, capped at each scope's limit. */
export function countDeclaredEntries(specs: readonly AppSpec[]): number {
  const byScope = new Map<string, number>();
  for (const spec of specs)
    for (const claim of scopeClaimsOf(spec)) {
      const { names, ports, scope } = claim;
      const entries = Math.max(1, names.length) + ports.length + countClaimedBackends(spec, claim);
      byScope.set(scopeKey(scope), (byScope.get(scopeKey(scope)) ?? 0) + entries);
    }
  return [...byScope.values()].reduce((sum, entries) => sum + Math.min(entries, SCOPE_WIRE_LIMITS.entries), 0);
}

function scopeKeysOf(spec: AppSpec): readonly string[] {
  return scopeClaimsOf(spec).map(({ scope }) => scopeKey(scope));
}

function vipClaimsIn(spec: AppSpec): readonly ScopeClaim[] {
  return scopeClaimsOf(spec).filter(({ scope }) => scope.name === DEFAULT_SCOPE);
}

function namedClaimsIn(spec: AppSpec): readonly ScopeClaim[] {
  return scopeClaimsOf(spec).filter(({ scope }) => scope.name !== DEFAULT_SCOPE);
}

function groupVipsByRole(specs: readonly AppSpec[]): ReadonlyMap<string, readonly ScopeClaim[]> {
  return groupBy(specs.flatMap(vipClaimsIn), ({ scope }) => scope.role);
}

function countServices(claims: readonly ScopeClaim[] = []): number {
  return new Set(claims.map(({ service }) => service)).size;
}

function* problemsOf(before: readonly AppSpec[], after: readonly AppSpec[]): Iterable<string> {
  if (after.length > Math.max(MAX_APPS, before.length))
    yield `it would have ${after.length} apps, and the limit is ${MAX_APPS}. Move some to another scope`;
  const backends = countBackends(after);
  if (backends > Math.max(MAX_BACKENDS, countBackends(before)))
    yield `it would have ${backends} backends (instances times ports), and the limit is ${MAX_BACKENDS}. Use fewer instances or ports`;
  const addresses = after.flatMap(namedClaimsIn).length;
  if (addresses > Math.max(MAX_ADDRESSES, before.flatMap(namedClaimsIn).length))
    yield `its apps and members would need ${addresses} addresses, and the limit is ${MAX_ADDRESSES}. Move some to another scope`;
  const earlierNames = new Map(before.map((spec) => [spec.id, namesOf(spec)]));
  const had = (id: string, name: string) => earlierNames.get(id)?.includes(name) === true;
  const owners = new Map<string, string>();
  for (const spec of after)
    for (const name of namesOf(spec)) {
      const owner = owners.get(name);
      if (name === 'localhost' || (!isServiceName(name) && spec.aliases === undefined))
        yield `"${name}" cannot be the host name of ${spec.id}. Choose another id`;
      if (owner !== undefined && !(had(owner, name) && had(spec.id, name)))
        yield `both ${owner} and ${spec.id} would have the name "${name}". Change an id or an alias`;
      owners.set(name, spec.id);
    }
}

function namesOf(spec: AppSpec): readonly string[] {
  return namedClaimsIn(spec).flatMap(({ names }) => names);
}

function countBackends(specs: readonly AppSpec[]): number {
  const counts = specs.flatMap((spec) => namedClaimsIn(spec).map((claim) => countClaimedBackends(spec, claim)));
  return counts.reduce((sum, count) => sum + count, 0);
}

function countClaimedBackends(spec: AppSpec, { ports, selector }: ScopeClaim): number {
  return ports.length * (selector === undefined ? maxInstancesOf(spec) : 1);
}

function groupByScope(specs: readonly AppSpec[]): ReadonlyMap<string, readonly AppSpec[]> {
  const scoped = specs.filter((spec): spec is AppSpec & { scope: string } => spec.scope !== undefined);
  return groupBy(scoped, ({ role, scope }) => scopeKey({ role, name: scope }));
}
