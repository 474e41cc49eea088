/** Pure functions of releases and their services. Services are identified by the ids of their apps and jobs. */

import { sh } from '../../../base/text/shell-word.js';
import type { App } from '../../records/apps.js';
import {
  type DeployedService,
  isReleaseActive,
  type Project,
  type Release,
  type ReleasePlan,
  type ReleaseStep,
  type VolumeWriter,
} from '../../records/projects.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { digestOf, imagesOf } from '../../spec/image-digests.js';
import { assignServicePorts } from '../../spec/network/service-ports.js';
import {
  type NeedCondition,
  type ProjectSpec,
  projectNameOf,
  type ServiceSpec,
  serviceNameOf,
} from '../../spec/project-spec.js';
import { withAutoscaledCount } from '../../spec/rules/autoscale-rules.js';
import { parentsFirst } from '../../spec/rules/dependency-graph.js';
import type { ServicesView } from './view.js';

type Projects = Pick<ServicesView, 'projects'>;

/**
 * Returns the project's latest release if it deployed the app's current configuration. The app then rolls back only as
 * part of that release.
 */
export function findReleaseOf({ projects }: Projects, { lastConfigChangeAt, spec }: App): Release | undefined {
  const [latest] = projects.get(projectNameOf(spec.id) ?? '') ?? [];
  return latest?.steps[spec.id]?.configId === lastConfigChangeAt ? latest : undefined;
}

/**
 * Returns the CLI commands that undo the latest release's change to the app: an empty list if none applies, or
 * undefined if the app is not part of that release. Unlike an app-level rollback, they keep the project's services
 * consistent and never start an old image on upgraded data.
 */
export function projectUndoOf(view: Projects, app: App): readonly string[] | undefined {
  const release = findReleaseOf(view, app);
  if (release === undefined) {
    // An active release that has yet to update the app would be superseded by an app-level command.
    const [latest] = view.projects.get(projectNameOf(app.spec.id) ?? '') ?? [];
    return latest && isReleaseActive(latest) && app.spec.id in latest.steps ? [] : undefined;
  }
  const { number, plan, project, state, steps } = release;
  const { change, state: progress } = steps[app.spec.id] ?? {};
  const isChanged = change !== 'none' || plan.before?.[app.spec.id] !== undefined;
  const isUndone =
    state === 'rolling-back' || state === 'rolled-back' || progress === 'restoring' || progress === 'restored';
  if (!isChanged || isUndone || progress === 'kept') return [];
  if (isReleaseActive(release) || (state === 'failed' && plan.action === 'restart'))
    return [sh`mesoctl project abort ${project}`];
  const hasTarget = view.projects.get(project)?.some((one) => one.number < number && one.state === 'succeeded');
  return hasTarget && plan.action === 'deploy' ? [sh`mesoctl project rollback ${project}`] : [];
}

/** Whether the app is part of an active release. If so, the release decides when the app has failed or is stable. */
export function isBeingReleased(view: Projects, app: App): boolean {
  const release = findReleaseOf(view, app);
  return release !== undefined && isReleaseActive(release);
}

/** Whether a release has scaled the app to zero for a job, which must not start while a task of the app may still run. */
export function isStoppedForJob({ projects }: Projects, id: string): boolean {
  return projects.get(projectNameOf(id) ?? '')?.[0].steps[id]?.stop !== undefined;
}

export function imagesOfService({
  imageDigests,
  kind,
  spec,
}: ServiceSpec): readonly { name: string; digest: string | undefined }[] {
  return imagesOf(kind === 'app' ? spec : spec.run).map(({ name }) => ({ name, digest: digestOf(imageDigests, name) }));
}

/** Whether the service uses exactly the given images. Compares digests where both are known, and names otherwise. */
export function hasImages(service: ServiceSpec, those: VolumeWriter['images']): boolean {
  const these = imagesOfService(service);
  return (
    these.length === those.length &&
    these.every(({ digest, name }, i) =>
      digest && those[i]?.digest ? digest === those[i].digest : name === those[i]?.name,
    )
  );
}

/** Whether the operator explicitly chose the release's images, by deploying them or by accepting the data risk. */
export function choosesImages({ acceptsDataRisk, action }: Pick<ReleasePlan, 'acceptsDataRisk' | 'action'>): boolean {
  return action === 'deploy' || acceptsDataRisk === true;
}

export function runsMigrations({ action, isStopped }: Pick<ReleasePlan, 'action' | 'isStopped'>): boolean {
  return (action === 'deploy' || action === 'start' || action === 'restart') && isStopped !== true;
}

export function findService({ services }: ProjectSpec, id: string): ServiceSpec | undefined {
  const service = Object.hasOwn(services, serviceNameOf(id)) ? services[serviceNameOf(id)] : undefined;
  return service?.spec.id === id ? service : undefined;
}

