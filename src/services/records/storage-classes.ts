/** The kinds of network storage that administrators offer. */

import type { StringMap } from '../../wire/network-volumes.js';

export interface StorageClass {
  readonly name: string;
  /** The type of the CSI plugin. */
  readonly plugin: string;
  /** Passed to CreateVolume. */
  readonly parameters: StringMap;
  readonly fsType: string;
  /** Whether its volumes leave an unreachable agent without an operator. It needs a test that has found fencing. */
  readonly failsOver?: true | undefined;
  /** The last complete `storage test` of these settings. `at` is in Unix ms. */
  readonly test?: { readonly at: number; readonly fences: boolean } | undefined;
}

/** The app that holds the scratch volume of `storage test`. It has the label, so that no other app is taken for it. */
export const TEST_APP = { id: '/mesoctl-storage-test', label: 'mesoctl.storage-test' } as const;
