/**
 * Finds the tasks of an app or job that may have written output since a given time. It queries the agents, because the
 * scheduler records only recent tasks.
 */
import { getErrorMessage } from '../../../base/error.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import { sandboxPath } from '../../../client/agent-client.js';
import { createAgentClient } from '../../../client/agent-endpoint.js';
import type { AppReport, JobReport } from '../../../services/api/reports.js';
import { appIdFromInstanceId, formatInstanceId, parseTaskId } from '../../../services/records/instance-id.js';
import { MAX_RECENT_AGENTS } from '../../../services/records/instances.js';
import { hasLog, isRunFinished } from '../../../services/records/jobs.js';
import { jobIdFromRunId, runIdFromTaskId } from '../../../services/records/run-id.js';
import { buildEvictedTask } from '../../../views/control/evicted-task.js';
import { type LabelledTaskId, labelAppTask, listTasksWithLogs } from '../../../views/fields/services/log-tasks.js';
import type { Agent, Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { UNAVAILABLE_STATES } from '../sessions/search-agents.js';
import { type ServicesSession, send } from '../sessions/services-session.js';
import { ignoreUnknownCall } from './log-since.js';

interface TaskOnAgent {
  readonly taskId: string;
  readonly agentId: string;
  /** When the task started, in Unix ms, or when it terminated if the start is unknown. */
  readonly at: number;
  readonly isLive?: boolean | undefined;
}

export interface TaskSearch {
  readonly executorIdPrefix: string;
  readonly isPod?: boolean;
  /** The tasks in the scheduler's records. They are the only source for an agent too old to list sandboxes. */
  readonly known: readonly TaskOnAgent[];
  /** The agents to search in addition to those of `known`. Undefined means the whole cluster. */
  readonly agentIds: readonly string[] | undefined;
  /** Returns the label for a task's log lines, or undefined to skip the task. */
  labelOf(taskId: string): string | undefined;
}

type FoundTask = TaskOnAgent & LabelledTaskId & { readonly match: Response_Match };

const MAX_SEARCHED_AGENTS = 100;
const MAX_CONCURRENT_AGENTS = 20;

export function appTaskSearch(report: AppReport, sinceMs: number, instance?: string): TaskSearch {
  const { endedTasks = [], id, instances = [], recentAgents, spec } = report;
  const agents = recentAgents?.filter(({ at }) => at >= sinceMs);
  const live = instances.flatMap(({ place, ...one }) =>
    listTasksWithLogs({ instances: [{ ...one, place }] }, undefined).flatMap(({ taskId }) =>
      place ? { taskId, agentId: place.agentId, at: place.launchedAt, isLive: true } : [],
    ),
  );
  const all = [...(agents ?? []), ...instances.flatMap(({ place }) => place ?? [])];
  return {
    executorIdPrefix: spec.pod ? `instance-${id.slice(1).replaceAll('/', '_')}.` : formatInstanceId(id, ''),
    isPod: spec.pod !== undefined,
    known: [...endedTasks.filter(({ at }) => at >= sinceMs), ...live],
    agentIds: agents && agents.length < MAX_RECENT_AGENTS ? all.map(({ agentId }) => agentId) : undefined,
    labelOf: (taskId) => labelAppTask(id, taskId, instance),
  };
}

/**
 * Builds the search for a job's tasks. It covers the whole cluster, because a job records only its last runs, and not
 * the agents of array tasks.
 */
export function jobTaskSearch({ runs, spec: { id } }: JobReport, sinceMs: number): TaskSearch {
  const recent = runs.filter(({ endedAt = sinceMs }) => endedAt >= sinceMs);
  const known = recent.flatMap((run): readonly TaskOnAgent[] => {
    const { earlierTasks = [], place, taskId } = run;
    if (place === undefined || !hasLog(run)) return earlierTasks;
    return [...earlierTasks, { taskId, agentId: place.agentId, at: place.launchedAt, isLive: !isRunFinished(run) }];
  });
  const labelOf = (taskId: string) =>
    jobIdFromRunId(runIdFromTaskId(taskId) ?? '') === id ? taskId.slice(id.length + 1) : undefined;
  return { executorIdPrefix: `${id}.`, known, agentIds: undefined, labelOf };
}

/**
 * Builds the searches for apps, pods and jobs of which the scheduler has no record, and whose names start with `prefix`.
 * An agent lists only the sandboxes that the caller may read. `labelOf` receives the ID of a task's app or job.
 */
export function removedTaskSearches(
  prefix: string,
  labelOf: (id: string, label: string) => string | undefined,
): TaskSearch[] {
  const labelTask = (taskId: string) => {
    const instanceId = parseTaskId(taskId)?.instanceId;
    const id = instanceId ? appIdFromInstanceId(instanceId) : jobIdFromRunId(runIdFromTaskId(taskId) ?? '');
    return labelOf(id, labelAppTask(id, taskId, undefined) ?? taskId.slice(id.length + 1));
  };
  const common = { known: [], agentIds: undefined, labelOf: labelTask };
  const ofApps = prefix.replaceAll('/', '_');
  return [
    ...Array.from(new Set([ofApps, prefix.replaceAll('/', '.')]), (executorIdPrefix) => ({
      ...common,
      executorIdPrefix,
    })),
    { ...common, executorIdPrefix: `instance-${ofApps}`, isPod: true },
  ];
}

/** Returns the tasks in starting order, and the agents that could not be searched, each with the cause. */
export async function findTasksSince(
  searches: readonly TaskSearch[],
  sinceMs: number,
  session: ServicesSession,
  warn: (text: string) => void,
): Promise<{ readonly tasks: readonly FoundTask[]; readonly failures: readonly string[] }> {
  const frameworkId = (await send(session, (signal) => session.services.frameworkId(signal))) ?? '';
  const findAgents = (reference: string, limit: number) =>
    send(session, (signal) =>
      session.cluster.client.find({ kind: 'AGENTS', reference, complete: reference === '', limit }, { signal }),
    );
  const cluster = searches.every(({ agentIds }) => agentIds) ? undefined : await findAgents('', MAX_SEARCHED_AGENTS);
  const anywhere = cluster?.matches?.flatMap(({ agent }) => agent?.agent_id.value ?? []) ?? [];
  if (cluster !== undefined && cluster.total > MAX_SEARCHED_AGENTS) {
    warn(`searching ${MAX_SEARCHED_AGENTS} of ${cluster.total} agents for older tasks; some may be missing`);
    // The master may still know where the tasks of a removed workload ran.
    for (const search of searches.filter(({ agentIds, known }) => !agentIds && known.length === 0)) {
      const request = { kind: 'TASKS', reference: search.executorIdPrefix, limit: MAX_SEARCHED_AGENTS } as const;
      const { matches = [] } = await send(session, (signal) => session.cluster.client.find(request, { signal }));
      for (const { task } of matches)
        if (task?.agent_id && search.labelOf(task.task_id.value)) anywhere.push(task.agent_id.value);
    }
  }
  const tasks = new Map<string, FoundTask>();
  const failures = new Set<string>();
  const searchAgent = async (search: TaskSearch, agentId: string) => {
    const agent = (await findAgents(agentId, 1)).matches?.[0]?.agent;
    const host = agent?.hostname ?? agentId;
    try {
      if (agent?.agent_id.value !== agentId) throw new Error('removed from the cluster');
      const listed = await listTasks(agent, { ...search, frameworkId, sinceMs }, session);
      if (listed === undefined) warn(`${host} runs an older version, so only its most recent tasks are shown`);
      for (const one of [...search.known.filter((task) => task.agentId === agentId), ...(listed ?? [])]) {
        const label = search.labelOf(one.taskId);
        const task = { ...buildEvictedTask(frameworkId, one.taskId), agent_id: agent.agent_id };
        if (label !== undefined) tasks.set(one.taskId, { ...one, label, match: { agent, task } });
      }
    } catch (error) {
      failures.add(`${host} (${getErrorMessage(error)})`);
    }
  };
  const slots = new Semaphore(MAX_CONCURRENT_AGENTS);
  await Promise.all(
    searches.flatMap((search) => {
      const agentIds = new Set([...search.known.map(({ agentId }) => agentId), ...(search.agentIds ?? anywhere)]);
      return Array.from(agentIds, (agentId) => slots.run(() => searchAgent(search, agentId)));
    }),
  );
  return { tasks: [...tasks.values()].sort((a, b) => a.at - b.at), failures: [...failures] };
}

/** Lists the matching tasks from an agent's sandboxes. Returns undefined if the agent is too old for that call. */
async function listTasks(
  { agent_id: { value: agentId }, ip: host, port, state }: Agent,
  { executorIdPrefix, frameworkId, isPod, sinceMs }: TaskSearch & { frameworkId: string; sinceMs: number },
  { cluster }: ServicesSession,
): Promise<readonly TaskOnAgent[] | undefined> {
  if (host === undefined || port === undefined || UNAVAILABLE_STATES.has(state))
    throw new Error('not connected to the master');
  const client = createAgentClient(cluster.client, { agentId, host, port }, { timeoutMs: cluster.timeoutMs });
  const framework_id = { value: frameworkId };
  const list_sandboxes = { framework_id, executor_id_prefix: executorIdPrefix, since: sinceMs / 1000 };
  try {
    const response = await client.callExtension({ type: 'LIST_SANDBOXES', list_sandboxes }).catch(ignoreUnknownCall);
    const tasks: TaskOnAgent[] = [];
    for (const { created_at, executor_id, is_live: isLive } of response?.sandboxes ?? []) {
      const links = isPod ? await client.listFiles(`${sandboxPath(frameworkId, executor_id.value)}/tasks`) : undefined;
      for (const taskId of links?.map(({ path }) => path.slice(path.lastIndexOf('/') + 1)) ?? [executor_id.value])
        tasks.push({ taskId, agentId, at: created_at * 1000, isLive });
    }
    return response && tasks;
  } finally {
    client.close();
  }
}
