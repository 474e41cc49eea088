/**
 * The interface through which the master core reads and records which roles own each driver volume. The shell
 * implements it and stores the records.
 */
import type { BoundRoles } from '../../../security/rules/shares.js';
import type * as mesos from '../../../wire/gen/mesos.js';

export interface DriverVolumeUse {
  readonly name: string;
  readonly role: string;
}

export interface DriverVolumeOwners {
  /** Returns an error message if an account restricted to `boundRoles` may not start using the volumes. */
  whyNotUse(uses: readonly DriverVolumeUse[], boundRoles: BoundRoles): string | undefined;
  /**
   * Records the role of each use as an owner of that use's volume. The change is visible to `whyNotUse` immediately.
   */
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
