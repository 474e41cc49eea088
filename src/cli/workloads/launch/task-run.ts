/**
 * A short-lived framework that runs the tasks of `mesoctl task launch` and `mesoctl dev`, from the first offer to
 * termination. It uses only the public API.
 *
 * Invariants:
 * - Each part of the launch has at most one live attempt.
 * - Nothing is launched after an interrupt.
 * - A terminal status is acknowledged only after all of the task's output is written.
 * - The framework is always torn down at the end, unless its tasks are detached.
 */

import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { createSharedAbortController } from '../../../base/system/shared-signal.js';
import type { Access } from '../../../client/access.js';
import { availableScalar } from '../../../client/offer-resources.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { findAgentAddress } from '../../../client/relocating-agent-client.js';
import { SchedulerClient } from '../../../client/scheduler-client.js';
import type { SchedulerEvent } from '../../../client/scheduler-events.js';
import type { Address } from '../../../net/address.js';
import { Resources } from '../../../offers/resources/resources.js';
import { displayWidth } from '../../../views/text/width.js';
import { WANTED_VOLUME_LABEL } from '../../../wire/app-reservations.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { CLI_LAUNCH_LABEL_KEY } from '../../../wire/launch-label.js';
import type { TaskOutputWriter } from '../../shared/logs/task-output.js';
import { type TaskOutcome, taskOutcomeFromStatus } from '../../shared/tasks/task-outcome.js';
import {
  cachedCapabilityCheck,
  chooseOfferFromCapableAgent,
  type RequiredAgentCapabilities,
} from './agent-capabilities.js';
import { packTasksIntoOffers } from './fill-offers.js';
import {
  type LaunchSpec,
  type PlacedTaskOrGroup,
  sumTaskOrGroupResources,
  type TaskOrGroupPlan,
  withAttachedOutput,
  withNewTaskIds,
} from './launch-part.js';
import { LaunchedTask, type LaunchedTaskOptions } from './launched-task.js';
import { PlacementMonitor } from './placement-monitor.js';
import type { TaskConsole } from './task-console.js';
import type { TaskPlacement } from './task-placement.js';

export interface TaskRunOptions extends TaskOutputWriter {
  readonly masters: readonly Address[];
  readonly access?: Access | undefined;
  readonly launch: LaunchSpec;
  /** Returns as soon as all tasks are running, and leaves them running. */
  readonly detach: boolean;
  /** How long to wait for an offer that fits. */
  readonly fitTimeoutMs: number;
  /** How long to wait for the agent's terminal update after reconciliation reports a termination. Defaults to 20 s. */
  readonly agentUpdateTimeoutMs?: number | undefined;
  /**
   * Interactive streams of a single task. If undefined, the task gets no stdin and its output is read from its logs.
   */
  readonly console?: TaskConsole | undefined;
  readonly debug: (line: string) => void;
  /** The first interrupt, which kills the tasks and waits for them. */
  readonly interrupt: AbortSignal;
  /** The second interrupt, which sends TEARDOWN and stops waiting. The failover timeout would also remove the tasks. */
  readonly leave: AbortSignal;
}

export type TaskRunResult =
  | {
      readonly kind: 'ended';
      readonly outcome: TaskOutcome;
      readonly placement: TaskPlacement;
      /** Whether the task was killed, possibly because another task terminated. */
      readonly isKilled: boolean;
    }
  | { readonly kind: 'detached'; readonly placement: TaskPlacement }
  /** No agent had enough free resources. */
  | { readonly kind: 'unplaced'; readonly error: MesoError }
  /** The run was interrupted before the launch, or stopped waiting for the task. */
  | { readonly kind: 'left'; readonly placement: TaskPlacement | undefined };

/** The state of one part of the launch. */
interface PartState {
  part: TaskOrGroupPlan;
  launches: number;
  /** Empty while the part waits for an offer. */
  tasks: readonly Tracked[];
  unplaced?: MesoError;
}

interface Tracked {
  readonly task: LaunchedTask;
  /** `ending` means that the last output is being drained, and `missing` that the launch never reached the agent. */
  phase: 'launched' | 'running' | 'ending' | 'missing';
  /** True if the task needs reconciliation, because a call to the master may have been lost. */
  needsReconciliation: boolean;
  /** Set when this run has finished with the task. */
  result?: TaskRunResult;
}

