/** Decides which services a rollback leaves on their new version, because the old one might not understand their data. Pure. */

import type { ProjectSpec, ServiceSpec } from '../../spec/project-spec.js';
import { serviceNameOf } from '../../spec/project-spec.js';
import { findService, imagesOfService, needsOf } from '../model/releases.js';

export interface RollbackFacts {
  /** The new version. */
  readonly spec: ProjectSpec;
  /** What the rollback would restore, by id. Null removes the service. */
  readonly restored: Readonly<Record<string, ServiceSpec | null>>;
  /** Whether a task of the service's new version may have run. */
  hasStarted(id: string): boolean;
}

/** Returns the reason for each service that stays, by id. */
export function findKeptServices(facts: RollbackFacts): ReadonlyMap<string, string> {
  const kept = new Map<string, string>();
  for (const service of Object.values(facts.spec.services)) {
    const reason = findUpgradedData(facts, service) ?? findIrreversibleJob(facts, service);
    if (reason !== undefined) kept.set(service.spec.id, reason);
  }
  // The loop also visits the entries that it adds.
  for (const id of kept.keys())
    for (const [needed] of needsOf(facts.spec, id))
      if (!kept.has(needed)) kept.set(needed, `${serviceNameOf(id)} needs it`);
  // A renamed service must not return to the volume that its successor uses.
  for (const [id, old] of Object.entries(facts.restored)) {
    if (old === null || findService(facts.spec, id) !== undefined) continue;
    const successor = [...kept.keys()].find(
      (other) => facts.restored[other] === null && shareVolume(old, findService(facts.spec, other)),
    );
    if (successor !== undefined) kept.set(id, `${serviceNameOf(successor)} has taken over its volume`);
  }
  return new Map([...kept].filter(([id]) => id in facts.restored));
}

function findUpgradedData({ hasStarted, restored, spec }: RollbackFacts, service: ServiceSpec): string | undefined {
  const { id } = service.spec;
  if (service.kind !== 'app' || !(id in restored) || !hasStarted(id)) return undefined;
  const removed = Object.values(restored).flatMap((old) => (old === null || findService(spec, old.spec.id) ? [] : old));
  const predecessors = restored[id] ? [restored[id]] : removed;
  const volume = writableVolumesOf(service, spec).find((one) =>
    predecessors.some((old) => writableVolumesOf(old, spec).includes(one) && !haveSameImages(old, service)),
  );
  return volume && `it has started a different image on the volume ${volume}, and may have upgraded the data`;
}

function findIrreversibleJob({ hasStarted, spec }: RollbackFacts, service: ServiceSpec): string | undefined {
  const [job] =
    needsOf(spec, service.spec.id).find(([id]) => {
      const needed = findService(spec, id);
      return needed?.kind === 'job' && needed.isIrreversible === true && hasStarted(id);
    }) ?? [];
  return job && `it needs the irreversible job ${serviceNameOf(job)}, which has started`;
}

/** Whether both services write to one shared volume. */
export function shareVolume(one: ServiceSpec, other: ServiceSpec | undefined): boolean {
  const writtenBy = (service: ServiceSpec | undefined) =>
    service?.kind === 'app'
      ? (service.spec.sharedVolumes ?? []).flatMap(({ mode, volume }) => (mode === 'RW' ? volume : []))
      : [];
  return writtenBy(one).some((volume) => writtenBy(other).includes(volume));
}

/** Names the volumes to which an app writes, without those that have `rollback: allow`. */
function writableVolumesOf(service: ServiceSpec, { name, volumes }: ProjectSpec): readonly string[] {
  if (service.kind !== 'app') return [];
  const { container, sharedVolumes = [] } = service.spec;
  const allowed = Object.entries(volumes).flatMap(([key, { allowsRollback }]) =>
    allowsRollback ? [`${name}:${key}`, key] : [],
  );
  const own = (container?.volumes ?? []).flatMap((volume) => {
    if (!('mode' in volume) || volume.mode !== 'RW') return [];
    if ('persistent' in volume) return volume.containerPath;
    if ('external' in volume) return volume.external.name;
    return 'hostPath' in volume && volume.hostPath.startsWith('/') ? volume.hostPath : [];
  });
  return [...sharedVolumes.flatMap(({ mode, volume }) => (mode === 'RW' ? volume : [])), ...own].filter(
    (one) => !allowed.includes(one),
  );
}

/** Digests decide where both are known. */
function haveSameImages(one: ServiceSpec, other: ServiceSpec): boolean {
  const [these, those] = [imagesOfService(one), imagesOfService(other)];
  return (
    these.length === those.length &&
    these.every(({ digest, name }, i) =>
      digest && those[i]?.digest ? digest === those[i].digest : name === those[i]?.name,
    )
  );
}
