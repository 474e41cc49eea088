/** Distinguishes a full disk or exhausted quota, which is recoverable, from a broken disk. */
import { closeSync, fsyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

const PROBE = 'probe';
const PROBE_BYTES = 64 * 1024;

/** Whether `error`, thrown by a SQLite or Node write in `directory`, was caused by a full disk or quota. */
export function isDiskFull(directory: string, error: unknown): boolean {
  const code = codeOf(error);
  if (code === 'SQLITE_FULL' || isOutOfSpace(code)) return true;
  // SQLite hides errno and only distinguishes ENOSPC on writes, so a test write finds the cause.
  return code.startsWith('SQLITE_IOERR') && isOutOfSpace(probe(directory));
}

function isOutOfSpace(code: string): boolean {
  return code === 'ENOSPC' || code === 'EDQUOT';
}

function codeOf(error: unknown): string {
  return String((error as { readonly code?: unknown }).code);
}

/** Writes a test file and returns the error code, or '' on success. */
function probe(directory: string): string {
  const path = join(directory, PROBE);
  try {
    const descriptor = openSync(path, 'w', 0o600);
    try {
      writeSync(descriptor, Buffer.alloc(PROBE_BYTES));
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
    return '';
  } catch (error) {
    return codeOf(error);
  } finally {
    rmSync(path, { force: true });
  }
}
