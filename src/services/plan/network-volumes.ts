/** What a plan says about volumes with a class: what keeps them from moving, and which services their growth restarts. Pure. */

import type { ProjectChangeResponse } from '../api/changes.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { JobSpec, RunSpec } from '../spec/job-spec.js';
import { listLocalData } from '../spec/network-volumes.js';
import type { ProjectSpec } from '../spec/project-spec.js';
import { sharedVolumesOf, splitSharedVolume } from '../spec/shared-volumes.js';
import type { FieldError } from '../spec/spec-errors.js';
import type { PlanState } from './plan-state.js';

/**
 * Warns of a workload that has both a volume with a class and data on its agent. A set of shared volumes that has both
 * always contains such a workload.
 */
export function warnOfLocalData(spec: AppSpec | JobSpec, volumes: ProjectSpec['volumes'] = {}): readonly string[] {
  const workload: (AppSpec | RunSpec) & Pick<AppSpec, 'volumeClasses'> = 'run' in spec ? spec.run : spec;
  const classOf = (volume: string) => volumes[splitSharedVolume(volume).name]?.storageClass;
  const shared = sharedVolumesOf(workload);
  if (workload.volumeClasses === undefined && !shared.some(classOf)) return [];
  const local = [...new Set(listLocalData(workload, classOf))];
  if (local.length === 0) return [];
  const subject = shared.length > 0 ? 'it and the services that share its volumes' : 'it';
  return [
    `${subject} cannot move to another agent, because the data in ${local.join(', ')} is on the agent's disk. To allow moves, keep all data in volumes with a "class"`,
  ];
}

/** Warns of the running apps that restart because a shared volume with a class grows, and marks them in `services`. */
export function withGrowthRestarts(
  services: ProjectChangeResponse['services'],
  changes: ProjectChangeResponse['volumes'],
  project: ProjectSpec,
  state: Pick<PlanState, 'app'>,
) {
  const restarted = new Set<string>();
  const warnings = changes.flatMap(({ change, name }): FieldError | [] => {
    const { perInstance, storageClass } = project.volumes[name] ?? {};
    if (change !== 'grow' || storageClass === undefined || perInstance !== undefined) return [];
    const volume = `${project.name}:${name}`;
    const users = Object.entries(project.services).flatMap(([service, { spec }]) => {
      const running = state.app(spec.id)?.spec;
      return running?.instances && sharedVolumesOf(running).includes(volume) ? service : [];
    });
    for (const user of users) restarted.add(user);
    const why = `growing ${volume} restarts ${users.join(', ')}, because a volume with a class is unmounted while it is expanded`;
    return users.length === 0 ? [] : { at: ['volumes', name], why };
  });
  const marked = services.map((one) =>
    restarted.has(one.name) && !one.restarts
      ? { ...one, restarts: true, summary: `${one.summary} Restarts while its volume grows.` }
      : one,
  );
  return { services: marked, warnings };
}
