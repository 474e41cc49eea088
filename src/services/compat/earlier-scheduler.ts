/**
 * The native client for the schedulers of 0.2.0, which have no `/mesoctl/v2`. It plans in the client and uses the routes of
 * Marathon and `/mesoctl/v1`, which later schedulers also have. `apply` is atomic only for its apps: it checks every object
 * first, and then stores one job after another.
 */
import { MesoError } from '../../base/error.js';
import { pause } from '../../base/system/pause.js';
import type {
  ActionRequest,
  ApplyRequest,
  ApplyResponse,
  ChangeResponse,
  PlanRequest,
  PlanResponse,
  RunRequest,
} from '../api/changes.js';
import type {
  SchedulerConnection,
  SchedulerConnectionOptions,
  SchedulerRequest,
} from '../api/connection/scheduler-connection.js';
import type { AppReadRequest, DeleteRequest, NativeClient, ReadRequest } from '../api/native-client.js';
import type { AppReport, JobReport } from '../api/reports.js';
import type { AppResource, InfoResource, JobResource } from '../api/resources.js';
import { lockedError } from '../api/services-error.js';
import { judgeChange } from '../diagnosis/app-verdict.js';
import { jobImageOptionsOf, toAppRequest, toJobRequest } from '../formats/write-files.js';
import { describeObject, describePlannedObject, describeWarnings } from '../plan/describe-plan.js';
import type { PlannedApp, PlannedJob, PlannedObject } from '../plan/plan-state.js';
import { nameOf, type Plan, Planner } from '../plan/planner.js';
import { readDocument } from '../plan/read-documents.js';
import { requireUsableSecrets, secretNamesOf } from '../plan/require-secrets.js';
import { toAppResource, toJobResource } from '../plan/to-resource.js';
import type { Job, Run } from '../records/jobs.js';
import { jobIdFromRunId } from '../records/run-id.js';
import type { Verdict } from '../records/verdict.js';
import type { AccountDefaults } from '../spec/account-defaults.js';
import { absoluteId, jobIdOfName, segmentsOf } from '../spec/app-id.js';
import type { AppSpec } from '../spec/app-spec.js';
import { definedImageOptionKeys } from '../spec/images/image-options.js';
import { ROOT_USER } from '../spec/images/image-semantics.js';
import type { JobSpec } from '../spec/job-spec.js';
import { newFeaturesOfApp, newFeaturesOfJob } from '../spec/rules/definition-features.js';
import { buildInstanceCountRequest } from '../spec/rules/instance-count.js';

/** The read methods of `ServicesClient` that this client uses. Their app and job reports include verdicts. */
interface Reports {
  app(id: string, signal: AbortSignal): Promise<AppReport | undefined>;
  job(id: string, signal: AbortSignal): Promise<JobReport | undefined>;
  jobs(signal: AbortSignal): Promise<readonly JobReport[]>;
  groups(signal: AbortSignal): Promise<readonly { readonly id: string; readonly enforceRole: boolean }[]>;
  accountDefaults(signal: AbortSignal): Promise<AccountDefaults>;
}

interface Deployed {
  readonly deploymentId?: string;
  readonly version?: string;
}

const POLL_MS = 250;

export class EarlierScheduler implements NativeClient {
  constructor(
    private readonly connection: SchedulerConnection,
    private readonly reports: Reports,
    private readonly listSecrets: SchedulerConnectionOptions['listSecrets'],
  ) {}

