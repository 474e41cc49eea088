/** Makes one JSON call of the Docker plugin protocol, with a timeout and a response size limit. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { readStreamUpTo } from '../../../base/system/read-bytes.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { dialEndpoint, requestOverSocket } from '../../../net/dial.js';
import { finishRequest } from '../../../net/outbound.js';
import { formatSocketEndpoint, type SocketEndpoint } from '../../../net/socket-endpoint.js';
import { describeSystemError } from '../../util/system-error.js';
import { DriverFailure } from './driver-failure.js';

const MEDIA_TYPE = 'application/vnd.docker.plugins.v1.2+json';
const MAX_RESPONSE_BYTES = 1 << 20;
/** Maximum length of a driver's error message, in characters. */
const MAX_MESSAGE_CHARS = 1000;

export type DriverResponse = Readonly<Record<string, unknown>>;

/** Sends a request to a volume driver. Throws DriverFailure if the request fails or the driver returns an error. */
export async function callDriver(
  endpoint: SocketEndpoint,
  call: string,
  payload: object,
  deadlineMs: number,
): Promise<DriverResponse> {
  const socket = dialEndpoint(endpoint);
  let isReached = false;
  socket.once('connect', () => {
    isReached = true;
  });
  const signal = AbortSignal.timeout(deadlineMs);
  try {
    const response = await send(socket, call, JSON.stringify(payload), signal);
    const body = await readStreamUpTo(response, MAX_RESPONSE_BYTES);
    if (body === undefined) throw new Error(`the driver's response exceeds ${MAX_RESPONSE_BYTES} bytes`);
    return parseResponse(call, response.statusCode ?? 0, body.toString());
  } catch (error) {
    if (error instanceof DriverFailure) throw error;
    const why = signal.aborted ? `${call} timed out after ${formatElapsedMs(deadlineMs)}` : describeSystemError(error);
    throw new DriverFailure(isReached ? why : `cannot reach the driver at ${formatSocketEndpoint(endpoint)}: ${why}`, {
      cause: error,
      isOutcomeUnknown: isReached,
      isUnreachable: !isReached,
    });
  } finally {
    socket.destroy();
  }
}

function send(socket: Socket, call: string, body: string, signal: AbortSignal): Promise<IncomingMessage> {
  const headers = { accept: MEDIA_TYPE, 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) };
  return finishRequest(requestOverSocket(socket, { method: 'POST', path: `/${call}`, headers, signal }), body);
}

function parseResponse(call: string, status: number, text: string): DriverResponse {
  const body = parseObject(text);
  const driverError = body?.Err;
  if (typeof driverError === 'string' && driverError !== '') throw new DriverFailure(shortenMessage(driverError));
  if (status !== 200) throw new DriverFailure(`${call} returned status ${status}: ${shortenMessage(text)}`);
  // Some drivers send an empty body on success.
  if (body === undefined && text.trim() !== '')
    throw new DriverFailure(`the response to ${call} is not a JSON object: ${shortenMessage(text)}`, {
      isOutcomeUnknown: true,
    });
  return body ?? {};
}

function parseObject(text: string): DriverResponse | undefined {
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === 'object' && parsed !== null ? (parsed as DriverResponse) : undefined;
  } catch {
    return undefined;
  }
}

function shortenMessage(text: string): string {
  const summary = text.replaceAll(/\s+/g, ' ').trim();
  return summary.length > MAX_MESSAGE_CHARS ? `${summary.slice(0, MAX_MESSAGE_CHARS)}...` : summary;
}
