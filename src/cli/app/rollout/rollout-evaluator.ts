/** Decides from the reports of an app whether a change has succeeded, has failed or is still under way. Pure. */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun, formatElapsedMs } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { effectiveRolloutPolicy } from '../../../services/api/definitions.js';
import { formatFailedCheckCause } from '../../../services/api/messages/failed-check.js';
import { simplifyFailureMessage } from '../../../services/api/messages/plain-cause.js';
import { describeUnavailableSecret } from '../../../services/api/messages/secret-messages.js';
import type { Rollout } from '../../../services/api/records/apps.js';
import type { AppReport } from '../../../services/api/reports.js';
import { appDisplayName } from '../../../views/fields/services/app-name.js';
import type { AppObservation } from '../app-watch.js';
import type { FailedTask } from './failure-report.js';
import { needsManualAction } from './paused-rollout.js';

export interface RolloutExpectation {
  readonly deploymentId: string;
  /** True if the command created the app. */
  readonly isNew: boolean;
  /** True if the command requested the previous version, in which case a rollback is a success. */
  readonly isRollingBack: boolean;
}

/** Number of consecutive failed launches after which the change is reported as failed. */
const MAX_FAILED_STARTS = 3;
/** Tolerance for version timestamps, which can be slightly ahead of the clock because they must be unique. */
const VERSION_LEAD_MS = 1_000;

const FAILED_CHANGES: Readonly<Partial<Record<Rollout['state'], string>>> = {
  failed: 'the deployment failed',
  returned: 'the deployment failed and was rolled back',
  cancelled: 'the deployment was superseded by another one',
};

export class RolloutEvaluator {
  /** The newest report. */
  report: AppReport | undefined;
  /** The failed task to report. It is retained across reports, because a rollback removes the failed instances. */
  failedTask: FailedTask | undefined;
  readonly #name: string;
  readonly #expected: RolloutExpectation;
  readonly #confirmedTasks = new Set<string>();
  /** New tasks that were killed for a failed health check or a stalled launch. Each is replaced by another instance. */
  readonly #killedTasks = new Set<string>();
  /** When the change was accepted, by the scheduler's clock. */
  #changedAt: number | undefined;

  constructor(id: string, expected: RolloutExpectation) {
    this.#name = appDisplayName(id);
    this.#expected = expected;
  }

  get changedAt(): number | undefined {
    return this.#changedAt;
  }

