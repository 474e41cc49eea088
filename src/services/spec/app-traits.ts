/** Commonly used properties derived from an app definition. Pure. */
import type {
  AppContainer,
  AppSpec,
  AppVolume,
  HealthCheck,
  ImageSettings,
  PortDefinition,
  PortMapping,
  RolloutSpec,
  TaskTemplate,
} from './app-spec.js';
import { type CsiOptions, csiOptionsOf } from './csi-volume.js';

const MIN_CPUS = 0.001;

export const DEFAULT_CHECK_DELAY_SECONDS = 15;

/** Label of a port mapping. With the value `container`, `$PORT0` and `$PORT_NAME` hold the container port and not the host port. */
export const PORT_VARIABLES_LABEL = 'mesoctl.port-variables';
/**
 * Port label that makes the port private if its value is `true`. A label is used because it survives a Marathon
 * client's read-modify-write.
 */
export const PRIVATE_PORT_LABEL = 'mesoctl.private';

export function isPrivatePort({ labels }: Pick<PortMapping, 'labels'>): boolean {
  return labels?.[PRIVATE_PORT_LABEL] === 'true';
}

export function hasPrivatePorts(spec: AppSpec): boolean {
  return declaredPortsOf(spec).some(isPrivatePort);
}

/** Label for an app that must never have two running instances, even during a replacement. */
export const SINGLE_INSTANCE_LABEL = 'MARATHON_SINGLE_INSTANCE_APP';

/** Whether the app has the single-instance label. As in Marathon, the label is ignored on pods. */
export function isSingleInstance({ labels, pod }: Pick<AppSpec, 'labels' | 'pod'>): boolean {
  return labels[SINGLE_INSTANCE_LABEL] === 'true' && pod === undefined;
}

export interface DriverVolume {
  /** Identifies the volume across apps, by its driver and name. */
  readonly id: string;
  readonly name: string;
  readonly protect: boolean | undefined;
  /** True if tasks on different agents are meant to mount the volume together, or get separate volumes of that name. */
  readonly allowsWriters: boolean;
  /** The access mode of a CSI volume, which decides `protect`. Undefined for a volume of a Docker volume driver. */
  readonly accessMode?: CsiOptions['capability']['accessMode'];
}

/**
 * Returns the driver volumes and CSI volumes to which the app's tasks can write. A read-only mount of a CSI volume for a
 * single node is included, because it also excludes every other agent.
 */
export function writtenDriverVolumesOf({ container, volumeProtection }: AppSpec): readonly DriverVolume[] {
  return (container?.volumes ?? []).flatMap((volume): DriverVolume | [] => {
    if (!('external' in volume)) return [];
    const { name, options, shared } = volume.external;
    const csi = csiOptionsOf(volume.external);
    if (volume.mode !== 'RW' && !csi?.capability.accessMode.startsWith('SINGLE_NODE')) return [];
    if (csi !== undefined) {
      const { accessMode } = csi.capability;
      const allowsWriters = accessMode === 'MULTI_NODE_MULTI_WRITER';
      return { id: `csi/${csi.pluginName}/${name}`, name, protect: !allowsWriters, allowsWriters, accessMode };
    }
    const [driver, protect] = [options['dvdi/driver'], volumeProtection?.[name]];
    return { id: `${driver}/${name}`, name, protect, allowsWriters: shared === true || driver === 'local' };
  });
}

/** Returns the driver volumes on which a second writer would be an accident, judging by the definition. */
export function singleWriterVolumesOf(spec: AppSpec): readonly DriverVolume[] {
  if (spec.allAgents === true || (spec.autoscale?.max ?? spec.instances) > 1) return [];
  return writtenDriverVolumesOf(spec).filter(({ allowsWriters, protect }) => protect ?? !allowsWriters);
}

function writesProtectedDriverVolume(spec: AppSpec): boolean {
  return writtenDriverVolumesOf(spec).some(({ protect }) => protect === true);
}

/** Whether a drain, a rollout, a restart and a lost agent must all end the app's task before they start another. */
export function neverRunsTwice(spec: AppSpec): boolean {
  return isSingleInstance(spec) || writesProtectedDriverVolume(spec);
}

/** Whether the protocol is one that only agents run. */
export function isAgentCheck({ protocol }: Pick<HealthCheck, 'protocol'>): boolean {
  return protocol === 'COMMAND' || protocol.startsWith('MESOS_');
}

/**
 * Raises `cpus` to at least `MIN_CPUS`. Marathon accepts `cpus: 0`, but the master rejects a task without resources.
 */
export function withMinimumCpus<Resources extends Pick<AppSpec, 'cpus'>>(resources: Resources): Resources {
  return resources.cpus < MIN_CPUS ? { ...resources, cpus: MIN_CPUS } : resources;
}

/** Whether the app's tasks share the agent's network and ports. */
export function isOnHostNetwork({ networks }: Pick<AppSpec, 'networks'>): boolean {
  return networks.every(({ mode }) => mode === 'host');
}

export function isBridge({ mode, name = 'bridge' }: AppSpec['networks'][number]): boolean {
  return mode !== 'host' && name === 'bridge';
}

/** Returns the ports of an app, or the endpoints of a pod, in the order that a `portIndex` refers to. */
export function declaredPortsOf(spec: TaskTemplate): readonly (PortDefinition | PortMapping)[] {
  return isOnHostNetwork(spec) ? spec.portDefinitions : (spec.container?.portMappings ?? []);
}

/** Returns the ports that every instance needs on its agent. */
export function fixedHostPortsOf(spec: AppSpec): readonly number[] {
  const ofHost = spec.requirePorts ? spec.portDefinitions.map(({ port }) => port) : [];
  const mapped = spec.container?.portMappings?.map(({ hostPort = 0 }) => hostPort) ?? [];
  return (isOnHostNetwork(spec) ? ofHost : mapped).filter((port) => port > 0);
}

