/** Builds a new release from the wanted definition and the project as it is. Changes nothing. */

import type { DeployedService, Project, Release, ReleasePlan, ReleaseStep } from '../../api/records/projects.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { parentsFirst } from '../../spec/jobs/dependency-graph.js';
import { type ProjectSpec, type ServiceSpec, serviceNameOf } from '../../spec/project-spec.js';
import { findService, isDeployedAs, needsOf, targetOf } from '../model/releases.js';
import { currentServicesOf, deployedServiceOf } from '../read/projects.js';
import type { ServicesContext } from '../step/context.js';
import { findKeptByRollback, mayHaveStarted, rollsBackOnFailure } from './roll-back.js';
import { appStatusOf } from './services.js';

export interface ReleaseRequest extends Omit<ReleasePlan, 'before' | 'createdAt'> {
  /** The ids of the services to remove. */
  readonly removed: readonly string[];
  /** For a rollback: the release to restore, and why services stay as they are. */
  readonly target?: Release;
  readonly kept?: ReadonlyMap<string, string>;
}

export function planRelease(
  context: ServicesContext,
  project: Project | undefined,
  { kept, removed, target, ...request }: ReleaseRequest,
): Release {
  const { jobs, now, state } = context;
  const { spec } = request;
  const previous = project?.[0];
  const inherited = previous === undefined ? {} : inheritBaseline(context, previous);
  const members =
    project === undefined ? [] : currentServicesOf(state, jobs, project).map(({ service }) => service.spec.id);
  const ids = [
    ...Object.values(spec.services).map((service) => service.spec.id),
    ...members,
    ...Object.keys(inherited),
  ];
  const steps: Record<string, ReleaseStep> = {};
  const before: Record<string, DeployedService | null> = {};
  for (const id of parentsFirst(ids, (one) => prerequisitesOf(spec, one)).order) {
    const deployed = deployedServiceOf(state, jobs, id);
    const change = removed.includes(id) ? 'remove' : changeOfService(context, request, id, deployed);
    const migration = migrationOf(project, request, id, steps);
    const isDue = migration === 'due' && runsMigrations(request);
    steps[id] = {
      change,
      state: kept?.has(id) ? 'kept' : change === 'none' && !isDue ? 'applied' : 'waiting',
      keptBecause: kept?.get(id),
      configId: change === 'none' ? deployed?.configId : target?.steps[id]?.configId,
      hasStartedEarlier: (previous && id in inherited && mayHaveStarted(context, previous, id)) || undefined,
      migration,
      // The release waits for this run, and repeats it unless it succeeds.
      runId:
        isDue &&
        previous?.steps[id]?.migration === 'due' &&
        isSameJob(findService(previous.plan.spec, id), findService(spec, id))
          ? previous.steps[id]?.runId
          : undefined,
    };
    if (change !== 'none' || isDue) before[id] = deployed ?? null;
  }
  const isFirst = previous === undefined || (previous.plan.before === undefined && previous.state !== 'succeeded');
  const plan = { ...request, createdAt: now.unixMs, before: isFirst ? undefined : { ...before, ...inherited } };
  return { project: spec.name, number: (previous?.number ?? 0) + 1, plan, state: 'preparing', steps };
}

export function runsMigrations({ action, isStopped }: Pick<ReleasePlan, 'action' | 'isStopped'>): boolean {
  return (action === 'deploy' || action === 'start') && isStopped !== true;
}

/** Returns the services that must be defined first: those that it needs, and the parents of a job. */
export function prerequisitesOf(spec: ProjectSpec, id: string): readonly string[] {
  const service = findService(spec, id);
  const parents = service?.kind === 'job' ? (service.spec.dependencies ?? []) : [];
  return [...needsOf(spec, id).map(([needed]) => needed), ...parents.filter((parent) => findService(spec, parent))];
}

/** Returns what the previous release would still restore. A failure of the next one must skip its changes too. */
function inheritBaseline(context: ServicesContext, previous: Release): NonNullable<ReleasePlan['before']> {
  if (previous.state === 'succeeded' || !rollsBackOnFailure(previous)) return {};
  const kept = findKeptByRollback(context, previous);
  const isOpen = (id: string) => !kept.has(id) && previous.steps[id]?.state !== 'restored';
  return Object.fromEntries(
    Object.entries(previous.plan.before ?? {}).filter(([id]) => isOpen(id) && previous.state !== 'rolled-back'),
  );
}

function changeOfService(
  context: ServicesContext,
  request: Pick<ReleasePlan, 'action' | 'isStopped' | 'spec'>,
  id: string,
  deployed: DeployedService | undefined,
): ReleaseStep['change'] {
  const wanted = targetOf(request, id);
  if (wanted === undefined) return 'none';
  if (deployed === undefined) return 'create';
  if (wanted.deferred !== undefined) return 'none';
  if (!isDeployedAs(deployed, wanted)) return 'update';
  if (wanted.kind === 'job' || wanted.spec.instances === 0) return 'none';
  // An app that has not shown that it works is tried again, and the release depends on it.
  const isInDoubt = context.state.apps.get(id)?.isUnproven === true || context.state.lockOf(id) !== undefined;
  return request.action === 'restart' || isInDoubt || appStatusOf(context, id)?.verdict.state === 'failed'
    ? 'update'
    : 'none';
}

/** A migration is due unless it has succeeded with this definition, and since every app that it needs was created. */
function migrationOf(
  project: Project | undefined,
  { action, spec }: Pick<ReleasePlan, 'action' | 'spec'>,
  id: string,
  steps: Release['steps'],
): ReleaseStep['migration'] {
  const service = findService(spec, id);
  const isNeeded = Object.values(spec.services).some(({ needs }) => Object.hasOwn(needs, serviceNameOf(id)));
  if (service?.kind !== 'job') return undefined;
  const last = project?.find(({ steps }) => steps[id]?.migration !== undefined);
  const isSame =
    last !== undefined &&
    (last.plan.action === 'adopt' ? isAdopted(last, service) : isSameJob(findService(last.plan.spec, id), service));
  const needed = parentsFirst([id], (one) => prerequisitesOf(spec, one)).order;
  const hasNewDependency = needed.some((one) => one.startsWith('/') && steps[one]?.change === 'create');
  if (isSame && last.steps[id]?.migration === 'succeeded' && !hasNewDependency) return 'succeeded';
  // A rollback leaves the record of the newer migration, which it does not undo.
  return isNeeded && (isSame || action === 'deploy' || action === 'start') ? 'due' : undefined;
}

function isAdopted({ plan }: Release, service: ServiceSpec): boolean {
  return service.deferred !== undefined || isDeepEqual(findService(plan.spec, service.spec.id)?.spec, service.spec);
}

function isSameJob(one: ServiceSpec | undefined, other: ServiceSpec | undefined): boolean {
  return (
    one?.kind === 'job' &&
    other?.kind === 'job' &&
    isDeepEqual([one.spec.run, one.imageDigests ?? {}], [other.spec.run, other.imageDigests ?? {}])
  );
}
