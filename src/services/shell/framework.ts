/**
 * The framework's connection to the masters. Translates scheduler API events into core events, and core effects into
 * calls.
 *
 * Invariants: the framework id is stored before it is first sent, and is used until the masters report it as removed. A
 * call whose response was lost is not retried here; the core is notified where that matters. DECLINE and REVIVE are
 * retried, because nothing else would repeat them.
 */

import { getErrorMessage, MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import { randomUuid } from '../../base/system/random.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { isFrameworkRemoved } from '../../client/response-error.js';
import { SchedulerClient, type SchedulerClientOptions } from '../../client/scheduler-client.js';
import type { SchedulerEvent } from '../../client/scheduler-events.js';
import { sameList } from '../../offers/resources/resource-value.js';
import { FRAMEWORK_ID_DIGITS, FRAMEWORK_ID_PREFIX } from '../../wire/app-reservations.js';
import { fitsAcceptBatch } from '../../wire/call-batches.js';
import { RECLAIMS_LABEL } from '../../wire/claims.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { toOfferBudgetRequest } from '../../wire/offer-budget.js';
import { encodeOfferRequestUpdate, parseOfferReport } from '../../wire/offer-requests.js';
import { parseTaskDigest } from '../../wire/task-digests.js';
import { SERVICES_FRAMEWORK_NAME } from '../../wire/validation/store-call.js';
import type { AcceptEffect, ServicesEvent } from '../core/protocol/protocol.js';
import type { ShellEffect } from './event-loop.js';
import { fetchRoleWhitelist } from './role-whitelist.js';

export interface FrameworkConnectionOptions {
  /** Addresses, credentials and lease for the connection to the masters. */
  readonly client: Pick<SchedulerClientOptions, 'access' | 'lease' | 'masters'>;
  readonly operator: Pick<OperatorClient, 'call' | 'callExtension' | 'getFrameworks'>;
  /** Unix user for tasks that specify none. */
  readonly user: string;
  /** This process's hostname and URL, advertised in FrameworkInfo. */
  readonly hostname: string;
  readonly url: string;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  post(event: ServicesEvent): void;
  /** Resolves once the core has handled the events posted so far. */
  whenHandled(): Promise<void>;
  /** Stores the framework id, and resolves once it is durable. */
  storeId(id: string): Promise<void>;
}

/** The effects that become calls to the masters. */
export type FrameworkEffect = Extract<
  ShellEffect,
  {
    readonly kind:
      | 'accept'
      | 'accept-inverse'
      | 'acknowledge'
      | 'acknowledge-operation'
      | 'decline'
      | 'free-resources'
      | 'kill'
      | 'reconcile'
      | 'reconcile-operations'
      | 'request-offers'
      | 'revive'
      | 'roles'
      | 'suppress';
  }
>;

/** One year, so that tasks keep running while no scheduler is connected. To stop them, tear down the framework. */
const FAILOVER_TIMEOUT_SECONDS = 365 * 24 * 3600;
const CAPABILITIES = ['PARTITION_AWARE', 'MULTI_ROLE', 'REGION_AWARE', 'GPU_RESOURCES', 'SHARED_RESOURCES'] as const;
const RETRY_MS = 1_000;
/** Maximum number of attempts for a DECLINE or REVIVE within one subscription. */
const MAX_ATTEMPTS = 60;
/** Duration of the decline filter for the resources of a failed ACCEPT. */
const REFUSE_SECONDS = 1;
const INITIAL_ROLES: readonly string[] = ['*'];
/**
 * Number of status updates, offers and task digest entries to read from the stream before waiting for the core to catch
 * up.
 */
const READ_AHEAD_ITEMS = 2_000;

export class FrameworkConnection {
  readonly #options: FrameworkConnectionOptions;
  /** The framework id, from an earlier term or confirmed by the masters. */
  #id: string | undefined;
  /** The authenticated principal, which the masters assign to the framework. */
  #principal: string | undefined;
  #restoreCount = 0;
  /** The roles that apps, jobs and reservations need. */
  #roles = INITIAL_ROLES;
  #listed: ReadonlySet<string> | undefined;
  /** The roles that are not suppressed. A new role or subscription starts suppressed, or every agent would be offered. */
  readonly #revived = new Set<string>();
  /** Whether this subscription has requested offers. */
  #usesRequests = false;
  #client: SchedulerClient | undefined;
  /** The value of `#roles` when it was last sent to the masters. */
  #sentRoles: readonly string[] = [];
  /** Resolves when the latest UPDATE_FRAMEWORK has ended. Undefined if none is in progress. */
  #updatingRoles: Promise<void> | undefined;
  /** Connection generation. Incremented on every connect and disconnect, each of which invalidates all offers. */
  #connection = 0;
  #itemsReadAhead = 0;
  /** Settles after the last queued RECONCILE. */
  #reconciling = Promise.resolve();

  constructor(options: FrameworkConnectionOptions) {
    this.#options = options;
  }

  /** The masters' `--roles`, or undefined if any role is allowed. */
  get listedRoles(): ReadonlySet<string> | undefined {
    return this.#listed;
  }

  /**
   * Fetches the masters' `--roles` and the authenticated principal. Call it before `run`. It retries, and rejects only
   * if the signal aborts.
   */
  async prepare(): Promise<void> {
    const isSecured = this.#options.client.access !== undefined;
    [this.#principal] = await Promise.all([isSecured ? this.#whoAmI() : undefined, this.#fetchRoles()]);
  }

  async #fetchRoles(): Promise<void> {
    const { operator, signal } = this.#options;
    this.#listed = await this.#retryUntilSuccess(() => fetchRoleWhitelist(operator, signal));
  }

  /**
   * Stays subscribed until the signal aborts. `id` is the stored framework id. Rejects if the masters reject the
   * framework.
   */
  async run(id: string | undefined, restoreCount = 0): Promise<void> {
    const { logger, signal } = this.#options;
    this.#restoreCount = restoreCount;
    this.#id = id;
    while (!signal.aborted) {
      try {
        await this.#follow(this.#open(this.#id ?? (await this.#newId())));
      } catch (error) {
        if (signal.aborted) return;
        const known = this.#id;
        // Keep the id after any other rejection: it may be transient, and the framework's tasks are still running.
        if (known === undefined || !isFrameworkRemoved(error)) throw error;
        logger.warn(
          { frameworkId: known, reason: getErrorMessage(error) },
          'services framework was torn down; registering a new framework',
        );
        this.#id = undefined;
      }
    }
  }

  perform(effect: FrameworkEffect): void {
    if (effect.kind === 'roles') {
      for (const role of this.#roles) if (!effect.roles.includes(role)) this.#revived.delete(role);
      this.#roles = effect.roles;
      if (this.#client?.isSubscribed === true) this.#sendRoles(this.#client);
      return;
    }
    const client = this.#client;
    if (effect.kind === 'accept') void this.#accept(effect, client);
    else if (effect.kind === 'free-resources') void this.#freeResources(effect);
    else if (effect.kind === 'suppress' || effect.kind === 'revive') void this.#changeOffers(effect);
    else if (effect.kind === 'request-offers') void this.#requestOffers(effect);
    else if (client !== undefined) this.#call(client, effect);
  }

  /**
   * Sends SUPPRESS or REVIVE once no UPDATE_FRAMEWORK is pending. If sent earlier, a call for a new role would be
   * dropped by the master, and a call for an existing role would be undone by the update.
   */
  async #changeOffers(effect: Extract<FrameworkEffect, { readonly kind: 'suppress' | 'revive' }>): Promise<void> {
    while (this.#updatingRoles !== undefined) await this.#updatingRoles;
    const current = effect.roles.filter((role) => this.#roles.includes(role));
    // Recorded only now, so that no UPDATE_FRAMEWORK revives a role ahead of its offer requests.
    for (const role of current) this.#revived[effect.kind === 'revive' ? 'add' : 'delete'](role);
    const roles = this.#onlyListed(current);
    // An empty list would apply to all roles.
    if (this.#client !== undefined && roles.length > 0) this.#call(this.#client, { ...effect, roles });
  }

  /** Sends an update in order with SUPPRESS and REVIVE. It is not retried, because it could then undo a later one. */
  async #requestOffers({ update }: Extract<FrameworkEffect, { readonly kind: 'request-offers' }>): Promise<void> {
    const { role } = update;
    while (this.#updatingRoles !== undefined) await this.#updatingRoles;
    if (this.#listed?.has(role) === false || !this.#roles.includes(role)) return;
    this.#usesRequests = this.#client?.hasOfferRequests === true;
    await this.#client?.request(encodeOfferRequestUpdate(update)).catch((error: unknown) => {
      const level = error instanceof MesoError && error.code === 'BAD_INPUT' ? 'warn' : 'debug';
      this.#options.logger[level]({ role, reason: getErrorMessage(error) }, 'failed to request offers');
    });
  }

  /**
   * Sends a scheduler call. Only DECLINE and REVIVE are retried here: the masters resend updates, and the core retries
   * kills and reconciliations.
   */
  #call(
    client: SchedulerClient,
    effect: Exclude<FrameworkEffect, { readonly kind: 'accept' | 'free-resources' | 'request-offers' | 'roles' }>,
  ): void {
    const send = () => call(client, effect);
    if (effect.kind === 'reconcile') this.#send(effect.kind, this.#paceReconciliation(send));
    else this.#send(effect.kind, effect.kind === 'decline' || effect.kind === 'revive' ? this.#retry(send) : send());
  }

  /**
   * Sends RECONCILE calls no faster than the core handles the responses. The master disconnects a scheduler that keeps
   * sending them without reading.
   */
  #paceReconciliation(send: () => Promise<void>): Promise<void> {
    const connection = this.#connection;
    const sent = this.#reconciling.then(async () => {
      if (connection === this.#connection) await this.#options.whenHandled();
      if (connection === this.#connection) await send();
    });
    this.#reconciling = sent.catch(() => undefined);
    return sent;
  }

  async #retry(send: () => Promise<void>): Promise<void> {
    const { signal } = this.#options;
    const connection = this.#connection;
    for (let attempt = 1; ; attempt++) {
      try {
        return await send();
      } catch (error) {
        await pause(RETRY_MS, signal);
        if (attempt === MAX_ATTEMPTS || signal.aborted || connection !== this.#connection) throw error;
      }
    }
  }

  /**
   * Generates and stores a framework id. With master-assigned ids, each lost response would leak a framework until its
   * failover timeout.
   */
  async #newId(): Promise<string> {
    const id = `${FRAMEWORK_ID_PREFIX}${randomUuid().slice(-FRAMEWORK_ID_DIGITS)}`;
    await this.#options.storeId(id);
    return id;
  }

  #open(id: string): SchedulerClient {
    const { client, signal } = this.#options;
    this.#sentRoles = this.#roles;
    this.#client = new SchedulerClient({
      ...client,
      framework: { ...this.#info(), id: { value: id } },
      // A scheduler that has never had work takes offers, so that an empty cluster has the metrics of a role.
      subscribesSuppressed: () => this.#roles !== INITIAL_ROLES,
      waitForMaster: true,
      taskDigests: true,
      acknowledgementBatches: true,
      signal,
    });
    return this.#client;
  }

  #info(): mesos.FrameworkInfo {
    const { hostname, logger, url, user } = this.#options;
    const roles = this.#onlyListed(this.#roles);
    const unlisted = this.#roles.filter((role) => this.#listed?.has(role) === false);
    if (unlisted.length > 0)
      logger.warn({ roles: unlisted }, 'cannot launch apps and jobs whose roles are missing from --roles');
    return {
      name: SERVICES_FRAMEWORK_NAME,
      user,
      hostname,
      webui_url: url,
      checkpoint: true,
      failover_timeout: FAILOVER_TIMEOUT_SECONDS,
      roles: roles.length === 0 ? ['*'] : roles,
      labels: { labels: [{ key: RECLAIMS_LABEL, value: 'true' }] },
      capabilities: CAPABILITIES.map((type) => ({ type })),
    };
  }

  async #follow(client: SchedulerClient): Promise<void> {
    try {
      for await (const events of client.eventsInBatches()) {
        for (const event of events) this.#handleEvent(event, client);
        if (this.#itemsReadAhead < READ_AHEAD_ITEMS) continue;
        // Stop reading until the core catches up. The master buffers the encoded events, and pauses offers and
        // reconciliation meanwhile.
        await this.#options.whenHandled();
        this.#itemsReadAhead = 0;
      }
    } finally {
      client.close();
    }
  }

  #handleEvent(event: SchedulerEvent, client: SchedulerClient): void {
    const { logger, post } = this.#options;
    if (event.type === 'DISCONNECTED')
      logger.info(
        { reason: event.error.message, retryInMs: event.retryInMs },
        'services scheduler is disconnected from the master; retrying',
      );
    const coreEvent = eventOf(event);
    if (coreEvent === undefined) return;
    this.#itemsReadAhead += countItems(coreEvent);
    if (coreEvent.kind === 'connected' || coreEvent.kind === 'disconnected') {
      this.#connection += 1;
      this.#revived.clear();
      this.#usesRequests = false;
    }
    post(
      coreEvent.kind === 'connected'
        ? {
            ...coreEvent,
            principal: this.#principal,
            snapshotRestores: this.#restoreCount,
            hasDigests: client.hasTaskDigests,
            hasRequests: client.hasOfferRequests,
          }
        : coreEvent,
    );
    if (coreEvent.kind !== 'connected') return;
    this.#id = coreEvent.frameworkId;
    logger.info({ frameworkId: coreEvent.frameworkId }, 'services scheduler connected to the leading master');
    if (!sameList(this.#roles, this.#sentRoles)) this.#sendRoles(client);
    this.#send('flags', this.#followRoles(client));
  }

  /** Refetches `--roles` after connecting, because a restarted or new leader may have a different list. */
  async #followRoles(client: SchedulerClient): Promise<void> {
    const before = this.#listed;
    await this.#fetchRoles();
    const isAffected = this.#roles.some((role) => before?.has(role) !== this.#listed?.has(role));
    if (isAffected && client.isSubscribed) this.#sendRoles(client);
  }

  async #accept(
    { offerIds, operations, parts, taskIds }: AcceptEffect,
    client: SchedulerClient | undefined,
  ): Promise<void> {
    // The counts of requests limit offers, so the remainder needs no filter.
    const filters = this.#usesRequests ? { refuse_seconds: 0 } : undefined;
    const batch = parts?.map((part) => ({
      offer_ids: idsOf(part.offerIds),
      operations: [...part.operations],
      filters,
    }));
    try {
      if (client === undefined) throw new MesoError('CONNECTION_LOST', 'not subscribed yet');
      if (batch === undefined) await client.accept(idsOf(offerIds), operations, filters);
      else if (client.hasAcceptBatches && fitsAcceptBatch(batch))
        await client.call({ type: 'ACCEPT', accept: batch[0], more_accepts: batch.slice(1) });
      else for (const part of parts ?? []) void this.#accept(part, client);
    } catch (error) {
      if (this.#options.signal.aborted) return;
      const outcome = error instanceof MesoError && error.code === 'OUTCOME_UNKNOWN' ? 'unknown' : 'refused';
      const reason = getErrorMessage(error);
      this.#options.logger.info({ tasks: taskIds.length, outcome, reason }, 'failed to accept offers');
      // Decline the offers in case they are still outstanding. If the master did apply the ACCEPT, it ignores the
      // DECLINE.
      this.perform({ type: 'now', kind: 'decline', offerIds, refuseSeconds: REFUSE_SECONDS });
      this.#options.post({ kind: 'not-accepted', taskIds, outcome, reason, isBatch: batch !== undefined });
    }
  }

  /**
   * Destroys volumes and unreserves resources through the operator API, in order, stopping at the first failure. The
   * core retries for any reservation that is still listed for the agent.
   */
  async #freeResources({
    agentId,
    operations,
  }: Extract<FrameworkEffect, { readonly kind: 'free-resources' }>): Promise<void> {
    const { logger, operator, signal } = this.#options;
    const agent_id = { value: agentId };
    try {
      for (const { destroy, unreserve } of operations)
        await operator.call(
          destroy === undefined
            ? { type: 'UNRESERVE_RESOURCES', unreserve_resources: { agent_id, ...unreserve } }
            : { type: 'DESTROY_VOLUMES', destroy_volumes: { agent_id, ...destroy } },
          { signal },
        );
    } catch (error) {
      if (!signal.aborted)
        logger.warn({ agentId, reason: getErrorMessage(error) }, 'failed to free deleted volumes; retrying');
    }
  }

  #sendRoles(client: SchedulerClient): void {
    this.#sentRoles = this.#roles;
    const suppressed_roles = this.#suppressedRoles();
    const sent = client.updateFramework({ framework_info: this.#info(), suppressed_roles });
    this.#send('roles', sent);
    const ended: Promise<void> = Promise.allSettled([this.#updatingRoles, sent]).then(() => {
      if (this.#updatingRoles === ended) this.#updatingRoles = undefined;
    });
    this.#updatingRoles = ended;
  }

  #suppressedRoles(): string[] {
    return this.#onlyListed(this.#roles).filter((role) => !this.#revived.has(role));
  }

  #onlyListed(roles: readonly string[]): string[] {
    return roles.filter((role) => this.#listed?.has(role) !== false);
  }

  #send(what: string, sent: Promise<void>): void {
    sent.catch((error: unknown) => {
      if (!this.#options.signal.aborted)
        this.#options.logger.debug({ call: what, reason: getErrorMessage(error) }, 'scheduler call failed');
    });
  }

  async #whoAmI(): Promise<string | undefined> {
    const { operator, signal } = this.#options;
    const { whoami } = await this.#retryUntilSuccess(() => operator.callExtension({ type: 'WHOAMI' }, { signal }));
    return whoami?.principal;
  }

  /** Retries a request until it succeeds or the signal aborts. */
  async #retryUntilSuccess<T>(request: () => Promise<T>): Promise<T> {
    const { signal } = this.#options;
    for (;;) {
      try {
        return await request();
      } catch {
        signal.throwIfAborted();
        await pause(RETRY_MS, signal);
      }
    }
  }
}

