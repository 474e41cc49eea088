/**
 * An interactive session with a process in a task's container. Output streams in the response to the launch call, and
 * input streams in a separate request. Both apply backpressure. See docs/reference/protocol.md#agent-calls.
 */
import type { ClientRequest } from 'node:http';
import { MesoError } from '../base/error.js';
import { isRejection } from '../base/rejection.js';
import { type Address, formatAddress } from '../net/address.js';
import { startHttpRequest } from '../net/dial.js';
import { writeWithBackPressure } from '../net/write-out.js';
import * as agent from '../wire/gen/agent.js';
import type * as mesos from '../wire/gen/mesos.js';
import { APPLICATION_PROTOBUF, APPLICATION_RECORDIO } from '../wire/media-type.js';
import { encodeMessage } from '../wire/message-body.js';
import { encodeRecord } from '../wire/recordio.js';
import { RELAY_OUTCOME_HEADER, type RelayOutcome } from '../wire/relay-protocol.js';
import { type Access, accessForRole, agentAuthorizationOf, authorizationHeader } from './access.js';
import { readRecordBatches } from './event-records.js';
import { type HttpResponse, sendRequest } from './http-request.js';
import { toRelayedHead } from './master-relay.js';
import { decodeMessage } from './message-codec.js';
import { connectionFailureToError, readResponseError } from './response-error.js';

export interface SessionOutput {
  readonly name: 'stdout' | 'stderr';
  readonly data: Uint8Array;
}

/** A call that streams output: it either launches a session or attaches to a running container. */
export type OutputStreamingCall = Pick<
  agent.Call,
  'type' | 'launch_nested_container_session' | 'attach_container_output'
>;

const PATH = '/api/v1';
const CONNECT_TIMEOUT_MS = 3_000;
/** The agent creates the container before it starts to respond. */
const LAUNCH_TIMEOUT_MS = 30_000;
const CONFLICT = 409;
/** Inactivity timeout of the output stream: three agent heartbeats. */
const INACTIVITY_TIMEOUT_MS = 100_000;
/** Load balancers close idle connections, often after a minute or less, so idle input sends heartbeats. */
const HEARTBEAT_INTERVAL_MS = 15_000;
const HEARTBEAT: agent.ProcessIO = {
  type: 'CONTROL',
  control: { type: 'HEARTBEAT', heartbeat: { interval: { nanoseconds: HEARTBEAT_INTERVAL_MS * 1_000_000 } } },
};

/** Address of the agent that runs the container, with the credentials for it. */
export interface SessionEndpoint extends Address {
  readonly access?: Access | undefined;
}

/** Sends the call and streams the output until `signal` aborts. Throws the same errors as `AgentClient`. */
export async function openSessionOutput(
  endpoint: SessionEndpoint,
  call: OutputStreamingCall,
  signal?: AbortSignal,
): Promise<AsyncGenerator<SessionOutput>> {
  const what = call.type ?? 'UNKNOWN';
  try {
    const response = await sendRequest({
      access: accessForRole('agent', endpoint.access),
      address: endpoint,
      path: PATH,
      headers: {
        'Content-Type': APPLICATION_PROTOBUF,
        Accept: APPLICATION_RECORDIO,
        'Message-Accept': APPLICATION_PROTOBUF,
      },
      body: encodeMessage('protobuf', agent.Call, call),
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      responseTimeoutMs: LAUNCH_TIMEOUT_MS,
      signal,
    });
    if (response.status !== 200) throw await readResponseError(response, what, 'agent');
    return readOutput(response, signal);
  } catch (error) {
    throw connectionFailureToError(error, what, false);
  }
}

/** Decodes the output stream. Throws CONNECTION_LOST if the stream breaks or times out. */
async function* readOutput(response: HttpResponse, signal?: AbortSignal): AsyncGenerator<SessionOutput> {
  for await (const records of readRecordBatches(response, {
    silenceTimeoutMs: () => INACTIVITY_TIMEOUT_MS,
    signal,
    mayEnd: true,
  }))
    for (const record of records) {
      const io = decodeMessage(agent.ProcessIO, record, 'protobuf');
      if (isRejection(io)) throw new MesoError('PROTOCOL', io.message);
      if (io.data?.data !== undefined)
        yield { name: io.data.type === 'STDERR' ? 'stderr' : 'stdout', data: io.data.data };
    }
}

