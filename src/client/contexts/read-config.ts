/** Reads the CLI configuration file as YAML. */
import { getErrorMessage, MesoError } from '../../base/error.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import type { Document } from '../../base/text/yaml.js';
import { parseYamlForEditing } from '../../base/text/yaml-text.js';

/**
 * Returns undefined if the file does not exist. Throws BAD_INPUT if it is unreadable, with the line number for a syntax
 * error.
 */
export function readConfig(path: string): Document | undefined {
  const text = readIfThere(path);
  return text === undefined ? undefined : parseYamlForEditing(text, path, { merge: true }).document;
}

function readIfThere(path: string): string | undefined {
  try {
    return readTextFileSync(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw new MesoError('BAD_INPUT', `${path}: ${getErrorMessage(error)}`, { cause: error, details: { file: path } });
  }
}