/** Converts a scheduler API event to a core event, or returns undefined if the core does not need it. */
function eventOf(event: SchedulerEvent): ServicesEvent | undefined {
  switch (event.type) {
    case 'SUBSCRIBED': {
      const { framework_id, master_info } = event.subscribed;
      const region = master_info?.domain?.fault_domain?.region.name;
      return { kind: 'connected', frameworkId: framework_id.value, region };
    }
    case 'DISCONNECTED':
      return { kind: 'disconnected' };
    case 'OFFERS':
      return { kind: 'offers', offers: event.offers };
    case 'RESCIND':
      return { kind: 'rescinded', offerId: event.offerId.value };
    case 'INVERSE_OFFERS':
      return { kind: 'inverse-offers', offers: event.inverseOffers };
    case 'UPDATE':
      return { kind: 'status', status: event.status };
    case 'UPDATE_OPERATION_STATUS':
      return { kind: 'operation', status: event.status };
    case 'MESSAGE': {
      const report = parseOfferReport(event.message);
      if (report !== undefined) return { kind: 'offer-report', report };
      const digest = parseTaskDigest(event.message);
      if (isRejection(digest)) throw new MesoError('PROTOCOL', `cannot decode a task digest: ${digest.message}`);
      return digest && { kind: 'digest', digest };
    }
    default:
      return undefined;
  }
}

