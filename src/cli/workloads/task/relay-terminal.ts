/** Relays a task's terminal and reconnects after an agent restart, which the terminal survives. */
import { isTransient, MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { type RelaySessionOptions, relaySession, type SessionOutcome } from './relay-session.js';

const RETRY_MS = 500;

/** Throws the agent's rejection, or CONNECTION_LOST if the first connection fails. */
export async function relayTerminal(
  job: RelaySessionOptions,
  printMessage: (line: string) => void,
): Promise<SessionOutcome> {
  const connection = { hasConnected: false, isLost: false };
  const onJoined = () => {
    if (connection.isLost) printMessage('reconnected to the terminal');
    Object.assign(connection, { hasConnected: true, isLost: false });
  };
  for (;;) {
    try {
      return await relaySession({
        ...job,
        forcesRedraw: job.forcesRedraw === true || connection.hasConnected,
        onJoined,
      });
    } catch (error) {
      if (!connection.hasConnected || !(error instanceof MesoError)) throw error;
      if (error.code === 'NOT_FOUND') return 'ended';
      if (!isTransient(error, 'terminal')) throw error;
      if (!connection.isLost) printMessage(`${error.message}; the task keeps running, retrying`);
      connection.isLost = true;
      await pause(RETRY_MS, job.leave);
      if (job.leave.aborted) return 'left';
    }
  }
}
