/**
 * Sends HTTP requests to the active scheduler. Follows failovers, and retries a change with the same idempotency key.
 */
import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { randomUuid } from '../../../base/system/random.js';
import { type Access, accessForRole } from '../../../client/access.js';
import {
  ConnectionFailure,
  type HttpRequest,
  type HttpResponse,
  readBody,
  sendRequest,
} from '../../../client/http-request.js';
import { type Address, formatAddress } from '../../../net/address.js';
import type { SecretInfo } from '../../../wire/gen/mesoctl-secrets.js';
import {
  CHANGE_MESSAGE_HEADER,
  encodeChangeMessage,
  IDEMPOTENCY_KEY_HEADER,
  IDEMPOTENCY_STATUS_HEADER,
  parseChangeWarnings,
} from '../headers.js';
import { isOutcomeUnknown, readServicesError } from '../services-error.js';
import { isTimeout, type RetryableRequest, withRetries } from './retries.js';

export interface SchedulerConnectionOptions extends Pick<RetryableRequest<unknown>, 'retriedCodes'> {
  readonly address: Address;
  readonly access?: Access | undefined;
  /** Reason for the changes, recorded in each app's history. */
  readonly message?: string | undefined;
  /**
   * Asks the masters for the active scheduler's address. Called after a failure, and periodically while a response is
   * overdue.
   */
  readonly lookUpAddress?: ((signal: AbortSignal) => Promise<Address | undefined>) | undefined;
  /** Retry while no scheduler can be reached. A change with an unknown outcome is retried in any case. */
  readonly waitsForTakeover?: boolean | undefined;
  /** The retry budget for a failover. The default is 25 s. */
  readonly takeoverMs?: number | undefined;
  /** Lists secrets from the masters, so that the client can check a change itself if the scheduler predates 0.3.0. */
  readonly listSecrets?: ((names: string[], signal: AbortSignal) => Promise<readonly SecretInfo[]>) | undefined;
  /** Receives the scheduler's warnings about a change or its dry run. */
  readonly onWarning?: ((warning: string) => void) | undefined;
}

export type SchedulerRequest = Pick<HttpRequest, 'path' | 'method'> & {
  /** Request body, sent as JSON. */
  readonly json?: unknown;
  /** True if the request changes nothing although it has a body. */
  readonly isReadOnly?: boolean | undefined;
  /** Converts the body of a response that is not JSON. */
  readonly decode?: ((body: Buffer, headers: HttpResponse['headers']) => unknown) | undefined;
  /** How long the scheduler may delay its response to a long poll. */
  readonly waitMs?: number | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
};

const CONNECT_MS = 3_000;
const RESPONSE_TIMEOUT_MS = 30_000;
const MAX_BYTES = 256 * 2 ** 20;
/**
 * Retry budget for a failover. An election plus a takeover takes about 10 s. The budget is below the CLI's default
 * `--timeout`.
 */
const TAKEOVER_MS = 25_000;
/** Interval for polling the masters for a new scheduler while a response is overdue. */
const TAKEOVER_POLL_MS = 2_000;
/**
 * The event stream sends a keep-alive every 5 to 6 s. After `LATE_STREAM_MS` of silence the client checks for a
 * takeover, and after `DEAD_STREAM_MS` it closes the stream.
 */
const LATE_STREAM_MS = 6_000;
const DEAD_STREAM_MS = 20_000;
const TAKEN_OVER = 'another scheduler has taken over';
/** A read carries a key only to learn whether the scheduler supports keys. A random one would load `node:crypto`. */
const READ_KEY = 'read';
const STATUS_HEADER = IDEMPOTENCY_STATUS_HEADER.toLowerCase();

export class SchedulerConnection {
  readonly #options: SchedulerConnectionOptions;
  #address: Address;
  #isLost = false;
  /** Whether the current scheduler honours idempotency keys. Undefined until it has answered. */
  #honoursKeys: boolean | undefined;
  /** Definitive errors, for which the scheduler looked up the idempotency key before responding. */
  readonly #finalErrors = new WeakSet<MesoError>();

  constructor(options: SchedulerConnectionOptions) {
    this.#options = options;
    this.#address = options.address;
  }

