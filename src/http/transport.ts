/** The transport of one request and its response: `node:http` (node-transport.ts) or the fast path. */
import type { IncomingMessage } from 'node:http';
import type { Rejection } from '../base/rejection.js';

/** The parts of a request that precede its body. */
export type RequestHead = Pick<IncomingMessage, 'headers' | 'method' | 'socket' | 'url'>;

export type HttpResponseHeaders = Readonly<Record<string, string | number>>;

export interface HttpTransport {
  readonly request: RequestHead;
  /** True if the client has disconnected. */
  readonly isClosed: boolean;
  readBody(maxBytes: number): Buffer | Rejection | Promise<Buffer | Rejection>;
  /** Sends the response. The transport adds Date and the connection headers. */
  send(status: number, headers: HttpResponseHeaders, body: Buffer | undefined): void;
}
