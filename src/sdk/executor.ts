/** The executor driver. It keeps a custom executor subscribed, and its updates in order until they are acknowledged. */
import { randomUUID } from 'node:crypto';
import { getErrorMessage, MesoError } from '../base/error.js';
import { isRejection, type Rejection } from '../base/rejection.js';
import { deferred } from '../base/system/deferred.js';
import { pause } from '../base/system/pause.js';
import { parseDuration } from '../base/text/duration.js';
import { bearer } from '../client/access.js';
import { readRecordBatches } from '../client/event-records.js';
import { type HttpResponse, sendRequest } from '../client/http-request.js';
import { decodeMessage, mediaHeaders } from '../client/message-codec.js';
import { readResponseError } from '../client/response-error.js';
import { type Address, parseAddress } from '../net/address.js';
import { createConnectionPool } from '../net/dial.js';
import * as wire from '../wire/gen/executor.js';
import type * as mesos from '../wire/gen/mesos.js';
import { encodeJson } from '../wire/json/json.js';
import { isTerminal } from '../wire/task-state.js';
import { Wakeup } from './wakeup.js';

const REQUEST = { path: '/api/v1/executor', connectTimeoutMs: 4_000, responseTimeoutMs: 15_000 };
/** Half of the agent's limit for a request, which leaves room for the tasks in SUBSCRIBE. */
const MAX_BYTES = 8 * 1024 ** 2;
const STATES = [
  'TASK_STARTING',
  'TASK_RUNNING',
  'TASK_KILLING',
  'TASK_FINISHED',
  'TASK_FAILED',
  'TASK_KILLED',
] as const;

type Call = Omit<wire.Call, 'executor_id' | 'framework_id'>;
/** @inline */
type UpdateFields = Pick<mesos.TaskStatus, 'healthy' | 'message'> & { readonly data?: string | Uint8Array | undefined };

/** The contents of the agent's SUBSCRIBED event. */
export interface ExecutorSubscription extends wire.Event_Subscribed {
  /** The scheduler's configuration for the executor, `ExecutorInfo.data`, which may be empty. */
  readonly data: Buffer;
}

/**
 * LAUNCH has a task to start. KILL has a task to stop within its `killGraceMs` and then to report as `killed`, and may
 * arrive twice. MESSAGE has data from the scheduler.
 */
export type ExecutorEvent =
  | { readonly type: 'LAUNCH' | 'KILL'; readonly task: ExecutorTask }
  | { readonly type: 'MESSAGE'; readonly data: Buffer };

/** A task of this executor. Updates after a terminal one are ignored. */
export class ExecutorTask {
  /** The id with which the scheduler launched the task. */
  readonly id: string;
  /** The scheduler's input for the task, which may be empty. */
  readonly data: Buffer;
  /** Whether a terminal state has been reported. */
  isTerminal = false;
  /**
   * The time that the task has to stop after KILL, or undefined if the executor may choose. It comes from the
   * `kill_policy` of the latest KILL that had one, or else from that of the task. A shutdown limits it to the
   * executor's grace period.
   */
  killGraceMs: number | undefined;

  constructor(
    /** The task's definition. */
    readonly info: mesos.TaskInfo,
    private readonly send: (status: mesos.TaskStatus) => void,
  ) {
    this.id = info.task_id.value;
    this.data = Buffer.from(info.data ?? []);
    this.killGraceMs = graceMsOf(info.kill_policy);
  }

  /** Reports that the task has started. */
  readonly running = (): void => this.update('TASK_RUNNING');
  /** Reports success, with a result for the scheduler. */
  readonly finish = (data?: string | Uint8Array): void => this.update('TASK_FINISHED', { data });
  /** Reports a failure, with the message of its cause. */
  readonly fail = (cause: unknown): void => this.update('TASK_FAILED', { message: getErrorMessage(cause) });
  /** Reports that the task has stopped after KILL. */
  readonly killed = (): void => this.update('TASK_KILLED');

  /** Sends an update, now or when the agent returns. Throws BAD_INPUT if `data` has 6 MiB or more. */
  update(state: (typeof STATES)[number], { data, healthy, message }: UpdateFields = {}): void {
    if (!STATES.includes(state))
      throw new MesoError('BAD_INPUT', `cannot report ${state} for task ${this.id}: use one of ${STATES.join(', ')}`);
    if (this.isTerminal) return;
    const uuid = Buffer.from(randomUUID().replaceAll('-', ''), 'hex');
    const fields = { state, healthy, message, data: data === undefined ? undefined : Buffer.from(data) };
    this.send({ ...fields, task_id: this.info.task_id, uuid, source: 'SOURCE_EXECUTOR', timestamp: Date.now() / 1000 });
    this.isTerminal = isTerminal(state);
  }
}

/**
 * Subscribes to the agent that has started this process, and iterates over its events. A shutdown yields KILL for each
 * live task, and ends the loop. After a refusal or the recovery timeout, the loop throws after those events.
 */
