/** Observes and changes single services on behalf of a release. */

import { nameOf } from '../../plan/planner.js';
import { isFailing } from '../../plan/superseding.js';
import type { FailureStreak } from '../../records/instances.js';
import type { Release, ReleaseFailure } from '../../records/projects.js';
import type { Verdict } from '../../records/verdict.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { ServiceSpec } from '../../spec/project-spec.js';
import { handleChangeRequest } from '../changes/requests.js';
import { backendsOf } from '../decisions/backends.js';
import { namedScopeClaimOf } from '../model/scope-claims.js';
import type { ConditionalJobChange, JobChange } from '../protocol/job-protocol.js';
import type { AppChange, AppChangeResult } from '../protocol/protocol.js';
import { assessmentOf } from '../read/app-facts.js';
import { INSTANCES_PER_TOLERATED_FAILURE } from '../rollouts/stability.js';
import { deployedServiceOf } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';
import { afterMoves, beforeMoves, listRouteMoves, type RouteMove } from './route-moves.js';

export interface AppStatus {
  readonly verdict: Verdict;
  /** True if the app's rollout has finished, and its instances are ready or have completed. */
  readonly isSettled: boolean;
  /** True if other services can use the app: an instance is ready, or no ready instance is required. */
  readonly isServing: boolean;
  /** True if a task of the app's current configuration has run. */
  readonly hasRun: boolean;
  /**
   * True if a task of the current configuration has run or is starting. A starting task is ignored if the previous task
   * failed before it ran.
   */
  readonly mayHaveRun: boolean;
  readonly isFailing: boolean;
  readonly ready: number;
  readonly streak: FailureStreak | undefined;
}

export function appStatusOf({ now, state }: ServicesContext, id: string): AppStatus | undefined {
  const appEntry = state.appEntry(id);
  if (appEntry === undefined) return undefined;
  const assessed = assessmentOf(state, appEntry.app, now.unixMs);
  const { ready, rollout, streak, verdict, wanted } = assessed;
  const {
    leaving,
    ready: passing,
    starting,
    unconfirmed,
    unreachable,
    unready,
  } = appEntry.instanceIndex.of(appEntry.app.lastConfigChangeAt);
  const hasCrashed = streak?.code === 'crash-loop' || streak?.code === 'unhealthy';
  const hasRun = hasCrashed || verdict.code === 'completed' || leaving.size + passing.size + unready.size > 0;
  const isUp = verdict.state === 'ok' || verdict.code === 'stabilizing';
  const isMostlyUp =
    rollout === undefined && ready > 0 && ready >= wanted - Math.floor(wanted / INSTANCES_PER_TOLERATED_FAILURE);
  return {
    verdict,
    isSettled: isUp || (isMostlyUp && verdict.state !== 'failed'),
    isServing: isUp || ready > 0,
    hasRun,
    mayHaveRun: hasRun || (starting.size + unconfirmed.size + unreachable.size > 0 && streak === undefined),
    isFailing: streak !== undefined || isFailing(assessed),
    ready: passing.size,
    streak,
  };
}

type Changes = { readonly apps: readonly AppChange[]; readonly jobs: readonly ConditionalJobChange[] };
type AppOptions = Pick<AppChange, 'isRollback' | 'restarts' | 'restores'>;

/**
 * Builds the change that deploys `service` under `id`. If `service` is null, the change removes the service and keeps
 * its data.
 */
export function changeOf(
  { jobs, state }: ServicesContext,
  id: string,
  service: ServiceSpec | null,
  options: AppOptions = {},
): Changes {
  if (service?.kind === 'job' || !id.startsWith('/')) {
    const change: JobChange =
      service?.kind === 'job'
        ? { type: 'put-job', spec: service.spec, imageDigests: service.imageDigests ?? {} }
        : { type: 'delete-job', jobId: id, stopsRuns: true };
    return { apps: [], jobs: [{ change, basedOn: jobs.jobs.get(id)?.version ?? null }] };
  }
  const basedOn = state.apps.get(id)?.version ?? null;
  const app: AppChange = {
    id,
    spec: service?.spec ?? null,
    basedOn,
    imageDigests: service?.imageDigests ?? {},
    keepsVolumes: true,
    acceptsDataRisk: true,
    ...options,
  };
  return { apps: [app], jobs: [] };
}

/**
 * Deploys a service, or removes it if `service` is null. Aliases that the service declares are first removed
 * from the project's other apps. Routes stay where they are until `handOverRoutes`, unless this change removes their port.
 */