/** Long enough for a master failover, and short enough to clean up soon after this command is killed. */
const FAILOVER_TIMEOUT_S = 60;
/** One year, effectively unlimited, because no scheduler reconnects for a detached task. */
const DETACHED_FAILOVER_TIMEOUT_S = 365 * 86_400;
const MAX_LAUNCHES = 5;
/**
 * Delays between checks for a cluster that has only GPU agents. The checks run while the launch has received no offer.
 */
const GPU_CHECK_MS = { first: 2_000, later: 60_000 };
/** An agent retries a status update after 10 s, and also when the scheduler reconnects. */
const AGENT_UPDATE_TIMEOUT_MS = 20_000;
/** Maximum wait after a kill, in case the task's agent is unreachable. */
const KILL_DEADLINE_MS = 60_000;
const TEARDOWN_DEADLINE_MS = 5_000;
const LEAVE_DEADLINE_MS = 300;

export class TaskRun {
  readonly #options: TaskRunOptions;
  readonly #client: SchedulerClient;
  readonly #parts: readonly PartState[];
  readonly #fit: PlacementMonitor;
  readonly #sharing: LaunchedTaskOptions['sharing'];
  /** Cancels the timers and waits of this run. */
  readonly #finished = createSharedAbortController();
  /** Results of the finished tasks, in order of completion. */
  readonly #ends: TaskRunResult[] = [];
  #lastEndMs = 0;
  /** Whether an agent that matches `--where` has been offered. */
  #hasHadOffer = false;
  #failure: Error | undefined;
  /** The last printed reason for a lost connection, so that retries do not repeat it. */
  #lastDisconnectReason: string | undefined;

