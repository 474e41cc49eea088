/** The scheduler driver. It adds acknowledgements, responses to offers and reconciliation to `SchedulerClient`. */
import { BackOff } from '../base/backoff.js';
import { isTransient, MesoError } from '../base/error.js';
import { systemRandom } from '../base/system/random.js';
import { isFrameworkRemoved } from '../client/response-error.js';
import { SchedulerClient, type SchedulerClientOptions } from '../client/scheduler-client.js';
import type { SchedulerEvent } from '../client/scheduler-events.js';
import type * as master from '../wire/gen/master.js';
import type * as mesos from '../wire/gen/mesos.js';
import type * as scheduler from '../wire/gen/scheduler.js';
import { isTerminal } from '../wire/task-state.js';
import { Offer, type OfferDriver } from './offers.js';
import { PendingKills } from './pending-kills.js';
import { RunningExecutors } from './running-executors.js';
import { Wakeup } from './wakeup.js';

interface SchedulerOptions extends SchedulerClientOptions {
  readonly leaderTimeoutMs: number;
  readonly principal?: string | undefined;
  readonly leaseLost?: AbortSignal | undefined;
  readonly getExecutors?: () => Promise<master.Response>;
}

/** A task's id, alone or with its agent. A `TaskInfo` and a `TaskStatus` both qualify. */
export type TaskReference = string | scheduler.Call_Reconcile_Task;

/**
 * An event of a `Scheduler`, by its `type`:
 *
 * - `SUBSCRIBED`: The first event of each connection. `subscribed.framework_id` is the id to store for a restart.
 * - `OFFER`: The event is an {@link Offer}.
 * - `UPDATE`: A task's `status`, which may arrive twice. `isTerminal` is true if the task has ended or is unknown.
 * - `MESSAGE`: `message` has an executor's `data`, and the `agent_id` and `executor_id` for a reply.
 * - `FAILURE`: An agent is lost or, with `failure.executor_id`, an executor has exited.
 * - `RESCIND`, `RESCIND_INVERSE_OFFER`: An offer is no longer valid.
 * - `INVERSE_OFFER`: A request to vacate an agent for maintenance. Answer it with {@link Scheduler.call}.
 * - `UPDATE_OPERATION_STATUS`: The `status` of an operation that has an id.
 * - `DISCONNECTED`: The subscription is lost, and all offers with it. The scheduler resubscribes automatically.
 *
 * Data from an executor is a `Buffer`, so `String(data)` decodes it as UTF-8.
 */
export type DriverEvent =
  | Offer
  | { readonly type: 'INVERSE_OFFER'; readonly inverseOffer: mesos.InverseOffer }
  | {
      readonly type: 'UPDATE';
      readonly status: mesos.TaskStatus & { data?: Buffer | undefined };
      readonly isTerminal: boolean;
    }
  | { readonly type: 'MESSAGE'; readonly message: scheduler.Event_Message & { data: Buffer } }
  | Exclude<SchedulerEvent, { type: 'UPDATE' | 'MESSAGE' | 'OFFERS' | 'INVERSE_OFFERS' | 'HEARTBEAT' | 'UNKNOWN' }>;

/**
 * Iterates over the events of a framework, through failovers. Requesting the next event acknowledges the previous
 * update, sends the launches, and declines an unused offer. Leaving the loop does none of that.
 */
export class Scheduler {
  readonly #client: SchedulerClient;
  readonly #timeoutMs: number;
  readonly #batches: AsyncIterator<readonly SchedulerEvent[], void>;
  readonly #queue: DriverEvent[] = [];
  readonly #offers: OfferDriver;
  /** The agents of the tasks that have not ended, by task id. */
  readonly #tasks = new Map<string, mesos.AgentID | undefined>();
  readonly #unreconciled = new Set<string>();
  readonly #kills = new PendingKills();
  /** Idempotent calls that have not succeeded yet. A later call with the same key replaces an earlier one. */
  readonly #unconfirmed = new Map<string, () => Promise<void>>();
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #backOff = new BackOff({ firstMs: 2_000, maxMs: 30_000 }, systemRandom);
  #retryTimer: NodeJS.Timeout | undefined;
  #current: DriverEvent | undefined;
  #disconnections = 0;
  #isReading = false;
  readonly #wakeup = new Wakeup();
  #failure: Error | undefined;
  #isClosed = false;

