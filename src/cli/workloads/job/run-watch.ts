/** Follows a run for `job run`: shows why it waits, relays its output or its counts, and derives the exit status. */

import { getErrorMessage, MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { formatElapsedMs, withJobName, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { clampTimerDelay } from '../../../base/timer-delay.js';
import { describeWaitReason } from '../../../services/api/messages/queue-messages.js';
import { describeUnavailableSecret } from '../../../services/api/messages/secret-messages.js';
import type { RunReport } from '../../../services/api/reports.js';
import {
  isRunBlocked,
  isRunFinished,
  leaseSecondsOf,
  type Run,
  type RunMember,
} from '../../../services/records/jobs.js';
import type { UnavailableSecret } from '../../../services/records/secrets.js';
import { memberCountsText, memberNoun, runProgressText } from '../../../views/fields/services/job.js';
import { replaceControlChars, truncateEnd } from '../../../views/text/width.js';
import { incompleteTaskOutputError } from '../../shared/errors/lost-output.js';
import { type InterruptSignalListener, SIGPIPE_NUMBER } from '../../shared/input/interrupts.js';
import { PrefixedLineWriter } from '../../shared/logs/labelled-lines.js';
import { streamTaskLogs, type TaskLogSink } from '../../shared/logs/task-logs.js';
import { createTaskOutputWriter } from '../../shared/logs/task-output.js';
import { Progress } from '../../shared/output/progress.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';
import type { ServicesWatch } from '../../shared/sessions/services-watch.js';
import { openTaskConsole } from '../launch/task-console.js';
import { InteractiveRun } from './interactive-run.js';
import { RunLease } from './run-lease.js';

export interface RunOutputOptions {
  /** Receives all of the run's output, if stdout is reserved for the command's own data. */
  readonly stream?: 'stderr';
  /** Makes the exit status 0 even if the run fails or is stopped, so that any other status means an interrupt. */
  readonly ignoresOutcome?: boolean;
  /** Follows the run however long it is queued. Otherwise the session's timeout limits the wait for an agent. */
  readonly waitsWithoutLimit?: boolean;
  readonly interactive?: boolean;
  readonly tty?: boolean;
}

interface RunSnapshot {
  readonly run: RunReport;
  readonly ranks: readonly RunMember[];
  readonly awaitedSecret: UnavailableSecret | undefined;
}

/** Maximum number of gang members whose output is relayed. Each needs connections to the master and to its agent. */
export const MAX_RELAYED_RANKS = 16;
/** Minimum interval between two fetches of an array, which causes events for every index. */
const ARRAY_REFRESH_MS = 250;
/** Interval at which a waiting run is fetched, because its reason changes without an event. */
const REASON_REFRESH_MS = 5_000;
/** Terminal columns for the elapsed time that `Progress` appends. */
const ELAPSED_WIDTH = 10;

export class RunWatch {
  readonly #run: Run;
  readonly #session: ServicesSession;
  readonly #watch: ServicesWatch;
  readonly #interrupts: InterruptSignalListener;
  /** Log readers by task ID. Each attempt has its own task. */
  readonly #logs = new Map<string, Promise<void>>();
  readonly #target: TaskLogSink;
  readonly #waitsWithoutLimit: boolean;
  readonly #interactive: InteractiveRun | undefined;
  readonly #lease: RunLease | undefined;
  #placementTimer: NodeJS.Timeout | undefined;
  #progress: Progress | undefined;
  #preemptions = 0;
  #requeuedAt: number | undefined;
  #hasStarted = false;
  #isLate = false;
  #hasLostOutput = false;

  constructor(
    run: Run,
    session: ServicesSession,
    watch: ServicesWatch,
    interrupts: InterruptSignalListener,
    { interactive = false, stream, tty = false, waitsWithoutLimit = false }: RunOutputOptions,
  ) {
    this.#run = run;
    this.#session = session;
    this.#watch = watch;
    this.#interrupts = interrupts;
    this.#waitsWithoutLimit = waitsWithoutLimit;
    const onLoss = () => {
      this.#hasLostOutput = true;
    };
    const writer = createTaskOutputWriter(interrupts);
    const console = openTaskConsole({ interactive, tty, forcesRedraw: true }, writer, () =>
      interrupts.raise(SIGPIPE_NUMBER),
    );
    this.#interactive = console && new InteractiveRun(console, session);
    const leaseSeconds = leaseSecondsOf(run);
    this.#lease = leaseSeconds === undefined ? undefined : new RunLease(run.id, leaseSeconds, session);
    this.#target = {
      ...writer,
      write: (name, data) => writer.write(stream ?? name, data),
      interrupt: interrupts.stage(0),
      callerReportsExit: true,
      attachment: { onLoss },
    };
  }

  /** Follows the run until it finishes or the command is interrupted. Returns the exit status. */
  async follow({ ignoresOutcome }: RunOutputOptions): Promise<number> {
    const { id, spec } = this.#run;
    if ((spec.run.nodes ?? 0) > MAX_RELAYED_RANKS)
      this.#target.printMessage(
        `showing the first ${MAX_RELAYED_RANKS} ranks. For others: ${sh`mesoctl job logs ${this.#job} --rank N`}`,
      );
    const refresh = setInterval(() => this.#progress && this.#watch.invalidate(id), REASON_REFRESH_MS);
    try {
      const ended = await this.#watch
        .until(
          id,
          (signal) => this.#fetch(signal),
          (snapshot) => this.#onSnapshot(snapshot),
        )
        .finally(() => this.#endProgress());
      this.#interactive?.markFinished();
      this.#lease?.release();
      await Promise.all(this.#logs.values());
      // A signal or a failed write can cut the output short after the run has finished.
      const { first } = this.#interrupts;
      if (first !== undefined) return 128 + first.signal;
      return ignoresOutcome ? 0 : this.#statusOf(ended);
    } catch (error) {
      await this.#close();
      const { first } = this.#interrupts;
      if (first === undefined) throw error;
      await Promise.all(this.#logs.values());
      if (this.#lease === undefined)
        this.#target.printMessage(
          `${this.#job} continues in the background. See: ${sh`mesoctl job show ${this.#job}`}`,
        );
      return 128 + first.signal;
    } finally {
      clearInterval(refresh);
      clearTimeout(this.#placementTimer);
      await this.#close();
    }
  }

  async #close(): Promise<void> {
    this.#interactive?.disconnect();
    await this.#lease?.stopRun();
  }

  async #fetch(signal: AbortSignal): Promise<RunSnapshot> {
    const { id, spec } = this.#run;
    const { services } = this.#session;
    if (spec.run.array !== undefined) await pause(ARRAY_REFRESH_MS, signal);
    const job = await services.jobWithRun(this.#run, signal);
    const run = job?.runs.find((one) => one.id === id);
    if (run === undefined) throw new MesoError('REFUSED', `${this.#job} was deleted during the run`);
    const ranks =
      spec.run.nodes === undefined ? [] : await services.runMembers(run, { first: MAX_RELAYED_RANKS }, signal);
    return { run, ranks, awaitedSecret: job?.awaitedSecret };
  }

  /** Returns the run once it has finished. */
  #onSnapshot({ awaitedSecret, ranks, run }: RunSnapshot): RunReport | undefined {
    const { isSeen, members, place, state, taskId } = run;
    this.#showProgress(run);
    const isReadable = this.#interactive === undefined ? isSeen === true : state === 'running';
    if (members === undefined && (isReadable || (isRunFinished(run) && place !== undefined))) this.#readLogs(taskId);
    for (const rank of ranks)
      if (rank.agentId !== undefined && rank.state !== 'waiting' && rank.state !== 'starting')
        this.#readLogs(rank.taskId, rank.index);
    this.#hasStarted ||= this.#logs.size > 0 || (state !== 'waiting' && members?.waiting !== members?.total);
    if (!this.#waitsWithoutLimit && !isRunBlocked(run) && run.queued?.reason.type !== 'start-time')
      this.#placementTimer ??= setTimeout(() => this.#onTimeout(), clampTimerDelay(this.#session.cluster.timeoutMs));
    if (this.#isLate && !this.#hasStarted && state === 'waiting') throw this.#notPlacedError(run, awaitedSecret);
    return run.verdict.state === 'pending' ? undefined : run;
  }

  /** Shows the counts of an array, and the reason for a wait. Other runs need the terminal for their output. */
  #showProgress(run: RunReport): void {
    const { console, nowMs } = this.#session;
    const { message, preemptions = 0, spec, state } = run;
    const isArray = spec.run.array !== undefined;
    if (preemptions > this.#preemptions && !isArray) {
      this.#endProgress();
      this.#preemptions = preemptions;
      const cause = run.requeuedAt === this.#requeuedAt ? 'preempted' : 'requeued';
      this.#requeuedAt = run.requeuedAt;
      this.#target.printMessage(
        `${this.#job} was ${cause} and starts again${message && state === 'waiting' ? `: ${message}` : ''}`,
      );
    }
    const text = isArray || state === 'waiting' ? runProgressText(run) : '';
    if (text === '') {
      this.#endProgress();
      return;
    }
    const width = console.canAnimate ? (process.stderr.columns || 80) - ELAPSED_WIDTH : Number.POSITIVE_INFINITY;
    const line = truncateEnd(replaceControlChars(`${this.#job}: ${text}`), width);
    this.#progress ??= new Progress(console, line, nowMs);
    this.#progress.update(line);
  }

  #endProgress(): void {
    this.#progress?.end();
    this.#progress = undefined;
  }

  #readLogs(taskId: string, rank?: number): void {
    if (this.#logs.has(taskId)) return;
    const width = String(Math.min(this.#run.spec.run.nodes ?? 1, MAX_RELAYED_RANKS) - 1).length;
    const lines = rank === undefined ? undefined : new PrefixedLineWriter(String(rank), width, this.#target.write);
    const target = lines === undefined ? this.#target : { ...this.#target, write: lines.write.bind(lines) };
    const options = {
      reference: taskId,
      framework: undefined,
      names: ['stdout', 'stderr'] as const,
      follow: true,
      tail: undefined,
    };
    const read = () => streamTaskLogs(options, this.#session.cluster, target);
    const logs = (this.#interactive?.join(taskId, read) ?? read())
      .finally(() => lines?.flush())
      .catch((error) => {
        this.#hasLostOutput = true;
        this.#target.printMessage(`cannot read the output of ${taskId}: ${getErrorMessage(error)}`);
        return this.#interactive && this.#close();
      });
    this.#logs.set(taskId, logs);
  }

  /**
   * Returns 0 for a successful run, or else its command's exit status. Throws if a successful run's output is
   * incomplete, or if a failed run has no non-zero exit status.
   */
  #statusOf(run: RunReport): number {
    const { exitStatus, failedIndex, spec, state, verdict } = run;
    if (spec.run.array !== undefined) this.#session.console.printMessage(`${this.#job}: ${memberCountsText(run)}.`);
    if (failedIndex !== undefined && verdict.state !== 'ok') {
      const member = `${memberNoun(run)} ${failedIndex}`;
      const logs = `See: ${sh`mesoctl job logs ${this.#job}`} --${member}`;
      const next = run.isAgentLost === true ? 'Its agent was lost, and its logs with it.' : logs;
      this.#target.printMessage(`${member} failed. ${next}`);
    }
    if (verdict.state === 'ok' && this.#hasLostOutput) throw incompleteTaskOutputError();
    if (verdict.state === 'ok') return 0;
    // Advice is omitted for an ordinary failure: it only says to read the output, which is already printed.
    const isLimited = run.killedAfterGraceSeconds || run.isUnschedulable || state === 'timed-out' || state === 'missed';
    const remedy = isLimited || (run.cause ?? 'launch') !== 'launch' ? verdict.advice : undefined;
    if (exitStatus !== undefined && exitStatus !== 0) {
      // The exit status identifies only the signal, not its sender.
      if (state === 'timed-out') this.#target.printMessage(`${this.#job} was killed because it reached its time limit`);
      if (remedy !== undefined) this.#target.printMessage(remedy);
      return exitStatus;
    }
    const message = withJobName(verdict.message, { kind: 'job', name: run.jobId });
    throw new MesoError('TASK_FAILED', remedy === undefined ? message : `${message} ${remedy}`, {
      details: { verdict },
      suggestions: [sh`mesoctl job show ${this.#job}`],
    });
  }

  /**
   * Handles the timeout, which limits only the wait for the first agent, not the wait for other runs or a start time.
   * A run that has been placed is followed until it finishes.
   */
  #onTimeout(): void {
    this.#isLate = true;
    this.#watch.invalidate(this.#run.id);
  }

  #notPlacedError({ id, jobId, queued, verdict }: RunReport, secret: UnavailableSecret | undefined): MesoError {
    const span = formatElapsedMs(this.#session.cluster.timeoutMs);
    const reason = queued === undefined ? '' : `: it ${describeWaitReason(queued)}`;
    const cause = secret === undefined ? reason : `: ${describeUnavailableSecret(secret)}`;
    const outcome = this.#lease === undefined ? 'stays queued' : 'is stopped';
    const advice = queued?.reason.type === 'claim' && verdict.advice ? ` ${verdict.advice}` : '';
    return new MesoError('NO_FIT', `${this.#job} was not placed within ${span}${cause}. Its run ${outcome}.${advice}`, {
      details: { job: jobId, run: id, verdict },
      suggestions: [sh`mesoctl why job ${this.#job}`, sh`mesoctl job show ${this.#job}`],
    });
  }

  get #job(): string {
    return workloadName(this.#run.jobId);
  }
}
