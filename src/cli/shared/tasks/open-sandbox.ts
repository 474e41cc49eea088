/**
 * Opens the sandbox of a running or terminated task on its agent, or explains why it is unavailable. Errors refer to
 * "logs" or "files", depending on the command.
 */

import { isNotFound, isTransient, MesoError } from '../../../base/error.js';
import { formatAgeSince } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { createAgentClient } from '../../../client/agent-endpoint.js';
import type { FileSource } from '../../../client/log-follower.js';
import { createFileSource, findAgentAddress, RelocatingAgentClient } from '../../../client/relocating-agent-client.js';
import { FORBIDDEN } from '../../../security/rules/approver.js';
import { isMemberTaskId, runIdFromTaskId, unitIdFromTaskId } from '../../../services/records/run-id.js';
import { taskStateLabel } from '../../../views/fields/entities/task.js';
import { taskSandboxPath } from '../../../views/fields/entities/task-detail.js';
import { taskCauseLabel } from '../../../views/fields/health/health.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Response_Match, Task } from '../../../wire/gen/mesoctl-api.js';
import { isTerminal } from '../../../wire/task-state.js';
import { findTask, type TaskLookupClients } from '../sessions/find-task.js';
import { resolveFrameworkId } from '../sessions/resolve-reference.js';
import { type ClusterSession, withinTimeout } from '../sessions/session.js';
import { findTaskAgent } from '../sessions/task-agent.js';

/** A task's sandbox and a client for its agent. */
export interface Sandbox {
  readonly task: Task;
  /** The master's full information about the task and its agent. */
  readonly match: Response_Match;
  readonly agent: RelocatingAgentClient;
  /** The sandbox path in the agent's file API. */
  readonly path: string;
  readonly subject: SandboxContentKind;
}

export type SandboxContentKind = 'logs' | 'files';

export interface SandboxRequest {
  readonly reference: string;
  readonly framework: string | undefined;
  readonly subject: SandboxContentKind;
  /** Whether to accept a sandbox that does not exist yet. */
  readonly canWait: boolean;
  /** The task and its agent, if the caller has found them already. */
  readonly match?: Response_Match | undefined;
  /** Aborts the request to the agent. */
  readonly signal?: AbortSignal;
}

/** Timeout for each request to the agent. */
const AGENT_TIMEOUT_MS = 10_000;

/** Finds the task and its agent, and checks that the sandbox exists. */
export async function openSandbox(
  { canWait, framework, match: known, reference, signal: deadline, subject }: SandboxRequest,
  session: ClusterSession & Pick<TaskLookupClients, 'services'>,
): Promise<Sandbox> {
  const found = await withinTimeout(session.timeoutMs, 'the task', async (signal) => {
    if (known !== undefined) return known;
    const frameworkId = await resolveFrameworkId(session, framework, { ...NON_DESTRUCTIVE, signal });
    const suggestForApp = subject === 'logs' ? (app: string) => sh`mesoctl app logs ${app}` : undefined;
    const match = await findTask(session, reference, { signal, frameworkId, suggestForApp });
    if (subject === 'files' && match.task?.name === reference) await rejectOneOfMany(match.task, session, signal);
    return match;
  });
  const { task } = found;
  const path = taskSandboxPath(found);
  if (task === undefined || path === undefined)
    throw new MesoError(
      'NOT_FOUND',
      `${task?.task_id.value ?? 'the task'} never reached an agent, so it has no ${subject}`,
      {
        suggestions: [sh`mesoctl task show ${task?.task_id.value ?? ''}`],
      },
    );
  const agent = await findTaskAgent(found, session);
  const match = { ...found, agent };
  if (agent?.ip === undefined || agent.port === undefined) throw unreachableError({ match, subject }, session);
  const agentId = agent.agent_id.value;
  const client = new RelocatingAgentClient({
    address: { host: agent.ip, port: agent.port },
    find: () => findAgentAddress(session.client, agentId, deadline),
    connect: (address) => createAgentClient(session.client, { ...address, agentId }, { timeoutMs: AGENT_TIMEOUT_MS }),
  });
  const sandbox = { task, match, agent: client, path, subject };
  try {
    await client.listFiles(path, deadline);
  } catch (error) {
    if (isNotFound(error) && canWait && !isTerminal(task.state)) return sandbox;
    client.close();
    const shortage = isNotFound(error) ? await findDiskShortage(agentId, session) : undefined;
    throw translateSandboxReadError(error, sandbox, session, shortage);
  }
  return sandbox;
}

