/** The kinds of network storage that administrators offer. */

import type { StringMap } from '../../wire/network-volumes.js';
import { isDeepEqual } from '../spec/configuration.js';

export interface StorageClass {
  readonly name: string;
  /** The type of the CSI plugin. */
  readonly plugin: string;
  /** Passed to CreateVolume. */
  readonly parameters: StringMap;
  readonly fsType: string;
  /** Whether the volumes of an unreachable agent are detached without an operator. `auto` needs a test that found fencing. */
  readonly failover: 'auto' | 'manual';
  /** The last complete `storage test` with this plugin and these parameters. `at` is in Unix ms. */
  readonly test?: { readonly at: number; readonly fences: boolean } | undefined;
}

type VolumeSettings = Pick<StorageClass, 'fsType' | 'parameters' | 'plugin'>;

/** Whether both describe the same kind of volume, so that a test of one applies to the other. */
export function hasSameSettings(a: VolumeSettings, b: VolumeSettings): boolean {
  return a.plugin === b.plugin && a.fsType === b.fsType && isDeepEqual(a.parameters, b.parameters);
}
