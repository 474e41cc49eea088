/** Decides which services a rollback leaves on their new version, because the old one might not understand their data. */

import type { Release, VolumeWriter } from '../../api/records/projects.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { type ProjectSpec, type ServiceSpec, serviceNameOf } from '../../spec/project-spec.js';
import { findService, hasImages, imagesOfService, isDeployedAs, needsOf, targetOf } from '../model/releases.js';
import { deployedServiceOf } from '../read/projects.js';
import type { ServicesContext } from '../step/context.js';
import { appStatusOf, shareVolume } from './services.js';

interface Rollback {
  /** The project definition that the rollback would undo. */
  readonly spec: ProjectSpec;
  /** What the rollback would restore, by id. Null removes the service. */
  readonly restored: Readonly<Record<string, ServiceSpec | null>>;
  /** The number of the release to roll back to. Defaults to the last successful release. */
  readonly target?: number | undefined;
}

/**
 * Returns the release's `writers` (which images have written to volumes), updated with the apps whose status has the
 * `evidence` flag set.
 */
export function observeWriters(
  context: ServicesContext,
  release: Release,
  evidence: 'hasRun' | 'mayHaveRun',
): Release['writers'] {
  const { jobs, state } = context;
  let { writers } = release;
  for (const id of Object.keys(release.steps)) {
    const app = deployedServiceOf(state, jobs, id);
    if (app === undefined) continue;
    for (const volume of writableVolumesOf(app, release.plan.spec)) {
      const writer = { id, volume, images: imagesOfService(app) };
      if (writers?.some((one) => isDeepEqual(one, writer)) || !appStatusOf(context, id)?.[evidence]) continue;
      const others = writers?.filter((one) => one.volume !== volume || (one.id !== id && state.apps.has(one.id)));
      writers = [...(others ?? []), writer];
    }
  }
  return writers;
}

/**
 * Returns the services that must not be rolled back, by id, each with the reason. By default it examines the rollback
 * of `latest` itself.
 */
export function findKeptServices(
  context: ServicesContext,
  latest: Release,
  { restored, spec, target }: Rollback = { spec: latest.plan.spec, restored: latest.plan.before ?? {} },
): ReadonlyMap<string, string> {
  const deployedOf = (id: string) => deployedServiceOf(context.state, context.jobs, id);
  const writers = observeWriters(context, latest, 'mayHaveRun') ?? [];
  const added = Object.keys(restored).filter((id) => restored[id] === null);
  // Detect renames: an added service is the successor of an undeployed service with which it shares a volume.
  const successorsOf = (old: ServiceSpec) =>
    deployedOf(old.spec.id) ? [] : added.filter((id) => shareVolume(old, deployedOf(id)));
  const isLeaving = ({ id }: VolumeWriter) => (id in restored ? !restored[id] : !deployedOf(id));
  const kept = new Map<string, string>();
  const returning = Object.values(restored).filter((old) => old !== null);
  for (const old of returning) {
    const { id } = old.spec;
    const deployed = deployedOf(id);
    if (deployed !== undefined && hasImages(old, imagesOfService(deployed))) continue;
    const upgrade = writableVolumesOf(old, spec)
      .flatMap((volume) => {
        const all = writers.filter((one) => one.volume === volume);
        return all.find((one) => one.id === id) ?? all.filter(isLeaving);
      })
      .find(({ images }) => !hasImages(old, images));
    if (upgrade === undefined) continue;
    const risk = `has started a different image on the volume ${upgrade.volume}, and may have upgraded the data`;
    for (const one of [...successorsOf(old), id])
      kept.set(one, `${one === upgrade.id ? 'it' : serviceNameOf(upgrade.id)} ${risk}`);
  }
  for (const [id, job] of findIrreversibleNeeds(context, { restored, spec, target }))
    kept.set(id, `it needs the irreversible job ${serviceNameOf(job)}, which has started`);
  // Keep the dependencies of kept services too. This is transitive, because the loop visits the entries that it adds.
  for (const id of kept.keys())
    for (const [needed] of needsOf(spec, id)) if (!kept.has(needed)) kept.set(needed, `${serviceNameOf(id)} needs it`);
  for (const old of returning) {
    const successor = successorsOf(old).find((id) => kept.has(id));
    if (successor !== undefined) kept.set(old.spec.id, `${serviceNameOf(successor)} has taken over its volume`);
  }
  return new Map([...kept].filter(([id]) => id in restored));
}

/**
 * Yields [service id, job id] for each service that depends on an irreversible job, if the rollback would return either
 * of them to a version from before the job started. Versions that the operator has deployed since then are exempt.
 */
function* findIrreversibleNeeds({ jobs, state }: ServicesContext, { restored, spec: { name }, target }: Rollback) {
  const chosen: ProjectSpec[] = [];
  const isChosen = (old: ServiceSpec) =>
    chosen
      .flatMap((spec) => [targetOf({ spec }, old.spec.id), targetOf({ spec, isStopped: true }, old.spec.id)])
      .some((target) => target !== undefined && isDeployedAs(old, target));
  const goesBack = (old: ServiceSpec | null | undefined) => old !== undefined && (old === null || !isChosen(old));
  for (const { number, plan, state: outcome, steps } of state.projects.get(name) ?? []) {
    if (target === undefined ? outcome === 'succeeded' : number === target) return;
    if (plan.action === 'deploy' || plan.action === 'start' || outcome === 'succeeded') chosen.push(plan.spec);
    for (const id of Object.keys(steps))
      for (const [needed] of needsOf(plan.spec, id)) {
        const [job, step] = [findService(plan.spec, needed), steps[needed]];
        if (job?.kind !== 'job' || job.isIrreversible !== true) continue;
        const hasStarted = step?.hasStarted || jobs.findRun(step?.runId ?? '')?.state === 'starting';
        if (hasStarted && (goesBack(restored[id]) || goesBack(restored[needed]))) yield [id, needed] as const;
      }
  }
}

/** Names the volumes to which an app writes, without those that have `rollback: allow`. */
export function writableVolumesOf(service: ServiceSpec, { name, volumes }: ProjectSpec): readonly string[] {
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