  constructor(options: SchedulerOptions, tasks: Iterable<TaskReference>) {
    this.#client = new SchedulerClient({ ...options, backOff: { firstMs: 100, maxMs: 2_000 } });
    this.#timeoutMs = options.leaderTimeoutMs;
    this.#batches = this.#client.eventsInBatches();
    const { getExecutors, leaseLost, principal } = options;
    const executors = new RunningExecutors(async () =>
      getExecutors?.().catch((error) => void (isTransient(error, 'store') || this.#fail(error))),
    );
    this.#offers = { due: new Set(), executors, principal, respond: (...response) => this.#respond(...response) };
    for (const task of tasks) this.#track(task);
    const onLost = () => this.#fail(new MesoError('REFUSED', 'cannot continue scheduling: the lease is lost'));
    if (leaseLost?.aborted) onLost();
    else leaseLost?.addEventListener('abort', onLost);
  }

  /** Undefined until a new framework has subscribed. */
  get frameworkId(): string | undefined {
    return this.#client.frameworkId?.value;
  }

  /** Yields the events until the scheduler is closed. Throws as `poll` does. */
  async *[Symbol.asyncIterator](): AsyncGenerator<DriverEvent, void> {
    for (let event = await this.poll(); event !== undefined; event = await this.poll()) yield event;
  }

  /**
   * Returns the next event, or undefined after `timeoutMs` or `close()`. Throws if the framework is refused, removed or
   * taken over, or if an earlier call was invalid.
   */
  async poll(timeoutMs = Number.POSITIVE_INFINITY): Promise<DriverEvent | undefined> {
    this.#finishEvent();
    await this.#waitUntil(() => this.#queue.length > 0, performance.now() + timeoutMs);
    this.#current = this.#isClosed ? undefined : this.#queue.shift();
    if (this.#current?.type === 'OFFER') this.#offers.due.add(this.#current);
    return this.#current;
  }

  /**
   * Kills a task. Its terminal state arrives as an update. The driver repeats the kill after a failover, and when an
   * unreachable or lost task runs again. `graceMs` replaces the grace period of the task's `kill_policy`.
   */
  kill(taskId: string, { graceMs }: { readonly graceMs?: number | undefined } = {}): void {
    this.#sendLaunchOf(taskId);
    if (!this.#tasks.has(taskId)) {
      // A new leader may drop the KILL without a response, and nothing else would reconcile this task.
      this.#unreconciled.add(this.#track(taskId));
      this.#scheduleRetry();
    }
    const policy = graceMs === undefined ? undefined : { grace_period: { nanoseconds: Math.round(graceMs * 1e6) } };
    this.#kills.add(taskId, policy);
    this.#sendKill(taskId);
  }

  /** Stops offers for `roles`, by default for all. */
  suppress(...roles: string[]): void {
    this.#requireRoles(roles);
    this.#sendUntilConfirmed(`roles ${roles}`, () => this.#client.suppress(roles));
  }

  /** Resumes offers and clears filters for `roles`, by default for all. */
  revive(...roles: string[]): void {
    this.#requireRoles(roles);
    this.#sendUntilConfirmed(`roles ${roles}`, () => this.#client.revive(roles));
  }

  /** Requests an update for each of `tasks`, by default for all that the master knows. */
  reconcile(...tasks: TaskReference[]): void {
    if (tasks.length === 0) this.#unconfirmed.set('reconcile', () => this.#client.reconcile());
    for (const task of tasks) this.#unreconciled.add(this.#track(task));
    this.#retry();
  }

  /** Sends data to an executor, at most once. */
  message(agentId: string, executorId: string, data: string | Uint8Array): void {
    this.#watch(this.#client.message({ value: agentId }, { value: executorId }, Buffer.from(data)));
  }

  /**
   * Sends a scheduler call once, without retries. Rejects with CONNECTION_LOST while the framework is not subscribed.
   */
  call(call: scheduler.Call): Promise<void> {
    for (const { task_id } of call.kill ? [call.kill] : (call.reconcile?.tasks ?? []))
      this.#sendLaunchOf(task_id.value);
    this.#forgetKillsOf(call.accept?.operations ?? []);
    return call.update_framework ? this.#client.updateFramework(call.update_framework) : this.#client.call(call);
  }

  /**
   * Removes the framework, which kills its tasks, and closes the event stream. During a failover, waits for a leader.
   */
  async teardown(): Promise<void> {
    this.#finishEvent();
    let isRemoved = false;
    this.#sendUntilConfirmed('teardown', async () => {
      await this.#client.teardown();
      isRemoved = true;
    });
    try {
      await this.#waitUntil(() => isRemoved, performance.now() + this.#timeoutMs);
    } catch (error) {
      if (!isFrameworkRemoved(error)) throw error;
      isRemoved = true;
    } finally {
      await this.close();
    }
    if (!isRemoved)
      throw new MesoError('OUTCOME_UNKNOWN', `no master confirmed the teardown of framework ${this.frameworkId}`, {
        suggestions: ['mesoctl framework list'],
      });
  }

  /**
   * Sends the queued launches and closes the event stream, without acknowledging the current update. Tasks keep running
   * for `failover_timeout`.
   */
  async close(): Promise<void> {
    this.#respondToOffers();
    this.#isClosed = true;
    clearTimeout(this.#retryTimer);
    this.#wakeup.wake();
    await Promise.all(this.#inFlight);
    this.#client.close();
    await this.#batches.return?.();
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #requireRoles(roles: readonly string[]): void {
    const unknown = roles.find((role) => !this.#client.roles.includes(role));
    if (unknown !== undefined)
      throw new MesoError('BAD_INPUT', `the framework has no role "${unknown}": use ${this.#client.roles.join(', ')}`);
  }

  /**
   * Sends the task's queued launch immediately, if there is one. The master would report the task as lost if a kill or
   * reconcile call arrived before the launch.
   */
  #sendLaunchOf(taskId: string): void {
    for (const offer of this.#offers.due)
      if (offer.tasks.some(({ task_id }) => task_id.value === taskId)) offer.accept();
  }

  #sendKill(taskId: string): void {
    const killPolicy = this.#kills.policyOf(taskId);
    this.#sendUntilConfirmed(`kill ${taskId}`, () =>
      this.#client.kill({ value: taskId }, { agentId: this.#tasks.get(taskId), killPolicy }),
    );
  }

  #finishEvent(): void {
    const event = this.#isClosed ? undefined : this.#current;
    this.#current = undefined;
    // Acknowledgements are not retried, because the agent resends an unacknowledged update.
    if (event?.type === 'UPDATE') this.#watch(this.#client.acknowledge(event.status));
    if (event?.type === 'UPDATE_OPERATION_STATUS') this.#watch(this.#client.acknowledgeOperation(event.status));
    this.#respondToOffers();
  }

  #respondToOffers(): void {
    for (const offer of this.#offers.due) offer.accept();
  }

  async #waitUntil(isDone: () => boolean, deadlineMs: number): Promise<void> {
    await this.#wakeup.until(() => {
      if (this.#isClosed || isDone() || this.#failure !== undefined) return true;
      if (!this.#isReading) void this.#read();
      return false;
    }, deadlineMs);
    if (this.#failure === undefined) return;
    await this.close();
    throw this.#failure;
  }

  #fail(error: Error): void {
    if (!this.#isClosed) this.#failure ??= error;
    this.#wakeup.wake();
  }

  async #read(): Promise<void> {
    this.#isReading = true;
    try {
      const { done, value } = await this.#batches.next();
      if (done) this.#isClosed = true;
      else for (const event of value) this.#queue.push(...this.#receive(event));
    } catch (error) {
      this.#failure ??= error as Error;
    }
    this.#isReading = false;
    this.#wakeup.wake();
  }