/** Whether the app has local persistent volumes, which pin its instances to their agents. */
export function hasPersistentVolumes({ container }: { readonly container?: AppContainer | undefined }): boolean {
  return container?.volumes.some((volume) => 'persistent' in volume) ?? false;
}

/** Whether each instance reserves its resources on one agent, because the app has persistent or shared volumes. */
export function isResidentApp(spec: Pick<AppSpec, 'container' | 'sharedVolumes'>): boolean {
  return spec.sharedVolumes !== undefined || hasPersistentVolumes(spec);
}

/** Whether an update starts new tasks while old ones still run. */
export function startsNewFirst(spec: AppSpec): boolean {
  const { maximumOverCapacity, minimumHealthCapacity } = spec.upgradeStrategy;
  return !spec.allAgents && !isResidentApp(spec) && (minimumHealthCapacity === 1 || maximumOverCapacity > 0);
}

/**
 * Returns whether the app has per-instance persistent volumes (`own`), only shared volumes, or neither. A deployment
 * that changes this kind stops all instances first.
 */
export function volumeKindOf(spec: Pick<AppSpec, 'container' | 'sharedVolumes'>): 'own' | 'shared' | 'none' {
  if (hasPersistentVolumes(spec)) return 'own';
  return spec.sharedVolumes === undefined ? 'none' : 'shared';
}

export function persistentVolumesOf({
  container,
}: Pick<AppSpec, 'container'>): readonly Extract<AppVolume, { readonly persistent: unknown }>[] {
  return container?.volumes.filter((volume) => 'persistent' in volume) ?? [];
}

/** Returns where a persistent volume is mounted in the app's image, or its name if it is only in the sandbox. */
export function volumeMountPathOf({ container }: Pick<AppSpec, 'container'>, name: string): string {
  return container?.volumes.find((volume) => 'hostPath' in volume && volume.hostPath === name)?.containerPath ?? name;
}

/** Default grace period of `docker stop`. */
export const DOCKER_STOP_GRACE_SECONDS = 10;
/** Default kill grace period with persistent volumes, since a database may need to flush its data before it exits. */
const VOLUME_GRACE_SECONDS = 30;

/** Returns the time between the stop signal and SIGKILL. Undefined means the agent's default. */
export function effectiveKillGraceSeconds(
  spec: Pick<AppSpec, 'container' | 'imageSemantics' | 'sharedVolumes' | 'taskKillGracePeriodSeconds'>,
): number | undefined {
  if (spec.taskKillGracePeriodSeconds !== undefined) return spec.taskKillGracePeriodSeconds;
  if (isResidentApp(spec)) return VOLUME_GRACE_SECONDS;
  return hasDockerSemantics(spec) ? DOCKER_STOP_GRACE_SECONDS : undefined;
}

/** Default `minHealthySeconds` of an app without health checks. A broken command has exited by then. */
export const UNCHECKED_SECONDS = 10;

/**
 * Returns when a new instance is ready, and what follows a failed update. An `instances: all` app without `rollout`
 * gets cautious defaults, because its updates stop the old instance first.
 */
export function effectiveRolloutPolicy({
  allAgents,
  healthChecks,
  rollout,
}: AppSpec): Pick<RolloutSpec, 'deadlineSeconds' | 'minHealthySeconds' | 'onFailure'> {
  if (rollout !== undefined) return rollout;
  if (allAgents !== true) return { minHealthySeconds: 0, onFailure: 'none' };
  return { minHealthySeconds: healthChecks.length > 0 ? 0 : UNCHECKED_SECONDS, onFailure: 'rollback' };
}

/** Returns `on_failure` as a document states it, or undefined if the document omits it. */
export function writtenOnFailureOf({
  keepsFailedVersion,
  onFailure,
}: RolloutSpec): RolloutSpec['onFailure'] | undefined {
  return onFailure === 'none' && keepsFailedVersion !== true ? undefined : onFailure;
}

/**
 * An `instances: all` app always waits for an unreachable instance, because no other agent can replace it. So does the
 * writer of a protected driver volume.
 */
export function effectiveUnreachableStrategy(spec: AppSpec): AppSpec['unreachableStrategy'] {
  return spec.allAgents === true || writesProtectedDriverVolume(spec) ? 'disabled' : spec.unreachableStrategy;
}

export function isSchedulerCheck(check: HealthCheck): boolean {
  return !isAgentCheck(check);
}

export function hasDockerSemantics({ imageSemantics }: ImageSettings): boolean {
  return imageSemantics === 'docker';
}

/** Returns the host users of a workload's containers. An empty name is the default user. */
export function hostUsersOf(workload: ImageSettings & Pick<AppSpec, 'pod' | 'user'>): readonly string[] {
  const common = (hasDockerSemantics(workload) ? workload.hostUser : workload.user) ?? '';
  return workload.pod?.containers.map(({ user }) => user || common) ?? [common];
}

/** Sockets, devices and the time zone, which files often mount without `:ro`. */
const SYSTEM_PATH = /^\/(dev|proc|sys|run|var\/run|lib\/modules|etc\/localtime|etc\/timezone)(\/|$)|\.sock$/;

export function isDataHostPath(path: string): boolean {
  return path.startsWith('/') && !SYSTEM_PATH.test(path);
}

/** Returns the host paths in which the workload's tasks can keep data. */
export function dataHostPathsOf({ container }: Pick<AppSpec, 'container'>): readonly string[] {
  return (container?.volumes ?? [])
    .flatMap((volume) => ('hostPath' in volume && volume.mode === 'RW' ? volume.hostPath : []))
    .filter(isDataHostPath);
}
