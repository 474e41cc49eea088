/** Per-role Prometheus metrics. Amounts and shares include descendant roles. */
import type { RoleUsage } from '../../../offers/allocator/allocator.js';
import type { Exposition } from '../../metrics/exposition.js';
import { RESOURCE_UNITS } from '../../metrics/mesos-families.js';
import { type EntityMetric, generateEntitySamples, MAX_SERIES_ENTITIES } from './series.js';

/** Maximum role name length. Longer names are skipped, because truncated labels could collide. */
const MAX_NAME_CHARS = 200;

const READINGS: readonly EntityMetric<RoleUsage>[] = [
  ['dominant_share_ratio', "The role's largest share of any cluster resource.", (role) => role.dominantShare],
  ['fair_share_ratio', "The role's fair share of the cluster while it wants offers.", (role) => role.fairShare],
];

type Amounts = ReadonlyMap<string, number> | undefined;

/** Per-resource metrics of a role. `fallback` is the value for a missing amount; undefined omits the sample. */
const AMOUNTS: readonly (readonly [
  name: string,
  help: string,
  of: (role: RoleUsage) => Amounts,
  fallback: 0 | undefined,
])[] = [
  ['allocated', 'Amount of a resource allocated to the role.', ({ allocated }) => allocated, 0],
  ['offered', 'Amount of a resource offered to the role.', ({ offered }) => offered, 0],
  ['consumed', "The role's quota consumption, including idle reservations and volumes.", ({ consumed }) => consumed, 0],
  ['guarantee', "The role's quota guarantee for a resource.", ({ guarantee }) => guarantee, undefined],
  ['limit', "The role's quota limit for a resource.", ({ limit }) => limit, undefined],
];

export function exposeRoles(into: Exposition, all: readonly RoleUsage[]): void {
  into.add('mesoctl_master_roles', 'Roles, including those without per-role series.', all.length);
  const roles = all.filter(({ name }) => name.length <= MAX_NAME_CHARS).slice(0, MAX_SERIES_ENTITIES);
  for (const [name, help, read] of READINGS)
    into.add(
      `mesoctl_master_role_${name}`,
      help,
      generateEntitySamples(roles, (role) => ({ role: role.name }), read),
    );
  const amounts = roles.flatMap((role) =>
    RESOURCE_UNITS.map(([key, resource, factor]) => ({ role, key, resource, factor })),
  );
  for (const [name, help, amountsOf, fallback] of AMOUNTS)
    into.add(
      `mesoctl_master_role_${name}`,
      help,
      generateEntitySamples(
        amounts,
        ({ role, resource }) => ({ role: role.name, resource }),
        ({ role, key, factor }) => {
          const amount = amountsOf(role)?.get(key) ?? fallback;
          return amount === undefined ? undefined : amount * factor;
        },
      ),
    );
}
