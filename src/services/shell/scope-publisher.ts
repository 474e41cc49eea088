/**
 * Sends changed scopes to the leader in rounds, and all of them after each connection or failure. It also delays the
 * launch of a task until the leader has the changes of its scopes, so that the task's first connection finds them.
 */
import { createHash } from 'node:crypto';
import { backoffMs } from '../../base/backoff.js';
import { getErrorMessage, isUnknownCall } from '../../base/error.js';
import { deferred } from '../../base/system/deferred.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { Scope, ScopeID, SetScope } from '../../wire/gen/mesoctl-scopes.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { isOnAgentBridge, scopeIdsOf, scopeKey } from '../../wire/scopes.js';
import type { ServicesView } from '../core/model/view.js';
import { buildAdmissions, buildScope } from '../core/read/build-scope.js';
import { ORDERED_CALLS } from './event-loop.js';
import type { FrameworkEffect } from './framework.js';
import type { PortClients } from './port-clients.js';

export interface ScopePublisherOptions {
  readonly view: ServicesView;
  readonly operator: Pick<OperatorClient, 'callExtension'>;
  /** The token of the scheduler's lease. The leader refuses late calls of an earlier term. */
  readonly epoch: number;
  readonly clients?: Pick<PortClients, 'addressesFor'> | undefined;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

const ROUND_INTERVAL_MS = 250;
const MAX_RETRY_MS = 2_000;
const CALL_TIMEOUT_MS = 5_000;
/** After this time, a task is launched with outdated scopes rather than not at all. */
const MAX_LAUNCH_DELAY_MS = 10_000;
/** A call is sent once it has reached this size. One more full scope stays within the master's limit for requests. */
const CALL_BYTES = 512 * 1024;

export class ScopePublisher {
  readonly #options: ScopePublisherOptions;
  /** The scopes that the leader may lack, by key. Each change creates a new entry. */
  readonly #changed = new Map<string, { readonly id: ScopeID }>();
  /** The scopes with services that the leader has. Undefined if that is unknown. */
  #sent: Map<string, { readonly id: ScopeID; readonly digest: string }> | undefined;
  /** Callbacks of the launches that wait for a round. */
  readonly #waiting = new Set<() => void>();
  readonly #delayedTasks = new Map<string, Promise<void>>();
  /** The keys of the scopes whose truncation has been logged. */
  readonly #truncated = new Set<string>();
  /** The delay of the newest launch that waits. Delays end in the order in which they began. */
  #lastDelay: Promise<void> | undefined;
  #wake = deferred<void>();
  #sequence = 0;

