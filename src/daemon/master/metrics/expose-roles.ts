/** Per-role Prometheus metrics. Amounts and shares include descendant roles. */
import type { RoleUsage } from '../../../offers/allocator/allocator.js';
import type { Exposition } from '../../metrics/exposition.js';
import { RESOURCE_UNITS } from '../../metrics/mesos-families.js';
import { type EntityMetric, MAX_SERIES_ENTITIES, samplesOf } from './series.js';

/** Maximum role name length. Longer names are skipped, because truncated labels could collide. */
const MAX_NAME_CHARS = 200;

const READINGS: readonly EntityMetric<RoleUsage>[] = [
  ['dominant_share_ratio', 'Largest part of any resource that the role has.', (role) => role.dominantShare],
  ['fair_share_ratio', 'The part of the cluster that is due to the role, if it wants any.', (role) => role.fairShare],
];

type Amounts = ReadonlyMap<string, number> | undefined;

/** Per-resource metrics of a role. `least` is the value for a missing amount; undefined omits the sample. */
const AMOUNTS: readonly (readonly [
  name: string,
  help: string,
  of: (role: RoleUsage) => Amounts,
  least: 0 | undefined,
])[] = [
  ['allocated', 'What the role has of a resource.', ({ allocated }) => allocated, 0],
  ['offered', 'What the role is offered of a resource.', ({ offered }) => offered, 0],
  ['guarantee', 'Quota: what the role is guaranteed of a resource.', ({ guarantee }) => guarantee, undefined],
  ['limit', 'Quota: the most that the role may have of a resource.', ({ limit }) => limit, undefined],
];

export function exposeRoles(into: Exposition, all: readonly RoleUsage[]): void {
  into.add('mesoctl_master_roles', 'Roles, those included that have no series of their own.', all.length);
  const roles = all.filter(({ name }) => name.length <= MAX_NAME_CHARS).slice(0, MAX_SERIES_ENTITIES);
  for (const [name, help, read] of READINGS)
    into.add(
      `mesoctl_master_role_${name}`,
      help,
      samplesOf(roles, (role) => ({ role: role.name }), read),
    );
  const amounts = roles.flatMap((role) =>
    RESOURCE_UNITS.map(([key, resource, factor]) => ({ role, key, resource, factor })),
  );
  for (const [name, help, amountsOf, least] of AMOUNTS)
    into.add(
      `mesoctl_master_role_${name}`,
      help,
      samplesOf(
        amounts,
        ({ role, resource }) => ({ role: role.name, resource }),
        ({ role, key, factor }) => {
          const amount = amountsOf(role)?.get(key) ?? least;
          return amount === undefined ? undefined : amount * factor;
        },
      ),
    );
}
