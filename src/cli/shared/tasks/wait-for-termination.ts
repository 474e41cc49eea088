/** Waits until the master reports that a task has terminated. */
import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import type { Task } from '../../../wire/gen/mesoctl-api.js';
import { isTerminalOrCompleted } from '../../../wire/task-state.js';
import { formatReconnectNotice } from '../list/follow.js';
import type { ClusterSession } from '../sessions/session.js';
import { type TaskOutcome, taskOutcomeFromStatus } from './task-outcome.js';
import { TaskTerminationTracker } from './termination-tracker.js';

/** Poll interval for a task whose agent may not have reregistered with a new leader yet. */
const POLL_INTERVAL_MS = 1_000;
/** Maximum number of matches to fetch, since FIND also matches ID prefixes and suffixes. */
const MAX_ALIKE = 10;

/** Resolves with the terminated task, or with undefined if interrupted or if the master no longer knows it. */
export async function waitForTermination(
  task: Task,
  session: EndSession,
  interrupt: AbortSignal,
): Promise<Task | undefined> {
  if (isTerminalOrCompleted(task)) return task;
  while (!interrupt.aborted) {
    const ended = await nextEnd(task, session, interrupt);
    if (ended !== undefined || interrupt.aborted) return ended;
    const { isAwaited, found } = await checkTaskLiveness(task, session, interrupt);
    if (!isAwaited) return found;
    await pause(POLL_INTERVAL_MS, interrupt);
  }
  return undefined;
}

type EndSession = Pick<ClusterSession<Pick<OperatorClient, 'find' | 'watch'>>, 'client' | 'console'>;

/** Watches the event stream for the termination. Returns undefined if the task is missing or the user interrupts. */
async function nextEnd(task: Task, { client, console }: EndSession, interrupt: AbortSignal): Promise<Task | undefined> {
  const ends = new TaskTerminationTracker([task]);
  for await (const event of client.watch({ kinds: ['TASKS'] }, interrupt)) {
    if (event.type === 'DISCONNECTED') {
      console.printMessage(formatReconnectNotice(event.error.message, event.retryInMs));
      continue;
    }
    const [end] = ends.take(event);
    if (end !== undefined) return end.task;
  }
  return undefined;
}

/**
 * Looks up a task and whether it may still be running (`isAwaited`). An unknown task may be, until all agents have
 * reregistered.
 */
export async function checkTaskLiveness(
  { framework_id, task_id }: Task,
  { client }: { readonly client: Pick<OperatorClient, 'find'> },
  signal: AbortSignal,
): Promise<{ readonly isAwaited: boolean; readonly found?: Task | undefined }> {
  try {
    const request = { kind: 'TASKS', reference: task_id.value, framework_id, limit: MAX_ALIKE } as const;
    const { awaited_agents = 0, matches = [] } = await client.find(request, { signal });
    const found = matches.find((match) => match.task?.task_id.value === task_id.value)?.task;
    if (found !== undefined) return { isAwaited: !isTerminalOrCompleted(found), found };
    return { isAwaited: awaited_agents > 0 };
  } catch (error) {
    if (error instanceof MesoError) return { isAwaited: true };
    throw error;
  }
}

/** Waits for the task to terminate and converts its state into an exit status. */
export async function waitForTaskOutcome(
  task: Task,
  session: ClusterSession,
  interrupt: AbortSignal,
): Promise<TaskOutcome> {
  const { message, reason, state, task_id } = (await waitForTermination(task, session, interrupt)) ?? task;
  return taskOutcomeFromStatus({ message, reason, state, task_id });
}
