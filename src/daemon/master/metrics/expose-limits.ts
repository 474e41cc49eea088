/** Exports the readings of what expires or fills up. */
import type { LimitReading } from '../../../wire/gen/mesoctl-problems.js';
import { usedRatioOf } from '../../../wire/monitored-limits.js';
import type { Exposition } from '../../metrics/exposition.js';
import { generateEntitySamples, MAX_SERIES_ENTITIES } from './series.js';

export function exposeLimits(into: Exposition, readings: readonly LimitReading[]): void {
  const labelsOf = ({ item = '', kind, role = '', subject }: LimitReading) => ({
    kind,
    subject: subject?.id ?? '',
    item,
    role,
  });
  const add = (name: string, help: string, read: (reading: LimitReading) => number | undefined) =>
    into.add(name, help, [...generateEntitySamples(readings, labelsOf, read)].slice(0, MAX_SERIES_ENTITIES));
  add('mesoctl_master_limit_used_ratio', 'Used fraction of a disk, volume, store or share.', (one) =>
    one.expires_at === undefined ? usedRatioOf(one) : undefined,
  );
  add('mesoctl_master_limit_expiry_timestamp_seconds', 'Unix time when a credential expires.', (one) => one.expires_at);
}
