/** Opens all of mesoctl's outgoing connections. Callers handle deadlines and errors. */
import { closeSync, openSync } from 'node:fs';
import {
  Agent,
  type AgentOptions,
  type ClientRequest,
  type ClientRequestArgs,
  type OutgoingHttpHeaders,
  type RequestOptions,
  request,
} from 'node:http';
import {
  request as requestSecurely,
  Agent as SecureAgent,
  type RequestOptions as SecureRequestOptions,
} from 'node:https';
import { connect, isIP, Socket } from 'node:net';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import {
  connect as connectTls,
  createSecureContext,
  rootCertificates,
  type SecureContext,
  type SecureContextOptions,
} from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import type { Address } from './address.js';
import type { SocketEndpoint } from './socket-endpoint.js';
import { isPlaintextServerError, type TlsTrustConfig, tlsVerificationFor } from './trust.js';

/** Maximum length of a Unix socket path. */
const MAX_PATH_BYTES = 107;

/** Returns Node's built-in root CAs. A re-export would load TLS in every command. */
export function builtInCertificates(): readonly string[] {
  return rootCertificates;
}

/**
 * Starts a TCP connection, with TLS if `trust` is given. TLS writes are buffered until the server is verified; if
 * verification fails, the socket emits an error and sends nothing. Only `secureConnect` signals a verified server, not
 * `connect`.
 */
export function dial({ host, port }: Address, trust?: TlsTrustConfig): Socket {
  if (trust === undefined) return connect({ host, port, noDelay: true });
  const { options, problemWith } = tlsVerificationFor(host, trust);
  const socket = connectTls({ ...options, host, port });
  socket.setNoDelay(true);
  if (problemWith !== undefined)
    socket.prependOnceListener('secureConnect', () => {
      const problem = problemWith(socket);
      if (problem !== undefined) socket.destroy(problem);
    });
  return socket;
}

/**
 * Connects with TLS and falls back to plaintext if the server does not speak it (`plainToo`). Calls `done` once the
 * protocol is known.
 */
function dialWithPlaintextFallback(address: Address, trust: TlsTrustConfig, done: Connected): void {
  const socket = dial(address, trust);
  const onError = (error: Error) => {
    if (isPlaintextServerError(error)) done(null, dial(address));
    else (done as (error: Error) => void)(error);
  };
  socket.once('error', onError).once('secureConnect', () => {
    if (!socket.destroyed) done(null, socket.off('error', onError));
  });
}

/**
 * Calls `listener` once the server of a request's socket is connected and verified, from which point it may receive the
 * request. A socket also stops `connecting` when it fails, which happens at once if there is no route to the server.
 */
export function whenConnected(socket: Socket, listener: () => void): void {
  const check = () => socket.destroyed || listener();
  // `instanceof TLSSocket` would load `node:tls`, which slows the start of commands that do not use it.
  if (socket.connecting) socket.once('encrypted' in socket ? 'secureConnect' : 'connect', check);
  else check();
}

/** Connects to a Unix socket. */
export function dialUnixSocket(path: string): Socket {
  return connect({ path });
}

export function dialEndpoint(target: SocketEndpoint): Socket {
  return 'socket' in target ? dialUnixSocket(target.socket) : dial(target.address);
}

