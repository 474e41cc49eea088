/** Directory operations shared by the crash-safe changes to volumes. */
import { constants } from 'node:fs';
import { type FileHandle, lstat, open } from 'node:fs/promises';

/** Directory that mkfs creates on a dedicated file system. File system tools expect it to exist. */
export const LOST_AND_FOUND = 'lost+found';

/** Opens a directory without following a link in the last component. */
export function openDirectory(path: string): Promise<FileHandle> {
  return open(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
}

/** Calls `use` with an open directory and a path to it that no rename can redirect. Child processes can use the path too. */
export async function withDirectory<T>(
  path: string,
  use: (pinnedPath: string, handle: FileHandle) => Promise<T>,
): Promise<T> {
  const directory = await openDirectory(path);
  try {
    return await use(`/proc/${process.pid}/fd/${directory.fd}`, directory);
  } finally {
    await directory.close();
  }
}

export function syncDirectory(path: string): Promise<void> {
  return withDirectory(`${path}/.`, (_, directory) => directory.sync());
}

export async function exists(path: string): Promise<boolean> {
  try {
    await lstat(path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}
