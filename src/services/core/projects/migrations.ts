/** Decides which migrations are due, and follows their runs, which can outlast the release that started them. */

import { sh } from '../../../base/text/shell-word.js';
import type { DataVersion } from '../../../wire/volume-transfer.js';
import { isRunFinished } from '../../records/jobs.js';
import type { Project, Release, ReleaseFailure, ReleasePlan, ReleaseStep } from '../../records/projects.js';
import { dataVersionOf, type Reservation } from '../../records/reservations.js';
import { hasPersistentVolumes } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { type ProjectSpec, type ServiceSpec, serviceNameOf } from '../../spec/project-spec.js';
import { sharedVolumesOf } from '../../spec/shared-volumes.js';
import { findService, neededBy, runsMigrations } from '../model/releases.js';
import { workloadOf } from '../read/project-definitions.js';
import { raiseGeneration } from '../reservations/transitions.js';
import {
  compareByStartOrder,
  hasCurrentData,
  holdsData,
  isReservationRetained,
  mayHaveBeenImported,
} from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';
import { changeRun } from './services.js';
import { withStep } from './steps.js';
import { storeRelease } from './store-release.js';
import { continuesSwitch, hasOutdatedResults, planSwitches } from './volume-switches.js';

/**
 * Returns the state of a migration job in a new release. The migration is due until it has succeeded with the same job
 * definition. It is due again if its results were lost or are outdated, or if the project returns to this definition after a different
 * one has run. Returns undefined instead of `due` if no service needs the job.
 */
export function migrationOf(
  context: ServicesContext,
  project: Project | undefined,
  { action, removed, spec }: Pick<ReleasePlan, 'action' | 'spec'> & { readonly removed: readonly string[] },
  job: ServiceSpec,
  { deployed, steps }: { readonly deployed: ServiceSpec | undefined; readonly steps: Release['steps'] },
): Pick<ReleaseStep, 'migration' | 'migratedData' | 'switches'> {
  const { id } = job.spec;
  const record = project?.find((release) => release.steps[id]?.migration !== undefined && hasJob(release, job));
  const lastRun = project?.find((release) => release.steps[id]?.hasStarted);
  const returns = action === 'deploy' && !isSameJob(deployed, job) && lastRun !== undefined && !hasJob(lastRun, job);
  const { migratedData, migration } = record?.steps[id] ?? {};
  const data = dataUnder(context, spec, id);
  const versions = data.flat().map(dataVersionOf);
  // Data that has only joined the migrated data, as through a new dependency, replaces none of its results.
  const isKept = (migratedData ?? []).every((old) => versions.some((one) => one.id === old.id));
  const joined = isKept ? versions.filter((one) => !migratedData?.some((old) => old.id === one.id)) : [];
  const hasJoined = (copy: Reservation) => joined.some((one) => one.id === dataVersionOf(copy).id);
  const isReset =
    neededBy(spec, id).some((one) => one.startsWith('/') && steps[one]?.change === 'create') ||
    data.some(
      ([copy]) => copy === undefined || !hasResults(copy, hasJoined(copy) ? undefined : migratedData, record?.endedAt),
    );
  const switches =
    action === 'deploy' && job.kind === 'job' ? planSwitches(context, { removed, spec }, job.spec) : undefined;
  const isOutdated =
    (project && switches && hasOutdatedResults(project, spec, id, switches, record)) ||
    continuesSwitch(spec, steps, id);
  if (migration === 'succeeded' && !isReset && !returns && !isOutdated)
    return { migration, migratedData: [...(migratedData ?? []), ...joined], switches };
  const isNeeded = Object.values(spec.services).some(({ needs }) => Object.hasOwn(needs, serviceNameOf(id)));
  return { migration: isNeeded ? 'due' : undefined, switches };
}

/**
 * Returns the data of a job and its dependencies: a list for each shared volume, and for each app with its own volumes.
 * A list begins with the copy that is used first, and is empty if the volume has yet to be created.
 */
