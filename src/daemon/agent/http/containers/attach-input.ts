/**
 * Handles ATTACH_CONTAINER_INPUT, the only call with a streaming body. The first record names the container and later
 * ones carry input. When the body ends, stdin stays open for the next client. See docs/reference/protocol.md#agent-calls.
 */
import { assertPresent } from '../../../../base/assert.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { auditLineOfCall } from '../../../../http/audit/auditor.js';
import type { Exchange } from '../../../../http/exchange.js';
import * as agent from '../../../../wire/gen/agent.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { MessageFormat } from '../../../../wire/media-type.js';
import { decodeMessage } from '../../../../wire/message-body.js';
import { RecordDecoder } from '../../../../wire/recordio.js';
import { validateAgentCall } from '../../../../wire/validation/agent-call.js';
import { OPERATOR_CALL_PERMISSIONS } from '../../auth/call-permissions.js';
import { authorizeAttach } from '../../auth/container-rules.js';
import type { ContainerSessionManager } from '../../sessions/sessions.js';
import type { InputHandle } from '../../sessions/switchboard.js';
import type { AgentHandlerContext } from '../handler-context.js';
import { type ContainerCallFailure, SWITCHBOARD_DISABLED_FAILURE, sendContainerCallError } from './failure.js';
import { listClientUsers } from './find-container.js';

type AttachError = Rejection | ContainerCallFailure;
type AttachContext = Pick<AgentHandlerContext, 'containers' | 'findView' | 'sessions'>;

interface InputOptions {
  /** Returns a rejection if the caller may not attach to the container's input. */
  refuse(id: mesos.ContainerID): Rejection | undefined;
  /** Called when the container's process has exited. */
  onEnded(): void;
}

/** Maximum size of one record. Known clients send less than 64 KiB. */
const MAX_RECORD_BYTES = 4 * 1024 * 1024;
const TYPE = 'ATTACH_CONTAINER_INPUT';

export async function attachInput(context: AttachContext, exchange: Exchange, format: MessageFormat): Promise<void> {
  const stop = new AbortController();
  const input = new InputStream(context.sessions, format, {
    refuse: (container_id) => {
      const call = { attach_container_input: { container_id } };
      exchange.setAuditLine(() => auditLineOfCall(TYPE, OPERATOR_CALL_PERMISSIONS[TYPE], call));
      const view = assertPresent(context.findView(), 'the agent must finish recovery before a client attaches');
      return authorizeAttach(exchange, view, 'input', container_id, listClientUsers(context, container_id));
    },
    onEnded: () => stop.abort(),
  });
  let error: AttachError | undefined;
  const take = async (chunk: Buffer) => {
    error = await input.take(chunk);
    if (error !== undefined) stop.abort();
  };
  const outcome = await exchange.streamBody(take, stop.signal);
  input.release();
  if (outcome === 'ended') error ??= input.validateComplete();
  // Respond even if the client has disconnected, so that the audit log records the result.
  if (error === undefined) exchange.send({ status: 200 });
  else sendContainerCallError(exchange, error);
}

class InputStream {
  readonly #decoder = new RecordDecoder({ maxRecordBytes: MAX_RECORD_BYTES });
  readonly #sessions: ContainerSessionManager;
  readonly #format: MessageFormat;
  readonly #options: InputOptions;
  #inputHandle: InputHandle | undefined;
  #hasTerminal = false;
  #isReleased = false;

  constructor(sessions: ContainerSessionManager, format: MessageFormat, options: InputOptions) {
    this.#sessions = sessions;
    this.#format = format;
    this.#options = options;
  }

  /** Returns an error if the stream is incomplete at this point. */
  validateComplete(): AttachError | undefined {
    if (this.#decoder.pendingBytes > 0) return reject('malformed', 'The input stream ended in the middle of a record');
    if (this.#inputHandle === undefined)
      return reject('malformed', 'The input stream ended before the CONTAINER_ID record');
    return undefined;
  }

  /** Processes a chunk. Resolves once the process has accepted the input, or to an error. */
  async take(chunk: Buffer): Promise<AttachError | undefined> {
    const records = this.#decoder.push(chunk);
    if (isRejection(records)) return records;
    for (const record of records) {
      const call = decodeMessage(this.#format, agent.Call, record);
      const error = isRejection(call) ? call : (validateAgentCall(call) ?? (await this.#onCall(call)));
      if (error !== undefined) return error;
    }
    return undefined;
  }

  release(): void {
    this.#isReleased = true;
    this.#inputHandle?.release();
  }

  async #onCall({ attach_container_input: input, type }: agent.Call): Promise<AttachError | undefined> {
    if (type !== TYPE || input === undefined)
      return reject('unsupported-media-type', 'Only ATTACH_CONTAINER_INPUT supports streaming requests');
    if (this.#inputHandle === undefined) return this.#attach(input);
    if (input.process_io === undefined) return reject('invalid', 'Expecting PROCESS_IO after the first record');
    return this.#onProcessIo(this.#inputHandle, input.process_io);
  }

  async #attach({ container_id: id }: agent.Call_AttachContainerInput): Promise<AttachError | undefined> {
    if (id === undefined) return reject('invalid', 'Expecting CONTAINER_ID in the first record');
    const error = this.#options.refuse(id);
    if (error !== undefined) return error;
    const switchboard = await this.#sessions.findStreams(id);
    if (isRejection(switchboard)) return switchboard;
    if (switchboard === 'none') return SWITCHBOARD_DISABLED_FAILURE;
    this.#inputHandle = switchboard.acquireInput();
    if (this.#inputHandle === undefined) return reject('conflict', 'Multiple input connections are not allowed');
    if (this.#isReleased) {
      this.#inputHandle.release();
      return reject('unavailable', 'The client disconnected while the agent was attaching');
    }
    this.#hasTerminal = switchboard.hasTerminal;
    void switchboard.ended.then(this.#options.onEnded);
    return undefined;
  }

  async #onProcessIo(inputHandle: InputHandle, { control, data }: agent.ProcessIO): Promise<AttachError | undefined> {
    const size = control?.tty_info?.window_size;
    if (size !== undefined) {
      if (!this.#hasTerminal) return reject('invalid', 'Unable to set the window size: the container has no terminal');
      inputHandle.resize(size);
    }
    if (data?.data === undefined) return undefined;
    if (data.data.length > 0) await inputHandle.write(data.data);
    else if (!this.#hasTerminal) await inputHandle.endInput();
    return undefined;
  }
}
