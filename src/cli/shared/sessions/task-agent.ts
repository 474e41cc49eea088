/** Looks up a task's agent on the master. */
import type { Agent, Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { type ClusterSession, withinTimeout } from './session.js';

/** Returns the agent even if it is unreachable. Undefined if it was removed or the task never had one. */
export async function findTaskAgent(
  { agent, task }: Response_Match,
  { client, timeoutMs }: Pick<ClusterSession, 'client' | 'timeoutMs'>,
): Promise<Agent | undefined> {
  if (agent !== undefined || task?.agent_id === undefined) return agent;
  const reference = task.agent_id.value;
  const { matches = [] } = await withinTimeout(timeoutMs, 'the agent', (signal) =>
    client.find({ kind: 'AGENTS', reference, limit: 1 }, { signal }),
  );
  return matches[0]?.agent;
}
