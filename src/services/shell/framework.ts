/**
 * The scheduler of services as the masters see it: their events become events of the core, what the core wants becomes calls.
 *
 * Invariants: the id of the framework is stored before the masters hear of it, and kept until they say that it was removed; a call whose answer was lost
 * is not repeated here, and the core hears of it where it matters. DECLINE and REVIVE are the exceptions, because nothing else would make up for them.
 */
import { MesoError, messageOf } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { randomUuid } from '../../base/system/random.js';
import { pause } from '../../client/back-off.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { SchedulerClient, type SchedulerClientOptions } from '../../client/scheduler-client.js';
import type { SchedulerEvent } from '../../client/scheduler-events.js';
import { sameList } from '../../offers/resources/resource-value.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { ServicesEvent } from '../core/protocol.js';
import type { ShellEffect } from './event-loop.js';
import { askListedRoles } from './listed-roles.js';

export interface FrameworkOptions {
  /** How masters are reached. */
  readonly client: Pick<SchedulerClientOptions, 'access' | 'lease' | 'masters'>;
  readonly operator: Pick<OperatorClient, 'call' | 'callExtension' | 'getFrameworks'>;
  /** Of tasks that name none. */
  readonly user: string;
  /** Where we are. */
  readonly hostname: string;
  readonly url: string;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  post(event: ServicesEvent): void;
  /** Resolves when whoever schedules next will find it. */
  storeId(id: string): Promise<void>;
}

/** What is for the masters. */
export type FrameworkEffect = Extract<
  ShellEffect,
  {
    readonly kind:
      | 'accept'
      | 'accept-inverse'
      | 'acknowledge'
      | 'acknowledge-operation'
      | 'decline'
      | 'kill'
      | 'reconcile'
      | 'reconcile-operations'
      | 'revive'
      | 'roles'
      | 'suppress';
  }
>;

/** Dashboards, and names in the DNS of mesos-dns, hang on it. */
const NAME = 'marathon';
/** A cluster whose scheduler is away keeps what runs. Whoever wants an end to it tears the framework down. */
const FAILOVER_TIMEOUT_SECONDS = 365 * 24 * 3600;
const CAPABILITIES = ['PARTITION_AWARE', 'MULTI_ROLE', 'REGION_AWARE', 'GPU_RESOURCES'] as const;
/** Hexadecimal, and all random at the end of a UUID. */
const ID_DIGITS = 12;
const RETRY_MS = 1_000;
/** How often a DECLINE or REVIVE is sent while the subscription lasts and the call fails. */
const MAX_ATTEMPTS = 60;
/** For how long the resources of a failed ACCEPT are not offered again. */
const REFUSE_SECONDS = 1;

export class Framework {
  readonly #options: FrameworkOptions;
  /** Of an earlier term, or one that the masters have taken. */
  #id: string | undefined;
  /** The masters give the framework that of our login. */
  #principal: string | undefined;
  /** Of all that is wanted. */
  #roles: readonly string[] = ['*'];
  #listed: ReadonlySet<string> | undefined;
  readonly #suppressed = new Set<string>();
  #client: SchedulerClient | undefined;
  /** What the masters have been told of them. */
  #toldRoles: readonly string[] = [];
  /** Counts connections and disconnections. Each one voids all offers. */
  #connection = 0;

  constructor(options: FrameworkOptions) {
    this.#options = options;
  }

  /** undefined: the masters take any. */
  get listedRoles(): ReadonlySet<string> | undefined {
    return this.#listed;
  }

  /** Before `run`. Rejects at the signal only. */
  async learnRoles(): Promise<void> {
    const { operator, signal } = this.#options;
    this.#listed = await this.#insist(() => askListedRoles(operator, signal));
  }

