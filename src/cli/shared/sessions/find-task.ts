/**
 * Finds a task for the commands that read its logs, files or outcome. Masters keep ended tasks in memory only, and only the newest. If the master
 * does not know the id of an app's or a job's task, the scheduler's own records supply its agent and outcome. If the scheduler has
 * none either, the agents are searched for its sandbox.
 */
import { MesoError } from '../../../base/error.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { findServicesClient } from '../../../services/api/connection/find-client.js';
import { fetchEvictedTask, type ServicesRecords } from '../../../views/control/evicted-task.js';
import { isServicesTaskId } from '../../../views/fields/entities/task-owner.js';
import { type NameUse, NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import type { Response_Match, Task } from '../../../wire/gen/mesoctl-api.js';
import { type ResolveReferenceOptions, resolveReference, TASK_REFERENCE_KIND } from './resolve-reference.js';
import { searchAgentsForTask } from './search-agents.js';
import type { ClusterSession } from './session.js';

export interface TaskLookupClients extends Pick<ClusterSession, 'access'> {
  readonly client: Pick<OperatorClient, 'find'> & Partial<Pick<OperatorClient, 'accessToAgent' | 'callExtension'>>;
  /** The scheduler, if the command is already connected to it. */
  readonly services?: ServicesRecords | undefined;
}

type TaskLookupOptions = Omit<ResolveReferenceOptions, keyof NameUse>;

/** Rejects as `resolveReference` does. */
export async function findTask(
  source: TaskLookupClients,
  reference: string,
  options: TaskLookupOptions,
): Promise<Response_Match> {
  try {
    return await resolveReference(source.client, TASK_REFERENCE_KIND, reference, { ...options, ...NON_DESTRUCTIVE });
  } catch (error) {
    if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND' || !isServicesTaskId(reference)) throw error;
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
  options: TaskLookupOptions,
): Promise<Task | undefined> {
  const { signal } = options;
  const services = source.services ?? (await connect(source, signal));
  const frameworkId = await services?.frameworkId(signal);
  if (services === undefined || frameworkId === undefined || (options.frameworkId ?? frameworkId) !== frameworkId)
    return undefined;
  const task = await fetchEvictedTask(services, frameworkId, taskId, signal);
  if (task.agent_id !== undefined) return task;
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
