/** Names of entries in archives, as whoever unpacks them takes them: places below one directory, and nowhere else. Pure but for Buffer. */
import { ArchiveFailure } from './archive-failure.js';
import { namesInPath } from './raw-name.js';

export const MAX_DEPTH = 256;
const MAX_SHOWN_CHARS = 100;

/**
 * Every name begins at `place`, one with a leading slash too, as for tar. `.` and doubled slashes mean nothing; none is left of `place` itself.
 * Throws ArchiveFailure for what leads out of it.
 */
export function componentsIn(place: string, path: string): readonly string[] {
  const components = namesInPath(path).filter((part) => part !== '' && part !== '.');
  if (components.includes('..')) throw new ArchiveFailure(`${shortName(path)} leads out of the ${place}`);
  if (path.includes('\0')) throw noFileName(path);
  if (components.length > MAX_DEPTH) throw new ArchiveFailure(`${shortName(path)} has more than ${MAX_DEPTH} parts`);
  return components;
}

export function noFileName(path: string): ArchiveFailure {
  return new ArchiveFailure(`${shortName(path)} is no name of a file`);
}

/** For people. */
export function shortName(path: string): string {
  return JSON.stringify(path.length > MAX_SHOWN_CHARS ? `${path.slice(0, MAX_SHOWN_CHARS)}...` : path);
}