export function deployService(
  context: ServicesContext,
  release: Release,
  id: string,
  service: ServiceSpec | null,
  options?: AppOptions,
): ReleaseFailure | undefined {
  if (service === null && deployedServiceOf(context.state, context.jobs, id) === undefined) return undefined;
  for (const other of service?.kind === 'app' ? Object.keys(release.steps) : []) {
    const donor = other === id ? undefined : deployedServiceOf(context.state, context.jobs, other);
    const spec =
      donor?.kind === 'app' && service?.kind === 'app' ? withoutAliasesOf(service.spec, donor.spec) : undefined;
    if (spec !== undefined) updateInPlace(context, release, [spec]);
  }
  const moves = listRouteMoves(context.state, release);
  const urgent = moves.filter(({ from, losesPort }) => from.id === id && losesPort);
  updateInPlace(context, release, afterMoves(context.state, urgent));
  const interim = service?.kind === 'app' ? { ...service, spec: beforeMoves(service.spec, moves) } : service;
  const result = submit(context, release, changeOf(context, id, interim, options));
  if (result.type === 'refused')
    return { code: 'refused', serviceId: id, reason: `${nameOf(id)} was refused: ${result.message}.` };
  if (context.state.rolloutOf(id)?.state === 'paused') controlRollout(context, release, id, 'resume');
  return undefined;
}

/** Moves each route whose new service is ready, or is deployed while the old service has no backend. */
export function handOverRoutes(context: ServicesContext, release: Release): ReleaseFailure | undefined {
  const [begun, done] = release.state === 'rolling-back' ? ['restoring', 'restored'] : ['applying', 'applied'];
  const isDue = ({ from, to }: RouteMove) => {
    const progress = release.steps[to.id]?.state;
    return progress === done || (progress === begun && backendsOf(context.state, from.id).length === 0);
  };
  const due = listRouteMoves(context.state, release).filter(isDue);
  const result = updateInPlace(context, release, afterMoves(context.state, due));
  return result?.type === 'refused'
    ? { code: 'refused', reason: `A route could not move: ${result.message}.` }
    : undefined;
}

/** Changes the routes, aliases or instance counts of apps in one request. They keep their image digests, so no task restarts. */
function updateInPlace(context: ServicesContext, release: Release, specs: readonly AppSpec[]) {
  const apps = specs.flatMap((spec) => {
    const imageDigests = context.state.apps.get(spec.id)?.imageDigests ?? {};
    return changeOf(context, spec.id, { kind: 'app', spec, imageDigests, needs: {} }, { isRollback: true }).apps;
  });
  return apps.length === 0 ? undefined : submit(context, release, { apps, jobs: [] });
}

export function scaleApp(
  context: ServicesContext,
  release: Release,
  spec: AppSpec,
  { allAgents, instances }: Pick<AppSpec, 'allAgents' | 'instances'>,
): AppChangeResult | undefined {
  return updateInPlace(context, release, [{ ...spec, instances, allAgents }]);
}

export function controlRollout(
  context: ServicesContext,
  { plan }: Release,
  appId: string,
  action: 'pause' | 'promote' | 'resume',
): boolean {
  return handleChangeRequest(context, { type: 'rollout', appId, action }, plan.by).type === 'done';
}

/** Starts or stops the run of a migration. */
export function changeRun(
  context: ServicesContext,
  release: Release,
  change: Extract<JobChange, { readonly type: 'run-job' | 'stop-run' }>,
): AppChangeResult {
  return submit(context, release, {
    apps: [],
    jobs: [{ change, basedOn: context.jobs.jobs.get(change.jobId)?.version ?? null }],
  });
}

function submit(context: ServicesContext, { number, plan, state }: Release, change: Changes): AppChangeResult {
  const message = `${state === 'rolling-back' ? 'rollback of ' : ''}release ${number}`;
  return handleChangeRequest(context, { type: 'apps', ...change, force: true }, { ...plan.by, message });
}

/** Returns `donor` without the aliases of `taker`, or undefined if it has none of them. */
function withoutAliasesOf(taker: AppSpec, donor: AppSpec): AppSpec | undefined {
  const names = taker.scope === donor.scope ? (namedScopeClaimOf(taker)?.names ?? []) : [];
  const aliases = donor.aliases?.filter((alias) => !names.includes(alias));
  if (aliases?.length === donor.aliases?.length) return undefined;
  return { ...donor, aliases: aliases?.length ? aliases : undefined };
}
