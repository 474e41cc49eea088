/**
 * Client for the parts of an agent's v1 operator API that frameworks and the CLI use. See docs/reference/protocol.md#agent-calls.
 */
import type { Agent, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { MesoError } from '../base/error.js';
import { isRejection } from '../base/rejection.js';
import { MAX_TIMER_DELAY_MS } from '../base/timer-delay.js';
import { type Address, DEFAULT_AGENT_PORT, parseAddress } from '../net/address.js';
import { createConnectionPool } from '../net/dial.js';
import * as agent from '../wire/gen/agent.js';
import * as extension from '../wire/gen/mesoctl-agent.js';
import type * as mesos from '../wire/gen/mesos.js';
import { KILLED_PROCESSES_HEADER } from '../wire/killed-processes.js';
import { encodeMessage } from '../wire/message-body.js';
import type { MessageType } from '../wire/schema.js';
import { type Access, accessForRole, type NodeAccess } from './access.js';
import { readBody, sendRequest } from './http-request.js';
import { decodeMessage, type MessageFormat, mediaHeaders } from './message-codec.js';
import { connectionFailureToError, readResponseError } from './response-error.js';

/** The options of an `AgentClient`. */
export interface AgentClientOptions {
  /** The agent's address, as `HOST:PORT` or parsed. `addressOfOffer` extracts it from an offer. */
  readonly agent: string | Address;
  /** Wire format. Defaults to protobuf. */
  readonly format?: MessageFormat | undefined;
  /** Timeout for each phase of a call. Defaults to 10 s. */
  readonly timeoutMs?: number | undefined;
  /** Credentials for an agent that requires authentication. Get them from `OperatorClient.accessToAgent`. */
  readonly access?: Access | undefined;
}

/** A chunk of a file, with the file's current total size. */
export interface FilePart {
  /** The size of the whole file. */
  readonly sizeBytes: number;
  /** The bytes from the requested offset. */
  readonly data: Uint8Array;
}

const PATH = '/api/v1';
const EXTENSION_PATH = '/api/mesoctl/v1';
const DEFAULT_TIMEOUT_MS = 10_000;
/**
 * Requests the physical file view, which agents of every release support: symlinks are not resolved, and each rotated
 * log file is separate.
 */
const PHYSICAL_FILES = { 'Mesoctl-File-View': 'physical' } as const;
const CONNECT_TIMEOUT_MS = 3_000;
const MAX_RESPONSE_BYTES = 512 * 1024 ** 2;

interface ApiCallSpec<Call extends object, Response extends object> {
  readonly path: string;
  readonly call: MessageType<Call>;
  readonly response: MessageType<Response>;
  /** Name of the call, for error messages. */
  readonly what: string;
  readonly isRepeatable: boolean;
  readonly responseTimeoutMs?: number | undefined;
  readonly onHeaders?: (headers: IncomingHttpHeaders) => void;
}

/** A client of one agent's operator API. */
export class AgentClient {
  readonly #address: Address;
  readonly #format: MessageFormat;
  readonly #timeoutMs: number;
  readonly #access: NodeAccess | undefined;
  readonly #connections: Agent;

  /** Throws BAD_INPUT if the address is invalid. */
  constructor(options: AgentClientOptions) {
    const address = typeof options.agent === 'string' ? parseAddress(options.agent, DEFAULT_AGENT_PORT) : options.agent;
    if (isRejection(address)) throw new MesoError('BAD_INPUT', address.message);
    this.#address = address;
    this.#format = options.format ?? 'protobuf';
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    this.#access = accessForRole('agent', options.access);
    this.#connections = createConnectionPool(4, this.#access?.trust);
  }

  /** The agent's address. */
  get address(): Address {
    return this.#address;
  }

  /** Sends a raw, non-streaming call. An empty response is returned as `{}`. */
  call(call: agent.Call, signal?: AbortSignal): Promise<agent.Response> {
    const what = call.type ?? 'UNKNOWN';
    const isRepeatable = what.startsWith('GET_') || what === 'READ_FILE' || what === 'LIST_FILES';
    return this.#request({ path: PATH, call: agent.Call, response: agent.Response, what, isRepeatable }, call, signal);
  }

  /**
   * Sends WAIT_CONTAINER. `killedProcesses` is the number of background processes that were killed when the command of a
   * session exited. Agents up to 0.4.0 kill them too, but report 0.
   */
  async waitForContainer(
    containerId: mesos.ContainerID,
    signal?: AbortSignal,
  ): Promise<agent.Response_WaitContainer & { readonly killedProcesses: number }> {
    const call: agent.Call = { type: 'WAIT_CONTAINER', wait_container: { container_id: containerId } };
    const api = { path: PATH, call: agent.Call, response: agent.Response, what: 'WAIT_CONTAINER', isRepeatable: false };
    let killedProcesses = 0;
    const onHeaders = (headers: IncomingHttpHeaders) => {
      killedProcesses = Number(headers[KILLED_PROCESSES_HEADER]) || 0;
    };
    const { wait_container } = await this.#request({ ...api, onHeaders }, call, signal);
    return { ...wait_container, killedProcesses };
  }

  /** Sends an extension API call (docs/reference/extension-api.md#agents). PULL_IMAGE resolves when the pull has finished. */
  callExtension(call: extension.Call, signal?: AbortSignal): Promise<extension.Response> {
    const api = { path: EXTENSION_PATH, call: extension.Call, response: extension.Response };
    const responseTimeoutMs = call.type === 'PULL_IMAGE' ? MAX_TIMER_DELAY_MS : undefined;
    const isRepeatable = /^(GET|LIST|READ)_|^CONTAINER_USAGE$/.test(call.type);
    return this.#request({ ...api, what: call.type, isRepeatable, responseTimeoutMs }, call, signal);
  }

  async #request<Call extends object, Response extends object>(
    api: ApiCallSpec<Call, Response>,
    call: Call,
    signal: AbortSignal | undefined,
  ): Promise<Response> {
    const { isRepeatable, path, responseTimeoutMs = this.#timeoutMs, what } = api;
    try {
      const response = await sendRequest({
        access: this.#access,
        address: this.#address,
        path,
        headers: { ...mediaHeaders(this.#format), ...PHYSICAL_FILES },
        body: encodeMessage(this.#format, api.call, call),
        connectTimeoutMs: CONNECT_TIMEOUT_MS,
        responseTimeoutMs,
        agent: this.#connections,
        signal,
      });
      if (response.status !== 200 && response.status !== 202) throw await readResponseError(response, what, 'agent');
      api.onHeaders?.(response.headers);
      const body = await readBody(response, { maxBytes: MAX_RESPONSE_BYTES, timeoutMs: this.#timeoutMs });
      // Only the Mesos API sends empty responses, and all of its response fields are optional.
      if (body.length === 0) return {} as Response;
      const decoded = decodeMessage(api.response, body, this.#format);
      if (isRejection(decoded))
        throw new MesoError('PROTOCOL', `cannot decode the response to ${what}: ${decoded.message}`);
      return decoded;
    } catch (error) {
      throw connectionFailureToError(error, what, isRepeatable);
    }
  }

  /**
   * Reads up to `length` bytes (by default 64 KiB) from `offset`. An agent returns at most 1 MiB, or 64 KiB before
   * 0.4.0. Throws NOT_FOUND if the file does not exist.
   */
  async readFile(path: string, offset: number, length?: number, signal?: AbortSignal): Promise<FilePart> {
    const { read_file } = await this.call({ type: 'READ_FILE', read_file: { path, offset, length } }, signal);
    return { sizeBytes: Number(read_file?.size ?? 0), data: read_file?.data ?? new Uint8Array() };
  }

  /** Lists a directory. Throws NOT_FOUND if it does not exist. */
  async listFiles(path: string, signal?: AbortSignal): Promise<readonly mesos.FileInfo[]> {
    return (await this.call({ type: 'LIST_FILES', list_files: { path } }, signal)).list_files?.file_infos ?? [];
  }

  /**
   * Streams a whole file up to its current size. The caller must consume or destroy the stream. Throws NOT_FOUND if the
   * file does not exist.
   */
  async openFile(path: string, signal?: AbortSignal): Promise<IncomingMessage> {
    const what = 'GET files/download';
    try {
      const response = await sendRequest({
        access: this.#access,
        address: this.#address,
        path: `/files/download?path=${encodeURIComponent(path)}`,
        headers: {},
        connectTimeoutMs: CONNECT_TIMEOUT_MS,
        responseTimeoutMs: this.#timeoutMs,
        signal,
      });
      if (response.status !== 200) throw await readResponseError(response, what, 'agent');
      return response.body;
    } catch (error) {
      throw connectionFailureToError(error, what, true);
    }
  }

  /** Returns the agent's frameworks, executors and tasks. */
  async getState(signal?: AbortSignal): Promise<agent.Response_GetState> {
    return (await this.call({ type: 'GET_STATE' }, signal)).get_state ?? {};
  }

  /** Lists executor containers. `more` selects additional kinds of container. */
  async getContainers(
    signal?: AbortSignal,
    more: agent.Call_GetContainers = {},
  ): Promise<readonly agent.Response_GetContainers_Container[]> {
    const call: agent.Call = { type: 'GET_CONTAINERS', get_containers: more };
    return (await this.call(call, signal)).get_containers?.containers ?? [];
  }

  /** Closes idle connections. */
  close(): void {
    this.#connections.destroy();
  }
}

/** Returns the address of the offer's agent, or undefined if the offer has no URL. */
export function addressOfOffer(offer: mesos.Offer): Address | undefined {
  const address = offer.url?.address;
  if (address === undefined) return undefined;
  return { host: address.ip ?? address.hostname ?? offer.hostname, port: address.port };
}

/**
 * Returns the virtual path of a task's sandbox on its agent. For a command task, `executorId` is the task id.
 * `memberId` selects the sandbox of one task in a group of the built-in executor. `runId` is the executor's container
 * id, which selects a run other than the latest.
 */
export function sandboxPath(frameworkId: string, executorId: string, memberId?: string, runId = 'latest'): string {
  const run = `/frameworks/${frameworkId}/executors/${executorId}/runs/${runId}`;
  return memberId === undefined ? run : `${run}/tasks/${memberId}`;
}
