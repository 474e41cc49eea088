/**
 * Relays a client's HTTP request to another master, the services scheduler or an agent. See DESIGN.md.
 *
 * Invariants: the target authenticates and authorizes the request, and gets none of this master's credentials. An agent
 * never gets those of the client for masters. A response with the outcome `failed` means that the target has received
 * nothing; any later failure closes the client's connection. Both directions apply back-pressure.
 */
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import { HTTP_STATUS_OF_REJECTION, isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { setIoTimeout } from '../../../../base/system/io-timeout.js';
import { describeSocketError, readBody } from '../../../../client/http-request.js';
import type { Auditor } from '../../../../http/audit/auditor.js';
import { PUBLIC_ACCESS } from '../../../../http/auth/access.js';
import { AuthenticationFailure, type Authenticator } from '../../../../http/auth/authenticator.js';
import type { Exchange } from '../../../../http/exchange.js';
import type { Route } from '../../../../http/router.js';
import { acceptUpgrade, endWith, type UpgradeRoute } from '../../../../http/server.js';
import type { RequestHead } from '../../../../http/transport.js';
import { type Address, formatAddress, splitAddress } from '../../../../net/address.js';
import { startHttpRequest, whenConnected } from '../../../../net/dial.js';
import { unmapIpv4 } from '../../../../net/ip.js';
import { isEncrypted } from '../../../../net/peer.js';
import { spliceConnections } from '../../../../net/splice.js';
import type { TlsTrustConfig } from '../../../../net/trust.js';
import { writeWithBackPressure } from '../../../../net/write-out.js';
import { ANONYMOUS_CALLER, type Caller } from '../../../../security/caller.js';
import type { NodeRole } from '../../../../security/identity.js';
import type { Approver } from '../../../../security/rules/approver.js';
import {
  AGENT_AUTHORIZATION_HEADER,
  CLIENT_PORT_HEADER,
  RELAY_OUTCOME_HEADER,
  RELAY_PATH,
  RELAY_TO_HEADER,
  RELAYED_HEADER,
  type RelayOutcome,
} from '../../../../wire/relay-protocol.js';
import { DRIVER_REQUEST_LINE_PATTERN } from '../../../libprocess/framing.js';
import type { RelayHop, RelayScope } from './relay-targets.js';
import { MAX_RELAYED_CONNECTIONS, RelayUpstreams, type Upstream } from './relay-upstreams.js';

export interface ClientRelayOptions {
  readonly approver: Approver;
  readonly auditor?: Auditor | undefined;
  readonly authenticator: Authenticator | undefined;
  /** False if only a firewall may protect the agents. The relay then reaches them only for administrators. */
  readonly agentsAuthenticate: boolean;
  readonly maxConnections?: number | undefined;
  findHop(target: Address, scope: RelayScope): Promise<RelayHop | Rejection>;
  trustFor(role: NodeRole): TlsTrustConfig | undefined;
}

/** A request whose connection to the next hop is established, and of which nothing has been sent. */
interface ConnectedCall {
  readonly call: ClientRequest;
  readonly upstream: Upstream;
}

const CONNECT_TIMEOUT_MS = 5_000;
/** The limit on pipelined requests of one connection. It is twice what the SDK sends. */
const MAX_QUEUED_REQUESTS = 2_000;
const FAILED = { [RELAY_OUTCOME_HEADER]: 'failed' satisfies RelayOutcome };
/** Hop-by-hop headers (RFC 9110, 7.6.1), and the browser's origin headers, which this master has checked. */
const HOP_HEADERS = /^(?:connection|keep-alive|proxy-.*|te|trailer|upgrade|origin|referer|sec-fetch-.*)$/;
const RELAY_HEADERS = new Set([RELAY_TO_HEADER, AGENT_AUTHORIZATION_HEADER]);
const MASTER_CREDENTIAL_HEADERS = new Set(['authorization', 'cookie', 'mesoctl-key']);

export class ClientRelay {
  /** The handler authenticates the caller, because a login must reach the leader without credentials. */
  readonly route: Route = {
    methods: ['GET', 'POST', 'PUT', 'DELETE'],
    getHasSideEffects: true,
    isExact: true,
    access: PUBLIC_ACCESS,
    handle: (exchange) => this.#enqueue(exchange),
  };
  readonly #options: ClientRelayOptions;
  readonly #upstreams: RelayUpstreams;
  readonly #queues = new WeakMap<Socket, { last: Promise<unknown>; length: number }>();

  constructor(options: ClientRelayOptions) {
    this.#options = options;
    this.#upstreams = new RelayUpstreams(options.maxConnections ?? MAX_RELAYED_CONNECTIONS);
  }

  /** Returns the route of an upgrade protocol. `local` handles the requests that name no target. */
  upgradeRoute(local?: UpgradeRoute): UpgradeRoute {
    return {
      access: { realm: 'extension', permission: 'by-call' },
      take: (request, socket, head, caller) => {
        if (local !== undefined && request.url !== RELAY_PATH) return local.take(request, socket, head, caller);
        this.#relayUpgrade(request, head, caller).catch(() => socket.destroy());
        return undefined;
      },
    };
  }

  /** Relays the requests of a connection one at a time, because a scheduler's KILL must not overtake its launch. */
  #enqueue(exchange: Exchange): Promise<void> | undefined {
    const { socket } = exchange.request;
    const queue = this.#queues.get(socket) ?? { last: Promise.resolve(), length: 0 };
    this.#queues.set(socket, queue);
    if (++queue.length > MAX_QUEUED_REQUESTS) return void socket.destroy();
    const done = queue.last.then(() => (exchange.isClosed ? undefined : this.#relayRequest(exchange)));
    queue.last = done.catch(() => undefined).then(() => queue.length--);
    return done;
  }

  async #relayRequest(exchange: Exchange): Promise<void> {
    const { request } = exchange;
    const outcome = (await this.#options.authenticator?.authenticate(exchange, 'extension')) ?? ANONYMOUS_CALLER;
    const failure = outcome instanceof AuthenticationFailure ? outcome : undefined;
    if (!(outcome instanceof AuthenticationFailure)) exchange.caller = outcome;
    // The targets audit requests. This master audits only connections and denials.
    exchange.setAuditLine(() => undefined);
    const connected = await this.#connect(request, exchange.caller, failure?.rejection);
    if (isRejection(connected))
      return exchange.reject(connected, { ...FAILED, ...(connected === failure?.rejection && failure.headers) });
    const { call, upstream } = connected;
    const answered = new AbortController();
    let isReusable = false;
    const sendBody = () =>
      exchange
        .streamBody((chunk) => writeWithBackPressure(call, chunk), answered.signal)
        .then((end) => end === 'ended' && call.end());
    call.once('response', (response) => {
      answered.abort();
      const headers = responseHeaders(response, upstream.hop);
      // A leader that did not forward the request may have been replaced.
      isReusable = headers[RELAY_OUTCOME_HEADER] === 'forwarded';
      response.once('close', () => call.writableEnded || call.destroy());
      exchange.relay(response.statusCode ?? 502, headers, response);
    });
    call.on('error', () => exchange.hasResponded || request.socket.destroy());
    if (request.headers.expect === undefined) void sendBody().catch(() => call.destroy());
    else call.once('continue', () => void sendBody().catch(() => call.destroy())).flushHeaders();
    await new Promise((resolve) => call.once('close', resolve));
    if (isReusable) upstream.markIdle();
    else upstream.close();
  }

  async #relayUpgrade(request: IncomingMessage, head: Buffer, caller: Caller): Promise<void> {
    const { headers, socket } = request;
    const protocol = headers.upgrade ?? '';
    const connected = await this.#connect(request, caller);
    if (isRejection(connected)) {
      const status = HTTP_STATUS_OF_REJECTION[connected.code];
      this.#options.auditor?.record({ caller, request, remoteIp: unmapIpv4(socket.remoteAddress) }, status, undefined);
      return endWith(socket, { status, message: connected.message, headers: FAILED });
    }
    const { call, upstream } = connected;
    call.setHeader('Connection', 'Upgrade').setHeader('Upgrade', protocol);
    call.on('error', () => socket.destroy()).end();
    call.once('upgrade', (_response, server, rest) => {
      if (rest.length > 0) server.unshift(rest);
      acceptUpgrade(socket, protocol, head);
      spliceConnections(socket, server);
    });
    call.once('response', (body) => {
      const { statusCode: status = 502 } = body;
      const passed = Object.entries(responseHeaders(body, upstream.hop))
        .filter(([name]) => [RELAY_OUTCOME_HEADER, 'location', 'www-authenticate'].includes(name))
        .map(([name, value]) => [name, String(value)] as const);
      const response = { address: upstream.hop.address, body, headers: body.headers, status };
      readBody(response, { maxBytes: 64 * 1024, timeoutMs: CONNECT_TIMEOUT_MS }).then(
        (text) => endWith(socket, { status, message: text.toString(), headers: Object.fromEntries(passed) }),
        () => socket.destroy(),
      );
    });
  }

  /** Checks the target and connects to the next hop. With `unauthenticated`, the target must be a master. */
  async #connect(
    request: RequestHead,
    caller: Caller,
    unauthenticated?: Rejection,
  ): Promise<ConnectedCall | Rejection> {
    const { method, socket } = request;
    const [, name = '', path = ''] = /^([^/]+)(\/[!-~]*)$/.exec(String(request.headers[RELAY_TO_HEADER])) ?? [];
    const target = splitAddress(name);
    if (target === undefined) return reject('invalid', "Expecting the header 'Mesoctl-Relay-To: HOST:PORT/PATH'");
    // Daemons identify a driver by its source address, which would be this master's.
    if (DRIVER_REQUEST_LINE_PATTERN.test(`${method} ${path} `))
      return reject('forbidden', 'libprocess messages cannot be relayed: connect the driver directly');
    const upstream = await this.#findUpstream(request, target, caller, unauthenticated);
    if (isRejection(upstream)) return upstream;
    const { hop, pool } = upstream;
    const call = startHttpRequest(hop.address, {
      method,
      path: hop.kind === 'leader' ? RELAY_PATH : path,
      headers: requestHeaders(request, hop),
      agent: pool,
    });
    const error = await waitUntilConnected(call);
    if (error === undefined && !socket.destroyed) return { call, upstream };
    upstream.close();
    const cause = error === undefined ? 'the client has disconnected' : describeSocketError(error);
    return reject('unavailable', `cannot connect to ${formatAddress(hop.address)}: ${cause}`);
  }

  async #findUpstream(
    request: RequestHead,
    target: Address,
    caller: Caller,
    unauthenticated: Rejection | undefined,
  ): Promise<Upstream | Rejection> {
    const { agentsAuthenticate, approver, auditor, findHop, trustFor } = this.#options;
    const { headers, socket } = request;
    const scope = unauthenticated ? 'masters' : headers[RELAYED_HEADER] === undefined ? 'cluster' : 'local';
    const object = formatAddress(target);
    const key = JSON.stringify([object, scope, caller.principal, caller.level]);
    const known = this.#upstreams.reuse(socket, key);
    if (known !== undefined) return known;
    const hop = await findHop(target, scope);
    if (isRejection(hop)) return unauthenticated ?? hop;
    if (socket.destroyed) return reject('unavailable', 'the client has disconnected');
    const isProtected = hop.kind !== 'agent' || (agentsAuthenticate && caller.proof !== 'none');
    if (!isProtected && !approver.approves(caller, 'administer'))
      return reject('forbidden', 'agents that may not require authentication are relayed only for administrators');
    // The accounts of a team have one share, so that a team gains nothing from having more accounts.
    const owner = JSON.stringify(caller.roles ?? caller.principal ?? null);
    const trust = isEncrypted(socket) ? trustFor(hop.kind === 'agent' ? 'agent' : 'master') : undefined;
    const upstream = this.#upstreams.open(socket, owner, { hop, key, trust });
    const audited = { caller, request, remoteIp: unmapIpv4(socket.remoteAddress) };
    if (!isRejection(upstream) && caller.proof !== 'none')
      auditor?.record(audited, 200, { event: 'request', action: 'RELAY', object });
    return upstream;
  }
}

