/** Locates a running task's container and agent for `exec`, `attach` and `forward`. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { type AgentEndpointWithAccess, withAgentAccess } from '../../../client/agent-endpoint.js';
import { taskStateLabel } from '../../../views/fields/entities/task.js';
import { taskContainerId } from '../../../views/fields/entities/task-detail.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Task } from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isTerminalOrCompleted } from '../../../wire/task-state.js';
import { resolveFrameworkId, resolveReference, TASK_REFERENCE_KIND } from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { findTaskAgent } from '../../shared/sessions/task-agent.js';

export interface TaskContainer {
  readonly taskId: string;
  readonly hostname: string;
  readonly address: AgentEndpointWithAccess;
  readonly containerId: mesos.ContainerID;
  /** Whether the task was launched with a terminal. */
  readonly hasTerminal: boolean;
  readonly task: Task;
}

export interface TaskReference {
  readonly reference: string;
  readonly framework: string | undefined;
}

/** Throws NOT_FOUND, AMBIGUOUS, AGENT_UNREACHABLE, or REFUSED if the task is not running. */
export async function findContainer(
  { framework, reference }: TaskReference,
  session: ClusterSession,
): Promise<TaskContainer> {
  const match = await withinTimeout(session.timeoutMs, 'the task', async (signal) => {
    const frameworkId = await resolveFrameworkId(session, framework, { ...NON_DESTRUCTIVE, signal });
    return resolveReference(session.client, TASK_REFERENCE_KIND, reference, {
      ...NON_DESTRUCTIVE,
      signal,
      frameworkId,
    });
  });
  const { task } = match;
  if (task === undefined) throw new MesoError('PROTOCOL', 'the FIND response contains no task');
  const taskId = task.task_id.value;
  const containerId = taskContainerId(match);
  if (isTerminalOrCompleted(task) || containerId === undefined)
    throw new MesoError(
      'REFUSED',
      `${replaceControlChars(taskId)} is not running: it is ${taskStateLabel(task.state)}`,
      {
        details: { task: taskId, state: task.state },
        suggestions: [sh`mesoctl task show ${taskId}`],
      },
    );
  const agent = await findTaskAgent(match, session);
  const hostname = replaceControlChars(agent?.hostname ?? task.agent_id?.value ?? 'an unknown agent');
  if (agent?.ip === undefined || agent.port === undefined || agent.state === 'UNREACHABLE')
    throw new MesoError(
      'AGENT_UNREACHABLE',
      `${replaceControlChars(taskId)} is on ${hostname}, which cannot be reached`,
      {
        details: { task: taskId, agent: task.agent_id?.value },
        suggestions: [sh`mesoctl agent show ${hostname}`],
      },
    );
  const hasTerminal = match.task_detail?.container?.tty_info !== undefined;
  const endpoint = { agentId: agent.agent_id.value, host: agent.ip, port: agent.port };
  return { taskId, hostname, address: withAgentAccess(session.client, endpoint), containerId, hasTerminal, task };
}

/**
 * Statuses from agents that lack the call. The first release checks the Accept header first and returns 406 for
 * streams.
 */
const OLD_AGENT_STATUSES: readonly unknown[] = [501, 406];

/** Returns an upgrade error if the agent is too old for the call, and undefined for other failures. */
export function agentTooOldError(
  error: unknown,
  hostname: string,
  statuses = OLD_AGENT_STATUSES,
): MesoError | undefined {
  if (!(error instanceof MesoError) || !statuses.includes(error.details.status)) return undefined;
  return new MesoError('REFUSED', `the agent on ${hostname} is too old for this command: upgrade it first`, {
    cause: error,
    details: error.details,
    suggestions: [sh`mesoctl agent show ${hostname}`],
  });
}
