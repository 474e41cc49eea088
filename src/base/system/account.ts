/**
 * The Unix user that runs this process. In containers this is often a uid without an /etc/passwd entry, which makes
 * Node's user lookups throw.
 */
import { homedir, userInfo } from 'node:os';

/** Returns the current user name, or the uid as a string if the lookup fails. Agents accept both. */
export function currentUserName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.geteuid?.() ?? '');
  }
}

/**
 * Sets defaults for HOME (`/`, as container engines do) and SHELL if the user has no /etc/passwd entry. Some libraries
 * look these up at load time and would otherwise throw.
 */
export function setUserEnvDefaults(env: NodeJS.ProcessEnv): void {
  try {
    homedir();
    userInfo();
  } catch {
    env.HOME ??= '/';
    env.SHELL ??= '/bin/sh';
  }
}
