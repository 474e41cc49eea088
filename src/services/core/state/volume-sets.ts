/**
 * Groups a project's shared volumes into sets that must be on the same agent, because services mount them together.
 * Pure.
 */

import { isReleaseActive, type Project, type Release, type ReleasePlan } from '../../records/projects.js';
import { sharedVolumeIn } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { JobSpec, RunSpec } from '../../spec/job-spec.js';
import { type ProjectSpec, projectNameOf } from '../../spec/project-spec.js';
import { sharedVolumesOf, splitSharedVolume } from '../../spec/shared-volumes.js';
import type { ServicesView } from '../model/view.js';
import { needsUnreserve } from './reservation-states.js';

export interface VolumeSet {
  /** The sizes in MB, by names such as "shop:pgdata". */
  readonly volumes: ReadonlyMap<string, number>;
  readonly apps: readonly AppSpec[];
  readonly jobs: readonly RunSpec[];
}

const cache = new WeakMap<ProjectSpec, readonly VolumeSet[]>();

/**
 * Returns the project spec that determines which volumes must exist. It comes from the newest active or successful
 * release, or else from the latest release.
 */
export function declaredSpecOf(project: Project): ProjectSpec {
  return declaringPlanOf(project).spec;
}

export function declaringPlanOf(project: Project): ReleasePlan {
  return (findDeclaringRelease(project) ?? project[0]).plan;
}

export function findDeclaringRelease(project: Project): Release | undefined {
  return project.find((one) => isReleaseActive(one) || one.state === 'succeeded');
}

/**
 * Returns the sets whose volumes the release creates. A stop, restart or rollback inherits the volumes of an unfinished
 * deployment without its services. Those volumes wait for the next deployment, because their services decide on the agent.
 */
export function wantedSetsOf({ action, spec }: Pick<ReleasePlan, 'action' | 'spec'>): readonly VolumeSet[] {
  return volumeSetsOf(spec).filter(({ apps, jobs }) => action === 'deploy' || apps.length + jobs.length > 0);
}

export function volumeSetsOf(project: ProjectSpec): readonly VolumeSet[] {
  const known = cache.get(project);
  if (known !== undefined) return known;
  const sizes = Object.entries(project.volumes).flatMap(([name, { perInstance, size }]) =>
    perInstance === undefined ? [[`${project.name}:${name}`, size] as const] : [],
  );
  const sets = joinVolumes(
    new Map(sizes),
    Object.values(project.services).map(({ spec }) => spec),
  );
  cache.set(project, sets);
  return sets;
}

/** Groups the volumes that the services mount together. */
export function joinVolumes(
  sizes: VolumeSet['volumes'],
  services: readonly (AppSpec | JobSpec)[],
): readonly VolumeSet[] {
  let sets = Array.from(sizes, (entry): VolumeSet => ({ volumes: new Map([entry]), apps: [], jobs: [] }));
  for (const spec of services) {
    const mounted = sharedVolumesOf('run' in spec ? spec.run : spec);
    const own = sets.filter(({ volumes }) => mounted.some((volume) => volumes.has(volume)));
    if (own.length === 0) continue;
    const joined = {
      volumes: new Map(own.flatMap(({ volumes }) => [...volumes])),
      apps: [...own.flatMap(({ apps }) => apps), ...('run' in spec ? [] : [spec])],
      jobs: [...own.flatMap(({ jobs }) => jobs), ...('run' in spec ? [spec.run] : [])],
    };
    sets = [...sets.filter((set) => !own.includes(set)), joined];
  }
  return sets;
}

export function findVolumeSet(project: Project | undefined, volume: string): VolumeSet | undefined {
  return project && volumeSetsOf(declaredSpecOf(project)).find(({ volumes }) => volumes.has(volume));
}

/**
 * Returns the role and size for an import into the shared volume with this app id. The size is the largest among its
 * declaration, its copies, and the project's per-instance volumes of the same name. Undefined if none of these exists,
 * or if a copy belongs to another role.
 */
export function findImportableVolume(view: Pick<ServicesView, 'allReservations' | 'projects'>, appId: string) {
  const volume = sharedVolumeIn({ appId });
  if (volume === undefined) return undefined;
  const { name, project: projectName } = splitSharedVolume(volume);
  const project = view.projects.get(projectName);
  const set = findVolumeSet(project, volume);
  const sources = view.allReservations().flatMap((one) => {
    const own = projectNameOf(one.appId) === projectName ? one.volumes : undefined;
    const size = one.appId === appId ? one.size : own?.find(({ containerPath }) => containerPath === name)?.size;
    return size === undefined || needsUnreserve(one) ? [] : { role: one.role, size, isCopy: one.appId === appId };
  });
  const role = project === undefined ? sources[0]?.role : declaredSpecOf(project).role;
  const size = Math.max(set?.volumes.get(volume) ?? 0, ...sources.map((one) => (one.role === role ? one.size : 0)));
  const isForeign = sources.some((one) => one.isCopy && one.role !== role);
  return role === undefined || size === 0 || isForeign ? undefined : { role, size, set };
}

export function isVolumeUnfilled(projects: ServicesView['projects'], volume: string): boolean {
  const { name, project } = splitSharedVolume(volume);
  const declarations = projects.get(project)?.map(({ plan }) => plan.spec.volumes[name]);
  return declarations?.find(Boolean)?.isFilled === false;
}
