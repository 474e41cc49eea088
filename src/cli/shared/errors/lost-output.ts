/** The errors of a command whose output is incomplete. */
import { getErrorMessage, MesoError } from '../../../base/error.js';

/** Builds the error for a failed write to stdout, usually caused by a full disk. */
export function stdoutWriteError(error: unknown): MesoError {
  return new MesoError('DISK', `cannot write to stdout: ${getErrorMessage(error)}`, { cause: error });
}

/** Builds the error for a successful task whose output could not be read completely. */
export function incompleteTaskOutputError(): MesoError {
  return new MesoError('OUTPUT_LOST', 'the task succeeded, but some of its output could not be read', {
    suggestions: ['run it again, or let the task write to a file and download that with mesoctl task get'],
  });
}
