/**
 * A framework's side of the v1 scheduler API: one subscription that outlives masters and connections, and the calls.
 *
 * Life: made, `events()` iterated (once), calls while subscribed, then `teardown()` (the framework and its tasks end) or
 * `close()` (they stay for `failover_timeout`). Calls leave in the order in which they are made, and do not wait for answers.
 *
 * Invariants: the stream id of the current subscription goes with every call and dies with it; after a reconnection the
 * framework id, the framework info and the suppressed roles are those of the moment, not of the beginning.
 * See docs/protocol.md#subscribing.
 */
import { setMaxListeners } from 'node:events';
import { MesoError } from '../base/error.js';
import { isRejection, type Rejection } from '../base/rejection.js';
import { type Address, formatAddress, parseAddresses } from '../net/address.js';
import type * as mesos from '../wire/gen/mesos.js';
import * as scheduler from '../wire/gen/scheduler.js';
import type { BackOffOptions } from './back-off.js';
import { CallPipe, type PipedAnswer } from './call-pipe.js';
import type { HttpResponse } from './http-request.js';
import { LeaderRoute, type LeaderRouteOptions } from './leader-route.js';
import { decodeMessage, encodeMessage, type MessageFormat, mediaHeaders } from './message-codec.js';
import { errorOfAnswer, errorOfFailure, errorOfResponse } from './response-error.js';
import { type SchedulerEvent, toSchedulerEvent, type WireSchedulerEvent } from './scheduler-events.js';
import { subscribeInBatches } from './subscription.js';
import { SuccessorWatch } from './successor-watch.js';

export interface SchedulerClientOptions extends Omit<LeaderRouteOptions, 'masters'> {
  /** `HOST:PORT[,HOST:PORT...]`, or parsed. */
  readonly masters: string | readonly Address[];
  /** With `id`: takes that framework over. */
  readonly framework: mesos.FrameworkInfo;
  readonly suppressedRoles?: readonly string[] | undefined;
  readonly offerConstraints?: scheduler.OfferConstraints | undefined;
  /** Default protobuf. */
  readonly format?: MessageFormat | undefined;
  readonly backOff?: BackOffOptions | undefined;
  /** Start although no master answers yet, and go on trying; default false: the first failure is thrown. */
  readonly waitForMaster?: boolean | undefined;
  /**
   * The lease that this process schedules by (`Lease.id`), at this moment: the master refuses its SUBSCRIBE and ACCEPT once somebody else has it.
   * undefined: none.
   */
  readonly lease?: (() => string | undefined) | undefined;
  /** Aborting it is `close()`. */
  readonly signal?: AbortSignal | undefined;
}

export interface KillOptions {
  readonly agentId?: mesos.AgentID | undefined;
  readonly killPolicy?: mesos.KillPolicy | undefined;
}

/** Where calls go while a subscription stands. */
interface Stream {
  readonly headers: Readonly<Record<string, string>>;
  readonly address: Address;
  readonly pipe: CallPipe;
  readonly watch: SuccessorWatch | undefined;
}

const PATH = '/api/v1/scheduler';
const RESPONSE_TIMEOUT_MS = 15_000;
/** Doing these twice is doing them once. */
const REPEATABLE: ReadonlySet<scheduler.Call_Type> = new Set([
  'DECLINE',
  'REVIVE',
  'SUPPRESS',
  'KILL',
  'ACKNOWLEDGE',
  'ACKNOWLEDGE_OPERATION_STATUS',
  'RECONCILE',
  'RECONCILE_OPERATIONS',
  'TEARDOWN',
  'SHUTDOWN',
]);

export class SchedulerClient {
  readonly #masters: readonly Address[];
  readonly #route: LeaderRoute;
  readonly #format: MessageFormat;
  readonly #options: SchedulerClientOptions;
  /** Of the subscription that stands, and of earlier ones whose calls are not answered yet. */
  readonly #pipes = new Set<CallPipe>();
  readonly #closing = new AbortController();
  readonly #suppressed: Set<string>;
  #framework: mesos.FrameworkInfo;
  #constraints: scheduler.OfferConstraints | undefined;
  #stream: Stream | undefined;
  /** When events came last, by `performance.now()`. */
  #heardMs = 0;
  #isIterated = false;

