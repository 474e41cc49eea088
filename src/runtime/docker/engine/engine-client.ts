/**
 * The HTTP client for the Docker Engine API. Each call has its own connection, because many last as long as a
 * container.
 */

import { posix } from 'node:path';
import type { Duplex } from 'node:stream';
import { MesoError } from '../../../base/error.js';
import type { SocketEndpoint } from '../../../net/socket-endpoint.js';
import { listLinuxPlatforms, type Platform } from '../../../wire/image-platform.js';
import { TarReader } from '../../archive/tar-reader.js';
import { chooseApiVersion, type SupportedApiVersions } from './api-version.js';
import { isWrongApiVersion } from './docker-messages.js';
import { DockerRequest, type DockerRequestOptions } from './docker-request.js';
import type {
  DockerEngine,
  EngineContainer,
  EngineContainerConfig,
  EngineExecConfig,
  EngineImage,
  EngineInfo,
  EngineLogEntry,
  EnginePullRequest,
  EngineRegistryCredentials,
  EngineRegistryImage,
  EngineResources,
  EngineVersion,
} from './engine.js';
import { readFramedLog, readTerminalLog } from './log-entries.js';
import { formatUnixSecondsWithNanos } from './log-time.js';
import { PullProgressParser } from './pull-progress.js';

/** Idle timeouts of Docker requests. */
export interface DockerTimeouts {
  /** Timeout of an ordinary request. A busy daemon is slow to start or remove a container. */
  readonly responseMs: number;
  /** Timeout between progress messages of a pull. Docker retries a registry several times. */
  readonly pullMs: number;
}

const DEFAULT_TIMEOUTS: DockerTimeouts = { responseMs: 120_000, pullMs: 300_000 };
const MAX_RESPONSE_BYTES = 16 << 20;
const MAX_MESSAGE_CHARS = 2000;
const MAX_SYMLINKS = 8;
const [TAR_FILE, TAR_SYMLINK] = ['0', '2'];
const ERROR_PREFIX = 'Docker daemon error: ';
const UPGRADE = { connection: 'Upgrade', upgrade: 'tcp' };
const [SWITCHING, UNCHANGED, NOT_FOUND, CONFLICT] = [101, 304, 404, 409];

interface DockerResponse {
  readonly status: number;
  /** The parsed body. Undefined if it is empty or the status is not a success. */
  readonly body: unknown;
}

export class DockerEngineClient implements DockerEngine {
  readonly #endpoint: SocketEndpoint;
  readonly #timeouts: DockerTimeouts;
  /** Negotiated before the first request, and again if the daemon is replaced. */
  #apiVersion: Promise<string> | undefined;

  constructor(endpoint: SocketEndpoint, timeout: DockerTimeouts = DEFAULT_TIMEOUTS) {
    this.#endpoint = endpoint;
    this.#timeouts = timeout;
  }

