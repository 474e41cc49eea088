/**
 * Gives daemon errors that a restart cannot fix their own exit status, so that a service manager can stop retrying
 * (systemd's RestartPreventExitStatus). Transient errors, such as a port in use or a locked directory, still exit with
 * 1.
 */
import { CONFIG_ERROR_EXIT_STATUS, MesoError, type MesoErrorCode } from '../../../base/error.js';
import { CommandFailure } from '../../shared/errors/command-failure.js';

const PERMANENT_ERROR_CODES: ReadonlySet<MesoErrorCode> = new Set([
  'NOT_LINUX',
  'ISOLATION_MISSING',
  'SQLITE_MISSING',
  'SUPERVISOR_MISSING',
  'WORK_DIR_CORRUPT',
  'WORK_DIR_NEWER',
  'WORK_DIR_OLDER',
]);

/** Runs a daemon and rethrows its error, with the dedicated exit status if a restart cannot fix it. */
export async function withDaemonExitStatus(run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } catch (error) {
    if (!(error instanceof MesoError) || !PERMANENT_ERROR_CODES.has(error.code)) throw error;
    const { code, message, details, suggestions } = error;
    throw new CommandFailure(code, message, CONFIG_ERROR_EXIT_STATUS, { cause: error, details, suggestions });
  }
}