function countItems(event: ServicesEvent): number {
  if (event.kind === 'offers') return event.offers.length;
  if (event.kind !== 'digest') return 1;
  return (event.digest.groups ?? []).reduce((sum, { task_ids = [] }) => sum + task_ids.length, 0);
}

function call(
  client: SchedulerClient,
  effect: Exclude<FrameworkEffect, { readonly kind: 'accept' | 'free-resources' | 'request-offers' | 'roles' }>,
): Promise<void> {
  switch (effect.kind) {
    case 'kill': {
      const { agentId, cause, graceSeconds, taskId } = effect;
      const kill = {
        task_id: { value: taskId },
        agent_id: agentId === undefined ? undefined : { value: agentId },
        kill_policy:
          graceSeconds === undefined ? undefined : { grace_period: { nanoseconds: Math.round(graceSeconds * 1e9) } },
      };
      return client.call({ type: 'KILL', kill, kill_cause: cause });
    }
    case 'acknowledge':
      return client.acknowledge(effect.status);
    case 'acknowledge-operation':
      return client.acknowledgeOperation(effect.status);
    case 'reconcile-operations':
      return client.reconcileOperations(
        effect.operations.map(({ agentId, id }) => ({ operation_id: { value: id }, agent_id: { value: agentId } })),
      );
    case 'decline':
      return client.decline(idsOf(effect.offerIds), { refuse_seconds: effect.refuseSeconds });
    case 'accept-inverse':
      return client.acceptInverseOffers(idsOf(effect.offerIds));
    case 'revive':
      return revive(client, effect);
    case 'suppress':
      return client.suppress(effect.roles);
    case 'reconcile':
      return client.reconcile(
        effect.tasks.map(({ agentId, taskId }) => ({
          task_id: { value: taskId },
          agent_id: agentId === undefined ? undefined : { value: agentId },
        })),
      );
  }
}

async function revive(
  client: SchedulerClient,
  { budgets, roles }: Extract<FrameworkEffect, { readonly kind: 'revive' }>,
): Promise<void> {
  const requests = budgets.filter(({ role }) => roles.includes(role)).map(toOfferBudgetRequest);
  // Both calls are queued at once, so no later SUPPRESS overtakes the REVIVE.
  await Promise.all([requests.length > 0 ? client.request(requests) : Promise.resolve(), client.revive(roles)]);
}

function idsOf(ids: readonly string[]): mesos.OfferID[] {
  return ids.map((value) => ({ value }));
}
