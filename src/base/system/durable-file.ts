/** Atomic file writes that survive a power failure. */
import { closeSync, fsyncSync, openSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';

/**
 * Atomically replaces `path` with a file of mode 0600 and resolves once it is synced. Not safe for concurrent writers.
 */
export async function writeDurably(path: string, text: string): Promise<void> {
  const part = `${path}.new`;
  const file = await open(part, 'w', 0o600);
  try {
    await file.writeFile(text);
    await file.datasync();
  } finally {
    await file.close();
  }
  await rename(part, path);
  await syncDirectory(dirname(path));
}

/** Fsyncs a directory to make its entries durable. Skipped on Windows, where the call fails with EPERM. */
export async function syncDirectory(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

export function syncDirectorySync(directory: string): void {
  const descriptor = openSync(directory, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
