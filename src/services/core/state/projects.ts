/**
 * Finds projects, including Compose deployments of 0.2.0 that have no stored release yet, and compares their services
 * with their releases. Pure.
 */

import type { DeployedService, Project, Release, ReleaseStep } from '../../records/projects.js';
import { toIdSegment } from '../../spec/app-id.js';
import { isDeepEqual, withBackupOf } from '../../spec/configuration.js';
import {
  COMPOSE_PROJECT_LABEL,
  DEFAULT_RELEASE_SETTINGS,
  type ProjectSpec,
  projectNameOf,
  type ServiceSpec,
  serviceNameOf,
} from '../../spec/project-spec.js';
import { withAutoscaledCount } from '../../spec/rules/autoscale-rules.js';
import { asResumed, findService, isDeployedAs, releasesInEffect, targetOf } from '../model/releases.js';
import type { ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';

export function findProject(view: ServicesView, jobs: JobsView, name: string): Project | undefined {
  return view.projects.get(name) ?? findAdoptable(view, jobs, name)[0];
}

export function listProjects(view: ServicesView, jobs: JobsView): readonly Project[] {
  return [...view.projects.values(), ...findAdoptable(view, jobs)];
}

/** Returns the name of the project that has this app or job as a service. */
export function findOwningProject(view: ServicesView, { id, labels }: ServiceSpec['spec']): string | undefined {
  const name = projectNameOf(id);
  const [latest] = view.projects.get(name ?? '') ?? [];
  return (latest === undefined ? labelledProjectOf(labels) === name : id in latest.steps) ? name : undefined;
}

/**
 * Returns the current definition of the app or job as a service with empty `needs`, or undefined if it is absent or
 * being deleted.
 */
export function deployedServiceOf(view: ServicesView, jobs: JobsView, id: string): DeployedService | undefined {
  const [app, job] = [view.apps.get(id), jobs.jobs.get(id)];
  if (job !== undefined) return { kind: 'job', spec: job.spec, imageDigests: job.imageDigests ?? {}, needs: {} };
  if (app === undefined || app.isDeleting) return undefined;
  return {
    kind: 'app',
    spec: app.spec,
    imageDigests: app.imageDigests ?? {},
    configId: app.lastConfigChangeAt,
    needs: {},
  };
}

export function roleOfService({ kind, spec }: ServiceSpec): string {
  return kind === 'app' ? spec.role : spec.run.role;
}

export interface CurrentService {
  readonly deployed: DeployedService;
  /**
   * The service as defined by the release that deployed it. If it was modified since, this is `deployed` with that
   * release's `needs`.
   */
  readonly service: ServiceSpec;
  readonly isModified: boolean;
}

/** Returns the project's existing services, with dependencies before their dependents. */
export function currentServicesOf(view: ServicesView, jobs: JobsView, project: Project): readonly CurrentService[] {
  const [{ plan, steps }] = project;
  return Object.keys(steps).flatMap((id): CurrentService[] => {
    const deployed = deployedServiceOf(view, jobs, id);
    if (deployed === undefined || roleOfService(deployed) !== plan.spec.role) return [];
    const candidates = findDeployingReleases(project, id);
    const resumed = asResumed(deployed, steps[id]);
    const release = candidates.find((one) => isDeployedBy(one, resumed));
    const source = release ?? candidates[0];
    const service = source && findService(source.plan.spec, id);
    if (service !== undefined && release !== undefined) return [{ deployed, service, isModified: false }];
    const { configId: _, ...modified } = resumed;
    return [
      {
        deployed,
        service: { ...service, ...modified, needs: service?.needs ?? {}, deferred: undefined },
        isModified: service !== undefined,
      },
    ];
  });
}

function isDeployedBy({ plan, steps }: Release, deployed: DeployedService): boolean {
  const [target, step] = [targetOf(plan, deployed.spec.id), steps[deployed.spec.id]];
  if (target?.deferred === undefined) return target !== undefined && isDeployedAs(deployed, target);
  if (deployed.kind !== 'app' || target.kind !== 'app') return true;
  return (
    deployed.configId === step?.configId &&
    deployed.spec.instances === withAutoscaledCount(target.spec, deployed.spec).instances
  );
}

/**
 * Returns the releases that may have deployed the service's current definition: the last successful release, and later
 * releases that applied the service.
 */
function findDeployingReleases(project: Project, id: string): readonly Release[] {
  const releases = project.filter(({ plan, state, steps }) => {
    // A rollback counts as applied even if it is unfinished, because rolling back a later release completes it.
    const isApplied = plan.action === 'rollback' || ['applying', 'applied', 'kept'].includes(steps[id]?.state ?? '');
    return isApplied && state !== 'rolled-back' && findService(plan.spec, id) !== undefined;
  });
  const oldest = releases.find(({ state }) => state === 'succeeded')?.number ?? 0;
  return releases.filter(({ number }) => number >= oldest);
}

/**
 * Returns the definition that a restart would deploy. For a stopped project, it has the instance counts that a start
 * would restore.
 */
export function currentSpecOf(view: ServicesView, jobs: JobsView, project: Project): ProjectSpec {
  const services = currentServicesOf(view, jobs, project).map(({ service }) => [
    serviceNameOf(service.spec.id),
    service,
  ]);
  const spec = withBackupOf(currentReleaseOf(project).plan.spec, project[0].plan.spec);
  return { ...spec, services: Object.fromEntries(services) };
}

/** Returns the newest release that is in effect, or the latest release if none is. */
export function currentReleaseOf(project: Project): Release {
  return releasesInEffect(project)[0] ?? project[0];
}

/** Groups the apps and jobs that 0.2.0 deployed from Compose files into projects at release 0. */
function findAdoptable(view: ServicesView, jobs: JobsView, only?: string): readonly Project[] {
  const groups = new Map<string, DeployedService[]>();
  for (const workloads of [view.apps, jobs.jobs])
    for (const [id, { spec }] of workloads) {
      const name = labelledProjectOf(spec.labels);
      if (name === undefined || name !== (only ?? name) || name !== projectNameOf(id) || view.projects.has(name))
        continue;
      const service = deployedServiceOf(view, jobs, id);
      if (service !== undefined) groups.set(name, [...(groups.get(name) ?? []), service]);
    }
  return [...groups].map(([name, services]) => [adoptionOf(view, jobs, name, services)]);
}

function labelledProjectOf({ [COMPOSE_PROJECT_LABEL]: name }: ServiceSpec['spec']['labels']): string | undefined {
  return name && toIdSegment(name);
}

function adoptionOf(view: ServicesView, jobs: JobsView, name: string, labelled: readonly DeployedService[]): Release {
  const [role = '*'] = labelled.map(roleOfService);
  const members = labelled.filter((service) => roleOfService(service) === role);
  const services = Object.fromEntries(
    members.map(({ configId: _, ...service }) => [serviceNameOf(service.spec.id), service]),
  );
  const steps = members.map(({ configId, spec: { id, labels } }): [string, ReleaseStep] => {
    const run = jobs.runsOf(id).find(({ given }) => given === undefined);
    // Equal labels show that the run used the current definition, because 0.2.0 stored a digest of it in the labels.
    const hasSucceeded = run?.state === 'succeeded' && isDeepEqual(run.spec.labels, labels);
    return [id, { change: 'none', state: 'applied', configId, migration: hasSucceeded ? 'succeeded' : undefined }];
  });
  const createdAt = Math.max(
    ...members.map(({ spec: { id } }) => Date.parse((view.apps.get(id) ?? jobs.jobs.get(id))?.version ?? '')),
  );
  const spec = { name, role, labels: {}, services, volumes: {}, secrets: {}, release: DEFAULT_RELEASE_SETTINGS };
  const plan = { action: 'adopt', createdAt, by: {}, spec } as const;
  return { project: name, number: 0, plan, state: 'succeeded', steps: Object.fromEntries(steps), endedAt: createdAt };
}

/** Whether the app or job belongs to a project, including one that has yet to be adopted. */
export function isProjectService(view: ServicesView, jobs: JobsView, id: string): boolean {
  const name = projectNameOf(id);
  return name !== undefined && findProject(view, jobs, name)?.[0].steps[id] !== undefined;
}
