/** The part of the web UI protocol (`protocol.ts`) for volumes. Types only. */
import type { ListRow } from './operations-protocol.js';

export interface VolumeListRow extends ListRow {
  readonly backup?: { readonly lastAt?: number | undefined } | undefined;
  readonly reference: string;
  readonly appId: string | undefined;
  readonly agentId: string;
  readonly host: string;
  readonly path: string;
  readonly size: number | undefined;
  readonly role: string;
  readonly state: string;
  readonly reason: string | undefined;
  /** The confirmation prompt, which lists all volumes that are deleted together with this one. */
  readonly deletion: { readonly text: string; readonly name: string; readonly items: readonly string[] };
}

export type VolumeRequest =
  /** `items` are the lines of the prompt that the user confirmed. The request fails if they have changed since. */
  { readonly ask: 'deleteVolume'; readonly key: string; readonly items: readonly string[] };

export interface VolumeResponses {
  /** A message for the user. */
  readonly deleteVolume: string;
}
