/** Handles one change request. The response is sent after the change is stored. */

import { assertPresent, unreachable } from '../../../base/assert.js';
import { sh } from '../../../base/text/shell-word.js';
import { adviseToStop } from '../../api/messages/reservation-messages.js';
import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { ChangeAuthorAndMessage } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import type { Reservation } from '../../records/reservations.js';
import { toRollbackSpec } from '../../spec/completion/rollback-spec.js';
import { evacuateAgent } from '../agents/maintenance-drain.js';
import { recordInstanceEvent } from '../events/record-events.js';
import { stopInstance } from '../instances/instances.js';
import { jobIdInChange } from '../protocol/job-change.js';
import type { AppChange, AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { isVolumeMounted } from '../reservations/reservation-users.js';
import { releaseReservation, setAsideChosen } from '../reservations/transitions.js';
import { cancelDeployment } from '../rollouts/deployments.js';
import { beginRollback, forgetFailures, isRolloutHalted, setRollout } from '../rollouts/rollouts.js';
import type { AppEntry } from '../state/app-entry.js';
import { isReservationRetained, presenceOf } from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';
import { changeStorageClass } from '../storage/classes.js';
import { controlFenceTest } from '../storage/fence-test.js';
import { adoptVolume, powerOff } from '../storage/volume-requests.js';
import { describeSilentMember, validateKillAndScale } from '../validation/member-changes.js';
import { findClassChange } from '../validation/resident-changes.js';
import { findAddressClash } from '../validation/scope-conflicts.js';
import { checkRoleShare } from '../validation/shared-limits.js';
import { expectPause } from '../volumes/backups.js';
import { dismissVolume } from '../volumes/dismissals.js';
import { createReservation, deleteOrphan, finishImport, growVolume, markRestore } from '../volumes/volume-requests.js';
import { changeApps } from './changes.js';
import { buildAppRevertChanges, buildGroupRevertChanges } from './revert.js';
import { warnOfDataRisk, withResultWarnings } from './rollback-warnings.js';
import { addDueSecretUpdate } from './secret-updates.js';

export function handleChangeRequest(
  context: ServicesContext,
  change: Exclude<ServicesChange, { readonly type: 'project' }>,
  by: ChangeAuthorAndMessage,
): AppChangeResult {
  switch (change.type) {
    case 'apps': {
      const message = findAddressClash(context.state.scopes, change);
      if (message !== undefined) return { type: 'refused', status: 422, message };
      return change.jobs === undefined ? changeApps(context, change, by) : changeAppsAndJobs(context, change, by);
    }
    case 'kill':
      return killInstances(context, change, by);
    case 'cancel':
      return cancel(context, change, by);
    case 'delete-orphan':
      return deleteOrphan(context, change);
    case 'create-reservation':
      return createReservation(context, change);
    case 'finish-import':
      return finishImport(context, change);
    case 'mark-restore':
      return markRestore(context, change);
    case 'dismiss-volume':
      return dismissVolume(context, change);
    case 'grow-volume':
      return growVolume(context, change);
    case 'storage-class':
      return changeStorageClass(context, change, by.principal);
    case 'storage-test':
      return controlFenceTest(context, change, by.principal);
    case 'power-off':
      return powerOff(context, change);
    case 'adopt-volume':
      return adoptVolume(context, change);
    case 'expect-pause':
      expectPause(context, change.appId, change.maxPauseMs);
      return { type: 'done' };
    case 'evacuate':
      return evacuateAgent(context, change.agentId, change.action);
    case 'reset-delay':
      return resetDelay(context, change.appId);
    case 'rollout':
      return controlRollout(context, change, by);
    default:
      return unreachable(change);
  }
}

/**
 * Changes apps and jobs atomically. The jobs are checked first and changed last, so that a refusal of either part
 * leaves everything unchanged.
 */
function changeAppsAndJobs(
  context: ServicesContext,
  request: Extract<ServicesChange, { readonly type: 'apps' }>,
  by: ChangeAuthorAndMessage,
): AppChangeResult {
  const { apps, boundRoles, isDryRun, jobs = [] } = request;
  if (jobs.length === 0) return apps.length === 0 ? { type: 'planned', steps: [] } : changeApps(context, request, by);
  const scheduler = assertPresent(context.options.jobs, 'a core that receives changes of jobs schedules jobs');
  const versionOf = (id: string) => scheduler.view.findJob(id)?.version ?? null;
  if (jobs.some(({ basedOn, change }) => versionOf(jobIdInChange(change)) !== basedOn)) return { type: 'stale' };
  const changes = jobs.map(({ change }) => ({ ...change, account: by.principal, boundRoles }));
  const refusal = checkRoleShare(context, apps, changes) ?? scheduler.checkAll(changes, context.jobsHost);
  if (refusal?.type === 'refused') return refusal;
  if (apps.length === 0 && isDryRun === true) return { type: 'planned', steps: [] };
  const result = apps.length === 0 ? ({ type: 'done' } as const) : changeApps(context, request, by);
  if (result.type !== 'deployed' && result.type !== 'done') return result;
  const results = scheduler.applyAll(changes, context.jobsHost);
  // A failure here does not break atomicity: an operation on an existing job or run is the only change in its request,
  // and has no effect if it fails.
  return results.find((one) => one.type === 'refused' || one.type === 'unknown') ?? { ...result, jobs: results };
}

function killInstances(
  context: ServicesContext,
  change: Extract<ServicesChange, { readonly type: 'kill' }>,
  by: ChangeAuthorAndMessage,
): AppChangeResult {
  const { state } = context;
  const instances: Instance[] = [];
  const wiped: Reservation[] = [];
  for (const id of new Set(change.instances)) {
    const instance = state.instance(id);
    const reservation = change.wipe ? state.reservations.get(id) : undefined;
    if (instance === undefined && reservation === undefined) return { type: 'unknown', what: id };
    if (instance !== undefined) instances.push(instance);
    if (reservation !== undefined) wiped.push(reservation);
  }
  const mounted = wiped.find((one) => presenceOf(one) === 'created' && isVolumeMounted(context, one));
  if (mounted !== undefined) {
    const message = `cannot delete ${mounted.appId.slice(1)}: a task uses it. ${adviseToStop(mounted)}`;
    return { type: 'refused', status: 409, message };
  }
  const silent = wiped.map((one) => describeSilentMember(state, one)).find(Boolean);
  if (silent !== undefined) return { type: 'refused', status: 409, message: `cannot delete the volumes: ${silent}` };
  let answer: AppChangeResult = { type: 'done' };
  if (change.scale) {
    const error = validateKillAndScale(state, instances);
    if (error !== undefined) return { type: 'refused', status: 422, message: error };
    const unscalable = instances.find(({ appId }) => state.slotsByApp.has(appId))?.appId;
    if (unscalable !== undefined) {
      const message = `cannot kill and scale ${unscalable}: it runs one instance on each agent. Exclude the agent with a constraint, or kill without "scale"`;
      return { type: 'refused', status: 422, message };
    }
    const autoscaled = instances.find(({ appId }) => state.apps.get(appId)?.spec.autoscale)?.appId;
    if (autoscaled !== undefined) {
      const message = `cannot kill and scale ${autoscaled}: it autoscales. Lower its maximum, or kill without "scale"`;
      return { type: 'refused', status: 422, message };
    }
    answer = changeApps(context, { type: 'apps', apps: scaleDownChanges(context, instances), force: change.force }, by);
    if (answer.type !== 'deployed') return answer;
    // The caller has chosen which data leaves the service.
    for (const one of instances.flatMap(({ id, phase }) => (phase !== 'stopping' && state.reservations.get(id)) || []))
      setAsideChosen(context, one);
  }
  const cause = `${by.principal ?? 'a client'} requested a ${change.wipe ? 'wipe' : 'kill'}`;
  for (const instance of instances) recordInstanceEvent(context, instance, 'stopped', cause);
  for (const reservation of wiped) releaseReservation(context, reservation);
  for (const { id, appId } of instances) {
    const [appEntry, instance] = [state.appEntry(appId), state.instance(id)];
    if (appEntry !== undefined && instance !== undefined) stopInstance(context, appEntry, instance, 'forced');
  }
  return answer;
}

function scaleDownChanges({ state }: ServicesContext, instances: readonly Instance[]): readonly AppChange[] {
  const fewer = new Map<string, number>();
  for (const { appId, phase } of instances) if (phase !== 'stopping') fewer.set(appId, (fewer.get(appId) ?? 0) + 1);
  return [...fewer].flatMap(([id, count]) => {
    const app = state.apps.get(id);
    if (app === undefined) return [];
    const spec = { ...app.spec, instances: Math.max(0, app.spec.instances - count) };
    return [{ id, spec, basedOn: app.version }];
  });
}

function cancel(
  context: ServicesContext,
  { boundRoles, deploymentId, force }: Extract<ServicesChange, { readonly type: 'cancel' }>,
  by: ChangeAuthorAndMessage,
): AppChangeResult {
  const { state } = context;
  const deployment = state.deployments.get(deploymentId);
  if (deployment === undefined) return { type: 'unknown', what: deploymentId };
  if (force) {
    cancelDeployment(context, deployment);
    return { type: 'done' };
  }
  const apps = buildAppRevertChanges(state, deployment);
  // Rolling back would delete a new app whose first instances may already have written data.
  const withData = apps.find(({ id, spec }) => spec === null && state.reservations.of(id).some(isReservationRetained));
  if (withData !== undefined) {
    const message = `rolling back would delete ${withData.id} with the data in its persistent volumes: delete the app, or cancel the deployment with force=true`;
    return { type: 'refused', status: 409, message };
  }
  const groups = buildGroupRevertChanges(state, deployment);
  return changeApps(context, { type: 'apps', apps, groups, force: true, boundRoles }, by, deploymentId);
}

function resetDelay(context: ServicesContext, appId: string): AppChangeResult {
  const appEntry = context.state.appEntry(appId);
  if (appEntry === undefined) return { type: 'unknown', what: appId };
  appEntry.launchBackoff.reset();
  appEntry.revision++;
  context.changed.add(appId);
  return { type: 'done' };
}

const ABORTED = { code: 'cancelled', reason: 'aborted' } as const;

type RolloutChange = Extract<ServicesChange, { readonly type: 'rollout' }>;

function controlRollout(context: ServicesContext, change: RolloutChange, by: ChangeAuthorAndMessage): AppChangeResult {
  const { action, appId } = change;
  const appEntry = context.state.appEntry(appId);
  if (appEntry === undefined) return { type: 'unknown', what: appId };
  const { rollout } = appEntry;
  const state = rollout?.state;
  const refusal = { type: 'refused', status: 409, message: `${appId} has no rollout to ${action}` } as const;
  if (rollout === undefined) return refusal;
  // A script may answer a failed deployment with an abort, which the scheduler has then anticipated.
  if (action === 'abort' && rollout.failure?.isDefaultRollback === true && !isRolloutHalted(rollout))
    return { type: 'done' };
  if (isRolloutHalted(rollout) && (action === 'resume' || action === 'abort'))
    return redeploy(context, appEntry, change, by);
  const progressAt = context.now.unixMs;
  if (action === 'promote' && state === 'awaiting')
    setRollout(context, appEntry, { ...rollout, state: 'rolling', isPromoted: true, progressAt });
  else if (action === 'pause' && (state === 'rolling' || state === 'awaiting'))
    setRollout(context, appEntry, { ...rollout, state: 'paused', pausedFrom: state });
  else if (action === 'resume' && state === 'paused') {
    const { pausedFrom = 'rolling', reason, failure: _, ...rest } = rollout;
    forgetFailures(appEntry);
    setRollout(context, appEntry, { ...rest, state: pausedFrom, progressAt });
    // A secret that was corrected since the failure may have caused it.
    if (reason !== undefined) addDueSecretUpdate(context, appEntry, rollout.deploymentId);
  } else if (action !== 'abort' || !['rolling', 'awaiting', 'paused'].includes(rollout.state)) return refusal;
  else {
    const old = appEntry.appOf(rollout.from ?? '');
    const reclassed = old && findClassChange(context.state, old.spec, appEntry.app.spec);
    if (reclassed !== undefined)
      return { type: 'refused', status: 409, message: `cannot abort ${appId}: ${reclassed}` };
    const warnings = warnOfDataRisk(context, { id: appId, spec: old?.spec ?? null, restores: rollout.from });
    if (!beginRollback(context, appEntry, rollout, ABORTED, by)) return refuseAbort(appId);
    return withResultWarnings({ type: 'done' }, warnings);
  }
  return { type: 'done' };
}

/** Starts a new deployment to resume or roll back a halted rollout, whose own deployment no longer exists. */
function redeploy(
  context: ServicesContext,
  { app, older }: AppEntry,
  { action, boundRoles }: RolloutChange,
  by: ChangeAuthorAndMessage,
): AppChangeResult {
  const { id } = app.spec;
  const target = action === 'resume' ? app : findLastHealthyVersion([app, ...older]);
  if (target === undefined || (action === 'abort' && target === app)) return refuseAbort(id);
  const change = {
    id,
    spec: toRollbackSpec(target.spec, app.spec),
    basedOn: app.version,
    restores: target.lastConfigChangeAt,
  };
  return changeApps(context, { type: 'apps', apps: [change], force: false, boundRoles }, by);
}

function refuseAbort(appId: string): AppChangeResult {
  const message = `cannot abort the rollout of ${appId}: no healthy version to roll back to. Scale the app, deploy another version or delete it. See: ${sh`mesoctl app history ${appId.slice(1)}`}`;
  return { type: 'refused', status: 409, message };
}
