/** Converts scheduler reports to the app, instance, job and run rows that the web UI and `top` display. Pure. */

import { hostAndPort } from '../../../net/address.js';
import { formatFailedCheckCause } from '../../../services/api/messages/failed-check.js';
import {
  canNeverStart,
  describeWaitReason,
  formatTaskSize,
  shortRunName,
} from '../../../services/api/messages/queue-messages.js';
import type { AppReport, JobReport, OverviewReport, QueueEntry } from '../../../services/api/reports.js';
import type { RunMember } from '../../../services/records/jobs.js';
import { formatMemberId } from '../../../services/records/run-id.js';
import { labelOfJob } from '../../../wire/job-label.js';
import { severityRank } from '../health/health.js';
import {
  appStateLabel,
  hasPersistentData,
  rolloutText,
  severityOfApp,
  targetsText,
  unresolvedFailureOf,
} from './app.js';
import { advertisedHostOf } from './app-name.js';
import {
  currentExitStatus,
  isRunActive,
  isSuspended,
  memberNoun,
  ownerOfJob,
  runMessageText,
  runProgressText,
  runStateLabel,
  scheduleText,
  severityOfJob,
  severityOfRun,
} from './job.js';
import { toListedProject } from './project-rows.js';
import type {
  AppFailure,
  AppRollout,
  AppRow,
  InstanceRow,
  JobRow,
  QueueRow,
  RolloutControlAction,
  RunRow,
  ServicesOverview,
} from './service-rows.js';

type Instance = NonNullable<AppReport['instances']>[number];
type Rollout = NonNullable<AppReport['rollout']>;
type Run = JobReport['runs'][number];

export function appRow(report: AppReport): AppRow {
  const { id, ready, spec, verdict, version, wanted } = report;
  return {
    key: id,
    severity: severityOfApp(report),
    state: appStateLabel(report),
    verdict: verdict.code,
    note: noteOf(report),
    wanted,
    ready,
    cpus: spec.cpus,
    memMb: spec.mem,
    used: report.used,
    traffic: report.traffic,
    hasData: hasPersistentData(spec) || undefined,
    changedAt: Date.parse(version) / 1000,
    failure: failureOf(report),
  };
}

/**
 * Returns the note of an app's row. It prefers the problem's cause, because the verdict's message repeats the row's
 * name and counts.
 */
function noteOf(report: AppReport): string {
  const { problem, state, verdict } = report;
  const progress = verdict.code === 'starting' && report.wait === undefined ? appRollout(report)?.text : undefined;
  if (verdict.state !== 'ok') return problem?.cause ?? progress ?? verdict.message;
  if (problem !== undefined) return `It ${problem.summary}${problem.cause ? `: ${problem.cause}` : ''}.`;
  return state === 'deploying' ? 'Other apps of its deployment have not finished.' : '';
}

/**
 * Converts the scheduler's overview report to display rows. Returns undefined if there are no projects, apps or jobs.
 */
export function toServicesOverview(report: OverviewReport): ServicesOverview | undefined {
  const { apps, deployments, jobs, projects = { total: 0, rows: [] }, routes } = report;
  if (projects.total + apps.total + jobs.total === 0) return undefined;
  const rollouts = deployments.rows.map(({ rollout, ...counts }) => ({
    key: rollout.appId,
    text: rolloutText(rollout),
    ...counts,
  }));
  return {
    projects: { ...projects, rows: projects.rows.map(toListedProject) },
    apps: { ...apps, rows: apps.rows.map(appRow) },
    deployments: { ...deployments, rows: rollouts },
    jobs: { ...jobs, rows: jobs.rows.map((job) => jobRow(job, undefined)) },
    routes,
  };
}

function failureOf(report: AppReport): AppFailure | null {
  const lastFailure = unresolvedFailureOf(report);
  if (lastFailure === undefined) return null;
  const { at, host, message, state, taskId } = lastFailure;
  const what = message === '' ? state.replace('TASK_', '').toLowerCase() : message;
  return { at: at / 1000, text: `${what}${host === '' ? '' : ` on ${host}`}`, taskId };
}

const STEPS: Readonly<Partial<Record<Rollout['state'], readonly RolloutControlAction[]>>> = {
  rolling: ['pause', 'abort'],
  awaiting: ['promote', 'pause', 'abort'],
  paused: ['resume', 'abort'],
};

export function appRollout(report: AppReport): AppRollout | null {
  const { instances = [], rollout } = report;
  // After a completed rollback, no instance is old or new. The explanation and the events report it.
  if (rollout === undefined || rollout.state === 'returned') return null;
  const done = instances.filter((one) => one.version === rollout.to && isServing(one)).length;
  const targets = targetsText(report);
  const text = `${rolloutText(rollout)}.${targets === undefined ? '' : ` Ready instances of ${targets}.`}`;
  return { state: rollout.state, text, done, steps: STEPS[rollout.state] ?? [] };
}

/* ---------------------------------------------------------------- instances */

/** Returns an app's instance rows, problems first, then by member or newest. Without `frameworkId`, they have no task keys. */
export function instanceRows({ instances = [], rollout }: AppReport, frameworkId: string | undefined): InstanceRow[] {
  const rows = instances.map((instance): InstanceRow => {
    const { address, id, isLeader, member, phaseSince, place, taskId, version } = instance;
    const port = place?.ports.find((candidate) => candidate !== null) ?? null;
    return {
      key: id,
      member,
      isLeader,
      ...instanceStatus(instance),
      isOld: rollout !== undefined && version !== rollout.to,
      task: place === undefined || frameworkId === undefined ? '' : `${frameworkId}/${taskId}`,
      agentId: place?.agentId ?? '',
      host: place?.host ?? '',
      address: address ?? (port === null || place === undefined ? '' : hostAndPort(advertisedHostOf(place), port)),
      since: phaseSince / 1000,
    };
  });
  return rows.sort(
    (a, b) => severityRank(a.severity) - severityRank(b.severity) || compareMembers(a, b) || b.since - a.since,
  );
}

