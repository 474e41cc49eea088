/** Limits the size of one ACCEPT. The masters refuse a call of more than 16 MiB, and a task carries its app's whole environment. */
import type { PlacedTask } from './placement.js';

/** Characters of JSON, each of which takes at most three bytes on the wire. */
const MAX_ACCEPT_CHARS = 4 * 1024 * 1024;

/** Returns the leading tasks that fit into one ACCEPT, and at least one. The others wait for the next offer of what these leave. */
export function fitIntoAccept(tasks: readonly PlacedTask[]): readonly PlacedTask[] {
  if (tasks.length <= 1) return tasks;
  let chars = 0;
  const end = tasks.findIndex(({ group, operations, task }) => {
    chars += JSON.stringify([group ?? task, operations]).length;
    return chars > MAX_ACCEPT_CHARS;
  });
  return end === -1 ? tasks : tasks.slice(0, Math.max(1, end));
}
