/** What the emulated frameworks launch, how fast they may together, and what has become of it. */
import type { ScalarName } from '../../client/offer-room.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { Durations, type Outstanding, type Quantiles } from './durations.js';

export interface WorkloadOptions {
  /** Of each task, in thousandths. */
  readonly needs: Partial<Readonly<Record<ScalarName, number>>>;
  readonly labels: mesos.Labels | undefined;
  /** Of the next task; undefined: it runs until the end. */
  lengthMs(): number | undefined;
  readonly meanLengthMs: number | undefined;
  /** How many the agents have room for. */
  readonly slots: number;
  /** At most; undefined: as many as fit. */
  readonly tasksPerOffer: number | undefined;
  /** A framework that has launched so many wants no more offers. */
  readonly tasksPerFramework: number | undefined;
  /** How many are to start in all; undefined: ever more. */
  readonly tasks: number | undefined;
  /** At most so many launches a second; undefined: as many as the master takes. */
  readonly rate: number | undefined;
  /**
   * Launches that may be on their way. Without a bound all offers would be used at once, and the time of a launch would be that of the queue in front
   * of it.
   */
  readonly inFlight: number;
}

/** What has become of the tasks until some moment. */
export interface Tally
  extends Readonly<Pick<Workload, 'drained' | 'dropped' | 'finished' | 'lost' | 'running' | 'started' | 'twice'>> {
  readonly launchTimes: Quantiles;
  readonly unanswered: Outstanding;
}

/** After a pause, the rate is made up for as far as this; to fill an offer, launches are ahead of it by as much. */
const SLACK_MS = 1_000;

export class Workload {
  /** From ACCEPT to TASK_RUNNING. */
  readonly launchTimes = new Durations();
  /** From ACCEPT to the audit, of those that were still on their way. */
  readonly unansweredTimes = new Durations();
  /** Launched, and not seen running yet. */
  underWay = 0;
  /** Seen running, in all. */
  started = 0;
  finished = 0;
  /** Ran, and were ended by the drain of their agent. */
  drained = 0;
  /** Ended before they ran: a leader that dies takes launches with it. Others are launched in their place. */
  dropped = 0;
  /** Ran, and were said to have ended otherwise, or are gone without a word. */
  lost = 0;
  /** Ran although their framework had been told of their end, or on a second agent. */
  twice = 0;
  /** When the last of `options.tasks` started. */
  doneMs: number | undefined;
  /** When the next launch is due. */
  #dueMs = Number.NEGATIVE_INFINITY;

  constructor(
    readonly options: WorkloadOptions,
    /** Of each task that ran. */
    private readonly onEnded?: (hasFinished: boolean) => void,
  ) {}

  get running(): number {
    return this.started - this.finished - this.drained - this.lost;
  }

  get isDone(): boolean {
    return this.started >= (this.options.tasks ?? Number.POSITIVE_INFINITY);
  }

  tally(): Tally {
    const { drained, dropped, finished, launchTimes, lost, running, started, twice, unansweredTimes } = this;
    const times = { launchTimes: launchTimes.quantiles(), unanswered: unansweredTimes.outstanding() };
    return { started, running, finished, drained, dropped, lost, twice, ...times };
  }

  /** For one more launch. `isFilling`: on an offer that is being used anyway, whose rest would come back only at the next allocation. */
  hasRoom(nowMs: number, { isFilling = false } = {}): boolean {
    const { inFlight, tasks = Number.POSITIVE_INFINITY } = this.options;
    if (this.started + this.underWay >= tasks) return false;
    return isFilling ? nowMs + SLACK_MS > this.#dueMs : this.underWay < inFlight && nowMs >= this.#dueMs;
  }

  onStarted(nowMs: number): void {
    this.underWay -= 1;
    this.started += 1;
    if (this.isDone) this.doneMs ??= nowMs;
  }

  onDropped(): void {
    this.underWay -= 1;
    this.dropped += 1;
  }

  /** Of a task that ran. */
  onEnd({ reason, state }: Pick<mesos.TaskStatus, 'reason' | 'state'>): void {
    if (state === 'TASK_FINISHED') this.finished += 1;
    else if (state === 'TASK_KILLED' && reason === 'REASON_AGENT_DRAINING') this.drained += 1;
    else this.lost += 1;
    this.onEnded?.(state === 'TASK_FINISHED');
  }

  onLaunch(nowMs: number): void {
    const { rate } = this.options;
    this.underWay += 1;
    if (rate === undefined) return;
    const fromMs = Number.isFinite(this.#dueMs) ? Math.max(this.#dueMs, nowMs - SLACK_MS) : nowMs;
    this.#dueMs = fromMs + 1000 / rate;
  }
}
