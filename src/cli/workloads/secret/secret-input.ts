/** Parses `--secret`, `--secret-file`, `--config-file` and `--pull-secret`, and reads the configuration files. */

import { invalidFlagError, unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { isRejection } from '../../../base/rejection.js';
import { parseSecretReference } from '../../../security/secrets/secret-rules.js';
import type { FileEntry } from '../../../services/spec/common-spec.js';
import { parseFileMode } from '../../../wire/file-modes.js';
import { readLocalFiles } from '../../shared/files/local-files.js';
import { invalidFlagFileError } from '../../shared/input/flag-file.js';

export interface TaskSecretFlags {
  readonly secret?: readonly string[] | undefined;
  readonly 'secret-file'?: readonly string[] | undefined;
  readonly 'config-file'?: readonly string[] | undefined;
  readonly 'pull-secret'?: string | undefined;
}

/** One use of a file flag. Its entries replace the files of the same kind at and below `path`. */
interface FileEdit {
  readonly flag: '--secret-file' | '--config-file';
  readonly path: string;
  /** The mode that the flag specifies. Without it, an entry has a mode only if its local file is executable. */
  readonly mode?: string;
  /** Empty for a removal. */
  readonly entries: readonly FileEntry[];
}

export interface SecretInput {
  /** Secrets by variable name. Undefined removes the variable. */
  readonly variables: ReadonlyMap<string, string | undefined>;
  readonly files: readonly FileEdit[];
  /** An empty string removes the pull secret. */
  readonly pullSecret: string | undefined;
}

/** Returns undefined if none of the flags is set. `canRemove` accepts the removal forms. Throws BAD_INPUT naming the flag. */
export function loadSecretInput(flags: TaskSecretFlags, { canRemove = false } = {}): SecretInput | undefined {
  const {
    'config-file': configFiles = [],
    'pull-secret': pullSecret,
    secret = [],
    'secret-file': secretFiles = [],
  } = flags;
  if (secret.length + secretFiles.length + configFiles.length === 0 && pullSecret === undefined) return undefined;
  const split = (flag: string, form: string, text: string): readonly [string, string | undefined] => {
    const [, key, value] = /^([^=]+)=(.+)$/s.exec(text) ?? (canRemove ? /^([^=]+)-$/.exec(text) : null) ?? [];
    if (key === undefined) throw invalidFlagError(flag, `${JSON.stringify(text)} is not ${form}`);
    return [key, value];
  };
  const variables = new Map(secret.map((text) => split('--secret', 'NAME=SECRET, as in DB_PASSWORD=shop/db', text)));
  // The text is not quoted, because it may be the value itself.
  for (const [name, source] of variables)
    if (source !== undefined && isRejection(parseSecretReference(source)))
      throw invalidFlagError(
        '--secret',
        `${name} must be set to the name of a secret, such as shop/db or shop/db@3. Store the value with "mesoctl secret set"`,
      );
  if (pullSecret !== undefined && !(canRemove && pullSecret === ''))
    unwrapParsedFlag('--pull-secret', parseSecretReference(pullSecret));
  const files = [
    // Secrets come last, so that one can replace a file of a directory.
    ...configFiles.map((text) =>
      loadFileEdit('--config-file', ...split('--config-file', 'PATH=FILE, as in site.conf=./site.conf', text)),
    ),
    ...secretFiles.map((text) =>
      loadFileEdit('--secret-file', ...split('--secret-file', 'PATH=SECRET, as in tls.key=shop/tls.key', text)),
    ),
  ];
  return { variables, files, pullSecret };
}

function loadFileEdit(flag: FileEdit['flag'], path: string, value: string | undefined): FileEdit {
  if (value === undefined) return { flag, path, entries: [] };
  const [, source = value, modeText] = /^(.*),mode=([^,]*)$/s.exec(value) ?? [];
  if (modeText !== undefined && parseFileMode(modeText) === undefined)
    throw invalidFlagError(flag, `invalid mode "${modeText}": expected octal permission bits from 0000 to 0777`);
  const mode = modeText === undefined ? {} : { mode: modeText.padStart(4, '0') };
  if (flag === '--secret-file') {
    unwrapParsedFlag(flag, parseSecretReference(source));
    return { flag, path, ...mode, entries: [[path, { secret: source, ...mode }]] };
  }
  const entries = readLocalFiles(path, source, { allowsPipe: true, keepsExecutable: true });
  if (isRejection(entries)) throw invalidFlagFileError(flag, source, entries.message);
  return { flag, path, ...mode, entries: entries.map(([below, file]) => [below, { ...file, ...mode }]) };
}

export function requireImageForPullSecret(input: SecretInput, hasImage: boolean): void {
  if (input.pullSecret && !hasImage) throw invalidFlagError('--pull-secret', 'requires --image');
}