function dataUnder({ state }: ServicesContext, spec: ProjectSpec, id: string): readonly (readonly Reservation[])[] {
  const services = neededBy(spec, id)
    .flatMap((one) => findService(spec, one) ?? [])
    .filter(({ deferred }) => deferred === undefined);
  const shared = [...new Set(services.map(workloadOf).flatMap(sharedVolumesOf))]
    .filter((volume) => state.sharedVolumeOf(volume).otherCopy === undefined)
    .map((volume) => [state.reservations.currentCopyOf(volume) ?? []].flat());
  const own = services
    .filter(({ kind, spec }) => kind === 'app' && hasPersistentVolumes(spec))
    .map(({ spec }) =>
      state.reservations
        .of(spec.id)
        .filter((one) => isReservationRetained(one) && holdsData(one) && hasCurrentData(one))
        .sort(compareByStartOrder),
    );
  return [...shared, ...own];
}

/** Whether the copy has what a migration wrote. Without its versions, only a volume that started empty since lacks that. */
function hasResults(
  copy: Reservation,
  migrated: readonly DataVersion[] | undefined,
  endedAt = Number.MAX_VALUE,
): boolean {
  if (migrated === undefined) return mayHaveBeenImported(copy) || copy.createdAt <= endedAt;
  const { after = 0, before = 0 } = copy.gap ?? {};
  return migrated.some(
    ({ generation, id }) => id === dataVersionOf(copy).id && (generation <= after || generation >= before),
  );
}

/**
 * Records each migration run's start or success in the release that started it. A success also counts for later
 * releases with the same job.
 */
export function recordMigrations(context: ServicesContext, name: string): void {
  const releases = () => context.state.projects.get(name) ?? [];
  for (const { id, owner, run } of runsOf(context, name)) {
    const job = findService(owner.plan.spec, id);
    if (job === undefined || owner.steps[id]?.migration !== 'due') continue;
    const hasSucceeded = run.state === 'succeeded';
    // A new generation tells the backups with the migration's results from those without.
    const copies = hasSucceeded ? dataUnder(context, owner.plan.spec, id).flat() : [];
    const migratedData = copies.map((copy) => raiseGeneration(context, copy));
    context.state.haveBackupInputsChanged ||= copies.length > 0;
    for (const release of releases().filter((one) => one.number >= owner.number && hasJob(one, job))) {
      const updated = withStep(release, id, {
        ...(release.number === owner.number && (hasSucceeded || run.startedAt !== undefined) && { hasStarted: true }),
        ...(hasSucceeded && { migration: 'succeeded', migratedData }),
      });
      if (updated !== release) storeRelease(context, updated);
    }
  }
}

/**
 * Returns a reason to wait if a migration run of any release is still active, and stops the migration runs that have no
 * task yet. A release that is about to run a migration also waits for user-started runs of the same job.
 */
export function awaitMigrations(context: ServicesContext, release: Release): ReleaseFailure | undefined {
  const { plan, project, state, steps } = release;
  const own = [...runsOf(context, project)];
  for (const { id, run } of own)
    if (run.state === 'waiting' && run.ending === undefined)
      changeRun(context, release, { type: 'stop-run', jobId: id, runId: run.id });
  const others = Object.keys(state === 'preparing' && runsMigrations(plan) ? steps : {})
    .filter((id) => steps[id]?.migration === 'due')
    .flatMap((id) => context.jobs.runsOf(id).map((run) => ({ id, run })));
  const active = [...own, ...others].find(({ run }) => !isRunFinished(run));
  if (active === undefined) return undefined;
  const origin = own.some(({ run }) => run === active.run) ? '' : ' that no release has started';
  const reason = `It waits for a run of ${active.id}${origin}. To stop that: ${sh`mesoctl job stop ${active.id}`}`;
  return { code: 'running', serviceId: active.id, reason, taskId: active.run.taskId };
}

function* runsOf({ jobs, state }: ServicesContext, name: string) {
  for (const owner of state.projects.get(name) ?? [])
    for (const [id, { runId }] of Object.entries(owner.steps)) {
      const run = runId === undefined ? undefined : jobs.findRun(runId);
      if (run !== undefined) yield { id, owner, run };
    }
}

function hasJob({ plan }: Release, job: ServiceSpec): boolean {
  const own = findService(plan.spec, job.spec.id);
  return plan.action === 'adopt' ? job.deferred !== undefined || isDeepEqual(own?.spec, job.spec) : isSameJob(own, job);
}

function isSameJob(one: ServiceSpec | undefined, other: ServiceSpec): boolean {
  return (
    one?.kind === 'job' &&
    other.kind === 'job' &&
    isDeepEqual([one.spec.run, one.imageDigests ?? {}], [other.spec.run, other.imageDigests ?? {}])
  );
}
