/** Implements `task launch -i` and `-t`, which connect the user's streams to the launched task. */
import { isNotFound } from '../../../base/error.js';
import type { SessionEndpoint } from '../../../client/container-session.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { ATTACHED_INPUT_LABEL } from '../../../wire/launch-label.js';
import type { TaskOutputWriter } from '../../shared/logs/task-output.js';
import { getTerminalSize } from '../task/local-terminal.js';
import { forwardStdin } from '../task/relay-session.js';
import { relayTerminal } from '../task/relay-terminal.js';

export interface TaskConsole {
  /** Fields to add to the TaskInfo. */
  readonly task: Pick<mesos.TaskInfo, 'container' | 'labels'>;
  /** True if `join` shows the output, for low latency on a terminal. Redirected output is read from the logs, which lose nothing. */
  readonly showsOutput: boolean;
  /**
   * Connects to the running task until it terminates or `finished` aborts. Resolves to false if no output was displayed.
   */
  join(address: SessionEndpoint, containerId: mesos.ContainerID, finished: AbortSignal): Promise<boolean>;
}

export interface ConsoleFlags {
  readonly interactive: boolean;
  readonly tty: boolean;
  /** Sends the terminal's size on attaching, for a task that was launched without a size. */
  readonly forcesRedraw?: boolean;
}

/**
 * Returns undefined without `-i` or `-t`. `onInputLost` is called if stdin data is lost, since the task might wait for
 * it forever.
 */
export function openTaskConsole(
  { forcesRedraw, interactive, tty }: ConsoleFlags,
  { printMessage, write }: TaskOutputWriter,
  onInputLost: () => void,
): TaskConsole | undefined {
  const showsOutput = process.stdout.isTTY === true;
  if (tty)
    return {
      showsOutput,
      task: { container: { type: 'MESOS', tty_info: { window_size: getTerminalSize() } } },
      join: (address, containerId, leave) =>
        relayTerminal(
          {
            address,
            containerId,
            call: { type: 'ATTACH_CONTAINER_OUTPUT', attach_container_output: { container_id: containerId } },
            hasTerminal: true,
            input: interactive ? 'forwarded' : 'none',
            forcesRedraw,
            canDetach: false,
            write: showsOutput ? write : () => Promise.resolve(),
            leave,
          },
          printMessage,
        ).then(
          () => true,
          (error: unknown) => {
            // The task terminated before the attach, so its log has all the output.
            if (isNotFound(error)) return false;
            printMessage(error instanceof Error ? error.message : String(error));
            return true;
          },
        ),
    };
  if (!interactive) return undefined;
  return {
    showsOutput: false,
    task: { labels: { labels: [ATTACHED_INPUT_LABEL] } },
    join: (address, containerId, finished) => {
      const onFailure = () => {
        if (finished.aborted) return;
        printMessage('lost the connection to the agent; some input was not delivered');
        onInputLost();
      };
      if (finished.aborted) return Promise.resolve(true);
      const stop = forwardStdin(address, containerId, onFailure);
      finished.addEventListener('abort', stop, { once: true });
      return Promise.resolve(true);
    },
  };
}
