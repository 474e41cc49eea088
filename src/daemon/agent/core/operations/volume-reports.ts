/** Reports the agent's volume identities, network mounts and CSI nodes to the master. See src/runtime/volumes/identity/DESIGN.md. */

import type { Identity } from '../../../../wire/gen/mesoctl-volumes.js';
import { toStorageReport } from '../../../../wire/network-volumes.js';
import type { VolumeIdentity } from '../../../../wire/volume-identity.js';
import { type AgentStepContext, sendWhenDurable } from '../step/context.js';

export function setVolumeIdentities(context: AgentStepContext, identities: readonly VolumeIdentity[]): void {
  reportVolumes(
    context,
    identities.map(({ emptiedAt, generation, id, importedAt, role, writtenAt }) => ({
      role,
      id,
      generation,
      written_at: writtenAt,
      emptied_at: emptiedAt,
      imported_at: importedAt,
    })),
  );
}

/** Builds and sends a new report. `volumes` defaults to the identities of the last one. */
export function reportVolumes(context: AgentStepContext, volumes?: Identity[]): void {
  const { state } = context;
  const { csiNodes: nodes = [], volumeIdentities: last } = state;
  const mounts = [...state.mounts.values()].map(({ backingDisk, bootId, directory, size, ...mount }) => mount);
  state.volumeIdentities = {
    volumes: volumes ?? last?.volumes ?? [],
    ...(mounts.length + nodes.length > 0 && toStorageReport({ mounts, nodes })),
    sequence: (last?.sequence ?? 0) + 1,
  };
  state.hasUnreportedVolumes = true;
  flushVolumeReport(context);
}

/** Sends the identities if they have changed since the first registration attempt on this link, or the last report. */
export function flushVolumeReport(context: AgentStepContext): void {
  const { state } = context;
  if (!state.registered || state.hasUnreportedVolumes !== true) return;
  state.hasUnreportedVolumes = false;
  // The report needs no checkpoint, but must not overtake a registration message that waits for one.
  sendWhenDurable(context, { volume_identities: state.volumeIdentities });
}