  get address(): string {
    return formatAddress(this.#address);
  }

  /**
   * Sends a request with retries and returns the parsed JSON response. Rejects with OUTCOME_UNKNOWN if a change may
   * have been applied.
   */
  request(request: SchedulerRequest, signal: AbortSignal): Promise<unknown> {
    const key = isChange(request) ? randomUuid() : READ_KEY;
    const keyed = { ...request, headers: { ...request.headers, [IDEMPOTENCY_KEY_HEADER]: key } };
    const honoursKeys = isChange(request) ? () => this.#probe(signal) : undefined;
    return this.#withRetries({
      send: () => this.#requestOnce(keyed, signal),
      honoursKeys,
      signal,
      waitMs: request.waitMs,
    });
  }

  /** Like `request`, but returns undefined for a 404 response. */
  requestOptional(request: SchedulerRequest, signal: AbortSignal): Promise<unknown> {
    return this.request(request, signal).catch((error) => {
      if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
    });
  }

  /** Opens the event stream, with retries. */
  openEvents(signal: AbortSignal): Promise<HttpResponse> {
    return this.#withRetries({ send: () => this.#openEventsOnce(signal), signal });
  }

  /**
   * Monitors an event stream, and destroys it if it is silent and the masters report another scheduler. Returns a
   * callback to invoke whenever data arrives.
   */
  watchStream({ address, body }: HttpResponse): () => void {
    const closed = new AbortController();
    let silentMs = 0;
    let isChecking = false;
    const check = async () => {
      silentMs += TAKEOVER_POLL_MS;
      if (silentMs <= DEAD_STREAM_MS) {
        if (silentMs <= LATE_STREAM_MS || isChecking) return;
        isChecking = true;
        const isReplaced = await this.#isReplaced(address, closed.signal);
        isChecking = false;
        if (!isReplaced) return;
      }
      this.#markLost();
      body.destroy();
    };
    const timer = setInterval(() => void check(), TAKEOVER_POLL_MS).unref();
    body.once('close', () => {
      clearInterval(timer);
      closed.abort();
    });
    return () => {
      silentMs = 0;
    };
  }

  #withRetries<T>(attempts: Pick<RetryableRequest<T>, 'honoursKeys' | 'send' | 'signal' | 'waitMs'>): Promise<T> {
    const { retriedCodes, takeoverMs = TAKEOVER_MS, waitsForTakeover } = this.#options;
    return withRetries({
      ...attempts,
      retriedCodes,
      isFinal: (error) => this.#finalErrors.has(error),
      unreachableMs: waitsForTakeover === true ? takeoverMs : 0,
      unknownMs: takeoverMs,
    });
  }

  /** Makes one attempt to open the event stream, following a standby's redirect to the active scheduler. */
  async #openEventsOnce(signal: AbortSignal): Promise<HttpResponse> {
    const request = { path: '/mesoctl/v1/events', headers: { Accept: 'text/event-stream' } };
    let response = await this.#send(request, signal);
    const target = response.status === 302 ? addressOf(response.headers.location) : undefined;
    if (target !== undefined) {
      response.body.destroy();
      response = await this.#send(request, signal, target);
    }
    if (response.status === 200) return response;
    if (response.status >= 500) this.#markLost();
    throw await readServicesError(response, 'cannot open the event stream');
  }

  /** Sends the request once. Resolves when the response headers arrive, regardless of the status. */
  async #send(request: SchedulerRequest, signal: AbortSignal, target?: Address): Promise<HttpResponse> {
    const address = target ?? (await this.#currentAddress(signal));
    const abandon = new AbortController();
    // Convert timeouts to a MesoError, so that `sendRequest` reports whether the change was already sent.
    const onAbort = () => {
      const { reason } = signal;
      const isForeignTimeout = isTimeout(reason) && !(reason instanceof MesoError) && isChange(request);
      abandon.abort(isForeignTimeout ? new MesoError('TIMEOUT', 'timed out waiting for the response') : reason);
    };
    signal.throwIfAborted();
    signal.addEventListener('abort', onAbort, { once: true });
    void this.#abandonOnTakeover(address, abandon);
    try {
      return await sendRequest({ ...this.#httpRequestOf(request), address, signal: abandon.signal });
    } catch (error) {
      const isAbandoned = error === abandon.signal.reason && !signal.aborted;
      throw this.#errorOf(isAbandoned ? new ConnectionFailure(address, TAKEN_OVER, false) : error, request);
    } finally {
      signal.removeEventListener('abort', onAbort);
      abandon.abort();
    }
  }

  async #requestOnce(request: SchedulerRequest, signal: AbortSignal): Promise<unknown> {
    const response = await this.#send(request, signal);
    this.#recordResponse(response);
    if (response.status >= 300) throw await this.#responseErrorOf(response, request);
    for (const warning of parseChangeWarnings(response.headers.warning)) this.#options.onWarning?.(warning);
    const body = await readBody(response, { maxBytes: MAX_BYTES, timeoutMs: RESPONSE_TIMEOUT_MS }).catch(
      (error: unknown) => {
        throw this.#errorOf(error, request);
      },
    );
    // A reply that was too large to store is replayed without its body.
    if (body.length === 0 && response.headers[STATUS_HEADER] === 'replayed')
      throw this.#final(
        outcomeUnknown('the change was applied, but the response was lost in a scheduler failover', request),
      );
    if (request.decode !== undefined) return request.decode(body, response.headers);
    try {
      return JSON.parse(body.toString('utf8'));
    } catch (cause) {
      throw new MesoError('PROTOCOL', `${this.address} sent a response that is not valid JSON`, { cause });
    }
  }

  /**
   * Checks whether the scheduler honours idempotency keys. This also avoids sending a change to a scheduler that is
   * already gone.
   */
  async #probe(signal: AbortSignal): Promise<boolean> {
    if (this.#honoursKeys !== undefined) return this.#honoursKeys;
    const request = { path: '/v2/leader', headers: { [IDEMPOTENCY_KEY_HEADER]: READ_KEY } };
    const response = await this.#send(request, signal);
    this.#recordResponse(response);
    if (response.status >= 500) throw await this.#responseErrorOf(response, request);
    response.body.resume();
    return STATUS_HEADER in response.headers;
  }

  #recordResponse({ headers, status }: HttpResponse): void {
    if (status >= 500) this.#markLost();
    // Detect support for idempotency keys from the header. Ignore a 404 without the header, because the response for an
    // unknown route never has it.
    else if (status !== 404 || STATUS_HEADER in headers) this.#honoursKeys = STATUS_HEADER in headers;
  }

  #markLost(): void {
    this.#isLost = true;
    this.#honoursKeys = undefined;
  }

  async #responseErrorOf(response: HttpResponse, request: SchedulerRequest): Promise<MesoError> {
    const error = await readServicesError(response, `${request.method ?? ''} ${request.path}`.trim());
    if (isChange(request) && isOutcomeUnknown(error))
      return outcomeUnknown(
        `${this.address} could not confirm the change: it may or may not have taken effect`,
        request,
        error,
      );
    return response.status < 500 && STATUS_HEADER in response.headers ? this.#final(error) : error;
  }

  #final(error: MesoError): MesoError {
    this.#finalErrors.add(error);
    return error;
  }

  #errorOf(error: unknown, request: SchedulerRequest): unknown {
    if (!(error instanceof ConnectionFailure)) return error;
    this.#markLost();
    const { maybeSeen, reason } = error;
    const address = formatAddress(error.address);
    return isChange(request) && maybeSeen
      ? outcomeUnknown(
          `lost the connection to ${address} (${reason}): the change may or may not have taken effect`,
          request,
          error,
        )
      : new MesoError('NO_LEADER', `cannot reach the built-in scheduler at ${address}: ${reason}`, { cause: error });
  }

  /**
   * Returns the scheduler's address. It is looked up again after a failure, because another process may have taken
   * over.
   */
  async #currentAddress(signal: AbortSignal): Promise<Address> {
    // The lookup may fail during a master election. This attempt then fails too, and the next one repeats the lookup.
    const found = this.#isLost ? await this.#options.lookUpAddress?.(signal).catch(() => undefined) : undefined;
    if (found === undefined) return this.#address;
    this.#isLost = false;
    this.#address = found;
    return found;
  }

  /**
   * Aborts the request once another scheduler has taken over. A partitioned scheduler may accept a connection and never
   * respond.
   */
  async #abandonOnTakeover(address: Address, abandon: AbortController): Promise<void> {
    const { signal } = abandon;
    if (this.#options.lookUpAddress === undefined) return;
    for (await pause(TAKEOVER_POLL_MS, signal); !signal.aborted; await pause(TAKEOVER_POLL_MS, signal))
      if (await this.#isReplaced(address, signal)) abandon.abort(new MesoError('TIMEOUT', TAKEN_OVER));
  }

  async #isReplaced(address: Address, signal: AbortSignal): Promise<boolean> {
    const found = await this.#options.lookUpAddress?.(signal).catch(() => undefined);
    return found !== undefined && formatAddress(found) !== formatAddress(address);
  }

  #httpRequestOf(request: SchedulerRequest): Omit<HttpRequest, 'address'> {
    const { headers, json, method, path, waitMs = 0 } = request;
    const { access, message } = this.#options;
    return {
      method,
      path,
      headers: {
        Accept: 'application/json',
        'Mesoctl-Pods': 'as-apps',
        'Mesoctl-Volumes': 'shared',
        ...(json === undefined ? {} : { 'Content-Type': 'application/json' }),
        ...(isChange(request) && message !== undefined
          ? { [CHANGE_MESSAGE_HEADER]: encodeChangeMessage(message) }
          : {}),
        ...headers,
      },
      // Pass a Buffer: with a string body, Node would apply the body's encoding to the headers too.
      body: json === undefined ? undefined : Buffer.from(JSON.stringify(json)),
      connectTimeoutMs: CONNECT_MS,
      responseTimeoutMs: RESPONSE_TIMEOUT_MS + waitMs,
      isChange: isChange(request),
      access: accessForRole('master', access),
    };
  }
}

function isChange({ isReadOnly, json, method }: SchedulerRequest): boolean {
  return isReadOnly !== true && (json !== undefined || method !== undefined);
}

function addressOf(location: string | undefined): Address | undefined {
  if (location === undefined || !URL.canParse(location)) return undefined;
  const { hostname, port, protocol } = new URL(location);
  const defaultPort = protocol === 'https:' ? 443 : 80;
  return { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? defaultPort : Number(port) };
}

function outcomeUnknown(message: string, { path }: SchedulerRequest, cause?: unknown): MesoError {
  const suggestions = [/^\/(mesoctl\/)?v[12]\/(jobs\/|runs$)/.test(path) ? 'mesoctl job list' : 'mesoctl app list'];
  return new MesoError('OUTCOME_UNKNOWN', message, { cause, suggestions });
}
