/**
 * One leadership term: the core, allocator, event streams, drivers, agent links and pending requests, and the routing
 * of events and effects between them. It makes no decisions. A term is elected at most once and closed once. The next
 * starts from scratch, so no state of a deposed leader survives.
 */

import { unreachable } from '../../../base/assert.js';
import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import { afterDeferredReads, countDeferredReads } from '../../../base/system/read-throttle.js';
import { clampTimerDelay } from '../../../base/timer-delay.js';
import type { Auditor } from '../../../http/audit/auditor.js';
import { TEXT_PLAIN } from '../../../http/exchange.js';
import type { Allocator } from '../../../offers/allocator/allocator.js';
import * as master from '../../../wire/gen/master.js';
import * as extension from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { MasterConfig } from '../../config/master-config.js';
import { sendMessage } from '../../http/send-message.js';
import { LinkAcceptor, type LinkAcceptorOptions, type LinkLeadership } from '../../link/link-acceptor.js';
import type { LinkLimits } from '../../link/link-protocol.js';
import type { VisibilityFilterCache } from '../auth/visibility-filters.js';
import type { AgentIdNodeBindings } from '../ca/agent-owners.js';
import type { ClusterIdHistory } from '../ca/cluster-id-history.js';
import type { MasterCore } from '../core/master-core.js';
import type { HttpOutcome, MasterEvent, RequestId } from '../core/protocol.js';
import { usageIntervalMs } from '../core/read/usage-interval.js';
import { type DriverDeps, DriverManager, type DriverManagerOptions } from '../drivers/drivers.js';
import type { LeaderState } from '../http/handler-context.js';
import { subscribedEventTemplate } from '../http/v1/large-reads.js';
import type { ClusterLineage } from '../registry/lineage.js';
import type { Registry } from '../registry/registry.js';
import { wrapFieldsAsMessage } from '../state-cache/message-parts.js';
import type { ResponseCache } from '../state-cache/response-cache.js';
import { UsageTracker, type UsageTrackerOptions } from '../usage/usage-tracker.js';
import { EventLoop, MAX_STEP_EVENTS, type ShellEffect } from './event-loop.js';
import { EventStreams, type StreamLimitOverrides } from './event-streams.js';
import { PendingExchanges } from './pending-exchanges.js';

/** Approximate cost of receiving and queueing one registration, in ms. It scales the agents' re-registration jitter. */
const REREGISTER_COST_MS = 0.02;
/** Reconnection jitter per agent, in ms. A TLS handshake costs 1 to 2 ms, and the rest is left for other work. */
const HANDSHAKE_SHARE_MS = 3;

export interface MasterTermOptions {
  readonly config: MasterConfig;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly auditor?: Auditor | undefined;
  readonly masterInfo: mesos.MasterInfo;
  readonly core: MasterCore;
  readonly allocator: Allocator;
  readonly usageStore: UsageTrackerOptions['store'];
  readonly registry: Pick<Registry, 'propose'>;
  /** The clusters that this one was restored from. If undefined, no agent is accepted on that basis. */
  readonly lineage?: Pick<ClusterLineage, 'clusterId' | 'includes'> | undefined;
  readonly responseCache: ResponseCache;
  readonly visibilityFilters: VisibilityFilterCache;
  /** Returns a connection id that is unique across all terms of this process. */
  nextConnectionId(): number;
  /** Returns the number of connections that the HTTP server has accepted. */
  acceptedCount(): number;
  /** Returns the leadership state to report while this term is not elected. */
  leaderElsewhere(): LeaderState;
  readonly streamLimits?: StreamLimitOverrides | undefined;
  readonly linkLimits?: Partial<LinkLimits> | undefined;
  /** Agent ownership records. Set only in a secured cluster. */
  readonly owners?: AgentIdNodeBindings | undefined;
  readonly clusterIds?: Pick<ClusterIdHistory, 'has'> | undefined;
  /** See `LinkAcceptorOptions`. */
  readonly keysNoticeFor?: LinkAcceptorOptions['keysNoticeFor'] | undefined;
  readonly readMasters?: LinkAcceptorOptions['readMasters'];
  /** Undefined if legacy scheduler drivers are disabled. */
  readonly drivers?: (DriverDeps & Pick<DriverManagerOptions, 'authentication'>) | undefined;
  onFatal(error: unknown): void;
}

/** How long the node of a removed agent remains listed, unless --registry-max-agent-age is shorter. */
const MAX_PRUNE_GRACE_MS = 86_400_000;

export class MasterTerm {
  readonly #options: MasterTermOptions;
  readonly loop: EventLoop;
  readonly pending = new PendingExchanges();
  readonly streams: EventStreams;
  readonly links: LinkAcceptor;
  readonly usage: UsageTracker;
  readonly drivers: DriverManager | undefined;
  #clusterId: string | undefined;
  #closing: string | undefined;
  #pruneTimer: NodeJS.Timeout | undefined;

