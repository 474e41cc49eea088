/** HTTP requests to a registry and to the servers that it refers to. Every wait for a response or for its next bytes has a timeout. */

import type { IncomingMessage } from 'node:http';
import { readStreamUpTo } from '../../../base/system/read-bytes.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { clampTimerDelay } from '../../../base/timer-delay.js';
import { type ExternalTlsOptions, UrlConnectionPools } from '../../../net/dial.js';
import { finishRequest, MAX_REDIRECTS, sendWithRedirects, startOutboundRequest } from '../../../net/outbound.js';
import { findProxy } from '../../../net/proxy.js';
import type { ByteStream } from '../../archive/byte-reader.js';
import { decompress } from '../../archive/compression.js';
import { describeSystemError } from '../../util/system-error.js';
import { ImageFailure } from '../image-source.js';
import { readRegistryTls } from './certs-directory.js';
import { type MasterAccess, startMasterRequest } from './master-transport.js';

export interface RequestLimits {
  readonly signal: AbortSignal;
  /** Maximum time to wait for data from the server. */
  readonly stallTimeoutMs: number;
}

export interface RegistryRequest {
  readonly headers: Readonly<Record<string, string>>;
  readonly method?: 'HEAD' | undefined;
  /** If set, the request is a POST with this body. */
  readonly form?: URLSearchParams | undefined;
}

const MAX_DISCARDED_BYTES = 64 << 10;
/** Maximum response header size. Signed redirects can exceed Node's default of 16 KB. */
const MAX_HEADER_BYTES = 256 << 10;

export class RegistryTransport {
  /** This registry's connection pools. They are not shared, because connections are verified with per-registry CAs. */
  readonly #connections = new UrlConnectionPools();
  readonly #tlsByHost = new Map<string, ExternalTlsOptions>();

  constructor(
    private readonly registryName: string,
    private readonly certsDir: string | undefined,
    private readonly masters?: MasterAccess,
  ) {}

