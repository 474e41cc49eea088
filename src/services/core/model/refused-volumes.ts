/** Reads the status of a launch that an agent has refused because of a volume's identity. Pure. */

import type * as mesos from '../../../wire/gen/mesos.js';
import { isTerminal } from '../../../wire/task-state.js';
import { labelValue } from '../../../wire/usage.js';
import { REFUSED_VOLUMES_LABEL, type VolumeIdentity } from '../../../wire/volume-identity.js';

/** Returns the identities that the agent found. Undefined for any other status, and for one that a task could forge. */
export function parseRefusedVolumes({
  labels,
  source,
  state,
}: mesos.TaskStatus): readonly VolumeIdentity[] | undefined {
  const value = labelValue(labels, REFUSED_VOLUMES_LABEL);
  if (value === undefined || source === 'SOURCE_EXECUTOR' || !isTerminal(state)) return undefined;
  try {
    const found: unknown = JSON.parse(value);
    return Array.isArray(found) && found.length > 0 && found.every(isIdentity) ? found : undefined;
  } catch {
    return undefined;
  }
}

function isIdentity(value: unknown): value is VolumeIdentity {
  const { emptiedAt = 0, generation, id, importedAt = 0, writtenAt = 0 } = (value ?? {}) as Record<string, unknown>;
  return typeof id === 'string' && [generation, emptiedAt, importedAt, writtenAt].every(Number.isFinite);
}
