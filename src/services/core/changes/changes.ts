/**
 * Handles requests that change the desired state. Each request becomes one deployment atomically: all validation
 * happens before the first record is modified.
 */

import { isRejection } from '../../../base/rejection.js';
import type { App, ChangeAuthorAndMessage, Rollout } from '../../records/apps.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isDeepEqual, withBackupOf } from '../../spec/configuration.js';
import { withAutoscaledCount } from '../../spec/rules/autoscale-rules.js';
import { archiveGroup, trimArchive } from '../apps/archive.js';
import { publishEvent } from '../events/publish.js';
import type { Deployment, Group, GroupBeforeDeployment } from '../model/records.js';
import type { AppChange, AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { type AppChangeOutcome, changeApp, changesPins, predictOutcome } from '../rollouts/change-app.js';
import { beginDeployment, cancelDeployment, planDeploymentSteps } from '../rollouts/deployments.js';
import { ServicePorts } from '../state/service-ports.js';
import { findStorageRefusal } from '../state/storage-usage.js';
import type { ServicesContext } from '../step/context.js';
import { DependencyResolver } from '../validation/dependencies.js';
import { findIdClash } from '../validation/id-clashes.js';
import { validateResidentAppChange } from '../validation/resident-changes.js';
import { findScopeConflict } from '../validation/scope-conflicts.js';
import { checkRoleShare, checkSharedLimits, checkTeamServicePorts } from '../validation/shared-limits.js';
import { findWriterConflict } from '../validation/writer-conflicts.js';
import { warnOfDataRisk, withResultWarnings } from './rollback-warnings.js';

type AppsChange = Extract<ServicesChange, { readonly type: 'apps' }>;

/** Marathon's error message for a locked app. Clients match on this text. */
export const LOCKED_MESSAGE =
  "App is locked by one or more deployments. Override with the option '?force=true'. View details at '/v2/deployments/<DEPLOYMENT_ID>'.";

interface Plan {
  /** Desired spec by app id; null deletes the app. */
  readonly specs: ReadonlyMap<string, AppSpec | null>;
  readonly groups: ReadonlyMap<string, Group | null>;
  readonly depths: ReadonlyMap<string, number>;
  /** A deployment that is already making one of the requested changes. */
  readonly running: Deployment | undefined;
  /** Rollouts by app id, as they were before the conflicting deployments were cancelled. */
  readonly rollouts: ReadonlyMap<string, Rollout | undefined>;
}

/**
 * Applies a change of apps and groups. `cancels` is a deployment to cancel even if the request changes none of its
 * apps.
 */
export function changeApps(
  context: ServicesContext,
  request: AppsChange,
  by: ChangeAuthorAndMessage,
  cancels?: string,
): AppChangeResult {
  // Keep the current instance count of autoscaled apps. The request's count may be stale even if `basedOn` matches,
  // because autoscaling creates no new version.
  const apps = request.apps.map((app) => {
    const current = context.state.apps.get(app.id);
    const isRestored = app.isRollback === true || app.restores !== undefined;
    const spec = app.spec && current && isRestored ? withBackupOf(app.spec, current.spec) : app.spec;
    return { ...app, spec: spec && withAutoscaledCount(spec, current?.isDeleting ? undefined : current?.spec) };
  });
  const answer = tryChange(context, { ...request, apps }, by, cancels);
  if (request.isDryRun !== true && (answer.type === 'locked' || answer.type === 'refused'))
    publishEvent(context, 'group_change_failed', {
      groupId: groupOf(request),
      version: new Date(context.now.unixMs).toISOString(),
      reason: answer.type === 'locked' ? LOCKED_MESSAGE : answer.message,
    });
  return answer;
}

/** Restarts an unlocked app in a new deployment. Nothing needs validation, because its definition stays the same. */
export function beginRestartDeployment(
  context: ServicesContext,
  { imageDigests, rollsBackOnCrashLoop, spec, version }: App,
  by: ChangeAuthorAndMessage,
): void {
  const { id } = spec;
  applyPlan(
    context,
    {
      type: 'apps',
      apps: [{ id, spec, basedOn: version, restarts: true, imageDigests }],
      force: false,
      rollsBackOnCrashLoop,
    },
    by,
    {
      specs: new Map([[id, spec]]),
      groups: new Map(),
      depths: new Map(),
      running: undefined,
      rollouts: new Map([[id, context.state.rolloutOf(id)]]),
    },
  );
}

function tryChange(
  context: ServicesContext,
  request: AppsChange,
  by: ChangeAuthorAndMessage,
  cancels: string | undefined,
): AppChangeResult {
  const { state } = context;
  if (request.apps.some(({ id, basedOn }) => (state.apps.get(id)?.version ?? null) !== basedOn))
    return { type: 'stale' };
  const clash = request.apps.map((app) => clashOf(context, app)).find((why) => why !== undefined);
  if (clash !== undefined) return refuse(409, clash);
  const [refusal] = request.apps.flatMap(
    (app) => validateResidentAppChange(state, app) ?? validatePriority(context, app, by) ?? [],
  );
  if (refusal !== undefined) return refusal;
  const locks = conflictsOf(context, request);
  if (cancels !== undefined) locks.add(cancels);
  const passesLocks = request.force || (request.isDryRun === true && request.ignoresLocks === true);
  if (locks.size > 0 && !passesLocks) return { type: 'locked', deployments: [...locks] };
  // An unchanged app stays in its deployment. If that deployment is cancelled, the app continues in the new one.
  const continuing = ({ id }: AppChange): Deployment | undefined => {
    const lock = state.lockOf(id);
    return lock === undefined || locks.has(lock) ? undefined : state.deployments.get(lock);
  };
  const change = { ...request, apps: request.apps.filter((app) => continuing(app) === undefined) };
  const running = request.apps.map(continuing).find((deployment) => deployment !== undefined);

  const exceeded =
    checkSharedLimits(context, change.apps, request.boundRoles) ??
    checkRoleShare(context, change.apps) ??
    checkTeamServicePorts(context, change.apps);
  if (exceeded !== undefined) return exceeded;
  const storageRefusal = request.isStorageChecked ? undefined : findStorageRefusal(state, { apps: change.apps });
  if (storageRefusal !== undefined) {
    const subject = change.apps.length === 1 ? change.apps[0]?.id : `${change.apps.length} apps`;
    return refuse(409, `cannot deploy ${subject}: ${storageRefusal}`);
  }
  const groups = changedGroups(context, change);
  const idClash = findIdClash(state, change.apps, groups) ?? findScopeConflict(state.apps, change.apps);
  if (idClash !== undefined) return refuse(422, idClash);
  const writerConflict = findWriterConflict(state, change.apps);
  if (writerConflict !== undefined) return refuse(422, writerConflict);
  const routeConflict =
    state.routeOwners.findConflict(change.apps) ??
    state.routeOwners.findDomainConflict(
      change.apps.flatMap(({ spec }) => spec ?? []),
      request.boundRoles,
    );
  if (routeConflict !== undefined) return refuse(409, routeConflict);
  const depths = depthsOf(context, change, groups);
  if (typeof depths === 'string') return refuse(422, depths);
  const specs = allocateServicePorts(context, change);
  if (typeof specs === 'string') return refuse(422, specs);
  if (request.isDryRun === true)
    return { type: 'planned', steps: planDeploymentSteps(predictOutcomes(context, change), depths) };

  const warnings = change.apps.flatMap((app) => warnOfDataRisk(context, app));
  const rollouts = new Map(change.apps.map(({ id }) => [id, state.rolloutOf(id)]));
  for (const id of locks) {
    const deployment = state.deployments.get(id);
    if (deployment !== undefined) cancelDeployment(context, deployment);
  }
  return withResultWarnings(applyPlan(context, change, by, { specs, groups, depths, running, rollouts }), warnings);
}

/** Returns the ids of the deployments that lock an app changed by the request. */
function conflictsOf(context: ServicesContext, { apps }: AppsChange): Set<string> {
  const { state } = context;
  const changed = apps.filter((app) => state.lockOf(app.id) !== undefined && !isUnchanged(context, app));
  return new Set(changed.flatMap(({ id }) => state.lockOf(id) ?? []));
}

function isUnchanged({ state, options }: ServicesContext, { id, imageDigests, spec, restarts }: AppChange): boolean {
  const before = state.apps.get(id);
  if (before === undefined || before.isDeleting) return spec === null;
  if (spec === null || restarts === true || changesPins(before, imageDigests)) return false;
  // A service port that the request does not specify keeps its current number.
  return isDeepEqual(before.spec, options.assignServicePorts(spec, before.spec, new Set(), options.random));
}

function predictOutcomes(context: ServicesContext, { apps }: AppsChange): readonly AppChangeOutcome[] {
  const { state, options } = context;
  // Placeholder version. It only has to differ from every stored configuration.
  const version = 'dry-run';
  return apps
    .filter((app) => !isUnchanged(context, app))
    .map(({ id: appId, spec: requested, restarts = false, restores, imageDigests }) => {
      const appEntry = state.appEntry(appId);
      const withPorts =
        requested && options.assignServicePorts(requested, appEntry?.app.spec, new Set(), options.random);
      const spec = isRejection(withPorts) ? requested : withPorts;
      return predictOutcome(context, appEntry, {
        appId,
        spec,
        restarts,
        restores,
        imageDigests,
        version,
        previous: appEntry?.rollout,
      });
    });
}

/**
 * Returns an error if a new app, or one that changes its role, has an id within another role's project, or if the
 * change would turn an app into a pod or vice versa. The latter would leave a version history that mixes both formats.
 */
function clashOf({ state }: ServicesContext, { id, spec }: AppChange): string | undefined {
  const before = state.apps.get(id);
  const taken = spec === null || before?.spec.role === spec.role ? undefined : state.findOtherOwner(id, spec.role);
  if (taken !== undefined) return taken;
  if (before === undefined || spec === null || (before.spec.pod === undefined) === (spec.pod === undefined))
    return undefined;
  const kind = before.spec.pod === undefined ? 'an app' : 'a pod';
  return `${id} is ${kind}: ${before.isDeleting ? 'wait until its deletion has finished' : 'delete it first'}, or choose another id`;
}

/**
 * Refuses a priority above the role's limit. An app that keeps its role and priority passes, so that an app that
 * predates the limit can still be scaled and updated.
 */
function validatePriority(
  { state }: ServicesContext,
  { id, spec }: AppChange,
  { principal }: ChangeAuthorAndMessage,
): AppChangeResult | undefined {
  const before = state.apps.get(id)?.spec;
  if (spec === null || (before?.role === spec.role && before.priority === spec.priority)) return undefined;
  const cause = state.runLimits.findExceeded({ role: spec.role, priority: spec.priority }, principal);
  return cause === undefined ? undefined : refuse(422, `cannot deploy ${id}: ${cause}`);
}

function refuse(status: 409 | 422, message: string): AppChangeResult {
  return { type: 'refused', status, message };
}

function applyPlan(
  context: ServicesContext,
  change: AppsChange,
  by: ChangeAuthorAndMessage,
  plan: Plan,
): AppChangeResult {
  const { specs, groups, depths, running, rollouts } = plan;
  const version = context.newVersion();
  const id = context.options.uuid();
  const originalGroups = putGroups(context, groups, version);
  const original: Record<string, App | null> = {};
  const outcomes: AppChangeOutcome[] = [];
  for (const { id: appId, imageDigests, keepsVolumes, restarts = false, restores } of change.apps) {
    const before = context.state.apps.get(appId);
    const spec = specs.get(appId) ?? null;
    const previous = rollouts.get(appId);
    const outcome = changeApp(context, {
      appId,
      spec,
      imageDigests,
      keepsVolumes,
      restarts,
      restores,
      rollsBackOnCrashLoop: change.rollsBackOnCrashLoop,
      version,
      by,
      deploymentId: id,
      previous,
    });
    if (outcome === undefined) continue;
    original[appId] = before ?? null;
    outcomes.push(outcome);
  }
  if (groups.size > 0 || change.apps.some(({ spec }) => spec === null)) trimArchive(context);
  // For a repeated request, return the running deployment instead of an empty one, because the client waits on it.
  if (outcomes.length === 0 && running !== undefined)
    return { type: 'deployed', deploymentId: running.id, version: running.version };
  const steps = planDeploymentSteps(outcomes, depths);
  const affectedApps = outcomes.map(({ appId }) => appId);
  publishEvent(context, 'group_change_success', { groupId: groupOf(change), version });
  beginDeployment(context, { id, version, affectedApps, steps, step: 0, original, originalGroups });
  return { type: 'deployed', deploymentId: id, version };
}

/** Returns the deepest group that contains every app and group of the request. */
function groupOf({ apps, groups = [] }: AppsChange): string {
  const [first = '/', ...others] = [...apps, ...groups].map(({ id }) => id.split('/').slice(0, -1));
  if (typeof first === 'string') return first;
  const length = first.findIndex((part, i) => others.some((other) => other[i] !== part));
  return (length === -1 ? first : first.slice(0, length)).join('/') || '/';
}

/* ---------------------------------------------------------------- groups, dependencies, ports */

function changedGroups({ state }: ServicesContext, change: AppsChange): ReadonlyMap<string, Group | null> {
  return new Map(
    (change.groups ?? []).map((group) => {
      const version = state.groups.get(group.id)?.version ?? '';
      return [group.id, 'isGone' in group ? null : { ...group, version }] as const;
    }),
  );
}

/** Applies the group changes and returns the previous settings. */
function putGroups(
  context: ServicesContext,
  groups: ReadonlyMap<string, Group | null>,
  version: string,
): Deployment['originalGroups'] {
  const { state, outbox } = context;
  const replaced: Record<string, GroupBeforeDeployment> = {};
  for (const [id, wanted] of groups) {
    const before = state.groups.get(id);
    const group = wanted && { ...wanted, version, createdAt: before === undefined ? version : before.createdAt };
    if (before !== undefined && isDeepEqual(group, { ...before, version })) continue;
    if (before !== undefined) archiveGroup(context, before, version);
    if (before !== undefined || group !== null) replaced[id] = { before, isDeleted: group === null };
    if (group === null) {
      state.groups.delete(id);
      outbox.remove({ kind: 'group', id });
    } else {
      state.groups.set(id, group);
      outbox.put({ kind: 'group', group });
    }
  }
  return Object.keys(replaced).length > 0 ? replaced : undefined;
}

/** Returns each app's dependency depth, or an error message. */
function depthsOf(
  { state }: ServicesContext,
  { apps }: AppsChange,
  groups: ReadonlyMap<string, Group | null>,
): ReadonlyMap<string, number> | string {
  const changed = new Map(apps.map(({ id, spec }) => [id, spec]));
  const needs = new DependencyResolver({
    spec: (id) => (changed.has(id) ? (changed.get(id) ?? undefined) : state.apps.get(id)?.spec),
    appIds: () => new Set([...state.apps.keys(), ...changed.keys()]),
    group: (id) => (groups.has(id) ? (groups.get(id) ?? undefined) : state.groups.get(id)),
  });
  const depths = new Map<string, number>();
  for (const { id } of apps) {
    const depth = needs.depthOf(id);
    if (typeof depth === 'string') return depth;
    depths.set(id, depth);
  }
  return depths;
}

/**
 * Returns each app's spec with service ports assigned, or an error message. An error or a dry run leaves the port
 * allocations unchanged.
 */
function allocateServicePorts(
  { state, options }: ServicesContext,
  { apps, isDryRun }: AppsChange,
): ReadonlyMap<string, AppSpec | null> | string {
  const specs = new Map<string, AppSpec | null>();
  const { servicePorts } = state;
  // The ports of an app that is being deleted have already been released.
  const owned = apps.flatMap(({ id }) => state.apps.get(id) ?? []).filter(({ isDeleting }) => !isDeleting);
  for (const { spec } of owned) servicePorts.remove(spec);
  // Do not assign a port that a later app in the same request already holds or requests.
  const claimsOf = ({ id, spec }: AppChange) => (spec === null ? [] : [spec, state.apps.get(id)?.spec ?? []].flat());
  const claimed = new ServicePorts();
  for (const claim of apps.flatMap(claimsOf)) claimed.add(claim);
  const isUsed = (port: number) => servicePorts.taken.has(port) || claimed.taken.has(port);
  let problem: string | undefined;
  for (const app of apps) {
    const { id, spec } = app;
    for (const claim of claimsOf(app)) claimed.remove(claim);
    const before = state.apps.get(id);
    // An app keeps its ports even if another app uses them too, because a new number would restart its tasks.
    const own = new ServicePorts();
    if (before?.isDeleting === false) own.add(before.spec);
    const taken = { has: (port: number) => isUsed(port) && !own.taken.has(port) };
    const given = spec && options.assignServicePorts(spec, before?.spec, taken, options.random, options.maxServicePort);
    if (isRejection(given)) {
      problem = given.message;
      break;
    }
    specs.set(id, given);
    withSpec(given, (it) => servicePorts.add(it));
  }
  if (problem === undefined && isDryRun !== true) return specs;
  for (const spec of specs.values()) withSpec(spec, (it) => servicePorts.remove(it));
  for (const { spec } of owned) servicePorts.add(spec);
  return problem ?? specs;
}

function withSpec(spec: AppSpec | null | undefined, run: (spec: AppSpec) => void): void {
  if (spec !== null && spec !== undefined) run(spec);
}