/** Connects to the Unix socket `name` in `directory`, even if the path exceeds the socket address limit. */
export function dialUnixSocketIn(directory: string, name: string): Socket {
  const path = join(directory, name);
  if (Buffer.byteLength(path) <= MAX_PATH_BYTES) return dialUnixSocket(path);
  let descriptor: number | undefined;
  try {
    descriptor = openSync(directory, 'r');
    return dialUnixSocket(`/proc/self/fd/${descriptor}/${name}`);
  } catch (error) {
    return new Socket().destroy(error as Error);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

export interface HttpOptions extends Omit<RequestOptions, 'host' | 'port' | 'createConnection'> {
  /** TLS trust for a new connection. It overrides that of a pool that uses TLS. */
  readonly trust?: TlsTrustConfig | undefined;
}

/** Starts an HTTP request on a dedicated connection or through the pool `agent`. */
export function startHttpRequest({ host, port }: Address, { trust, ...options }: HttpOptions): ClientRequest {
  if (options.agent instanceof ConnectionPool) options.agent.closeStaleConnections();
  const pooled: PoolConnectionOptions = { ...options, agent: options.agent ?? false, host, port, trust };
  if (trust === undefined || options.agent) return request(pooled);
  return request({
    ...options,
    host,
    port,
    createConnection: (_options, done) => connectWith(trust, { host, port }, done),
  });
}

type PoolConnectionOptions = ClientRequestArgs & Pick<HttpOptions, 'trust'>;
type Connected = (error: Error | null, socket: Duplex) => void;

/** Opens a connection for `node:http`. Either returns the socket or passes it to `done`. */
function connectWith(trust: TlsTrustConfig, address: Address, done: Connected): Socket | undefined {
  if (trust.plainToo !== true) return dial(address, trust);
  dialWithPlaintextFallback(address, trust, done);
  return undefined;
}

/** An HTTP forward proxy. */
export interface HttpProxy extends Address {
  readonly isSecure: boolean;
  /** Basic authentication credentials as `name:password`. */
  readonly credentials?: string | undefined;
}

type SecureOptions = SecureRequestOptions & { readonly secureContext?: SecureContext | undefined };

/** TLS settings for servers outside the cluster, in PEM. */
export interface ExternalTlsOptions {
  /** The trusted CAs. Undefined selects Node's own list. */
  readonly ca?: readonly string[] | undefined;
  readonly client?: { readonly cert: string; readonly key: string } | undefined;
}

export interface UrlOptions
  extends Pick<SecureRequestOptions, 'headers' | 'lookup' | 'maxHeaderSize' | 'method' | 'signal'> {
  readonly tls?: ExternalTlsOptions | undefined;
  /** Keep-alive pool for direct connections. Proxied requests do not use it. */
  readonly pools?: UrlConnectionPools | undefined;
}

/**
 * Starts a request to an `http:` or `https:` URL on a dedicated connection, through `pools`, or through
 * `proxy`.
 */
export function startUrlRequest(url: URL, { pools, tls, ...rest }: UrlOptions, proxy?: HttpProxy): ClientRequest {
  // By default, Node abandons each address but the last after 250 ms, which is too short for a distant host.
  const options = { ...rest, autoSelectFamilyAttemptTimeout: 1_500 };
  const isSecure = url.protocol === 'https:';
  const secureContext = tls === undefined ? undefined : contextOf(tls);
  const secure = { ...options, secureContext };
  if (proxy === undefined)
    return isSecure
      ? requestSecurely(url, { ...secure, agent: pools?.secure ?? false })
      : request(url, { ...options, agent: pools?.open ?? false });
  if (isSecure)
    return requestSecurely(url, {
      ...options,
      createConnection: (_options, done) => {
        dialTunnel(proxy, url, secure, done);
        return undefined;
      },
    });
  const { auth, path } = urlToHttpOptions(url);
  const headers = { host: url.host, ...(options.headers as OutgoingHttpHeaders) };
  return requestViaProxy(proxy, { ...secure, headers, auth, path: `${url.origin}${path}` });
}

const contexts = new WeakMap<ExternalTlsOptions, SecureContext>();

/** Returns a cached TLS context, because parsing the system's CA list takes longer than most requests. */
function contextOf(tls: ExternalTlsOptions): SecureContext {
  // As in Go and curl, a trusted intermediate CA is sufficient without its root.
  const known =
    contexts.get(tls) ??
    createSecureContext({ ...tls.client, ca: tls.ca?.slice(), allowPartialTrustChain: tls.ca !== undefined });
  contexts.set(tls, known);
  return known;
}

function requestViaProxy({ credentials, host, isSecure, port }: HttpProxy, options: SecureOptions): ClientRequest {
  const authorization = credentials && `Basic ${Buffer.from(credentials).toString('base64')}`;
  const known = authorization === undefined ? {} : { 'proxy-authorization': authorization };
  const headers = { ...(options.headers as OutgoingHttpHeaders), ...known };
  return (isSecure ? requestSecurely : request)({ ...options, headers, host, port, agent: false });
}

/** Opens an end-to-end TLS connection through an HTTP CONNECT tunnel. */
function dialTunnel(
  proxy: HttpProxy,
  { hostname, port }: URL,
  { secureContext, signal }: SecureOptions,
  done: (error: Error | null, socket: Duplex) => void,
): void {
  const fail = done as (error: Error) => void;
  const host = hostname.replace(/^\[|\]$/g, '');
  const target = `${hostname}:${port === '' ? 443 : port}`;
  const connectRequest = requestViaProxy(proxy, {
    secureContext,
    signal,
    method: 'CONNECT',
    path: target,
    headers: { host: target },
  });
  connectRequest.once('connect', ({ statusCode, statusMessage }, socket) => {
    if (statusCode === 200)
      return done(null, connectTls({ socket, secureContext, host, servername: isIP(host) ? '' : host }));
    socket.destroy();
    fail(new Error(`refused with ${statusCode} ${statusMessage}`));
  });
  connectRequest.on('error', fail);
  connectRequest.end();
}

/** Sends a single HTTP request over `socket`, which is closed afterwards. */
export function requestOverSocket(socket: Duplex, options: Omit<RequestOptions, 'host' | 'port'>): ClientRequest {
  return request({ ...options, createConnection: () => socket });
}

/** Starts TLS on `socket` without verifying the server's certificate. Never send secrets over it. */
export function startUnverifiedTls(socket: Duplex): Duplex {
  return connectTls({ socket, rejectUnauthorized: false });
}

/** Connects with TLS without verifying the server's certificate. Never send secrets over it. */
export function dialUnverified({ host, port }: Address): Socket {
  return connectTls({ host, port, rejectUnauthorized: false }).setNoDelay(true);
}

/**
 * Connects to a peer that is both client and server, using the keys and CAs of our own listener. With `verifies`, one
 * of those CAs must have signed the peer's certificate. Hostnames are not checked, as for client certificates.
 */
export function dialWithServerCertificate(
  { host, port }: Address,
  own: SecureContextOptions,
  verifies: boolean,
): Socket {
  const options = { ...own, host, port, rejectUnauthorized: verifies, checkServerIdentity: () => undefined };
  return connectTls(options).setNoDelay(true);
}

/** Daemons close an idle connection after 120 s, and most load balancers after 60 s. */
const MAX_IDLE_MS = 30_000;

/**
 * Whether a connection must not be reused, because the server might close it while a request is on its way. The outcome
 * of that request would be unknown. Call it just before the reuse, because no timer runs in a busy or suspended process.
 */
export function isIdleTooLong(idleSinceUnixMs: number | undefined): boolean {
  return idleSinceUnixMs !== undefined && Date.now() - idleSinceUnixMs > MAX_IDLE_MS;
}

/** Creates a pool of keep-alive HTTP connections for `startHttpRequest`. */
export function createConnectionPool(maxSockets: number, trust?: TlsTrustConfig): Agent {
  const options = { keepAlive: true, maxSockets };
  return trust === undefined ? new ConnectionPool(options) : new TrustingAgent(options, trust);
}

class ConnectionPool extends Agent {
  readonly #idleSinceMs = new WeakMap<Duplex, number>();

  override keepSocketAlive(socket: Duplex) {
    this.#idleSinceMs.set(socket, Date.now());
    return super.keepSocketAlive(socket);
  }

  closeStaleConnections(): void {
    for (const socket of Object.values(this.freeSockets).flatMap((sockets) => sockets ?? []))
      if (isIdleTooLong(this.#idleSinceMs.get(socket))) socket.destroy();
  }
}

class TrustingAgent extends ConnectionPool {
  readonly #trust: TlsTrustConfig;

  constructor(options: AgentOptions, trust: TlsTrustConfig) {
    super(options);
    this.#trust = trust;
  }

  override createConnection({ host, port, trust }: PoolConnectionOptions, done: Connected): Socket | undefined {
    return connectWith(trust ?? this.#trust, { host: host ?? '', port: Number(port) }, done);
  }
}

/** Keep-alive connection pools for `http:` and `https:` URLs. */
export class UrlConnectionPools {
  readonly open = new Agent({ keepAlive: true });
  readonly secure = new SecureAgent({ keepAlive: true });
}