/** Makes the route tell plaintext clients their source port, from which they learn that they are behind a tunnel. */
export function withClientPort(route: Route): Route {
  return {
    ...route,
    handle(exchange) {
      if (!exchange.isEncrypted)
        exchange.extraHeaders = { [CLIENT_PORT_HEADER]: String(exchange.request.socket.remotePort) };
      return route.handle(exchange);
    },
  };
}

/** Resolves with undefined once the server is connected and verified, or with the error. */
function waitUntilConnected(call: ClientRequest): Promise<Error | undefined> {
  return new Promise((resolve) => {
    const settle = (error?: Error) => {
      cancelTimer();
      if (error !== undefined) call.destroy();
      resolve(error);
    };
    const cancelTimer = setIoTimeout(CONNECT_TIMEOUT_MS, () => settle(new Error('timeout')));
    call.on('error', settle).once('socket', (socket) => whenConnected(socket, settle));
  });
}

function requestHeaders({ headers, socket }: RequestHead, { address, kind }: RelayHop): OutgoingHttpHeaders {
  const isDropped = (name: string) =>
    (kind !== 'leader' && RELAY_HEADERS.has(name)) || (kind === 'agent' && MASTER_CREDENTIAL_HEADERS.has(name));
  const authorization = kind === 'agent' ? headers[AGENT_AUTHORIZATION_HEADER] : undefined;
  return {
    ...endToEndHeaders(headers, isDropped),
    ...(typeof authorization === 'string' && { authorization }),
    host: formatAddress(address),
    'x-forwarded-for': [headers['x-forwarded-for'], unmapIpv4(socket.remoteAddress)].filter(Boolean).join(', '),
    [RELAYED_HEADER]: '1',
  };
}

/** The leader's response has an outcome of its own, unless the leader is too old to relay. */
function responseHeaders({ headers }: IncomingMessage, { kind }: RelayHop): OutgoingHttpHeaders {
  return {
    ...endToEndHeaders(headers, (name) => name === 'transfer-encoding' || name === CLIENT_PORT_HEADER),
    ...(kind !== 'leader' && { [RELAY_OUTCOME_HEADER]: 'forwarded' satisfies RelayOutcome }),
  };
}

function endToEndHeaders(headers: IncomingHttpHeaders, isDropped: (name: string) => boolean): OutgoingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_HEADERS.test(name) && !isDropped(name)));
}
