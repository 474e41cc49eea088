/**
 * Exit status of a daemon that no restart helps: whoever keeps it running can tell it from a crash and stop trying (systemd's
 * RestartPreventExitStatus). What passes by itself, a port in use or a locked directory, stays 1.
 */
import { MesoError, type MesoErrorCode, NEEDS_MENDING_STATUS } from '../base/error.js';
import { CommandFailure } from './command-failure.js';

const NEEDS_MENDING: ReadonlySet<MesoErrorCode> = new Set([
  'NOT_LINUX',
  'ISOLATION_MISSING',
  'SQLITE_MISSING',
  'SUPERVISOR_MISSING',
  'WORK_DIR_CORRUPT',
  'WORK_DIR_NEWER',
  'WORK_DIR_OLDER',
]);

/** Rejects with what `run` rejects with. */
export async function withDaemonStatus(run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } catch (error) {
    if (!(error instanceof MesoError) || !NEEDS_MENDING.has(error.code)) throw error;
    const { code, message, details, suggestions } = error;
    throw new CommandFailure(code, message, NEEDS_MENDING_STATUS, { cause: error, details, suggestions });
  }
}