  /** Until the signal. `id`: what is stored. Rejects where the masters do not have us. */
  async run(id: string | undefined): Promise<void> {
    const { logger, signal } = this.#options;
    this.#id = id;
    if (this.#options.client.access !== undefined) this.#principal = await this.#whoAmI();
    while (!signal.aborted) {
      try {
        await this.#follow(this.#open(this.#id ?? (await this.#newId())));
      } catch (error) {
        if (signal.aborted) return;
        const known = this.#id;
        // Any other refusal may pass, and the tasks of this id run on meanwhile.
        if (known === undefined || !isRemoved(error)) throw error;
        logger.warn(
          { frameworkId: known, reason: messageOf(error) },
          'the framework of services was torn down: it begins anew',
        );
        this.#id = undefined;
      }
    }
  }

  perform(effect: FrameworkEffect): void {
    if (effect.kind === 'roles') {
      this.#roles = effect.roles;
      if (this.#client?.isSubscribed === true) this.#tellRoles(this.#client);
      return;
    }
    if (effect.kind === 'suppress') for (const role of effect.roles) this.#suppressed.add(role);
    if (effect.kind === 'revive') for (const role of effect.roles) this.#suppressed.delete(role);
    const client = this.#client;
    if (effect.kind === 'accept') void this.#accept(effect, client);
    else if (effect.kind === 'suppress' || effect.kind === 'revive') {
      // Without any it would be about all.
      const roles = this.#onlyListed(effect.roles);
      if (client !== undefined && roles.length > 0) this.#call(client, { ...effect, roles });
    } else if (client !== undefined) this.#call(client, effect);
  }

  /** Other calls that fail need no retry here: the masters repeat updates, and the core repeats kills and reconciliations. */
  #call(client: SchedulerClient, effect: Exclude<FrameworkEffect, { readonly kind: 'accept' | 'roles' }>): void {
    const send = () => call(client, effect);
    this.#send(effect.kind, effect.kind === 'decline' || effect.kind === 'revive' ? this.#retry(send) : send());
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

  /** Ours, not one of the masters: with each answer that is lost they would make another framework, and keep it for its failover timeout. */
  async #newId(): Promise<string> {
    const id = `services-${randomUuid().slice(-ID_DIGITS)}`;
    await this.#options.storeId(id);
    return id;
  }

  #open(id: string): SchedulerClient {
    const { client, signal } = this.#options;
    this.#toldRoles = this.#roles;
    this.#client = new SchedulerClient({
      ...client,
      framework: { ...this.#info(), id: { value: id } },
      suppressedRoles: this.#suppressedRoles(),
      waitForMaster: true,
      signal,
    });
    return this.#client;
  }

  #info(): mesos.FrameworkInfo {
    const { hostname, logger, url, user } = this.#options;
    const roles = this.#onlyListed(this.#roles);
    const unlisted = this.#roles.filter((role) => !roles.includes(role));
    if (unlisted.length > 0) logger.warn({ roles: unlisted }, 'apps and jobs wait: their roles are not among --roles');
    return {
      name: NAME,
      user,
      hostname,
      webui_url: url,
      checkpoint: true,
      failover_timeout: FAILOVER_TIMEOUT_SECONDS,
      roles: roles.length === 0 ? ['*'] : roles,
      capabilities: CAPABILITIES.map((type) => ({ type })),
    };
  }

  async #follow(client: SchedulerClient): Promise<void> {
    try {
      for await (const event of client.events()) this.#take(event, client);
    } finally {
      client.close();
    }
  }

  #take(event: SchedulerEvent, client: SchedulerClient): void {
    const { logger, post } = this.#options;
    if (event.type === 'DISCONNECTED')
      logger.info(
        { reason: event.error.message, retryInMs: event.retryInMs },
        'services are not connected with a master',
      );
    const told = eventOf(event);
    if (told === undefined) return;
    if (told.kind === 'connected' || told.kind === 'disconnected') this.#connection += 1;
    post(told.kind === 'connected' ? { ...told, principal: this.#principal } : told);
    if (told.kind !== 'connected') return;
    this.#id = told.frameworkId;
    logger.info({ frameworkId: told.frameworkId }, 'services are connected with the masters');
    if (!sameList(this.#roles, this.#toldRoles)) this.#tellRoles(client);
    this.#send('flags', this.#followRoles(client));
  }

  /** A master that was started again, or another one, may list other roles. */
  async #followRoles(client: SchedulerClient): Promise<void> {
    const before = this.#listed;
    await this.learnRoles();
    const isAffected = this.#roles.some((role) => before?.has(role) !== this.#listed?.has(role));
    if (isAffected && client.isSubscribed) this.#tellRoles(client);
  }

  async #accept(
    { offerIds, operations, taskIds }: Extract<FrameworkEffect, { readonly kind: 'accept' }>,
    client: SchedulerClient | undefined,
  ): Promise<void> {
    try {
      if (client === undefined) throw new MesoError('CONNECTION_LOST', 'not subscribed yet');
      await client.accept(idsOf(offerIds), operations);
    } catch (error) {
      if (this.#options.signal.aborted) return;
      const outcome = error instanceof MesoError && error.code === 'OUTCOME_UNKNOWN' ? 'unknown' : 'refused';
      const reason = messageOf(error);
      this.#options.logger.info({ tasks: taskIds.length, outcome, reason }, 'tasks were not accepted');
      // The master still counts the offers as ours unless it carried out the call, and then it ignores the DECLINE.
      this.perform({ type: 'now', kind: 'decline', offerIds, refuseSeconds: REFUSE_SECONDS });
      this.#options.post({ kind: 'not-accepted', taskIds, outcome, reason });
    }
  }

  #tellRoles(client: SchedulerClient): void {
    this.#toldRoles = this.#roles;
    const suppressed_roles = this.#suppressedRoles();
    this.#send('roles', client.updateFramework({ framework_info: this.#info(), suppressed_roles }));
  }

  #suppressedRoles(): string[] {
    return this.#onlyListed(this.#roles).filter((role) => this.#suppressed.has(role));
  }

  #onlyListed(roles: readonly string[]): string[] {
    return roles.filter((role) => this.#listed?.has(role) !== false);
  }

  #send(what: string, sent: Promise<void>): void {
    sent.catch((error: unknown) => {
      if (!this.#options.signal.aborted)
        this.#options.logger.debug({ call: what, reason: messageOf(error) }, 'a call of services was not carried out');
    });
  }

  async #whoAmI(): Promise<string | undefined> {
    const { operator, signal } = this.#options;
    const { whoami } = await this.#insist(() => operator.callExtension({ type: 'WHOAMI' }, { signal }));
    return whoami?.principal;
  }

  /** Asks until somebody knows. */
  async #insist<T>(ask: () => Promise<T>): Promise<T> {
    const { signal } = this.#options;
    for (;;) {
      try {
        return await ask();
      } catch {
        signal.throwIfAborted();
        await pause(RETRY_MS, signal);
      }
    }
  }
}

/** undefined: nothing for the core. */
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
    default:
      return undefined;
  }
}

function call(
  client: SchedulerClient,
  effect: Exclude<FrameworkEffect, { readonly kind: 'accept' | 'roles' }>,
): Promise<void> {
  switch (effect.kind) {
    case 'kill': {
      const { agentId, graceSeconds, taskId } = effect;
      return client.kill(
        { value: taskId },
        {
          agentId: agentId === undefined ? undefined : { value: agentId },
          killPolicy:
            graceSeconds === undefined ? undefined : { grace_period: { nanoseconds: Math.round(graceSeconds * 1e9) } },
        },
      );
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
      return client.revive(effect.roles);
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

function idsOf(ids: readonly string[]): mesos.OfferID[] {
  return ids.map((value) => ({ value }));
}

/** The ERROR event has nothing but these words of Mesos to tell it by. */
function isRemoved(error: unknown): boolean {
  return error instanceof MesoError && error.code === 'REFUSED' && error.message.includes('Framework has been removed');
}
