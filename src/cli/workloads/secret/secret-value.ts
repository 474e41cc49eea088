/** Reads the value of `secret set` from a prompt, stdin or a file, or generates it. No error contains the value. */
import { randomBytes } from 'node:crypto';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { readFileUpTo, readStreamUpTo } from '../../../base/system/read-bytes.js';
import { byteOrderMarkOf } from '../../../base/text/decode-text.js';
import { SECRET_LIMITS } from '../../../security/secrets/secret-rules.js';
import { invalidFlagFileError, STDIN } from '../../shared/input/flag-file.js';
import { promptHiddenLine } from '../../shared/input/prompt-secret.js';
import type { Console } from '../../shared/output/console.js';

export interface SecretValueFlags {
  readonly file?: string | undefined;
  readonly generate?: boolean | undefined;
  readonly 'allow-empty'?: boolean | undefined;
}

type Stdin = AsyncIterable<Uint8Array> & { readonly isTTY?: boolean };

const GENERATED_BYTES = 32;
const MAX_BYTES = SECRET_LIMITS.valueBytes;

/** Returns the value for the secret `name`. Throws BAD_INPUT if it is unreadable, too large, or empty without `--allow-empty`. */
export async function readSecretValue(
  name: string,
  flags: SecretValueFlags,
  stdin: Stdin,
  console: Console,
): Promise<Buffer> {
  const { file, generate } = flags;
  if (generate === true) return Buffer.from(randomBytes(GENERATED_BYTES).toString('base64url'));
  let value: Buffer | undefined;
  if (file !== undefined && file !== STDIN) value = readFile(file);
  else if (stdin.isTTY === true) value = await prompt(name, console);
  else value = await (file === STDIN ? readStreamUpTo(stdin, MAX_BYTES) : readWithoutNewline(stdin, console));
  if (value === undefined || value.length > MAX_BYTES)
    throw new MesoError(
      'BAD_INPUT',
      `the value of ${name} exceeds the limit of ${MAX_BYTES / 1024} KiB; nothing was changed`,
    );
  // Empty input usually comes from a failed command in a pipeline, and storing it would restart apps without a password.
  if (value.length === 0 && flags['allow-empty'] !== true)
    throw new MesoError('BAD_INPUT', `the value of ${name} is empty; nothing was changed`, {
      suggestions: ['--allow-empty to store an empty value', '--keep-value to change only the roles'],
    });
  if (byteOrderMarkOf(value) !== undefined)
    console.printMessage(
      `Warning: the value of ${name} starts with a byte-order mark, which tasks receive as part of it. If that is unintended, save it as UTF-8 without BOM and set it again.`,
    );
  return value;
}

function readFile(path: string): Buffer | undefined {
  try {
    return readFileUpTo(path, MAX_BYTES);
  } catch (error) {
    throw invalidFlagFileError('--file', path, getErrorMessage(error), error);
  }
}

async function prompt(name: string, console: Console): Promise<Buffer> {
  const text = await promptHiddenLine(`Value of ${name} (hidden; the final newline is not stored): `, console);
  if (text === undefined) throw new MesoError('BAD_INPUT', 'no value was entered; nothing was changed');
  if (text.includes('\n'))
    throw new MesoError('BAD_INPUT', 'the prompt accepts only one line; nothing was changed', {
      suggestions: ['--file FILE for a value with several lines'],
    });
  return Buffer.from(text);
}

async function readWithoutNewline(stdin: Stdin, console: Console): Promise<Buffer | undefined> {
  const bytes = await readStreamUpTo(stdin, MAX_BYTES + '\r\n'.length);
  const newline = /\r?\n$/.exec(bytes?.subarray(-2).toString('latin1') ?? '')?.[0];
  if (newline === undefined) return bytes;
  console.printMessage('Removed the final newline from the input. To keep it, use: --file -');
  return bytes?.subarray(0, -newline.length);
}
