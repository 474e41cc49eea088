/**
 * Client for the v1 scheduler API, with a subscription that survives reconnections and master failovers.
 *
 * Create the client, iterate `events()` once, and make calls while subscribed. Finish with `teardown()`, which removes
 * the framework and kills its tasks, or `close()`, which keeps them for `failover_timeout`. Calls are pipelined in
 * order.
 *
 * Invariants: every call carries the current subscription's stream id. A reconnection uses the latest framework id,
 * framework info and suppressed roles. See src/wire/proto/DESIGN.md#subscribing.
 */

import { setMaxListeners } from 'node:events';
import type { BackOffOptions } from '../base/backoff.js';
import { MesoError } from '../base/error.js';
import { isRejection, type Rejection } from '../base/rejection.js';
import { type Deferred, deferred } from '../base/system/deferred.js';
import { type Address, formatAddress, parseAddresses } from '../net/address.js';
import {
  ACCEPT_BATCHES_HEADER,
  ACKNOWLEDGEMENT_BATCHES_HEADER,
  ExtendedCall,
  MAX_MORE_ACKNOWLEDGEMENTS,
} from '../wire/call-batches.js';
import type * as mesos from '../wire/gen/mesos.js';
import * as scheduler from '../wire/gen/scheduler.js';
import { encodeMessage } from '../wire/message-body.js';
import { OFFER_REQUESTS_HEADER } from '../wire/offer-requests.js';
import { TASK_DIGESTS_HEADER } from '../wire/task-digests.js';
import { CallPipeline, type PipelinedResponse } from './call-pipeline.js';
import { FailoverDetector } from './failover-detector.js';
import type { HttpResponse } from './http-request.js';
import { LeaderRoute, type LeaderRouteOptions } from './leader-route.js';
import { decodeMessage, type MessageFormat, mediaHeaders } from './message-codec.js';
import { bufferedResponseToError, connectionFailureToError, readResponseError } from './response-error.js';
import { type SchedulerEvent, toSchedulerEvent, type WireSchedulerEvent } from './scheduler-events.js';
import { subscribeInBatches } from './subscription.js';

/** The options of a `SchedulerClient`. */
export interface SchedulerClientOptions extends Omit<LeaderRouteOptions, 'masters'> {
  /** Master addresses, either parsed or as `HOST:PORT[,HOST:PORT...]`. */
  readonly masters: string | readonly Address[];
  /** If `id` is set, this client takes over that existing framework. */
  readonly framework: mesos.FrameworkInfo;
  /** The roles that get no offers until `revive`. */
  readonly suppressedRoles?: readonly string[] | undefined;
  /** Called for each subscription. If it returns true, all roles are suppressed, so no offer arrives before `revive`. */
  readonly subscribesSuppressed?: (() => boolean) | undefined;
  /** Restricts the offers of each role to matching agents. */
  readonly offerConstraints?: scheduler.OfferConstraints | undefined;
  /** Wire format. Defaults to protobuf. */
  readonly format?: MessageFormat | undefined;
  /** The delays between reconnections. */
  readonly backOff?: BackOffOptions | undefined;
  /** Keeps retrying if no master responds at first. By default, the first failure is thrown. */
  readonly waitForMaster?: boolean | undefined;
  /**
   * Returns the current `Lease.id` for fencing, if any. The master rejects SUBSCRIBE and ACCEPT once another process
   * holds the lease.
   */
  readonly lease?: (() => string | undefined) | undefined;
  /** Asks for task digests (docs/reference/extension-api.md#task-digests). `hasTaskDigests` tells whether the master agreed. */
  readonly taskDigests?: boolean | undefined;
  /** Combines consecutive acknowledgements of one tick, if the master supports that. They succeed or fail together. */
  readonly acknowledgementBatches?: boolean | undefined;
  /** Aborting this signal calls `close()`. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of `SchedulerClient.kill`. */
export interface KillOptions {
  /** The task's agent, if it is known. */
  readonly agentId?: mesos.AgentID | undefined;
  /** Replaces the task's own kill policy. */
  readonly killPolicy?: mesos.KillPolicy | undefined;
}

/** The connection state of the active subscription. */
interface Stream {
  readonly headers: Readonly<Record<string, string>>;
  readonly address: Address;
  readonly hasTaskDigests: boolean;
  readonly hasOfferRequests: boolean;
  readonly hasAcceptBatches: boolean;
  readonly hasAcknowledgementBatches: boolean;
  readonly pipeline: CallPipeline;
  readonly failoverDetector: FailoverDetector | undefined;
}

/** Acknowledgements that are waiting to be sent in one ACKNOWLEDGE call. */
interface AcknowledgementBatch {
  readonly first: scheduler.Call_Acknowledge;
  readonly more: scheduler.Call_Acknowledge[];
  readonly sent: Deferred<void>;
}

const PATH = '/api/v1/scheduler';
const RESPONSE_TIMEOUT_MS = 15_000;
/** Idempotent calls. */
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

/**
 * A client of the scheduler API that follows the leader. It leaves acknowledgements and reconciliation to its caller,
 * unlike the `Scheduler` of `Client.scheduler`.
 */
export class SchedulerClient {
  readonly #masters: readonly Address[];
  readonly #route: LeaderRoute;
  readonly #format: MessageFormat;
  readonly #options: SchedulerClientOptions;
  /** Call pipelines of the active subscription, and of earlier ones that still have pending calls. */
  readonly #pipelines = new Set<CallPipeline>();
  readonly #closing = new AbortController();
  readonly #suppressed: Set<string>;
  #framework: mesos.FrameworkInfo;
  #constraints: scheduler.OfferConstraints | undefined;
  #stream: Stream | undefined;
  /** Arrival time of the latest events, from `performance.now()`. */
  #lastEventMs = 0;
  #isIterated = false;
  #batch: AcknowledgementBatch | undefined;