  constructor(options: MasterTermOptions) {
    const { config, clock, core, registry } = options;
    this.#options = options;
    this.usage = new UsageTracker({
      store: options.usageStore,
      clock,
      logger: options.logger,
      principalOf: (id) => (core.view.frameworks.get(id) ?? core.view.completedFrameworks.get(id))?.info.principal,
    });
    const hasAccepted = this.#watchAccepting();
    this.loop = new EventLoop({
      core,
      clock,
      registry,
      // Do not yield to new connections before the first step as leader, because connected clients are waiting for it.
      isAccepting: () => hasAccepted() && this.leader().kind === 'leading',
      allowsLongTicks: () => !this.links.hasQueuedRegistrations,
      perform: (effect) => this.#perform(effect),
      onFatal: options.onFatal,
    });
    const post = (event: MasterEvent) => this.loop.post(event);
    this.streams = new EventStreams(
      {
        onSchedulerBacklog: (connectionId, high) => post({ kind: 'scheduler-backlog', connectionId, high }),
        // The scheduler's last calls, such as TEARDOWN, use another connection and must not be overtaken.
        onSchedulerClosed: (connectionId, reason) =>
          afterDeferredReads(() =>
            post({ kind: 'scheduler-closed', connectionId, overflow: reason === 'queue-full' || reason === 'stalled' }),
          ),
        onOperatorClosed: (connectionId) => post({ kind: 'operator-closed', connectionId }),
        onWatchBacklog: (connectionId, high) => post({ kind: 'watch-backlog', connectionId, high }),
        onWatchClosed: (connectionId) => post({ kind: 'watch-closed', connectionId }),
      },
      options.streamLimits,
    );
    this.drivers =
      options.drivers &&
      new DriverManager({
        ...options.drivers,
        clock,
        post,
        logger: options.logger,
        masterInfo: options.masterInfo,
        view: core.view,
        leader: () => this.leader(),
        nextRequestId: () => this.pending.nextId(),
        nextConnectionId: () => options.nextConnectionId(),
      });
    const isAccepting = this.#watchAccepting();
    this.links = new LinkAcceptor({
      clock,
      logger: options.logger,
      limits: options.linkLimits,
      totalPingTimeoutMs: config.agentPingTimeoutMs * config.maxAgentPingTimeouts,
      leadership: () => this.#linkLeadership(),
      nextConnectionId: () => options.nextConnectionId(),
      keysNoticeFor: (nodeId) => options.keysNoticeFor?.(nodeId),
      readMasters: options.readMasters,
      isBusy: () => isAccepting() || this.loop.queueLength > MAX_STEP_EVENTS || countDeferredReads() > 0,
      observer: {
        onFrame: ({ connectionId, channel, remoteIp, nodeId, caller, frame, isCaughtUp }) =>
          post({ kind: 'agent-frame', connectionId, channel, remoteIp, nodeId, caller, frame, isCaughtUp }),
        onClosed: (connectionId) => post({ kind: 'agent-link-closed', connectionId }),
      },
    });
  }

  /** Starts leading. Called once the registry has been read. */
  elect(clusterId: string, events: readonly MasterEvent[]): void {
    this.#clusterId = clusterId;
    for (const event of events) this.loop.post(event);
    this.#pruneTimer = setInterval(
      () => this.#pruneOwners(),
      clampTimerDelay(this.#options.config.registryGcIntervalMs),
    ).unref();
    // Run after the core has processed these events.
    setImmediate(() => {
      this.links.processPendingHellos();
      this.drivers?.begin();
    });
  }

  /** The term's core. Its state must be read synchronously. */
  get core(): MasterCore {
    return this.#options.core;
  }

  get allocator(): Allocator {
    return this.#options.allocator;
  }

  get masterInfo(): mesos.MasterInfo {
    return this.#options.masterInfo;
  }

