/** The kinds of network storage that administrators offer. */

import type { StringMap } from '../../wire/network-volumes.js';

export interface StorageClass {
  readonly name: string;
  /** The type of the CSI plugin. */
  readonly plugin: string;
  /** Passed to CreateVolume. */
  readonly parameters: StringMap;
  readonly fsType: string;
}
