/**
 * The session of a command that changes an app and waits: a connection, a timeout, and signal handling that stops only
 * the wait.
 */
import { InterruptSignalListener } from '../input/interrupts.js';
import { type ServicesSession, type ServicesSessionFlags, withServicesSession } from './services-session.js';

export interface ChangeSession {
  readonly session: ServicesSession;
  readonly interrupts: InterruptSignalListener;
  readonly timeoutMs: number;
}

/**
 * Calls `run` with a services session and an interrupt listener, and returns its exit status. Throws BAD_INPUT for
 * invalid flags before sending any request.
 */
export function withChangeSession(
  flags: ServicesSessionFlags,
  run: (change: ChangeSession) => Promise<number>,
): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const interrupts = new InterruptSignalListener(1);
    try {
      return await run({ session, interrupts, timeoutMs: session.cluster.timeoutMs });
    } finally {
      interrupts.close();
    }
  });
}