  constructor(options: ScopePublisherOptions) {
    this.#options = options;
    options.signal.addEventListener('abort', () => this.#wake.resolve(), { once: true });
  }

  markChanged(ids: readonly ScopeID[]): void {
    for (const id of ids) this.#changed.set(scopeKey(id), { id });
    this.#wake.resolve();
  }

  resendAll(): void {
    this.#sent = undefined;
    this.markChanged(this.#options.view.scopes.ids());
  }

  /** Calls `perform` at once, unless the effect launches a task whose scopes have changed or would overtake such a launch. */
  whenPublished(effect: FrameworkEffect, perform: () => void): void {
    const delay = this.#delayFor(effect);
    if (delay === undefined) perform();
    else void delay.then(() => this.#options.signal.aborted || perform());
  }

  /** Runs until the signal aborts. */
  async run(): Promise<void> {
    const { logger, signal, view } = this.#options;
    for (let failures = 0; !signal.aborted;) {
      await this.#wake.promise;
      if (!view.framework.isConnected || !view.hasAgentList) {
        await pause(ROUND_INTERVAL_MS, signal);
        continue;
      }
      this.#wake = deferred();
      try {
        await this.#round();
        failures = 0;
      } catch (error) {
        // Elections cause single failures.
        if (++failures % 30 === 3)
          logger.warn({ reason: getErrorMessage(error) }, 'cannot send scopes to the leading master; retrying');
        this.resendAll();
      }
      await pause(backoffMs(ROUND_INTERVAL_MS, MAX_RETRY_MS, failures), signal);
    }
    for (const release of this.#waiting) release();
  }

  #delayFor(effect: FrameworkEffect): Promise<void> | undefined {
    if (effect.kind === 'kill') return this.#delayedTasks.get(effect.taskId);
    if (effect.kind !== 'accept') return ORDERED_CALLS.has(effect.kind) ? this.#lastDelay : undefined;
    return this.#hasChangesFor(effect.operations) ? this.#delay(effect.taskIds) : undefined;
  }

  #hasChangesFor(operations: readonly mesos.Offer_Operation[]): boolean {
    if (this.#changed.size === 0) return false;
    const ids = operations.flatMap(bridgeTasksOf).flatMap(scopeIdsOf);
    return ids.some((id) => this.#changed.has(scopeKey(id)));
  }

  #delay(taskIds: readonly string[]): Promise<void> {
    const { promise, resolve } = deferred<void>();
    const release = () => {
      clearTimeout(timer);
      this.#waiting.delete(release);
      for (const id of taskIds) this.#delayedTasks.delete(id);
      resolve();
    };
    const timer = setTimeout(release, MAX_LAUNCH_DELAY_MS);
    this.#waiting.add(release);
    for (const id of taskIds) this.#delayedTasks.set(id, promise);
    this.#lastDelay = promise;
    void promise.then(() => {
      if (this.#lastDelay === promise) this.#lastDelay = undefined;
    });
    this.#wake.resolve();
    return promise;
  }

  async #round(): Promise<void> {
    const needsInventory = this.#sent === undefined;
    // The core's report of a scope may still be waiting for a write, and the inventory would delete that scope.
    if (needsInventory) this.markChanged(this.#options.view.scopes.ids());
    this.#sent ??= new Map();
    const [sent, changed, waiting] = [this.#sent, [...this.#changed], [...this.#waiting]];
    let scopes: Scope[] = [];
    let bytes = 0;
    for (const [key, { id }] of changed) {
      const scope = await this.#build(id);
      const text = JSON.stringify(scope);
      const digest = createHash('sha256').update(text).digest('base64');
      if (sent.get(key)?.digest === digest) continue;
      if (scope.services?.length) sent.set(key, { id, digest });
      else sent.delete(key);
      scopes.push(scope);
      bytes += text.length;
      if (bytes < CALL_BYTES) continue;
      await this.#send({ scopes });
      [scopes, bytes] = [[], 0];
    }
    const inventory = needsInventory ? { ids: Array.from(sent.values(), ({ id }) => id) } : undefined;
    if (scopes.length > 0 || needsInventory) await this.#send({ scopes, inventory });
    for (const [key, entry] of changed) if (this.#changed.get(key) === entry) this.#changed.delete(key);
    for (const release of waiting) release();
  }

  async #build(id: ScopeID): Promise<Scope> {
    const { clients, view } = this.#options;
    const addresses = view.scopes.privateClaims.has(scopeKey(id)) ? await clients?.addressesFor(id.role) : undefined;
    const { isTruncated, scope } = buildScope(view, id);
    if (isTruncated && !this.#truncated.has(scopeKey(id)))
      this.#options.logger.warn(
        { scope: id },
        'a scope or the VIPs of a role exceed the size limit; some backends get no traffic',
      );
    if (isTruncated) this.#truncated.add(scopeKey(id));
    else this.#truncated.delete(scopeKey(id));
    return addresses === undefined ? scope : { ...scope, admissions: buildAdmissions(view, id, addresses) };
  }

  async #send(content: Pick<SetScope, 'inventory' | 'scopes'>): Promise<void> {
    const { epoch, operator, signal, view } = this.#options;
    const set_scope = {
      ...content,
      framework_id: { value: view.framework.id ?? '' },
      epoch,
      sequence: ++this.#sequence,
    };
    try {
      await operator.callExtension({ type: 'SET_SCOPE', set_scope }, { signal, timeoutMs: CALL_TIMEOUT_MS });
    } catch (error) {
      // A leader of an earlier release has no scopes, and apps with VIP labels must not wait for it.
      if (!isUnknownCall(error)) throw error;
    }
  }
}

function bridgeTasksOf({ launch, launch_group: group }: mesos.Offer_Operation): readonly mesos.TaskInfo[] {
  if (group !== undefined) return isOnAgentBridge(group.executor.container) ? (group.task_group.tasks ?? []) : [];
  return (launch?.task_infos ?? []).filter((task) => isOnAgentBridge((task.executor ?? task).container));
}
