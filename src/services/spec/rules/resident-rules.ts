/**
 * Validates apps with persistent volumes, including the fields that cannot change once resources are reserved. Pure.
 */
import { validateId } from '../../../wire/validation/ids.js';
import { DEFAULT_ROLE } from '../../../wire/validation/roles.js';
import { instanceIdPrefix } from '../app-id.js';
import type { AppSpec } from '../app-spec.js';
import { hasPersistentVolumes, isOnHostNetwork, isResidentApp, persistentVolumesOf } from '../app-traits.js';
import type { PersistentVolume } from '../common-spec.js';
import { volumeClassOf } from '../network-volumes.js';
import type { FieldError } from '../spec-errors.js';

/** Default role of apps with persistent volumes, because `*` cannot have reservations. It equals the framework name. */
export const DEFAULT_RESIDENT_ROLE = 'marathon';

/** Maximum number of resident instances per app. Each reservation takes its own store key. */
const MAX_INSTANCES = 1_000;
/** Maximum number of volumes. It is limited because several checks take quadratic time. */
const MAX_VOLUMES = 500;
/** `mkfs.xfs` refuses a smaller device. */
const MIN_NETWORK_VOLUME_MB = 300;
/** Names that already exist in every sandbox. */
const TAKEN: ReadonlySet<string> = new Set(['.', '..', 'stdout', 'stderr']);
const SAME_PATH_ERROR = {
  why: 'another volume has the same "containerPath"',
  native: 'another volume is mounted at the path that is the name of this volume: choose another "name"',
};
const ANY_UUID = '0'.repeat(36);

/** Returns a persistence id in Marathon's format, such as "shop_db#data#UUID". */
export function formatPersistenceId(appId: string, containerPath: string, uuid: string): string {
  return `${instanceIdPrefix(appId)}#${containerPath}#${uuid}`;
}

export function* validateResidentApp(app: AppSpec): Iterable<FieldError> {
  if (!isResidentApp(app)) return;
  const { container, id, instances, role, rollout } = app;
  if (role === DEFAULT_ROLE)
    yield {
      at: ['role'],
      why: `cannot reserve resources for role "*": choose another role, or omit it to use "${DEFAULT_RESIDENT_ROLE}"`,
    };
  if (instances > MAX_INSTANCES)
    yield { at: ['instances'], why: `must be ${MAX_INSTANCES} or less with persistent volumes` };
  if ((rollout?.canary ?? 0) > 0)
    yield {
      at: ['rollout', 'canary'],
      why: 'canaries are not supported with persistent volumes: a canary would have no data',
    };
  const volumes = container?.volumes ?? [];
  if (volumes.length > MAX_VOLUMES) {
    yield {
      at: ['container', 'volumes'],
      why: `an app with persistent volumes can have at most ${MAX_VOLUMES} volumes`,
    };
    return;
  }
  for (const [i, volume] of volumes.entries()) {
    if (!('persistent' in volume)) continue;
    const isTwice = volumes.some((other) => other !== volume && other.containerPath === volume.containerPath);
    const error = isTwice ? SAME_PATH_ERROR : validateVolumePath(id, volume.containerPath);
    if (error !== undefined) yield { at: ['container', 'volumes', i, 'containerPath'], ...error };
    const why = volumeClassOf(app, volume.containerPath) && validateNetworkVolume(volume.persistent);
    if (why) yield { at: ['container', 'volumes', i, 'persistent'], why };
  }
}

/** Returns why a volume with these settings cannot have a class. */
export function validateNetworkVolume(volume: Partial<PersistentVolume> & { readonly size: number }) {
  const { constraints = [], maxSize, profileName, size, type = 'root' } = volume;
  if (type !== 'root' || constraints.length > 0 || (maxSize ?? profileName) !== undefined)
    return 'a volume with a class is on network storage, so it cannot select a disk of the agent: remove its disk type, constraints, profile and maximum size';
  if (size >= MIN_NETWORK_VOLUME_MB) return undefined;
  return `a volume with a class needs space for a file system of its own: set its size to at least ${MIN_NETWORK_VOLUME_MB}M`;
}

function validateVolumePath(appId: string, path: string): Omit<FieldError, 'at'> | undefined {
  if (/[/#]/.test(path) || TAKEN.has(path))
    return {
      why: 'must be an unused name in the task sandbox, without "/" or "#"; to mount it elsewhere, add a volume with that name as "hostPath"',
      native: `"${path}" cannot be the name of a volume: set "name" to one without "/" or "#", other than stdout and stderr`,
    };
  const id = formatPersistenceId(appId, path, ANY_UUID);
  const why = validateId(id, 'the volume ID (built from the app id and this path)')?.message;
  return why === undefined ? undefined : { why };
}

/**
 * Validates the volume and role changes of an existing app. An app that keeps its reservations cannot change its role.
 * Unless the app is a project's service or has shared volumes, the first persistent volume can be added only at 0
 * instances, and the last cannot be removed. The core checks changes to individual volumes against their actual sizes.
 */
export function validateResidentChange(spec: AppSpec, before: AppSpec, isService = false): readonly FieldError[] {
  const at = ['container', 'volumes'];
  if (isResidentApp(before) && isResidentApp(spec) && spec.role !== before.role)
    return [{ at: ['role'], why: 'cannot change while the app has persistent volumes' }];
  if (isService || spec.sharedVolumes !== undefined) return [];
  if (!hasPersistentVolumes(before)) {
    const why = 'the first persistent volume cannot be added while the app has instances: scale it to 0 first';
    return hasPersistentVolumes(spec) && before.instances > 0 ? [{ at, why }] : [];
  }
  const why = 'persistent volumes cannot be removed, even by a rollback: deploy a definition that keeps them';
  return hasPersistentVolumes(spec) ? [] : [{ at, why }];
}

/** Whether the update changes what is reserved for each instance. */
export function changesReservation(spec: AppSpec, before: AppSpec): boolean {
  if (!hasPersistentVolumes(before)) return hasPersistentVolumes(spec);
  const keys = ['cpus', 'mem', 'disk', 'gpus', 'requirePorts'] as const;
  return (
    keys.some((key) => spec[key] !== before[key]) ||
    volumesText(spec) !== volumesText(before) ||
    !hasSamePorts(spec, before)
  );
}

function volumesText(spec: AppSpec): string {
  const texts = persistentVolumesOf(spec).map(({ containerPath, persistent }) => {
    const { constraints, maxSize, profileName, size, type } = persistent;
    return JSON.stringify([containerPath, type, size, maxSize, profileName, constraints]);
  });
  return texts.sort().join();
}

/** Whether the host ports are unchanged. A service port of 0 keeps its previous number. */
function hasSamePorts(spec: AppSpec, before: AppSpec): boolean {
  const [now, then] = [hostPortsOf(spec), hostPortsOf(before)];
  return now.length === then.length && now.every((port, i) => port === then[i] || (port === 0 && spec.requirePorts));
}

/** Returns the required host ports: 0 for any port, and undefined for a mapping without one. */
function hostPortsOf(spec: AppSpec): readonly (number | undefined)[] {
  if (isOnHostNetwork(spec)) return spec.portDefinitions.map(({ port }) => (spec.requirePorts ? port : 0));
  return (spec.container?.portMappings ?? []).map(({ hostPort }) => hostPort);
}
