/** Connections that look like HTTP and are for somebody else. Their first line tells; all others reach the server with every byte. */
import type { Socket } from 'node:net';

export interface Diversion {
  /** Is asked about POSTs only. */
  claims(firstLine: string): boolean;
  /** Nothing has been read of it, and no deadline of the server holds for it. */
  take(socket: Socket): void;
}

export interface Sorting {
  readonly diversions: readonly Diversion[];
  /** For the first byte, and then for the rest of the first line, ms. */
  readonly timeoutMs: number;
  readonly onTooSlow: (socket: Socket) => void;
  /** Returns whether a connection that has sent nothing may stay open past the timeout. */
  readonly tryExempt: (socket: Socket) => boolean;
}

const POST = 'POST /';
const MAX_LINE_BYTES = 512;

export function sortConnection(socket: Socket, serve: (socket: Socket) => void, sorting: Sorting): void {
  const { diversions, timeoutMs, onTooSlow, tryExempt } = sorting;
  let seen: Buffer | undefined;
  const letGo = () => {
    clearTimeout(timer);
    socket.off('readable', look).off('end', cut).off('close', letGo);
  };
  const look = () => {
    const bytes = socket.read() as Buffer | null;
    if (bytes === null) return;
    if (seen === undefined) timer.refresh();
    seen = seen === undefined ? bytes : Buffer.concat([seen, bytes]);
    const start = seen.toString('latin1', 0, MAX_LINE_BYTES);
    const isPost = start.startsWith(POST) || POST.startsWith(start);
    if (isPost && start.length < MAX_LINE_BYTES && !start.includes('\n')) return;
    letGo();
    socket.off('error', cut).unshift(seen);
    const diversion = isPost ? diversions.find((one) => one.claims(start)) : undefined;
    if (diversion === undefined) serve(socket);
    else diversion.take(socket);
  };
  const timer = setTimeout(() => {
    if (seen === undefined && tryExempt(socket)) return;
    letGo();
    onTooSlow(socket);
  }, timeoutMs);
  socket.on('error', cut).on('end', cut).on('close', letGo).on('readable', look);
}

function cut(this: Socket): void {
  this.destroy();
}
