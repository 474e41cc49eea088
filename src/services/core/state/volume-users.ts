/** Finds the shared volumes that tasks may be using. Pure. */
import type { InstancePlacement } from '../../records/instances.js';
import { isRunFinished } from '../../records/jobs.js';
import type { Reservation } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';

/** Returns a predicate that tests whether a copy of a shared volume is mounted by a task on its agent. */
export function findUsedVolumes(view: ServicesView, jobs: JobsView | undefined): (copy: Reservation) => boolean {
  const used = new Set<string>();
  const add = (mounts: AppSpec['sharedVolumes'], place: InstancePlacement | undefined) => {
    for (const { volume } of mounts ?? []) used.add(`/${volume} ${place?.agentId}`);
  };
  for (const id of view.apps.keys()) {
    const versions = view.versionsOf(id).filter(({ spec }) => spec.sharedVolumes !== undefined);
    for (const { configId, phase, place } of versions.length === 0 ? [] : view.instancesOf(id).values())
      if (phase !== 'waiting')
        add(versions.find((one) => one.lastConfigChangeAt === configId)?.spec.sharedVolumes, place);
  }
  for (const id of jobs?.jobs.keys() ?? [])
    for (const run of jobs?.runsOf(id) ?? []) {
      if (run.spec.run.sharedVolumes === undefined || isRunFinished(run)) continue;
      for (const { place, state } of [run, ...(jobs?.activeMembersOf(run.id).values() ?? [])])
        if (state !== 'waiting') add(run.spec.run.sharedVolumes, place);
    }
  return ({ appId, place }) => used.has(`${appId} ${place.agentId}`);
}
