/** Builds a new release from the wanted definition and the project as it is. Changes nothing. */

import type { DeployedService, Project, Release, ReleasePlan, ReleaseStep } from '../../records/projects.js';
import { parentsFirst } from '../../spec/rules/dependency-graph.js';
import { asResumed, findService, isDeployedAs, prerequisitesOf, runsMigrations, targetOf } from '../model/releases.js';
import { inheritRestoreFields, isAppHeld } from '../restore/restored-projects.js';
import { currentServicesOf, deployedServiceOf } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';
import { findKeptServices, observeWriters } from './data-risk.js';
import { migrationOf } from './migrations.js';
import { appStatusOf } from './services.js';

export interface ReleaseRequest extends Omit<ReleasePlan, 'before' | 'createdAt'> {
  /** The ids of the services to remove. */
  readonly removed: readonly string[];
  /** Rollbacks only: `target` is the release to restore, and `kept` maps each service left unchanged to the reason. */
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
  const isRollback = request.action === 'rollback';
  const members =
    project === undefined ? [] : currentServicesOf(state, jobs, project).map(({ service }) => service.spec.id);
  const ids = [
    ...Object.values(spec.services).map((service) => service.spec.id),
    ...members,
    ...Object.keys(inherited).filter((id) => inherited[id] !== null),
    ...(kept?.keys() ?? []),
  ];
  const steps: Record<string, ReleaseStep> = {};
  const before: Record<string, DeployedService | null> = {};
  for (const id of parentsFirst(ids, (one) => prerequisitesOf(spec, one)).order) {
    const deployed = deployedServiceOf(state, jobs, id);
    const change = kept?.has(id)
      ? 'none'
      : removed.includes(id)
        ? 'remove'
        : changeOfService(context, request, id, deployed);
    const service = findService(spec, id);
    const migration =
      service?.kind === 'job'
        ? migrationOf(context, project, { ...request, removed }, service, { deployed, steps })
        : undefined;
    const isDue = migration?.migration === 'due' && runsMigrations(request);
    steps[id] = {
      change,
      state: kept?.has(id) ? 'kept' : change === 'none' && !isDue ? 'applied' : 'waiting',
      keptBecause: kept?.get(id),
      // An earlier configuration would bring back its secret versions.
      configId: change === 'none' ? deployed?.configId : request.keepsSecrets ? undefined : target?.steps[id]?.configId,
      ...migration,
      // A release that wants the app at zero instances, as it is, ends the stop.
      stop: change === 'none' && service !== undefined && !kept?.has(id) ? undefined : previous?.steps[id]?.stop,
    };
    if (change !== 'none' || isDue) before[id] = deployed ? asResumed(deployed, previous?.steps[id]) : null;
  }
  const isFirst = previous === undefined || (previous.plan.before === undefined && previous.state !== 'succeeded');
  const plan = {
    ...request,
    createdAt: now.unixMs,
    before: isFirst ? undefined : isRollback ? before : { ...before, ...inherited },
  };
  const writers = previous && observeWriters(context, previous, 'mayHaveRun');
  const number = (previous?.number ?? 0) + 1;
  return {
    project: spec.name,
    number,
    plan,
    state: 'preparing',
    steps,
    ...writers,
    ...inheritRestoreFields(context, previous),
  };
}

/**
 * Returns the definitions from before an unsuccessful previous release, so that a rollback of the new release undoes
 * both.
 */
function inheritBaseline(context: ServicesContext, previous: Release): NonNullable<ReleasePlan['before']> {
  const { plan, state, steps } = previous;
  if (state === 'succeeded' || state === 'rolled-back') return {};
  // A rollback is never undone, so the definitions that it was restoring become the baseline.
  if (plan.action === 'rollback') {
    const targets = Object.keys(steps)
      .filter((id) => steps[id]?.change !== 'none')
      .map((id) => {
        const target = targetOf(plan, id);
        return [id, target === undefined ? null : { ...target, configId: steps[id]?.configId }];
      });
    return Object.fromEntries(targets);
  }
  const kept = findKeptServices(context, previous);
  return Object.fromEntries(
    Object.entries(plan.before ?? {}).filter(([id]) => steps[id]?.state !== 'restored' && !kept.has(id)),
  );
}

function changeOfService(
  context: ServicesContext,
  request: Pick<ReleasePlan, 'action' | 'isStopped' | 'spec'>,
  id: string,
  deployed: DeployedService | undefined,
): ReleaseStep['change'] {
  const wanted = targetOf(request, id);
  // A service that is neither wanted nor deployed counts as removed: an unsuccessful release may have deleted it.
  if (wanted === undefined) return deployed === undefined ? 'remove' : 'none';
  if (deployed === undefined) return 'create';
  if (wanted.deferred !== undefined) return 'none';
  if (!isDeployedAs(deployed, wanted)) return 'update';
  if (wanted.kind === 'job' || wanted.spec.instances === 0) return 'none';
  // Treat an unchanged app as updated if it is not known to work, so that the release retries it and waits for it.
  const isUnproven =
    context.state.apps.get(id)?.isUnproven === true || context.state.lockOf(id) !== undefined || isAppHeld(context, id);
  return request.action === 'restart' || isUnproven || appStatusOf(context, id)?.verdict.state === 'failed'
    ? 'update'
    : 'none';
}
