/**
 * The HTTP server of daemons and services. It wraps node:http with per-request checks (Host, target, origin, route,
 * method) and timeouts that stop one client from blocking others. It contains no Mesos API logic.
 *
 * Invariants: every request gets exactly one response or loses its connection. A handler exception causes a 500 and a
 * log line, never a crash. `close` leaves no socket or timer behind. Node's `requestTimeout` is off because it would
 * abort streaming requests; buffered bodies have their own timeout (http-limits.ts).
 */
import type { Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { getErrorMessage, MesoError } from '../base/error.js';
import { HTTP_STATUS_OF_REJECTION, isRejection, type Rejection, reject } from '../base/rejection.js';
import type { Logger } from '../base/system/logger.js';
import { maxConnections } from '../base/system/open-files.js';
import { type Endpoint, hostAndPort } from '../net/address.js';
import { unmapIpv4 } from '../net/ip.js';
import { createHttpServer, IncomingMessage, listen, STATUS_CODES, serveHttpOnSocket } from '../net/listen.js';
import type { TlsListenerConfig } from '../net/secure-port.js';
import { ANONYMOUS_CALLER, type Caller } from '../security/caller.js';
import { ALLOW_ALL_APPROVER, type Approver } from '../security/rules/approver.js';
import { type Auditor, auditLineOfRequest } from './audit/auditor.js';
import type { Realm, RouteAccess } from './auth/access.js';
import {
  AuthenticationFailure,
  type AuthenticationOutcome,
  type Authenticator,
  type RequestCredentials,
} from './auth/authenticator.js';
import { CROSS_SITE_MESSAGE, type CsrfRequestTraits, isForbiddenCrossSite } from './auth/csrf-guard.js';
import type { HostGuard } from './auth/host-guard.js';
import { authorizeRoute } from './auth/route-authorization.js';
import { BodyMemoryBudget } from './body.js';
import { Exchange, type ExchangeOptions, type ResponseHeadersAndErrorFormat, TEXT_PLAIN } from './exchange.js';
import { HttpFastPath } from './fast-path/fast-path.js';
import type { FastPathRule } from './fast-path/simple-head.js';
import { DEFAULT_HTTP_LIMITS, type HttpLimits, LISTEN_BACKLOG } from './http-limits.js';
import { IdleConnections } from './idle-connections.js';
import { CallDecoder } from './large/call-decoder.js';
import { findListeningProcess } from './listener-owner.js';
import { NodeHttpConnectionTracker } from './node-connections.js';
import { followsConnectionClose, NodeHttpTransport } from './node-transport.js';
import { type ProtocolSniffer, type SniffOptions, sniffConnection } from './protocol-sniffer.js';
import { parseMesosQuery, parseTarget } from './request-target.js';
import type { Route, Router } from './router.js';
import type { HttpTransport } from './transport.js';

/**
 * Takes over the socket of an `UpgradeRoute` request, or returns a rejection. `head` holds bytes received after the request.
 */
export type UpgradeHandler = (
  request: IncomingMessage,
  socket: Socket,
  head: Buffer,
  caller: Caller,
) => UpgradeRejection | undefined;

/** An upgrade protocol's handler. As with routes, the request is authenticated first. */
export interface UpgradeRoute {
  readonly access: RouteAccess;
  readonly take: UpgradeHandler;
  /** While this returns a promise, requests wait for it. The promise must resolve within a deadline. */
  readonly waitUntilReady?: (() => Promise<void> | undefined) | undefined;
}

/** The response to a rejected `UpgradeRoute` request. The connection closes after it. */
export interface UpgradeRejection {
  readonly status: number;
  readonly message: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

export interface HttpServerOptions {
  readonly router: Router;
  readonly hostGuard: HostGuard;
  readonly logger: Logger;
  readonly limits?: Partial<HttpLimits> | undefined;
  /** TLS settings. Undefined means plain HTTP. */
  readonly secure?: TlsListenerConfig | undefined;
  /** Upgrade handlers, keyed by lowercase protocol name, such as `mesoctl-link/1`. */
  readonly upgrades?: ReadonlyMap<string, UpgradeRoute> | undefined;
  /** Another protocol handler that may claim connections by their request line. */
  readonly sniffer?: ProtocolSniffer | undefined;
  /** Selects requests for the fast path. If undefined, `node:http` parses all requests. */
  readonly fastPath?: FastPathRule | undefined;
  /** If undefined, every request is anonymous. */
  readonly authenticator?: Authenticator | undefined;
  /** If undefined, every action is allowed. */
  readonly approver?: Approver | undefined;
  /** Writes the audit log. Undefined if auditing is disabled. */
  readonly auditor?: Auditor | undefined;
  /** Defaults to the Mesos response format. */
  readonly responseStyle?: ResponseHeadersAndErrorFormat | undefined;
}

/** The realms of the calls that subscribed schedulers and executors make. */
const CALL_REALMS: ReadonlySet<Realm> = new Set<Realm>(['scheduler', 'executor']);

export class HttpServer {
  readonly #options: HttpServerOptions;
  readonly #limits: HttpLimits;
  readonly #bodies: BodyMemoryBudget;
  readonly #exchangeOptions: ExchangeOptions;
  readonly #fastPath: HttpFastPath | undefined;
  readonly #server: Server;
  readonly #sniffOptions: SniffOptions;
  readonly #idle: IdleConnections;
  readonly #nodeConnections = new NodeHttpConnectionTracker();
  readonly #sockets = new Set<Socket>();
  /** Per connection, the last request that is being authenticated or is queued behind one. */
  readonly #identifying = new WeakMap<Socket, Promise<void>>();
  #acceptedCount = 0;
  #hasWarnedOfLimit = false;

  constructor(options: HttpServerOptions) {
    this.#options = options;
    this.#limits = { ...DEFAULT_HTTP_LIMITS, ...options.limits };
    this.#bodies = new BodyMemoryBudget(this.#limits.maxBodyBytesInFlight);
    const { approver = ALLOW_ALL_APPROVER, auditor, sniffer, responseStyle, fastPath, logger, secure } = options;
    const idle = new IdleConnections(this.#limits);
    const tryExempt = (socket: Socket) => idle.tryExempt(socket);
    this.#idle = idle;
    this.#exchangeOptions = {
      limits: this.#limits,
      calls: new CallDecoder(logger),
      idle,
      approver,
      auditor,
      responseStyle,
    };
    this.#fastPath =
      fastPath &&
      new HttpFastPath({
        rule: fastPath,
        limits: this.#limits,
        onRequest: (transport) => this.#onRequest(transport),
        onTooSlow: endAsTooSlow,
        tryExempt,
        serve: (socket) => serveHttpOnSocket(this.#server, socket),
      });
    const sniffers = [this.#fastPath, sniffer].filter((one) => one !== undefined);
    this.#sniffOptions = { sniffers, timeoutMs: this.#limits.headersTimeoutMs, onTooSlow: endAsTooSlow, tryExempt };
    this.#server = createHttpServer(
      {
        IncomingMessage: IncomingRequest,
        connectionsCheckingInterval: this.#limits.connectionCheckIntervalMs,
        headersTimeout: this.#limits.headersTimeoutMs,
        keepAliveTimeout: this.#limits.keepAliveTimeoutMs,
        maxHeaderSize: this.#limits.maxHeaderBytes,
        requestTimeout: 0,
      },
      (request, response) => this.#onNodeRequest(request, response, false),
      secure,
      (socket, serve) => {
        // With TLS, this socket differs from the one in the `connection` event.
        idle.noteConnection(socket);
        sniffConnection(socket, serve, this.#sniffOptions);
      },
      this.#sniffOptions,
    );
    // With this listener, Node no longer closes a connection on a timeout. Responses have timeout listeners of their own.
    this.#server.on('timeout', (socket: Socket) => {
      if (this.#nodeConnections.isIdle(socket) && !tryExempt(socket)) socket.destroy();
    });
    this.#server.on('checkContinue', (request, response) => this.#onNodeRequest(request, response, true));
    this.#server.on('upgrade', (request, socket, head) => this.#onUpgrade(request, socket, head));
    this.#server.on('clientError', (error, socket) => this.#onClientError(error, socket));
    const limit = this.#limits.maxConnections ?? maxConnections();
    if (limit !== undefined) this.#server.maxConnections = limit;
    this.#server.on('drop', () => this.#onTooMany());
    const sockets = this.#sockets;
    // All sockets share one listener, because `once` allocates three objects per socket.
    function untrack(this: Socket): void {
      sockets.delete(this);
    }
    this.#server.on('connection', (socket) => {
      this.#acceptedCount += 1;
      idle.noteConnection(socket);
      sockets.add(socket.on('close', untrack));
      options.authenticator?.onConnection?.(socket);
    });
  }

  /** Number of open connections, including upgraded ones. */
  get connectionCount(): number {
    return this.#sockets.size;
  }

  /** Number of fast-path connections. */
  get fastPathCount(): number {
    return this.#fastPath?.size ?? 0;
  }

  /** Total number of accepted connections. */
  get acceptedCount(): number {
    return this.#acceptedCount;
  }

  /** Total size of the request bodies currently being read. */
  get bodyBytesInFlight(): number {
    return this.#bodies.heldBytes;
  }

  /**
   * Starts listening and resolves to the bound address. Rejects with PORT_IN_USE (naming the owning process, if known)
   * or BAD_INPUT.
   */
  async listen(at: Endpoint): Promise<Endpoint> {
    return await listen(this.#server, { ...at, backlog: LISTEN_BACKLOG }, (error) =>
      this.#options.logger.error({ error }, 'failed to accept a connection'),
    ).catch((error) => {
      throw listenError(error, at);
    });
  }

  /** Serves HTTP requests on an upgraded socket, such as a tunnel. */
  serve(socket: Socket): void {
    sniffConnection(socket, () => serveHttpOnSocket(this.#server, socket), { ...this.#sniffOptions, sniffers: [] });
  }

  /** Stops accepting connections and closes idle ones. Active ones get `graceMs` to finish. */
  async close(graceMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#closeIdle(() => false);
    this.#idle.close();
    const timer = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, graceMs);
    await closed;
    clearTimeout(timer);
    // `server.close` does not wait for upgraded sockets.
    await Promise.all(
      Array.from(this.#sockets, (socket) => new Promise<void>((gone) => socket.once('close', () => gone()).destroy())),
    );
    this.#exchangeOptions.calls.close();
  }

  #closeIdle(isExempt: (socket: Socket) => boolean): void {
    for (const socket of this.#nodeConnections.idle()) if (!isExempt(socket)) socket.destroy();
    this.#fastPath?.closeIdle(isExempt);
  }

  /** Handles a connection dropped at the limit by closing idle connections, so that the next one can be accepted. */
  #onTooMany(): void {
    this.#closeIdle(this.#sniffOptions.tryExempt);
    if (this.#hasWarnedOfLimit) return;
    this.#hasWarnedOfLimit = true;
    this.#options.logger.warn(
      {
        connections: this.#sockets.size,
        remedy: 'raise the hard limit on open files: LimitNOFILE= in the systemd unit, or ulimit -Hn',
      },
      'connection limit reached; dropping new connections',
    );
  }

  #onNodeRequest(request: IncomingMessage, response: ServerResponse, expectsContinue: boolean): void {
    if (followsConnectionClose(request)) {
      request.resume();
      return;
    }
    this.#nodeConnections.addRequest(request.socket, response);
    this.#onRequest(
      new NodeHttpTransport(request, response, { limits: this.#limits, bodies: this.#bodies, expectsContinue }),
    );
  }

  #onRequest(transport: HttpTransport): void {
    const { request } = transport;
    request.url = this.#options.router.normalizeTarget(request.url ?? '/');
    const { headers, method, socket, url } = request;
    const userAgent = headers['user-agent'];
    this.#options.logger.debug({ method, url, from: socket.remoteAddress, userAgent }, 'request');
    const target = parseTarget(url ?? '/', this.#options.responseStyle === undefined ? parseMesosQuery : undefined);
    const exchange = new Exchange(
      transport,
      isRejection(target) ? { path: '/', query: new URLSearchParams() } : target,
      this.#exchangeOptions,
    );
    if (!this.#options.hostGuard.allows(request.headers.host)) {
      exchange.reject(foreignHost(request.headers.host));
      return;
    }
    if (isRejection(target)) exchange.reject(target);
    else this.#dispatch(exchange);
  }

  #dispatch(exchange: Exchange): void {
    const found = this.#options.router.find(exchange.path);
    if (isForbiddenCrossSite(exchange.headers, effectsOf(exchange, found?.route))) {
      exchange.reject(reject('forbidden', CROSS_SITE_MESSAGE));
      return;
    }
    if (found === undefined) {
      exchange.rejectPath(`No endpoint at ${printable(exchange.path)}`);
      return;
    }
    this.#identify(exchange, found.route.access.realm, (outcome) => {
      if (outcome instanceof AuthenticationFailure) exchange.reject(outcome.rejection, outcome.headers);
      else this.#handle(exchange, found.route, outcome);
    });
  }

  /**
   * Authenticates a request, synchronously if possible. Pipelined requests of a connection continue in order, however
   * long each takes.
   */
  #identify(credentials: RequestCredentials, realm: Realm, proceed: (outcome: AuthenticationOutcome) => void): void {
    const { authenticator } = this.#options;
    const { socket } = credentials.request;
    const outcome =
      realm === 'open' ? ANONYMOUS_CALLER : (authenticator?.authenticate(credentials, realm) ?? ANONYMOUS_CALLER);
    const before = this.#identifying.get(socket);
    if (before === undefined && !(outcome instanceof Promise)) {
      proceed(outcome);
      return;
    }
    const pending = Promise.all([outcome, before]).then(([found]) => {
      if (this.#identifying.get(socket) === pending) this.#identifying.delete(socket);
      proceed(found);
    });
    this.#identifying.set(socket, pending);
  }

  #handle(exchange: Exchange, route: Route, caller: Caller): void {
    exchange.caller = caller;
    if (CALL_REALMS.has(route.access.realm)) this.#idle.noteCall(exchange.request.socket);
    const method = exchange.method === 'HEAD' ? 'GET' : exchange.method;
    if ((route.methodCheck ?? 'first') === 'first' && !(route.methods as readonly string[]).includes(method)) {
      exchange.rejectMethod(route.methods);
      return;
    }
    const { permission } = route.access;
    exchange.setAuditLine(() =>
      auditLineOfRequest(exchange, permission, method === 'GET' && route.getHasSideEffects !== true),
    );
    const rejection = exchange.checkRouteAccess(permission, exchange.path);
    if (rejection !== undefined) {
      exchange.reject(rejection);
      return;
    }
    try {
      route.handle(exchange)?.catch((error: unknown) => this.#onHandlerError(exchange, error));
    } catch (error) {
      this.#onHandlerError(exchange, error);
    }
  }

  #onHandlerError(exchange: Exchange, error: unknown): void {
    const { method, path } = exchange;
    const stack = error instanceof Error ? error.stack : undefined;
    this.#options.logger.error({ method, path, error: getErrorMessage(error), stack }, 'a request handler failed');
    if (exchange.hasResponded) exchange.request.socket.destroy();
    else exchange.sendMessage(500, 'Internal error; see the server log for details');
  }

  #onUpgrade(request: IncomingMessage, duplex: Duplex, head: Buffer): void {
    // This is the accepted net.Socket. Since Node 26, a request with a pending body gets a plain stream, which is
    // enough to reject it.
    const socket = duplex as Socket;
    // A closure would retain the request for the lifetime of each of thousands of connections.
    socket.on('error', destroySocket);
    this.#nodeConnections.remove(socket);
    const upgrade = this.#options.upgrades?.get((request.headers.upgrade ?? '').toLowerCase());
    if (!this.#options.hostGuard.allows(request.headers.host))
      endWith(socket, { status: 403, message: foreignHost(request.headers.host).message });
    else if (isForbiddenCrossSite(request.headers, { hasSideEffects: true, asScript: false }))
      endWith(socket, { status: 403, message: CROSS_SITE_MESSAGE });
    else if (upgrade === undefined) endWith(socket, { status: 400, message: 'Unsupported upgrade protocol' });
    else if (hasBody(request)) endWith(socket, { status: 400, message: 'An upgrade request must not have a body' });
    else {
      const take = () => this.#takeUpgrade(upgrade, request, socket, head);
      const ready = upgrade.waitUntilReady?.();
      if (ready === undefined) take();
      else void ready.then(() => socket.destroyed || take());
    }
  }

  #takeUpgrade(upgrade: UpgradeRoute, request: IncomingMessage, socket: Socket, head: Buffer): void {
    this.#identify(credentialsOf(request), upgrade.access.realm, (outcome) => {
      const isKnown = !(outcome instanceof AuthenticationFailure);
      const rejection = isKnown
        ? (this.#authorizeUpgrade(upgrade, request, outcome) ?? upgrade.take(request, socket, head, outcome))
        : upgradeRejectionOf(outcome);
      if (rejection === undefined) return;
      const audited = {
        caller: isKnown ? outcome : ANONYMOUS_CALLER,
        remoteIp: unmapIpv4(socket.remoteAddress),
        request,
      };
      this.#options.auditor?.record(audited, rejection.status, undefined);
      endWith(socket, rejection);
    });
  }

  #authorizeUpgrade(
    { access }: UpgradeRoute,
    { url = '' }: IncomingMessage,
    caller: Caller,
  ): UpgradeRejection | undefined {
    const { approver } = this.#exchangeOptions;
    const rejection = authorizeRoute(access.permission, { caller, approver, operation: url.replace(/\?.*/, '') });
    return rejection && { status: HTTP_STATUS_OF_REJECTION[rejection.code], message: rejection.message };
  }

  // Handles errors of Node's parser: invalid syntax, oversized headers and header timeouts.
  #onClientError(error: NodeJS.ErrnoException, duplex: Duplex): void {
    const socket = duplex as Socket;
    if (error.code === 'ECONNRESET' || !socket.writable) {
      socket.destroy();
      return;
    }
    if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT') endAsTooSlow(socket);
    else if (error.code === 'HPE_HEADER_OVERFLOW')
      endWith(socket, { status: 431, message: `The headers are larger than ${this.#limits.maxHeaderBytes} bytes` });
    else endWith(socket, { status: 400, message: 'Malformed HTTP request' });
  }
}

