/** Computes the verdict of a project, app, job or run for long polls and events, without checking permissions. */

import { ownerOf, ownerOfRelease, type WorkloadOwner } from '../../auth/permissions.js';
import { assessmentOf } from '../../core/read/app-facts.js';
import { jobFactsOf, runFactsOf } from '../../core/read/job-facts.js';
import { projectSummaryOf, releaseResourceOf } from '../../core/read/project-reports.js';
import { findProject, listProjects } from '../../core/state/projects.js';
import { judgeChange } from '../../diagnosis/app-verdict.js';
import { judgeJob, judgeRun } from '../../diagnosis/run-verdict.js';
import { isRunFinished } from '../../records/jobs.js';
import { jobIdFromRunId } from '../../records/run-id.js';
import type { Verdict } from '../../records/verdict.js';
import type { ActiveScheduler } from '../../shell/services.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { buildAppReport } from '../extension/apps.js';

/** An object that has a verdict. `id` is its stored id, such as "/shop/web". */
export interface Subject {
  readonly kind: 'project' | 'app' | 'job' | 'run';
  readonly id: string;
}

export interface Observation {
  readonly version?: string | undefined;
  /** Every caller who may see this owner may see the verdict. */
  readonly owner: WorkloadOwner;
  readonly verdict: Verdict;
}

/** Lists the objects whose verdicts can still change. */
export function* listSubjects({ jobs, view }: ActiveScheduler): Iterable<Subject> {
  for (const [{ project: id }] of listProjects(view, jobs)) yield { kind: 'project', id };
  for (const id of view.apps.keys()) yield { kind: 'app', id };
  for (const id of jobs.jobs.keys()) {
    yield { kind: 'job', id };
    for (const run of jobs.runsOf(id)) if (!isRunFinished(run)) yield { kind: 'run', id: run.id };
  }
}

/** Derives the name of the subject's project from its id. That project need not exist. */
export function projectOf({ id, kind }: Subject): string | undefined {
  return kind === 'project' ? id : projectNameOf(kind === 'run' ? jobIdFromRunId(id) : id);
}

/**
 * Returns the object's verdict and owner, or undefined if it does not exist. `change` selects one version of an app, or
 * one release.
 */
export function observe(services: ActiveScheduler, { id, kind }: Subject, change?: string): Observation | undefined {
  if (kind === 'project') return observeProject(services, id, change);
  if (kind === 'app') return observeApp(services, id, change);
  if (kind === 'job') return observeJob(services, id);
  const run = services.jobs.findRun(id);
  return run && { owner: ownerOf(run.spec.run), verdict: judgeRun(runFactsOf(services.jobs, run)) };
}

function observeProject({ jobs, view }: ActiveScheduler, name: string, change: string | undefined) {
  const project = findProject(view, jobs, name);
  const release = change === undefined ? project?.[0] : project?.find(({ number }) => String(number) === change);
  if (project === undefined || release === undefined) return undefined;
  const { verdict } =
    change === undefined
      ? projectSummaryOf(view, jobs, project, Date.now())
      : releaseResourceOf(view, jobs, release, Date.now());
  return { version: String(release.number), owner: ownerOfRelease(release), verdict };
}

function observeApp({ view }: ActiveScheduler, id: string, change: string | undefined): Observation | undefined {
  const app = view.apps.get(id);
  if (app === undefined) return undefined;
  const now = Date.now();
  const verdict =
    change === undefined ? assessmentOf(view, app, now).verdict : judgeChange(buildAppReport(view, app, now), change);
  return { version: app.version, owner: ownerOf(app.spec), verdict };
}

function observeJob(services: ActiveScheduler, id: string): Observation | undefined {
  const job = services.jobs.jobs.get(id);
  if (job === undefined) return undefined;
  const { spec, version } = job;
  const { role, users } = ownerOf(spec.run);
  const facts = jobFactsOf(services.jobs, job);
  const { run } = facts;
  return {
    version,
    owner: { role, users: [...users, ...(run ? ownerOf(run.spec.run).users : [])] },
    verdict: judgeJob(facts),
  };
}
