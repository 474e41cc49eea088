/**
 * Finds the task that keeps an instance from its reservation. Such a task has named the volume, or was launched under a
 * master before 0.4.0. The scheduler cannot see the tasks of other frameworks, so the agent is asked.
 */
import { sh } from '../../base/text/shell-word.js';
import { AGENT_QUERY_TIMEOUT_MS, createAgentClient } from '../../client/agent-endpoint.js';
import type { AppReport } from '../../services/api/reports.js';
import { isQueued } from '../../services/records/instances.js';
import { labelOf, type Reservation } from '../../services/records/reservations.js';
import { INSTANCE_LABEL, isBuiltInFrameworkId } from '../../wire/app-reservations.js';
import type { Response_GetState } from '../../wire/gen/agent.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { type ExplainClient, toEvidence } from './explanation.js';

const MAX_RESERVATIONS = 20;

/** Explains the first occupied reservation of a waiting instance. Ignores agents that do not respond or deny access. */
export async function explainOccupiedReservation(
  client: ExplainClient,
  { instances = [], reservations = [], verdict }: AppReport,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  if (verdict.code !== 'volume-unavailable') return undefined;
  const waiting = new Set(instances.filter(isQueued).map(({ id }) => id));
  const awaited = reservations.filter(({ instanceId, obstacle }) => obstacle === undefined && waiting.has(instanceId));
  const results = await Promise.all(
    awaited.slice(0, MAX_RESERVATIONS).map(async (reservation) => {
      const state = await readAgentState(client, reservation.place.agentId, signal).catch(() => undefined);
      return state && describeOccupant(state, reservation);
    }),
  );
  return results.find(Boolean);
}

async function readAgentState(client: ExplainClient, agentId: string, signal: AbortSignal) {
  const { matches } = await client.find({ kind: 'AGENTS', reference: agentId, limit: 1 }, { signal });
  const { ip: host, port } = matches?.[0]?.agent ?? {};
  if (host === undefined || port === undefined) return undefined;
  const connection = createAgentClient(client, { agentId, host, port }, { timeoutMs: AGENT_QUERY_TIMEOUT_MS });
  return connection.getState(signal).finally(() => connection.close());
}

function describeOccupant(state: Response_GetState, { instanceId, place }: Reservation): WhyExplanation | undefined {
  const occupies = ({ resources = [] }: Pick<mesos.Task, 'resources'>) =>
    resources.some((resource) => labelOf(resource, INSTANCE_LABEL) === instanceId);
  const describe = (occupant: string, id = '') => {
    const framework = state.get_frameworks?.frameworks?.find(({ framework_info }) => framework_info.id?.value === id);
    return `${occupant} of framework "${framework?.framework_info.name ?? id}" occupies its reservation on ${place.host}.`;
  };
  const { launched_tasks = [], pending_tasks = [], queued_tasks = [] } = state.get_tasks ?? {};
  const tasks = [...launched_tasks, ...queued_tasks, ...pending_tasks].filter(
    (task) => occupies(task) && !task.task_id.value.startsWith(instanceId),
  );
  const [task] = tasks;
  if (task !== undefined)
    return toEvidence(describe(`Task ${task.task_id.value}`, task.framework_id.value), {
      text: 'Wait for the tasks that use the reservation to finish, or kill them.',
      commands: tasks.map(({ task_id }) => sh`mesoctl task kill ${task_id.value}`),
    });
  const executor = state.get_executors?.executors
    ?.map(({ executor_info }) => executor_info)
    .find((info) => occupies(info) && !isBuiltInFrameworkId(info.framework_id?.value ?? ''));
  if (executor === undefined) return undefined;
  return toEvidence(describe(`Executor ${executor.executor_id.value}`, executor.framework_id?.value), {
    text: 'Wait for that executor to exit, or have its framework shut it down.',
    commands: [sh`mesoctl framework show ${executor.framework_id?.value ?? ''}`],
  });
}
