/** Files that are there whole or not at all, and still there after a power failure. */
import { open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';

/** For the owner alone. Resolves when it is on the disk under its name, in place of what had that. One writer at a time. */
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

/** Makes the names in it durable. Windows has no call for that, and refuses with EPERM. */
export async function syncDirectory(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