/**
 * `taken`: another client is attached to the input. `lost`: the connection closed before the agent confirmed all input.
 */
export type InputFailure = 'taken' | 'lost';

/** Streams a client's input to a process. Never throws; the output stream shows whether the process still runs. */
export class SessionInput {
  /** Resolves to undefined if the agent cannot be reached. Waiting callers continue in the order of their calls. */
  readonly #request: Promise<ClientRequest | undefined>;
  readonly #heartbeat = setInterval(() => void this.#sendIo(HEARTBEAT), HEARTBEAT_INTERVAL_MS).unref();

  /** Once `onFailure` is called, writes are discarded. */
  constructor(
    endpoint: SessionEndpoint,
    containerId: mesos.ContainerID,
    onFailure: (why: InputFailure) => void = () => undefined,
  ) {
    let isAnswered = false;
    const onClose = () => {
      clearInterval(this.#heartbeat);
      if (!isAnswered) onFailure('lost');
    };
    this.#request = startInputRequest(endpoint).then(
      (request) =>
        request
          .on('error', () => request.destroy())
          .on('close', onClose)
          .on('response', (response) => {
            isAnswered = response.headers[RELAY_OUTCOME_HEADER] !== ('failed' satisfies RelayOutcome);
            if (response.statusCode === CONFLICT) onFailure('taken');
            // A response before the request has finished means that the agent accepts no more input.
            response.resume().on('end', () => request.destroy());
          }),
      () => void onClose(),
    );
    void this.#send({ type: 'CONTAINER_ID', container_id: containerId });
  }

  /** Writes to stdin. Resolves when the connection can accept more data. */
  async write(data: Uint8Array): Promise<void> {
    if (data.length > 0) await this.#sendIo({ type: 'DATA', data: { type: 'STDIN', data } });
  }

  /** Sends end-of-file, which has no effect on a process with a terminal. */
  async endInput(): Promise<void> {
    await this.#sendIo({ type: 'DATA', data: { type: 'STDIN', data: new Uint8Array() } });
  }

  resize(rows: number, columns: number): void {
    void this.#sendIo({
      type: 'CONTROL',
      control: { type: 'TTY_INFO', tty_info: { window_size: { rows, columns } } },
    });
  }

  /** Detaches from the input and leaves the process's stdin open. */
  close(): void {
    void this.#request.then((request) => request?.end());
  }

  #sendIo(processIo: agent.ProcessIO): Promise<void> {
    return this.#send({ type: 'PROCESS_IO', process_io: processIo });
  }

  async #send(input: agent.Call_AttachContainerInput): Promise<void> {
    const request = await this.#request;
    if (request === undefined || request.destroyed || request.writableEnded) return;
    const call: agent.Call = { type: 'ATTACH_CONTAINER_INPUT', attach_container_input: input };
    return writeWithBackPressure(request, encodeRecord(encodeMessage('protobuf', agent.Call, call)));
  }
}

/** Starts the input request. Input cannot be sent twice, so the ticket and the route are settled first. */
async function startInputRequest(endpoint: SessionEndpoint): Promise<ClientRequest> {
  const direct = {
    address: endpoint,
    path: PATH,
    headers: { 'Content-Type': APPLICATION_RECORDIO, 'Message-Content-Type': APPLICATION_PROTOBUF },
    access: accessForRole('agent', endpoint.access),
  };
  const relay = direct.access?.relay;
  await direct.access?.refresh?.();
  const isRouteUnknown = relay?.gatewayFor(endpoint) !== undefined && relay.gatewayInUse(endpoint) === undefined;
  if (isRouteUnknown) {
    const timeouts = { connectTimeoutMs: CONNECT_TIMEOUT_MS, responseTimeoutMs: LAUNCH_TIMEOUT_MS };
    (await sendRequest({ ...direct, ...timeouts, path: '/health', headers: {} })).body.resume();
  }
  const gateway = relay?.gatewayInUse(endpoint);
  const { access, address, headers, path } =
    gateway === undefined ? direct : toRelayedHead(direct, gateway, agentAuthorizationOf(direct.access));
  return startHttpRequest(address, {
    path,
    method: 'POST',
    headers: { ...headers, ...authorizationHeader(access), Host: formatAddress(address) },
    trust: access?.trust,
  });
}
