/** Paths in the work directory of an agent. */
import { readlinkSync } from 'node:fs';
import { join } from 'node:path';

/** The directory with the sandboxes of the agent's current id. Throws if the agent has never registered. */
export function frameworksDir(workDir: string): string {
  return join(workDir, 'slaves', readlinkSync(join(workDir, 'meta/slaves/latest')), 'frameworks');
}
