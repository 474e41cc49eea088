/** `POST actions` and the DELETE routes. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ActionRequest, ChangeResponse } from '../../api/changes.js';
import { invalidFieldsError } from '../../api/invalid-fields.js';
import { rollbackTargetOf } from '../../core/model/releases.js';
import type { JobChange } from '../../core/protocol/job-protocol.js';
import type { ServicesChange } from '../../core/protocol/protocol.js';
import { readAppOrPod } from '../../formats/marathon/read-pod.js';
import { amountOf, DURATION } from '../../formats/native/units.js';
import { nameOf, requireVersion } from '../../plan/planner.js';
import { previousReleaseOf } from '../../records/app-versions.js';
import type { App } from '../../records/apps.js';
import { isRunFinished, leaseSecondsOf } from '../../records/jobs.js';
import { jobIdOfName } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { toRollbackSpec } from '../../spec/completion/rollback-spec.js';
import { buildInstanceCountRequest, type InstanceCount, instanceCountOf } from '../../spec/rules/instance-count.js';
import { isSpecErrors } from '../../spec/spec-errors.js';
import type { ApiRequest } from '../api-request.js';
import { readsAllOutput } from '../extension/jobs.js';
import { collectVolumes, findVolume } from '../extension/volumes.js';
import type { Reply } from '../reply.js';
import { planStateOf, resolveLocks } from './apply.js';
import { describeRollback } from './apply-project.js';
import { notFound } from './errors.js';
import { requireRollbackImages } from './pin-images.js';
import { describeNewRun } from './runs.js';
import { prepareTimeLimit } from './set-run.js';
import { jobsChange, outcomeOfApp, requireApp, requireJob, requireProject, type Submission, submit } from './submit.js';

type Action<Kind> = Extract<ActionRequest, { readonly kind: Kind }>;

export function performAction(request: ApiRequest, action: ActionRequest): Promise<Reply> {
  // A renewal is safe to repeat. Its receipt would cost a write to the store, and displace those of real changes.
  if (action.action === 'renew') request.onAccepted = undefined;
  return submit(request, () => {
    if (action.kind === 'app') return prepareAppAction(request, action);
    if (action.kind === 'project') return prepareProjectAction(request, action);
    return action.kind === 'job' ? prepareJobAction(request, action) : prepareRunAction(request, action);
  });
}

async function prepareProjectAction(request: ApiRequest, action: Action<'project'>): Promise<Submission> {
  const base = {
    ...changeOfProject(request, action.name, action.if_version),
    force: 'force' in action && action.force === true,
  };
  const isDryRun = action.action === 'rollback' && action.dry_run === true;
  if (action.action === 'rollback') {
    const target = rollbackTargetOf(requireProject(request, action.name), action.release);
    await requireRollbackImages(request, Object.values(target?.plan.spec.services ?? {}));
  }
  return {
    change:
      action.action === 'rollback'
        ? {
            ...base,
            action: 'rollback',
            release: action.release,
            acceptsDataRisk: action.accept_data_risk === true,
            keepsSecrets: action.keep_secrets,
            isDryRun,
          }
        : { ...base, action: action.action, acceptsLosses: 'accept_data_risk' in action && action.accept_data_risk },
    respond: (result): ChangeResponse => ({
      kind: 'project',
      name: action.name,
      ...(result.type === 'release' && { release: result.release.number, new: result.isNew }),
      ...(result.type === 'release' && isDryRun && { plan: describeRollback(request, result.release, result.isNew) }),
    }),
  };
}

function changeOfProject(request: ApiRequest, name: string, ifVersion: string | undefined) {
  const [{ number }] = requireProject(request, name);
  requireVersion('project', name, String(number), ifVersion);
  return { type: 'project', name, basedOn: number } as const;
}

async function prepareAppAction(request: ApiRequest, action: Action<'app'>): Promise<Submission> {
  const app = requireApp(request, action.name);
  const { id } = app.spec;
  // Refuse actions on an app that is being deleted, because any change of its definition would recreate it.
  if (app.isDeleting) throw new MesoError('NOT_FOUND', `${nameOf(id)} is being deleted`);
  requireVersion('app', id, app.version, action.if_version);
  return {
    change: await appChangeOf(request, app, action),
    respond(result, warnings): ChangeResponse {
      // Read the version from the stored app, because an abort creates a new version without a new deployment.
      const current = request.services.view.apps.get(id) ?? app;
      return {
        kind: 'app',
        name: nameOf(id),
        ...outcomeOfApp(request, id, current.version, result),
        ...(warnings.length > 0 && { warnings: warnings.map((message) => ({ message })) }),
      };
    },
  };
}

async function appChangeOf(request: ApiRequest, app: App, action: Action<'app'>): Promise<ServicesChange> {
  const { id } = app.spec;
  const versions = request.services.view.versionsOf(id).filter(({ spec }) => request.permissions.maySee(spec));
  const changeTo = (spec: AppSpec, more: object = {}): ServicesChange => {
    const apps = [{ id, spec, basedOn: app.version, ...more }];
    const isForced = 'force' in action && action.force === true;
    return { type: 'apps', ...resolveLocks(request, apps, isForced) };
  };
  switch (action.action) {
    case 'scale':
      // Scaling to or from zero preserves the app's autoscaling range.
      return changeTo(scaled(request, app, action.instances, action.instances !== 0 && app.spec.instances > 0));
    case 'stop':
      return changeTo(scaled(request, app, 0));
    case 'start': {
      const counts = versions.map(({ spec }) => instanceCountOf(spec));
      return changeTo(scaled(request, app, counts.find((count) => count !== 0) ?? 1));
    }
    case 'restart':
      return { ...changeTo(app.spec, { restarts: true }), acceptsLosses: action.accept_data_risk };
    case 'rollback': {
      const { imageDigests = {}, spec } = rollbackTarget(app, versions, action.version);
      await requireRollbackImages(request, [{ imageDigests, spec }]);
      return changeTo(toRollbackSpec(spec, app.spec), {
        isRollback: true,
        imageDigests,
        acceptsDataRisk: action.accept_data_risk,
      });
    }
    default:
      return { type: 'rollout', appId: id, action: action.action };
  }
}

function scaled(request: ApiRequest, { spec: existing }: App, count: InstanceCount, isFixed = false): AppSpec {
  const { id } = existing;
  const state = planStateOf(request);
  const options = { id, existing, isPartial: true, defaults: state.defaults, enforceRole: state.enforcesRole(id) };
  const json = { ...buildInstanceCountRequest(count, existing), ...(isFixed && { autoscale: null }) };
  const spec = readAppOrPod(json, options);
  if (isSpecErrors(spec)) throw invalidFieldsError(spec.errors.map(({ why }) => ({ at: ['instances'], why })));
  return spec;
}

function rollbackTarget({ spec }: App, versions: readonly App[], wanted: string | undefined): App {
  const target =
    wanted === undefined ? previousReleaseOf(versions) : versions.find(({ version }) => version === wanted);
  if (target !== undefined) return target;
  const name = nameOf(spec.id);
  const withoutName =
    versions.length > 1 ? 'other version that was healthy. To restore a version anyway, name it.' : 'older version';
  throw new MesoError('NOT_FOUND', `${name} has no ${wanted === undefined ? withoutName : `version ${wanted}`}`, {
    suggestions: [sh`mesoctl app history ${name}`],
  });
}

function prepareJobAction(request: ApiRequest, { action, if_version, name }: Action<'job'>): Submission {
  const { permissions, services } = request;
  const { leaseSeconds = 0, spec, version } = requireJob(request, name);
  const jobId = spec.id;
  requireVersion('job', jobId, version, if_version);
  if (action === 'renew')
    return {
      change: jobsChange(request, [{ type: 'renew-job', jobId }]),
      respond: (): ChangeResponse => ({ kind: 'job', name: jobId, version, lease_seconds: leaseSeconds }),
    };
  const changes: readonly JobChange[] =
    action === 'stop'
      ? services.jobs
          .runsOf(jobId)
          .filter((run) => !isRunFinished(run) && permissions.maySee(run.spec.run))
          .map(({ id }) => ({ type: 'stop-run', jobId, runId: id }))
      : [{ type: 'switch-job', jobId, isEnabled: action === 'resume' }];
  return {
    change: jobsChange(request, changes),
    respond: (): ChangeResponse => ({ kind: 'job', name: jobId, version: services.jobs.findJob(jobId)?.version }),
  };
}

function prepareRunAction(request: ApiRequest, action: Action<'run'>): Submission | Promise<Submission> {
  const { permissions, services } = request;
  const run = services.jobs.findRun(jobIdOfName(action.name));
  const job = run && services.jobs.findJob(run.jobId);
  if (run === undefined || job === undefined || ![run, job].every(({ spec }) => permissions.maySee(spec.run)))
    throw notFound('run', action.name);
  const { id: runId, jobId } = run;
  const lease_seconds = action.action === 'renew' ? (leaseSecondsOf(run) ?? 0) : undefined;
  const submission = (change: JobChange): Submission => ({
    change: jobsChange(request, [change]),
    respond: (): ChangeResponse => ({ kind: 'run', name: runId, job: jobId, lease_seconds }),
  });
  if (action.action === 'stop') return submission({ type: 'stop-run', jobId, runId, indexes: action.indexes });
  if (action.action === 'renew') return submission({ type: 'renew-run', jobId, runId });
  const base = { type: 'change-run', jobId, runId, isAdmin: permissions.isAdmin } as const;
  if (action.action === 'set') {
    const { max_running: maxActive, timeout } = action;
    if ((maxActive === undefined) === (timeout === undefined))
      throw invalidFieldsError([{ at: ['timeout'], why: 'specify either "timeout" or "max_running"' }]);
    if (maxActive !== undefined) return submission({ ...base, action: 'throttle', maxActive });
    return prepareTimeLimit(request, { ...base, action: 'set', timeoutSeconds: amountOf(DURATION, timeout) ?? 0 });
  }
  if (action.action !== 'retry') return submission({ ...base, action: action.action });
  const { attached, attached_ranks: attachedRanks } = action;
  const { spec } = run.given?.hasDefinition ? run : job;
  const isAttached = readsAllOutput({ attached, attachedRanks }, { ...spec.run, ...run.given?.settings });
  return { change: jobsChange(request, [{ type: 'retry-run', jobId, runId, isAttached }]), respond: describeNewRun };
}

export function deleteProject(
  request: ApiRequest,
  name: string,
  ifVersion: string | undefined,
  deletesVolumes: boolean,
): Promise<Reply> {
  return submit(request, () => ({
    change: { ...changeOfProject(request, name, ifVersion), action: 'delete', force: true, deletesVolumes },
    respond: (): ChangeResponse => ({ kind: 'project', name }),
  }));
}

export function deleteApp(request: ApiRequest, name: string, ifVersion: string | undefined): Promise<Reply> {
  return submit(request, () => {
    const { spec, version } = requireApp(request, name);
    requireVersion('app', spec.id, version, ifVersion);
    return {
      change: {
        type: 'apps',
        apps: [{ id: spec.id, spec: null, basedOn: version }],
        force: true,
        isForceImplied: true,
      },
      respond: (result): ChangeResponse => ({
        kind: 'app',
        name: nameOf(spec.id),
        deployment: result.type === 'deployed' ? result.deploymentId : undefined,
      }),
    };
  });
}

export function deleteJob(request: ApiRequest, name: string, ifVersion: string | undefined): Promise<Reply> {
  return submit(request, () => {
    const { spec, version } = requireJob(request, name);
    requireVersion('job', spec.id, version, ifVersion);
    return {
      change: jobsChange(request, [{ type: 'delete-job', jobId: spec.id, stopsRuns: true }]),
      respond: (): ChangeResponse => ({ kind: 'job', name: spec.id }),
    };
  });
}

/**
 * Deletes a volume. An instance's volumes are deleted together, so `isWholeInstance` must be set if it has others. Only
 * an orphaned volume of a known reservation (`isPartial`) is deleted alone.
 */
