/** Reads what a launch expects of its volumes, and compares that with their identities. Pure. */
import type * as mesos from '../../../wire/gen/mesos.js';
import { EXPECTED_VOLUMES_LABEL, type ExpectedVolume, type VolumeIdentity } from '../../../wire/volume-identity.js';
import { describeVolume } from '../volume.js';

/** A volume is older than a launch expects, or was emptied. */
export class RefusedVolumesError extends Error {
  constructor(
    message: string,
    /** The identities of the volumes that caused the refusal. */
    readonly found: readonly VolumeIdentity[],
  ) {
    super(message);
  }
}

/** Returns the entries of the tasks' labels. Throws if one is malformed, because ignoring it would skip the check. */
export function readExpectedVolumes(tasks: readonly Pick<mesos.TaskInfo, 'labels'>[]): readonly ExpectedVolume[] {
  const labels = tasks.flatMap((task) => task.labels?.labels ?? []);
  return labels.flatMap(({ key, value = '' }) => (key === EXPECTED_VOLUMES_LABEL ? parseLabel(value) : []));
}

function parseLabel(value: string): readonly ExpectedVolume[] {
  try {
    const entries: unknown = JSON.parse(value);
    if (Array.isArray(entries) && entries.every(isExpectedVolume)) return entries;
  } catch {
    // The error below also covers invalid JSON.
  }
  throw new Error(`the label ${EXPECTED_VOLUMES_LABEL} must be a JSON array of objects with "id" and "generation"`);
}

function isExpectedVolume(entry: unknown): entry is ExpectedVolume {
  const { emptiedAt = 0, generation, id } = (entry ?? {}) as Record<string, unknown>;
  return typeof id === 'string' && Number.isFinite(generation) && Number.isFinite(emptiedAt);
}

export function requireNotOlder(found: readonly VolumeIdentity[], expected: readonly ExpectedVolume[]): void {
  refuseIf(found, expected, ({ generation }, wanted) =>
    generation < wanted.generation
      ? `is older than the data that was last written to it (generation ${generation}, expected ${wanted.generation}), as after a return to a disk snapshot`
      : undefined,
  );
}

export function requireNotEmptied(found: readonly VolumeIdentity[], expected: readonly ExpectedVolume[]): void {
  refuseIf(found, expected, ({ emptiedAt }, wanted) =>
    emptiedAt !== undefined && wanted.emptiedAt !== undefined && emptiedAt > wanted.emptiedAt
      ? 'was found empty after it had files'
      : undefined,
  );
}

function refuseIf(
  found: readonly VolumeIdentity[],
  expected: readonly ExpectedVolume[],
  describeLoss: (identity: VolumeIdentity, wanted: ExpectedVolume) => string | undefined,
): void {
  const refused = found.flatMap((identity) => {
    const [loss] = expected.flatMap((wanted) => (wanted.id === identity.id && describeLoss(identity, wanted)) || []);
    return loss === undefined ? [] : [{ identity, text: `the ${describeVolume(identity)} ${loss}` }];
  });
  if (refused.length > 0)
    throw new RefusedVolumesError(
      `${refused.map(({ text }) => text).join(', and ')}. Restore the data or accept the loss, as "mesoctl problem list" describes`,
      refused.map(({ identity }) => identity),
    );
}
