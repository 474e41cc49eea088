/**
 * Adds verdicts to reports from schedulers older than 0.3.0. They track neither stability periods nor failure counts,
 * so both are derived from a report's instances and ended tasks. List responses omit those fields, so their verdicts
 * are less precise.
 */

import type { AppReport, InstanceReport, JobReport, RunReport } from '../api/reports.js';
import { isLiveInstance } from '../diagnosis/app-obstacle.js';
import { rolloutFailureOf } from '../diagnosis/app-verdict.js';
import { assessApp } from '../diagnosis/assess-app.js';
import { DEFAULT_STABILITY_PERIOD_MS, extendStreak, isInCrashLoop } from '../diagnosis/failure-streak.js';
import { judgeJob, judgeRun } from '../diagnosis/run-verdict.js';
import type { Rollout } from '../records/apps.js';
import { parseTaskId } from '../records/instance-id.js';
import type { EndedTask, FailureStreak } from '../records/instances.js';
import { findDecidingRun } from '../records/jobs.js';
import { effectiveRolloutPolicy } from '../spec/app-traits.js';

type EarlierAppReport = Omit<AppReport, 'verdict'>;
type EarlierJobReport = Omit<JobReport, 'runs' | 'verdict'> & {
  readonly runs: readonly Omit<RunReport, 'verdict'>[];
};

const EXITS: ReadonlySet<EndedTask['state']> = new Set(['TASK_FAILED', 'TASK_ERROR', 'TASK_FINISHED', 'TASK_DROPPED']);
/** A configuration older than this is treated as stable, even if one of its tasks started recently. */
const NEW_CONFIGURATION_MS = 5 * 60_000;

/** Adds a verdict to an older scheduler's app report. `now` is in Unix ms. */
export function withAppVerdict(report: EarlierAppReport, now: number): AppReport {
  const { spec, state } = report;
  const all = report.instances?.map((instance) => ({ ...instance, failures: streakOf(report, instance) }));
  const instances = all?.map((one) => (isInCrashLoop(one, now) ? { ...one, isReady: false } : one));
  const looping = all?.filter((one) => one.isReady && isInCrashLoop(one, now)).length ?? 0;
  const live = instances?.filter((instance) => isLiveInstance(spec, instance)) ?? [];
  const rollout = report.rollout && {
    ...report.rollout,
    failure: rolloutFailureOf(report.rollout, report.lastFailure),
  };
  const configuration = rollout?.to ?? live.at(-1)?.version;
  const periodMs = DEFAULT_STABILITY_PERIOD_MS - effectiveRolloutPolicy(spec).minHealthySeconds * 1000;
  const isYoung = ({ phaseSince }: InstanceReport) => now - phaseSince < DEFAULT_STABILITY_PERIOD_MS;
  const isNew = configuration === report.version && now - Date.parse(configuration) < NEW_CONFIGURATION_MS;
  const isUnproven = isNew && periodMs > 0 && live.some(isYoung);
  const versions = versionsOf(report, rollout, configuration);
  const ready = report.ready - looping;
  const derived = {
    ready,
    rollout,
    isUnproven,
    isDeleting: state === 'deleting',
    isFirstVersion: versions.length === 1,
    instances: live.map((instance) => ({ ...instance, configId: instance.version })),
  };
  const verdict = assessApp({ ...report, ...derived }, now).verdict;
  return { ...report, instances, ready, versions, verdict };
}

export function withJobVerdict(report: EarlierJobReport): JobReport {
  const runs = report.runs.map((run) => ({ ...run, verdict: judgeRun(run) }));
  return { ...report, runs, verdict: judgeJob({ ...report, run: findDecidingRun(runs) }) };
}

/**
 * Returns the instance's failure streak, from its tasks' exits or else from the scheduler's kills. Each task is assumed
 * to have run since the previous exit.
 */
function streakOf(
  { endedTasks = [], events = [], lastFailure }: EarlierAppReport,
  instance: InstanceReport,
): FailureStreak | undefined {
  let streak: FailureStreak | undefined;
  let previous: { readonly at: number; readonly incarnation: number } | undefined;
  for (const { at, message, reason, state, taskId } of endedTasks.toReversed()) {
    const task = parseTaskId(taskId);
    // Ignore exits from before the current version, because an instance with volumes keeps its id across versions.
    // Count each incarnation once, because the containers of a pod exit together.
    const isOwn = task?.instanceId === instance.id && at >= Date.parse(instance.version);
    if (!isOwn || !EXITS.has(state) || task.incarnation === previous?.incarnation) continue;
    const hasRun = reason !== 'REASON_CONTAINER_LAUNCH_FAILED' && state !== 'TASK_ERROR' && state !== 'TASK_DROPPED';
    const failed = { code: hasRun ? 'crash-loop' : 'launch-failed', taskId, message: message || state } as const;
    streak = extendStreak(streak, failed, hasRun ? at - (previous?.at ?? at) : 0, DEFAULT_STABILITY_PERIOD_MS);
    previous = { at, incarnation: task.incarnation };
  }
  if (streak !== undefined || instance.hasBeenReady === true) return streak;
  // Count scheduler kills from the app's events, because a killed task's replacement has a different instance id.
  const kills = events.find(({ taskId, type }) => type === 'killed' && taskId === lastFailure?.taskId);
  if (kills === undefined || lastFailure?.state !== 'TASK_KILLED' || lastFailure.version !== instance.version)
    return undefined;
  const { message, taskId } = lastFailure;
  return { code: 'unhealthy', count: kills.repeats?.count ?? 1, taskId, message, recoveryMs: 0 };
}

/**
 * Returns the version history with `failure` set on the version that failed, and `isContinuation` on the versions that
 * keep the current configuration.
 */
function versionsOf(
  { lastFailure, precedingRollout, versions }: EarlierAppReport,
  rollout: Rollout | undefined,
  configuration: string | undefined,
): AppReport['versions'] {
  const isRolledBack = rollout?.failure?.isRolledBack === true;
  // Check `precedingRollout` too, because a queued secret update replaces a rollout as soon as its deployment ends.
  const preceding = precedingRollout && rolloutFailureOf(precedingRollout, lastFailure);
  const failedAt = preceding?.isRolledBack === true ? 2 : 1;
  return versions.map((one, at) => ({
    ...one,
    failure: at === failedAt ? (preceding ?? (isRolledBack ? rollout.failure : undefined)) : undefined,
    isContinuation: (!isRolledBack && configuration !== undefined && one.version > configuration) || undefined,
  }));
}
