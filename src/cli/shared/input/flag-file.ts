/** Reads files that are passed as flag values, such as `--env-file FILE`. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { readTextFile, readTextFileSync, readTextStream } from '../../../base/system/read-text.js';

/** The file name that means stdin. */
export const STDIN = '-';

/** Reads the text file given by a flag. On failure, throws BAD_INPUT naming the flag and the file. */
export function readFlagFile(flag: string, path: string): string {
  try {
    return readTextFileSync(path);
  } catch (error) {
    throw invalidFlagFileError(flag, path, getErrorMessage(error), error);
  }
}

/** Like `readFlagFile`, but reads stdin if `path` is `-`. */
export async function readFlagInput(flag: string, path: string): Promise<string> {
  try {
    // Opening /dev/stdin would fail if stdin is a socket.
    return await (path === STDIN ? readTextStream(process.stdin) : readTextFile(path));
  } catch (error) {
    throw invalidFlagFileError(flag, path, getErrorMessage(error), error);
  }
}

export function invalidFlagFileError(flag: string, path: string, why: string, cause?: unknown): MesoError {
  return new MesoError('BAD_INPUT', `${flag} ${path}: ${why}`, { cause, details: { flag, path } });
}
