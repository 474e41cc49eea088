/**
 * GET /mesoctl/v1/problems. The problems and the optional overview are computed in one pass over all apps and jobs,
 * because the UIs poll both.
 */

import { compareApps } from '../../api/app-order.js';
import type { ListHead, OverviewReport, ProblemsReport } from '../../api/reports.js';
import { ownerOfRelease } from '../../auth/permissions.js';
import { desiredInstancesOf } from '../../core/model/view.js';
import { countReadyInstances } from '../../core/read/app-facts.js';
import { toLeftBehindProblem } from '../../core/read/left-behind-problem.js';
import {
  type AppStatus,
  appStatusOf,
  compareProblems,
  findJobProblem,
  findProjectProblem,
  listAgentProblems,
  toOrphanProblem,
} from '../../core/read/problems.js';
import { projectSummaryOf } from '../../core/read/project-reports.js';
import { hasRolloutEnded } from '../../core/rollouts/rollouts.js';
import { listProjects } from '../../core/state/projects.js';
import type { App } from '../../records/apps.js';
import type { Job } from '../../records/jobs.js';
import type { ServiceProblem } from '../../records/problems.js';
import { isReleaseActive, type Project } from '../../records/projects.js';
import { routesOf } from '../../spec/network/routes.js';
import { projectNameOf } from '../../spec/project-spec.js';
import type { ApiRequest } from '../api-request.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { jsonReply, type Reply } from '../reply.js';
import { buildAppReport } from './apps.js';
import { buildJobListEntry } from './jobs.js';
import { specOf } from './volumes.js';

const MAX_PROBLEMS = 500;
const MAX_OVERVIEW_ROWS = 12;

interface AssessedApp extends AppStatus {
  readonly id: string;
  readonly app: App;
}

interface AssessedJob {
  readonly job: Job;
  readonly problem: ServiceProblem | undefined;
}

export async function listProblems(request: ApiRequest): Promise<Reply> {
  const { permissions, query, services } = request;
  const { view } = services;
  const now = Date.now();
  const apps: AssessedApp[] = [];
  await forEachInTimeSlices(view.apps.values(), (app) => {
    const { id } = app.spec;
    if (permissions.maySee(app.spec)) apps.push({ id, app, ...appStatusOf(view, app, now) });
  });
  const jobs: AssessedJob[] = [];
  await forEachInTimeSlices(services.jobs.jobs.values(), (job) => {
    if (permissions.maySee(job.spec.run))
      jobs.push({ job, problem: findJobProblem(job, services.jobs, view.secrets, now, view) });
  });
  const orphans = view.orphans().filter((orphan) => permissions.maySee(orphan));
  const found = [...orphans.map(toOrphanProblem), ...[...apps, ...jobs].flatMap(({ problem }) => problem ?? [])];
  for (const volume of view.leftBehindVolumes())
    if (permissions.maySee(specOf(view, volume.copy) ?? volume.copy)) found.push(toLeftBehindProblem(volume));
  // Problems of projects and agents are opt-in, because clients of 0.2.0 cannot display them.
  const projects = (query.has('projects') ? listProjects(view, services.jobs) : []).filter(([latest]) =>
    permissions.maySeeOwner(ownerOfRelease(latest)),
  );
  found.push(...projects.flatMap((project) => findProjectProblem(project, now) ?? []));
  if (query.has('agents')) found.push(...listAgentProblems(view, (owner) => permissions.maySee(owner)));
  return jsonReply({
    total: found.length,
    problems: found.sort(compareProblems).slice(0, MAX_PROBLEMS),
    overview: query.has('overview')
      ? buildOverview(request, sortProjects(projects, found), apps.sort(compareApps), jobs.sort(compareJobs))
      : undefined,
  } satisfies ProblemsReport);
}

function buildOverview(
  request: ApiRequest,
  projects: readonly Project[],
  apps: readonly AssessedApp[],
  jobs: readonly AssessedJob[],
): OverviewReport {
  const { view } = request.services;
  const wantedBy = (app: App) => (app.isDeleting ? 0 : desiredInstancesOf(view, app.spec));
  const rolling = apps.flatMap(({ app, id, state }) => {
    const rollout = state === 'deploying' ? view.rolloutOf(id) : undefined;
    return rollout === undefined || hasRolloutEnded(rollout) ? [] : [{ app, rollout }];
  });
  const routed = apps.filter(({ app }) => app.spec.routes !== undefined && !app.isDeleting);
  const routes = routed
    .slice(0, MAX_OVERVIEW_ROWS)
    .flatMap(({ app, id, ready }) => routesOf(app.spec).map(({ key }) => ({ key, app: id, ready })));
  return {
    projects: headOf(projects, (project) => projectSummaryOf(view, request.services.jobs, project, Date.now())),
    apps: {
      ...headOf(apps, ({ app }) => buildAppReport(view, app)),
      complete: apps.filter(({ app, ready }) => ready >= wantedBy(app)).length,
    },
    deployments: headOf(rolling, ({ app, rollout }) => ({
      rollout,
      done: countReadyInstances(view, app.spec.id, rollout.to, Date.now()),
      wanted: wantedBy(app),
    })),
    jobs: headOf(jobs, ({ job }) => buildJobListEntry(request, job)),
    routes: {
      total: routed.reduce((sum, { app }) => sum + (app.spec.routes?.length ?? 0), 0),
      rows: routes.slice(0, MAX_OVERVIEW_ROWS),
    },
  };
}

/** Projects with a problem come first, then those with an active release. */
function sortProjects(projects: readonly Project[], problems: readonly ServiceProblem[]): readonly Project[] {
  const affected = new Set(problems.map(({ id, kind }) => (kind === 'project' ? id : projectNameOf(id))));
  const rank = ([latest]: Project) => (affected.has(latest.project) ? -1 : Number(!isReleaseActive(latest)));
  return projects.toSorted((a, b) => rank(a) - rank(b) || (a[0].project < b[0].project ? -1 : 1));
}

function headOf<Item, Row>(items: readonly Item[], toRow: (item: Item) => Row): ListHead<Row> {
  return { total: items.length, rows: items.slice(0, MAX_OVERVIEW_ROWS).map(toRow) };
}

function compareJobs(a: AssessedJob, b: AssessedJob): number {
  const rank = ({ job, problem }: AssessedJob) => (problem ? 0 : (job.nextDueAt ?? Number.MAX_SAFE_INTEGER));
  return rank(a) - rank(b) || (a.job.spec.id < b.job.spec.id ? -1 : 1);
}
