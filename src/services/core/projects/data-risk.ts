/**
 * Finds the volumes that a change takes its services away from. Also decides which services a rollback leaves on their
 * new version, because the old one might not understand or mount their data.
 */

import { isRenamed, listMountSwitches, type MountSwitch } from '../../plan/mount-changes.js';
import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { App } from '../../records/apps.js';
import type { Project, Release, VolumeName, VolumeWriter } from '../../records/projects.js';
import { persistentVolumesOf } from '../../spec/app-traits.js';
import { isDeepEqual, needsNewTasks } from '../../spec/configuration.js';
import { listMounts } from '../../spec/mounts.js';
import { type ProjectSpec, projectNameOf, type ServiceSpec, serviceNameOf } from '../../spec/project-spec.js';
import { shareVolume } from '../../spec/succession.js';
import { findService, hasImages, imagesOfService, isDeployedAs, needsOf, targetOf } from '../model/releases.js';
import { hasVolumeData, volumeNameOf } from '../state/abandoned-volumes.js';
import { deployedServiceOf, findProject } from '../state/projects.js';
import { sharedProtectionOf } from '../state/protection.js';
import type { ServicesContext } from '../step/context.js';
import { appStatusOf } from './services.js';

type Evidence = 'hasRun' | 'mayHaveRun';

interface Rollback {
  /** The project definition that the rollback would undo. */
  readonly spec: ProjectSpec;
  /** What the rollback would restore, by id. Null removes the service. */
  readonly restored: Readonly<Record<string, ServiceSpec | null>>;
  /** The number of the release to roll back to. Defaults to the last successful release. */
  readonly target?: number | undefined;
}

/**
 * Returns the release's `writers` and `writtenMounts`, updated with the apps whose status has the `evidence` flag set.
 * A job counts once it has started as a migration, or its release has succeeded, because runs leave no lasting record.
 */
export function observeWriters(
  context: ServicesContext,
  release: Release,
  evidence: Evidence,
): Pick<Release, 'writers' | 'writtenMounts'> {
  const { jobs, state } = context;
  let { writers, writtenMounts } = release;
  for (const id of Object.keys(release.steps)) {
    const superseded = findSupersededWriter(context, id, evidence);
    const app = superseded ?? deployedServiceOf(state, jobs, id);
    if (app === undefined) continue;
    const mounts = writableMountsOf(app);
    const hasWritten = () =>
      app.kind === 'job'
        ? release.state === 'succeeded' || release.steps[id]?.hasStarted
        : superseded !== undefined || appStatusOf(context, id)?.[evidence];
    if (mounts.some(([path, volume]) => writtenMounts?.[id]?.[path] !== volume) && hasWritten())
      writtenMounts = { ...writtenMounts, [id]: Object.fromEntries(mounts) };
    for (const volume of writableVolumesOf(app, release.plan.spec)) {
      const writer = { id, volume, images: imagesOfService(app) };
      if (writers?.some((one) => isDeepEqual(one, writer)) || !hasWritten()) continue;
      const others = writers?.filter((one) => one.volume !== volume || (one.id !== id && state.apps.has(one.id)));
      writers = [...(others ?? []), writer];
    }
  }
  return { writers, writtenMounts };
}

/**
 * Returns the newest version that runs although a later one, which has not run, has superseded its rollout. An instance
 * that was waiting for its agent can start that late.
 */
function findSupersededWriter(context: ServicesContext, id: string, evidence: Evidence): ServiceSpec | undefined {
  const appEntry = context.state.appEntry(id);
  if (appEntry?.rollout === undefined) return undefined;
  const { from, to } = appEntry.rollout;
  const configIds = [...appEntry.instanceIndex.configIds()].filter((configId) => {
    const { ready, unready, waiting } = appEntry.instanceIndex.of(configId);
    const hasCrashed = () => [...waiting.values()].some(({ failures }) => failures?.code === 'crash-loop');
    return configId !== from && configId !== to && (ready.size + unready.size > 0 || hasCrashed());
  });
  const old = appEntry.appOf(configIds.sort().at(-1) ?? '');
  if (old === undefined || appStatusOf(context, id)?.[evidence]) return undefined;
  return { kind: 'app', spec: old.spec, imageDigests: old.imageDigests ?? {}, needs: {} };
}

