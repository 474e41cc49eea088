/** Paths of the checkpoint in the agent's work directory. */
import { join } from 'node:path';

/** Returns the checkpoint directory, which must be hidden from tasks. */
export function checkpointDirectory(workDir: string): string {
  return join(workDir, 'checkpoint');
}

export function checkpointFile(directory: string): string {
  return join(directory, 'agent.sqlite');
}