  /** Throws BAD_INPUT for addresses that are none. */
  constructor(options: SchedulerClientOptions) {
    const masters = typeof options.masters === 'string' ? parseAddresses(options.masters) : options.masters;
    if (isRejection(masters)) throw new MesoError('BAD_INPUT', masters.message);
    this.#options = options;
    this.#masters = masters;
    this.#route = new LeaderRoute({ ...options, masters });
    this.#format = options.format ?? 'protobuf';
    this.#framework = options.framework;
    this.#constraints = options.offerConstraints;
    this.#suppressed = new Set(options.suppressedRoles ?? []);
    // Every call under way listens to it; how many there are is the caller's business.
    setMaxListeners(0, this.#closing.signal);
    if (options.signal?.aborted === true) this.close();
    options.signal?.addEventListener('abort', () => this.close(), { once: true });
  }

  /** Given by the first SUBSCRIBED; undefined before, unless the framework came with one. */
  get frameworkId(): mesos.FrameworkID | undefined {
    return this.#framework.id;
  }

  get isSubscribed(): boolean {
    return this.#stream !== undefined;
  }

  /** The master that leads as far as we know. */
  get master(): Address | undefined {
    return this.#stream?.address ?? this.#route.leader;
  }

  /**
   * Subscribes and delivers events until `close()`, `teardown()` or the signal; reconnects by itself. Iterate it once.
   * Throws REFUSED when the master ends the subscription (ERROR: failed over, removed, invalid framework), BAD_INPUT or
   * NOT_ALLOWED when it refuses it, and NO_MASTER or NO_LEADER when the first attempt finds none.
   */
  async *events(): AsyncGenerator<SchedulerEvent, void> {
    for await (const events of this.eventsInBatches()) for (const event of events) yield event;
  }

  /** The same for who has thousands a second: several at once, as they arrived. */
  async *eventsInBatches(): AsyncGenerator<readonly SchedulerEvent[], void> {
    if (this.#isIterated) throw new MesoError('REFUSED', 'the events of this client are being iterated already');
    this.#isIterated = true;
    const source = {
      open: (signal: AbortSignal) => this.#open(signal),
      decode: (record: Buffer) => this.#decode(record),
      onEvent: (event: WireSchedulerEvent, response: HttpResponse) => this.#onEvent(event, response),
      onClosed: () => this.#endStream(),
    };
    const { backOff, waitForMaster } = this.#options;
    for await (const events of subscribeInBatches(source, { signal: this.#closing.signal, backOff, waitForMaster })) {
      this.#heardMs = performance.now();
      const error = events.find((event) => event.type === 'ERROR');
      const before = (
        error === undefined ? events : events.slice(0, events.indexOf(error))
      ) as readonly SchedulerEvent[];
      if (before.length > 0) yield before;
      if (error !== undefined)
        throw new MesoError('REFUSED', `the master ended the subscription: ${error.message}`, {
          details: { frameworkId: this.frameworkId?.value },
        });
    }
  }

  /** Uses offers of one agent and role; what the operations leave goes back with `filters` (default: 5 s). */
  accept(
    offerIds: readonly mesos.OfferID[],
    operations: readonly mesos.Offer_Operation[],
    filters?: mesos.Filters,
  ): Promise<void> {
    const accept = { offer_ids: [...offerIds], operations: [...operations], filters };
    return this.#send({ type: 'ACCEPT', framework_id: this.#framework.id, accept });
  }

  /** ACCEPT with one LAUNCH. */
  launch(offerIds: readonly mesos.OfferID[], tasks: readonly mesos.TaskInfo[], filters?: mesos.Filters): Promise<void> {
    return this.accept(offerIds, [{ type: 'LAUNCH', launch: { task_infos: [...tasks] } }], filters);
  }

  decline(offerIds: readonly mesos.OfferID[], filters?: mesos.Filters): Promise<void> {
    const decline = { offer_ids: [...offerIds], filters };
    return this.#send({ type: 'DECLINE', framework_id: this.#framework.id, decline });
  }

  async acceptInverseOffers(inverseOfferIds: readonly mesos.OfferID[], filters?: mesos.Filters): Promise<void> {
    await this.call({
      type: 'ACCEPT_INVERSE_OFFERS',
      accept_inverse_offers: { inverse_offer_ids: [...inverseOfferIds], filters },
    });
  }

  async declineInverseOffers(inverseOfferIds: readonly mesos.OfferID[], filters?: mesos.Filters): Promise<void> {
    await this.call({
      type: 'DECLINE_INVERSE_OFFERS',
      decline_inverse_offers: { inverse_offer_ids: [...inverseOfferIds], filters },
    });
  }

  /** Offers again, filters forgotten; no roles: all of the framework's. */
  async revive(roles: readonly string[] = []): Promise<void> {
    if (roles.length === 0) this.#suppressed.clear();
    for (const role of roles) this.#suppressed.delete(role);
    await this.call({ type: 'REVIVE', revive: { roles: [...roles] } });
  }

  /** No more offers; no roles: all of the framework's. Kept over reconnections. */
  async suppress(roles: readonly string[] = []): Promise<void> {
    for (const role of roles.length === 0 ? rolesOf(this.#framework) : roles) this.#suppressed.add(role);
    await this.call({ type: 'SUPPRESS', suppress: { roles: [...roles] } });
  }

  /** The task's end comes as an UPDATE. */
  async kill(taskId: mesos.TaskID, options: KillOptions = {}): Promise<void> {
    await this.call({
      type: 'KILL',
      kill: { task_id: taskId, agent_id: options.agentId, kill_policy: options.killPolicy },
    });
  }

  async shutdownExecutor(executorId: mesos.ExecutorID, agentId: mesos.AgentID): Promise<void> {
    await this.call({ type: 'SHUTDOWN', shutdown: { executor_id: executorId, agent_id: agentId } });
  }

  /**
   * To be called for every UPDATE once it is safe with the framework; does nothing for updates that need no
   * acknowledgement. The next update of the task comes after it.
   */
  acknowledge(status: mesos.TaskStatus): Promise<void> {
    const { uuid, agent_id, task_id } = status;
    if (uuid === undefined || uuid.length === 0 || agent_id === undefined) return Promise.resolve();
    return this.#send({
      type: 'ACKNOWLEDGE',
      framework_id: this.#framework.id,
      acknowledge: { agent_id, task_id, uuid },
    });
  }

  async acknowledgeOperation(status: mesos.OperationStatus): Promise<void> {
    const { uuid, agent_id, resource_provider_id, operation_id } = status;
    if (uuid === undefined || operation_id === undefined) return;
    await this.call({
      type: 'ACKNOWLEDGE_OPERATION_STATUS',
      acknowledge_operation_status: { agent_id, resource_provider_id, operation_id, uuid: uuid.value },
    });
  }

  /** Asks for the state of tasks; none: of all that the master knows. Answers come as UPDATEs. */
  async reconcile(tasks: readonly scheduler.Call_Reconcile_Task[] = []): Promise<void> {
    await this.call({ type: 'RECONCILE', reconcile: { tasks: [...tasks] } });
  }

  async reconcileOperations(operations: readonly scheduler.Call_ReconcileOperations_Operation[] = []): Promise<void> {
    await this.call({ type: 'RECONCILE_OPERATIONS', reconcile_operations: { operations: [...operations] } });
  }

  /** Best effort: no answer, no guarantee. */
  async message(agentId: mesos.AgentID, executorId: mesos.ExecutorID, data: Uint8Array): Promise<void> {
    await this.call({ type: 'MESSAGE', message: { agent_id: agentId, executor_id: executorId, data } });
  }

  /** Hints; the hierarchical allocator ignores them. */
  async request(requests: readonly mesos.Request[]): Promise<void> {
    await this.call({ type: 'REQUEST', request: { requests: [...requests] } });
  }

  /** All or nothing; used for reconnections from then on. */
  async updateFramework(update: scheduler.Call_UpdateFramework): Promise<void> {
    const framework_info = { ...update.framework_info, id: this.#framework.id };
    await this.call({ type: 'UPDATE_FRAMEWORK', update_framework: { ...update, framework_info } });
    this.#framework = framework_info;
    this.#constraints = update.offer_constraints;
    this.#suppressed.clear();
    for (const role of update.suppressed_roles ?? []) this.#suppressed.add(role);
  }

  /** Ends the framework: the master kills its tasks. Then `close()`. */
  async teardown(): Promise<void> {
    await this.call({ type: 'TEARDOWN' });
    this.close();
  }

  /** Ends the subscription; the framework stays for its `failover_timeout`. Calls under way fail. */
  close(): void {
    const reason = new MesoError('REFUSED', 'this client is closed');
    this.#closing.abort(reason);
    this.#stream?.watch?.close();
    for (const pipe of [...this.#pipes]) pipe.destroy(reason);
  }

  /**
   * Any call but SUBSCRIBE, as it is on the wire; `framework_id` is added. Throws CONNECTION_LOST without a subscription,
   * OUTCOME_UNKNOWN when the master went away in between, BAD_INPUT, NOT_ALLOWED or NOT_LEADER as the master answers.
   */
  call(call: scheduler.Call): Promise<void> {
    return this.#send({ ...call, framework_id: this.#framework.id });
  }

  /** The calls that come with every task are made whole, and come here directly: a spread costs as much as their encoding. */
  async #send(call: scheduler.Call): Promise<void> {
    this.#closing.signal.throwIfAborted();
    const what = call.type ?? 'UNKNOWN';
    const stream = this.#stream;
    if (stream === undefined) throw new MesoError('CONNECTION_LOST', `${what}: not subscribed to a master now`);
    let answer: PipedAnswer;
    try {
      const headers = what === 'ACCEPT' ? this.#withLease(stream.headers) : stream.headers;
      const piped = { path: PATH, headers, body: encodeMessage(scheduler.Call, call, this.#format) };
      const { access } = this.#route;
      const presented = access?.authorization?.();
      answer = await stream.pipe.send(piped);
      if (answer.status === 401 && (await access?.renew?.(presented)) === true) answer = await stream.pipe.send(piped);
    } catch (error) {
      throw errorOfFailure(error, what, REPEATABLE.has(what));
    }
    if (answer.status !== 202 && answer.status !== 200) throw errorOfAnswer(answer, what);
  }

  #withLease(headers: Stream['headers']): Stream['headers'] {
    const id = this.#options.lease?.();
    return id === undefined ? headers : { ...headers, 'Mesoctl-Lease': id };
  }

  #beginStream({ address, body, headers }: HttpResponse, subscribed: scheduler.Event_Subscribed): void {
    const id = headers['mesos-stream-id'];
    if (typeof id !== 'string') throw new MesoError('PROTOCOL', 'the answer to SUBSCRIBE has no Mesos-Stream-Id');
    this.#endStream();
    const { access } = this.#route;
    const name = formatAddress(address);
    const leave = (why: string) => {
      if (this.#stream?.pipe !== pipe) return;
      this.#route.doubtLeader();
      body.destroy(new MesoError('CONNECTION_LOST', `${name} ${why}`, { details: { address: name } }));
    };
    const pipe: CallPipe = new CallPipe({
      access,
      address,
      // It has just answered, so the address is right; one that is busy is as late with a handshake as with an answer.
      connectTimeoutMs: RESPONSE_TIMEOUT_MS,
      responseTimeoutMs: RESPONSE_TIMEOUT_MS,
      onClosed: () => this.#pipes.delete(pipe),
      // It may be cut off or hang, and another lead: the missing heartbeats would tell so a minute later.
      onSilent: () => leave('does not answer calls'),
    });
    this.#pipes.add(pipe);
    const others = this.#masters.filter((master) => formatAddress(master) !== name);
    const leaderId = subscribed.master_info?.id;
    const heartbeatMs = (subscribed.heartbeat_interval_seconds ?? Number.POSITIVE_INFINITY) * 1000;
    const dueMs = () => pipe.waitingSinceMs ?? this.#heardMs + heartbeatMs;
    const onSuccessor = () => leave('does not lead any more');
    const watch =
      others.length === 0 || leaderId === undefined
        ? undefined
        : new SuccessorWatch({ others, access, leaderId, dueMs, onSuccessor });
    this.#stream = { headers: { ...mediaHeaders(this.#format), 'Mesos-Stream-Id': id }, address, pipe, watch };
  }

  #endStream(): void {
    this.#stream?.pipe.end();
    this.#stream?.watch?.close();
    this.#stream = undefined;
  }

  async #open(signal: AbortSignal): Promise<HttpResponse> {
    const call: scheduler.Call = {
      type: 'SUBSCRIBE',
      framework_id: this.#framework.id,
      subscribe: {
        framework_info: this.#framework,
        suppressed_roles: [...this.#suppressed],
        offer_constraints: this.#constraints,
      },
    };
    const response = await this.#route.send({
      what: 'SUBSCRIBE',
      path: PATH,
      headers: this.#withLease(mediaHeaders(this.#format)),
      body: encodeMessage(scheduler.Call, call, this.#format),
      responseTimeoutMs: RESPONSE_TIMEOUT_MS,
      // A subscription that nobody reads ends with its connection.
      isRepeatable: true,
      signal,
    });
    if (response.status === 200) return response;
    throw await errorOfResponse(response, 'SUBSCRIBE');
  }

  #decode(record: Buffer): WireSchedulerEvent | Rejection {
    const event = decodeMessage(scheduler.Event, record, this.#format);
    return isRejection(event) ? event : toSchedulerEvent(event);
  }

  #onEvent(event: WireSchedulerEvent, response: HttpResponse): number | undefined {
    if (event.type !== 'SUBSCRIBED') return undefined;
    const { framework_id, heartbeat_interval_seconds } = event.subscribed;
    this.#framework = { ...this.#framework, id: framework_id };
    this.#beginStream(response, event.subscribed);
    return heartbeat_interval_seconds === undefined ? undefined : heartbeat_interval_seconds * 1000;
  }
}

function rolesOf({ roles, role }: mesos.FrameworkInfo): readonly string[] {
  return roles !== undefined && roles.length > 0 ? roles : [role ?? '*'];
}
