/** Decides which migrations are due, and follows their runs, which can outlast the release that started them. */

import { sh } from '../../../base/text/shell-word.js';
import { isRunFinished } from '../../api/records/jobs.js';
import type { Project, Release, ReleaseFailure, ReleasePlan, ReleaseStep } from '../../api/records/projects.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { type ServiceSpec, serviceNameOf } from '../../spec/project-spec.js';
import { findService, runsMigrations } from '../model/releases.js';
import type { ServicesContext } from '../step/context.js';
import { changeRun } from './services.js';
import { withStep } from './steps.js';
import { storeRelease } from './store-release.js';

/**
 * Returns the state of a migration job in a new release. The migration is due until it has succeeded with the same job
 * definition. It is due again if its results were lost, or if the project returns to this definition after a different
 * one has run. Returns undefined instead of `due` if no service needs the job. `resetAt` is when the job's data was
 * last created empty, in Unix ms.
 */
export function migrationOf(
  project: Project | undefined,
  { action, spec }: Pick<ReleasePlan, 'action' | 'spec'>,
  job: ServiceSpec,
  { deployed, resetAt }: { readonly deployed: ServiceSpec | undefined; readonly resetAt: number },
): ReleaseStep['migration'] {
  const { id } = job.spec;
  const record = project?.find((release) => release.steps[id]?.migration !== undefined && hasJob(release, job));
  const lastRun = project?.find(({ steps }) => steps[id]?.hasStarted);
  const returns = action === 'deploy' && !isSameJob(deployed, job) && lastRun !== undefined && !hasJob(lastRun, job);
  const isReset = resetAt > (record?.endedAt ?? Number.MAX_VALUE);
  if (record?.steps[id]?.migration === 'succeeded' && !isReset && !returns) return 'succeeded';
  return Object.values(spec.services).some(({ needs }) => Object.hasOwn(needs, serviceNameOf(id))) ? 'due' : undefined;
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
    for (const release of releases().filter((one) => one.number >= owner.number && hasJob(one, job))) {
      const updated = withStep(release, id, {
        ...(release.number === owner.number && (hasSucceeded || run.startedAt !== undefined) && { hasStarted: true }),
        ...(hasSucceeded && { migration: 'succeeded' }),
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
  const reason = `It waits for a run of ${active.id}. To stop that: ${sh`mesoctl job stop ${active.id}`}`;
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
