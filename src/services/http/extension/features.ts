/** Reports which features of definitions (`spec/rules/definition-features.ts`) and which new volume states are in use, for `upgrade check`. */

import type { UsedFeaturesReport } from '../../api/reports.js';
import type { Workload } from '../../auth/permissions.js';
import type { ServicesView } from '../../core/model/view.js';
import { needsUnreserve } from '../../core/state/reservation-states.js';
import { isRunBlocked, isRunFinished } from '../../records/jobs.js';
import { outlivesApp } from '../../records/reservations.js';
import { APP_FIELDS } from '../../spec/fields.js';
import {
  newFeaturesOfApp,
  newFeaturesOfJob,
  newFeaturesOfProject,
  newFeaturesOfRun,
  PROJECTS_FEATURE,
  RUN_CHANGES_FEATURE,
  STOPPED_INDEXES_FEATURE,
} from '../../spec/rules/definition-features.js';
import type { ApiRequest } from '../api-request.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { jsonReply, type Reply } from '../reply.js';

const MAX_EXAMPLES = 5;

/**
 * Lists the features in use. Covers earlier versions, deleted apps and runs too, because an earlier mesoctl release
 * would load them and could roll back to them.
 */
export async function listUsedFeatures({
  permissions,
  services: { hasJournal, jobs, view },
}: ApiRequest): Promise<Reply> {
  const features = new Set<string>();
  const examples = new Set<string>();
  const add = (id: string, spec: Workload, names: readonly string[]) => {
    for (const name of names) features.add(name);
    if (names.length > 0 && examples.size < MAX_EXAMPLES && permissions.maySee(spec)) examples.add(id);
  };
  const histories = [
    ...Array.from(view.apps.keys(), (id) => view.versionsOf(id)),
    ...Array.from(view.archive.values(), ({ versions }) => versions),
  ];
  await forEachInTimeSlices(histories, (versions) => {
    for (const [i, { spec }] of versions.entries()) add(spec.id, spec, newFeaturesOfApp(spec, versions[i + 1]?.spec));
  });
  await forEachInTimeSlices(jobs.jobs.values(), (job) => {
    add(job.spec.id, job.spec.run, newFeaturesOfJob(job.spec));
    for (const run of jobs.runsOf(job.spec.id))
      add(run.jobId, run.spec.run, [
        ...newFeaturesOfRun(run.spec, isRunBlocked(run) ? run.blockedBy : []),
        ...(run.stoppedIndexes ? [STOPPED_INDEXES_FEATURE] : []),
        ...(!isRunFinished(run) && (run.hold || run.exemptions || run.ending === 'requeued')
          ? [RUN_CHANGES_FEATURE]
          : []),
      ]);
  });
  for (const [name, [{ plan }]] of view.projects) add(name, { role: plan.spec.role }, newFeaturesOfProject(plan.spec));
  // Volumes without an app, such as those of a deleted project, also count as using projects: an older scheduler would
  // destroy them.
  for (const one of view.allReservations()) {
    if (outlivesApp(one) && !needsUnreserve(one)) add(one.appId, { role: one.role }, [PROJECTS_FEATURE]);
    // Released volumes count too, because an older scheduler would drop their records and leave them at the provider.
    if (one.networkVolumes !== undefined) add(one.appId, { role: one.role }, [APP_FIELDS.volumeClasses.feature]);
  }
  return jsonReply({
    features: [...features],
    examples: [...examples],
    volumeStates: newVolumeStatesOf(view),
    hasJournal: hasJournal || undefined,
  } satisfies UsedFeaturesReport);
}

function newVolumeStatesOf(view: ServicesView): UsedFeaturesReport['volumeStates'] {
  // Include lost reservations, because they become spares if their disk returns.
  const reservations = [...view.allReservations()].filter((one) => !needsUnreserve(one));
  const states = [
    reservations.some(({ isImporting }) => isImporting) && ('importing' as const),
    reservations.some(({ isOutdated }) => isOutdated) && ('outdated' as const),
    view.orphans().length > 0 && ('orphaned' as const),
  ].filter((state) => state !== false);
  return states.length > 0 ? states : undefined;
}
