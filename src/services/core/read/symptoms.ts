/**
 * Converts the scheduler's problems into the symptoms that it reports to the leading master. Adds advice and evidence
 * for root cause analysis, and omits planned disruptions. Pure; `now` is in Unix ms.
 */

import { sh } from '../../../base/text/shell-word.js';
import type { Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { canNeverStart } from '../../api/messages/queue-messages.js';
import { toSymptom } from '../../api/messages/symptom.js';
import { type App, isRolloutActive } from '../../api/records/apps.js';
import { isRunFinished, type Job } from '../../api/records/jobs.js';
import type { ServiceProblem } from '../../api/records/problems.js';
import type { Verdict } from '../../api/verdict.js';
import { adviseOnBlocker, adviseOnFailure } from '../../diagnosis/app-advice.js';
import { type AppFacts, findObstacle, type Obstacle, RECENT_FAILURE_MS } from '../../diagnosis/app-obstacle.js';
import { findLongestStreak } from '../../diagnosis/app-verdict.js';
import { adviseOnEarlierFailure } from '../../diagnosis/run-advice.js';
import { verdictOf } from '../../diagnosis/verdict.js';
import { effectiveRolloutPolicy } from '../../spec/app-traits.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { findReleaseOf } from '../model/releases.js';
import type { ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';
import { STALLED_MS } from '../rollouts/rollouts.js';
import { listProjects } from '../state/projects.js';
import { appFactsOf, isReadyInstance } from './app-facts.js';
import {
  appStatusOf,
  DEPLOYMENT_GRACE_MS,
  findJobProblem,
  findProjectProblem,
  mayHaveProblem,
  toAgentProblem,
  toOrphanProblem,
} from './problems.js';

interface AffectedApp extends AppFacts {
  readonly now: number;
  readonly problem: ServiceProblem;
  readonly verdict: Verdict;
  readonly obstacle: Obstacle | undefined;
  /** True while tasks of the current configuration keep failing. */
  readonly hasStreak: boolean;
}

type Code = ServiceProblem['code'];

const MAX_AGENTS = 20;
const SHORTAGES: readonly Code[] = ['down', 'degraded'];
const FAILED_DEPLOYMENTS: readonly Code[] = ['deployment-failed', 'rolled-back'];
/** The problems that result from the state of an app's instances. Other problems are reported without evidence. */
const OF_INSTANCES: readonly Code[] = [
  ...SHORTAGES,
  ...FAILED_DEPLOYMENTS,
  'failing',
  'stalled',
  'unplaced',
  'restarted',
];

/**
 * Yields the symptoms of apps, jobs, orphaned reservations, projects and failing agents. Yields undefined for a
 * workload without a symptom, so that the caller can pause between workloads.
 */
export function* generateSymptoms(view: ServicesView, jobs: JobsView, now: number): Generator<Symptom | undefined> {
  for (const app of view.apps.values())
    yield mayHaveProblem(view, app, now) ? findAppSymptom(view, app, now) : undefined;
  for (const job of jobs.jobs.values()) yield findJobSymptom(view, jobs, job, now);
  for (const orphan of view.orphans()) yield { ...toSymptom(toOrphanProblem(orphan)), role: orphan.role };
  for (const project of listProjects(view, jobs)) {
    const problem = findProjectProblem(project, now);
    const [{ number, plan }] = project;
    yield problem && { ...toSymptom(problem), role: plan.spec.role, project: problem.id, deployment: String(number) };
  }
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
function hostUserOf(spec: App['spec'] | Job['spec']['run']): string | undefined {
  return spec.imageSemantics === 'docker' ? spec.hostUser : spec.user;
}

function findAppSymptom(view: ServicesView, app: App, now: number): Symptom | undefined {
  const { problem, verdict } = appStatusOf(view, app, now);
  if (problem === undefined) return undefined;
  const symptom = { ...toSymptom(problem), role: app.spec.role, user: hostUserOf(app.spec) };
  if (!OF_INSTANCES.includes(problem.code)) return symptom;
  const facts = appFactsOf(view, app, now);
  const hasStreak = findLongestStreak(facts, now) !== undefined;
  const affected = { ...facts, hasStreak, now, obstacle: findObstacle(facts, now), problem, verdict };
  if (isExpected(affected)) return undefined;
  const evidence = { ...findPlacementEvidence(affected), ...findFailureEvidence(affected) };
  const isPlanned = isInPlannedDowntime(affected);
  const isNewVersion = evidence.deployment !== undefined && !FAILED_DEPLOYMENTS.includes(problem.code);
  return {
    ...symptom,
    ...evidence,
    ...((isPlanned || affected.obstacle?.code === 'awaiting-dependency') && { severity: 'WARNING' }),
    planned: isPlanned || undefined,
    title: `${symptom.title}${isNewVersion ? ', after a deployment' : ''}`,
    project: findReleaseOf(view, app)?.project,
    advice: adviseOnApp(affected),
  };
}

/**
 * Whether the app's problem is expected and need not be reported: the app is being started, moved or rolled back on
 * request, or has recovered from an agent failure.
 */
function isExpected(app: AffectedApp): boolean {
  const { hasStreak, instances, lastFailure, now, obstacle, problem, rollout, spec, verdict } = app;
  if (problem.code === 'rolled-back')
    return rollout?.failure?.code === 'cancelled' || effectiveRolloutPolicy(spec).onFailure !== 'rollback';
  if (hasStreak || verdict.state === 'failed') return false;
  if (problem.code === 'restarted') return !hasRecentFailure(app) || lastFailure?.cause === 'launch';
  if (!SHORTAGES.includes(problem.code) || hasRecentFailure(app)) return false;
  const ageMs = now - (rollout !== undefined && isRolloutActive(rollout) ? rollout.progressAt : problem.since);
  if (obstacle?.code === 'awaiting-dependency') return ageMs < STALLED_MS;
  if (obstacle !== undefined && obstacle.code !== 'starting') return false;
  const isLaunching = instances.some(({ task }) => task?.state === 'TASK_STARTING');
  return ageMs < (isLaunching ? STALLED_MS : DEPLOYMENT_GRACE_MS);
}

function hasRecentFailure({ lastFailure, now }: AffectedApp): boolean {
  if (lastFailure === undefined || now - lastFailure.at >= RECENT_FAILURE_MS || lastFailure.cause === 'drain')
    return false;
  return ['TASK_FAILED', 'TASK_ERROR', 'TASK_KILLED', 'TASK_FINISHED'].includes(lastFailure.state);
}

function listBlockedVolumes({ instances, reservations = [], sharedVolumes = [] }: AffectedApp) {
  const missing = new Set(instances.filter((instance) => !isReadyInstance(instance)).map(({ id }) => id));
  const shared = missing.size === 0 ? [] : sharedVolumes.flatMap(({ current }) => current ?? []);
  return [...reservations.filter(({ instanceId }) => missing.has(instanceId)), ...shared].flatMap(
    ({ full, obstacle, place: { agentId, host } }) => (obstacle === undefined ? [] : { agentId, full, host, obstacle }),
  );
}

/** Whether all missing instances wait for volumes on agents that an operator has taken out of service. */
function isInPlannedDowntime(app: AffectedApp): boolean {
  const planned = listBlockedVolumes(app).filter(
    ({ full, obstacle }) => obstacle === 'maintenance' || (obstacle === 'draining' && full === undefined),
  );
  return planned.length > 0 && (app.ready === 0 || planned.length >= app.wanted - app.ready);
}

function findPlacementEvidence(app: AffectedApp): Partial<Symptom> {
  const { instances, lastFailure, obstacle, spec, wait } = app;
  const isUnplaced = obstacle?.code === 'unplaced';
  // Count a lost instance that was replaced as missing only while its replacement cannot be placed.
  const missing = instances.filter((one) => !isReadyInstance(one) && (one.phase !== 'replaced' || isUnplaced));
  const places = [
    ...listBlockedVolumes(app),
    ...missing
      .sort((a, b) => Number(b.isAgentAway ?? false) - Number(a.isAgentAway ?? false))
      .map(({ place }) => place),
    isUnplaced ? lastFailure : undefined,
  ];
  const { cpus, disk, gpus, mem } = spec;
  return {
    agent_ids: [...new Set(places.flatMap((place) => place?.agentId ?? []))].slice(0, MAX_AGENTS),
    uses_bridge: spec.networks.some(({ mode }) => mode !== 'host'),
    ...((isUnplaced || obstacle?.code === 'over-quota') && {
      waiting: { cpus, disk, gpus, mem },
      waiting_count: wait?.count,
    }),
  };
}

function findFailureEvidence(app: AffectedApp): Partial<Symptom> {
  const { awaitedSecret, hasStreak, isUnproven, lastFailure, obstacle, problem, rollout } = app;
  if (awaitedSecret !== undefined) return {};
  const hasFailed = FAILED_DEPLOYMENTS.includes(problem.code);
  const isCurrent =
    hasStreak || hasRecentFailure(app) || [obstacle?.taskId, rollout?.failure?.taskId].includes(lastFailure?.taskId);
  const failure = isCurrent ? lastFailure : undefined;
  const task_id = failure?.taskId ?? obstacle?.taskId;
  return {
    task_id,
    failed_agent_id: failure?.agentId,
    failed_at_launch: failure?.cause === 'launch' || failure?.cause === 'docker-engine',
    deployment:
      hasFailed || (isUnproven && task_id !== undefined) ? (rollout?.deploymentId ?? failure?.version) : undefined,
  };
}

/** Returns the verdict's advice, without the alternatives that replace data or do not address the cause. */
function adviseOnApp(app: AffectedApp): Symptom['advice'] {
  const { hasStreak, isUnproven, obstacle, problem, rollout, spec, verdict } = app;
  const name = spec.id.slice(1);
  const why = sh`mesoctl why app ${name}`;
  const advise = ({ text, commands = [] }: { text: string | undefined; commands?: readonly string[] | undefined }) => ({
    text,
    commands: [...new Set([why, ...commands])],
  });
  const [blocked] = listBlockedVolumes(app);
  if (blocked !== undefined) return advise(adviseOnBlocker(blocked));
  if (obstacle?.code === 'volume-unavailable') return advise({ text: obstacle.advice?.text });
  if (problem.code === 'rolled-back')
    return advise({ text: 'The previous version runs again. Deploy a corrected definition.' });
  if (verdict.state === 'failed' && rollout?.state === 'paused')
    return advise({
      text: 'Return to the previous version, and deploy a corrected definition.',
      commands: app.projectUndo ?? [sh`mesoctl app abort ${name}`],
    });
  const isOldFailure = !isUnproven && verdict.code !== 'run-failed' && (hasStreak || problem.code === 'restarted');
  if (isOldFailure) return advise(obstacle?.advice ?? adviseOnFailure(app));
  return advise({ text: verdict.advice, commands: verdict.try });
}

/** Whether neither a schedule, another job nor a release starts the job's runs. */
function isStartedByHand({ projects }: ServicesView, { spec }: Job): boolean {
  const step = projects.get(projectNameOf(spec.id) ?? '')?.[0].steps[spec.id];
  return spec.schedules.length === 0 && spec.dependencies === undefined && step?.migration === undefined;
}

function findJobSymptom(view: ServicesView, jobs: JobsView, job: Job, now: number): Symptom | undefined {
  const problem = findJobProblem(job, jobs, view.secrets, now, view.backupGaps);
  if (problem === undefined) return undefined;
  const symptom: Symptom = {
    ...toSymptom(problem),
    ...(problem.code === 'run-failed' && isStartedByHand(view, job) && { severity: 'WARNING' }),
    role: job.spec.run.role,
    user: hostUserOf(job.spec.run),
  };
  const runs = jobs.runsOf(job.spec.id);
  const run = runs.find((one) => {
    if (problem.code === 'run-failed' || problem.code === 'backup-stale')
      return isRunFinished(one) && one.state !== 'skipped';
    const queued = problem.code === 'unplaced' ? jobs.queue.find(one.id) : undefined;
    return queued !== undefined && canNeverStart(queued);
  });
  if (run === undefined) return symptom;
  const queued = jobs.queue.find(run.id);
  const verdict = verdictOf({ kind: 'run', run: { ...run, queued } });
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
