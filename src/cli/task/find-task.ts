/**
 * Finds a task for the commands that read its logs, files or outcome. Masters keep ended tasks in memory only, and only the newest. If the master
 * does not know the id of an app's or a job's task, the scheduler's own records supply its agent and outcome. If the scheduler has
 * none either, the agents are searched for its sandbox.
 */
import { MesoError } from '../../base/error.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { findServicesClient } from '../../services/client/find-client.js';
import type { ServicesClient } from '../../services/client/services-client.js';
import type { EndedTask } from '../../services/core/instances/ended-tasks.js';
import { appIdFromInstanceId, formatPodExecutorId, parseTaskId } from '../../services/core/instances/instance-id.js';
import type { Run, RunState } from '../../services/jobs/protocol.js';
import { runIdFromTaskId } from '../../services/jobs/run.js';
import { jobIdFromRunId, splitMemberId, unitIdFromTaskId } from '../../services/jobs/run-id.js';
import { listEndedTasks } from '../../views/fields/services/log-tasks.js';
import type { Response_Match, Task } from '../../wire/gen/mesoctl-api.js';
import type { TaskState } from '../../wire/gen/mesos.js';
import { type ResolveReferenceOptions, resolveReference, TASK_REFERENCE_KIND } from '../cluster/resolve-reference.js';
import type { ClusterSession } from '../cluster/session.js';
import { searchAgentsForTask } from './search-agents.js';

export interface TaskLookupClients extends Pick<ClusterSession, 'access'> {
  readonly client: Pick<OperatorClient, 'find'> & Partial<Pick<OperatorClient, 'accessToAgent' | 'callExtension'>>;
  /** The scheduler, if the command is already connected to it. */
  readonly services?: ServicesRecords | undefined;
}

type ServicesRecords = Pick<ServicesClient, 'app' | 'frameworkId' | 'job' | 'runMembers'>;

const TASK_STATES: Readonly<Partial<Record<RunState, TaskState>>> = {
  succeeded: 'TASK_FINISHED',
  failed: 'TASK_FAILED',
  'timed-out': 'TASK_KILLED',
  stopped: 'TASK_KILLED',
};

/** Rejects as `resolveReference` does. */
export async function findTask(
  source: TaskLookupClients,
  reference: string,
  options: ResolveReferenceOptions,
): Promise<Response_Match> {
  try {
    return await resolveReference(source.client, TASK_REFERENCE_KIND, reference, options);
  } catch (error) {
    const belongsToServices = parseTaskId(reference) !== undefined || runIdFromTaskId(reference) !== undefined;
    if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND' || !belongsToServices) throw error;
    // Keep the master's NOT_FOUND if the scheduler is unavailable or refuses the caller.
    const task = await findEvictedTask(source, reference, options).catch(() => undefined);
    if (task === undefined) throw error;
    const request = { kind: 'AGENTS', reference: task.agent_id?.value ?? '', limit: 1 } as const;
    const { matches = [] } = await source.client.find(request, { signal: options.signal });
    return { task, agent: matches[0]?.agent };
  }
}

async function findEvictedTask(
  source: TaskLookupClients,
  taskId: string,
  options: ResolveReferenceOptions,
): Promise<Task | undefined> {
  const { signal } = options;
  const services = source.services ?? (await connect(source, signal));
  const frameworkId = await services?.frameworkId(signal);
  if (services === undefined || frameworkId === undefined || (options.frameworkId ?? frameworkId) !== frameworkId)
    return undefined;
  const name = parseTaskId(taskId);
  const task: Task = {
    framework_id: { value: frameworkId },
    task_id: { value: taskId },
    place: 'COMPLETED',
    state: 'TASK_UNKNOWN',
    ...(name?.container === undefined ? {} : { executor_id: { value: formatPodExecutorId(name) }, in_group: true }),
  };
  const ended = (await endedTasksLike(services, taskId, signal)).find((one) => one.taskId === taskId);
  if (ended !== undefined) {
    const { agentId, at, message, reason, state } = ended;
    return { ...task, agent_id: { value: agentId }, state, reason, message, since: at / 1000 };
  }
  const { client } = source;
  const accessToAgent = client.accessToAgent?.bind(client);
  return accessToAgent && searchAgentsForTask({ accessToAgent, find: client.find.bind(client) }, task, signal);
}

async function connect(
  { access, client }: TaskLookupClients,
  signal: AbortSignal,
): Promise<ServicesRecords | undefined> {
  const callExtension = client.callExtension?.bind(client);
  return callExtension && findServicesClient({ access, client: { callExtension } }, signal);
}

/** Returns the terminated tasks of the app or job that `taskId` belongs to. */
async function endedTasksLike(
  services: ServicesRecords,
  taskId: string,
  signal: AbortSignal,
): Promise<readonly EndedTask[]> {
  const name = parseTaskId(taskId);
  if (name !== undefined)
    return listEndedTasks((await services.app(appIdFromInstanceId(name.instanceId), signal)) ?? {});
  const { index, runId } = splitMemberId(unitIdFromTaskId(taskId));
  const runs = (await services.job(jobIdFromRunId(runId), signal))?.runs ?? [];
  const run = runs.find(({ id }) => id === runId);
  if (run === undefined || index === undefined) return runs.flatMap(endedTasksOfRun);
  const [member] = await services.runMembers(run, { from: index, first: 1 }, signal);
  if (member?.agentId === undefined) return [];
  // A member's outcome has no time of its own.
  const { agentId, message, state } = member;
  return [
    {
      taskId: member.taskId,
      agentId,
      message,
      state: TASK_STATES[state] ?? 'TASK_UNKNOWN',
      at: run.endedAt ?? run.dueAt,
    },
  ];
}

function endedTasksOfRun(run: Run): readonly EndedTask[] {
  const { earlierTasks = [], endedAt: at, message, place, taskId } = run;
  const state = TASK_STATES[run.state];
  if (state === undefined || place === undefined || at === undefined) return earlierTasks;
  return [{ taskId, agentId: place.agentId, state, message, at }, ...earlierTasks];
}
