/** The part of the web UI protocol (`protocol.ts`) for volumes. Types only. */
import type { VolumeStorage } from '../../services/api/volume-storage.js';
import type { ListRow } from './operations-protocol.js';

export interface VolumeListRow extends ListRow {
  /** The job that backs the volume up, and the start of the last run that saved it, in Unix ms. */
  readonly backup?: { readonly jobId: string; readonly lastAt?: number | undefined } | undefined;
  readonly reference: string;
  /** For a volume that is named by a member's index, its name by the instance id, which links may use. */
  readonly alias?: string | undefined;
  /** The ID of the app, or `/PROJECT:NAME` for a shared volume. Undefined for the volume of another framework. */
  readonly appId: string | undefined;
  /** The services that mount the volume, with an entry for each path. An orphan has the app that it belonged to. */
  readonly mounts: readonly { readonly appId: string; readonly path: string }[];
  /** The names of the apps in `mounts`, for the filter. */
  readonly usedBy: string;
  readonly agentId: string;
  readonly host: string;
  readonly path: string;
  readonly size: number | undefined;
  readonly role: string;
  readonly state: string;
  readonly reason: string | undefined;
  /** When the volume was last written, in Unix ms. Undefined if its agent does not report that. */
  readonly writtenAt?: number | undefined;
  /** True while no task may start on the volume, because it has lost data. */
  readonly isHeld?: boolean | undefined;
  /** True while the volume is a problem because it has the only record of some writes. */
  readonly isLeftBehind?: true | undefined;
  /** Set for a volume on network storage, which `host` holds. An orphan has no class or state. */
  readonly storage?: Pick<VolumeStorage, 'className' | 'providerId' | 'state'> | undefined;
  /** The confirmation prompt, which lists all volumes that are deleted together with this one. */
  readonly deletion: {
    readonly text: string;
    readonly name: string;
    readonly items: readonly string[];
    /** The argument of `mesoctl volume delete`. */
    readonly shown: string;
  };
}

export type VolumeRequest =
  /** `items` are the lines of the prompt that the user confirmed. The request fails if they have changed since. */
  | { readonly ask: 'deleteVolume'; readonly key: string; readonly items: readonly string[] }
  | { readonly ask: 'dismissVolume'; readonly key: string }
  /** Has the agent measure a volume now, as `mesoctl volume show` does. */
  | { readonly ask: 'measureVolume'; readonly key: string }
  /** Asks the agents with these IDs for their last measurements. `all` adds the volumes of other frameworks. */
  | { readonly ask: 'volumeUsage'; readonly agents: readonly string[]; readonly all: boolean };

export interface VolumeResponses {
  /** A message for the user. */
  readonly deleteVolume: string;
  /** A message for the user. */
  readonly dismissVolume: string;
  readonly measureVolume: { readonly usedBytes: number };
  /** The used bytes by row key. It lacks the volumes whose agent has not measured them or has not responded in time. */
  readonly volumeUsage: Readonly<Record<string, number>>;
}
