/**
 * The umask of a process with agents. Tasks of other users pass through what an agent makes, on the way to sandboxes, volumes and images; so it
 * is not left to whoever started the process. What is secret has a mode of its own, or lies in a directory that has.
 */

/** Also that of tasks, which their supervisor sets. */
const AGENT_UMASK = 0o022;

/** Before anything is made, and in the main thread. Returns the one that the process had. */
export function takeAgentUmask(): number {
  return process.umask(AGENT_UMASK);
}

/** A process that `start` spawns before it returns inherits `umask`. */
export function withUmask<T>(umask: number, start: () => T): T {
  const own = process.umask(umask);
  try {
    return start();
  } finally {
    process.umask(own);
  }
}