  readonly info = async (): Promise<InfoResource> => ({ release: '0.2.0', features: [] });
  readonly projects = () => Promise.reject(this.#unsupported('the request reads a project'));
  readonly project = this.projects;
  readonly releases = this.projects;
  readonly release = this.projects;

  async app({ name, version, waitMs }: AppReadRequest, signal: AbortSignal): Promise<AppResource | undefined> {
    const read = async () => {
      const app = await this.reports.app(absoluteId(name), signal);
      return app && version !== undefined ? { ...app, verdict: judgeChange(app, version) } : app;
    };
    const report = await poll(read, waitMs, signal);
    return report && toAppResource(report);
  }

  async job({ name, waitMs }: ReadRequest, signal: AbortSignal): Promise<JobResource | undefined> {
    const report = await poll(() => this.reports.job(jobIdOfName(name), signal), waitMs, signal);
    return report && toJobResource(report);
  }

  async plan(request: PlanRequest, signal: AbortSignal): Promise<PlanResponse> {
    const { objects, warnings } = await this.#plan(request, signal);
    await this.#check(objects, request.force === true, signal);
    return { changes: objects.map(describePlannedObject), warnings: describeWarnings(warnings, []) };
  }

  async apply(request: ApplyRequest, signal: AbortSignal): Promise<ApplyResponse> {
    const { objects, warnings } = await this.#plan(request, signal);
    const [force, isConditional] = [request.force === true, request.if_version !== undefined];
    const { apps, jobs } = changedOf(objects);
    if (jobs.length + Math.min(apps.length, 1) > 1) await this.#check(objects, force, signal);
    const versions = new Map<string, string>();
    for (const job of jobs) versions.set(job.spec.id, (await this.#putJob(job, isConditional, signal)).version);
    const deployed = apps.length === 0 ? {} : await this.#putApps(apps, force, isConditional, signal);
    const changes = objects.map((one) => {
      const isSent = one.kind === 'app' && one.change !== 'none';
      const running = one.kind === 'app' ? one.before?.deployments.at(-1) : undefined;
      const version = (isSent ? deployed.version : versions.get(one.spec.id)) ?? one.before?.version ?? '';
      return { ...describeObject(one), version, deployment: isSent ? deployed.deploymentId : running };
    });
    return { changes, warnings: describeWarnings(warnings, []) };
  }

  async act(request: ActionRequest, signal: AbortSignal): Promise<ChangeResponse> {
    if (request.kind === 'app') return this.#actOnApp(request, signal);
    if (request.kind === 'project') throw this.#unsupported('the request changes a project');
    if (request.action === 'renew') throw this.#unsupported('the work is interactive or has a lease');
    const { action, kind, name } = request;
    if (kind === 'job') {
      if (action === 'stop') throw this.#unsupported('the request uses the action stop for a whole job');
      const path = `${jobPath(name)}/${action === 'pause' ? 'suspend' : action}`;
      const { spec, version } = await this.#request<Job>({ path, json: {} }, signal);
      return { kind, name: spec.id, version };
    }
    const job = jobIdFromRunId(name);
    const run = `/runs/${encodeURIComponent(name)}`;
    if (request.action === 'retry') return this.#startRun(`${jobPath(job)}${run}/retry`, request, signal);
    if (request.action !== 'stop') throw this.#unsupported('the request changes an active run');
    if (request.indexes !== undefined) throw this.#unsupported('the request stops single indexes');
    await this.#request({ path: `${jobPath(job, '/v1')}${run}/actions/stop`, json: {} }, signal);
    return { kind, name, job };
  }

  async delete({ kind, name }: DeleteRequest, signal: AbortSignal): Promise<ChangeResponse> {
    if (kind === 'project') throw this.#unsupported('the request deletes a project');
    const path = kind === 'app' ? `${appPath(name)}?force=true` : `${jobPath(name, '/v1')}?stopCurrentJobRuns=true`;
    const request = { path, method: 'DELETE' } as const;
    return { kind, name: nameOf(name), deployment: (await this.#request<Deployed>(request, signal)).deploymentId };
  }

  async submitRun(request: RunRequest, signal: AbortSignal): Promise<ChangeResponse> {
    if (request.interactive !== undefined) throw this.#unsupported('the run is interactive');
    if (request.lease !== undefined) throw this.#unsupported('the run has a lease');
    if (request.requeue) throw this.#unsupported('the run uses requeue');
    if (request.keep_job === true) throw this.#unsupported("the run overrides its job's definition");
    if (request.document && !(request.document.name ?? request.document.id))
      throw this.#unsupported('the run has no name');
    const { after: conditions, args, attached, attached_ranks, document, env, if_version, job, ...batch } = request;
    const after = conditions?.map(({ job, on, run }) => ({ jobId: jobIdOfName(job), runId: run, on }));
    const [used] = Object.entries({ after, ...batch }).find(([, value]) => value) ?? [];
    if (used !== undefined && (await this.#features(signal)) === undefined)
      throw this.#unsupported(`the run uses ${used}`);
    const stored = document && (await this.apply({ documents: [document], if_version }, signal));
    const path = `${jobPath(job ?? stored?.changes[0]?.name ?? '')}/runs`;
    const started = await this.#startRun(path, { after, args, attached, attached_ranks, env, ...batch }, signal);
    const ofJob = stored?.changes[0]?.warnings.map((message) => ({ path: ['document'], message })) ?? [];
    return { ...started, warnings: [...(stored?.warnings ?? []), ...ofJob] };
  }

  async #plan(request: PlanRequest, signal: AbortSignal): Promise<Plan> {
    const { allow_missing_secrets, documents, if_version, pending_secrets } = request;
    if (request.lease !== undefined) throw this.#unsupported('the request has a lease');
    if (request.pull === true) throw this.#unsupported('the request uses --pull');
    const { reports } = this;
    const definitions = documents.flatMap((document) => readDocument(document, []).definitions);
    const apps = new Map<string, AppReport | undefined>();
    // List all jobs to find parent jobs. The list omits file contents, so the submitted jobs are fetched below.
    const listed = definitions.some(({ kind }) => kind === 'job') ? await reports.jobs(signal) : [];
    const jobs = new Map<string, Job | undefined>(listed.map((job) => [job.spec.id, job]));
    for (const { id, kind } of definitions)
      if (kind === 'app') apps.set(id, await reports.app(id, signal));
      else if (jobs.has(id)) jobs.set(id, await reports.job(id, signal));
    const groups = apps.size === 0 ? [] : await reports.groups(signal);
    const planner = new Planner({
      app: (id) => apps.get(id),
      job: (id) => jobs.get(id),
      enforcesRole: (app) => groups.some(({ enforceRole, id }) => enforceRole && id === `/${segmentsOf(app)[0]}`),
      defaults: await reports.accountDefaults(signal),
      nowMs: Date.now(),
    });
    for (const [i, document] of documents.entries()) planner.add(document, ['documents', i]);
    const plan = planner.finish(if_version);
    const features = await this.#features(signal);
    for (const { kind, spec } of plan.objects) {
      const setting = findUnsupportedSetting(spec, features);
      if (setting !== undefined) throw this.#unsupported(`${kind} ${nameOf(spec.id)} uses ${setting}`);
    }
    const names = allow_missing_secrets === true ? [] : secretNamesOf(plan.objects);
    if (names.length > 0 && this.listSecrets !== undefined)
      requireUsableSecrets(plan.objects, await this.listSecrets([...names], signal), pending_secrets);
    return plan;
  }

  /** Validates the changes with dry-run requests. It checks nothing on 0.2.0+3091195, which lacks those routes. */
  async #check(objects: readonly PlannedObject[], force: boolean, signal: AbortSignal): Promise<void> {
    const { apps, jobs } = changedOf(objects);
    const put = (path: string, json: object) =>
      this.connection.requestOptional({ path: `/mesoctl/v1/dry-run/${path}`, method: 'PUT', json }, signal);
    for (const { spec } of jobs) await put(`jobs/${spec.id}`, toJobRequest(spec));
    if (apps.length > 0)
      await put(`apps?partialUpdate=false&force=${force}`, apps.map(requestOf)).catch((error) => {
        throw withLockedApp(error, apps);
      });
  }

  async #putApps(apps: readonly PlannedApp[], force: boolean, isConditional: boolean, signal: AbortSignal) {
    const [app, other] = apps;
    const query = `?partialUpdate=false&force=${force}`;
    try {
      if (!isConditional || app === undefined || other !== undefined)
        return await this.#request<Deployed>(
          { path: `/v2/apps${query}`, method: 'PUT', json: apps.map(requestOf) },
          signal,
        );
      const request = { json: requestOf(app), headers: ifMatch(app.before?.version) };
      if (app.before !== undefined)
        return await this.#request<Deployed>({ ...request, path: appPath(app.spec.id) + query, method: 'PUT' }, signal);
      type Created = { readonly deployments?: readonly { readonly id: string }[]; readonly version: string };
      const { deployments, version } = await this.#request<Created>({ ...request, path: '/v2/apps' }, signal);
      return { deploymentId: deployments?.[0]?.id, version };
    } catch (error) {
      throw withLockedApp(error, apps);
    }
  }

  #putJob({ before, spec }: PlannedJob, isConditional: boolean, signal: AbortSignal): Promise<Job> {
    const condition = new URLSearchParams(before === undefined ? { new: 'true' } : { basedOn: before.version });
    const path = `${jobPath(spec.id)}${isConditional ? `?${condition}` : ''}`;
    return this.#request({ path, method: 'PUT', json: toJobRequest(spec) }, signal);
  }

  async #actOnApp(request: Extract<ActionRequest, { kind: 'app' }>, signal: AbortSignal): Promise<ChangeResponse> {
    const { action, if_version, name } = request;
    const before = await this.reports.app(absoluteId(name), signal);
    if (before === undefined) throw new MesoError('NOT_FOUND', `app "${name}" not found`);
    const force = `?force=${'force' in request && request.force === true}`;
    const put = (json: object, query = '') => ({ path: appPath(name) + force + query, method: 'PUT', json }) as const;
    let sent: SchedulerRequest = { path: `/mesoctl/v1/rollouts${before.id}`, json: { action } };
    if (request.action === 'scale') {
      if (request.instances === 'all' && (await this.#features(signal)) === undefined)
        throw this.#unsupported('the request uses instances: all');
      sent = put(buildInstanceCountRequest(request.instances, before.spec));
    } else if (request.action === 'rollback' && request.version !== undefined)
      sent = put({ version: request.version }, '&keepInstances=true');
    else if (action === 'restart') sent = { path: `${appPath(name)}/restart${force}`, json: {} };
    else if (action === 'rollback' || action === 'stop' || action === 'start')
      throw this.#unsupported(`the request uses the action ${action} without a version or a count`);
    const deployed = await this.#request<Deployed>({ ...sent, headers: ifMatch(if_version) }, signal).catch((error) => {
      throw withLockedApp(error, [{ before }]);
    });
    const { deploymentId: deployment, version } = deployed;
    return { kind: 'app', name: nameOf(before.id), version, deployment };
  }

  async #startRun(path: string, fields: Readonly<Record<string, unknown>>, signal: AbortSignal) {
    const { id, jobId } = await this.#request<Run>(
      { path, json: { ...fields, attachedRanks: fields.attached_ranks } },
      signal,
    );
    return { kind: 'run', name: id, job: jobId } as const;
  }

  async #features(signal: AbortSignal): Promise<readonly string[] | undefined> {
    const report = await this.connection.requestOptional({ path: '/mesoctl/v1/features' }, signal);
    return (report as { readonly features: readonly string[] } | undefined)?.features;
  }

  #unsupported(use: string): MesoError {
    const message = `${use}, but the scheduler at ${this.connection.address} runs an earlier version: upgrade the masters first`;
    return new MesoError('REFUSED', message, { suggestions: ['mesoctl upgrade check'] });
  }

  #request<Response>(request: SchedulerRequest, signal: AbortSignal): Promise<Response> {
    return this.connection.request(request, signal) as Promise<Response>;
  }
}