  /**
   * Returns the report once all desired instances are ready or the change needs manual action. Throws REFUSED or
   * TASK_FAILED if the change fails.
   */
  evaluate({ report, starts }: AppObservation): AppReport | undefined {
    const { deploymentId, isRollingBack } = this.#expected;
    if (report === undefined || report.state === 'deleting')
      throw new MesoError('REFUSED', `${this.#name} was deleted during the deployment`, {
        suggestions: ['mesoctl app list'],
      });
    this.report = report;
    // Versions never decrease, so they stay ahead of a clock that was set back. The event has the real time.
    const acceptedAt = report.events?.find(({ type }) => type === 'changed')?.at ?? Number.POSITIVE_INFINITY;
    this.#changedAt ??= Math.min(Date.parse(report.version), acceptedAt);
    const found = failedTaskOf(report, this.#changedAt);
    // A queued secret update starts in the step in which the awaited deployment fails.
    const rollout = report.precedingRollout?.deploymentId === deploymentId ? report.precedingRollout : report.rollout;
    const isRolledBack = rollout?.state === 'returning' || rollout?.state === 'returned';
    this.failedTask = isRolledBack ? (this.failedTask ?? found) : (found ?? this.failedTask);
    this.#refuseNeverRan(report, starts);
    if (!(isRollingBack && rollout?.state === 'returned')) this.#refuseFailedChange(rollout);
    this.#refuseCrashLoop(report, starts);
    if (needsManualAction(report, deploymentId)) return report;
    const placeable = report.wanted - (report.wait?.fullAgents?.count ?? 0);
    return !report.deployments.includes(deploymentId) && report.ready >= placeable ? report : undefined;
  }

  /**
   * Returns true if earlier calls have already seen every running task that the change started. A task without checks
   * is ready as soon as its process exists, so the caller must observe each new task twice, with a pause in between.
   */
  isConfirmed(report: AppReport): boolean {
    if (needsManualAction(report, this.#expected.deploymentId)) return true;
    const known = this.#confirmedTasks.size;
    const since = (this.#changedAt ?? 0) - VERSION_LEAD_MS;
    for (const { phase, place, taskId } of report.instances ?? [])
      if (phase === 'running' && (place?.launchedAt ?? 0) >= since) this.#confirmedTasks.add(taskId);
    return this.#confirmedTasks.size === known;
  }

  #refuseNeverRan(report: AppReport, starts: AppObservation['starts']): void {
    if (!this.#expected.isNew || starts.hasRun || starts.failed < MAX_FAILED_STARTS) return;
    const why = starts.message || (report.lastFailure?.message ?? 'the agent gave no reason');
    const message = `${this.#name} failed to start ${starts.failed} times: ${simplifyFailureMessage(why)}`;
    throw new MesoError('TASK_FAILED', message, {
      details: { app: report.id, failure: report.lastFailure },
      suggestions: this.#remedies(report),
    });
  }

  #refuseCrashLoop(report: AppReport, { exits }: AppObservation['starts']): void {
    const { deployments, instances = [], rollout, spec } = report;
    const isDeploying = deployments.includes(this.#expected.deploymentId);
    // The scheduler is going to pause or roll back this deployment, and the user wants to know that outcome.
    if (isDeploying && !this.#expected.isNew && effectiveRolloutPolicy(spec).onFailure !== 'none') return;
    if (isDeploying) this.#refuseRepeatedKills(report);
    for (const { id, version } of instances) {
      const exit = exits?.get(id);
      if (exit === undefined || exit.count < MAX_FAILED_STARTS || (isDeploying && version !== rollout?.to)) continue;
      this.failedTask = exit;
      const why = exit.message === '' ? '.' : `: ${simplifyFailureMessage(exit.message)}`;
      const message = `${this.#name} is in a crash loop: its task exited ${exit.count} times${why} The scheduler will keep restarting the app.`;
      throw new MesoError('TASK_FAILED', message, {
        details: { app: report.id, failure: report.lastFailure },
        suggestions: this.#remedies(report),
      });
    }
  }

  #refuseRepeatedKills(report: AppReport): void {
    const { instances = [], lastFailure: failure, rollout } = report;
    if (failure?.state !== 'TASK_KILLED' || failure.version !== rollout?.to || failure.at < (this.#changedAt ?? 0))
      return;
    const { size } = this.#killedTasks.add(failure.taskId);
    if (size < MAX_FAILED_STARTS || instances.some(({ isReady, version }) => isReady && version === rollout.to)) return;
    const message = `${this.#name} does not become ready: ${size} new tasks were killed. ${simplifyFailureMessage(failure.message)} The scheduler will keep restarting the app.`;
    throw new MesoError('TASK_FAILED', message, {
      details: { app: report.id, failure },
      suggestions: this.#remedies(report),
    });
  }

  #remedies({ deployments, rollout, versions }: AppReport): readonly string[] {
    const name = this.#name;
    const why = sh`mesoctl why app ${name}`;
    const force = deployments.length > 0 ? ' --force' : '';
    if (versions.length === 1) return [why, `${sh`mesoctl app set ${name}`}${force} -- COMMAND`];
    const canAbort = deployments.length > 0 && rollout?.from !== undefined && rollout.from !== rollout.to;
    return [why, canAbort ? sh`mesoctl app abort ${name}` : sh`mesoctl app rollback ${name}`];
  }

  #refuseFailedChange(rollout: Rollout | undefined): void {
    if (rollout?.deploymentId !== this.#expected.deploymentId) return;
    const name = this.#name;
    const hasReason = rollout.reason !== undefined;
    const isPaused = rollout.state === 'paused' && hasReason;
    const isAbandoned = rollout.state === 'blocked' && hasReason;
    const ended = isAbandoned ? 'the deployment was not started' : FAILED_CHANGES[rollout.state];
    const what = isPaused ? 'the deployment failed and is paused' : ended;
    if (what === undefined) return;
    const why = rollout.reason === undefined ? '.' : `: ${simplifyFailureMessage(rollout.reason)}`;
    const steps = [sh`mesoctl app resume ${name}`, sh`mesoctl app abort ${name}`];
    throw new MesoError('TASK_FAILED', `${name}: ${what}${why}`, {
      details: { rollout },
      suggestions: isPaused || isAbandoned ? steps : [sh`mesoctl app show ${name}`],
    });
  }
}

/** Returns the last task that failed since the change, or else a new task that is running but not ready. */
function failedTaskOf({ instances = [], lastFailure }: AppReport, changedAt: number): FailedTask | undefined {
  if (lastFailure !== undefined && lastFailure.at >= changedAt)
    return { taskId: lastFailure.taskId, message: lastFailure.message || lastFailure.state };
  const unready = instances.find(
    ({ isReady, phase, place }) => phase === 'running' && !isReady && (place?.launchedAt ?? 0) >= changedAt,
  );
  return unready && { taskId: unready.taskId, message: formatFailedCheckCause(unready) ?? '' };
}

/** Builds the error for a wait that has reached `--timeout`. */
export function rolloutTimeoutError(name: string, report: AppReport | undefined, timeoutMs: number): MesoError {
  const span = formatElapsedMs(timeoutMs);
  const details = { app: report?.id, ready: report?.ready, wanted: report?.wanted };
  const suggestions = [sh`mesoctl why app ${name}`, sh`mesoctl app show ${name}`];
  if (report?.awaitedSecret !== undefined) {
    const message = `${name} was not ready within ${span}: ${describeUnavailableSecret(report.awaitedSecret)}. The deployment continues when the secret is available.`;
    return new MesoError('TIMEOUT', message, { details, suggestions });
  }
  if (report?.wait?.delayLeftMs === 0 && report.ready === 0)
    return new MesoError('NO_FIT', `${name} was not placed within ${span}. It stays queued.`, { details, suggestions });
  const left = report === undefined ? '' : `: ${report.ready} of ${formatCountWithNoun(report.wanted, 'instance')}`;
  return new MesoError('TIMEOUT', `${name} was not ready within ${span}${left}. The deployment continues.`, {
    details,
    suggestions,
  });
}
