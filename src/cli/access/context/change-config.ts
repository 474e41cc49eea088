/**
 * Edits the CLI configuration file. Users also edit it by hand, so comments and unknown keys are preserved.
 *
 * Invariants: updates are atomic, and concurrent commands never lose each other's changes.
 */
import { mkdir, realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { type Document, parseDocument } from '../../../base/text/yaml.js';
import { readConfig } from '../../../client/contexts/read-config.js';
import { rewriteFile } from '../../../client/contexts/rewrite-file.js';

/** Applies `change` to the current document and saves it. Throws BAD_INPUT, NOT_ALLOWED, DISK or OVERLOADED. */
export async function changeConfig<T>(path: string, change: (document: Document) => T): Promise<T> {
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    let result!: T;
    // Write to the target of a symbolic link, so that the link is preserved.
    await rewriteFile(await realpath(path).catch(() => path), () => {
      const document = readConfig(path) ?? parseDocument('');
      result = change(document);
      return document.toString({ lineWidth: 0, flowCollectionPadding: false });
    });
    return result;
  } catch (error) {
    throw configWriteError(path, error);
  }
}

/** Converts a failed write to any file in the configuration directory into a `MesoError`. */
export function configWriteError(path: string, error: unknown): MesoError {
  if (error instanceof MesoError) return error;
  const { code = '' } = error as NodeJS.ErrnoException;
  const isForbidden = /^(EACCES|EPERM|EROFS)$/.test(code);
  return new MesoError(isForbidden ? 'NOT_ALLOWED' : 'DISK', `cannot write ${path}: ${getErrorMessage(error)}`, {
    cause: error,
    details: { file: path },
    suggestions: ['XDG_CONFIG_HOME=DIR to use another directory'],
  });
}
