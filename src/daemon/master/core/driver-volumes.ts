/** The master core's access to the owners of driver volumes. The shell implements it, because it stores them. */
import type { BoundRoles } from '../../../security/rules/shares.js';
import type * as mesos from '../../../wire/gen/mesos.js';

export interface DriverVolumeUse {
  readonly name: string;
  readonly role: string;
}

export interface DriverVolumeOwners {
  /** Returns why an account that is bound to these roles may not start to use the volumes. */
  whyNotUse(uses: readonly DriverVolumeUse[], boundRoles: BoundRoles): string | undefined;
  /** Makes each role an owner of its volume. `whyNotUse` reflects that at once. */
  add(uses: readonly DriverVolumeUse[]): void;
}

export function listDriverVolumeUses(
  role: string,
  ...containers: readonly (mesos.ContainerInfo | undefined)[]
): readonly DriverVolumeUse[] {
  return containers
    .flatMap((container) => container?.volumes ?? [])
    .flatMap(({ source }) => (source?.docker_volume === undefined ? [] : { name: source.docker_volume.name, role }));
}
