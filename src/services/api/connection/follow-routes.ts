/**
 * Follows the route table across elections and takeovers.
 *
 * Invariant: only complete tables are yielded, so a lost connection never removes a route.
 */
import { randomUUID } from 'node:crypto';
import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { deferred } from '../../../base/system/deferred.js';
import { pause } from '../../../base/system/pause.js';
import type { Access } from '../../../client/access.js';
import type { Address } from '../../../net/address.js';
import {
  compareRoutes,
  type IngressInfo,
  type Route,
  type RouteFeedLine,
  STREAM_LEASE_MS,
} from '../../records/routes.js';
import { type FeedRequest, readFeed, sendFeedRequest } from './read-feed.js';

export interface FollowRoutesOptions {
  /** Returns the active scheduler's address, or undefined if there is none. Called before each connection. */
  lookUpAddress(signal: AbortSignal): Promise<Address | undefined>;
  readonly access?: Access | undefined;
  readonly ingress?: IngressInfo | undefined;
  /** Called for each failed attempt. Every error is retried, unless this function throws. */
  onError(error: unknown): void;
}

const PATH = '/mesoctl/v1/routes';
const RENEWAL_INTERVAL_MS = STREAM_LEASE_MS / 4;
const RETRY_MS = 500;
/** Three missed heartbeats. A partitioned scheduler does not close its connections. */
const SILENCE_MS = 3_000;
/** Keeps the request well below the server's limit for headers. */
const MAX_LIST_CHARS = 8_000;

/** Yields the routes, sorted by key, after each connection and each change. A slow consumer skips to the newest table. */
export async function* followRoutes(
  options: FollowRoutesOptions,
  signal: AbortSignal,
): AsyncGenerator<readonly Route[], void> {
  if (signal.aborted) return;
  const stopped = new AbortController();
  const stop = () => stopped.abort();
  signal.addEventListener('abort', stop, { once: true });
  let newest: Route[] = [];
  let changed = deferred<void>();
  stopped.signal.addEventListener('abort', () => changed.resolve());
  const reading = readTables(options, stopped.signal, (routes) => {
    newest = routes;
    changed.resolve();
  });
  reading.catch(stop);
  try {
    for (await changed.promise; !stopped.signal.aborted; await changed.promise) {
      changed = deferred();
      yield newest.sort(compareRoutes);
    }
    await reading;
  } finally {
    signal.removeEventListener('abort', stop);
    stop();
  }
}

type OnTable = (routes: Route[]) => void;

async function readTables(options: FollowRoutesOptions, signal: AbortSignal, onTable: OnTable): Promise<void> {
  while (!signal.aborted) {
    await readConnection(options, signal, onTable).catch((error) => signal.aborted || options.onError(error));
    await pause(RETRY_MS, signal);
  }
}

async function readConnection(options: FollowRoutesOptions, signal: AbortSignal, onTable: OnTable): Promise<void> {
  const address = await options.lookUpAddress(signal);
  if (address === undefined)
    throw new MesoError(
      'NO_LEADER',
      'cannot open the route feed: the built-in scheduler is not running in this cluster',
    );
  const { access, ingress } = options;
  const lease = randomUUID();
  const path = `${PATH}?watch&lease=${lease}${ingress === undefined ? '' : `&ingress=${encodeIngress(ingress)}`}`;
  const request = { name: 'route feed', address, path, access, silenceMs: SILENCE_MS, signal };
  const renewIfDue = createRenewer({ ...request, path: `${PATH}?renew=${lease}` });
  const table = new Map<string, Route>();
  for await (const { isWhole, removed = [], routes = [] } of readFeed<RouteFeedLine>(request)) {
    renewIfDue();
    for (const key of removed) table.delete(key);
    for (const route of routes) table.set(route.key, route);
    if (isWhole === true) onTable([...table.values()]);
  }
}

/** Failed renewals are ignored: if the lease expires, the stream closes and is opened again. */
function createRenewer(request: FeedRequest): () => void {
  let renewedAtMs = systemClock.now().monotonicMs;
  return () => {
    const { monotonicMs } = systemClock.now();
    if (monotonicMs - renewedAtMs < RENEWAL_INTERVAL_MS) return;
    renewedAtMs = monotonicMs;
    sendFeedRequest(request).then(
      ({ body }) => body.destroy(),
      () => undefined,
    );
  };
}

/** The lists of names serve only for diagnosis, so one that is too long is reported as unknown. */
function encodeIngress({ certificateHosts, middlewares, ...others }: IngressInfo): string {
  const encode = (value: object) => encodeURIComponent(JSON.stringify(value));
  const ifShort = (names?: readonly string[]) => (names && encode(names).length <= MAX_LIST_CHARS ? names : undefined);
  return encode({ ...others, certificateHosts: ifShort(certificateHosts), middlewares: ifShort(middlewares) });
}
