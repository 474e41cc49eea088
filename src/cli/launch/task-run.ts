/**
 * The tasks of a launch from the wait for offers to their ends, as a framework of their own: what `mesoctl task launch` and
 * `mesoctl dev` do. Uses the public API only.
 *
 * Invariants: each part of the launch is alive at most once; nothing is launched after an interrupt; a terminal status is
 * acknowledged only after all output of the task is out; whatever happens, the framework is torn down at the end, except when
 * tasks are to outlive us (`detach`).
 */
import { MesoError } from '../../base/error.js';
import { sharedController } from '../../base/system/shared-signal.js';
import type { Access } from '../../client/access.js';
import { pause } from '../../client/back-off.js';
import { OperatorClient } from '../../client/operator-client.js';
import { findAgentAddress } from '../../client/roaming-agent.js';
import { SchedulerClient } from '../../client/scheduler-client.js';
import type { SchedulerEvent } from '../../client/scheduler-events.js';
import type { Address } from '../../net/address.js';
import { Resources } from '../../offers/resources/resources.js';
import { widthOf } from '../../views/text/width.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { LAUNCH_LABEL } from '../../wire/launch-label.js';
import type { Output } from '../task/output.js';
import { outcomeOf, type TaskOutcome } from '../task/task-outcome.js';
import { fillOffers } from './fill-offers.js';
import { FitWatch } from './fit-watch.js';
import {
  type Launch,
  type LaunchPart,
  type PlacedPart,
  wantedBy,
  withAttachedOutput,
  withNewIds,
} from './launch-part.js';
import { LaunchedTask, type LaunchedTaskOptions } from './launched-task.js';
import { type AgentWish, askingOnce, chooseOffer } from './runtime-agents.js';
import type { TaskConsole } from './task-console.js';
import type { TaskPlace } from './task-place.js';

export interface TaskRunOptions extends Output {
  readonly masters: readonly Address[];
  readonly access?: Access | undefined;
  readonly launch: Launch;
  /** Leave once all of it runs. */
  readonly detach: boolean;
  /** How long to wait for an offer that fits. */
  readonly fitTimeoutMs: number;
  /** How long the agent's own word on the end of a task is waited for when the master knows of the end. Default 20 s. */
  readonly ownWordMs?: number | undefined;
  /** Of the one task; undefined: it reads nothing, and its output comes from its logs. */
  readonly console?: TaskConsole | undefined;
  readonly debug: (line: string) => void;
  /** First: kill the tasks and wait for them. */
  readonly interrupt: AbortSignal;
  /** Second: do not wait for them; the master is told to end them, and would do so by itself later. */
  readonly leave: AbortSignal;
}

export type TaskRunResult =
  | {
      readonly kind: 'ended';
      readonly outcome: TaskOutcome;
      readonly place: TaskPlace;
      /** It was killed, perhaps for the end of another one. */
      readonly isKilled: boolean;
    }
  | { readonly kind: 'detached'; readonly place: TaskPlace }
  /** No agent had room for it. */
  | { readonly kind: 'unplaced'; readonly error: MesoError }
  /** Interrupted before anything was launched, or told to leave. */
  | { readonly kind: 'left'; readonly place: TaskPlace | undefined };

/** A part of the launch, and how far it is. */
interface Progress {
  part: LaunchPart;
  launches: number;
  /** Empty: it waits for an agent. */
  tasks: readonly Tracked[];
  unplaced?: MesoError;
}

interface Tracked {
  readonly task: LaunchedTask;
  /** ending: its last output is on its way; missing: its agent never got it. */
  phase: 'launched' | 'running' | 'ending' | 'missing';
  /** What a master was told or asked may be lost. */
  isUnsure: boolean;
  /** Once it is over, as far as this run is concerned. */
  result?: TaskRunResult;
}

