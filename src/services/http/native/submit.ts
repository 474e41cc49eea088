/** Submits the changes of native routes through the checks that all APIs share, and converts the core's results. */
import type { MesoError } from '../../../base/error.js';
import type { ChangeResponse } from '../../api/changes.js';
import { invalidFieldsError } from '../../api/invalid-fields.js';
import { lockedError } from '../../api/services-error.js';
import { ownerOfRelease } from '../../auth/permissions.js';
import { jobIdInChange } from '../../core/protocol/job-change.js';
import type { JobChange } from '../../core/protocol/job-protocol.js';
import type { ServicesChange } from '../../core/protocol/protocol.js';
import { findProject } from '../../core/state/projects.js';
import { nameOf } from '../../plan/planner.js';
import type { App } from '../../records/apps.js';
import type { Job } from '../../records/jobs.js';
import type { Project } from '../../records/projects.js';
import { absoluteId, jobIdOfName } from '../../spec/app-id.js';
import type { ApiRequest } from '../api-request.js';
import { change, type FinalChangeResult } from '../change.js';
import { ErrorReply, jsonReply, type Reply } from '../reply.js';
import { errorReplyOf, leaseExpired, notFound } from './errors.js';

export type AppsChange = Extract<ServicesChange, { readonly type: 'apps' }>;
export type AcceptedResult = Exclude<FinalChangeResult, { readonly type: 'locked' | 'unknown' | 'refused' }>;

/** A change, and the function that builds the response once the core has accepted it. That function must not do I/O. */
export interface Submission {
  readonly change: ServicesChange;
  respond(result: AcceptedResult, warnings: readonly string[]): object;
}

/** Submits the change that `prepare` builds. Calls `prepare` again if a concurrent change makes its result stale. */
export function submit(request: ApiRequest, prepare: () => Submission | Promise<Submission>): Promise<Reply> {
  let submission: Submission;
  const plan = async () => {
    submission = await prepare();
    const { change: prepared } = submission;
    return prepared.type === 'apps' ? ({ ...prepared, rollsBackOnCrashLoop: true } as const) : prepared;
  };
  return change(request, plan, (result, warnings) => {
    if (result.type === 'locked') return errorReplyOf(describeLock(request, submission.change, result.deployments));
    if (result.type === 'unknown') return new ErrorReply(404, `${result.what} does not exist`);
    if (result.type !== 'refused') return jsonReply(submission.respond(result, warnings));
    const code = result.status === 422 ? 'BAD_INPUT' : 'REFUSED';
    return new ErrorReply(
      result.status,
      result.message,
      {},
      {},
      result.errors && invalidFieldsError(result.errors.errors, code),
    );
  });
}

function describeLock({ services }: ApiRequest, refused: ServicesChange, deployments: readonly string[]): MesoError {
  const [first = ''] = deployments;
  const locked = new Set(services.view.deployments.get(first)?.affectedApps);
  const app = refused.type === 'apps' ? refused.apps.find(({ id }) => locked.has(id)) : undefined;
  return lockedError(app ? nameOf(app.id) : 'the app', first, { deployments: deployments.map((id) => ({ id })) });
}

/** Builds a change of jobs only. It is based on their current versions, so a concurrent change makes it stale. */
export function jobsChange({ services }: ApiRequest, changes: readonly JobChange[]): AppsChange {
  const versionOf = (one: JobChange) => services.jobs.findJob(jobIdInChange(one))?.version ?? null;
  return {
    type: 'apps',
    apps: [],
    jobs: changes.map((one) => ({ change: one, basedOn: versionOf(one) })),
    force: false,
  };
}

/** Returns the version and deployment to wait for. `before` is the version on which the change was based. */
export function outcomeOfApp(
  { services: { view } }: ApiRequest,
  id: string,
  before: string | undefined,
  result: AcceptedResult,
): Pick<ChangeResponse, 'deployment'> & { readonly version: string } {
  const isChanged = result.type === 'deployed' && view.versionsOf(id).some(({ version }) => version === result.version);
  if (isChanged) return { version: result.version, deployment: result.deploymentId };
  const running = view.rolloutOf(id)?.deploymentId ?? '';
  return { version: before ?? '', deployment: view.deployments.has(running) ? running : undefined };
}

/** Returns the project, or undefined if it does not exist or the caller may not see it. */
export function findVisibleProject({ permissions, services }: ApiRequest, name: string): Project | undefined {
  const project = findProject(services.view, services.jobs, name);
  return project && permissions.maySeeOwner(ownerOfRelease(project[0])) ? project : undefined;
}

export function requireProject(request: ApiRequest, name: string): Project {
  const project = findVisibleProject(request, name);
  if (project !== undefined) return project;
  throw notFound('project', name);
}

/** Returns the app. Throws NOT_FOUND if it does not exist or the caller may not see it. */
export function requireApp({ permissions, services }: ApiRequest, name: string): App {
  const app = services.view.apps.get(absoluteId(name));
  if (app !== undefined && permissions.maySee(app.spec)) return app;
  throw notFound('app', name);
}

/** Returns the job. Throws NOT_FOUND if it does not exist or the caller may not see it. */
export function requireJob(request: ApiRequest, name: string): Job {
  const job = request.services.jobs.findJob(jobIdOfName(name));
  if (job !== undefined && request.permissions.maySee(job.spec.run)) return job;
  throw jobNotFound(request, name);
}

/** The error for a missing job, which says whether its lease has expired. */
export function jobNotFound({ permissions, services }: ApiRequest, name: string): MesoError {
  const id = jobIdOfName(name);
  const deletion = [...services.view.deletions]
    .filter((one) => one.kind === 'job' && one.name === id && permissions.maySeeOwner(one))
    .sort((a, b) => a.at - b.at)
    .at(-1);
  return deletion?.hasLeaseExpired ? leaseExpired(name) : notFound('job', name);
}
