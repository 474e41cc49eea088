/** Reads the external volumes of apps that have Marathon's provider `csi`. Pure. */
import type { AppSpec, ExternalVolume } from './app-spec.js';

export const CSI_ACCESS_MODES = [
  'SINGLE_NODE_WRITER',
  'SINGLE_NODE_READER_ONLY',
  'MULTI_NODE_READER_ONLY',
  'MULTI_NODE_SINGLE_WRITER',
  'MULTI_NODE_MULTI_WRITER',
] as const;

type StringMap = Readonly<Record<string, string>>;

/** The `options` of such a volume. They are stored as they were sent, so an optional key may be null. */
export interface CsiOptions {
  readonly pluginName: string;
  readonly capability: {
    readonly accessMode: (typeof CSI_ACCESS_MODES)[number];
    readonly accessType: 'block' | 'mount';
    readonly fsType?: string | null;
    readonly mountFlags?: readonly string[] | null;
  };
  /** Maps the plugin's keys to the names of secrets. As in Marathon, these are not keys of the app's `secrets`. */
  readonly nodeStageSecret?: StringMap | null;
  readonly nodePublishSecret?: StringMap | null;
  readonly volumeContext?: StringMap | null;
}

/** Returns undefined for a volume of another provider. `validateRanges` has checked the types. */
export function csiOptionsOf({ options, provider }: ExternalVolume): CsiOptions | undefined {
  return provider === 'csi' ? (options as unknown as CsiOptions) : undefined;
}

/** Returns the plugin of each CSI volume. */
export function csiPluginsOf({ container }: Pick<AppSpec, 'container'>): readonly string[] {
  return (container?.volumes ?? []).flatMap(
    (volume) => ('external' in volume ? csiOptionsOf(volume.external)?.pluginName : undefined) ?? [],
  );
}

export function usesCsiVolumes(spec: Pick<AppSpec, 'container'>): boolean {
  return csiPluginsOf(spec).length > 0;
}