  /** Throws BAD_INPUT if an address is invalid. */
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
    // Every call in flight listens to this signal, so disable the listener limit.
    setMaxListeners(0, this.#closing.signal);
    if (options.signal?.aborted === true) this.close();
    options.signal?.addEventListener('abort', () => this.close(), { once: true });
  }

  /** The framework id from the options or from SUBSCRIBED. Undefined until a new framework has subscribed. */
  get frameworkId(): mesos.FrameworkID | undefined {
    return this.#framework.id;
  }

  /** The framework's current roles. */
  get roles(): readonly string[] {
    return rolesOf(this.#framework);
  }

  /** Whether a subscription is open, which calls need. */
  get isSubscribed(): boolean {
    return this.#stream !== undefined;
  }

  /** Whether the master of this subscription has agreed to `taskDigests`. */
  get hasTaskDigests(): boolean {
    return this.#stream?.hasTaskDigests === true;
  }

  /** Whether the master serves offer requests (docs/reference/protocol.md#offer-requests). */
  get hasOfferRequests(): boolean {
    return this.#stream?.hasOfferRequests === true;
  }

  /** Whether `call` may send `more_accepts` (docs/reference/protocol.md#accept-batches). Other masters ignore that field. */
  get hasAcceptBatches(): boolean {
    return this.#stream?.hasAcceptBatches === true;
  }

  /** The last known leader. */
  get master(): Address | undefined {
    return this.#stream?.address ?? this.#route.leader;
  }

  /**
   * Subscribes and yields events until `close()`, `teardown()` or an abort, reconnecting automatically. Iterate it only
   * once. Throws REFUSED on an ERROR event (framework failed over, removed or invalid), BAD_INPUT or NOT_ALLOWED if the
   * subscription is rejected, and NO_MASTER or NO_LEADER if the first attempt finds no leader.
   */
  async *events(): AsyncGenerator<SchedulerEvent, void> {
    for await (const events of this.eventsInBatches()) for (const event of events) yield event;
  }

  /** Like `events`, but yields batches, for schedulers that handle thousands of events per second. */
  async *eventsInBatches(): AsyncGenerator<readonly SchedulerEvent[], void> {
    if (this.#isIterated)
      throw new MesoError('REFUSED', 'the event stream of a scheduler client can be iterated only once');
    this.#isIterated = true;
    const source = {
      open: (signal: AbortSignal) => this.#open(signal),
      decode: (record: Buffer) => this.#decode(record),
      onEvent: (event: WireSchedulerEvent, response: HttpResponse) => this.#onEvent(event, response),
      onClosed: () => this.#endStream(),
    };
    const { backOff, waitForMaster } = this.#options;
    for await (const events of subscribeInBatches(source, { signal: this.#closing.signal, backOff, waitForMaster })) {
      this.#lastEventMs = performance.now();
      const error = events.find((event) => event.type === 'ERROR');
      const before = (
        error === undefined ? events : events.slice(0, events.indexOf(error))
      ) as readonly SchedulerEvent[];
      if (before.length > 0) yield before;
      if (error !== undefined)
        throw new MesoError('REFUSED', `the master closed the subscription: ${error.message}`, {
          details: { frameworkId: this.frameworkId?.value },
        });
    }
  }

  /** Accepts offers of one agent and role. Unused resources are declined with `filters` (default: 5 s). */
  accept(
    offerIds: readonly mesos.OfferID[],
    operations: readonly mesos.Offer_Operation[],
    filters?: mesos.Filters,
  ): Promise<void> {
    const accept = { offer_ids: [...offerIds], operations: [...operations], filters };
    return this.#send({ type: 'ACCEPT', framework_id: this.#framework.id, accept });
  }

  /** Launches tasks by sending an ACCEPT call with a single LAUNCH operation. */
  launch(offerIds: readonly mesos.OfferID[], tasks: readonly mesos.TaskInfo[], filters?: mesos.Filters): Promise<void> {
    return this.accept(offerIds, [{ type: 'LAUNCH', launch: { task_infos: [...tasks] } }], filters);
  }

  /** Declines offers. `filters` says how long their resources are not offered again. */
  decline(offerIds: readonly mesos.OfferID[], filters?: mesos.Filters): Promise<void> {
    const decline = { offer_ids: [...offerIds], filters };
    return this.#send({ type: 'DECLINE', framework_id: this.#framework.id, decline });
  }

  /** Tells the master that the framework can release these resources in time. */
  async acceptInverseOffers(inverseOfferIds: readonly mesos.OfferID[], filters?: mesos.Filters): Promise<void> {
    await this.call({
      type: 'ACCEPT_INVERSE_OFFERS',
      accept_inverse_offers: { inverse_offer_ids: [...inverseOfferIds], filters },
    });
  }

  /** Tells the master that the framework may not release these resources in time. */
  async declineInverseOffers(inverseOfferIds: readonly mesos.OfferID[], filters?: mesos.Filters): Promise<void> {
    await this.call({
      type: 'DECLINE_INVERSE_OFFERS',
      decline_inverse_offers: { inverse_offer_ids: [...inverseOfferIds], filters },
    });
  }

  /** Resumes offers and clears filters for `roles`, by default all of the framework's roles. */
  async revive(roles: readonly string[] = []): Promise<void> {
    if (roles.length === 0) this.#suppressed.clear();
    for (const role of roles) this.#suppressed.delete(role);
    await this.call({ type: 'REVIVE', revive: { roles: [...roles] } });
  }

  /** Stops offers for `roles`, by default all of the framework's roles. Persists across reconnections. */
  async suppress(roles: readonly string[] = []): Promise<void> {
    for (const role of roles.length === 0 ? rolesOf(this.#framework) : roles) this.#suppressed.add(role);
    await this.call({ type: 'SUPPRESS', suppress: { roles: [...roles] } });
  }

  /** Requests a kill. The terminal state arrives as an UPDATE event. */
  async kill(taskId: mesos.TaskID, options: KillOptions = {}): Promise<void> {
    await this.call({
      type: 'KILL',
      kill: { task_id: taskId, agent_id: options.agentId, kill_policy: options.killPolicy },
    });
  }

  /** Shuts down a custom executor, with its tasks. */
  async shutdownExecutor(executorId: mesos.ExecutorID, agentId: mesos.AgentID): Promise<void> {
    await this.call({ type: 'SHUTDOWN', shutdown: { executor_id: executorId, agent_id: agentId } });
  }

  /**
   * Acknowledges a status update, after which the task's next update is sent. Call it for every UPDATE once it is
   * safely processed. Does nothing if the update needs no acknowledgement.
   */
  acknowledge(status: mesos.TaskStatus): Promise<void> {
    const { uuid, agent_id, task_id } = status;
    if (uuid === undefined || uuid.length === 0 || agent_id === undefined) return Promise.resolve();
    const acknowledge = { agent_id, task_id, uuid };
    if (this.#stream?.hasAcknowledgementBatches !== true)
      return this.#send({ type: 'ACKNOWLEDGE', framework_id: this.#framework.id, acknowledge });
    if (this.#batch?.more.length === MAX_MORE_ACKNOWLEDGEMENTS) this.#sendBatch();
    if (this.#batch === undefined) {
      this.#batch = { first: acknowledge, more: [], sent: deferred() };
      process.nextTick(() => this.#sendBatch());
    } else this.#batch.more.push(acknowledge);
    return this.#batch.sent.promise;
  }

  #sendBatch(): void {
    if (this.#batch === undefined) return;
    const { first, more, sent } = this.#batch;
    this.#batch = undefined;
    const call: ExtendedCall = {
      type: 'ACKNOWLEDGE',
      framework_id: this.#framework.id,
      acknowledge: first,
      more_acknowledgements: more,
    };
    this.#send(call).then(sent.resolve, sent.reject);
  }

  /** Acknowledges an operation's status, unless it needs no acknowledgement. */
  async acknowledgeOperation(status: mesos.OperationStatus): Promise<void> {
    const { uuid, agent_id, resource_provider_id, operation_id } = status;
    if (uuid === undefined || operation_id === undefined) return;
    await this.call({
      type: 'ACKNOWLEDGE_OPERATION_STATUS',
      acknowledge_operation_status: { agent_id, resource_provider_id, operation_id, uuid: uuid.value },
    });
  }

  /** Requests the state of `tasks`, by default all tasks that the master knows. Results arrive as UPDATE events. */
  async reconcile(tasks: readonly scheduler.Call_Reconcile_Task[] = []): Promise<void> {
    await this.call({ type: 'RECONCILE', reconcile: { tasks: [...tasks] } });
  }

  /** Requests the status of these operations, by default of all. */
  async reconcileOperations(operations: readonly scheduler.Call_ReconcileOperations_Operation[] = []): Promise<void> {
    await this.call({ type: 'RECONCILE_OPERATIONS', reconcile_operations: { operations: [...operations] } });
  }

  /** Sends a message to an executor. Delivery is best effort and unconfirmed. */
  async message(agentId: mesos.AgentID, executorId: mesos.ExecutorID, data: Uint8Array): Promise<void> {
    await this.call({ type: 'MESSAGE', message: { agent_id: agentId, executor_id: executorId, data } });
  }

  /** Sends offer requests or offer budgets. The master ignores other resource hints. */
  async request(requests: readonly mesos.Request[]): Promise<void> {
    await this.call({ type: 'REQUEST', request: { requests: [...requests] } });
  }

  /** Updates the framework atomically. Later reconnections use the new settings. */
  async updateFramework(update: scheduler.Call_UpdateFramework): Promise<void> {
    const framework_info = { ...update.framework_info, id: this.#framework.id };
    await this.call({ type: 'UPDATE_FRAMEWORK', update_framework: { ...update, framework_info } });
    this.#framework = framework_info;
    this.#constraints = update.offer_constraints;
    this.#suppressed.clear();
    for (const role of update.suppressed_roles ?? []) this.#suppressed.add(role);
  }

  /** Removes the framework, which kills its tasks, then closes the client. */
  async teardown(): Promise<void> {
    await this.call({ type: 'TEARDOWN' });
    this.close();
  }

  /** Closes the subscription and fails pending calls. The framework stays registered for its `failover_timeout`. */
  close(): void {
    const reason = new MesoError('REFUSED', 'this client is closed');
    this.#closing.abort(reason);
    this.#stream?.failoverDetector?.close();
    for (const pipeline of [...this.#pipelines]) pipeline.destroy(reason);
  }

  /**
   * Sends any raw call except SUBSCRIBE, adding `framework_id`. Throws CONNECTION_LOST if not subscribed,
   * OUTCOME_UNKNOWN if the connection broke during the call, and BAD_INPUT, NOT_ALLOWED or NOT_LEADER if the master
   * rejects it.
   */
  call(call: ExtendedCall): Promise<void> {
    return this.#send({ ...call, framework_id: this.#framework.id });
  }

  /** Sends a complete call. Per-task calls bypass `call`, because its object spread costs as much as encoding. */
  async #send(call: ExtendedCall): Promise<void> {
    this.#sendBatch();
    this.#closing.signal.throwIfAborted();
    const what = call.type ?? 'UNKNOWN';
    const stream = this.#stream;
    if (stream === undefined) throw new MesoError('CONNECTION_LOST', `cannot send ${what}: not subscribed to a master`);
    let response: PipelinedResponse;
    try {
      const headers = what === 'ACCEPT' ? this.#withLease(stream.headers) : stream.headers;
      const request = { path: PATH, headers, body: encodeMessage(this.#format, ExtendedCall, call) };
      const { access } = this.#route;
      const presented = access?.authorization?.();
      response = await stream.pipeline.send(request);
      if (response.status === 401 && (await access?.renew?.(presented)) === true)
        response = await stream.pipeline.send(request);
    } catch (error) {
      throw connectionFailureToError(error, what, REPEATABLE.has(what));
    }
    if (response.status !== 202 && response.status !== 200) throw bufferedResponseToError(response, what);
  }

  #withLease(headers: Stream['headers']): Stream['headers'] {
    const id = this.#options.lease?.();
    return id === undefined ? headers : { ...headers, 'Mesoctl-Lease': id };
  }

  #beginStream({ address, body, headers }: HttpResponse, subscribed: scheduler.Event_Subscribed): void {
    const id = headers['mesos-stream-id'];
    if (typeof id !== 'string')
      throw new MesoError('PROTOCOL', 'the response to SUBSCRIBE has no Mesos-Stream-Id header');
    this.#endStream();
    const { access } = this.#route;
    const name = formatAddress(address);
    const disconnect = (why: string) => {
      if (this.#stream?.pipeline !== pipeline) return;
      this.#route.doubtLeader();
      body.destroy(new MesoError('CONNECTION_LOST', `${name} ${why}`, { details: { address: name } }));
    };
    const leader = subscribed.master_info;
    const pipeline: CallPipeline = new CallPipeline({
      access,
      address,
      advertised: leader?.hostname === undefined ? undefined : { host: leader.hostname, port: leader.port },
      // The address is known to be right, and a busy master delays handshakes as much as responses.
      connectTimeoutMs: RESPONSE_TIMEOUT_MS,
      responseTimeoutMs: RESPONSE_TIMEOUT_MS,
      onClosed: () => this.#pipelines.delete(pipeline),
      // The master may be partitioned or hung. Missed heartbeats would take another minute to show that.
      onSilent: () => disconnect('is not responding to calls'),
    });
    this.#pipelines.add(pipeline);
    const others = this.#masters.filter((master) => formatAddress(master) !== name);
    const leaderId = leader?.id;
    const heartbeatMs = (subscribed.heartbeat_interval_seconds ?? Number.POSITIVE_INFINITY) * 1000;
    const dueMs = () => pipeline.waitingSinceMs ?? this.#lastEventMs + heartbeatMs;
    const onSuccessor = () => disconnect('is no longer the leader');
    const failoverDetector =
      others.length === 0 || leaderId === undefined
        ? undefined
        : new FailoverDetector({ others, access, leaderId, dueMs, onSuccessor });
    this.#stream = {
      headers: { ...mediaHeaders(this.#format), 'Mesos-Stream-Id': id },
      address,
      hasAcceptBatches: headers[ACCEPT_BATCHES_HEADER] === '1',
      hasAcknowledgementBatches: headers[ACKNOWLEDGEMENT_BATCHES_HEADER] === '1',
      hasOfferRequests: headers[OFFER_REQUESTS_HEADER] === '1',
      hasTaskDigests: headers[TASK_DIGESTS_HEADER] === '1',
      pipeline,
      failoverDetector,
    };
  }

  #endStream(): void {
    this.#stream?.pipeline.end();
    this.#stream?.failoverDetector?.close();
    this.#stream = undefined;
  }

  async #open(signal: AbortSignal): Promise<HttpResponse> {
    const call: scheduler.Call = {
      type: 'SUBSCRIBE',
      framework_id: this.#framework.id,
      subscribe: {
        framework_info: this.#framework,
        suppressed_roles: [...(this.#options.subscribesSuppressed?.() === true ? this.roles : this.#suppressed)],
        offer_constraints: this.#constraints,
      },
    };
    const response = await this.#route.send({
      what: 'SUBSCRIBE',
      path: PATH,
      headers: this.#withLease({
        ...mediaHeaders(this.#format),
        ...(this.#options.taskDigests === true && { [TASK_DIGESTS_HEADER]: '1' }),
        ...(this.#options.acknowledgementBatches === true && { [ACKNOWLEDGEMENT_BATCHES_HEADER]: '1' }),
      }),
      body: encodeMessage(this.#format, scheduler.Call, call),
      responseTimeoutMs: RESPONSE_TIMEOUT_MS,
      // Retrying is safe, because an abandoned subscription is dropped with its connection.
      isRepeatable: true,
      signal,
    });
    if (response.status === 200) return response;
    throw await readResponseError(response, 'SUBSCRIBE');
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