  async version(): Promise<EngineVersion> {
    return (await this.#request({ method: 'GET', path: '/version' })).body as EngineVersion;
  }

  async info(): Promise<EngineInfo> {
    return (await this.#request({ method: 'GET', path: '/info' })).body as EngineInfo;
  }

  async findImage(image: string, signal?: AbortSignal): Promise<EngineImage | undefined> {
    const path = `/images/${encodeURIComponent(image)}/json`;
    return (await this.#request({ method: 'GET', path, signal }, NOT_FOUND)).body as EngineImage | undefined;
  }

  async resolveDigest({ credentials, image }: EnginePullRequest, signal: AbortSignal): Promise<EngineRegistryImage> {
    const path = `/distribution/${encodeURIComponent(withTag(image))}/json`;
    const { body } = await this.#request({ method: 'GET', path, headers: authHeaders(credentials), signal });
    const { Descriptor, Platforms } = body as { Descriptor: { digest: string }; Platforms?: Platform[] | null };
    return { digest: Descriptor.digest, platforms: listLinuxPlatforms(Platforms ?? []) };
  }

  async pull({ credentials, image, onProgress }: EnginePullRequest, signal: AbortSignal): Promise<void> {
    const options: DockerRequestOptions = {
      method: 'POST',
      path: '/images/create',
      query: { fromImage: withTag(image) },
      headers: authHeaders(credentials),
      signal,
    };
    const call = await this.#begin(options, this.#timeouts.pullMs).catch((error: unknown) => {
      throw withImageName(error, image);
    });
    const progress = new PullProgressParser(image);
    for await (const chunk of call.read()) {
      progress.push(chunk);
      onProgress?.(progress.sum);
    }
    progress.end();
  }

  async create(
    name: string,
    config: EngineContainerConfig,
  ): Promise<{ readonly Id: string; readonly Warnings: readonly string[] }> {
    const { body } = await this.#request({ method: 'POST', path: '/containers/create', query: { name }, body: config });
    const { Id, Warnings } = body as { readonly Id: string; readonly Warnings: readonly string[] | null };
    return { Id, Warnings: Warnings ?? [] };
  }

  async start(container: string): Promise<void> {
    await this.#request({ method: 'POST', path: pathOf(container, '/start') }, UNCHANGED);
  }

  async findContainer(container: string, signal?: AbortSignal): Promise<EngineContainer | undefined> {
    const { body } = await this.#request({ method: 'GET', path: pathOf(container, '/json'), signal }, NOT_FOUND);
    return body as EngineContainer | undefined;
  }

  async readFile(container: string, path: string, linksLeft = MAX_SYMLINKS): Promise<string> {
    const options: DockerRequestOptions = { method: 'GET', path: pathOf(container, '/archive'), query: { path } };
    const call = await this.#begin(options, this.#timeouts.responseMs, NOT_FOUND);
    try {
      const archive = new TarReader(call.read());
      const entry = call.status === NOT_FOUND ? undefined : await archive.next();
      if (entry?.type === TAR_SYMLINK && linksLeft > 0)
        return await this.readFile(container, posix.resolve(posix.dirname(path), entry.linkPath), linksLeft - 1);
      if (entry?.type !== TAR_FILE) return '';
      if (entry.size > MAX_RESPONSE_BYTES)
        throw new MesoError('PROTOCOL', `cannot read ${path} of a container: it exceeds ${MAX_RESPONSE_BYTES} bytes`);
      const content = Buffer.alloc(entry.size);
      await archive.readData((data, position) => data.copy(content, position));
      return content.toString();
    } finally {
      call.close();
    }
  }

  async listContainers(label: string): Promise<readonly { readonly Id: string; readonly Names: readonly string[] }[]> {
    const query = { all: 'true', filters: JSON.stringify({ label: [label] }) };
    const { body } = await this.#request({ method: 'GET', path: '/containers/json', query });
    return body as readonly { readonly Id: string; readonly Names: readonly string[] }[];
  }

  async waitForExit(container: string, signal: AbortSignal): Promise<void> {
    await this.#waitUntil(container, 'not-running', signal);
  }

  async signal(container: string, signal: number | string, timeout?: AbortSignal): Promise<void> {
    const query = { signal: String(signal) };
    const options: DockerRequestOptions = { method: 'POST', path: pathOf(container, '/kill'), query, signal: timeout };
    await this.#request(options, NOT_FOUND, CONFLICT);
  }

  async remove(container: string): Promise<void> {
    const query = { force: 'true', v: 'true' };
    const { status } = await this.#request({ method: 'DELETE', path: pathOf(container), query }, NOT_FOUND, CONFLICT);
    // A removal is already in progress.
    if (status === CONFLICT) await this.#waitUntil(container, 'removed');
  }

  async update(container: string, resources: EngineResources): Promise<void> {
    await this.#request({ method: 'POST', path: pathOf(container, '/update'), body: resources });
  }

  async stats(container: string, signal?: AbortSignal): Promise<unknown> {
    const query = { stream: 'false', 'one-shot': 'true' };
    return (await this.#request({ method: 'GET', path: pathOf(container, '/stats'), query, signal })).body;
  }

  async *logs(
    container: string,
    { hasTerminal, since, tail }: Parameters<DockerEngine['logs']>[1],
    signal: AbortSignal,
  ): AsyncGenerator<EngineLogEntry> {
    const from = since === undefined ? {} : { since: formatUnixSecondsWithNanos(since) };
    const query = { tail: String(tail ?? 'all'), stdout: 'true', stderr: 'true', timestamps: 'true', ...from };
    const call = await this.#begin(
      { method: 'GET', path: pathOf(container, '/logs'), query, signal },
      this.#timeouts.responseMs,
    );
    call.disableIdleTimeout();
    yield* (hasTerminal ? readTerminalLog : readFramedLog)(call.read());
  }

  attach(container: string, { hasInput } = { hasInput: true }): Promise<Duplex> {
    const query = { stream: 'true', stdin: String(hasInput), stdout: 'true', stderr: 'true' };
    return this.#hijack({ method: 'POST', path: pathOf(container, '/attach'), query });
  }

  async resize(container: string, rows: number, columns: number): Promise<void> {
    await this.#request({ method: 'POST', path: pathOf(container, '/resize'), query: sizeOf(rows, columns) });
  }

  async createExec(container: string, exec: EngineExecConfig): Promise<string> {
    const body = { ...exec, AttachStdin: true, AttachStdout: true, AttachStderr: true };
    const response = await this.#request({ method: 'POST', path: pathOf(container, '/exec'), body });
    return (response.body as { readonly Id: string }).Id;
  }

  startExec(exec: string, hasTerminal: boolean): Promise<Duplex> {
    return this.#hijack({ method: 'POST', path: `/exec/${exec}/start`, body: { Detach: false, Tty: hasTerminal } });
  }

  async resizeExec(exec: string, rows: number, columns: number): Promise<void> {
    await this.#request({ method: 'POST', path: `/exec/${exec}/resize`, query: sizeOf(rows, columns) });
  }

  async findExec(
    exec: string,
  ): Promise<{ readonly Running: boolean; readonly ExitCode: number | null; readonly Pid: number } | undefined> {
    const { body } = await this.#request({ method: 'GET', path: `/exec/${exec}/json` }, NOT_FOUND);
    return body as { readonly Running: boolean; readonly ExitCode: number | null; readonly Pid: number } | undefined;
  }

  async #waitUntil(container: string, condition: 'not-running' | 'removed', signal?: AbortSignal): Promise<void> {
    const options: DockerRequestOptions = {
      method: 'POST',
      path: pathOf(container, '/wait'),
      query: { condition },
      signal,
    };
    const call = await this.#begin(options, this.#timeouts.responseMs, NOT_FOUND);
    call.disableIdleTimeout();
    const text = await call.readWhole(MAX_RESPONSE_BYTES);
    if (text.trim() === '')
      throw new MesoError('ENGINE_AWAY', 'the Docker daemon closed the connection while a container was running');
  }