export function needsOf(spec: ProjectSpec, id: string): readonly (readonly [id: string, NeedCondition])[] {
  return Object.entries(findService(spec, id)?.needs ?? {}).flatMap(([name, condition]) => {
    const needed = spec.services[name]?.spec.id;
    return needed === undefined ? [] : [[needed, condition] as const];
  });
}

/**
 * Returns the service's definition in the release, if it has one. If the release stops the project, an app gets zero
 * instances, and neither schedules nor dependencies start a job.
 */
export function targetOf(
  { isStopped, spec }: Pick<ReleasePlan, 'isStopped' | 'spec'>,
  id: string,
): ServiceSpec | undefined {
  const service = findService(spec, id);
  if (service === undefined || isStopped !== true) return service;
  if (service.kind === 'app') return { ...service, spec: { ...service.spec, instances: 0, allAgents: undefined } };
  const { dependencies, schedules } = service.spec;
  const disabled = schedules.map((schedule) => ({ ...schedule, enabled: false }));
  return { ...service, spec: { ...service.spec, schedules: disabled, suspended: dependencies && true } };
}

/** Whether deploying `wanted` would leave the definition and the digests as they are. */
export function isDeployedAs(deployed: ServiceSpec | undefined, wanted: ServiceSpec): boolean {
  if (deployed === undefined) return false;
  const spec =
    wanted.kind === 'app' && deployed.kind === 'app'
      ? assignServicePorts(withAutoscaledCount(wanted.spec, deployed.spec), deployed.spec, new Set(), { next: () => 0 })
      : wanted.spec;
  return (
    isDeepEqual(deployed.spec, spec) &&
    isDeepEqual(deployed.imageDigests ?? {}, wanted.imageDigests ?? deployed.imageDigests ?? {})
  );
}

/**
 * Returns the releases whose changes are still in effect, newest first. Rolling back a release also undoes the
 * unsuccessful releases directly before it, back to a release that succeeded or has a `kept` step.
 */
export function releasesInEffect(project: Project): readonly Release[] {
  let isUndone = false;
  return project.filter((release) => {
    const { state, steps } = release;
    const isBaseline = state === 'succeeded' || Object.values(steps).some((step) => step.state === 'kept');
    isUndone = state === 'rolled-back' || state === 'rolling-back' || (isUndone && !isBaseline);
    const hasBegun = Object.values(steps).some((step) => step.change !== 'none' && step.state !== 'waiting');
    return !isUndone && (state === 'succeeded' || isReleaseActive(release) || hasBegun);
  });
}

/**
 * Returns the release that a rollback restores. The default is the last successful release whose definition differs
 * from the current one. If the current release has not succeeded, the default is the release that it was restoring, or
 * else the last successful definition.
 */
export function rollbackTargetOf(project: Project, requested?: number): Release | undefined {
  if (requested !== undefined) return project.find(({ number }) => number === requested);
  const isDefining = ({ plan }: Release) =>
    plan.action === 'adopt' || plan.action === 'deploy' || plan.action === 'rollback';
  const [current] = releasesInEffect(project).filter(isDefining);
  const succeeded = project.filter((release) => release.state === 'succeeded' && isDefining(release));
  if (current?.state === 'succeeded')
    return succeeded.find(({ plan }) => !isDeepEqual(plan.spec.services, current.plan.spec.services));
  return succeeded.find(({ number }) => number === current?.plan.restores) ?? succeeded[0];
}

/** Returns `id` and the ids of the services that it needs, even indirectly. */
export function neededBy(spec: ProjectSpec, id: string): readonly string[] {
  return parentsFirst([id], (one) => prerequisitesOf(spec, one)).order;
}

/** Returns the record of the stop, if a release has stopped the app for a job. */
export function stopForJobOf({ projects }: Projects, { spec }: App): ReleaseStep['stop'] {
  return projects.get(projectNameOf(spec.id) ?? '')?.[0].steps[spec.id]?.stop;
}

/** Returns an app that a release has stopped for a job as it is when it resumes, and any other service unchanged. */
export function asResumed(deployed: DeployedService, step: ReleaseStep | undefined): DeployedService {
  const count = step?.stop?.resumesWith;
  return deployed.kind === 'app' && count ? { ...deployed, spec: { ...deployed.spec, ...count } } : deployed;
}

/** Returns the ids of the services that must be defined before `id`: its dependencies and, for a job, its parents. */
export function prerequisitesOf(spec: ProjectSpec, id: string): readonly string[] {
  const service = findService(spec, id);
  const parents = service?.kind === 'job' ? (service.spec.dependencies ?? []) : [];
  return [...needsOf(spec, id).map(([needed]) => needed), ...parents.filter((parent) => findService(spec, parent))];
}
