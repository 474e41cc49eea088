/**
 * Stops the apps that a release moves off a volume, for the migration jobs that they need and that mount that volume.
 *
 * Invariant: such a job starts after the app's last task has exited, and the app starts on its new volume only with the
 * results of a run since it last used the old one.
 */

import { isRenamed } from '../../plan/mount-changes.js';
import { nameOf } from '../../plan/planner.js';
import { isRunFinished } from '../../records/jobs.js';
import {
  isReleaseActive,
  type Project,
  type Release,
  type ReleaseFailure,
  type VolumeSwitch,
} from '../../records/projects.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { JobSpec } from '../../spec/job-spec.js';
import { holdsData, listMounts } from '../../spec/mounts.js';
import { type ProjectSpec, serviceNameOf } from '../../spec/project-spec.js';
import { findLeftVolumes } from '../../spec/succession.js';
import { findService, neededBy, runsMigrations } from '../model/releases.js';
import { deployedServiceOf } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';
import { deployService, scaleApp } from './services.js';
import { withStep } from './steps.js';

/** Returns the switches that `job` prepares in a release of `spec` that removes the services `removed`, if any. */
export function planSwitches(
  { jobs, state }: ServicesContext,
  { removed, spec }: { readonly removed: readonly string[]; readonly spec: ProjectSpec },
  job: JobSpec,
): readonly VolumeSwitch[] | undefined {
  const switches = Object.values(spec.services).flatMap(({ kind, spec: next }) => {
    if (kind !== 'app') return [];
    const isNew = deployedServiceOf(state, jobs, next.id) === undefined;
    return (isNew ? removed : [next.id]).flatMap((from) => {
      const old = deployedServiceOf(state, jobs, from);
      if (old?.kind !== 'app' || (isNew && !isRenamed(old.spec, next))) return [];
      const volumes = findLeftVolumes(old.spec, next, job);
      return volumes.length > 0 && neededBy(spec, next.id).includes(job.id) ? { from, to: next.id, volumes } : [];
    });
  });
  return switches.length === 0 ? undefined : switches;
}

/**
 * Whether the results of the job's last run are outdated, because an app has returned to its old volume since then
 * without having run on the new one. If the app has run on the new volume, another run could overwrite its writes.
 * `record` is the newest release with this definition of the job.
 */
export function hasOutdatedResults(
  project: Project,
  spec: ProjectSpec,
  jobId: string,
  switches: readonly VolumeSwitch[],
  record: Release | undefined,
): boolean {
  const steps = record === project[0] ? record.steps : {};
  const lastRun = project.find((release) => release.steps[jobId]?.hasStarted)?.number ?? 0;
  return switches.some(({ from, to }) => {
    if (steps[from]?.stop !== undefined && steps[jobId]?.switches?.some((one) => one.from === from)) return false;
    const hasSwitched = ({ number, plan, steps: earlier }: Release) =>
      number >= lastRun && earlier[to]?.hasStarted && isDeepEqual(mountsIn(plan.spec, to), mountsIn(spec, to));
    return !project.some(hasSwitched);
  });
}

function mountsIn(spec: ProjectSpec, id: string): readonly string[] | undefined {
  const service = findService(spec, id);
  return (
    service &&
    listMounts(service.spec)
      .flatMap((mount) => (holdsData(mount) ? mount.name : []))
      .sort()
  );
}

/** Whether the job lies between a job that is due for a switch and that switch's app, and so needs the new results. */
export function continuesSwitch(spec: ProjectSpec, steps: Release['steps'], jobId: string): boolean {
  return neededBy(spec, jobId).some(
    (id) => steps[id]?.migration === 'due' && steps[id].switches?.some(({ to }) => neededBy(spec, to).includes(jobId)),
  );
}

/** Returns the ids of the apps that must stop before the job's step begins, and that still have or want instances. */
export function findAppsToStop({ state }: ServicesContext, { plan, steps }: Release, jobId: string): readonly string[] {
  const switches = steps[jobId]?.migration === 'due' && runsMigrations(plan) ? (steps[jobId].switches ?? []) : [];
  return switches
    .map(({ from }) => from)
    .filter((id) => state.instancesOf(id).size > 0 || (state.apps.get(id)?.spec.instances ?? 0) > 0);
}