/** Orders members by their index. Other instances compare as equal. */
export function compareMembers(
  { member: a = '' }: Pick<InstanceRow, 'member'>,
  { member: b = '' }: Pick<InstanceRow, 'member'>,
): number {
  return a.length - b.length || (a < b ? -1 : Number(a !== b));
}

function isServing({ isReady, phase }: Instance): boolean {
  return phase === 'running' && isReady;
}

function instanceStatus(instance: Instance): Pick<InstanceRow, 'severity' | 'state' | 'note'> {
  const { failures, finished, isHealthy, notBefore, phase, task } = instance;
  if (finished?.outcome === 'completed') return { severity: 'normal', state: 'Completed', note: '' };
  if (finished !== undefined) return { severity: 'bad', state: 'Failed', note: failures?.message ?? '' };
  const message = task?.message ?? '';
  switch (phase) {
    case 'waiting':
      return {
        severity: 'waiting',
        state: 'Waiting',
        note: notBefore === undefined ? 'for an agent' : 'to restart',
      };
    case 'placed':
    case 'starting':
      return { severity: 'waiting', state: 'Starting', note: message };
    case 'unreachable':
      return { severity: 'unknown', state: 'Unreachable', note: 'agent is not responding' };
    case 'replaced':
      return { severity: 'unknown', state: 'Unreachable', note: 'replaced by another instance' };
    case 'stopping':
      return { severity: 'waiting', state: 'Stopping', note: '' };
    case 'running': {
      if (isServing(instance)) return { severity: 'normal', state: 'Ready', note: '' };
      const cause = formatFailedCheckCause(instance);
      if (isHealthy === false)
        return { severity: 'bad', state: 'Unhealthy', note: cause ?? 'health checks are failing' };
      return { severity: 'waiting', state: 'Not ready', note: cause ?? 'checks have not passed yet' };
    }
  }
}

/* ---------------------------------------------------------------- jobs */

export function jobRow(report: JobReport, frameworkId: string | undefined): JobRow {
  const {
    nextDueAt,
    runs: [last],
    spec,
  } = report;
  return {
    key: spec.id,
    severity: severityOfJob(report),
    verdict: report.verdict.code,
    last: last === undefined ? null : runRow(last, frameworkId),
    nextAt: nextDueAt === undefined ? null : nextDueAt / 1000,
    schedule: scheduleText(spec),
    label: labelOfJob(spec),
    owner: ownerOfJob(report),
    used: report.used,
    isSuspended: isSuspended(report),
  };
}

export function runRow(run: Run, frameworkId: string | undefined): RunRow {
  const { dueAt, endedAt, id, place, startedAt, taskId } = run;
  return {
    key: id,
    severity: severityOfRun(run),
    state: runStateLabel(run),
    note: runProgressText(run) || outcomeText(run),
    at: (endedAt ?? startedAt ?? dueAt) / 1000,
    startedAt: startedAt === undefined ? null : startedAt / 1000,
    endedAt: endedAt === undefined ? null : endedAt / 1000,
    task: place === undefined || frameworkId === undefined ? '' : `${frameworkId}/${taskId}`,
    host: place?.host ?? '',
    step: stepOf(run),
  };
}

export function memberRow(run: Run, member: RunMember, frameworkId: string | undefined): RunRow {
  const { agentId, host = '', index, taskId } = member;
  return {
    key: formatMemberId(run.id, index),
    member: `${memberNoun(run)} ${index}`,
    severity: severityOfRun(member),
    state: runStateLabel(member),
    note: outcomeText(member),
    at: run.dueAt / 1000,
    startedAt: null,
    endedAt: null,
    task: agentId === undefined || frameworkId === undefined ? '' : `${frameworkId}/${taskId}`,
    host,
    step: null,
  };
}

function outcomeText(run: Run | RunMember): string {
  const exitStatus = currentExitStatus(run);
  if (exitStatus === undefined) return runMessageText(run);
  return exitStatus === 0 ? '' : `exit status ${exitStatus}`;
}

export function queueRow(entry: QueueEntry, index: number): QueueRow {
  const { account = '', activity, jobId, label = '', needs, position = null, priority, role, runId, since } = entry;
  const queued = entry.reason && { ...entry, reason: entry.reason };
  const [host = '', ...otherHosts] = activity?.hosts ?? [];
  return {
    key: runId,
    severity: queued && canNeverStart(queued) ? 'bad' : 'normal',
    name: shortRunName(runId),
    job: jobId,
    index,
    role,
    position,
    account,
    priority,
    needs: `${needs.count > 1 ? `${needs.count} x ` : ''}${formatTaskSize(needs)}`,
    since: since / 1000,
    startsBy: entry.estimatedStartAt === undefined ? null : entry.estimatedStartAt / 1000,
    usagePercent: entry.usageShare === undefined ? null : Math.round(100 * entry.usageShare),
    note: queued ? describeWaitReason(queued) : '',
    label,
    state: entry.state ?? 'waiting',
    gpus: needs.gpus * (activity?.tasks ?? 0),
    gpuUtilization: activity?.gpuUtilization ?? null,
    hosts: otherHosts.length === 0 ? host : `${host}+${otherHosts.length}`,
    endsBy: activity?.deadlineAt === undefined ? null : activity.deadlineAt / 1000,
  };
}

function stepOf(run: Run): RunRow['step'] {
  if (isRunActive(run)) return run.ending === undefined ? 'stop' : null;
  return run.state === 'succeeded' ? null : 'retry';
}
