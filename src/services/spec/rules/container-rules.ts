/** Validates containers and their volumes. Pure. */
import type { AppContainer, AppSpec, AppVolume, ExternalVolume } from '../app-spec.js';
import type { PersistentVolume } from '../common-spec.js';
import { csiOptionsOf, usesCsiVolumes } from '../csi-volume.js';
import type { FieldError, FieldPath } from '../spec-errors.js';
import { validateConstraint } from './constraint-rules.js';

export function* validateContainer({ container, gpus }: AppSpec): Iterable<FieldError> {
  if (container === undefined) return;
  const { docker, type, volumes } = container;
  const at = ['container'];
  if (type === 'DOCKER' && docker === undefined)
    yield { at, why: 'a container of type DOCKER needs "docker" with an image' };
  if (type === 'DOCKER' && gpus > 0)
    yield { at: ['gpus'], why: 'containers of type DOCKER do not support GPUs: use type MESOS' };
  if (type === 'DOCKER' && usesCsiVolumes({ container }))
    yield { at: [...at, 'type'], why: 'containers of type DOCKER do not support CSI volumes: use type MESOS' };
  if (type === 'MESOS' && docker?.privileged === true)
    yield { at: [...at, 'docker', 'privileged'], why: 'containers of type MESOS cannot be privileged' };
  yield* validateLinuxInfo(container);
  for (const [i, volume] of volumes.entries()) yield* validateVolume(volume, [...at, 'volumes', i]);
  const names = volumes.flatMap((volume) => ('external' in volume ? volume.external.name : []));
  if (new Set(names).size < names.length) yield { at: [...at, 'volumes'], why: 'external volume names must be unique' };
}

function* validateVolume(volume: AppVolume, at: FieldPath): Iterable<FieldError> {
  if ('persistent' in volume) {
    if (volume.mode !== 'RW') yield { at: [...at, 'mode'], why: 'a persistent volume must have mode RW' };
    yield* validatePersistentVolume(volume.persistent, [...at, 'persistent']);
  } else if ('external' in volume) {
    yield* validateExternalVolume(volume.external, [...at, 'external']);
    const { accessMode, accessType } = csiOptionsOf(volume.external)?.capability ?? {};
    if (accessType === 'block')
      yield {
        at: [...at, 'external', 'options', 'capability', 'accessType'],
        why: 'block access to a CSI volume is not supported: use "mount"',
      };
    if (volume.mode === 'RW' && accessMode?.endsWith('READER_ONLY'))
      yield { at: [...at, 'mode'], why: `a CSI volume with the access mode ${accessMode} must have mode RO` };
  } else if ('hostPath' in volume && volume.hostPath === '') {
    yield { at, why: 'a host volume needs "hostPath", a path on the agent' };
  }
}

function* validateExternalVolume({ options, provider }: ExternalVolume, at: FieldPath): Iterable<FieldError> {
  if (provider === 'csi') return;
  if (provider !== 'dvdi')
    yield { at: [...at, 'provider'], why: `unsupported volume provider "${provider}": use "dvdi" or "csi"` };
  else if ((options['dvdi/driver'] ?? '') === '')
    yield { at: [...at, 'options'], why: 'must include "dvdi/driver", the name of the volume driver' };
}

/** Validates `linuxInfo`, which has `seccomp` and `ipcInfo` as in Marathon pods. */
function* validateLinuxInfo({ linuxInfo = {}, type }: AppContainer): Iterable<FieldError> {
  const at = ['container', 'linuxInfo'];
  const names = Object.keys(linuxInfo);
  if (type === 'DOCKER' && names.length > 0)
    yield { at, why: 'not supported for containers of type DOCKER: use type MESOS, or docker.parameters' };
}

function* validatePersistentVolume(
  { constraints, maxSize, size, type }: PersistentVolume,
  at: FieldPath,
): Iterable<FieldError> {
  if (size === 0) yield { at: [...at, 'size'], why: 'must be more than 0' };
  if (maxSize !== undefined && type !== 'mount')
    yield { at: [...at, 'maxSize'], why: 'applies only to volumes of type mount' };
  if (maxSize !== undefined && maxSize <= size) yield { at: [...at, 'maxSize'], why: 'must be more than "size"' };
  if (type === 'root' && constraints.length > 0)
    yield { at: [...at, 'constraints'], why: 'volumes of type root cannot have constraints' };
  for (const [i, constraint] of constraints.entries()) {
    const [field, operator] = constraint;
    const isPath = field === 'path' && ['LIKE', 'UNLIKE'].includes(operator);
    const why = isPath
      ? validateConstraint(constraint)
      : 'a volume constraint must be ["path", "LIKE" or "UNLIKE", pattern]';
    if (why !== undefined) yield { at: [...at, 'constraints', i], why };
  }
}
