/**
 * Implements `task exec`: runs a program in a task's container, connected to the user's streams, and exits with its
 * status.
 */
import { MesoError } from '../../../base/error.js';
import { SIGINT } from '../../../base/signals.js';
import { pause } from '../../../base/system/pause.js';
import { randomUuid } from '../../../base/system/random.js';
import { sh } from '../../../base/text/shell-word.js';
import { AgentClient } from '../../../client/agent-client.js';
import { taskStateLabel } from '../../../views/fields/entities/task.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isTerminal } from '../../../wire/task-state.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { createTaskOutputWriter, type TaskOutputWriter } from '../../shared/logs/task-output.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { commandFromArgs } from './command-args.js';
import { getTerminalEnvVars, getTerminalSize } from './local-terminal.js';
import { type RelaySessionOptions, relaySession } from './relay-session.js';
import { agentTooOldError, findContainer, type TaskContainer, type TaskReference } from './task-container.js';

export interface ExecOptions extends TaskReference {
  /** Command to run. Multiple words are treated as a program and its arguments. */
  readonly words: readonly string[];
  /** Extra arguments before `--`, or all extra arguments if `--` is missing. They cause a usage error. */
  readonly misplaced: readonly string[];
  readonly interactive: boolean;
  readonly tty: boolean;
  /** User to run the command as. Defaults to the task's user. */
  readonly user?: string | undefined;
}

export interface RunInContainerOptions extends Pick<ExecOptions, 'interactive' | 'tty' | 'user' | 'words'> {
  /** Receives the output. The default writes to this process's streams and handles a closed pipe. */
  readonly write?: TaskOutputWriter['write'] | undefined;
  /** Stops waiting for the command, as a second Ctrl-C does. */
  readonly signal?: AbortSignal | undefined;
}

/** SIGKILL and SIGTERM, which all processes in a container receive when its task is killed. */
const KILL_SIGNALS: readonly number[] = [9, 15];
/** The first Ctrl-C goes to the program, and the second stops this command. */
const INTERRUPT_STAGES = 2;
const AGENT_TIMEOUT_MS = 10_000;
const MAX_STATE_POLLS = 10;
const STATE_POLL_INTERVAL_MS = 100;

/** Finds a task's container, runs a command in it and returns the exit status. */
export async function execInTask(options: ExecOptions, session: ClusterSession): Promise<number> {
  validateExecArgs(options);
  return runInContainer(options, await findContainer(options, session), session);
}

/** Runs a command in the given container and returns the exit status. */
export async function runInContainer(
  options: RunInContainerOptions,
  task: TaskContainer,
  session: Pick<ClusterSession, 'client' | 'console'>,
): Promise<number> {
  const { access } = task.address;
  const agent = new AgentClient({ agent: task.address, access, timeoutMs: AGENT_TIMEOUT_MS });
  const interrupts = new InterruptSignalListener(INTERRUPT_STAGES);
  const containerId: mesos.ContainerID = { value: randomUuid(), parent: task.containerId };
  try {
    const leave = forwardInterrupt(interrupts, () =>
      agent.call({ type: 'KILL_CONTAINER', kill_container: { container_id: containerId, signal: SIGINT } }),
    );
    const outcome = await relaySession({
      ...jobOf(options, containerId),
      address: task.address,
      write: options.write ?? createTaskOutputWriter(interrupts).write,
      leave: options.signal ? AbortSignal.any([leave, options.signal]) : leave,
    }).catch((error: unknown) => {
      throw explainFailure(error, task);
    });
    if (outcome === 'left') return 128 + (interrupts.first?.signal ?? SIGINT);
    if (outcome === 'ended') return await exitStatusOf(agent, containerId, task, session);
    session.console.printMessage(
      `mesoctl: detached from ${task.taskId}; the command was killed, and the task keeps running`,
    );
    return 0;
  } finally {
    interrupts.close();
    agent.close();
  }
}

