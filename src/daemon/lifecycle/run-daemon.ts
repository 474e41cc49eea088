/**
 * Runs a daemon as the main program: installs signal handlers, starts it and waits for it to stop. Daemon commands
 * otherwise only parse flags.
 */
import { scheduleStartupCollection } from '../../base/system/startup-garbage.js';
import { onTerminationSignal } from './signals.js';

interface RunningDaemon {
  /** Resolves when the daemon has stopped, and rejects if it failed. */
  readonly ended: Promise<void>;
  stop(): Promise<void>;
}

/**
 * Runs a daemon until it stops. The signal passed to `start` aborts on the first SIGINT or SIGTERM, even during
 * startup; a second one exits immediately. Resolves after a graceful stop, and rejects with any startup or runtime
 * error.
 */
export async function runDaemon(start: (signal: AbortSignal) => Promise<RunningDaemon>): Promise<void> {
  const abort = new AbortController();
  const removeHandlers = onTerminationSignal((name) => abort.abort(new Error(`received ${name}`)));
  try {
    const daemon = await start(abort.signal).catch((error: unknown) => {
      // A signal interrupted the startup, which is not an error.
      if (abort.signal.aborted && error === abort.signal.reason) return undefined;
      throw error;
    });
    if (daemon === undefined) return;
    scheduleStartupCollection();
    try {
      await daemon.ended;
    } finally {
      await daemon.stop();
    }
  } finally {
    removeHandlers();
  }
}
