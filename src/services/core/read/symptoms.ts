/** Converts the scheduler's problems into the symptoms that it reports to the leading master. Pure; times are Unix ms. */

import { groupBy } from '../../../base/group-by.js';
import { sh } from '../../../base/text/shell-word.js';
import type { Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { canNeverStart } from '../../api/messages/queue-messages.js';
import { routesSubjectOf } from '../../api/messages/route-failures.js';
import { toSymptom } from '../../api/messages/symptom.js';
import { type FailureOrigin, toAppSymptom } from '../../diagnosis/app-symptom.js';
import { describeReleaseFailure } from '../../diagnosis/observed-cause.js';
import { adviseOnEarlierFailure, referenceTo } from '../../diagnosis/run-advice.js';
import { judgeRun } from '../../diagnosis/run-verdict.js';
import type { App } from '../../records/apps.js';
import { isRunFinished, type Job, usesJobCommand } from '../../records/jobs.js';
import type { ServiceProblem } from '../../records/problems.js';
import type { Project } from '../../records/projects.js';
import { isOnHostNetwork } from '../../spec/app-traits.js';
import { routesOf } from '../../spec/network/routes.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { findSecondWriterProblem } from '../decisions/driver-writers.js';
import { findIngressProblem } from '../decisions/lost-ingresses.js';
import { listStrandedDependents, withLostMachines } from '../decisions/lost-machines.js';
import type { ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';
import { listProjects } from '../state/projects.js';
import { assessmentOf } from './app-facts.js';
import { adviseOnBackupAfterLoss } from './backup-loss.js';
import { listLossProblems } from './data-losses.js';
import { isAppSteady } from './instance-summary.js';
import { toLeftBehindProblem } from './left-behind-problem.js';
import { findAppProblem, findJobProblem, findProjectProblem, toAgentProblem, toOrphanProblem } from './problems.js';
import { listRemovedRoutes } from './removed-routes.js';
import { findRequestProblem, haveRequestsRecovered } from './request-problem.js';
import { listDuplicateNodeProblems, listNetworkVolumeProblems } from './storage-problems.js';

/**
 * Yields the symptoms of apps, jobs, orphaned reservations, projects and failing agents. Yields undefined for a
 * workload without a symptom, so that the caller can pause between workloads.
 */
export function* generateSymptoms(view: ServicesView, jobs: JobsView, now: number): Generator<Symptom | undefined> {
  for (const app of view.apps.values()) {
    const own = findAppSymptom(view, app, now);
    yield withLostMachines(view, app, own, now);
    for (const { dependent, symptom } of own?.code === 'down' ? listStrandedDependents(view, app, now) : [])
      yield { ...symptom, role: dependent.spec.role, user: hostUserOf(dependent.spec) };
    const ofIngress = findIngressProblem(view, app, now);
    if (ofIngress !== undefined) yield toIngressSymptom(app, ofIngress);
    const ofWriters = findSecondWriterProblem(view, app);
    if (ofWriters !== undefined)
      yield { ...toSymptom(ofWriters), id: `writers${app.spec.id}`, role: app.spec.role, user: hostUserOf(app.spec) };
    const problem = findRequestProblem(view, app, now);
    if (problem !== undefined) yield withLostMachines(view, app, toRequestSymptom(view, app, problem, now), now);
  }
  for (const { key, problem, spec } of listRemovedRoutes(view, now))
    yield { ...toSymptom(problem), id: `removed-route/${key}`, role: spec.role, user: hostUserOf(spec) };
  for (const job of jobs.jobs.values()) yield findJobSymptom(view, jobs, job, now);
  for (const orphan of view.orphans()) yield { ...toSymptom(toOrphanProblem(orphan)), role: orphan.role };
  for (const { copy, problem } of listLossProblems(view)) {
    const spec = view.apps.get(copy.appId)?.spec;
    yield { ...toSymptom(problem), id: `lost-data${problem.id}`, role: copy.role, user: spec && hostUserOf(spec) };
  }
  for (const { copy, problem } of listNetworkVolumeProblems(view, now)) {
    const spec = view.apps.get(copy.appId)?.spec;
    yield { ...toSymptom(problem), id: `storage${problem.id}`, role: copy.role, user: spec && hostUserOf(spec) };
  }
  for (const [id, [first]] of groupBy(listDuplicateNodeProblems(view, now), ({ agentId }) => `node-id/${agentId}`))
    yield { ...toSymptom(first), id };
  for (const one of view.leftBehindVolumes()) yield { ...toSymptom(toLeftBehindProblem(one)), role: one.copy.role };
  for (const project of listProjects(view, jobs)) yield findProjectSymptom(project, now);
  for (const agent of view.failingAgents()) {
    const { agentId, role } = agent;
    yield {
      ...toSymptom(toAgentProblem(agent)),
      id: `agent/${agentId}/${role ?? ''}`,
      role,
      agent_ids: [agentId],
      failed_at_launch: true,
    };
  }
}

/** Returns the user by which the master authorizes the workload's tasks. */
export function hostUserOf(spec: App['spec'] | Job['spec']['run']): string | undefined {
  return spec.imageSemantics === 'docker' ? spec.hostUser : spec.user;
}

/** A broken certificate is a separate problem. As part of the ingress's problem, it would hide a later outage of that ingress. */
function toIngressSymptom({ spec }: App, problem: ServiceProblem): Symptom {
  const symptom = { ...toSymptom(problem), role: spec.role, user: hostUserOf(spec) };
  const { cause, code, summary } = problem;
  if (code !== 'certificate-invalid') return symptom;
  return { ...symptom, shared_cause: { subject: routesSubjectOf(spec.role, code), title: cause ?? summary } };
}

/** Failing requests have their own symptom, so that an app's earlier problem does not suppress their notification. */
function toRequestSymptom(view: ServicesView, { spec }: App, problem: ServiceProblem, now: number): Symptom {
  const routes = [...(view.routeIncidentsOf(spec.id)?.keys() ?? [])];
  const evidence = {
    routes,
    reason_without_output: problem.cause,
    agent_ids: problem.agentIds?.slice(),
    recovering: haveRequestsRecovered(view, spec.id, now) || undefined,
    connections_fail: problem.areConnectionsFailing,
    uses_bridge: !isOnHostNetwork(spec),
  };
  return { ...toSymptom(problem), ...evidence, id: `requests${spec.id}`, role: spec.role, user: hostUserOf(spec) };
}

function findAppSymptom(view: ServicesView, app: App, now: number): Symptom | undefined {
  const assessed = isAppSteady(view, app, now) ? undefined : assessmentOf(view, app, now);
  const problem = findAppProblem(view, app, now, assessed);
  if (problem === undefined) return undefined;
  const symptom = assessed ? toAppSymptom(assessed, problem, findOrigin(view, app)) : toSymptom(problem);
  const routes = problem.code === 'down' && app.spec.routes ? routesOf(app.spec).map(({ key }) => key) : undefined;
  return symptom && { ...symptom, routes, role: app.spec.role, user: hostUserOf(app.spec) };
}

/** The origin decides the id of the app's problem. Deploying a fix must not change it, or the problem is announced again. */
function findOrigin(view: ServicesView, { lastConfigChangeAt, spec: { id } }: App): FailureOrigin {
  const releases = view.projects.get(projectNameOf(id) ?? '');
  const failed = view.versionsOf(id).find((one) => one.lastConfigChangeAt === view.lastFailureOf(id)?.version);
  return {
    project: releases?.find(({ steps }) => steps[id]?.configId === lastConfigChangeAt)?.project,
    isProven: failed?.isUnproven === false,
  };
}

function findProjectSymptom(project: Project, now: number): Symptom | undefined {
  const problem = findProjectProblem(project, now);
  if (problem === undefined) return undefined;
  const [{ failure, number, plan }] = project;
  const { advice, ...symptom } = toSymptom(problem);
  return {
    ...symptom,
    advice: { ...advice, commands: [...new Set([sh`mesoctl why project ${problem.id}`, ...(advice?.commands ?? [])])] },
    role: plan.spec.role,
    project: problem.id,
    deployment: String(number),
    task_id: failure?.taskId,
    reason_without_output: failure && describeReleaseFailure(number, failure),
  };
}

/** Whether neither a schedule, another job nor a release starts the job's runs. */
function isStartedByHand({ projects }: ServicesView, { spec }: Job): boolean {
  const step = projects.get(projectNameOf(spec.id) ?? '')?.[0].steps[spec.id];
  return spec.schedules.length === 0 && spec.dependencies === undefined && step?.migration === undefined;
}

function findJobSymptom(view: ServicesView, jobs: JobsView, job: Job, now: number): Symptom | undefined {
  const problem = findJobProblem(job, jobs, view.secrets, now, view);
  if (problem === undefined) return undefined;
  const symptom: Symptom = {
    ...toSymptom(problem),
    ...(problem.code === 'run-failed' && isStartedByHand(view, job) && { severity: 'WARNING' }),
    role: job.spec.run.role,
    user: hostUserOf(job.spec.run),
  };
  if (problem.code === 'backup-after-loss') return { ...symptom, advice: adviseOnBackupAfterLoss(job.spec) };
  const allRuns = jobs.runsOf(job.spec.id);
  const runs = allRuns.filter(usesJobCommand);
  const run = runs.find((one) => {
    if (['run-failed', 'backup-stale'].includes(problem.code)) return isRunFinished(one) && one.state !== 'skipped';
    const queued = problem.code === 'unplaced' ? jobs.queue.find(one.id) : undefined;
    return queued !== undefined && canNeverStart(queued);
  });
  if (run === undefined) return symptom;
  const queued = jobs.queue.find(run.id);
  const verdict = judgeRun({ ...run, queued }, referenceTo(run, allRuns));
  const isEarlierFailure = problem.code === 'run-failed' && !runs.every(isRunFinished);
  const advice = isEarlierFailure ? adviseOnEarlierFailure(run) : { text: verdict.advice, commands: [...verdict.try] };
  const advised = { ...symptom, advice };
  if (queued?.reason.type === 'limit') {
    const { count, cpus, disk, gpus, isGang, mem } = queued.needs;
    const tasks = isGang ? count : 1;
    return { ...advised, waiting: { cpus: cpus * tasks, disk: disk * tasks, gpus: gpus * tasks, mem: mem * tasks } };
  }
  if (run.cause === 'drain') return { ...advised, severity: 'WARNING', planned: true };
  const agentId = run.place?.agentId;
  if (run.isAgentLost === true && agentId !== undefined) return { ...advised, agent_ids: [agentId] };
  return {
    ...advised,
    task_id: run.taskId,
    ...(run.cause === 'launch' && { failed_agent_id: agentId, failed_at_launch: true }),
  };
}
