/** Default locations of a daemon's work directory and admin socket. */

import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import type { FlagContext } from '../flags/flag.js';
import { sh } from '../text/shell-word.js';

/** Returns a directory under /var/lib for root, and under the XDG state directory for other users. */
export function defaultWorkDir(daemon: string, { isRoot, env }: FlagContext): string {
  if (isRoot) return `/var/lib/mesoctl/${daemon}`;
  const state = env.XDG_STATE_HOME;
  return join(state?.startsWith('/') ? state : join(homedir(), '.local/state'), 'mesoctl', daemon);
}

/** Path relative to a master's work directory. Any user who can open the socket is a cluster admin. */
export const ADMIN_SOCKET_RELATIVE_PATH = 'security/admin.sock';

/**
 * Returns the CLI prefix for reaching the admin socket of the master in `workDir`. Otherwise, the CLI looks only in the
 * default directory.
 */
export function adminCliCommandPrefix(workDir: string, isRoot: boolean): string {
  if (workDir === defaultWorkDir('master', { isRoot: true, env: {} })) return 'sudo mesoctl';
  const command = sh`MESOCTL_ADMIN_SOCKET=${resolve(workDir, ADMIN_SOCKET_RELATIVE_PATH)} mesoctl`;
  return isRoot ? `sudo ${command}` : command;
}
