/** Implements `task attach`: connects the user's terminal to a task until it terminates or the user detaches. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { createTaskOutputWriter } from '../../shared/logs/task-output.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { waitForTaskOutcome } from '../../shared/tasks/wait-for-termination.js';
import type { RelaySessionOptions } from './relay-session.js';
import { relayTerminal } from './relay-terminal.js';
import { agentTooOldError, findContainer, type TaskContainer, type TaskReference } from './task-container.js';

export interface AttachOptions extends TaskReference {
  readonly input: boolean;
}

/** Returns the task's exit status, or 0 if the user detaches first. */
export async function attachToTask(options: AttachOptions, session: ClusterSession): Promise<number> {
  const task = await findContainer(options, session);
  const interrupts = new InterruptSignalListener(1);
  const { console } = session;
  const { printMessage, write } = createTaskOutputWriter(interrupts);
  try {
    if (task.hasTerminal && options.input) console.hint('mesoctl: Ctrl-p Ctrl-q detaches and leaves the task running');
    const job: RelaySessionOptions = {
      address: task.address,
      containerId: task.containerId,
      call: { type: 'ATTACH_CONTAINER_OUTPUT', attach_container_output: { container_id: task.containerId } },
      hasTerminal: task.hasTerminal,
      forcesRedraw: true,
      input: options.input ? 'forwarded' : 'none',
      write,
      onInputBusy: () => printMessage('another client is attached to the input; this session is read-only'),
      leave: interrupts.stage(0),
    };
    const outcome = await relayTerminal(job, printMessage).catch((error: unknown) => {
      throw explainFailure(error, task);
    });
    if (outcome !== 'ended') {
      console.printMessage(`mesoctl: detached from ${task.taskId}, which keeps running`);
      return outcome === 'detached' ? 0 : 128 + (interrupts.first?.signal ?? 0);
    }
    const { exitStatus, problem } = await waitForTaskOutcome(task.task, session, interrupts.stage(0));
    if (problem !== undefined) console.printMessage(`mesoctl: ${problem}`);
    return exitStatus;
  } finally {
    interrupts.close();
  }
}

/** Explains a failed attach. Only a task launched with a terminal or with stdin can be attached to. */
function explainFailure(error: unknown, { hostname, taskId }: TaskContainer): unknown {
  if (!(error instanceof MesoError) || error.details.status !== 500) return agentTooOldError(error, hostname) ?? error;
  return new MesoError('REFUSED', `${taskId} was launched without a terminal: there is nothing to attach to`, {
    cause: error,
    details: error.details,
    suggestions: [sh`mesoctl task logs -f ${taskId}`, sh`mesoctl task exec -it ${taskId} -- sh`],
  });
}
