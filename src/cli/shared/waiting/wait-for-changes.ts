/**
 * Waits for app changes by polling each app's verdict, which is the scheduler's assessment of its state. A signal or
 * the timeout stops only the wait; the deployment continues.
 */

import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { AppReport } from '../../../services/api/reports.js';
import type { AppResource } from '../../../services/api/resources.js';
import type { Verdict } from '../../../services/records/verdict.js';
import type { ChangeSession } from '../sessions/change-session.js';
import { HOLD_MS, LAST_READ_MS, OBSTACLES, RETRY_MS, VerdictWait } from './verdict-wait.js';
import { combineErrors, explainWait, printBridgeWarning, printTaskWarnings, toVerdictError } from './wait-reports.js';

export interface AwaitedChange {
  /** The app's name, without a leading slash. */
  readonly name: string;
  /** The version that the change created. The default is the app's version when the wait begins. */
  readonly version?: string | undefined;
  /** The kind of change. For `none` (an unchanged app), the wait is skipped if `ChangeWait.#isAtRest` is true. */
  readonly change?: string | undefined;
  /**
   * Polled before the wait, for a change that the scheduler starts by itself. Returns true once the change has started,
   * undefined until then, and false if there is nothing to wait for.
   */
  readonly hasBegun?: (report: AppReport | undefined) => boolean | undefined;
}

export interface WaitOptions<Change> {
  /** Called for each change that succeeds or pauses. `span` is the elapsed time, such as `0.6s`. */
  readonly onSettled: (outcome: {
    report: AppReport;
    change: Change;
    isPaused: boolean;
    span: string;
  }) => Promise<void> | void;
  /** Keeps waiting for the other changes after one has failed. */
  readonly areIndependent?: boolean;
}

/** Limit on concurrent requests to the scheduler, because one command may wait for thousands of apps. */
const MAX_CONCURRENT_READS = 32;
/** If an app was already failing, its next launch is awaited only if the remaining backoff is at most this long. */
const NEXT_ATTEMPT_MS = 30_000;

/**
 * Waits until every change has succeeded or paused, or one has failed. Returns 0, or the exit status after a signal.
 * Throws TASK_FAILED for a failure, NO_FIT or TIMEOUT at the timeout, and REFUSED if an app is deleted meanwhile.
 */
export function waitForChanges<Change extends AwaitedChange>(
  session: ChangeSession,
  changes: readonly Change[],
  { areIndependent = false, onSettled }: WaitOptions<Change>,
): Promise<number> {
  const wait = new ChangeWait(session, 'waiting');
  return wait.all(changes, areIndependent, async (change) => {
    const outcome = await wait.follow(change);
    if (outcome !== undefined) await onSettled({ ...outcome, change, span: wait.span });
  });
}

/** Waits until the apps and their tasks are gone, and calls `onDeleted` for each. Otherwise like `waitForChanges`. */
export function waitForDeletions<Change extends AwaitedChange>(
  session: ChangeSession,
  changes: readonly Change[],
  onDeleted: (change: Change) => void,
): Promise<number> {
  const wait = new ChangeWait(session, 'waiting');
  return wait.all(changes, true, async (change) => {
    if (await wait.followDeletion(change)) onDeleted(change);
  });
}

class ChangeWait extends VerdictWait {
  readonly #reads = new Semaphore(MAX_CONCURRENT_READS);
  /** The progress of each unfinished change, by name. */
  readonly #pending = new Map<string, string>();

  async all<Change extends AwaitedChange>(
    changes: readonly Change[],
    areIndependent: boolean,
    follow: (change: Change) => Promise<void>,
  ): Promise<number> {
    const errors: unknown[] = [];
    const onError = (error: unknown) => {
      errors.push(error);
      if (!areIndependent) this.cancel();
    };
    await Promise.all(changes.map((change) => follow(change).catch(onError)));
    this.end();
    if (errors.length > 0) throw combineErrors(errors);
    return this.interruptStatus ?? 0;
  }

