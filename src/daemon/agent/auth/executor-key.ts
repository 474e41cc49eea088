/**
 * The key that signs executor tokens. It must survive restarts, because running executors keep their tokens. If none is
 * configured, the agent generates one in its checkpoint directory, which tasks cannot read.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { writeDurably } from '../../../base/system/durable-file.js';

const KEY_BYTES = 32;

/**
 * Loads or creates the key. `file` is --jwt-secret-key, whose entire content is the key, as in Mesos. Throws BAD_INPUT,
 * WORK_DIR_CORRUPT or DISK.
 */
export async function loadOrCreateExecutorJwtKey(file: string | undefined, directory: string): Promise<Uint8Array> {
  if (file !== undefined) return readKey(file);
  const own = join(directory, 'executor.key');
  const known = findKey(own);
  if (known !== undefined) return known;
  const made = randomBytes(KEY_BYTES).toString('base64url');
  await writeDurably(own, made);
  return Buffer.from(made);
}

function readKey(path: string): Uint8Array {
  let key: Buffer;
  try {
    key = readFileSync(path);
  } catch (error) {
    throw new MesoError('BAD_INPUT', `--jwt-secret-key ${path}: cannot read the file: ${getErrorMessage(error)}`, {
      cause: error,
    });
  }
  if (key.length === 0) throw new MesoError('BAD_INPUT', `--jwt-secret-key ${path}: the file is empty`);
  return key;
}

/**
 * Reads the generated key, if any. An unreadable key is an error, because replacing it would lock out running
 * executors.
 */
function findKey(path: string): Uint8Array | undefined {
  try {
    const key = readFileSync(path);
    return key.length === 0 ? undefined : key;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new MesoError(
      'WORK_DIR_CORRUPT',
      `cannot read the signing key for executor tokens: ${getErrorMessage(error)}`,
      {
        cause: error,
        details: { path },
        suggestions: [
          `give the agent's user read access to ${path}`,
          'or move the file aside to generate a new key; running executors will then fail to authenticate',
        ],
      },
    );
  }
}