/**
 * Returns the name of the first setting in `spec` that the scheduler would silently drop. `features` is the scheduler's
 * feature list, or undefined for 0.2.0+3091195, which reports none.
 */
function findUnsupportedSetting(spec: AppSpec | JobSpec, features: readonly string[] | undefined): string | undefined {
  const isJob = 'run' in spec;
  const options = isJob ? definedImageOptionKeys(jobImageOptionsOf(spec)) : [];
  const { hostUser = ROOT_USER } = isJob ? spec.run : spec;
  return [
    ...(isJob ? newFeaturesOfJob(spec) : newFeaturesOfApp(spec)).filter((name) => !features?.includes(name)),
    ...options.filter((key) => features === undefined || key === 'groups' || key === 'init'),
    ...(features === undefined && hostUser !== ROOT_USER ? ['host_user'] : []),
  ][0];
}

/** Repeats `read` while its verdict is pending, for about `waitMs`. */
async function poll<Report extends { readonly verdict: Verdict }>(
  read: () => Promise<Report | undefined>,
  waitMs: number | undefined,
  signal: AbortSignal,
): Promise<Report | undefined> {
  const deadline = performance.now() + (waitMs ?? 0);
  for (; ; await pause(POLL_MS, signal)) {
    const report = await read();
    if (report?.verdict.state !== 'pending' || performance.now() >= deadline) return report;
  }
}

