/**
 * The route table of one term, its subscribers, and the ingresses among them.
 *
 * Invariant: changes are coalesced, so a slow subscriber costs only a set of keys.
 */

import { createHash } from 'node:crypto';
import { getOrInsert } from '../../../base/get-or-insert.js';
import { systemClock } from '../../../base/system/clock.js';
import { pause } from '../../../base/system/pause.js';
import { unmapIpv4 } from '../../../net/ip.js';
import { rightsKey } from '../../../security/caller.js';
import { isBoundTo } from '../../../security/rules/shares.js';
import type { Permissions } from '../../auth/permissions.js';
import { findRouteLosses } from '../../core/decisions/lost-ingresses.js';
import { evaluateServing } from '../../core/read/route-serving.js';
import { type RouteEntry, RouteTable } from '../../core/read/route-table.js';
import {
  compareRoutes,
  type IngressReport,
  type Route,
  type RouteFeedLine,
  type RoutesReport,
  STREAM_LEASE_MS,
} from '../../records/routes.js';
import type { ActiveScheduler } from '../../shell/services.js';
import { TableAcknowledgements } from './table-acknowledgements.js';

const POLL_INTERVAL_MS = 100;
/** Number of polls between heartbeats of an idle feed, which gives one per second. */
const POLLS_PER_HEARTBEAT = 10;
const POLLS_PER_ADMISSION = 600;
/** A line ends once it has this many routes and backends. */
const ITEMS_PER_LINE = 2_000;
/** Keeps the record of an ingress within one value of the store. */
const MAX_RECORDED_ROLES = 500;

interface Subscriber {
  readonly permissions: Permissions;
  readonly ingress: IngressReport | undefined;
  /** The `id` of its `KnownIngress`, once it has received the table. */
  knownId?: string;
  /** The address of the connection. Unlike `ingress.address`, no header can change it. */
  readonly remoteIp?: string | undefined;
  /** True if the request names a proxy's client, so that `remoteIp` may be the proxy. */
  readonly isForwarded?: boolean | undefined;
  /** The id with which the client renews the stream. Undefined if the stream never expires. */
  readonly lease: string | undefined;
  /** In monotonic ms. */
  renewedAtMs: number;
  /** Undefined unless it is an ingress that acknowledges tables. */
  readonly tables: TableAcknowledgements | undefined;
  /** The route revision that the core has been told that it serves. */
  reportedRevision: number;
  readonly changedKeys: Set<string>;
  readonly sent: Map<string, Route>;
}

type IngressSubscriber = Pick<Subscriber, 'permissions'> & { readonly ingress: IngressReport };

const feeds = new WeakMap<ActiveScheduler, RouteFeed>();

export function routeFeedOf(services: ActiveScheduler): RouteFeed {
  return getOrInsert(feeds, services, () => new RouteFeed(services));
}

/** Yields the routes of one app at a time, with the problems that may notify its role. */
export function* readRoutes(services: ActiveScheduler): Generator<RoutesReport['routes']> {
  for (const { spec } of services.view.apps.values())
    if (spec.routes !== undefined) yield routeFeedOf(services).diagnose(spec.id);
}

class RouteFeed {
  readonly #services: ActiveScheduler;
  readonly #table: RouteTable;
  readonly #subscribers = new Set<Subscriber>();

