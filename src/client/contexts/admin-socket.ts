/** Locates the local master's admin socket. Any user that can open it is a cluster administrator. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ADMIN_SOCKET_RELATIVE_PATH, defaultWorkDir } from '../../base/system/work-dir.js';

export interface AdminSocket {
  readonly path: string;
  /** Whether MESOCTL_ADMIN_SOCKET named the socket. If so, a failure to use it is an error. */
  readonly isNamed: boolean;
}

/**
 * Returns the configured socket or the one in this user's default master work directory, or undefined if there is none.
 */
export function findAdminSocket(env: NodeJS.ProcessEnv): AdminSocket | undefined {
  const { MESOCTL_ADMIN_SOCKET: named = '' } = env;
  if (named !== '') return { path: named, isNamed: true };
  const path = join(defaultWorkDir('master', { isRoot: process.geteuid?.() === 0, env }), ADMIN_SOCKET_RELATIVE_PATH);
  return existsSync(path) ? { path, isNamed: false } : undefined;
}