  /**
   * Sends a request and returns the response, whatever its status. Rejects with ImageFailure for a permanent failure,
   * and with another error for a retryable one.
   */
  async send(
    url: URL,
    { form, headers, method: given }: RegistryRequest,
    limits: RequestLimits,
  ): Promise<IncomingMessage> {
    const { masters } = this;
    const tls = url.protocol === 'https:' ? this.#tlsFor(url) : undefined;
    const proxy = masters === undefined ? findProxy(url, process.env) : undefined;
    const sent = {
      'user-agent': 'mesoctl',
      accept: '*/*',
      'accept-encoding': 'identity',
      ...headers,
      ...(form === undefined ? {} : { 'content-type': 'application/x-www-form-urlencoded' }),
    };
    const method = given ?? (form === undefined ? 'GET' : 'POST');
    const options = { headers: sent, maxHeaderSize: MAX_HEADER_BYTES, method, signal: limits.signal };
    const request = masters
      ? startMasterRequest(url, options, masters)
      : startOutboundRequest(url, { proxy, addresses: 'any' }, { ...options, pools: this.#connections, tls });
    const idleTimer = startIdleTimer(request, limits);
    try {
      return await finishRequest(request, form?.toString());
    } catch (error) {
      const by = proxy === undefined ? '' : ` (via proxy ${proxy.host}:${proxy.port})`;
      throw refusedTls(error as Error, url) ?? new Error(`${describeSystemError(error)}${by}`, { cause: error });
    } finally {
      clearTimeout(idleTimer);
    }
  }

  /**
   * Returns the TLS options for a host. As in Docker, the registry's certificates also apply to its token server and
   * storage.
   */
  #tlsFor({ host, port }: URL): ExternalTlsOptions {
    const tls =
      this.#tlsByHost.get(host) ??
      readRegistryTls(this.certsDir, [host, ...(port === '' ? [`${host}:443`] : []), this.registryName]);
    this.#tlsByHost.set(host, tls);
    return tls;
  }
}

/** Calls `send` for `url` and for each redirect that `mayFollow` allows. A redirect from HTTPS to HTTP throws ImageFailure. */
export async function followRedirects(
  url: URL,
  send: (url: URL) => Promise<IncomingMessage>,
  limits: RequestLimits,
  mayFollow: (url: URL) => boolean = () => true,
): Promise<IncomingMessage> {
  const response = await sendWithRedirects(url, send, async (location, from, redirect) => {
    const next = resolveUrlWithoutDowngrade(location, from);
    if (next !== undefined && !mayFollow(next)) return undefined;
    await drainResponse(redirect, limits);
    if (next !== undefined) return next;
    throw new ImageFailure(`cannot be pulled: ${from.host} redirects to an insecure or invalid URL`);
  });
  if (response !== undefined) return response;
  throw new ImageFailure(`cannot be pulled: ${url.host} redirects more than ${MAX_REDIRECTS} times`);
}

/** Resolves a URL that the server at `base` sent. Returns undefined unless it uses HTTPS or the scheme of `base`. */
export function resolveUrlWithoutDowngrade(location: string, base: URL): URL | undefined {
  const url = URL.canParse(location, base.href) ? new URL(location, base) : undefined;
  return url?.protocol === 'https:' || url?.protocol === base.protocol ? url : undefined;
}

/** Returns the system's code of an error or of its cause, or the empty string. */
export function errorCodeOf(error: unknown): string {
  return error instanceof Error ? ((error as NodeJS.ErrnoException).code ?? errorCodeOf(error.cause)) : '';
}

/** A TLS failure in which one side rejected the other's certificate. */
export class CertificateFailure extends ImageFailure {}

/** Converts a permanent TLS error to an ImageFailure. Returns undefined for other errors. */
function refusedTls(error: NodeJS.ErrnoException, { host }: URL): ImageFailure | undefined {
  const code = error.code ?? '';
  // Depending on the Node version, the reason is in the code or in the message.
  if (/wrong.version.number|packet.length.too.long|http.request/i.test(`${code} ${error.message}`))
    return new ImageFailure(
      `cannot be pulled: ${host} does not support TLS`,
      `to use plain HTTP, start the agent with --docker-mirrors '${JSON.stringify({ [host]: [`http://${host}`] })}'`,
      error,
    );
  if (/ALERT_(.*CERTIFICATE|UNKNOWN_CA)/.test(code))
    return new CertificateFailure(
      `cannot be pulled: ${host} requires a valid client certificate (${code})`,
      `put client.cert and client.key into the directory ${host} of the agent's --docker-certs-dir`,
      error,
    );
  if (!/CERT|^UNABLE_TO_/.test(code)) return undefined;
  return new CertificateFailure(
    `cannot be pulled: this host does not trust the certificate of ${host} (${code})`,
    `put its CA into ${host}/ca.crt of the agent's --docker-certs-dir, or install it with update-ca-certificates`,
    error,
  );
}

export async function* streamResponseBody(response: IncomingMessage, limits: RequestLimits): AsyncGenerator<Buffer> {
  const idleTimer = startIdleTimer(response, limits);
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      yield chunk;
      idleTimer.refresh();
    }
  } finally {
    clearTimeout(idleTimer);
    response.destroy();
  }
}

/**
 * Streams the body, decoding its Content-Encoding. Some proxies compress it even if the request specifies `identity`.
 */
export function streamDecodedResponseBody(response: IncomingMessage, limits: RequestLimits): ByteStream {
  const encoding = response.headers['content-encoding']?.toLowerCase();
  return decompress(
    streamResponseBody(response, limits),
    encoding === 'gzip' || encoding === 'zstd' ? encoding : undefined,
  );
}

/** Throws ImageFailure if there is more than `maxBytes` bytes. */
export async function readResponseBody(
  response: IncomingMessage,
  maxBytes: number,
  limits: RequestLimits,
): Promise<Buffer> {
  const body = await readStreamUpTo(streamDecodedResponseBody(response, limits), maxBytes);
  if (body === undefined) throw new ImageFailure(`cannot be pulled: the registry's response exceeds ${maxBytes} bytes`);
  return body;
}

/** Drains a response so that its connection can be reused. A large body closes the connection instead. */
export async function drainResponse(response: IncomingMessage, limits: RequestLimits): Promise<void> {
  await readResponseBody(response, MAX_DISCARDED_BYTES, limits).catch(() => undefined);
}

function startIdleTimer(stream: { destroy(error: Error): unknown }, { stallTimeoutMs }: RequestLimits): NodeJS.Timeout {
  const timeout = () =>
    Object.assign(new Error(`no data received for ${formatElapsedMs(stallTimeoutMs)}`), { code: 'ETIMEDOUT' });
  return setTimeout(() => stream.destroy(timeout()), clampTimerDelay(stallTimeoutMs));
}