/** Long enough to find a new master, short enough for a command that was killed. */
const FAILOVER_TIMEOUT_S = 60;
/** A detached task has nobody who comes back; a year is for ever here. */
const DETACHED_FAILOVER_TIMEOUT_S = 365 * 86_400;
const MAX_LAUNCHES = 5;
/** An agent repeats its update after 10 s and says it anew when it hears of the scheduler. */
const OWN_WORD_MS = 20_000;
/** For tasks that were told to end and do not, because their agent cannot be reached. */
const KILL_DEADLINE_MS = 60_000;
const TEARDOWN_DEADLINE_MS = 2_000;
const LEAVE_DEADLINE_MS = 300;

export class TaskRun {
  readonly #options: TaskRunOptions;
  readonly #client: SchedulerClient;
  readonly #parts: readonly Progress[];
  readonly #fit: FitWatch;
  readonly #sharing: LaunchedTaskOptions['sharing'];
  /** Ends timers and waits of this run. */
  readonly #over = sharedController();
  /** In the order in which they came. */
  readonly #ends: TaskRunResult[] = [];
  #lastEndMs = 0;
  #failure: Error | undefined;
  /** Why the connection is lost, as people were told; each further try fails alike. */
  #lossTold: string | undefined;

  constructor(options: TaskRunOptions) {
    const { access, fitTimeoutMs: timeoutMs, launch, masters, say } = options;
    const labels = launch.parts.flatMap(({ tasks }) => tasks.map(({ label }) => widthOf(label)));
    this.#options = options;
    this.#sharing = labels.length > 1 ? { tasks: labels.length, labelWidth: Math.max(...labels) } : undefined;
    this.#client = new SchedulerClient({ access, masters, framework: frameworkOf(options) });
    const readsLogs = !options.detach && options.console?.showsOutput !== true;
    const parts = readsLogs ? launch.parts.map(withAttachedOutput) : launch.parts;
    this.#parts = parts.map((part) => ({ part, launches: 0, tasks: [] }));
    this.#fit = new FitWatch({
      openOperator: () => this.#openOperator(),
      timeoutMs,
      waiting: () => this.#waiting().map(({ part }) => part),
      aloneSinceMs: () => (!options.detach && this.#live().length > 0 ? undefined : this.#lastEndMs),
      frameworkId: () => this.#client.frameworkId?.value,
      say,
      giveUp: (error) => this.#giveUp(error),
      over: this.#over.signal,
    });
  }

  /**
   * Those that ended come first, in the order in which they did. Throws NO_MASTER, NO_LEADER, NO_FIT if nothing of it fitted, or what
   * the master refused the framework with.
   */
  async run(): Promise<readonly TaskRunResult[]> {
    const { interrupt, leave } = this.#options;
    const onInterrupt = () => void this.#onInterrupt();
    const onLeave = () => void this.#teardown();
    interrupt.addEventListener('abort', onInterrupt, { once: true });
    leave.addEventListener('abort', onLeave, { once: true });
    if (interrupt.aborted) return this.#results();
    try {
      for await (const event of this.#client.events()) await this.#handle(event);
      if (this.#failure !== undefined) throw this.#failure;
      return this.#results();
    } finally {
      interrupt.removeEventListener('abort', onInterrupt);
      leave.removeEventListener('abort', onLeave);
      this.#over.abort();
      this.#client.close();
      await Promise.all(this.#tracked().map(({ task }) => task.close()));
    }
  }

  #results(): readonly TaskRunResult[] {
    const others = this.#parts.flatMap(({ tasks, unplaced }): readonly TaskRunResult[] => {
      if (unplaced !== undefined) return [{ kind: 'unplaced', error: unplaced }];
      if (tasks.length === 0) return [{ kind: 'left', place: undefined }];
      return tasks.flatMap(({ result, task: { place } }) => (result === undefined ? [this.#resultOfLive(place)] : []));
    });
    return [...this.#ends, ...others];
  }

  #resultOfLive(place: TaskPlace): TaskRunResult {
    return { kind: this.#options.detach && !this.#options.interrupt.aborted ? 'detached' : 'left', place };
  }

  #tracked(): readonly Tracked[] {
    return this.#parts.flatMap(({ tasks }) => tasks);
  }

  /** Launched, and not known to be over. */
  #live(): readonly Tracked[] {
    return this.#tracked().filter(({ result }) => result === undefined);
  }

  #waiting(): readonly Progress[] {
    if (this.#options.interrupt.aborted) return [];
    return this.#parts.filter(({ tasks, unplaced }) => tasks.length === 0 && unplaced === undefined);
  }

  /** Tears the framework down if it fails: afterwards there is no subscription to do it with. */
  async #handle(event: SchedulerEvent): Promise<void> {
    try {
      await this.#onEvent(event);
    } catch (error) {
      await this.#teardown();
      throw error;
    }
  }

  async #onEvent(event: SchedulerEvent): Promise<void> {
    switch (event.type) {
      case 'SUBSCRIBED':
        return this.#onSubscribed();
      case 'OFFERS':
        return this.#onOffers(event.offers);
      case 'UPDATE':
        return this.#onUpdate(event.status);
      case 'HEARTBEAT':
        return this.#reconcile();
      case 'DISCONNECTED': {
        const live = this.#live();
        this.#beUnsure();
        const goesOn = live.length === 0 ? '' : live.length === 1 ? 'the task goes on, ' : 'the tasks go on, ';
        const reason = event.error.message.replace(/\.$/, '');
        if (reason !== this.#lossTold) this.#options.say(`${reason}; ${goesOn}trying again`);
        this.#lossTold = reason;
        return undefined;
      }
      default:
        return undefined;
    }
  }

  async #onSubscribed(): Promise<void> {
    this.#lossTold = undefined;
    this.#options.debug(`subscribed as framework ${this.#client.frameworkId?.value}`);
    if (this.#waiting().length > 0) this.#fit.start();
    if (this.#options.interrupt.aborted) await this.#kill();
    await this.#reconcile();
  }

  async #onOffers(offers: readonly mesos.Offer[]): Promise<void> {
    const waiting = new Map(this.#waiting().map((progress) => [progress.part, progress]));
    const filled = await this.#fill(offers, [...waiting.keys()]);
    const unused: mesos.OfferID[] = [];
    for (const { offer, parts } of filled) {
      if (parts.length === 0 || this.#options.interrupt.aborted) {
        unused.push(offer.id);
        continue;
      }
      for (const [part, placed] of parts) this.#begin(waiting.get(part), placed);
      const operations = parts.map(([, { operation }]) => operation);
      await this.#tell(this.#client.accept([offer.id], operations));
    }
    if (waiting.size > 0 && this.#waiting().length === 0) await this.#tell(this.#client.suppress());
    if (unused.length > 0) await this.#tell(this.#client.decline(unused));
  }

  async #fill(offers: readonly mesos.Offer[], parts: readonly LaunchPart[]) {
    const operator = this.#openOperator();
    const ask = askingOnce(operator);
    const choose = (fitting: Iterable<mesos.Offer>, wish: AgentWish) => chooseOffer(fitting, wish, operator, ask);
    return fillOffers(offers, parts, choose).finally(() => operator.close());
  }

  /** To be closed, unless it only leads to agents: idle connections keep no process alive. */
  #openOperator(): OperatorClient {
    const { access, masters } = this.#options;
    return new OperatorClient({ access, masters });
  }

  #begin(progress: Progress | undefined, { tasks }: PlacedPart): void {
    if (progress === undefined) return;
    const { console, debug, detach, ownWordMs = OWN_WORD_MS, say, write } = this.#options;
    const findAgent = (agentId: string) => {
      const operator = this.#openOperator();
      return findAgentAddress(operator, agentId).finally(() => operator.close());
    };
    const { signal: over } = this.#over;
    const cluster = this.#openOperator();
    const shared = { cluster, console, debug, detach, findAgent, ownWordMs, over, sharing: this.#sharing };
    progress.launches += 1;
    progress.tasks = tasks.map((placed) => {
      const { agentId, hostname, taskId } = placed.place;
      debug(`launching ${taskId} on ${hostname} (${agentId})`);
      const task = new LaunchedTask(placed, { ...shared, output: { say, write } });
      return { task, phase: 'launched', isUnsure: false };
    });
  }

  async #onUpdate(status: mesos.TaskStatus): Promise<void> {
    const progress = this.#parts.find(({ tasks }) => tasks.some((tracked) => isAbout(status, tracked)));
    const tracked = progress?.tasks.find((one) => isAbout(status, one));
    if (progress === undefined || tracked === undefined || tracked.result !== undefined)
      return this.#tell(this.#client.acknowledge(status));
    // The agent repeats what waits for its output.
    if (tracked.phase === 'ending') return undefined;
    const meaning = tracked.task.take(status);
    if (meaning === 'hearsay') return undefined;
    tracked.isUnsure = false;
    if (meaning === 'ended') {
      tracked.phase = 'ending';
      void this.#onEnd(tracked, status).catch((error: unknown) => this.#fail(error));
      return undefined;
    }
    await this.#tell(this.#client.acknowledge(status));
    if (meaning === 'never-there') return this.#onMissing(progress, tracked, status);
    if (status.state === 'TASK_RUNNING') tracked.phase = 'running';
    return this.#leaveIfOver();
  }

  /** Other tasks go on meanwhile. */
  async #onEnd(tracked: Tracked, status: mesos.TaskStatus): Promise<void> {
    await tracked.task.drain();
    await this.#tell(this.#client.acknowledge(status));
    this.#settle(tracked, status);
    await this.#leaveIfOver();
  }

  /** The offer went away before the launch arrived, or the launch got lost with its master. */
  async #onMissing(progress: Progress, tracked: Tracked, status: mesos.TaskStatus): Promise<void> {
    tracked.phase = 'missing';
    if (progress.tasks.some(({ phase }) => phase !== 'missing')) return;
    if (this.#options.interrupt.aborted) {
      for (const one of progress.tasks) this.#conclude(one, { kind: 'left', place: one.task.place });
    } else if (progress.launches >= MAX_LAUNCHES) {
      for (const one of progress.tasks) this.#settle(one, { ...status, task_id: { value: one.task.place.taskId } });
    } else {
      progress.tasks = [];
      progress.part = withNewIds(progress.part);
      this.#fit.start();
      await this.#tell(this.#client.revive());
    }
    await this.#leaveIfOver();
  }

  #settle(tracked: Tracked, status: mesos.TaskStatus): void {
    const { task } = tracked;
    const outcome = { ...outcomeOf(status), isOutputLost: task.hasLostOutput };
    this.#conclude(tracked, { kind: 'ended', outcome, place: task.place, isKilled: status.state === 'TASK_KILLED' });
    if (this.#sharing === undefined || outcome.exitStatus === 0 || this.#options.interrupt.aborted) return;
    task.say(outcome.problem ?? `ended with status ${outcome.exitStatus}`);
  }

  #conclude(tracked: Tracked, result: TaskRunResult): void {
    tracked.result = result;
    this.#ends.push(result);
    this.#lastEndMs = performance.now();
  }

  async #giveUp(error: MesoError): Promise<void> {
    const waiting = this.#waiting();
    for (const progress of waiting) progress.unplaced = error;
    await (waiting.length === this.#parts.length ? this.#fail(error) : this.#leaveIfOver());
  }

  async #fail(error: unknown): Promise<void> {
    this.#failure ??= error instanceof Error ? error : new Error(String(error));
    await this.#teardown();
  }

  /** Ends the subscription, and with it the run. */
  async #leaveIfOver(): Promise<void> {
    const isInterrupted = this.#options.interrupt.aborted;
    const canStay = this.#options.detach && !isInterrupted;
    const isSettled = ({ phase, result }: Tracked) => result !== undefined || (canStay && phase === 'running');
    const isOver = this.#parts.every(({ tasks, unplaced }) =>
      tasks.length === 0 ? unplaced !== undefined || isInterrupted : tasks.every(isSettled),
    );
    if (!isOver) return;
    if (this.#live().length > 0) this.#client.close();
    else await this.#teardown();
  }

  #beUnsure(): void {
    for (const tracked of this.#live()) tracked.isUnsure = true;
  }

  async #reconcile(): Promise<void> {
    const places = this.#live().flatMap(({ isUnsure, task }) => (isUnsure ? [task.place] : []));
    if (places.length === 0) return;
    const tasks = places.map(({ agentId, taskId }) => {
      return { task_id: { value: taskId }, agent_id: { value: agentId } };
    });
    await this.#tell(this.#client.reconcile(tasks));
  }

  async #onInterrupt(): Promise<void> {
    if (this.#live().length === 0) {
      this.#client.isSubscribed ? await this.#teardown() : this.#client.close();
      return;
    }
    await this.#kill();
    await pause(KILL_DEADLINE_MS, this.#over.signal);
    if (this.#over.signal.aborted) return;
    const ids = this.#live().map(({ task }) => task.place.taskId);
    const what = ids.length === 1 ? `task ${ids[0]} has` : `${ids.length} tasks have`;
    this.#options.say(`${what} not ended within ${KILL_DEADLINE_MS / 1000}s; leaving it to the master`);
    this.#client.close();
  }

  async #kill(): Promise<void> {
    if (!this.#client.isSubscribed) return;
    for (const { task } of this.#live()) {
      const { agentId, taskId } = task.place;
      await this.#tell(this.#client.kill({ value: taskId }, { agentId: { value: agentId } }));
    }
  }

  async #teardown(): Promise<void> {
    const deadlineMs = this.#options.leave.aborted ? LEAVE_DEADLINE_MS : TEARDOWN_DEADLINE_MS;
    if (this.#client.isSubscribed) await Promise.race([this.#tell(this.#client.teardown()), pause(deadlineMs)]);
    this.#client.close();
  }

  /** A lost connection shows in the event stream as well, which mends it; only a refusal is ours to report. */
  async #tell(call: Promise<void>): Promise<void> {
    try {
      await call;
    } catch (error) {
      if (!(error instanceof MesoError)) throw error;
      this.#options.debug(error.message);
      if (error.code === 'CONNECTION_LOST' || error.code === 'OUTCOME_UNKNOWN') this.#beUnsure();
    }
  }
}

