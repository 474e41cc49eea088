/**
 * The session of a command that changes an app and waits: a connection, a timeout, and signal handling that stops only
 * the wait.
 */
import { Interrupts } from '../input/interrupts.js';
import { type ServicesSession, type ServicesSessionFlags, withServices } from '../services/services-session.js';

export interface ChangeSession {
  readonly session: ServicesSession;
  readonly interrupts: Interrupts;
  readonly timeoutMs: number;
}

/** Throws BAD_INPUT before anything is sent. `run` returns the exit status. */
export function withChangeSession(
  flags: ServicesSessionFlags,
  run: (change: ChangeSession) => Promise<number>,
): Promise<number> {
  return withServices(flags, async (session) => {
    const interrupts = new Interrupts(1);
    try {
      return await run({ session, interrupts, timeoutMs: session.cluster.timeoutMs });
    } finally {
      interrupts.close();
    }
  });
}
