/**
 * Sends one HTTP request over a dedicated socket and closes it. Used for masters for which no client can be configured
 * yet.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Address } from '../../net/address.js';
import { requestOverSocket } from '../../net/dial.js';
import { readBody } from '../http-request.js';

export interface SocketHttpRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  /** Value of the Host header. */
  readonly host: string;
  /** Address to show in error messages. */
  readonly address: Address;
  readonly timeoutMs: number;
}

const MAX_BYTES = 256 * 1024;

/** Returns the response status and body. Rejects with the socket's error or on timeout. */
export async function sendHttpOverSocket(
  socket: Duplex,
  { address, host, method, path, timeoutMs }: SocketHttpRequest,
): Promise<{ readonly status: number; readonly text: string }> {
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      socket.on('error', reject);
      const request = requestOverSocket(socket, { method, path, headers: { Host: host }, signal });
      request.on('error', reject).once('response', resolve);
      request.end();
    });
    const { headers, statusCode: status = 0 } = response;
    const body = await readBody({ status, headers, body: response, address }, { maxBytes: MAX_BYTES, timeoutMs });
    return { status, text: body.toString('utf8') };
  } catch (error) {
    throw signal.aborted ? new Error(`no response within ${timeoutMs} ms`) : error;
  } finally {
    socket.destroy();
  }
}