  /**
   * Waits until one change succeeds or pauses, and throws if it fails. Returns undefined if there is no outcome to
   * report.
   */
  async follow(change: AwaitedChange): Promise<{ report: AppReport; isPaused: boolean } | undefined> {
    const { name } = change;
    let { version } = change;
    let verdict: Verdict | undefined;
    try {
      if (!(await this.#untilBegun(change))) return undefined;
      const first = await this.#read(name, version, 0);
      version ??= first?.version;
      verdict = first?.verdict;
      if (change.change === 'none' && (await this.#isAtRest(name, verdict))) return undefined;
      // If the app has already failed and a retry is due soon, that failure is ignored, because its cause may have been
      // fixed.
      const staleTask = await this.#findStaleFailure(name, first);
      for (let app = first; verdict !== undefined; verdict = app?.verdict) {
        const isStale = verdict.state === 'failed' && staleTask !== undefined && verdict.subject.task === staleTask;
        if (verdict.code === 'stopping' || (verdict.state !== 'pending' && !isStale)) break;
        this.#show(name, app);
        if (OBSTACLES.includes(verdict.code) && this.isNew(`${name} ${verdict.code}`)) void this.#explain(name);
        if (isStale) await pause(RETRY_MS, this.signal);
        app = await this.#read(name, version, HOLD_MS);
      }
    } catch (error) {
      if (!this.signal.aborted) throw error;
      if (!this.hasTimedOut && (verdict?.state !== 'failed' || this.interruptStatus !== undefined))
        return this.#leave(name, verdict);
    } finally {
      this.#show(name, undefined);
    }
    return this.#conclude(name, version, verdict);
  }

  async followDeletion({ name }: AwaitedChange): Promise<boolean> {
    let app: AppResource | undefined;
    try {
      do {
        app = await this.#read(name, undefined, app === undefined ? 0 : HOLD_MS);
        this.#show(name, app);
      } while (app?.verdict.code === 'stopping');
      return true;
    } catch (error) {
      if (!this.signal.aborted) throw error;
      if (!this.hasTimedOut) return this.#leave(name, undefined) ?? false;
      const message = `${name} did not stop within ${formatElapsedMs(this.change.timeoutMs)}. The deletion continues.`;
      throw new MesoError('TIMEOUT', message, {
        details: { app: `/${name}` },
        suggestions: [sh`mesoctl app show ${name}`],
      });
    }
  }

  /** Reports the outcome. `verdict` is undefined if the app is gone or the scheduler did not respond in time. */
  async #conclude(name: string, version: string | undefined, verdict: Verdict | undefined) {
    // If the read fails, retries with a separate timeout, because the wait's own signal may already have aborted.
    const report = await this.#report(name)
      .catch(() => this.#report(name, AbortSignal.timeout(LAST_READ_MS)))
      .catch((cause) => {
        if (cause instanceof MesoError) throw cause;
        throw new MesoError(
          'TIMEOUT',
          `${name}: the scheduler does not respond, so the outcome of the deployment is not known`,
          { cause, suggestions: [sh`mesoctl app show ${name}`] },
        );
      });
    this.progress.erase();
    if (report === undefined || verdict?.code === 'stopping' || (verdict === undefined && !this.hasTimedOut))
      throw new MesoError('REFUSED', `${name} was deleted during the deployment`, {
        suggestions: ['mesoctl app list'],
      });
    printTaskWarnings(report, version, this.change);
    await printBridgeWarning(report.verdict.subject.name, [report], this.change);
    const last = verdict ?? report.verdict;
    const isUnplaced = report.wait?.delayLeftMs === 0 && report.ready === 0 && last.code !== 'secret-unavailable';
    const hasFailed = last.code === 'rolling-back' && report.rollout?.failure?.isDefaultRollback === true;
    const code = this.judge(name, verdict, { hasFailed, isUnplaced });
    if (code !== undefined) throw await toVerdictError(code, last, report, this.change);
    const isPaused = verdict?.state === 'paused';
    if (isPaused)
      this.progress.printAbove(`${verdict.message} Continue: ${verdict.try.slice(0, 2).join('. Roll back: ')}`);
    return { report, isPaused };
  }

  async #untilBegun({ hasBegun, name }: AwaitedChange): Promise<boolean> {
    for (; hasBegun !== undefined; await pause(RETRY_MS, this.signal)) {
      const result = hasBegun(await this.#report(name));
      if (result !== undefined) return result;
      this.#pending.set(name, `${name}: waiting`);
    }
    return true;
  }

  /**
   * Whether an unchanged app needs no wait. That is so if its verdict is ok, or if it is pending but the app has ready
   * instances, has finished its last deployment successfully, and is neither stabilizing nor rolling back.
   */
  async #isAtRest(name: string, verdict: Verdict | undefined): Promise<boolean> {
    if (verdict?.state !== 'pending') return verdict?.state === 'ok';
    const report = await this.#report(name);
    if (report === undefined || verdict.code === 'stabilizing' || verdict.code === 'rolling-back') return false;
    return report.ready > 0 && report.deployments.length === 0 && report.versions[0]?.isUnproven !== true;
  }

  /** Returns the id of the app's failed task if the scheduler is about to retry the launch. */
  async #findStaleFailure(name: string, app: AppResource | undefined): Promise<string | undefined> {
    if (app?.verdict.state !== 'failed') return undefined;
    const { task } = app.verdict.subject;
    const report = await this.#report(name);
    const isRetried = report?.verdict.message === app.verdict.message && report.rollout?.reason === undefined;
    return isRetried && (report.wait?.delayLeftMs ?? 0) <= NEXT_ATTEMPT_MS ? task : undefined;
  }

  #read(name: string, version: string | undefined, waitMs: number): Promise<AppResource | undefined> {
    const { services } = this.change.session;
    return this.read(() => this.#reads.run(() => services.native.app({ name, version, waitMs }, this.signal)));
  }

  #report(name: string, signal = this.signal): Promise<AppReport | undefined> {
    return this.read(() => this.#reads.run(() => this.change.session.services.app(`/${name}`, signal)), signal);
  }

  #show(name: string, app: AppResource | undefined): void {
    if (app === undefined) this.#pending.delete(name);
    else this.#pending.set(name, `${name}: ${progressOf(app)}`);
    if (this.#pending.size > 0) this.showProgress(this.#pending.values(), this.#pending.size);
  }

  async #explain(name: string): Promise<void> {
    const text = await this.#report(name)
      .then((report) => report && explainWait(report, this.change.session, this.signal))
      .catch(() => undefined);
    if (text === undefined || this.signal.aborted || !this.#pending.has(name)) return;
    if (this.isNew(text)) this.progress.printAbove(text);
  }

  #leave(name: string, verdict: Verdict | undefined): undefined {
    const state = verdict === undefined || this.interruptStatus !== undefined ? '' : ` (${verdict.code})`;
    this.progress.printAbove(
      `${name}: the deployment continues in the background${state}. See: ${sh`mesoctl app show ${name}`}`,
    );
    return undefined;
  }
}

function progressOf({ ready, ready_outdated: old, verdict: { code }, wanted }: AppResource): string {
  if (code === 'stopping') return code;
  return `${ready} of ${wanted} ready${old === 0 ? '' : ` (${old} old)`}${code === 'starting' ? '' : `, ${code}`}`;
}
