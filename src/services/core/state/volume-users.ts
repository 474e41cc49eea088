/** Finds the shared volumes that tasks may be using. Pure. */
import type { InstancePlacement } from '../../records/instances.js';
import { isRunFinished } from '../../records/jobs.js';
import type { Reservation } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';

type UseTest = (copy: Reservation) => boolean;

/** Returns a predicate that tests whether a copy of a shared volume is mounted by a task on its agent. */
export function findUsedVolumes(view: ServicesView, jobs: JobsView | undefined): UseTest {
  const used = new Set<string>();
  for (const id of view.apps.keys()) {
    const versions = view.versionsOf(id).filter(({ spec }) => spec.sharedVolumes !== undefined);
    for (const { configId, phase, place } of versions.length === 0 ? [] : view.instancesOf(id).values())
      if (phase !== 'waiting')
        add(used, versions.find((one) => one.lastConfigChangeAt === configId)?.spec.sharedVolumes, place);
  }
  const isUsedByRun = findVolumesOfRuns(jobs);
  return (copy) => has(used, copy) || isUsedByRun(copy);
}

/** Like `findUsedVolumes`, for the tasks of job runs alone. */
export function findVolumesOfRuns(jobs: JobsView | undefined): UseTest {
  const used = new Set<string>();
  for (const id of jobs?.jobs.keys() ?? [])
    for (const run of jobs?.runsOf(id) ?? []) {
      if (run.spec.run.sharedVolumes === undefined || isRunFinished(run)) continue;
      for (const { place, state } of [run, ...(jobs?.activeMembersOf(run.id).values() ?? [])])
        if (state !== 'waiting') add(used, run.spec.run.sharedVolumes, place);
    }
  return (copy) => has(used, copy);
}

function add(used: Set<string>, mounts: AppSpec['sharedVolumes'], place: InstancePlacement | undefined): void {
  for (const { volume } of mounts ?? []) used.add(`/${volume} ${place?.agentId}`);
}

function has(used: ReadonlySet<string>, { appId, place }: Reservation): boolean {
  return used.has(`${appId} ${place.agentId}`);
}
