/** Reads the last output line of a task's failed health check from its sandbox. */
import { replaceControlChars } from '../../../views/text/width.js';
import { CHECK_OUTPUT_FILE } from '../../../wire/task-notices.js';
import type { ClusterSession } from '../sessions/session.js';
import { openSandbox } from '../tasks/open-sandbox.js';

const TIMEOUT_MS = 5_000;
const MAX_BYTES = 4_096;

/** Returns a sentence that quotes the failed check's output. Undefined if there is none or it cannot be read. */
export async function describeCheckOutput(taskId: string, session: ClusterSession): Promise<string | undefined> {
  try {
    const request = { reference: taskId, framework: undefined, subject: 'logs', canWait: false } as const;
    const { agent, path } = await openSandbox(request, { ...session, timeoutMs: TIMEOUT_MS });
    const { data } = await agent
      .readFile(`${path}/${CHECK_OUTPUT_FILE}`, 0, MAX_BYTES, AbortSignal.timeout(TIMEOUT_MS))
      .finally(() => agent.close());
    const line = Buffer.from(data).toString().trim();
    return line === '' ? undefined : `The health check printed: ${replaceControlChars(line)}`;
  } catch {
    return undefined;
  }
}
