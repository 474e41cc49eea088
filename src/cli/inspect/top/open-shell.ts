/** Implements the `e` key of `top`: suspends the UI and runs the equivalent of `mesoctl task exec -it TASK -- sh`. */
import { systemClock } from '../../../base/system/clock.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import type { OpenShellCommand } from '../../../views/control/ui-commands.js';
import type { Terminal } from '../../../views/tui/terminal.js';
import { openConsole } from '../../shared/output/console.js';
import { runInContainer } from '../../workloads/task/exec-task.js';
import { findContainer } from '../../workloads/task/task-container.js';

const TIMEOUT_MS = 10_000;
/** How long keystrokes are buffered for the shell during the task lookup. After that they go to the UI again. */
const KEYS_HELD_MS = 1_000;

/** Runs the shell and returns a message to show when the UI resumes. Throws if the shell cannot start. */
export async function openShell(
  { frameworkId, taskId }: OpenShellCommand,
  client: OperatorClient,
  terminal: Pick<Terminal, 'pauseInput' | 'runSuspended'>,
): Promise<string> {
  let lastMessage: string | undefined;
  const printMessage = (line: string) => {
    lastMessage = line.replace(/^mesoctl: /, '');
  };
  const session = {
    client,
    timeoutMs: TIMEOUT_MS,
    nowMs: () => systemClock.now().unixMs,
    console: { ...openConsole(), printMessage },
  };
  const releaseKeys = terminal.pauseInput();
  const timer = setTimeout(releaseKeys, KEYS_HELD_MS);
  const task = await findContainer({ reference: taskId, framework: frameworkId }, session)
    .catch((error: unknown) => {
      releaseKeys();
      throw error;
    })
    .finally(() => clearTimeout(timer));
  const exitStatus = await terminal.runSuspended(() => {
    process.stdout.write(`mesoctl: opening a shell in ${task.taskId} on ${task.hostname}; exit it to return to top\n`);
    return runInContainer({ words: ['sh'], interactive: true, tty: true, write }, task, session);
  });
  return lastMessage ?? `The shell in ${task.taskId} exited with status ${exitStatus}.`;
}

/** Writes to stdout without error handling, because `top` already exits when the terminal disconnects. */
function write(_name: 'stdout' | 'stderr', data: Uint8Array): Promise<void> {
  return new Promise((resolve) => {
    process.stdout.write(data, () => resolve());
  });
}
