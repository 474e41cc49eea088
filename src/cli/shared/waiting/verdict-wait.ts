/** The rules of every wait for a deployment or release: its timeout, signals, retries, progress and exit status. */
import { isTransient, type MesoErrorCode } from '../../../base/error.js';
import { retry } from '../../../base/system/retry.js';
import { removeListenerLimit } from '../../../base/system/shared-signal.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { clampTimerDelay } from '../../../base/timer-delay.js';
import type { Verdict, VerdictCode } from '../../../services/records/verdict.js';
import { Progress } from '../output/progress.js';
import type { ChangeSession } from '../sessions/change-session.js';

/** Maximum duration of one long poll of the scheduler, and thus the interval of progress reports. */
export const HOLD_MS = 1_000;
export const RETRY_MS = 250;
/** Timeout for the final reads that report the outcome after the wait has stopped. */
export const LAST_READ_MS = 5_000;
const MAX_NAMED_APPS = 3;
export const OBSTACLES: readonly VerdictCode[] = [
  'unplaced',
  'over-quota',
  'secret-unavailable',
  'volume-unavailable',
  'agent-unreachable',
];

export abstract class VerdictWait {
  /** Aborts at the timeout, at a signal, or when the wait is cancelled or ends. */
  protected readonly signal: AbortSignal;
  protected readonly progress: Progress;
  protected readonly timer: NodeJS.Timeout;
  protected hasTimedOut = false;
  readonly #startedMs = performance.now();
  readonly #stop = new AbortController();
  readonly #reported = new Set<string>();

  constructor(
    protected readonly change: ChangeSession,
    progressText: string,
  ) {
    this.signal = removeListenerLimit(AbortSignal.any([this.#stop.signal, change.interrupts.stage(0)]));
    this.progress = new Progress(change.session.console, progressText, () => performance.now());
    this.timer = setTimeout(() => {
      this.hasTimedOut = true;
      this.cancel();
    }, clampTimerDelay(change.timeoutMs));
  }

  get span(): string {
    return formatElapsedMs(performance.now() - this.#startedMs);
  }

  /** The exit status, if a signal has arrived. */
  protected get interruptStatus(): number | undefined {
    const { first } = this.change.interrupts;
    return first && 128 + first.signal;
  }

  /** Repeats a read while no scheduler responds, because a takeover can last longer than the client's own retries. */
  protected read<Result>(attempt: () => Promise<Result>, signal = this.signal): Promise<Result> {
    return retry(attempt, { delay: RETRY_MS, signal, shouldRetry: (error) => isTransient(error, 'scheduler') });
  }

  /** Returns true only the first time for each key, so that nothing is reported twice. */
  protected isNew(key: string): boolean {
    const isNew = !this.#reported.has(key);
    this.#reported.add(key);
    return isNew;
  }

  /** Shows the progress of the first few of `count` changes. */
  protected showProgress(texts: Iterator<string>, count: number): void {
    const named = Array.from({ length: Math.min(count, MAX_NAMED_APPS) }, () => texts.next().value);
    this.progress.update(`${named.join('; ')}${count > named.length ? `; ${count - named.length} more` : ''}`);
  }

  /**
   * Maps the last verdict that was read, if any, to the error code that sets the exit status, or to undefined for
   * success. `hasFailed` marks a change whose verdict is pending although it has failed, as during a rollback.
   */
  protected judge(
    name: string,
    verdict: Verdict | undefined,
    { hasFailed = false, isUnplaced }: { readonly hasFailed?: boolean; readonly isUnplaced: boolean },
  ): MesoErrorCode | undefined {
    if (verdict?.state === 'failed') return 'TASK_FAILED';
    if (verdict !== undefined && verdict.state !== 'pending') return undefined;
    // A timeout during the stability period is not an error, provided that no task has failed.
    if (verdict?.code !== 'stabilizing' || verdict.subject.task !== undefined)
      return hasFailed ? 'TASK_FAILED' : isUnplaced ? 'NO_FIT' : 'TIMEOUT';
    this.progress.printAbove(`${name}: --timeout expired before the end of the stability period.`);
    return undefined;
  }

  protected cancel(): void {
    this.#stop.abort();
  }

  protected end(): void {
    clearTimeout(this.timer);
    this.cancel();
    this.progress.end();
  }
}