export class Executor {
  readonly #settings: ReturnType<typeof readSettings>;
  readonly #agent = createConnectionPool(Number.POSITIVE_INFINITY);
  readonly #queue: ExecutorEvent[] = [];
  readonly #live = new Map<string, ExecutorTask>();
  readonly #unacknowledgedTasks = new Map<string, mesos.TaskInfo>();
  readonly #unacknowledgedUpdates = new Map<string, wire.Call_Update>();
  readonly #wakeup = new Wakeup();
  readonly #closed = new AbortController();
  /** Resolves after the last queued call, with the event stream or, if the subscription has failed, undefined. */
  #sending: Promise<HttpResponse | undefined> = Promise.resolve(undefined);
  #subscription: ExecutorSubscription | undefined;
  readonly #subscribed = deferred<void>();
  #isEnding = false;
  #failure: Error | undefined;

  constructor(env: NodeJS.ProcessEnv = process.env) {
    this.#settings = readSettings(env);
    this.#run().catch((error) => {
      if (!this.#closed.signal.aborted) this.#failure = error;
      this.#receive({ type: 'SHUTDOWN' });
    });
  }

  /** Leaving the loop closes the executor. */
  async *[Symbol.asyncIterator](): AsyncGenerator<ExecutorEvent, void> {
    try {
      do {
        await this.#wakeup.until(() => this.#queue.length > 0 || this.#isEnding);
        yield* this.#queue.splice(0);
      } while (this.#queue.length > 0 || !this.#isEnding);
      if (this.#failure) throw this.#failure;
    } finally {
      await this.close();
    }
  }

  /**
   * Resolves with what the agent sent at the latest subscription, and waits for the first one. Rejects with the error
   * of a failed subscription, or with REFUSED if the executor was shut down before it.
   */
  async subscription(): Promise<ExecutorSubscription> {
    await this.#subscribed.promise;
    if (this.#subscription) return this.#subscription;
    throw this.#failure ?? new MesoError('REFUSED', 'cannot read the subscription: the executor was shut down first');
  }

  /** Sends data to the scheduler. Delivery is not guaranteed, so results belong in updates. */
  message(data: string | Uint8Array): void {
    this.#send({ type: 'MESSAGE', message: { data: Buffer.from(data) } });
  }

  /** Waits up to the grace period for all acknowledgements and, after a shutdown, for the tasks to end. */
  async close(): Promise<void> {
    const isBusy = () => this.#unacknowledgedUpdates.size > 0 || (this.#isEnding && this.#live.size > 0);
    const isDone = () => !isBusy() || this.#failure !== undefined || this.#closed.signal.aborted;
    await this.#wakeup.until(isDone, performance.now() + this.#settings.graceMs);
    this.#isEnding = true;
    this.#closed.abort();
    this.#agent.destroy();
    this.#subscribed.resolve();
    this.#wakeup.wake();
  }

  #encode(call: Call): Buffer {
    return Buffer.from(encodeJson(wire.Call, { ...this.#settings.ids, ...call }));
  }

  #post(body: Buffer): Promise<HttpResponse> {
    return sendRequest({ ...REQUEST, ...this.#settings.target, body, agent: this.#agent, signal: this.#closed.signal });
  }

  /** Queues a call. A failure forces a resubscription, so that no update overtakes a lost one. */
  #send(call: Call): void {
    if (this.#closed.signal.aborted) throw new MesoError('REFUSED', `cannot send ${call.type} after close()`);
    const body = this.#encode(call);
    if (body.length > MAX_BYTES)
      throw new MesoError('BAD_INPUT', `cannot send ${call.type}: its JSON exceeds 8 MiB. Put large data in a file`);
    this.#sending = this.#sending.then(async (stream) => {
      if (stream?.status !== 200 || stream.body.destroyed) return undefined;
      const response = await this.#post(body).catch(() => undefined);
      response?.body.resume();
      if (response?.status !== 202) stream.body.destroy();
      return stream;
    });
  }

  async #run(): Promise<void> {
    const [{ recoveryMs, retryMs }, { signal }] = [this.#settings, this.#closed];
    for (let lostAtMs = performance.now(); !signal.aborted; await pause(retryMs, signal)) {
      try {
        await this.#follow(await this.#subscribe());
        lostAtMs = performance.now();
      } catch (cause) {
        const fatal = ['BAD_INPUT', 'NOT_AUTHENTICATED', 'NOT_ALLOWED', 'REFUSED'];
        if (cause instanceof MesoError && fatal.includes(cause.code)) throw cause;
        if (performance.now() - lostAtMs < recoveryMs) continue;
        const problem = `cannot subscribe to the agent within the recovery timeout of ${recoveryMs / 1000} s`;
        throw new MesoError('AGENT_UNREACHABLE', `${problem}: ${getErrorMessage(cause)}`, { cause });
      }
    }
  }

  async #subscribe(): Promise<HttpResponse> {
    const updates = [...this.#unacknowledgedUpdates.values()];
    let bytes = 0;
    const unacknowledged_updates = updates.filter((update) => {
      bytes += this.#encode({ update }).length;
      return bytes <= MAX_BYTES;
    });
    const subscribe = { unacknowledged_tasks: [...this.#unacknowledgedTasks.values()], unacknowledged_updates };
    const subscribing = this.#sending.then(() => this.#post(this.#encode({ type: 'SUBSCRIBE', subscribe })));
    this.#sending = subscribing.catch(() => undefined);
    for (const update of updates.slice(unacknowledged_updates.length)) this.#send({ type: 'UPDATE', update });
    const response = await subscribing;
    if (response.status !== 200) throw await readResponseError(response, 'SUBSCRIBE', 'agent');
    return response;
  }

  async #follow(stream: HttpResponse): Promise<void> {
    try {
      for await (const records of readRecordBatches(stream, { silenceTimeoutMs: () => Number.POSITIVE_INFINITY }))
        for (const event of records.map((record) => decodeMessage(wire.Event, record, 'json')))
          if (isRejection(event)) return;
          else this.#receive(event);
    } catch (error) {
      if ((error as MesoError).code === 'REFUSED') throw error;
    }
  }

  #receive({ acknowledged, error, kill, launch, launch_group, message, subscribed, type }: wire.Event): void {
    if (error) throw new MesoError('REFUSED', `the agent closed the subscription: ${error.message}`);
    for (const info of launch ? [launch.task] : (launch_group?.task_group.tasks ?? [])) this.#launch(info);
    if (subscribed) this.#onSubscribed(subscribed);
    if (kill) this.#kill(kill);
    if (message) this.#queue.push({ type: 'MESSAGE', data: Buffer.from(message.data) });
    if (acknowledged && this.#unacknowledgedUpdates.delete(acknowledged.uuid.join()))
      this.#unacknowledgedTasks.delete(acknowledged.task_id.value);
    if (type === 'SHUTDOWN' && !this.#isEnding) this.#shutDown();
    this.#wakeup.wake();
  }

  #onSubscribed(subscribed: wire.Event_Subscribed): void {
    this.#subscription = { ...subscribed, data: Buffer.from(subscribed.executor_info.data ?? []) };
    this.#subscribed.resolve();
  }

  #kill({ kill_policy, task_id }: wire.Event_Kill): void {
    const task = this.#live.get(task_id.value);
    if (task === undefined) return;
    task.killGraceMs = graceMsOf(kill_policy) ?? task.killGraceMs;
    this.#queue.push({ type: 'KILL', task });
  }

  #shutDown(): void {
    this.#isEnding = true;
    this.#subscribed.resolve();
    for (const task of this.#live.values()) {
      task.killGraceMs = Math.min(task.killGraceMs ?? Number.POSITIVE_INFINITY, this.#settings.graceMs);
      this.#queue.push({ type: 'KILL', task });
    }
  }

  #launch(info: mesos.TaskInfo): void {
    const task = new ExecutorTask(info, (status) => {
      this.#send({ type: 'UPDATE', update: { status } });
      this.#unacknowledgedUpdates.set(status.uuid?.join() ?? '', { status });
      if (isTerminal(status.state)) this.#live.delete(task.id);
    });
    this.#live.set(task.id, task);
    this.#unacknowledgedTasks.set(task.id, { ...info, data: undefined });
    this.#queue.push({ type: 'LAUNCH', task });
  }
}

function graceMsOf(policy: mesos.KillPolicy | undefined): number | undefined {
  return policy?.grace_period && Number(policy.grace_period.nanoseconds) / 1e6;
}

function readSettings(env: NodeJS.ProcessEnv) {
  function read<T>(name: string, parse: (text: string) => T | Rejection, fallback?: string): T {
    const text = env[name] ?? fallback;
    const value = text === undefined ? undefined : parse(text);
    if (value !== undefined && !isRejection(value)) return value;
    const problem = isRejection(value) ? `invalid: ${value.message}` : 'not set. Launch it from a scheduler';
    throw new MesoError('BAD_INPUT', `cannot start the executor: ${name} is ${problem}`);
  }
  const readId = (name: string) => ({ value: read<string>(name, String) });
  const token = env.MESOS_EXECUTOR_AUTHENTICATION_TOKEN;
  const headers = { ...mediaHeaders('json'), ...(token && { Authorization: bearer(token) }) };
  return {
    target: { address: read<Address>('MESOS_AGENT_ENDPOINT', parseAddress), headers },
    ids: { framework_id: readId('MESOS_FRAMEWORK_ID'), executor_id: readId('MESOS_EXECUTOR_ID') },
    recoveryMs: read('MESOS_RECOVERY_TIMEOUT', parseDuration, '0secs'),
    retryMs: Math.min(read('MESOS_SUBSCRIPTION_BACKOFF_MAX', parseDuration, '2secs'), 500),
    graceMs: read('MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD', parseDuration, '5secs'),
  };
}