function changedOf(objects: readonly PlannedObject[]) {
  const changed = objects.filter(({ change }) => change !== 'none');
  return { apps: changed.filter((one) => one.kind === 'app'), jobs: changed.filter((one) => one.kind === 'job') };
}

function requestOf({ before, spec }: PlannedApp): object {
  return toAppRequest(spec, before?.spec);
}

/**
 * Adds the app's name to a "locked" error, because the Marathon API reports only the deployment id. Returns other
 * errors unchanged.
 */
function withLockedApp(error: unknown, apps: readonly Pick<PlannedApp, 'before'>[]): unknown {
  if (!(error instanceof MesoError) || error.details.reason !== 'locked') return error;
  const [{ id }] = error.details.deployments as [{ readonly id: string }];
  const app = apps.find(({ before }) => apps.length === 1 || before?.deployments.includes(id))?.before;
  return app ? lockedError(nameOf(app.id), id, error.details) : error;
}

function ifMatch(version: string | undefined): Readonly<Record<string, string>> {
  return version === undefined ? {} : { 'If-Match': `"${version}"` };
}

function appPath(name: string): string {
  return `/v2/apps${absoluteId(name).split('/').map(encodeURIComponent).join('/')}`;
}

function jobPath(name: string, base = '/mesoctl/v1'): string {
  return `${base}/jobs/${encodeURIComponent(jobIdOfName(name))}`;
}