/** Requires the command to follow `--`. Otherwise its flags could not be distinguished from mesoctl's. */
export function validateExecArgs(
  { misplaced, reference, words }: Pick<ExecOptions, 'misplaced' | 'reference' | 'words'>,
  noun: 'task' | 'app' = 'task',
): void {
  if (words.length > 0 && misplaced.length === 0) return;
  const command = [...misplaced, ...words];
  throw new MesoError('BAD_INPUT', `expected the ${noun}, followed by -- and the command`, {
    suggestions: [
      command.length === 0
        ? sh`mesoctl ${noun} exec -it ${reference} -- sh`
        : sh`mesoctl ${noun} exec ${reference} -- ${command}`,
    ],
  });
}

function jobOf(
  { interactive, tty, user, words }: RunInContainerOptions,
  containerId: mesos.ContainerID,
): Pick<RelaySessionOptions, 'call' | 'containerId' | 'hasTerminal' | 'input'> {
  const variables = Object.entries(tty ? getTerminalEnvVars() : {}).map(([name, value]) => ({ name, value }));
  const command: mesos.CommandInfo = { ...commandFromArgs(words), environment: { variables }, user };
  const container: mesos.ContainerInfo | undefined = tty
    ? { type: 'MESOS', tty_info: { window_size: getTerminalSize() } }
    : undefined;
  return {
    containerId,
    call: {
      type: 'LAUNCH_NESTED_CONTAINER_SESSION',
      launch_nested_container_session: { container_id: containerId, command, container },
    },
    hasTerminal: tty,
    input: interactive ? 'forwarded' : 'closed',
  };
}

/** Forwards the first Ctrl-C to the program. The returned signal aborts on a second Ctrl-C or on any other signal. */
function forwardInterrupt(interrupts: InterruptSignalListener, interruptProgram: () => Promise<unknown>): AbortSignal {
  const leave = new AbortController();
  interrupts.stage(0).addEventListener('abort', () => {
    if (interrupts.first?.signal === SIGINT) void interruptProgram().catch(() => leave.abort());
    else leave.abort();
  });
  interrupts.stage(1).addEventListener('abort', () => leave.abort());
  return leave.signal;
}

function explainFailure(error: unknown, { hostname, taskId }: TaskContainer): unknown {
  if (!(error instanceof MesoError) || error.code !== 'BAD_INPUT') return agentTooOldError(error, hostname) ?? error;
  return new MesoError(
    'LAUNCH_FAILED',
    `${hostname} cannot run the command in ${taskId}: ${String(error.details.reason)}`,
    {
      cause: error,
      details: error.details,
    },
  );
}

async function exitStatusOf(
  agent: AgentClient,
  containerId: mesos.ContainerID,
  { taskId }: TaskContainer,
  session: Pick<ClusterSession, 'client' | 'console'>,
): Promise<number> {
  const { exit_status: status, killedProcesses, reason } = await agent.waitForContainer(containerId);
  if (status === undefined) throw new MesoError('PROTOCOL', 'the agent reported no exit status for the command');
  const signal = status & 0x7f;
  if (reason === 'REASON_CONTAINER_LIMITATION_MEMORY')
    session.console.printMessage(`mesoctl: the command was killed because ${taskId} reached its memory limit`);
  if (KILL_SIGNALS.includes(signal)) await reportTaskTermination(taskId, session);
  // If a signal terminated the command, its children were probably exiting too.
  if (signal === 0 && killedProcesses > 0)
    session.console.printMessage(
      `mesoctl: killed ${killedProcesses} background ${killedProcesses === 1 ? 'process' : 'processes'} when the command exited. To keep a process running, run it in the foreground, or start it from the task's own command.`,
    );
  return signal === 0 ? status >> 8 : 128 + signal;
}

/**
 * Reports whether the task has terminated, the usual reason for a killed program. It polls briefly, because the
 * master's update lags.
 */
async function reportTaskTermination(
  taskId: string,
  { client, console }: Pick<ClusterSession, 'client' | 'console'>,
): Promise<void> {
  for (let attempt = 0; attempt < MAX_STATE_POLLS; attempt++) {
    const found = await client.find({ kind: 'TASKS', reference: taskId, limit: 1 }).catch(() => undefined);
    const task = found?.matches?.[0]?.task;
    if (task !== undefined && isTerminal(task.state)) {
      console.printMessage(
        `mesoctl: the command was killed because ${taskId} terminated (${taskStateLabel(task.state)})`,
      );
      return;
    }
    await pause(STATE_POLL_INTERVAL_MS);
  }
}
