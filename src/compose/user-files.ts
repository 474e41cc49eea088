/** The converter's access to the user's files, and the reading of env files through it. */
import { isRejection, type Rejection } from '../base/rejection.js';
import type { Inliner } from '../services/formats/parse-definitions.js';
import type { FileEntry } from '../services/spec/common-spec.js';
import type { Diagnostics } from './diagnostics.js';
import { resolveLocal } from './local-paths.js';
import { type DotenvContext, type Interpolation, parseDotenv } from './variables.js';

/** Completes a message about a key that pasted text cannot have. */
export const DEPLOY_LOCALLY = 'run "mesoctl project deploy" on the machine that has the files';

export interface UserFiles {
  /** True for text that was pasted into the web UI, whose only file is its `.env`. */
  readonly isPasted?: boolean;
  homeDirectory(): string;
  exists(path: string): boolean;
  /**
   * Returns the type of `path`, or undefined if it is missing. After any other error it returns `file`, so that the
   * caller tries to read the path and reports that error.
   */
  typeOf(path: string): 'directory' | 'file' | undefined;
  /** Returns the permission bits of a regular file in octal. */
  modeOf(path: string): string | undefined;
  /** Returns undefined if the file is missing or a directory, such as a Python environment named .env. */
  readText(path: string): string | undefined | Rejection;
  readSecret(path: string): Uint8Array | Rejection;
  /** Reads the file `path`, or the files below it, as entries at `target`. Executable files stay executable. */
  readEntries(target: string, path: string): readonly FileEntry[] | Rejection;
  createInliner(directory: string): Inliner;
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
  files: UserFiles,
  given: ReadonlyMap<string, string>,
  groups: EnvFileGroups,
  report: Diagnostics,
): Map<string, string> {
  const known = new Map(given);
  for (const group of groups)
    for (const [name, value] of readEnvFiles(files, group, (one) => known.get(one), report))
      if (!known.has(name)) known.set(name, value);
  return known;
}

export function readEnvFiles(
  files: UserFiles,
  list: readonly EnvFile[],
  lookUp: Interpolation['lookUp'],
  { fail, limit, spend, warn }: Diagnostics,
): Map<string, string> {
  const values = new Map<string, string>();
  for (const { directory, format, path, required } of list) {
    const text = files.readText(resolveLocal(files, directory, path));
    const context: DotenvContext = {
      lookUp,
      limit,
      fail: (why) => fail(`${path} ${why}`),
      warn: (why) => warn(`${path} ${why}`),
    };
    if (isRejection(text)) fail(`cannot read ${path}: ${text.message}`);
    else if (text !== undefined) parseDotenv(text, values, context, format === 'raw');
    else if (required) fail(`the env file ${path} does not exist: create it, or correct the path`);
    spend(values.size);
  }
  return values;
}