function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}

function credentialsOf(request: IncomingMessage): RequestCredentials {
  const target = parseTarget(request.url ?? '/');
  return {
    request,
    query: isRejection(target) ? new URLSearchParams() : target.query,
    remoteIp: unmapIpv4(request.socket.remoteAddress),
  };
}

function upgradeRejectionOf({ rejection, headers }: AuthenticationFailure): UpgradeRejection {
  return { status: HTTP_STATUS_OF_REJECTION[rejection.code], message: rejection.message, headers };
}

function effectsOf(exchange: Exchange, route: Route | undefined): CsrfRequestTraits {
  const isRead = exchange.method === 'GET' || exchange.method === 'HEAD';
  return { hasSideEffects: !isRead || route?.getHasSideEffects === true, asScript: exchange.query.has('jsonp') };
}

function foreignHost(header: string | undefined): Rejection {
  return reject(
    'forbidden',
    `The Host header '${printable(header ?? '')}' does not match this server: use its IP address, or set --hostname or --allowed-hosts`,
  );
}

function printable(text: string): string {
  const clean = text.replace(/[^\x20-\x7e]/g, '?');
  return clean.length > 200 ? `${clean.slice(0, 200)}...` : clean;
}

/** Completes an upgrade. `head` becomes the first input of the new protocol. */
export function acceptUpgrade(socket: Socket, protocol: string, head: Buffer): void {
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nUpgrade: ${protocol}\r\nConnection: Upgrade\r\n\r\n`);
  if (head.length > 0) socket.unshift(head);
}

/** Writes an error response to a socket that `node:http` does not manage, and closes it. */
export function endWith(socket: Socket, rejection: UpgradeRejection): void {
  const body = rejection.message;
  const head = [
    `HTTP/1.1 ${rejection.status} ${STATUS_CODES[rejection.status] ?? 'Error'}`,
    'Connection: close',
    `Content-Type: ${TEXT_PLAIN}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    ...Object.entries(rejection.headers ?? {}).map(([name, value]) => `${name}: ${value}`),
  ];
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`, () => socket.destroy());
}

function endAsTooSlow(socket: Socket): void {
  endWith(socket, { status: 408, message: 'Timed out reading the request' });
}

function listenError(error: NodeJS.ErrnoException, at: Endpoint): MesoError {
  const where = hostAndPort(at.ip, at.port);
  if (error.code === 'EADDRINUSE') {
    const owner = findListeningProcess(at.port);
    return new MesoError('PORT_IN_USE', `${where} is in use${owner === undefined ? '' : ` by ${owner.text}`}`, {
      cause: error,
      details: { ip: at.ip, port: at.port, pid: owner?.pid },
      suggestions: ['choose another port with --port, or --port 0 for any free one'],
    });
  }
  if (error.code === 'EADDRNOTAVAIL')
    return new MesoError('BAD_INPUT', `${at.ip} is not an address of this machine`, { cause: error });
  if (error.code === 'EACCES')
    return new MesoError(
      'NOT_ALLOWED',
      `cannot listen on ${where}: permission denied (ports below 1024 are privileged)`,
      {
        cause: error,
      },
    );
  return new MesoError('INTERNAL', `cannot listen on ${where}: ${getErrorMessage(error)}`, { cause: error });
}

function destroySocket(this: Socket): void {
  this.destroy();
}

/**
 * A request that ignores an offer to switch to HTTP/2. Java's HttpClient and `curl --http2` send `Upgrade: h2c` with
 * ordinary requests, and Mesos serves them over HTTP/1.1. By default, Node gives every request with that header to the `upgrade`
 * listener, without its body, and decides that by this property alone.
 */
class IncomingRequest extends IncomingMessage {
  /** Declared without an initializer, because the base constructor sets it. */
  declare private offersUpgrade: boolean | null;

  get upgrade(): boolean {
    return this.offersUpgrade === true && this.headers.upgrade?.toLowerCase() !== 'h2c';
  }

  set upgrade(value: boolean | null) {
    this.offersUpgrade = value;
  }
}
