/**
 * The files of a task on its agent, while it runs and after, as long as its sandbox is there; and why they cannot be had. What people read of
 * it names what they asked for: logs, or files.
 */

import { MesoError } from '../../base/error.js';
import { formatAgeOf } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { openAgent } from '../../client/agent-place.js';
import { findAgentAddress, RoamingAgent } from '../../client/roaming-agent.js';
import { causeOf } from '../../views/facts/health.js';
import { taskStateWord } from '../../views/facts/task.js';
import { sandboxOf } from '../../views/facts/task-detail.js';
import { sanitize } from '../../views/text/width.js';
import type { Response_Match, Task } from '../../wire/gen/mesoctl-api.js';
import { isTerminal } from '../../wire/task-state.js';
import { type Session, withinTimeout } from '../cluster/session.js';
import { frameworkIdOf } from '../show/show-one.js';
import { findTask, type TaskSource } from '../task/find-task.js';
import { findAgentOf } from '../task/task-agent.js';

/** One connected agent's files of a task. */
export interface Sandbox {
  readonly task: Task;
  /** With all that is known of the task and its agent. */
  readonly match: Response_Match;
  readonly agent: RoamingAgent;
  /** As the agent names it. */
  readonly path: string;
  readonly subject: SandboxSubject;
}

export type SandboxSubject = 'logs' | 'files';

export interface SandboxRequest {
  readonly reference: string;
  readonly framework: string | undefined;
  readonly subject: SandboxSubject;
  /** It may not be there yet. */
  readonly canWait: boolean;
}

/** How long one answer of the agent may take. */
const AGENT_TIMEOUT_MS = 10_000;

/** Finds the task and its agent, and proves that this has the sandbox. */
export async function openSandbox(
  { canWait, framework, reference, subject }: SandboxRequest,
  session: Session & Pick<TaskSource, 'services'>,
): Promise<Sandbox> {
  const found = await withinTimeout(session.timeoutMs, 'the task', async (signal) => {
    const frameworkId = await frameworkIdOf(session, framework, signal);
    return findTask(session, reference, { signal, frameworkId });
  });
  const { task } = found;
  const path = sandboxOf(found);
  if (task === undefined || path === undefined)
    throw new MesoError(
      'NOT_FOUND',
      `${task?.task_id.value ?? 'the task'} was never on an agent: it has no ${subject}`,
      {
        suggestions: [sh`mesoctl task show ${task?.task_id.value ?? ''}`],
      },
    );
  const agent = await findAgentOf(found, session);
  const match = { ...found, agent };
  if (agent?.ip === undefined || agent.port === undefined) throw unreachableError({ match, subject }, session);
  const agentId = agent.agent_id.value;
  const client = new RoamingAgent({
    address: { host: agent.ip, port: agent.port },
    find: () => findAgentAddress(session.client, agentId),
    connect: (address) => openAgent(session.client, { ...address, agentId }, { timeoutMs: AGENT_TIMEOUT_MS }),
  });
  const sandbox = { task, match, agent: client, path, subject };
  try {
    await client.listFiles(path);
  } catch (error) {
    const isMissing = error instanceof MesoError && error.code === 'NOT_FOUND';
    if (isMissing && canWait && !isTerminal(task.state)) return sandbox;
    client.close();
    throw unreadableError(error, sandbox, session);
  }
  return sandbox;
}

/** Why the files cannot be had: no sandbox, or no agent. */
export function unreadableError(
  error: unknown,
  { match, subject }: Pick<Sandbox, 'match' | 'subject'>,
  session: Pick<Session, 'nowMs'>,
): unknown {
  if (!(error instanceof MesoError)) return error;
  if (error.code === 'NOT_FOUND') {
    const id = match.task?.task_id.value ?? '';
    const host = match.agent?.hostname ?? 'its agent';
    return new MesoError('NOT_FOUND', `${id} has no sandbox on ${host}: it never started there, or it was cleaned up`, {
      details: error.details,
      suggestions: [sh`mesoctl task show ${id}`],
    });
  }
  // One that is starting answers 503.
  const isAway = error.code === 'CONNECTION_LOST' || error.code === 'NO_LEADER';
  return isAway ? unreachableError({ match, subject }, session, error) : error;
}

/** For an agent that does not answer: where the files are, and what is known without them. */
function unreachableError(
  { match: { agent, task }, subject }: Pick<Sandbox, 'match' | 'subject'>,
  { nowMs }: Pick<Session, 'nowMs'>,
  cause?: MesoError,
): MesoError {
  const id = task?.task_id.value ?? '';
  const host = agent?.hostname ?? agent?.agent_id.value ?? task?.agent_id?.value ?? 'an unknown agent';
  const age = formatAgeOf(agent?.since, nowMs() / 1000);
  const isAway = agent !== undefined && agent.state !== 'ACTIVE';
  const state = isAway ? `${agent.state}${age === '-' ? '' : ` for ${age}`}` : 'which does not answer';
  const last = task === undefined ? '' : ` The master keeps only the last state: ${lastState(task)}.`;
  return new MesoError('AGENT_UNREACHABLE', sanitize(`${subject} of ${id} are on ${host}, ${state}.${last}`), {
    ...(cause === undefined ? {} : { cause }),
    details: { task: id, agent: agent?.agent_id.value ?? task?.agent_id?.value, reason: cause?.message },
    suggestions: [sh`mesoctl agent show ${host}`],
  });
}

/** `FAILED, exit 137` */
function lastState(task: Task): string {
  const cause = isTerminal(task.state) ? causeOf(task) : '';
  return [taskStateWord(task.state), cause].filter((word) => word !== '').join(', ');
}