/** Scales the app to zero. */
export function stopApp(context: ServicesContext, release: Release, id: string): Release | ReleaseFailure {
  const app = context.state.apps.get(id);
  if (app === undefined || app.isDeleting || app.spec.instances === 0) return release;
  const result = scaleApp(context, release, app.spec, { instances: 0, allAgents: undefined });
  if (result?.type === 'refused')
    return { code: 'refused', serviceId: id, reason: `${nameOf(id)} could not stop: ${result.message}.` };
  const { allAgents, instances } = app.spec;
  return withStep(release, id, { stop: { resumesWith: { instances, allAgents } } });
}

/**
 * Returns a failure if a request from outside the release has started an app that is stopped for a job which has begun.
 * The job's results would lack what the app writes from now on.
 */
export function findInterruptedSwitch({ state }: ServicesContext, { steps }: Release): ReleaseFailure | undefined {
  for (const [jobId, { state: progress, switches = [] }] of Object.entries(steps)) {
    if (progress === 'waiting') continue;
    for (const { from, to, volumes } of switches) {
      const isStarted = steps[from]?.stop !== undefined && (state.apps.get(from)?.spec.instances ?? 0) > 0;
      if (!isStarted || steps[to]?.state !== 'waiting') continue;
      const reason = `${nameOf(from)} was started on ${volumes.join(', ')} while it was stopped for the job ${serviceNameOf(jobId)}, whose results would lack its writes.`;
      return { code: 'refused', reason };
    }
  }
  return undefined;
}

/**
 * Returns true while the app `id` must wait for the jobs that prepare its new volume, including those that it needs only
 * through an unchanged service. Once they have succeeded, removes the app that `id` replaces.
 */
export function awaitSwitch(context: ServicesContext, release: Release, id: string): boolean {
  const { plan, steps } = release;
  const switches = Object.values(steps).flatMap((step) => step.switches?.filter(({ to }) => to === id) ?? []);
  if (switches.length === 0 || !runsMigrations(plan)) return false;
  const isPending = (one: string) => steps[one]?.state === 'waiting' || steps[one]?.state === 'applying';
  if (neededBy(plan.spec, id).some((one) => !one.startsWith('/') && isPending(one))) return true;
  // A rollback recognizes a renamed service only if its predecessor is gone.
  for (const { from } of switches) if (from !== id) deployService(context, release, from, null);
  return false;
}

/**
 * Starts each app that is still stopped after its release and the job have ended, on its old volume. An app stays stopped
 * once an irreversible job has started on that volume.
 */
export function reviewStops(context: ServicesContext, latest: Release): Release {
  let release = latest;
  for (const [id, { stop }] of Object.entries(latest.steps)) {
    if (stop === undefined) continue;
    const app = context.state.apps.get(id);
    const jobs = listStoppingJobs(context, latest, id);
    if (app === undefined || app.spec.instances > 0) release = withStep(release, id, { stop: undefined });
    else if (jobs.some(({ isIrreversible, step }) => isIrreversible && step.hasStarted))
      release = withStep(release, id, { stop: {} });
    else if (stop.resumesWith !== undefined && !isReleaseActive(latest) && !jobs.some(({ isRunning }) => isRunning))
      if (app.isDeleting || scaleApp(context, latest, app.spec, stop.resumesWith)?.type !== 'refused')
        release = withStep(release, id, { stop: undefined });
  }
  return release;
}

/** Returns the jobs for which the app was to stop, in `latest` and the unsuccessful releases directly before it. */
function listStoppingJobs({ jobs, state }: ServicesContext, latest: Release, appId: string) {
  const earlier = state.projects.get(latest.project)?.slice(1) ?? [];
  const lastSuccess = earlier.find((one) => one.state === 'succeeded')?.number ?? 0;
  return [latest, ...earlier.filter(({ number }) => number > lastSuccess)].flatMap(({ plan, steps }) =>
    Object.entries(steps).flatMap(([id, step]) => {
      const [job, run] = [findService(plan.spec, id), jobs.findRun(step.runId ?? '')];
      if (job?.kind !== 'job' || !step.switches?.some(({ from }) => from === appId)) return [];
      return { step, isIrreversible: job.isIrreversible === true, isRunning: run !== undefined && !isRunFinished(run) };
    }),
  );
}
