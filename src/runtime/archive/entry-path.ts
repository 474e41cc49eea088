/** Validates the paths of archive entries and confines them to the target directory. Pure except for Buffer. */
import { ArchiveFailure } from './archive-failure.js';
import { splitRawPath } from './raw-name.js';

export const MAX_DEPTH = 256;
const MAX_SHOWN_CHARS = 100;

/**
 * Splits an entry's path into components relative to the target directory, which `rootLabel` names in errors. As in tar,
 * leading and repeated slashes and `.` are ignored; the target itself has no components. Throws ArchiveFailure if the
 * path escapes it.
 */
export function splitEntryPath(rootLabel: string, path: string): readonly string[] {
  const components = splitRawPath(path).filter((part) => part !== '' && part !== '.');
  if (components.includes('..')) throw new ArchiveFailure(`path ${quoteTruncatedPath(path)} escapes the ${rootLabel}`);
  if (path.includes('\0')) throw invalidFileNameError(path);
  if (components.length > MAX_DEPTH)
    throw new ArchiveFailure(`path ${quoteTruncatedPath(path)} has more than ${MAX_DEPTH} components`);
  return components;
}

export function invalidFileNameError(path: string): ArchiveFailure {
  return new ArchiveFailure(`${quoteTruncatedPath(path)} is not a valid file name`);
}

/** Rethrows an error. A name or a size that exceeds the file system's limits becomes an ArchiveFailure that names the entry. */
export function rethrowForEntry(path: string, error: unknown): never {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'ENAMETOOLONG' && code !== 'EFBIG') throw error;
  const reason = code === 'EFBIG' ? 'the file is too large' : 'a name is too long';
  throw new ArchiveFailure(`cannot create ${quoteTruncatedPath(path)}: ${reason} for the file system`, {
    cause: error,
  });
}

/** Quotes and truncates a path for an error message. */
export function quoteTruncatedPath(path: string): string {
  return JSON.stringify(path.length > MAX_SHOWN_CHARS ? `${path.slice(0, MAX_SHOWN_CHARS)}...` : path);
}
