/**
 * Changes the file of the command line's own settings. People write in it as well: a change keeps their comments, and
 * keys that this version does not know.
 *
 * Invariants: the file is whole at any moment; of two commands that change it at once neither loses what the other wrote.
 */
import { mkdir, realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { MesoError, messageOf } from '../../base/error.js';
import { type Document, parseDocument } from '../yaml.js';
import { readConfig } from './read-config.js';
import { rewriteFile } from './rewrite-file.js';

/** Lets `change` work on the file as it is now and writes what came of it. Throws BAD_INPUT, NOT_ALLOWED, DISK or OVERLOADED. */
export async function changeConfig<T>(path: string, change: (document: Document) => T): Promise<T> {
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    let result!: T;
    // A link stays one.
    await rewriteFile(await realpath(path).catch(() => path), () => {
      const document = readConfig(path) ?? parseDocument('');
      result = change(document);
      return document.toString({ lineWidth: 0, flowCollectionPadding: false });
    });
    return result;
  } catch (error) {
    throw writeError(path, error);
  }
}

/** For files of the same directory, too. */
export function writeError(path: string, error: unknown): MesoError {
  if (error instanceof MesoError) return error;
  const { code = '' } = error as NodeJS.ErrnoException;
  const isForbidden = /^(EACCES|EPERM|EROFS)$/.test(code);
  return new MesoError(isForbidden ? 'NOT_ALLOWED' : 'DISK', `${path} cannot be written: ${messageOf(error)}`, {
    cause: error,
    details: { file: path },
    suggestions: ['XDG_CONFIG_HOME=DIR for another place'],
  });
}