  async #hijack(options: DockerRequestOptions): Promise<Duplex> {
    const call = await this.#begin({ ...options, headers: UPGRADE }, this.#timeouts.responseMs);
    if (call.status === SWITCHING) return call.hijack();
    call.close();
    throw new MesoError('PROTOCOL', 'cannot attach to the container: the Docker daemon did not upgrade the connection');
  }

  /** Sends a request and parses the response. `expected` lists non-success statuses that are not errors. */
  async #request(options: DockerRequestOptions, ...expected: readonly number[]): Promise<DockerResponse> {
    const call = await this.#begin(options, this.#timeouts.responseMs, ...expected);
    const { status } = call;
    const text = await call.readWhole(MAX_RESPONSE_BYTES);
    return { status, body: expected.includes(status) || text === '' ? undefined : parseResponse(text) };
  }

  async #begin(
    options: DockerRequestOptions,
    idleTimeoutMs: number,
    ...expected: readonly number[]
  ): Promise<DockerRequest> {
    this.#apiVersion ??= this.#negotiate();
    const version = await untilAborted(this.#apiVersion, options.signal);
    const path = `/v${version}${options.path}`;
    const call = await DockerRequest.begin(this.#endpoint, { ...options, path }, idleTimeoutMs);
    const { status } = call;
    if (status === SWITCHING || (status >= 200 && status < 300) || expected.includes(status)) return call;
    const summary = errorMessageOf(await call.readWhole(MAX_RESPONSE_BYTES));
    // Docker rejects a version before it acts, so a retry is safe.
    if (isWrongApiVersion(summary) && (await this.#hasOtherVersion(version)))
      return this.#begin(options, idleTimeoutMs, ...expected);
    throw new MesoError('ENGINE_REFUSED', `${ERROR_PREFIX}${summary}`, { details: { status } });
  }

  async #hasOtherVersion(version: string): Promise<boolean> {
    this.#apiVersion = this.#negotiate();
    return (await this.#apiVersion) !== version;
  }

  async #negotiate(): Promise<string> {
    try {
      const options: DockerRequestOptions = { method: 'GET', path: '/version' };
      const call = await DockerRequest.begin(this.#endpoint, options, this.#timeouts.responseMs);
      return chooseApiVersion(parseResponse(await call.readWhole(MAX_RESPONSE_BYTES)) as SupportedApiVersions);
    } catch (error) {
      this.#apiVersion = undefined;
      throw error;
    }
  }
}

/** Adds the image name to a pull error that lacks it. */
function withImageName(error: unknown, image: string): unknown {
  const needsImageName =
    error instanceof MesoError && error.code === 'ENGINE_REFUSED' && !error.message.includes(image);
  if (!needsImageName) return error;
  const message = error.message.replace(ERROR_PREFIX, `the Docker daemon cannot pull ${image}: `);
  return new MesoError(error.code, message, { cause: error, details: error.details });
}

/** Waits for a shared promise until `signal` aborts, without affecting other waiters. */
async function untilAborted<T>(response: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return response;
  const settled = new AbortController();
  const given = new Promise<never>((_resolve, reject) => {
    const onAbort = () => reject(signal.reason as Error);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort, { once: true, signal: settled.signal });
  });
  return Promise.race([response, given]).finally(() => settled.abort());
}

function pathOf(container: string, what = ''): string {
  return `/containers/${encodeURIComponent(container)}${what}`;
}

function sizeOf(rows: number, columns: number): { readonly h: string; readonly w: string } {
  return { h: String(rows), w: String(columns) };
}

/** Adds `:latest` if there is no tag or digest. Docker would otherwise pull all tags. */
function withTag(image: string): string {
  return /[:@][^/]*$/.test(image) ? image : `${image}:latest`;
}

function authHeaders(credentials: EngineRegistryCredentials | undefined): Record<string, string> {
  return credentials === undefined ? {} : { 'x-registry-auth': encodeCredentials(credentials) };
}

/** Encodes the X-Registry-Auth header as base64url with padding, which Docker requires. */
function encodeCredentials({ identityToken, registryToken, server, ...pair }: EngineRegistryCredentials): string {
  const output = { ...pair, serveraddress: server, identitytoken: identityToken, registrytoken: registryToken };
  const text = Buffer.from(JSON.stringify(output)).toString('base64');
  return text.replaceAll('+', '-').replaceAll('/', '_');
}

function parseResponse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new MesoError('PROTOCOL', `the Docker daemon returned invalid JSON: ${shorten(text)}`, { cause: error });
  }
}

function errorMessageOf(text: string): string {
  try {
    const { message } = JSON.parse(text) as { readonly message?: unknown };
    return shorten(typeof message === 'string' ? message : text);
  } catch {
    return shorten(text);
  }
}

function shorten(text: string): string {
  const summary = text.replaceAll(/\s+/g, ' ').trim();
  return summary.length > MAX_MESSAGE_CHARS ? `${summary.slice(0, MAX_MESSAGE_CHARS)}...` : summary;
}