  constructor(options: TaskRunOptions) {
    const { access, fitTimeoutMs: timeoutMs, launch, masters, printMessage } = options;
    const labels = launch.parts.flatMap(({ tasks }) => tasks.map(({ label }) => displayWidth(label)));
    this.#options = options;
    this.#sharing = labels.length > 1 ? { tasks: labels.length, labelWidth: Math.max(...labels) } : undefined;
    this.#client = new SchedulerClient({ access, masters, framework: frameworkOf(options) });
    const readsLogs = !options.detach && options.console?.showsOutput !== true;
    const parts = readsLogs ? launch.parts.map(withAttachedOutput) : launch.parts;
    this.#parts = parts.map((part) => ({ part, launches: 0, tasks: [] }));
    this.#fit = new PlacementMonitor({
      openOperator: () => this.#openOperator(),
      timeoutMs,
      waiting: () => this.#waiting().map(({ part }) => part),
      idleSinceMs: () => (!options.detach && this.#live().length > 0 ? undefined : this.#lastEndMs),
      frameworkId: () => this.#client.frameworkId?.value,
      printMessage,
      abandonPlacement: (error) => this.#abandonPlacement(error),
      finished: this.#finished.signal,
    });
  }

  /**
   * Runs the launch and returns its results, finished tasks first in order of completion. Throws NO_MASTER, NO_LEADER,
   * NO_FIT if no part could be placed, or the master's rejection of the framework.
   */
  async run(): Promise<readonly TaskRunResult[]> {
    const { interrupt, leave } = this.#options;
    const onInterrupt = () => void this.#onInterrupt();
    const onLeave = () => void this.#teardown();
    interrupt.addEventListener('abort', onInterrupt, { once: true });
    leave.addEventListener('abort', onLeave, { once: true });
    if (interrupt.aborted) return this.#results();
    void this.#fallBackToGpuAgents().catch((error: unknown) => this.#fail(error));
    try {
      for await (const event of this.#client.events()) await this.#handle(event);
      if (this.#failure !== undefined) throw this.#failure;
      return this.#results();
    } finally {
      interrupt.removeEventListener('abort', onInterrupt);
      leave.removeEventListener('abort', onLeave);
      this.#finished.abort();
      this.#client.close();
      await Promise.all(this.#tracked().map(({ task }) => task.close()));
    }
  }

  #results(): readonly TaskRunResult[] {
    const others = this.#parts.flatMap(({ tasks, unplaced }): readonly TaskRunResult[] => {
      if (unplaced !== undefined) return [{ kind: 'unplaced', error: unplaced }];
      if (tasks.length === 0) return [{ kind: 'left', placement: undefined }];
      return tasks.flatMap(({ result, task: { placement } }) =>
        result === undefined ? [this.#resultOfLive(placement)] : [],
      );
    });
    return [...this.#ends, ...others];
  }

  #resultOfLive(placement: TaskPlacement): TaskRunResult {
    return { kind: this.#options.detach && !this.#options.interrupt.aborted ? 'detached' : 'left', placement };
  }

  #tracked(): readonly Tracked[] {
    return this.#parts.flatMap(({ tasks }) => tasks);
  }

  /** Returns the launched tasks that are not known to have terminated. */
  #live(): readonly Tracked[] {
    return this.#tracked().filter(({ result }) => result === undefined);
  }

  #waiting(): readonly PartState[] {
    if (this.#options.interrupt.aborted) return [];
    return this.#parts.filter(({ tasks, unplaced }) => tasks.length === 0 && unplaced === undefined);
  }

  /** Handles an event, and tears the framework down on an error while the subscription is still open. */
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
        this.#markForReconciliation();
        const continuationNote =
          live.length === 0 ? '' : live.length === 1 ? 'the task keeps running, ' : 'the tasks keep running, ';
        const reason = event.error.message.replace(/\.$/, '');
        if (reason !== this.#lastDisconnectReason) this.#options.printMessage(`${reason}; ${continuationNote}retrying`);
        this.#lastDisconnectReason = reason;
        return undefined;
      }
      default:
        return undefined;
    }
  }

  async #onSubscribed(): Promise<void> {
    this.#lastDisconnectReason = undefined;
    this.#options.debug(`subscribed as framework ${this.#client.frameworkId?.value}`);
    if (this.#waiting().length > 0) this.#fit.start();
    if (this.#options.interrupt.aborted) await this.#kill();
    await this.#reconcile();
  }

  /**
   * Adds the GPU_RESOURCES capability if all active agents that match `--where` have GPUs. Without that capability,
   * the master withholds their offers.
   */
  async #fallBackToGpuAgents(): Promise<void> {
    const { capabilities = [], ...framework } = frameworkOf(this.#options);
    if (capabilities.some(({ type }) => type === 'GPU_RESOURCES')) return;
    const { signal } = this.#finished;
    const check = async (operator: OperatorClient) => {
      const agents = (await operator.getAgents()).filter(
        ({ active, agent_info, deactivated }) => active && deactivated !== true && this.#matchesWhere(agent_info),
      );
      const hasOnlyGpuAgents =
        agents.length > 0 && agents.every(({ total_resources = [] }) => availableScalar(total_resources, 'gpus') > 0);
      if (!hasOnlyGpuAgents || this.#hasHadOffer || signal.aborted) return;
      await this.#client.updateFramework({
        framework_info: { ...framework, capabilities: [...capabilities, { type: 'GPU_RESOURCES' }] },
      });
    };
    await pause(GPU_CHECK_MS.first, signal);
    while (!signal.aborted && !this.#hasHadOffer) {
      const { isSubscribed } = this.#client;
      if (isSubscribed) {
        const operator = this.#openOperator();
        await this.#send(check(operator).finally(() => operator.close()));
      }
      await pause(isSubscribed ? GPU_CHECK_MS.later : GPU_CHECK_MS.first, signal);
    }
  }

  #matchesWhere(agent: mesos.AgentInfo | mesos.Offer): boolean {
    return this.#options.launch.parts.some(({ need }) => need.where?.accepts(agent) !== false);
  }

  async #onOffers(offers: readonly mesos.Offer[]): Promise<void> {
    this.#hasHadOffer ||= offers.some((offer) => this.#matchesWhere(offer));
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
      await this.#send(this.#client.accept([offer.id], operations));
    }
    if (waiting.size > 0 && this.#waiting().length === 0) await this.#send(this.#client.suppress());
    if (unused.length > 0) await this.#send(this.#client.decline(unused));
  }

  async #fill(offers: readonly mesos.Offer[], parts: readonly TaskOrGroupPlan[]) {
    const operator = this.#openOperator();
    const checkCapabilities = cachedCapabilityCheck(operator);
    const choose = (fitting: Iterable<mesos.Offer>, required: RequiredAgentCapabilities) =>
      chooseOfferFromCapableAgent(fitting, required, operator, checkCapabilities);
    return packTasksIntoOffers(offers, parts, choose).finally(() => operator.close());
  }

  /**
   * Creates an operator client. Close it unless it is used only to reach agents; idle connections do not keep the
   * process alive.
   */
  #openOperator(): OperatorClient {
    const { access, masters } = this.#options;
    return new OperatorClient({ access, masters });
  }

  #begin(progress: PartState | undefined, { tasks }: PlacedTaskOrGroup): void {
    if (progress === undefined) return;
    const {
      console,
      debug,
      detach,
      agentUpdateTimeoutMs = AGENT_UPDATE_TIMEOUT_MS,
      printMessage,
      write,
    } = this.#options;
    const findAgent = (agentId: string) => {
      const operator = this.#openOperator();
      return findAgentAddress(operator, agentId).finally(() => operator.close());
    };
    const { signal: finished } = this.#finished;
    const cluster = this.#openOperator();
    const shared = {
      cluster,
      console,
      debug,
      detach,
      findAgent,
      agentUpdateTimeoutMs,
      finished,
      sharing: this.#sharing,
    };
    progress.launches += 1;
    progress.tasks = tasks.map((placed) => {
      const { agentId, hostname, taskId } = placed.placement;
      debug(`launching ${taskId} on ${hostname} (${agentId})`);
      const task = new LaunchedTask(placed, { ...shared, output: { printMessage, write } });
      return { task, phase: 'launched', needsReconciliation: false };
    });
  }

  async #onUpdate(status: mesos.TaskStatus): Promise<void> {
    const progress = this.#parts.find(({ tasks }) => tasks.some((tracked) => isAbout(status, tracked)));
    const tracked = progress?.tasks.find((one) => isAbout(status, one));
    if (progress === undefined || tracked === undefined || tracked.result !== undefined)
      return this.#send(this.#client.acknowledge(status));
    // The agent resends the unacknowledged update while the output is being drained.
    if (tracked.phase === 'ending') return undefined;
    const meaning = tracked.task.take(status);
    if (meaning === 'unconfirmed') return undefined;
    tracked.needsReconciliation = false;
    if (meaning === 'ended') {
      tracked.phase = 'ending';
      void this.#onEnd(tracked, status).catch((error: unknown) => this.#fail(error));
      return undefined;
    }
    await this.#send(this.#client.acknowledge(status));
    if (meaning === 'not-launched') return this.#onMissing(progress, tracked, status);
    if (status.state === 'TASK_RUNNING') tracked.phase = 'running';
    return this.#exitIfDone();
  }

  /** Drains a terminated task's output and then acknowledges its update. Other tasks' events are handled meanwhile. */
  async #onEnd(tracked: Tracked, status: mesos.TaskStatus): Promise<void> {
    await tracked.task.drain();
    await this.#send(this.#client.acknowledge(status));
    this.#recordOutcome(tracked, status);
    await this.#exitIfDone();
  }

  /** Retries a launch that never reached its agent, because the offer was rescinded or the master failed. */
  async #onMissing(progress: PartState, tracked: Tracked, status: mesos.TaskStatus): Promise<void> {
    tracked.phase = 'missing';
    if (progress.tasks.some(({ phase }) => phase !== 'missing')) return;
    if (this.#options.interrupt.aborted) {
      for (const one of progress.tasks) this.#conclude(one, { kind: 'left', placement: one.task.placement });
    } else if (progress.launches >= MAX_LAUNCHES) {
      for (const one of progress.tasks)
        this.#recordOutcome(one, { ...status, task_id: { value: one.task.placement.taskId } });
    } else {
      progress.tasks = [];
      progress.part = withNewTaskIds(progress.part);
      this.#fit.start();
      await this.#send(this.#client.revive());
    }
    await this.#exitIfDone();
  }

  #recordOutcome(tracked: Tracked, status: mesos.TaskStatus): void {
    const { task } = tracked;
    const outcome = { ...taskOutcomeFromStatus(status), isOutputLost: task.hasLostOutput };
    this.#conclude(tracked, {
      kind: 'ended',
      outcome,
      placement: task.placement,
      isKilled: status.state === 'TASK_KILLED',
    });
    if (this.#sharing === undefined || outcome.exitStatus === 0 || this.#options.interrupt.aborted) return;
    task.printMessage(outcome.problem ?? `exited with status ${outcome.exitStatus}`);
  }

  #conclude(tracked: Tracked, result: TaskRunResult): void {
    tracked.result = result;
    this.#ends.push(result);
    this.#lastEndMs = performance.now();
  }

  async #abandonPlacement(error: MesoError): Promise<void> {
    const waiting = this.#waiting();
    for (const progress of waiting) progress.unplaced = error;
    await (waiting.length === this.#parts.length ? this.#fail(error) : this.#exitIfDone());
  }

  async #fail(error: unknown): Promise<void> {
    this.#failure ??= error instanceof Error ? error : new Error(String(error));
    await this.#teardown();
  }

  /** Closes the subscription, which finishes the run, once every part is finished or detached. */
  async #exitIfDone(): Promise<void> {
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

  #markForReconciliation(): void {
    for (const tracked of this.#live()) tracked.needsReconciliation = true;
  }

  async #reconcile(): Promise<void> {
    const placements = this.#live().flatMap(({ needsReconciliation, task }) =>
      needsReconciliation ? [task.placement] : [],
    );
    if (placements.length === 0) return;
    const tasks = placements.map(({ agentId, taskId }) => {
      return { task_id: { value: taskId }, agent_id: { value: agentId } };
    });
    await this.#send(this.#client.reconcile(tasks));
  }

  async #onInterrupt(): Promise<void> {
    if (this.#live().length === 0) {
      this.#client.isSubscribed ? await this.#teardown() : this.#client.close();
      return;
    }
    await this.#kill();
    await pause(KILL_DEADLINE_MS, this.#finished.signal);
    if (this.#finished.signal.aborted) return;
    const ids = this.#live().map(({ task }) => task.placement.taskId);
    const what = ids.length === 1 ? `task ${ids[0]} has` : `${ids.length} tasks have`;
    this.#options.printMessage(
      `${what} not exited within ${KILL_DEADLINE_MS / 1000}s; leaving the cleanup to the master`,
    );
    this.#client.close();
  }

  async #kill(): Promise<void> {
    if (!this.#client.isSubscribed) return;
    for (const { task } of this.#live()) {
      const { agentId, taskId } = task.placement;
      await this.#send(this.#client.kill({ value: taskId }, { agentId: { value: agentId } }));
    }
  }

  async #teardown(): Promise<void> {
    const deadlineMs = this.#options.leave.aborted ? LEAVE_DEADLINE_MS : TEARDOWN_DEADLINE_MS;
    if (this.#client.isSubscribed) await Promise.race([this.#send(this.#client.teardown()), pause(deadlineMs)]);
    this.#client.close();
  }

  /**
   * Awaits a scheduler call and logs its failure for debugging. The event stream recovers from a lost connection, after
   * which the tasks are reconciled.
   */
  async #send(call: Promise<void>): Promise<void> {
    try {
      await call;
    } catch (error) {
      if (!(error instanceof MesoError)) throw error;
      this.#options.debug(error.message);
      if (error.code === 'CONNECTION_LOST' || error.code === 'OUTCOME_UNKNOWN') this.#markForReconciliation();
    }
  }
}

function isAbout({ task_id }: mesos.TaskStatus, { task }: Tracked): boolean {
  return task_id.value === task.placement.taskId;
}

function frameworkOf({ detach, launch }: TaskRunOptions): mesos.FrameworkInfo {
  const wanted = Resources.sum(launch.parts.map(sumTaskOrGroupResources));
  const volumeLabels = wanted
    .persistentVolumes()
    .entries.map(({ kind }) => ({ key: WANTED_VOLUME_LABEL, value: kind.disk?.persistence?.id }));
  return {
    user: launch.user,
    name: `mesoctl task launch ${launch.name}`,
    roles: [launch.role],
    failover_timeout: detach ? DETACHED_FAILOVER_TIMEOUT_S : FAILOVER_TIMEOUT_S,
    checkpoint: true,
    labels: { labels: [{ key: CLI_LAUNCH_LABEL_KEY, value: detach ? 'detached' : 'attached' }, ...volumeLabels] },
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
