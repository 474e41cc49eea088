/**
 * Hands a new connection to another protocol handler, based on its request line. Unclaimed connections reach the HTTP
 * server with no bytes consumed.
 */
import type { Socket } from 'node:net';

export interface ProtocolSniffer {
  /** Whether this handler wants the connection. Called only for POST requests. */
  claims(firstLine: string): boolean;
  /** Takes over the socket. No bytes have been consumed, and the server's timeouts no longer apply. */
  take(socket: Socket): void;
}

export interface SniffOptions {
  readonly sniffers: readonly ProtocolSniffer[];
  /** Timeout for the first byte, and again for the rest of the request line. */
  readonly timeoutMs: number;
  readonly onTooSlow: (socket: Socket) => void;
  /** Returns whether a connection that has sent nothing may stay open past the timeout. */
  readonly tryExempt: (socket: Socket) => boolean;
}

const POST = 'POST /';
const MAX_LINE_BYTES = 512;

export function sniffConnection(socket: Socket, serve: (socket: Socket) => void, options: SniffOptions): void {
  const { sniffers, timeoutMs, onTooSlow, tryExempt } = options;
  let seen: Buffer | undefined;
  let expiry: NodeJS.Immediate | undefined;
  const cleanUp = () => {
    clearTimeout(timer);
    clearImmediate(expiry);
    socket.off('readable', onReadable).off('end', destroySocket).off('close', cleanUp);
  };
  const onReadable = () => {
    const bytes = socket.read(socket.readableLength) as Buffer | null;
    if (bytes === null) return;
    if (seen === undefined) timer.refresh();
    seen = seen === undefined ? bytes : Buffer.concat([seen, bytes]);
    const start = seen.toString('latin1', 0, MAX_LINE_BYTES);
    const isPost = start.startsWith(POST) || POST.startsWith(start);
    if (isPost && start.length < MAX_LINE_BYTES && !start.includes('\n')) return;
    cleanUp();
    socket.off('error', destroySocket).unshift(seen);
    const sniffer = isPost ? sniffers.find((one) => one.claims(start)) : undefined;
    if (sniffer === undefined) serve(socket);
    else sniffer.take(socket);
  };
  const onTimeout = () => {
    if (seen === undefined && tryExempt(socket)) return;
    cleanUp();
    onTooSlow(socket);
  };
  const timer = setTimeout(() => {
    // Read pending input first, in case this process was the one that stalled.
    expiry = setImmediate(onTimeout);
  }, timeoutMs);
  socket.on('error', destroySocket).on('end', destroySocket).on('close', cleanUp).on('readable', onReadable);
}

function destroySocket(this: Socket): void {
  this.destroy();
}
