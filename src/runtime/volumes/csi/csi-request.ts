/** Parses and validates the CSI volume that a container requests. */
import { createHash } from 'node:crypto';
import { MesoError } from '../../../base/error.js';
import { sanitizeCsiText } from '../../../csi/call-plugin.js';
import type { CsiVolumeFields } from '../../../csi/methods.js';
import type { CsiPlugin, CsiPluginConfig } from '../../../csi/plugin-config.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { Owner } from '../../sandbox/mkdir-beneath.js';
import type { MountSettings } from '../drivers/mounted-volume.js';
import type { ExternalVolumeName } from '../drivers/shared-mounts.js';

export const CSI_VOLUME_FIELD = 'container.volumes.source.csi_volume';
const MAX_QUOTED_NAME_CHARS = 200;

export interface CsiVolumeRequest extends ExternalVolumeName {
  readonly plugin: CsiPlugin;
  /** The fields of NodeStageVolume and NodePublishVolume. They contain secrets, and must not be stored or logged. */
  readonly stage: CsiVolumeFields;
  readonly publish: CsiVolumeFields;
  readonly settings: MountSettings;
  /** The task's user on the host. */
  readonly owner: Owner | undefined;
}

export function describeCsiVolume({ driver, name }: ExternalVolumeName): string {
  const [plugin, id] = [driver, name].map((text) => sanitizeCsiText(text, MAX_QUOTED_NAME_CHARS));
  return `the CSI volume '${id}' of the plugin '${plugin}'`;
}

/** Explains why the agent has no such plugin, including any invalid plugin file, which may have been meant to define it. */
export function describeMissingPlugin({ errors: [first] }: CsiPluginConfig): string {
  const invalid = first === undefined ? '' : `. The agent ignored ${first.path}: ${first.message}`;
  return `this agent has no such plugin. Add a file with its NODE_SERVICE endpoint to --csi-plugin-config-dir, and restart the agent${invalid}`;
}

/** Throws LAUNCH_FAILED if the volume is invalid or its plugin is not configured. */
export function parseCsiVolume(
  { mode, source }: mesos.Volume,
  config: CsiPluginConfig,
  owner: Owner | undefined,
): CsiVolumeRequest {
  const { plugin_name: driver = '', static_provisioning: given } = source?.csi_volume ?? {};
  if (given === undefined) throw new MesoError('LAUNCH_FAILED', `${CSI_VOLUME_FIELD}.static_provisioning is missing`);
  const { volume_id: name, volume_context = {} } = given;
  const { access_mode, mount = {} } = given.volume_capability;
  const refuse = (why: string) =>
    new MesoError('LAUNCH_FAILED', `cannot mount ${describeCsiVolume({ driver, name })}: ${why}`);
  const plugin = config.plugins.get(driver);
  if (plugin === undefined) throw refuse(describeMissingPlugin(config));
  const readOnly = mode === 'RO';
  if (!readOnly && ['SINGLE_NODE_READER_ONLY', 'MULTI_NODE_READER_ONLY'].includes(access_mode.mode))
    throw refuse(`its access mode ${access_mode.mode} forbids writing. Use mode RO, or another access mode`);
  const fieldsWith = (secrets: Readonly<Record<string, mesos.Secret>> = {}): CsiVolumeFields => {
    const values = Object.entries(secrets).map(([key, { value }]) => {
      if (value === undefined) throw refuse(`the secret '${sanitizeCsiText(key)}' has no value`);
      return [key, Buffer.from(value.data).toString()];
    });
    const volume_capability = { access_mode, mount };
    return { volume_id: name, volume_capability, volume_context, secrets: Object.fromEntries(values) };
  };
  const context = Object.entries(volume_context).sort(([a], [b]) => (a < b ? -1 : 1));
  const compared = JSON.stringify([access_mode.mode, mount.fs_type ?? '', mount.mount_flags ?? [], context]);
  return {
    driver,
    name,
    plugin,
    stage: fieldsWith(given.node_stage_secrets),
    publish: fieldsWith(given.node_publish_secrets),
    settings: { readOnly, digest: createHash('sha256').update(compared).digest('hex') },
    owner,
  };
}
