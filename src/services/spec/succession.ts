/** Decides whether a service takes over the name or the data of another, so that the two cannot run at once. Pure. */

import type { AppSpec } from './app-spec.js';
import { dataHostPathsOf } from './app-traits.js';
import type { JobSpec } from './job-spec.js';
import { holdsData, listMounts, type Mount } from './mounts.js';
import { type ServiceSpec, serviceNameOf } from './project-spec.js';

export function shareHostPath(one: AppSpec, other: AppSpec): boolean {
  return dataHostPathsOf(one).some((path) => dataHostPathsOf(other).includes(path));
}

/** Whether both services write to one shared volume. */
export function shareVolume(one: ServiceSpec, other: ServiceSpec | undefined): boolean {
  const writtenBy = (service: ServiceSpec | undefined) =>
    service?.kind === 'app'
      ? (service.spec.sharedVolumes ?? []).flatMap(({ mode, volume }) => (mode === 'RW' ? volume : []))
      : [];
  return writtenBy(one).some((volume) => writtenBy(other).includes(volume));
}

/** Returns the shared volumes and host paths of `job` that have data of `old` which `next` no longer mounts. */
export function findLeftVolumes(old: AppSpec, next: AppSpec, job: JobSpec): readonly string[] {
  const left = listMounts(old).filter(
    (mount) => holdsData(mount) && !listMounts(next).some((one) => overlap(one, mount)),
  );
  return [...new Set(listMounts(job).flatMap((mount) => (left.some((one) => overlap(one, mount)) ? mount.name : [])))];
}

/** Whether two mounts are of the same volume, or of host paths of which one contains the other. */
function overlap(one: Mount, other: Mount): boolean {
  const [a = '', b = ''] = [one, other].map(({ name }) => name.replace(/\/*$/, '/'));
  return one.kind === other.kind && (a.startsWith(b) || b.startsWith(a));
}

/** Whether `service` takes over the name of the app `leaving` or, if `isNew`, one of its shared volumes. */
export function isReplacedBy(leaving: AppSpec, service: ServiceSpec, isNew: boolean): boolean {
  const hasName = service.kind === 'app' && service.spec.aliases?.includes(serviceNameOf(leaving.id)) === true;
  return hasName || (isNew && shareVolume({ kind: 'app', spec: leaving, needs: {} }, service));
}

/** Whether a release that removes `leaving` stops it before `service` starts. */
export function mustStopBefore(leaving: AppSpec, service: ServiceSpec, isNew: boolean): boolean {
  const hasHostPath = isNew && service.kind === 'app' && shareHostPath(leaving, service.spec);
  return hasHostPath || isReplacedBy(leaving, service, isNew);
}
