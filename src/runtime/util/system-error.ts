/** Human-readable descriptions of system errors. Pure. */
import { messageOf } from '../../base/error.js';

const REASON_OF_ERRNO: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk quota is used up',
  EACCES: 'permission denied',
  ENOENT: 'there is no such file',
  EISDIR: 'there is a directory of that name',
  // Extraction does not follow symbolic links.
  ENOTDIR: 'a file or a link is in the place of a directory',
  ELOOP: 'a file or a link is in the place of a directory',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'the connection was cut',
  ENOTFOUND: 'no such host',
  EAI_AGAIN: 'the name of the host cannot be resolved now',
};

/** Describes a system error without its system call and path. */
export function describeSystemError(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException;
  const known = code === undefined ? undefined : REASON_OF_ERRNO[code];
  const said = /^[A-Z]+: ([^,]+), /.exec(messageOf(error))?.[1];
  return known ?? said ?? (messageOf(error) || (code ?? 'it failed'));
}