  /** Stops the core and disconnects every client. Streams close after flushing their queues, and waiting requests are rejected with `why`. */
  close(why: string): void {
    this.#closing = why;
    clearInterval(this.#pruneTimer);
    this.loop.stop();
    this.usage.close();
    this.streams.interruptAll();
    this.drivers?.close();
    this.pending.rejectAll(why);
    this.links.close();
  }

  /** Returns the tokens of the open streams and the registered drivers. An idle framework may send no call for months. */
  listTokenIds(): string[] {
    return [...this.streams.listTokenIds(), ...(this.#options.drivers?.authentication.listTokenIds() ?? [])];
  }

  leader(): LeaderState {
    if (this.#closing !== undefined) return { kind: 'no-leader' };
    if (this.#clusterId === undefined) return this.#options.leaderElsewhere();
    const { term, electedAtUnixMs } = this.#options.core.view;
    if (electedAtUnixMs === undefined) return { kind: 'recovering' };
    return { kind: 'leading', term, clusterId: this.#clusterId };
  }

  /**
   * Returns a function that reports whether a connection was accepted since its last call. Node accepts one connection
   * per tick, so ticks must be short while clients connect. Otherwise schedulers wait for seconds behind agents, and a
   * busy master accepts each connection only after its client has given up.
   */
  #watchAccepting(): () => boolean {
    let count = 0;
    return () => {
      const before = count;
      count = this.#options.acceptedCount();
      return count !== before;
    };
  }

  #linkLeadership(): LinkLeadership {
    const state = this.leader();
    const { lineage } = this.#options;
    if (state.kind === 'following') {
      const { hostname, port } = state.leader;
      const leader = { hostname, port };
      return { leading: false, message: 'This master is not the leader', leader, clusterId: lineage?.clusterId };
    }
    if (state.kind !== 'leading') {
      const isElected = state.kind === 'recovering';
      return { leading: false, message: 'No leader is elected yet', isElected, clusterId: lineage?.clusterId };
    }
    const { agents, recoveredAgents } = this.#options.core.view;
    const known = agents.size + recoveredAgents.size;
    return {
      leading: true,
      term: state.term,
      clusterId: state.clusterId,
      isSuccessorOf: (clusterId) => this.#options.clusterIds?.has(clusterId) === true,
      succeeds: (clusterId) => this.#options.clusterIds === undefined && lineage?.includes(clusterId) === true,
      masterInfo: this.#options.masterInfo,
      reregisterJitterMs: known * REREGISTER_COST_MS,
      reconnectJitterMs: known * HANDSHAKE_SHARE_MS,
      agentCount: known,
    };
  }

  #perform(effect: ShellEffect): void {
    if (this.drivers?.perform(effect) === true) return;
    switch (effect.kind) {
      case 'respond':
        this.#respond(effect.requestId, effect.outcome);
        return;
      case 'accept-stream':
        this.streams.open(effect.connectionId, this.pending.take(effect.requestId));
        return;
      case 'scheduler-event':
        this.streams.sendToScheduler(effect.connectionId, effect.event);
        return;
      case 'operator-event':
        this.streams.sendToOperators(effect.connectionIds, effect.event);
        return;
      case 'operator-snapshot': {
        const { caller, connectionId, event } = effect;
        const visibility = this.#options.visibilityFilters.of(caller);
        const responseCache = visibility?.responseCache ?? this.#options.responseCache;
        const view = visibility?.of(this.core.view) ?? this.core.view;
        this.streams.sendSnapshot(connectionId, (format) =>
          responseCache.renderNow((builder) =>
            wrapFieldsAsMessage(format, builder.fill(subscribedEventTemplate(view, event, format))),
          ),
        );
        return;
      }
      case 'watch-event':
        this.streams.sendToWatchers(effect.connectionIds, effect.event);
        return;
      case 'close-stream':
        this.streams.end(effect.connectionId);
        return;
      case 'agent-message':
        this.#noteOwner(effect);
        this.links.send(effect.connectionId, effect.channel, effect.message);
        return;
      case 'close-channel':
        this.links.closeChannel(effect.connectionId, effect.channel);
        return;
      case 'usage-report':
        this.usage.record(effect.agentId, effect.report, usageIntervalMs(this.core.view));
        return;
      case 'audit-preemption': {
        const { caller, claimant, frameworkId: framework_id, taskId: object } = effect;
        this.#options.auditor?.recordAction(caller, {
          event: 'preemption',
          action: 'CLAIM',
          object,
          framework_id,
          claimant,
        });
        return;
      }
      case 'log':
        this.#options.logger[effect.level](effect.fields, effect.message);
        return;
      default:
        unreachable(effect);
    }
  }

  #pruneOwners(): void {
    if (this.leader().kind !== 'leading') return;
    const { clock, config, core, owners } = this.#options;
    const { agents, goneAgents, recoveredAgents, unreachableAgents } = core.view;
    const isKnown = (id: string) =>
      [agents, recoveredAgents, unreachableAgents, goneAgents].some((known) => known.get(id) !== undefined);
    void owners?.prune(isKnown, clock.now().monotonicMs, Math.min(config.registryMaxAgentAgeMs, MAX_PRUNE_GRACE_MS));
  }

  #noteOwner({ connectionId, message }: Extract<ShellEffect, { readonly kind: 'agent-message' }>): void {
    const nodeId = message.registered && this.links.nodeOf(connectionId);
    if (nodeId !== undefined) this.#options.owners?.claim(message.registered?.agent_id.value ?? '', nodeId);
  }

  #respond(requestId: RequestId, outcome: HttpOutcome): void {
    const { exchange, format } = this.pending.take(requestId);
    if ('rejection' in outcome)
      exchange.send({ status: outcome.status, contentType: TEXT_PLAIN, body: outcome.rejection.message });
    else if ('extension' in outcome) sendMessage(exchange, format, extension.Response, outcome.extension);
    else if (outcome.response !== undefined) sendMessage(exchange, format, master.Response, outcome.response);
    else exchange.send({ status: outcome.status });
  }
}
