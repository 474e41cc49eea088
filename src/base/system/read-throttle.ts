/**
 * Limits the time that one event-loop tick spends on input from busy connections. Node reads every ready socket before it
 * runs timers or accepts the next connection, which takes up to a second on an overloaded master.
 *
 * Input beyond the budget stays undecoded in its paused socket, so TCP slows the sender down. Sockets continue in the
 * order in which they were paused.
 */
import type { Readable } from 'node:stream';

/** All throttled sockets of a thread share this budget. */
export const READ_TIME_PER_TICK_MS = 40;

let deadlineMs: number | undefined;
let deferredCount = 0;
/** The socket that was resumed last. It may deliver all that it had buffered, which Node limits. */
let turn: { readonly socket: Readable; bytes: number } | undefined;

/**
 * Call this first in a `data` listener. If the budget is spent, it puts `chunk` back, pauses the socket and returns true.
 * It calls `resume` when there is a new budget, even if the socket has closed.
 *
 * `missingBytes` is what the current message still lacks. A shorter chunk is never deferred, because a large message would
 * wait once for every chunk.
 */
export function deferReadIfBusy(socket: Readable, chunk: Buffer, missingBytes: number, resume: () => void): boolean {
  if (turn?.socket === socket) {
    turn.bytes -= chunk.length;
    if (turn.bytes <= 0) turn = undefined;
    return false;
  }
  if (chunk.length < missingBytes || hasBudget()) return false;
  socket.pause().unshift(chunk);
  deferredCount += 1;
  // Each socket has its own immediate, so that Node handles its input before the next socket checks the budget.
  setImmediate(runIfBudgetLeft, () => {
    deferredCount -= 1;
    turn = { socket, bytes: socket.readableLength };
    resume();
  });
  return true;
}

/** Returns the number of sockets whose input is waiting. */
export function countDeferredReads(): number {
  return deferredCount;
}

/** Calls `then` after the input that is now deferred has been delivered, or synchronously if there is none. */
export function afterDeferredReads(then: () => void): void {
  if (deferredCount === 0) then();
  else setImmediate(runIfBudgetLeft, then);
}

/** Pauses the socket and returns its buffered input. An `error` listener needs this, because a failed socket emits no more. */
export function takeUndeliveredInput(socket: Readable): Buffer {
  // Without a size, `read` returns only the first chunk.
  return (socket.pause().read(socket.readableLength) as Buffer | null) ?? Buffer.alloc(0);
}

function runIfBudgetLeft(run: () => void): void {
  if (hasBudget()) run();
  else setImmediate(runIfBudgetLeft, run);
}

function hasBudget(): boolean {
  if (deadlineMs !== undefined) return performance.now() < deadlineMs;
  deadlineMs = performance.now() + READ_TIME_PER_TICK_MS;
  setImmediate(() => {
    deadlineMs = undefined;
  });
  return true;
}
