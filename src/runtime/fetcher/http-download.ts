/**
 * Downloads a URL and resumes after a lost connection if the file is unchanged. That is verified by the server's
 * validator, or by downloading again and comparing hashes. The caller enforces timeouts through `signal`.
 */
import { createHash, type Hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { backoffMs } from '../../base/backoff.js';
import { isLoopback } from '../../net/ip.js';
import { finishRequest, MAX_REDIRECTS, sendWithRedirects, startOutboundRequest } from '../../net/outbound.js';
import { findProxy } from '../../net/proxy.js';
import { describeSystemError } from '../util/system-error.js';
import { FetchFailure } from './fetch-failure.js';

const MAX_RESUMPTIONS = 10;
const INITIAL_BACKOFF_MS = 200;
const MAX_BACKOFF_MS = 5_000;
/** Statuses that indicate a transient failure. */
const TRANSIENT_STATUSES: readonly (number | undefined)[] = [502, 503, 504];
const CHANGED = 'the file changed during the download';

/** A response with one of `TRANSIENT_STATUSES`. It is retried even before the first byte. */
class TransientStatusError extends Error {}

export interface DownloadOptions {
  readonly signal: AbortSignal;
  /** Whether to refuse loopback addresses. Set for a team that may not use the host's network. */
  readonly refusesLoopback?: boolean | undefined;
  /** Called with the file size if the server reports it. */
  onSize(bytes: number): void;
}

export async function* download(url: string, options: DownloadOptions): AsyncGenerator<Buffer> {
  const file = new RemoteFile(url, options);
  for (let failures = 0; ; failures++) {
    try {
      yield* file.rest();
      return;
    } catch (error) {
      if (error instanceof FetchFailure || options.signal.aborted) throw error;
      const isTransient = file.hasStarted || error instanceof TransientStatusError;
      if (!isTransient || failures === MAX_RESUMPTIONS) throw new FetchFailure(file.describeFailure(error), error);
    }
    await delay(backoffMs(INITIAL_BACKOFF_MS, MAX_BACKOFF_MS, failures), undefined, { signal: options.signal });
  }
}

class RemoteFile {
  readonly #url: string;
  readonly #options: DownloadOptions;
  #received = 0;
  #size: number | undefined;
  /** The validator for If-Range: the strong ETag or Last-Modified. */
  #version: string | undefined;
  /** Hash of the received bytes, used if the server sends no validator. */
  #sum: Hash | undefined;

  constructor(url: string, options: DownloadOptions) {
    this.#url = url;
    this.#options = options;
  }

  get hasStarted(): boolean {
    return this.#received > 0;
  }

  describeFailure(error: unknown): string {
    if (this.#received === 0) return describeSystemError(error);
    return `${describeSystemError(error)} after ${this.#received} of ${this.#size ?? 'unknown'} bytes`;
  }

  /** Requests and streams the remaining bytes. */
  async *rest(): AsyncGenerator<Buffer> {
    const response = await this.#open();
    try {
      if (this.#isComplete(response)) return;
      for await (const fresh of withoutKnown(response, this.#begin(response), this.#sum)) {
        this.#received += fresh.length;
        this.#sum?.update(fresh);
        yield fresh;
      }
    } finally {
      response.destroy();
    }
  }

  /** Whether the response shows that all bytes had arrived before the connection was lost. */
  #isComplete({ headers, statusCode }: IncomingMessage): boolean {
    return this.hasStarted && statusCode === 416 && headers['content-range'] === `bytes */${this.#received}`;
  }

  async #open(): Promise<IncomingMessage> {
    const response = await sendWithRedirects(new URL(this.#url), (url) => this.#request(url), acceptRedirect);
    if (response === undefined) throw new FetchFailure(`more than ${MAX_REDIRECTS} redirects`);
    return response;
  }

  #request(url: URL): Promise<IncomingMessage> {
    const { refusesLoopback, signal } = this.#options;
    const headers = {
      accept: '*/*',
      'accept-encoding': 'identity',
      'user-agent': 'mesoctl',
      ...(this.#version === undefined ? {} : { range: `bytes=${this.#received}-`, 'if-range': this.#version }),
    };
    const proxy = findProxy(url, process.env);
    const addresses = refusesLoopback === true ? refuseLoopback : 'any';
    return finishRequest(startOutboundRequest(url, { addresses, proxy }, { headers, signal })).catch((error) => {
      if (proxy === undefined) throw error;
      throw new Error(`${describeSystemError(error)} (via proxy ${proxy.host}:${proxy.port})`);
    });
  }

  /** Validates a response and returns how many leading bytes to skip, since a server may resend the whole file. */
  #begin(response: IncomingMessage): number {
    const { headers, statusCode, statusMessage } = response;
    const version = headers.etag?.startsWith('W/') === false ? headers.etag : headers['last-modified'];
    if (statusCode === 206 && this.#received > 0) {
      if (headers['content-range']?.startsWith(`bytes ${this.#received}-`) === true) return 0;
      throw new FetchFailure('the server returned a different byte range than requested');
    }
    const statusError =
      statusCode === 200 ? undefined : `the server returned ${statusCode} ${statusMessage ?? ''}`.trim();
    if (TRANSIENT_STATUSES.includes(statusCode)) throw new TransientStatusError(statusError);
    if (statusError !== undefined) throw new FetchFailure(statusError);
    if (this.hasStarted && version !== this.#version) throw new FetchFailure(CHANGED);
    this.#version = version;
    if (version === undefined) this.#sum ??= createHash('sha256');
    const length = Number(headers['content-length'] ?? Number.NaN);
    if (Number.isSafeInteger(length)) {
      this.#size = length;
      this.#options.onSize(length);
    }
    return this.#received;
  }
}

/** Checks the connected address instead of the URL, which catches every hostname and IP notation for loopback. */
function refuseLoopback(address: string): FetchFailure | undefined {
  if (!isLoopback(address)) return undefined;
  return new FetchFailure(`the agent's loopback addresses need "host" in the team's "networks"`);
}

/** Skips the first `known` bytes and verifies them against `sum`, if given. */
async function* withoutKnown(
  source: AsyncIterable<Buffer>,
  known: number,
  sum: Hash | undefined,
): AsyncGenerator<Buffer> {
  const again = createHash('sha256');
  let missing = known;
  for await (const chunk of source) {
    const old = chunk.subarray(0, missing);
    missing -= old.length;
    if (sum !== undefined) again.update(old);
    const isDue = sum !== undefined && missing === 0 && old.length > 0;
    if (isDue && !sum.copy().digest().equals(again.digest())) throw new FetchFailure(CHANGED);
    if (old.length < chunk.length) yield chunk.subarray(old.length);
  }
  if (missing > 0) throw new FetchFailure(CHANGED);
}

/** Discards a redirect and returns its target. Only http and https are allowed. */
function acceptRedirect(location: string, from: URL, response: IncomingMessage): URL {
  response.destroy();
  const url = URL.canParse(location, from.href) ? new URL(location, from) : undefined;
  if (url?.protocol === 'http:' || url?.protocol === 'https:')
    return url.origin === from.origin ? withCredentials(from, url) : url;
  throw new FetchFailure(
    `the server redirected to ${JSON.stringify(location.slice(0, 100))}, which is not an HTTP or HTTPS URL`,
  );
}

/** Copies the URL's credentials to the target of a same-origin redirect. */
function withCredentials({ password, username }: URL, next: URL): URL {
  return next.username === '' ? Object.assign(next, { username, password }) : next;
}
