/** Detects input that is redirected to `job run`, which passes it on only with `-i`. */
import { readFile, stat } from 'node:fs/promises';

/**
 * Returns a warning if `fd` is a file with content that no program has read yet. A loop such as `while read` has read from
 * its file, and a pipe may belong to a CI job, so neither is meant for the run.
 */
export async function describeIgnoredInput(hasSeveralTasks: boolean, fd = 0): Promise<string | undefined> {
  try {
    const file = await stat(`/proc/self/fd/${fd}`);
    const isUnread = /^pos:\s+0$/m.test(await readFile(`/proc/self/fdinfo/${fd}`, 'utf8'));
    if (!file.isFile() || file.size === 0 || !isUnread) return undefined;
  } catch {
    // The descriptor is closed, or the system has no /proc.
    return undefined;
  }
  const fix = hasSeveralTasks ? 'Redirect' : 'Add -i, or redirect';
  return `the run does not get this command's standard input. ${fix} inside the quoted command: -- 'PROGRAM <FILE'`;
}
