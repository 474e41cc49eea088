/** Reports the identities of the agent's persistent volumes to the master. See src/runtime/volumes/identity/DESIGN.md. */
import type { VolumeIdentity } from '../../../../wire/volume-identity.js';
import { type AgentStepContext, sendWhenDurable } from '../step/context.js';

export function setVolumeIdentities(context: AgentStepContext, identities: readonly VolumeIdentity[]): void {
  const { state } = context;
  state.volumeIdentities = {
    volumes: identities.map(({ emptiedAt, generation, id, importedAt, role, writtenAt }) => ({
      role,
      id,
      generation,
      written_at: writtenAt,
      emptied_at: emptiedAt,
      imported_at: importedAt,
    })),
    sequence: (state.volumeIdentities?.sequence ?? 0) + 1,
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