/** A path at which a service would no longer start on the volume that it last wrote there. */
export interface Departure extends MountSwitch {
  /** The id of the service that wrote to the volume. */
  readonly from: string;
  /** The id of the service that would start without it. It differs from `from` if the service is renamed. */
  readonly to: string;
  readonly left: VolumeName;
  /** The volume's `protect` key as it is deployed, because an earlier file may lack it. */
  readonly protect: boolean | undefined;
}

/**
 * Lists the departures of a change that deploys `next`, and drops the services `leaving` from the project's definition.
 * A service that is dropped without a successor starts on no data, and so has no departure.
 */
export function listDepartures(
  context: ServicesContext,
  next: ServiceSpec['spec'],
  leaving: readonly string[] = [],
): readonly Departure[] {
  const { jobs, state } = context;
  const deployedOf = (id: string) => deployedServiceOf(state, jobs, id)?.spec;
  const deployed = deployedOf(next.id);
  // An unchanged service may still wait for a volume that an accepted change has given it.
  if (deployed !== undefined && haveSameMounts(deployed, next)) return [];
  const project = state.projects.get(projectNameOf(next.id) ?? '');
  const renamed = (deployed ? [] : leaving).flatMap((id) => deployedOf(id) ?? []).filter((one) => isRenamed(one, next));
  return (renamed.length > 0 ? renamed : [next]).flatMap(({ id: from }) => {
    const writer = findLastWriter(context, project, from);
    const current = [deployedOf(from), writer].flatMap((spec) => (spec ? listMounts(spec) : []));
    return (writer ? listMountSwitches(writer, next) : []).flatMap((one) => {
      const left = one.old.isWritable ? volumeNameOf(from, one.old.mount) : undefined;
      if (left === undefined || !hasVolumeData(state, left)) return [];
      const protect =
        left.kind === 'shared volume'
          ? sharedProtectionOf(project, left.name)
          : current.find(({ name }) => name === left.name)?.protect;
      return { ...one, from, to: next.id, left, protect };
    });
  });
}

function haveSameMounts(one: ServiceSpec['spec'], other: ServiceSpec['spec']): boolean {
  if (!('run' in one || 'run' in other || needsNewTasks(one, other))) return true;
  return listMountSwitches(one, other).length + listMountSwitches(other, one).length === 0;
}

/** Returns a definition with the mounts that the service last ran on, or the deployed one if none is known. */
function findLastWriter(context: ServicesContext, project: Project | undefined, id: string) {
  const deployed = deployedServiceOf(context.state, context.jobs, id)?.spec;
  if (deployed !== undefined && appStatusOf(context, id)?.mayHaveRun) return deployed;
  const versions = context.state.versionsOf(id);
  if (project?.[0].steps[id] === undefined && deployed !== undefined)
    return findLastHealthyVersion(versions)?.spec ?? deployed;
  const written = project && observeWriters(context, project[0], 'mayHaveRun').writtenMounts?.[id];
  const released = (project ?? []).map(({ plan }) => findService(plan.spec, id)?.spec);
  const isWriter = (spec: ServiceSpec['spec'] | undefined) =>
    spec !== undefined && isDeepEqual(Object.fromEntries(writableMountsOf({ spec })), written);
  return [deployed, ...versions.map(({ spec }) => spec), ...released].find(isWriter) ?? deployed;
}

/** Returns a clause that names the first protected volume among `departures`, if there is one. */
export function describeProtectedDeparture(departures: readonly Departure[]): string | undefined {
  const found = departures.find(({ protect }) => protect);
  if (found === undefined) return undefined;
  const { from, next, old, path, to } = found;
  const effect = next?.mount ? `on the other data in ${next.source}` : `without it at ${path}`;
  return `it last wrote to the protected volume ${old.source}, and ${from === to ? '' : `${serviceNameOf(to)} `}would start ${effect}`;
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
  const { writers = [], writtenMounts } = observeWriters(context, latest, 'mayHaveRun');
  const added = Object.keys(restored).flatMap((id) => (restored[id] === null && deployedOf(id)?.spec) || []);
  const successorsOf = (old: ServiceSpec) =>
    deployedOf(old.spec.id) ? [] : added.filter((one) => isRenamed(old.spec, one)).map(({ id }) => id);
  const isLeaving = ({ id }: VolumeWriter) => (id in restored ? !restored[id] : !deployedOf(id));
  const kept = new Map<string, string>();
  const returning = Object.values(restored).filter((old) => old !== null);
  for (const old of returning) {
    const { id } = old.spec;
    const deployed = deployedOf(id);
    const isRemounted = deployed === undefined || !isDeepEqual(writableMountsOf(old), writableMountsOf(deployed));
    for (const writer of isRemounted ? [...successorsOf(old), id] : []) {
      const switched = describeVolumeSwitch(old, writer, writtenMounts?.[writer]);
      if (switched !== undefined) kept.set(writer, switched);
    }
    const departures = listDepartures(context, old.spec, successorsOf(old));
    for (const writer of new Set(departures.map(({ from }) => from))) {
      const left = describeProtectedDeparture(departures.filter(({ from }) => from === writer));
      if (left !== undefined) kept.set(writer, left);
    }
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
    if (successor === undefined) continue;
    const effect = shareVolume(old, deployedOf(successor)) ? 'taken over its volume' : 'replaced it';
    kept.set(old.spec.id, `${serviceNameOf(successor)} has ${effect}`);
  }
  return new Map([...kept].filter(([id]) => id in restored));
}