/** Returns the title of the problem of the agent's disk, if the leader lists one. */
async function findDiskShortage(agentId: string, { client, timeoutMs }: ClusterSession): Promise<string | undefined> {
  const response = await client.callExtension({ type: 'LIST_PROBLEMS' }, { timeoutMs }).catch(() => undefined);
  const prefixes = [`limit/agent-disk/${agentId}/`, `limit/agent-inodes/${agentId}/`];
  return response?.problems?.problems?.find(({ id }) => prefixes.some((prefix) => id.startsWith(prefix)))?.title;
}

export function sourceOf({ agent, path }: Sandbox, signal: AbortSignal): FileSource {
  return createFileSource(agent, path, signal);
}

/** Throws AMBIGUOUS if a task that was found by name is one of several array or gang members, which share a name. */
async function rejectOneOfMany(
  { name, task_id: { value: id } }: Task,
  { client }: ClusterSession,
  signal: AbortSignal,
): Promise<void> {
  const runId = runIdFromTaskId(id);
  if (runId === undefined || !isMemberTaskId(id)) return;
  const { matches = [] } = await client.find({ kind: 'TASKS', reference: `${runId}_`, limit: 100 }, { signal });
  if (matches.every(({ task }) => unitIdFromTaskId(task?.task_id.value ?? id) === unitIdFromTaskId(id))) return;
  throw new MesoError(
    'AMBIGUOUS',
    replaceControlChars(`"${name}" has a sandbox for each index or rank. Specify one task, such as ${id}`),
    {
      suggestions: [sh`mesoctl job show ${runId} --json | jq -r '.members[].task'`],
    },
  );
}

/** Rewrites a read error to explain that the sandbox is missing or forbidden, or that the agent is unreachable. */
export function translateSandboxReadError(
  error: unknown,
  { match, subject }: Pick<Sandbox, 'match' | 'subject'>,
  session: Pick<ClusterSession, 'nowMs'>,
  diskShortage?: string,
): unknown {
  if (!(error instanceof MesoError)) return error;
  // Replaces the generic Mesos 403 message, which gives no cause. Other 403 responses already state their cause.
  if (error.details.reason === FORBIDDEN.message)
    return new MesoError(
      'NOT_ALLOWED',
      `cannot read the ${subject} of ${replaceControlChars(match.task?.task_id.value ?? 'the task')}: permission denied. The account needs the level "deploy" or "operate" in the task's role, and the task's Unix user if it is bound to users (--run-as). With --acls, access_sandboxes must also allow it`,
      { details: error.details, suggestions: ['mesoctl whoami'] },
    );
  if (error.code === 'NOT_FOUND') {
    const id = match.task?.task_id.value ?? '';
    const host = match.agent?.hostname ?? 'its agent';
    const cause = `it never started there, or it was cleaned up${diskShortage ? ` early, because ${replaceControlChars(diskShortage)}` : ''}`;
    return new MesoError('NOT_FOUND', `${id} has no sandbox on ${host}: ${cause}`, {
      details: error.details,
      suggestions: [diskShortage ? 'mesoctl problem list' : sh`mesoctl task show ${id}`],
    });
  }
  return isTransient(error, 'agent') ? unreachableError({ match, subject }, session, error) : error;
}

/** Builds the error for an unreachable agent, with its hostname and the task's last known state. */
function unreachableError(
  { match: { agent, task }, subject }: Pick<Sandbox, 'match' | 'subject'>,
  { nowMs }: Pick<ClusterSession, 'nowMs'>,
  cause?: MesoError,
): MesoError {
  const id = task?.task_id.value ?? '';
  const host = agent?.hostname ?? agent?.agent_id.value ?? task?.agent_id?.value ?? 'an unknown agent';
  const age = formatAgeSince(agent?.since, nowMs() / 1000);
  const isUnavailable = agent !== undefined && agent.state !== 'ACTIVE';
  const isGone = task?.state === 'TASK_GONE_BY_OPERATOR';
  const absence = isGone ? 'which was marked gone' : 'which is not responding';
  const state = isUnavailable ? `${agent.state}${age === '-' ? '' : ` for ${age}`}` : absence;
  const last = task === undefined ? '' : ` The master keeps only the last state: ${lastState(task)}.`;
  return new MesoError(
    'AGENT_UNREACHABLE',
    replaceControlChars(`${subject} of ${id} are on ${host}, ${state}.${last}`),
    {
      ...(cause === undefined ? {} : { cause }),
      details: { task: id, agent: agent?.agent_id.value ?? task?.agent_id?.value, reason: cause?.message },
      suggestions: [isGone ? sh`mesoctl task show ${id}` : sh`mesoctl agent show ${host}`],
    },
  );
}

/** Formats a task's state and termination cause, such as `FAILED, exit 137`. */
function lastState(task: Task): string {
  const cause = isTerminal(task.state) ? taskCauseLabel(task) : '';
  return [taskStateLabel(task.state), cause].filter((word) => word !== '').join(', ');
}
