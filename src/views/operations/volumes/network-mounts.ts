/** Checks and awaits the mounts of volumes with a class. An agent can read or write such a volume only while it is mounted. */

import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';

const POLL_MS = 500;
/** A plugin may take two minutes each for a detach, an attach and a mount. */
const MOUNT_TIMEOUT_MS = 6 * 60_000;

export function isUnmounted({ storage }: VolumeRow): boolean {
  return storage?.state !== undefined && storage.state !== 'held';
}

function needsOperator(storage: VolumeRow['storage']): boolean {
  return storage?.state === 'stranded' && !storage.failsOver;
}

export function unmountedError({ agentId, host, reference, storage }: VolumeRow): MesoError {
  if (needsOperator(storage))
    return new MesoError(
      'AGENT_UNREACHABLE',
      `${reference} is stranded on ${host}, which may still have it mounted. Reconnect that agent, or switch its machine off and release the volume`,
      { suggestions: [sh`mesoctl agent gone ${agentId} --powered-off`] },
    );
  const advice = storage?.failure?.message ?? 'Try again when its storage state is held';
  const suggestions = [sh`mesoctl volume show ${reference}`];
  return new MesoError('REFUSED', `${reference} is not mounted on ${host} (${storage?.state}). ${advice}`, {
    suggestions,
  });
}

export function requireMounted(row: VolumeRow): void {
  if (isUnmounted(row)) throw unmountedError(row);
}

interface MountWait {
  /** Whether to wait for the volume. */
  readonly isPending?: (row: VolumeRow) => boolean;
  /** The `since` of a failure that precedes the wait, and therefore does not end it. */
  readonly earlierFailureAt?: number | undefined;
  readonly signal?: AbortSignal;
}

/** Reads volumes until none is pending, and returns them. Rejects if one fails or is stranded, and at the deadline. */
export async function untilMounted(
  read: () => Promise<readonly VolumeRow[]>,
  { earlierFailureAt, isPending = isUnmounted, signal }: MountWait,
): Promise<readonly VolumeRow[]> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const rows = await read();
    const pending = rows.filter(isPending);
    const [first] = pending;
    if (first === undefined) return rows;
    const failed = pending.find(
      ({ storage }) => needsOperator(storage) || (storage?.failure && storage.failure.since !== earlierFailureAt),
    );
    if (failed !== undefined) throw unmountedError(failed);
    if (waitedMs >= MOUNT_TIMEOUT_MS)
      throw new MesoError(
        'TIMEOUT',
        `${first.reference} was not mounted within ${formatElapsedMs(MOUNT_TIMEOUT_MS)} (${first.storage?.state})`,
        { suggestions: [sh`mesoctl volume show ${first.reference}`] },
      );
    await pause(POLL_MS, signal);
    signal?.throwIfAborted();
  }
}
