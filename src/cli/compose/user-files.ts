/** Reads the local files that a Compose file names. */
import { statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { getErrorMessage } from '../../base/error.js';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import { SECRET_LIMITS } from '../../security/secrets/secret-rules.js';
import { type FileEntry, readLocalFiles } from '../config-files/local-files.js';
import { readFileUpTo } from '../input/read-bytes.js';
import type { Diagnostics } from './diagnostics.js';
import { type DotenvContext, type Interpolation, parseDotenv } from './variables.js';

function attempt<T>(read: () => T): T | Rejection {
  try {
    return read();
  } catch (error) {
    return reject('invalid', getErrorMessage(error));
  }
}

/**
 * Returns the type of `path`, or undefined if it is missing. After any other error it returns `file`, so that the
 * caller tries to read the path and reports that error.
 */
export function typeOfPath(path: string): 'directory' | 'file' | undefined {
  const isDirectory = attempt(() => statSync(path, { throwIfNoEntry: false })?.isDirectory());
  if (isDirectory === undefined) return undefined;
  return isDirectory === true ? 'directory' : 'file';
}

/** Reads a text file. Returns undefined if it is missing or a directory, such as a Python environment named .env. */
export function readText(path: string): string | undefined | Rejection {
  return typeOfPath(path) === 'file' ? attempt(() => readTextFileSync(path)) : undefined;
}

export function readSecretFile(path: string): Uint8Array | Rejection {
  const { valueBytes } = SECRET_LIMITS;
  return attempt(() => readFileUpTo(path, valueBytes) ?? reject('invalid', `it exceeds ${valueBytes / 1024} KiB`));
}

/** Returns the permission bits of a regular file in octal. */
export function modeOf(path: string): string | undefined {
  const stats = attempt(() => statSync(path));
  return !isRejection(stats) && stats.isFile() ? (stats.mode & 0o777).toString(8).padStart(4, '0') : undefined;
}

/** Reads the file `path`, or the files below it, as entries at `target`. Executable files stay executable. */
export function readEntries(target: string, path: string): readonly FileEntry[] | Rejection {
  return readLocalFiles(target, path, { allowsEmpty: true, keepsExecutable: true });
}

export interface EnvFile {
  readonly path: string;
  /** The directory against which a relative `path` is resolved. */
  readonly directory: string;
  readonly required: boolean;
  readonly format?: 'raw' | undefined;
}

/** As in Compose, an earlier group takes precedence, while within a group a later file does. */
export type EnvFileGroups = readonly (readonly EnvFile[])[];

/** Returns the files `paths`, which must exist, or else the optional `.env` of `directory`. */
export function listEnvFiles(paths: readonly string[] | undefined, directory: string): readonly EnvFile[] {
  return (paths ?? ['.env']).map((path) => ({ path, directory, required: paths !== undefined }));
}

/** Reads the variables of `groups` and merges them with `given`, which takes precedence. */
export function readVariables(
  given: ReadonlyMap<string, string>,
  groups: EnvFileGroups,
  report: Diagnostics,
): Map<string, string> {
  const known = new Map(given);
  for (const files of groups)
    for (const [name, value] of readEnvFiles(files, (one) => known.get(one), report))
      if (!known.has(name)) known.set(name, value);
  return known;
}

/** Replaces a leading `~` with the user's home directory. */
export function expandHome(path: string, environment: ReadonlyMap<string, string>): string {
  return path.startsWith('~') ? join(environment.get('HOME') ?? homedir(), path.slice(1)) : path;
}

export function readEnvFiles(
  list: readonly EnvFile[],
  lookUp: Interpolation['lookUp'],
  { fail, limit, warn }: Diagnostics,
): Map<string, string> {
  const values = new Map<string, string>();
  for (const { directory, format, path, required } of list) {
    const text = readText(resolve(directory, path));
    const context: DotenvContext = {
      lookUp,
      limit,
      fail: (why) => fail(`${path} ${why}`),
      warn: (why) => warn(`${path} ${why}`),
    };
    if (isRejection(text)) fail(`cannot read ${path}: ${text.message}`);
    else if (text !== undefined) parseDotenv(text, values, context, format === 'raw');
    else if (required) fail(`the env file ${path} does not exist: create it, or correct the path`);
  }
  return values;
}