  constructor(services: ActiveScheduler) {
    this.#services = services;
    this.#table = new RouteTable(services.view);
    // Without subscribers, the ids of deleted apps would accumulate until the next request.
    services.onPublished(({ type }) => type === 'app_terminated_event' && this.#refresh());
  }

  /** Returns the routes that the caller may see, of one app or of all. It omits ingresses that serve only other roles. */
  report(caller: Pick<Permissions, 'maySee' | 'seesAll'>, appId?: string): RoutesReport {
    this.#refresh();
    const all = this.#ingresses();
    const visible = new Set(all.filter(({ permissions }) => caller.seesAll || permissions.seesAll));
    const describe = ({ route, spec }: RouteEntry) => {
      const receivers = all.filter(({ permissions }) => permissions.maySee(spec));
      for (const receiver of receivers) visible.add(receiver);
      return this.#describe(route, receivers);
    };
    const entries = appId === undefined ? [...this.#table.entries.values()] : this.#table.entriesOf(appId);
    const routes = entries.filter(({ spec }) => caller.maySee(spec)).map(describe);
    return { routes: routes.sort(compareRoutes), ingresses: Array.from(visible, ({ ingress }) => ingress) };
  }

  /** Describes an app's routes. What an ingress lacks is no problem if its account may only view the app's role. */
  diagnose(appId: string): RoutesReport['routes'] {
    this.#refresh();
    const all = this.#ingresses();
    const routes = this.#table.entriesOf(appId).map(({ route, spec }) => {
      const own = all.filter(({ permissions }) => permissions.mayReportOn(spec));
      const isServedByViewer = own.length === 0 && all.some(({ permissions }) => permissions.maySee(spec));
      return { ...this.#describe(route, own), ...(isServedByViewer && { problems: [] }) };
    });
    return routes.sort(compareRoutes);
  }

  #describe(route: Route, receivers: readonly IngressSubscriber[]) {
    const ingresses = receivers.flatMap(({ ingress }) => (ingress.isProxyDown ? [] : ingress));
    const [loss] = findRouteLosses(this.#services.view, route, route.role, Date.now());
    return { ...route, ...evaluateServing(route, ingresses, loss?.ingress) };
  }

  /** Also acknowledges the tables up to `applied`. Returns false if the caller has no stream with this lease. */
  renewLease({ caller }: Permissions, id: string, applied: number): boolean {
    const own = [...this.#subscribers].filter(
      ({ lease, permissions }) => lease === id && permissions.caller.principal === caller.principal,
    );
    for (const subscriber of own) {
      subscriber.renewedAtMs = systemClock.now().monotonicMs;
      const isFirst = applied > 0 && subscriber.tables?.hasAcknowledged === false;
      subscriber.tables?.acknowledge(applied);
      if (isFirst) this.#markConnected(subscriber);
    }
    return own.length > 0;
  }

  /** Yields a snapshot and then changes, until `isWanted` returns false, the lease expires or the term ends. */
  async *subscribe(
    client: Pick<Subscriber, 'ingress' | 'isForwarded' | 'lease' | 'permissions' | 'remoteIp'>,
    isWanted: () => boolean,
    isRejected = () => false,
  ): AsyncGenerator<RouteFeedLine, void> {
    const changedKeys = new Set(this.#table.entries.keys());
    const subscriber: Subscriber = {
      ...client,
      renewedAtMs: systemClock.now().monotonicMs,
      tables: client.ingress?.acknowledges && client.lease !== undefined ? new TableAcknowledgements() : undefined,
      reportedRevision: 0,
      changedKeys,
      sent: new Map(),
    };
    this.#subscribers.add(subscriber);
    try {
      // Until the agents are known, the table would regain the backends on disconnected agents.
      while (isWanted() && !this.#services.view.hasAgentList) await pause(POLL_INTERVAL_MS);
      for (let polls = 0; isWanted() && !hasExpired(subscriber); polls++) {
        const { removed, routes } = this.#takeChanges(subscriber);
        this.#admit(subscriber, polls % POLLS_PER_ADMISSION === 0 ? subscriber.sent.values() : routes);
        const hasChanged = polls === 0 || routes.length + removed.length > 0;
        const table = hasChanged ? subscriber.tables?.addTable(systemClock.now().monotonicMs) : undefined;
        this.#reportRevision(subscriber);
        if (hasChanged) {
          if (!(await this.#services.whenDurable())) return;
          yield* toLines(routes, removed, table);
          this.#markConnected(subscriber);
        } else if (polls % POLLS_PER_HEARTBEAT === 0) yield {};
        await pause(POLL_INTERVAL_MS);
      }
    } finally {
      this.#subscribers.delete(subscriber);
      this.#markLost(subscriber, isRejected());
    }
  }

  /** Call it directly after `#takeChanges`, so that the table and the revision come from the same state of the core. */
  #reportRevision(subscriber: Subscriber): void {
    const { knownId, reportedRevision, tables } = subscriber;
    tables?.advance(this.#services.view.ingressWaits.routeRevision);
    if (knownId === undefined || tables === undefined || tables.revision <= reportedRevision) return;
    subscriber.reportedRevision = tables.revision;
    this.#services.ingresses?.acknowledge(knownId, tables.revision);
  }

  #markConnected(subscriber: Subscriber): void {
    if (subscriber.ingress === undefined || this.#services.termEnded.aborted) return;
    const { address, httpPort, httpsPort, isProxyDown, judgesReleases, listen, name, since } = subscriber.ingress;
    const { caller, seesAll } = subscriber.permissions;
    const fields = { name, httpPort, httpsPort, listen, principal: caller.principal };
    subscriber.knownId ??= createHash('sha256')
      .update(JSON.stringify([fields, address, rightsKey(caller)]))
      .digest('hex');
    // An ingress that was lost because it cannot apply tables stays lost when it merely subscribes again.
    const before = this.#services.view.ingresses.lost.find(({ id }) => id === subscriber.knownId);
    if (before?.loss.cause === 'silent' && subscriber.tables?.hasAcknowledged === false) return;
    // An account that may only view another team must not hold that team's rollouts, or hide the loss of its ingress.
    const isUnbound = caller.roles === undefined;
    const isOwn = (role: string) => isUnbound || isBoundTo(caller.roles, role);
    const received = seesAll && isUnbound ? undefined : Array.from(subscriber.sent.values(), ({ role }) => role);
    const roles = received && [...new Set(received)].filter(isOwn).sort().slice(0, MAX_RECORDED_ROLES);
    // Earlier releases have neither that level nor the flag, so an upgrade alone makes no deployment wait.
    const holdsRollouts =
      caller.isIngress === true || (judgesReleases === true && subscriber.permissions.mayJudgeReleases(undefined));
    // A proxy that is down needs no hold, because it gets the current routes when it returns.
    const acknowledges = subscriber.tables && true;
    const state = isProxyDown
      ? ({ loss: { cause: 'proxy-down', at: since } } as const)
      : { holdsRollouts, acknowledges };
    // The scheduler connects to this address, so an account must not be able to choose it.
    const origin = subscriber.isForwarded || address === '' ? undefined : address;
    this.#services.ingresses?.markConnected({ ...fields, id: subscriber.knownId, address: origin, roles, ...state });
  }

  #markLost(subscriber: Subscriber, isRejected: boolean): void {
    const { knownId } = subscriber;
    const hasReconnected = [...this.#subscribers].some((other) => other.knownId === knownId);
    if (knownId === undefined || hasReconnected || this.#services.termEnded.aborted) return;
    const cause = hasExpired(subscriber) ? 'silent' : 'stopped';
    this.#services.ingresses?.markLost(knownId, isRejected ? 'rejected' : cause);
  }

  #admit({ ingress, remoteIp }: Subscriber, routes: Iterable<Route>): void {
    if (ingress !== undefined && remoteIp !== undefined)
      for (const { role } of routes) this.#services.admitIngress?.(unmapIpv4(remoteIp), role);
  }

  #takeChanges({ changedKeys, permissions, sent }: Subscriber): { routes: Route[]; removed: string[] } {
    this.#refresh();
    const routes: Route[] = [];
    const removed: string[] = [];
    for (const key of changedKeys) {
      const entry = this.#table.entries.get(key);
      if (entry === undefined || !permissions.maySee(entry.spec)) {
        if (sent.delete(key)) removed.push(key);
      } else if (sent.get(key) !== entry.route) {
        sent.set(key, entry.route);
        routes.push(entry.route);
      }
    }
    changedKeys.clear();
    return { routes, removed };
  }

  #refresh(): void {
    for (const key of this.#table.refresh()) for (const { changedKeys } of this.#subscribers) changedKeys.add(key);
  }

  /** Lists each ingress once, although its previous connection may not have timed out yet. */
  #ingresses(): readonly IngressSubscriber[] {
    const newest = new Map<string, IngressSubscriber>();
    for (const { ingress, permissions } of this.#subscribers) {
      if (ingress === undefined) continue;
      const identity = [ingress.name, ingress.address, ingress.httpPort, permissions.caller.principal].join(' ');
      newest.set(identity, { ingress, permissions });
    }
    return [...newest].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, subscriber]) => subscriber);
  }
}

function hasExpired({ lease, renewedAtMs, tables }: Subscriber): boolean {
  const { monotonicMs } = systemClock.now();
  return (
    (lease !== undefined && monotonicMs - renewedAtMs > STREAM_LEASE_MS) || tables?.isOverdue(monotonicMs) === true
  );
}

function* toLines(
  all: readonly Route[],
  removed: readonly string[],
  table: number | undefined,
): Generator<RouteFeedLine, void> {
  let routes: Route[] = [];
  let items = 0;
  for (const route of all) {
    routes.push(route);
    items += 1 + route.backends.length;
    if (items < ITEMS_PER_LINE) continue;
    yield { routes };
    routes = [];
    items = 0;
  }
  yield { routes, removed, isWhole: true, table };
}
