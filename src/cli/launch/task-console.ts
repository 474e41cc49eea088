/** `task launch -i` and `-t`: the user's own streams become those of the task that is launched. */
import { MesoError } from '../../base/error.js';
import type { SessionPlace } from '../../client/container-session.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { INPUT_LABEL } from '../../wire/launch-label.js';
import type { Output } from '../task/output.js';
import { sizeOfTerminal } from '../task/own-terminal.js';
import { passOnInput } from '../task/relay-session.js';
import { relayTerminal } from '../task/relay-terminal.js';

export interface TaskConsole {
  /** What the task is launched with. */
  readonly task: Pick<mesos.TaskInfo, 'container' | 'labels'>;
  /** True if `join` shows the output, for low latency on a terminal. Redirected output is read from the logs, which lose nothing. */
  readonly showsOutput: boolean;
  /** Once it runs. Resolves at its end, or when `over` aborts; false: nothing of it was shown here. */
  join(address: SessionPlace, containerId: mesos.ContainerID, over: AbortSignal): Promise<boolean>;
}

export interface ConsoleFlags {
  readonly interactive: boolean;
  readonly tty: boolean;
}

/** `onInputLost`: the task waits for input that never comes. undefined: neither was asked for. */
export function openTaskConsole(
  { interactive, tty }: ConsoleFlags,
  { say, write }: Output,
  onInputLost: () => void,
): TaskConsole | undefined {
  const showsOutput = process.stdout.isTTY === true;
  if (tty)
    return {
      showsOutput,
      task: { container: { type: 'MESOS', tty_info: { window_size: sizeOfTerminal() } } },
      join: (address, containerId, leave) =>
        relayTerminal(
          {
            address,
            containerId,
            call: { type: 'ATTACH_CONTAINER_OUTPUT', attach_container_output: { container_id: containerId } },
            hasTerminal: true,
            input: interactive ? 'passed-on' : 'none',
            canDetach: false,
            write: showsOutput ? write : () => Promise.resolve(),
            leave,
          },
          say,
        ).then(
          () => true,
          (error: unknown) => {
            // It was over before we came: its log has everything.
            if (error instanceof MesoError && error.code === 'NOT_FOUND') return false;
            say(error instanceof Error ? error.message : String(error));
            return true;
          },
        ),
    };
  if (!interactive) return undefined;
  return {
    showsOutput: false,
    task: { labels: { labels: [INPUT_LABEL] } },
    join: async (address, containerId, over) => {
      const stop = passOnInput(address, containerId, () => {
        if (over.aborted) return;
        say('the connection to the agent was lost, and some of the input with it');
        onInputLost();
      });
      over.addEventListener('abort', stop, { once: true });
      return true;
    },
  };
}
