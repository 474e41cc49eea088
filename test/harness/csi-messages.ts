/** Builds containers with a CSI volume. */
import type * as mesos from '../../src/wire/gen/mesos.js';

export function csiContainer(
  fields: Partial<mesos.Volume_Source_CSIVolume_StaticProvisioning> = {},
  plugin_name = 'disks',
): mesos.ContainerInfo {
  const volume_capability = { mount: {}, access_mode: { mode: 'SINGLE_NODE_WRITER' as const } };
  const csi_volume = { plugin_name, static_provisioning: { volume_id: 'v', volume_capability, ...fields } };
  return { type: 'MESOS', volumes: [{ container_path: 'd', mode: 'RW', source: { type: 'CSI_VOLUME', csi_volume } }] };
}

/** Returns the `container` of a Marathon app with the CSI volume "orders". */
export function csiAppContainer(accessMode = 'SINGLE_NODE_WRITER', mode = 'RW', options: object = {}) {
  const capability = { accessMode, accessType: 'mount' };
  const external = { name: 'orders', provider: 'csi', options: { pluginName: 'disks', capability, ...options } };
  return { type: 'MESOS', volumes: [{ containerPath: 'data', mode, external }] };
}
