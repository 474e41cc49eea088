/** The `GET` routes of `/mesoctl/v2` for projects, apps, jobs, runs, volumes and events. They convert the reports of `/mesoctl/v1`. */
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { labelOfJob } from '../../../wire/job-label.js';
import type { ProjectResource, ReleaseResource } from '../../api/projects.js';
import { ownerOfRelease } from '../../auth/permissions.js';
import { projectSummaryOf, releaseResourceOf } from '../../core/read/project-reports.js';
import { listProjects } from '../../core/state/projects.js';
import { judgeChange } from '../../diagnosis/app-verdict.js';
import { toProjectDocument } from '../../formats/native/print-project.js';
import {
  MAX_RUNS_IN_JOB,
  toAppResource,
  toAppSummary,
  toJobResource,
  toJobSummary,
  toRunResource,
  toRunSummary,
  toVolumeResource,
} from '../../plan/to-resource.js';
import { isRunFinished, type Run } from '../../records/jobs.js';
import type { Release } from '../../records/projects.js';
import type { Verdict } from '../../records/verdict.js';
import { absoluteId, jobIdOfName } from '../../spec/app-id.js';
import type { ApiRequest } from '../api-request.js';
import { buildAppReport, buildInstanceReports } from '../extension/apps.js';
import { buildJobReport, buildRunReport, pageOfMembers } from '../extension/jobs.js';
import { VisibleQueue } from '../extension/queue.js';
import { collectVolumes, findVolume } from '../extension/volumes.js';
import { pageReply } from '../pages.js';
import { jsonReply, type Reply } from '../reply.js';
import { notFound } from './errors.js';
import type { Subject } from './observe.js';
import { defineRoute, type NativeRoute, type RouteInput } from './route.js';
import { jobNotFound, requireProject } from './submit.js';
import { verdictFeedOf } from './verdict-feed.js';
import { longPoll } from './waits.js';

export const READ_ROUTES: readonly NativeRoute[] = [
  defineRoute('listProjects', ({ permissions, services: { jobs, view } }, { query }) =>
    pageReply(query, {
      items: listProjects(view, jobs),
      keyOf: ([{ project }]) => project,
      isVisible: ([latest]) => permissions.maySeeOwner(ownerOfRelease(latest)),
      toResource: (project) => projectSummaryOf(view, jobs, project, Date.now()),
    }),
  ),
  defineRoute('getProject', (request, input) =>
    replyWhenSettled(request, input, { kind: 'project', id: input.name }, () => readProject(request, input.name)),
  ),
  defineRoute('getRelease', (request, input) => {
    const { name, part: version, query } = input;
    const read = () => readRelease(request, name, version);
    return replyWhenSettled(request, { ...input, query: { ...query, version } }, { kind: 'project', id: name }, read);
  }),
  defineRoute('listReleases', (request, { name }) => {
    const { jobs, view } = request.services;
    const releases = visibleReleasesOf(request, name);
    return jsonReply({ items: releases.map((release) => releaseResourceOf(view, jobs, release, Date.now())) });
  }),
  defineRoute('listApps', ({ permissions, services: { view } }, { query }) =>
    pageReply(query, {
      items: view.apps.values(),
      keyOf: ({ spec }) => spec.id.slice(1),
      isVisible: ({ spec }) => permissions.maySee(spec),
      toResource: (app) => toAppSummary(buildAppReport(view, app)),
    }),
  ),
  defineRoute('getApp', (request, input) => {
    const id = absoluteId(input.name);
    return replyWhenSettled(request, input, { kind: 'app', id }, () => readApp(request, id, input.query.version));
  }),
  defineRoute('listJobs', (request, { query }) => {
    const queue = new VisibleQueue(request);
    return pageReply(query, {
      items: request.services.jobs.jobs.values(),
      keyOf: ({ spec }) => spec.id,
      isVisible: ({ spec }) => request.permissions.maySee(spec.run),
      toResource: (job) => toJobSummary(buildJobReport(request, job, queue, 0)),
    });
  }),
  defineRoute('getJob', (request, input) => {
    const id = jobIdOfName(input.name);
    return replyWhenSettled(request, input, { kind: 'job', id }, () => readJob(request, id));
  }),
  defineRoute('listRuns', (request, { query }) => {
    const queue = new VisibleQueue(request);
    return pageReply(query, {
      items: listRuns(request, query),
      keyOf: ({ id }) => id,
      isVisible: (run) => isSelectedRun(run, query) && request.permissions.maySee(run.spec.run),
      toResource: (run) => toRunSummary(buildRunReport(run, queue)),
    });
  }),
  defineRoute('getRun', (request, input) => {
    const id = jobIdOfName(input.name);
    return replyWhenSettled(request, input, { kind: 'run', id }, () => readRun(request, id, input.query));
  }),
  defineRoute('listVolumes', async (request, { query }) =>
    pageReply(query, {
      items: await collectVolumes(request),
      // The key includes the agent, because a cloned disk puts the same volume id on two agents.
      keyOf: ({ agentId, id }) => `${id} ${agentId}`,
      isVisible: () => true,
      toResource: toVolumeResource,
    }),
  ),
  defineRoute('getVolume', async (request, { name }) => {
    const volume = findVolume(request, await collectVolumes(request), name);
    if (volume === undefined) throw notFound('volume', name);
    return jsonReply(toVolumeResource(volume));
  }),
  defineRoute('listEvents', async (request, { query, server }) => {
    const { wait: waitMs = 0 } = query;
    const feed = verdictFeedOf(request.services);
    const page = await feed.readEvents(request.permissions, query);
    if (page.events.length > 0 || page.reset || waitMs === 0) return jsonReply(page);
    const wait = (signal: AbortSignal) =>
      feed.readEvents(request.permissions, { ...query, after: page.cursor }, signal);
    return jsonReply(await longPoll(request, { server, waitMs }, wait));
  }),
];

