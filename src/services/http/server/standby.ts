/**
 * Proxies requests from a standby to the active scheduler. Clients are configured with all addresses and expect each to
 * respond.
 *
 * Invariants: a request passes through each process at most once. A change that the scheduler may have received is
 * never resent; if its response is lost, the status is 504.
 */
import type { ClientRequest, IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { isRejection } from '../../../base/rejection.js';
import type { Exchange } from '../../../http/exchange.js';
import { type Address, formatAddress } from '../../../net/address.js';
import { startHttpRequest, whenConnected } from '../../../net/dial.js';
import type { TlsTrustConfig } from '../../../net/trust.js';
import { parseWaitMs } from '../../api/wait-parameter.js';
import { isNativeRequest } from '../native/errors.js';
import { jsonReply, type Reply } from '../reply.js';

export const MARATHON_VIA_HEADER = 'X-Marathon-Via';
const CONNECT_MS = 3_000;
/** Response timeout. A change may wait for the store, and a large list is slow to build. */
const RESPONSE_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 100;
/** How long a request waits for an active scheduler. Most takeovers finish within this time. */
const TAKEOVER_WAIT_MS = 8_000;

const NO_LEADER_MESSAGE = 'Could not determine the current leader';
const OUTCOME_UNKNOWN =
  'The connection to the scheduler was lost before it answered, so the change may or may not take effect. Check the current state, or repeat the request if it had an Idempotency-Key';
const RETRY_AFTER = { 'Retry-After': '1' };

/** Headers that are not forwarded: hop-by-hop headers (RFC 9110, 7.6.1) and those that the proxy sets. */
const HOP_HEADERS: ReadonlySet<string> = new Set([
  'connection',
  'content-encoding',
  'content-length',
  'expect',
  'host',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);
/** Browser origin headers. They were already checked against the original Host, and are not forwarded. */
const ORIGIN_HEADERS = /^(?:origin|referer|sec-fetch-.*)$/;

export interface StandbyOptions {
  /** HOST:PORT of this process. */
  self(): string;
  /** Returns the active scheduler's address, if known. */
  holder(): Address | undefined;
  /** Whether this process is now the active scheduler. */
  isScheduling(): boolean;
  readonly trust?: TlsTrustConfig | undefined;
}

/**
 * Forwards a request to the active scheduler. Returns `answered` once a response is sent or streaming, or `ours` if
 * this process has taken over and the caller must handle it.
 */
export async function forwardToScheduler(exchange: Exchange, options: StandbyOptions): Promise<'answered' | 'ours'> {
  const self = options.self();
  const via = exchange.header(MARATHON_VIA_HEADER.toLowerCase());
  if (via?.split(/\s*,\s*/).includes(formatViaHeader(self)) === true) {
    exchange.sendMessage(502, 'Detected proxying loop.');
    return 'answered';
  }
  const untilMs = performance.now() + TAKEOVER_WAIT_MS;
  const holder = await findHolder(options, self, exchange, untilMs);
  if (options.isScheduling()) return 'ours';
  if (holder === undefined) exchange.sendMessage(503, NO_LEADER_MESSAGE, RETRY_AFTER);
  else if (!isNativeRequest(exchange) && /\/(?:v2|mesoctl\/v1)\/events\/?$/.test(exchange.path))
    exchange.send({
      status: 302,
      headers: {
        Location: `${schemeOf(options)}://${formatAddress(holder)}${exchange.originalTarget}`,
        // Some event clients would otherwise keep this connection open after following the redirect.
        Connection: 'close',
      },
    });
  else return forward(exchange, holder, options, untilMs);
  return 'answered';
}

/** Serves `GET /ready` for load balancers. Returns 200 if this process is the active scheduler or knows its address. */
export function readinessReply({ holder, isScheduling }: StandbyOptions): Reply {
  if (isScheduling() || holder() !== undefined) return jsonReply({ message: 'ready' });
  return jsonReply({ message: NO_LEADER_MESSAGE }, { status: 503, headers: RETRY_AFTER });
}

export function formatViaHeader(self: string): string {
  return `1.1 ${self}`;
}

function schemeOf({ trust }: StandbyOptions): string {
  return trust === undefined ? 'http' : 'https';
}

async function findHolder(
  options: StandbyOptions,
  self: string,
  exchange: Exchange,
  untilMs: number,
): Promise<Address | undefined> {
  while (performance.now() < untilMs && !exchange.isClosed) {
    const holder = options.holder();
    if (options.isScheduling() || (holder !== undefined && formatAddress(holder) !== self)) return holder;
    await sleep(POLL_INTERVAL_MS);
  }
  return undefined;
}

/**
 * Proxies a request to the active scheduler. On failure, retries with the next scheduler if the request is read-only or
 * cannot have been received.
 */
async function forward(
  exchange: Exchange,
  first: Address,
  options: StandbyOptions,
  untilMs: number,
): Promise<'answered' | 'ours'> {
  const body = await exchange.readBody();
  if (isRejection(body)) {
    exchange.reject(body);
    return 'answered';
  }
  let current: ClientRequest | undefined;
  exchange.onAbandoned(() => current?.destroy());
  for (let holder: Address | undefined = first; holder !== undefined && !options.isScheduling();) {
    current = requestTo(holder, exchange, options, body.length);
    if ((await send(exchange, current, { ...options, target: holder }, body)) === 'answered') return 'answered';
    await sleep(POLL_INTERVAL_MS);
    holder = await findHolder(options, options.self(), exchange, untilMs);
  }
  // A change cannot be handled here any more, because its body has been read.
  if (options.isScheduling() && isRead(exchange)) return 'ours';
  if (options.holder() === undefined) exchange.sendMessage(503, NO_LEADER_MESSAGE, RETRY_AFTER);
  else exchange.sendMessage(502, 'Connection to leader refused.', RETRY_AFTER);
  return 'answered';
}

function isRead({ method }: Exchange): boolean {
  return method === 'GET' || method === 'HEAD';
}

function requestTo(
  holder: Address,
  exchange: Exchange,
  { self, trust }: StandbyOptions,
  length: number,
): ClientRequest {
  const { method, originalTarget: path } = exchange;
  return startHttpRequest(holder, { method, path, trust, headers: requestHeaders(exchange, holder, self(), length) });
}

function send(
  exchange: Exchange,
  call: ClientRequest,
  { holder, self, target }: StandbyOptions & { readonly target: Address },
  body: Buffer,
): Promise<'answered' | 'retry'> {
  let isConnected = false;
  let hasTimedOut = false;
  const timeOut = () => {
    hasTimedOut = true;
    call.destroy(new Error('timeout'));
  };
  let timer = setTimeout(timeOut, CONNECT_MS);
  const onConnected = () => {
    isConnected = true;
    clearTimeout(timer);
    timer = setTimeout(timeOut, RESPONSE_TIMEOUT_MS + parseWaitMs(exchange.query.get('wait')));
  };
  // A network partition does not close the connection. Detect it by the masters reporting another scheduler, or none.
  const watch = setInterval(() => {
    const current = holder();
    if (current === undefined || formatAddress(current) !== formatAddress(target)) call.destroy(new Error('replaced'));
  }, POLL_INTERVAL_MS);
  const stopTimers = () => {
    clearTimeout(timer);
    clearInterval(watch);
  };
  return new Promise((resolve) => {
    call.once('socket', (socket) => whenConnected(socket, onConnected));
    call.once('response', (answer) => {
      stopTimers();
      exchange.relay(answer.statusCode ?? 502, answerHeaders(answer.headers, self()), answer);
      resolve('answered');
    });
    call.on('error', () => {
      stopTimers();
      if (exchange.hasResponded) resolve('answered');
      else if (!isConnected || (isRead(exchange) && !hasTimedOut)) resolve('retry');
      else {
        exchange.sendMessage(504, isRead(exchange) ? 'Connection to leader timed out.' : OUTCOME_UNKNOWN);
        resolve('answered');
      }
    });
    call.end(body.length === 0 ? undefined : body);
  });
}

function requestHeaders(exchange: Exchange, holder: Address, self: string, length: number): OutgoingHttpHeaders {
  const { headers, remoteIp } = exchange;
  const forwarded = Object.entries(headers).filter(([name]) => !HOP_HEADERS.has(name) && !ORIGIN_HEADERS.test(name));
  return {
    ...Object.fromEntries(forwarded),
    Host: formatAddress(holder),
    [MARATHON_VIA_HEADER]: [exchange.header(MARATHON_VIA_HEADER.toLowerCase()), formatViaHeader(self)]
      .filter(Boolean)
      .join(', '),
    'X-Forwarded-For': [exchange.header('x-forwarded-for'), remoteIp].filter(Boolean).join(', '),
    ...(length === 0 ? {} : { 'Content-Length': length }),
  };
}

function answerHeaders(headers: IncomingHttpHeaders, self: string): OutgoingHttpHeaders {
  const isOwn = (name: string) => HOP_HEADERS.has(name) && !name.startsWith('content-');
  return {
    ...Object.fromEntries(Object.entries(headers).filter(([name]) => !isOwn(name))),
    [MARATHON_VIA_HEADER]: formatViaHeader(self),
  };
}
