/**
 * Waits for a deployment and reports its outcome. A signal or the timeout stops only the wait; the deployment
 * continues.
 */

import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { createSharedAbortController, removeListenerLimit } from '../../../base/system/shared-signal.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { clampTimerDelay } from '../../../base/timer-delay.js';
import { describeUnavailableSecret } from '../../../services/api/messages/secret-messages.js';
import type { AppReport } from '../../../services/api/reports.js';
import { explainBlockedBridge } from '../../../views/explain/blocked-bridge.js';
import { appDisplayName } from '../../../views/fields/services/app-name.js';
import { collectTaskWarnings, formatTaskWarning } from '../../../views/fields/services/task-warnings.js';
import { Progress } from '../../output/progress.js';
import { type AppObservation, AppWatch } from '../app-watch.js';
import type { ChangeSession } from '../change-session.js';
import { addFailedTaskLogToError } from './failure-report.js';
import { RolloutEvaluator, rolloutTimeoutError } from './rollout-evaluator.js';
import { summarizeHeldInstance, summarizePlacementWait } from './summarize-wait.js';

/** Minimum uptime of a new task before the command reports success. */
const CONFIRM_MS = 2_000;
/** Delay before explaining a wait for an agent. Most instances are placed sooner. */
const EXPLAIN_AFTER_MS = 3_000;
const DIAGNOSIS_TIMEOUT_MS = 5_000;

class WaitTimeout extends Error {}

/** Refetches the app until `evaluate` returns a result. */
type Until = <Result>(evaluate: (observation: AppObservation) => Result | undefined) => Promise<Result>;

/** Waits for the deployments of one command. Open it before submitting the change. */
export class RolloutWait {
  readonly #options: ChangeSession;
  readonly #watch: AppWatch;
  readonly #deadline: AbortController;
  /** Aborts at the timeout, or at the first interrupt. */
  readonly #signal: AbortSignal;
  readonly #timer: NodeJS.Timeout;
  readonly startedMs = performance.now();

  private constructor(options: ChangeSession, watch: AppWatch, deadline: AbortController, signal: AbortSignal) {
    this.#options = options;
    this.#watch = watch;
    this.#deadline = deadline;
    this.#signal = signal;
    this.#timer = setTimeout(() => deadline.abort(new WaitTimeout()), clampTimerDelay(options.timeoutMs));
  }

  static async open(options: ChangeSession): Promise<RolloutWait> {
    const deadline = createSharedAbortController();
    const signal = removeListenerLimit(AbortSignal.any([deadline.signal, options.interrupts.stage(0)]));
    return new RolloutWait(options, await AppWatch.open(options.session.services, signal), deadline, signal);
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#watch.close();
  }

  /** The elapsed time, such as `0.6s`. */
  get span(): string {
    return formatElapsedMs(performance.now() - this.startedMs);
  }

