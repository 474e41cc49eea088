/** Containers that a team with `TEAM_GRANTS` may not launch. */
import type { TeamPolicy } from '../../src/wire/gen/mesoctl-teams.js';
import type * as mesos from '../../src/wire/gen/mesos.js';

export type Program = Pick<mesos.TaskInfo, 'command' | 'container'>;

const CSI_VOLUME: mesos.Volume_Source_CSIVolume = {
  plugin_name: 'absent',
  static_provisioning: {
    volume_id: 'v',
    volume_capability: { mount: {}, access_mode: { mode: 'SINGLE_NODE_WRITER' } },
  },
};

/** None of these paths and drivers exists, so a launch that is wrongly allowed reaches nothing. */
export const TEAM_GRANTS: TeamPolicy = {
  networks: ['bridge'],
  host_paths: [{ path: '/absent/shop', writable: true }, { path: '/absent/docs' }],
  driver_volumes: [{ driver: 'absent', names: ['granted-*'], options: ['size'] }],
};

export function allowedProgram(container: Partial<mesos.ContainerInfo> = {}, command: mesos.CommandInfo = {}): Program {
  const image = { type: 'DOCKER', docker: { name: 'busybox:1' } } as const;
  return {
    command: { value: 'true', ...command },
    container: { type: 'MESOS', mesos: { image }, network_infos: [{ name: 'bridge' }], ...container },
  };
}

export const withVolume = (volume: Partial<mesos.Volume>) =>
  allowedProgram({ volumes: [{ container_path: '/v', mode: 'RW', ...volume }] });
export const withUri = (value: string) => allowedProgram({}, { uris: [{ value }] });
export const withDriverVolume = (name: string, key = 'size', driver = 'absent') =>
  withVolume({
    source: {
      type: 'DOCKER_VOLUME',
      docker_volume: { driver, name, driver_options: { parameter: [{ key, value: '1' }] } },
    },
  });
const withLinux = (linux_info: mesos.LinuxInfo) => allowedProgram({ linux_info });
const onBridge = (network: mesos.NetworkInfo) => allowedProgram({ network_infos: [{ name: 'bridge', ...network }] });
const NET_ADMIN: mesos.CapabilityInfo = { capabilities: ['NET_ADMIN'] };

/** Each row has the key that the refusal must name. */
export const VIOLATIONS: readonly (readonly [key: string, program: Program])[] = [
  ['"host_user"', allowedProgram({}, { user: 'nobody' })],
  ['"without_image"', allowedProgram({ mesos: {} })],
  ['"networks"', onBridge({ name: 'other' })],
  ['"host_paths"', withVolume({ host_path: '/absent/shopping' })],
  ['"host_paths"', withVolume({ host_path: '/absent/shop/../blog' })],
  ['"host_paths"', withVolume({ host_path: '/absent/docs' })],
  ['"host_paths"', withVolume({ mode: 'RO', source: { type: 'HOST_PATH', host_path: { path: '/absent' } } })],
  ['"host_paths"', withUri('/absent/file')],
  ['"host_paths"', withUri(' FILE://localhost/absent/file')],
  ['"driver_volumes"', withDriverVolume('other')],
  ['"driver_volumes"', withDriverVolume('granted-a/../other')],
  ['"driver_volumes"', withDriverVolume('granted-a', 'device')],
  ['"driver_volumes"', withDriverVolume('granted-a', 'size', 'missing')],
  ['"seccomp"', withLinux({ seccomp: { unconfined: true } })],
  ['"seccomp"', withLinux({ seccomp: { profile_name: 'lax.json' } })],
  ['command.uris', withUri('relative/file')],
  ['command.uris', withUri('hdfs:///absent/file')],
  ['type DOCKER', allowedProgram({ type: 'DOCKER', docker: { image: 'absent' } })],
  [
    'LXC',
    allowedProgram({ type: 'DOCKER', docker: { image: 'absent', parameters: [{ key: 'runtime', value: 'lxc' }] } }),
  ],
  ['capabilities', withLinux({ capability_info: NET_ADMIN })],
  ['capabilities', withLinux({ effective_capabilities: NET_ADMIN })],
  ['capabilities', withLinux({ bounding_capabilities: NET_ADMIN })],
  ['share_pid_namespace', withLinux({ share_pid_namespace: true })],
  ['ipc_mode', withLinux({ ipc_mode: 'SHARE_PARENT' })],
  ['rlimit_info', allowedProgram({ rlimit_info: { rlimits: [{ type: 'RLMT_RTPRIO' }] } })],
  ['ip_addresses', onBridge({ ip_addresses: [{ ip_address: '192.0.2.9' }] })],
  ['groups', onBridge({ groups: ['blog'] })],
  ['csi_volume', withVolume({ source: { type: 'CSI_VOLUME', csi_volume: CSI_VOLUME } })],
  [
    'mount_propagation',
    withVolume({
      source: { type: 'HOST_PATH', host_path: { path: '/absent/shop', mount_propagation: { mode: 'BIDIRECTIONAL' } } },
    }),
  ],
];