/**
 * Replies with the resource from `read`, after waiting up to `query.wait` while its verdict is pending. Throws
 * NOT_FOUND if `read` returns undefined.
 */
async function replyWhenSettled(
  request: ApiRequest,
  { name, query, server }: RouteInput<{ readonly wait?: number | undefined; readonly version?: string | undefined }>,
  subject: Subject,
  read: () => { readonly verdict: Verdict } | undefined,
): Promise<Reply> {
  const { version, wait: waitMs = 0 } = query;
  let resource = read();
  if (resource?.verdict.state === 'pending' && waitMs > 0) {
    const feed = verdictFeedOf(request.services);
    await longPoll(request, { server, waitMs }, (signal) => feed.untilSettled(subject, version, signal));
    resource = read();
  }
  if (resource === undefined) throw subject.kind === 'job' ? jobNotFound(request, name) : notFound(subject.kind, name);
  return jsonReply(resource);
}

function readProject(request: ApiRequest, name: string): ProjectResource {
  const { jobs, view } = request.services;
  const project = requireProject(request, name);
  const definition = { ...toProjectDocument(project[0].plan.spec) };
  return { ...projectSummaryOf(view, jobs, project, Date.now()), definition };
}

function readRelease(request: ApiRequest, name: string, wanted: string): ReleaseResource {
  const release = visibleReleasesOf(request, name).find(({ number }) => String(number) === wanted);
  if (release !== undefined)
    return releaseResourceOf(request.services.view, request.services.jobs, release, Date.now());
  throw new MesoError('NOT_FOUND', `project "${name}" has no release ${wanted}`, {
    suggestions: [sh`mesoctl project history ${name}`],
  });
}

function visibleReleasesOf(request: ApiRequest, name: string): readonly Release[] {
  return requireProject(request, name).filter((release) => request.permissions.maySeeOwner(ownerOfRelease(release)));
}

function readApp({ permissions, services: { view } }: ApiRequest, id: string, version: string | undefined) {
  const app = view.apps.get(id);
  if (app === undefined || !permissions.maySee(app.spec)) return undefined;
  const now = Date.now();
  const report = buildAppReport(view, app, now);
  const details = {
    spec: app.spec,
    instances: buildInstanceReports(view, app, now),
    endedTasks: view.endedTasksOf(id),
    verdict: version === undefined ? report.verdict : judgeChange(report, version),
  };
  return toAppResource({ ...report, ...details }, app.lastConfigChangeAt);
}

function readJob(request: ApiRequest, id: string) {
  const job = request.services.jobs.findJob(id);
  if (job === undefined || !request.permissions.maySee(job.spec.run)) return undefined;
  return toJobResource(buildJobReport(request, job, new VisibleQueue(request), MAX_RUNS_IN_JOB));
}

function readRun(
  request: ApiRequest,
  id: string,
  page: { readonly after?: string | undefined; readonly limit: number },
) {
  const { jobs } = request.services;
  const run = jobs.findRun(id);
  if (run === undefined || !request.permissions.maySee(run.spec.run)) return undefined;
  const members = pageOfMembers(jobs.membersOf(id, Number(page.after ?? 0)), page.limit);
  return toRunResource(buildRunReport(run, new VisibleQueue(request)), members);
}

type RunFilter = Readonly<Partial<Record<'account' | 'job' | 'name' | 'state', string | undefined>>>;

function isSelectedRun(run: Run, { account, name, state }: RunFilter): boolean {
  return (
    (account === undefined || account === run.account) &&
    (state === undefined || state === run.state || (state === 'active' && !isRunFinished(run))) &&
    (name === undefined || name === labelOfJob(run.spec) || jobIdOfName(name) === run.jobId)
  );
}

function* listRuns({ services: { jobs } }: ApiRequest, { job }: RunFilter): Iterable<Run> {
  for (const id of job === undefined ? jobs.jobs.keys() : [jobIdOfName(job)]) yield* jobs.runsOf(id);
}