  /**
   * Waits until the deployment is complete and all instances are ready, or it needs manual action. Returns undefined if
   * interrupted. Throws TASK_FAILED, NO_FIT or TIMEOUT, with the last log lines of a failed task.
   *
   * `isNew` means that the command created the app. `isRollingBack` means that a rollback was requested.
   */
  async ready(
    id: string,
    deploymentId: string,
    { isNew = false, isRollingBack = false },
  ): Promise<AppReport | undefined> {
    const evaluator = new RolloutEvaluator(id, { deploymentId, isNew, isRollingBack });
    const follow = async (until: Until): Promise<AppReport> => {
      for (;;) {
        const report = await until((observation) => evaluator.evaluate(observation));
        if (evaluator.isConfirmed(report)) return report;
        await pause(CONFIRM_MS, this.#signal);
        // Report success if a short --timeout expires while the app is ready and has had no failure.
        if (this.#deadline.signal.aborted && evaluator.report?.lastFailure === undefined) return report;
      }
    };
    try {
      return await this.#show(id, follow, () => evaluator.report);
    } catch (error) {
      const isTaskError = error instanceof MesoError && (error.code === 'TASK_FAILED' || error.code === 'TIMEOUT');
      if (!isTaskError || evaluator.failedTask === undefined) throw error;
      throw await addFailedTaskLogToError(error, evaluator.failedTask, this.#options.session.cluster);
    } finally {
      if (evaluator.report !== undefined) await this.#printWarnings(evaluator.report, evaluator.changedAt);
    }
  }

  async #printWarnings(report: AppReport, changedAt: number | undefined): Promise<void> {
    const { interrupts, session } = this.#options;
    const warn = (text: string) => session.console.printMessage(`${appDisplayName(report.id)}: warning: ${text}`);
    for (const warning of collectTaskWarnings(report, changedAt)) warn(formatTaskWarning(warning));
    // The deadline of the wait may have passed, possibly because of the firewall.
    const signal = AbortSignal.any([interrupts.stage(0), AbortSignal.timeout(DIAGNOSIS_TIMEOUT_MS)]);
    const blocked = await explainBlockedBridge(session.cluster.client, report, signal);
    if (blocked !== undefined) warn(`${blocked.summary} ${blocked.first_step}`);
  }

  /** Waits until the app is fully deleted. Returns undefined if interrupted. */
  gone(id: string): Promise<true | undefined> {
    return this.until(id, (report) => (report === undefined ? true : undefined));
  }

  /** Waits until `check` returns a result for the app's report. Returns undefined if interrupted. */
  until<Result>(id: string, check: (report: AppReport | undefined) => Result | undefined): Promise<Result | undefined> {
    let last: AppReport | undefined;
    const evaluate = ({ report }: AppObservation): Result | undefined => {
      last = report;
      return check(report);
    };
    return this.#show(
      id,
      (until) => until(evaluate),
      () => last,
    );
  }

  async #show<Result>(
    id: string,
    follow: (until: Until) => Promise<Result>,
    last: () => AppReport | undefined,
  ): Promise<Result | undefined> {
    const { session } = this.#options;
    const name = appDisplayName(id);
    const progress = new Progress(session.console, `${name}: waiting`, () => performance.now());
    const explain = setTimeout(() => void this.#explain(last(), progress), EXPLAIN_AFTER_MS);
    try {
      return await follow((evaluate) =>
        this.#watch.until(id, (observation) => {
          const result = evaluate(observation);
          if (observation.report !== undefined) progress.update(progressOf(observation.report));
          return result;
        }),
      );
    } catch (error) {
      const { first } = this.#options.interrupts;
      if (first === undefined && !(error instanceof WaitTimeout)) throw error;
      progress.end();
      if (first !== undefined) return this.#leave(name);
      throw rolloutTimeoutError(name, last(), this.#options.timeoutMs);
    } finally {
      clearTimeout(explain);
      progress.end();
    }
  }

  #leave(name: string): undefined {
    this.#options.session.console.printMessage(
      `${name}: the deployment continues in the background. See: ${sh`mesoctl app show ${name}`}`,
    );
    return undefined;
  }

  /** Prints why the app is waiting for a secret, a resize or an agent. */
  async #explain(report: AppReport | undefined, progress: Progress): Promise<void> {
    const why = report && (await this.#describeWait(report).catch(() => undefined));
    if (why === undefined || this.#deadline.signal.aborted) return;
    progress.end();
    this.#options.session.console.printMessage(why);
  }

  async #describeWait(report: AppReport): Promise<string | undefined> {
    const [{ session }, { signal }] = [this.#options, this.#deadline];
    if (report.awaitedSecret !== undefined)
      return `${appDisplayName(report.id)} is waiting for a secret: ${describeUnavailableSecret(report.awaitedSecret)}.`;
    const held = await summarizeHeldInstance(session, report, signal);
    if (held !== undefined || report.wait === undefined || report.wait.delayLeftMs > 0) return held;
    // The explanation covers the whole cluster, which misleads if only some agents of an `instances: all` app are full.
    if (report.spec.allAgents === true && report.wait.count < report.wanted) return undefined;
    return `${appDisplayName(report.id)} is waiting for a suitable agent: ${await summarizePlacementWait(session, report, signal)}`;
  }
}

function progressOf({ id, instances = [], ready, rollout, state, wanted }: AppReport): string {
  if (state === 'deleting') return `${appDisplayName(id)}: stopping`;
  const old = instances.filter(({ isReady, version }) => isReady && version !== (rollout?.to ?? version)).length;
  return `${appDisplayName(id)}: ${ready} of ${wanted} ready${old === 0 ? '' : ` (${old} old)`}`;
}
