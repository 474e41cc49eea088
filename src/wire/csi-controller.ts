/** The calls that the built-in scheduler makes to the controller service of a CSI plugin, and their results. */
import type { StringMap } from './network-volumes.js';

/** A volume as its plugin describes it. */
export interface ProviderVolume {
  readonly id: string;
  /** The size in MB, which is at least the requested one. */
  readonly size: number;
  readonly context?: StringMap | undefined;
  /** The places from which the volume is accessible. Undefined means all. */
  readonly topology?: readonly StringMap[] | undefined;
}

/** Every call is idempotent. Sizes are in MB. */
export type ControllerCall = { readonly plugin: string } & (
  | {
      readonly type: 'create';
      /** A repeated call with this name returns the same volume. */
      readonly name: string;
      readonly size: number;
      readonly fsType: string;
      readonly parameters: StringMap;
      /** The place of the first agent. Empty if the plugin reports none. */
      readonly topology: StringMap;
    }
  | { readonly type: 'expand'; readonly providerId: string; readonly size: number; readonly fsType: string }
  | {
      readonly type: 'attach';
      readonly providerId: string;
      readonly nodeId: string;
      readonly fsType: string;
      readonly context?: StringMap | undefined;
    }
  | { readonly type: 'detach'; readonly providerId: string; readonly nodeId: string }
  | { readonly type: 'delete'; readonly providerId: string }
  /** Changes nothing, and succeeds if the controller responds. */
  | { readonly type: 'probe' }
);

export type ControllerResult =
  | {
      readonly type: 'done';
      /** The result of `create`. */
      readonly volume?: ProviderVolume | undefined;
      /** The size after `expand`. */
      readonly size?: number | undefined;
      /** The result of `attach`. */
      readonly publishContext?: StringMap | undefined;
    }
  /**
   * `rejected`: the plugin has refused the call, which has therefore had no effect. `unsent`: the call has not reached the
   * plugin. `unknown`: it may have had its effect, or may still have it. The message names the operation, the cause and the fix.
   */
  | {
      readonly type: 'rejected' | 'unknown' | 'unsent';
      readonly message: string;
      /** True if the volume's state forbids the call, as when it is attached to another node. */
      readonly isConflict?: true | undefined;
    };
