/** Implements `task forward` and `app forward`: local ports whose connections reach a task through its agent. */
import { once, setMaxListeners } from 'node:events';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { accessForRole } from '../../../client/access.js';
import { type HttpResponse, readBody, sendRequest } from '../../../client/http-request.js';
import { connectionFailureToError, readResponseError } from '../../../client/response-error.js';
import { FramedConnection } from '../../../net/framed-connection.js';
import { spliceConnections } from '../../../net/splice.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { FORWARD_PATH, FORWARD_PROTOCOL, FRAMED_PORT_PARAMETER } from '../../../wire/tunnel-protocol.js';
import { type LocalListener, startLocalListener } from '../../access/proxy/local-listener.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { agentTooOldError, type TaskContainer } from './task-container.js';

export interface ForwardedPort {
  /** The local port. Undefined uses the remote port's number, and 0 picks a free port. */
  readonly local: number | undefined;
  /** The task's port, as a number or a name. */
  readonly remote: string;
}

const CONNECT_TIMEOUT_MS = 5_000;
/** Timeout for the agent's response. It exceeds the agent's own timeout for connecting to the task. */
const RESPONSE_TIMEOUT_MS = 15_000;
const MAX_PORT = 65_535;

/** Parses `[LOCAL:]PORT`. As in kubectl, `:PORT` picks a free local port. */
export function parseForwardedPort(text: string): ForwardedPort {
  const [, local, remote] = /^(?:(\d*):)?([\w.-]+)$/.exec(text) ?? [];
  if (remote === undefined || Number(local) > MAX_PORT)
    throw new MesoError('BAD_INPUT', `cannot forward "${text}": expected [LOCAL:]PORT, such as 5432 or 15432:pg`);
  return { local: local === undefined ? undefined : Number(local), remote };
}

/** Forwards until a signal arrives, and returns the exit status. `findTask` is called again for each connection. */
export async function forwardPorts(
  ports: readonly ForwardedPort[],
  findTask: () => Promise<TaskContainer>,
  { console }: Pick<ClusterSession, 'console'>,
): Promise<number> {
  const first = await findTask();
  const numbers = await Promise.all(ports.map(({ remote }) => resolvePort(first, remote)));
  const interrupts = new InterruptSignalListener(1);
  const finished = interrupts.stage(0);
  setMaxListeners(0, finished);
  const report = (detail: string) =>
    finished.aborted || console.printMessage(`mesoctl: ${replaceControlChars(detail)}`);
  const connect = createPortConnector(finished);
  const serve = async (socket: Socket, remote: string) => {
    socket.allowHalfOpen = true;
    try {
      spliceConnections(socket, await connect(await findTask(), remote));
    } catch (error) {
      report(getErrorMessage(error));
      socket.destroy();
    }
  };
  const listeners: LocalListener[] = [];
  try {
    for (const [index, { local = numbers[index] ?? 0, remote }] of ports.entries()) {
      const options = { onError: report, advice: `use 0:${remote} for any free local port` };
      const listener = await startLocalListener({ ip: '127.0.0.1', port: local }, (it) => serve(it, remote), options);
      listeners.push(listener);
      await console.print(`127.0.0.1:${listener.bound.port} -> ${remote}\n`);
    }
    console.printMessage('Any user of this machine can connect. Press Ctrl-C to stop.');
    if (!finished.aborted) await once(finished, 'abort');
  } finally {
    interrupts.close();
    for (const listener of listeners) listener.close();
  }
  return 128 + (interrupts.first?.signal ?? 0);
}

/** Returns a function that connects to a task's port. It uses frames, unless the task's agent is too old for them. */
export function createPortConnector(signal: AbortSignal): (task: TaskContainer, port: string) => Promise<Duplex> {
  // The agent audits each rejected request, so the rejection is remembered.
  let unframedContainerId: string | undefined;
  return async (task, port) => {
    if (task.containerId.value !== unframedContainerId)
      try {
        return new FramedConnection((await requestPort(task, port, signal, FRAMED_PORT_PARAMETER)).body.socket);
      } catch (error) {
        if (!(error instanceof MesoError && error.code === 'BAD_INPUT')) throw error;
      }
    const { body } = await requestPort(task, port, signal);
    unframedContainerId = task.containerId.value;
    return body.socket;
  };
}

/** Asks the agent for the port's number, so that a missing permission or an unknown name fails before listening. */
async function resolvePort(task: TaskContainer, port: string): Promise<number> {
  const body = await readBody(await requestPort(task, port), { maxBytes: 1024, timeoutMs: RESPONSE_TIMEOUT_MS });
  return (JSON.parse(body.toString()) as { readonly port: number }).port;
}

/** Connects to the port if `connectSignal` is given, and otherwise only resolves it. */
async function requestPort(
  task: TaskContainer,
  port: string,
  connectSignal?: AbortSignal,
  parameter = 'port',
): Promise<HttpResponse> {
  const what = `forwarding to port ${port} of ${task.taskId}`;
  const response = await sendRequest({
    address: task.address,
    access: accessForRole('agent', task.address.access),
    path: `${FORWARD_PATH}?${new URLSearchParams({ container_id: task.containerId.value, [parameter]: port })}`,
    headers: connectSignal === undefined ? {} : { Connection: 'Upgrade', Upgrade: FORWARD_PROTOCOL },
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    responseTimeoutMs: RESPONSE_TIMEOUT_MS,
    signal: connectSignal,
  }).catch((error: unknown) => Promise.reject(connectionFailureToError(error, what, true)));
  if (response.status === (connectSignal === undefined ? 200 : 101)) return response;
  const error = await readResponseError(response, what, 'agent');
  throw agentTooOldError(error, task.hostname, [404]) ?? error;
}
