/**
 * Makes unary gRPC calls over a Unix socket. Each call has its own connection, so a restarted server needs no
 * reconnection logic. The response is untrusted.
 */
import { once } from 'node:events';
import type { ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { basename, dirname } from 'node:path';
import { getErrorMessage } from '../base/error.js';
import { setIoTimeout } from '../base/system/io-timeout.js';
import { formatElapsedMs } from '../base/text/format.js';
import { dialUnixSocketIn } from './dial.js';

/** The names of the status codes, indexed by number. */
const STATUS_CODES = [
  'OK',
  'CANCELLED',
  'UNKNOWN',
  'INVALID_ARGUMENT',
  'DEADLINE_EXCEEDED',
  'NOT_FOUND',
  'ALREADY_EXISTS',
  'PERMISSION_DENIED',
  'RESOURCE_EXHAUSTED',
  'FAILED_PRECONDITION',
  'ABORTED',
  'OUT_OF_RANGE',
  'UNIMPLEMENTED',
  'INTERNAL',
  'UNAVAILABLE',
  'DATA_LOSS',
  'UNAUTHENTICATED',
] as const;
/** The size of a message's prefix: a compression flag and a 32-bit length. */
const PREFIX_BYTES = 5;
const MAX_RESPONSE_BYTES = 1 << 20;

export type GrpcErrorCode = Exclude<(typeof STATUS_CODES)[number], 'OK'>;

export type GrpcResult =
  | { readonly kind: 'ok'; readonly body: Uint8Array }
  /** The server returned an error. `message` is not sanitized. */
  | { readonly kind: 'error'; readonly code: GrpcErrorCode; readonly message: string }
  /** The request was not sent. */
  | { readonly kind: 'unreachable'; readonly error: unknown }
  /** No valid response arrived, so the call may or may not have taken effect. */
  | { readonly kind: 'unanswered'; readonly reason: string; readonly hasTimedOut?: boolean };

/** Calls `method`, such as `/package.Service/Method`, with an encoded request. `signal` cancels it. Never rejects. */
export async function callGrpc(
  socketPath: string,
  method: string,
  request: Uint8Array,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<GrpcResult> {
  const { connect } = await import('node:http2');
  const socket = dialUnixSocketIn(dirname(socketPath), basename(socketPath));
  try {
    // A connection to a Unix socket succeeds or fails immediately.
    await once(socket, 'connect');
  } catch (error) {
    return { kind: 'unreachable', error };
  }
  const session = connect('http://localhost', { createConnection: () => socket, settings: { enablePush: false } });
  let cancelTimeout = () => {};
  try {
    return await new Promise<GrpcResult>((resolve, reject) => {
      cancelTimeout = setIoTimeout(timeoutMs, () =>
        resolve({ kind: 'unanswered', reason: `timed out after ${formatElapsedMs(timeoutMs)}`, hasTimedOut: true }),
      );
      session.on('error', reject);
      const headers = {
        ':method': 'POST',
        ':path': method,
        'content-type': 'application/grpc',
        te: 'trailers',
        'grpc-timeout': `${timeoutMs}m`,
      };
      signal?.throwIfAborted();
      const stream = session.request(headers, { signal });
      readResponse(stream).then(resolve, reject);
      const prefix = Buffer.alloc(PREFIX_BYTES);
      prefix.writeUInt32BE(request.length, 1);
      stream.end(Buffer.concat([prefix, request]));
    });
  } catch (error) {
    return { kind: 'unanswered', reason: getErrorMessage(error) };
  } finally {
    cancelTimeout();
    session.destroy();
    socket.destroy();
  }
}

/** Reads the status from the trailers, or from the headers of a response without trailers. */
async function readResponse(stream: ClientHttp2Stream): Promise<GrpcResult> {
  let metadata: IncomingHttpHeaders = {};
  for (const event of ['response', 'trailers'])
    stream.on(event, (received: IncomingHttpHeaders) => {
      metadata = received;
    });
  const chunks: Buffer[] = [];
  let size = 0;
  await new Promise((resolve, reject) => {
    stream.on('error', reject).on('end', resolve).on('close', resolve);
    stream.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size > MAX_RESPONSE_BYTES) reject(new Error(`the response exceeds ${MAX_RESPONSE_BYTES} bytes`));
      else chunks.push(chunk);
    });
  });
  const status = String(metadata['grpc-status']);
  if (!/^\d+$/.test(status)) throw new Error('the connection closed without a gRPC status');
  const code = STATUS_CODES[Number(status)] ?? 'UNKNOWN';
  if (code !== 'OK') return { kind: 'error', code, message: percentDecode(String(metadata['grpc-message'] ?? '')) };
  const body = Buffer.concat(chunks);
  if (size < PREFIX_BYTES || body[0] !== 0 || body.readUInt32BE(1) !== size - PREFIX_BYTES)
    throw new Error('the response is not a single uncompressed gRPC message');
  return { kind: 'ok', body: body.subarray(PREFIX_BYTES) };
}

/** Decodes `%XX` escapes as UTF-8. Invalid escapes stay as they are. */
function percentDecode(text: string): string {
  return text.replace(/(?:%[0-9a-f]{2})+/gi, (run) => Buffer.from(run.replaceAll('%', ''), 'hex').toString());
}