export function deleteVolume(request: ApiRequest, id: string, isWholeInstance: boolean): Promise<Reply> {
  return submit(request, async () => {
    const volumes = await collectVolumes(request);
    const volume = findVolume(request, volumes, id);
    if (volume === undefined) throw notFound('volume', id);
    const { agentId, appId, instanceId, isPartial, state } = volume;
    const phase = request.services.view.instancesOf(appId).get(instanceId)?.phase ?? 'waiting';
    if (state !== 'orphaned' && phase !== 'waiting' && state !== 'lost')
      throw new MesoError('REFUSED', `cannot delete volume ${id}: a task uses it`, {
        suggestions: [sh`mesoctl app scale ${nameOf(appId)} 0`],
      });
    const others = volumes.filter(
      (one) => one !== volume && one.instanceId === instanceId && one.agentId === agentId && one.isPartial !== true,
    );
    if (isPartial !== true && others.length > 0 && !isWholeInstance)
      throw new MesoError(
        'REFUSED',
        `cannot delete volume ${id} alone: its instance also has ${others.map(({ name }) => name).join(', ')}`,
        { suggestions: ['add ?whole_instance=true to delete all of them'] },
      );
    return {
      change:
        state === 'orphaned'
          ? { type: 'delete-orphan', instanceId, agentId, volumeIds: isPartial === true ? [id] : undefined }
          : { type: 'kill', instances: [instanceId], scale: false, wipe: true, force: false },
      respond: (): ChangeResponse => ({ kind: 'volume', name: id }),
    };
  });
}
