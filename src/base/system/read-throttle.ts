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

/**
 * Call this first in a `data` listener. If the budget is spent, it puts `chunk` back, pauses the socket and returns true.
 * It calls `resume` when there is a new budget, even if the socket has closed.
 */
export function deferReadIfBusy(socket: Readable, chunk: Buffer, resume: () => void): boolean {
  if (hasBudget()) return false;
  socket.pause().unshift(chunk);
  // Each socket has its own immediate, so that Node handles its input before the next socket checks the budget.
  setImmediate(resumeIfBudgetLeft, resume);
  return true;
}

function resumeIfBudgetLeft(resume: () => void): void {
  if (hasBudget()) resume();
  else setImmediate(resumeIfBudgetLeft, resume);
}

function hasBudget(): boolean {
  if (deadlineMs !== undefined) return performance.now() < deadlineMs;
  deadlineMs = performance.now() + READ_TIME_PER_TICK_MS;
  setImmediate(() => {
    deadlineMs = undefined;
  });
  return true;
}