  #receive(event: SchedulerEvent): readonly DriverEvent[] {
    switch (event.type) {
      case 'OFFERS':
        return event.offers.map((offer) => new Offer(offer, this.#offers));
      case 'INVERSE_OFFERS':
        return event.inverseOffers.map((inverseOffer) => ({ type: 'INVERSE_OFFER', inverseOffer }));
      case 'HEARTBEAT':
      case 'UNKNOWN':
        return [];
      case 'DISCONNECTED':
        this.#disconnections += 1;
        return [event];
      case 'SUBSCRIBED':
        for (const id of [...this.#tasks.keys(), ...this.#kills.lost]) this.#unreconciled.add(id);
        this.#backOff.reset();
        this.#retry();
        return [event];
      case 'FAILURE':
        if (event.failure.agent_id)
          this.#offers.executors.forget(event.failure.agent_id, event.failure.executor_id?.value);
        return [event];
      case 'MESSAGE':
        return [{ ...event, message: { ...event.message, data: Buffer.from(event.message.data) } }];
      case 'UPDATE':
        return this.#awaitsResult(event.status) ? [] : this.#receiveUpdate(event.status);
      default:
        return [event];
    }
  }

  #receiveUpdate(status: mesos.TaskStatus): readonly DriverEvent[] {
    const wasTracked = this.#tasks.has(status.task_id.value);
    const id = this.#track(status);
    const wasUnreconciled = this.#unreconciled.delete(id);
    const hasEnded = isTerminal(status.state) || status.state === 'TASK_UNKNOWN';
    if (hasEnded) this.#tasks.delete(id);
    if (this.#kills.onUpdate(status, wasUnreconciled)) this.#sendKill(id);
    // This only confirms the loss of a task that was reconciled for its pending kill.
    if (hasEnded && wasUnreconciled && !wasTracked && status.uuid === undefined) return [];
    const { data, ...rest } = status;
    return [{ type: 'UPDATE', status: data ? { ...rest, data: Buffer.from(data) } : rest, isTerminal: hasEnded }];
  }

  /**
   * The master reconciles a task as ended only while its real update, which has the data, is unacknowledged. This keeps
   * reconciling such a task, because nothing else would report the loss of its agent.
   */
  #awaitsResult({ reason, state, task_id, uuid }: mesos.TaskStatus): boolean {
    const hasResult = state === 'TASK_FINISHED' || state === 'TASK_FAILED' || state === 'TASK_KILLED';
    if (!hasResult || reason !== 'REASON_RECONCILIATION' || uuid !== undefined) return false;
    if (this.#tasks.has(task_id.value)) this.#unreconciled.add(task_id.value);
    this.#scheduleRetry();
    return true;
  }

  /** Starts tracking a task, and returns its id. */
  #track(task: TaskReference): string {
    const [id, agentId] = typeof task === 'string' ? [task] : [task.task_id.value, task.agent_id];
    this.#tasks.set(id, agentId ?? this.#tasks.get(id));
    return id;
  }

  #respond({ id }: mesos.Offer, operations: readonly mesos.Offer_Operation[], filters?: mesos.Filters): void {
    const decline = () => this.#sendUntilConfirmed(`decline ${id.value}`, () => this.#client.decline([id], filters));
    const ids = launchesOf(operations).map((task) => this.#track(task));
    this.#forgetKillsOf(operations);
    if (operations.length === 0) decline();
    else
      this.#watch(this.#client.accept([id], operations, filters), () => {
        // Decline first, so that a delayed launch cannot succeed after reconciliation has reported its tasks as lost.
        decline();
        for (const taskId of ids) if (this.#tasks.has(taskId)) this.#unreconciled.add(taskId);
      });
  }

  /** Forgets the kills that were meant for earlier tasks with the ids that `operations` launch. */
  #forgetKillsOf(operations: readonly mesos.Offer_Operation[]): void {
    for (const { task_id } of launchesOf(operations)) {
      this.#kills.forget(task_id.value);
      this.#unconfirmed.delete(`kill ${task_id.value}`);
    }
  }