/** Returns a clause if `old` would mount another volume in place of one that the service `writer` last wrote. */
function describeVolumeSwitch(
  old: ServiceSpec,
  writer: string,
  written: Readonly<Record<string, string>> = {},
): string | undefined {
  // The per-instance volumes of two services differ even if their names are equal.
  const own = old.kind === 'app' && writer !== old.spec.id ? persistentVolumesOf(old.spec) : [];
  const mounts = writableMountsOf(old).map(
    ([path, volume]): Mount => [
      path,
      own.some((one) => one.containerPath === volume) ? `${old.spec.id.slice(1)}:${volume}` : volume,
    ],
  );
  const left = Object.values(written).find((volume) => !mounts.some(([, one]) => one === volume));
  for (const [path, volume] of mounts) {
    const last = written[path] ?? (Object.values(written).includes(volume) ? volume : left);
    if (last !== undefined && last !== volume)
      return `it last wrote to the volume ${last}, and would start on the other data in ${volume}`;
  }
  return undefined;
}

/**
 * Applies the rules of a project's rollback to the rollback of one of its apps. Returns the risk as a clause, if any.
 * For an app outside a project, only leaving a protected volume is a risk.
 */
export function findRollbackRisk(
  context: ServicesContext,
  { imageDigests = {}, spec }: Pick<App, 'imageDigests' | 'spec'>,
): string | undefined {
  const { id } = spec;
  const project = findProject(context.state, context.jobs, projectNameOf(id) ?? '');
  if (project?.[0].steps[id] === undefined) return describeProtectedDeparture(listDepartures(context, spec));
  const old: ServiceSpec = { kind: 'app', spec, imageDigests, needs: {} };
  const isOld = (one: ServiceSpec | undefined) =>
    one?.kind === 'app' && !needsNewTasks(one.spec, spec) && hasImages(one, imagesOfService(old));
  if (isOld(deployedServiceOf(context.state, context.jobs, id))) return undefined;
  const [latest] = project;
  const versions = context.state
    .versionsOf(id)
    .filter((one) => isOld({ ...old, spec: one.spec, imageDigests: one.imageDigests ?? {} }));
  const hasDeployed = ({ state, steps }: Release) =>
    state === 'succeeded' && versions.some((one) => one.lastConfigChangeAt === steps[id]?.configId);
  const target = (project.find(hasDeployed) ?? latest).number;
  return findKeptServices(context, latest, { spec: latest.plan.spec, restored: { [id]: old }, target }).get(id);
}

/**
 * Yields [service id, job id] for each service that depends on an irreversible job or has stopped for it, if the rollback would return either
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
    const switches = Object.entries(steps).flatMap(
      ([job, step]) => step.switches?.map((one) => ({ ...one, job })) ?? [],
    );
    const jobsOf = (id: string) => switches.flatMap(({ from, job, to }) => (from === id || to === id ? job : []));
    for (const id of Object.keys(steps))
      for (const needed of [...needsOf(plan.spec, id).map(([one]) => one), ...jobsOf(id)]) {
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
  const allowed = Object.entries(volumes).flatMap(([key, { allowsRollback }]) =>
    allowsRollback ? [`${name}:${key}`, key] : [],
  );
  return writableMountsOf(service).flatMap(([, volume]) => (allowed.includes(volume) ? [] : volume));
}

type Mount = readonly [path: string, volume: string];

function writableMountsOf({ spec }: Pick<ServiceSpec, 'spec'>): readonly Mount[] {
  return listMounts(spec).flatMap(({ isWritable, name, path }) => (isWritable ? [[path, name] as const] : []));
}