function isAbout({ task_id }: mesos.TaskStatus, { task }: Tracked): boolean {
  return task_id.value === task.place.taskId;
}

function frameworkOf({ detach, launch }: TaskRunOptions): mesos.FrameworkInfo {
  const wanted = Resources.sum(launch.parts.map(wantedBy));
  return {
    user: launch.user,
    name: `mesoctl task launch ${launch.name}`,
    roles: [launch.role],
    failover_timeout: detach ? DETACHED_FAILOVER_TIMEOUT_S : FAILOVER_TIMEOUT_S,
    checkpoint: true,
    labels: { labels: [{ key: LAUNCH_LABEL, value: detach ? 'detached' : 'attached' }] },
    capabilities: [
      { type: 'MULTI_ROLE' },
      { type: 'RESERVATION_REFINEMENT' },
      { type: 'PARTITION_AWARE' },
      { type: 'TASK_KILLING_STATE' },
      ...(wanted.scalar('gpus') === 0 ? [] : [{ type: 'GPU_RESOURCES' as const }]),
      ...(wanted.revocable().isEmpty ? [] : [{ type: 'REVOCABLE_RESOURCES' as const }]),
      ...(wanted.hasShared ? [{ type: 'SHARED_RESOURCES' as const }] : []),
    ],
  };
}