  #sendUntilConfirmed(key: string, send: () => Promise<void>): void {
    // Delete the key first, so that the new call moves to the end of the map and retries keep the order of the calls.
    this.#unconfirmed.delete(key);
    this.#unconfirmed.set(key, send);
    this.#watch(send().then(() => this.#unconfirmed.get(key) === send && this.#unconfirmed.delete(key)));
  }

  /** Handles a call's outcome in the background, because awaiting an unresponsive leader would delay resubscription. */
  #watch(call: Promise<unknown>, onLost?: () => void): void {
    const disconnections = this.#disconnections;
    const handled = call
      .catch((error) => {
        // BAD_INPUT is fatal only if there was no disconnection during the call, because the master also rejects valid
        // calls that carry the stream id of an earlier subscription.
        if (!(error instanceof MesoError) || (error.code === 'BAD_INPUT' && disconnections === this.#disconnections)) {
          this.#failure ??= error;
          this.#wakeup.wake();
        } else if (!this.#isClosed) {
          onLost?.();
          this.#scheduleRetry();
        }
      })
      .finally(() => this.#inFlight.delete(handled));
    this.#inFlight.add(handled);
  }

  #scheduleRetry(): void {
    this.#retryTimer ??= setTimeout(() => this.#retry(), this.#backOff.nextMs()).unref();
  }

  /**
   * Resends the unconfirmed calls and the pending reconciliation requests. Reconciliation needs retries because a new
   * leader does not respond for tasks whose agents have not reregistered.
   */
  #retry(): void {
    clearTimeout(this.#retryTimer);
    this.#retryTimer = undefined;
    if (this.#isClosed || !this.#client.isSubscribed) return;
    for (const [key, send] of [...this.#unconfirmed]) this.#sendUntilConfirmed(key, send);
    if (this.#unreconciled.size === 0) return;
    for (const id of this.#unreconciled) this.#sendLaunchOf(id);
    const tasks = [...this.#unreconciled].map((value) => ({ task_id: { value }, agent_id: this.#tasks.get(value) }));
    this.#watch(this.#client.reconcile(tasks));
    this.#scheduleRetry();
  }
}

function launchesOf(operations: readonly mesos.Offer_Operation[]): mesos.TaskInfo[] {
  return operations.flatMap(({ launch, launch_group }) => launch?.task_infos ?? launch_group?.task_group.tasks ?? []);
}
