/** Explains the state of an entity for the `w` key. Frameworks and roles require a WHY call to the master. */

import { formatAgeSince, shortId } from '../../base/text/format.js';
import type * as api from '../../wire/gen/mesoctl-api.js';
import { detailText } from '../fields/details/details.js';
import { stateWithCause } from '../fields/details/values.js';
import { describeOfferEnd } from '../fields/entities/offer.js';
import { agentStateName } from '../fields/health/health.js';
import type { AgentRow, FrameworkRow, OfferRow, RoleRow, TableName, TaskRow } from '../fields/rows.js';
import type { ClusterModel } from '../model/cluster-model.js';
import { failureText } from './failure-text.js';

export interface WhyClient {
  why(request: api.Call_Why): Promise<api.Response_Why>;
}

/** Maximum number of reasons listed in addition to the main one. */
const MAX_OTHER_REASONS = 5;

/**
 * Returns lines that explain an entity's state. Never throws: a failed request becomes a line. `now` is master time.
 */
export async function explainEntity(
  model: ClusterModel,
  subject: { readonly table: TableName; readonly key: string; readonly now: number },
  client: WhyClient,
): Promise<readonly string[]> {
  const { table, key, now } = subject;
  const row = model.tables[table].get(key);
  if (row === undefined) return ['The selected item no longer exists.'];
  if ('framework' in row) return explainFramework(row, client);
  if ('role' in row) return explainRole(row, client);
  if ('task' in row) return explainTask(row, now);
  return 'agent' in row ? explainAgent(row, now) : explainOffer(row, now);
}

function explainFramework({ framework }: FrameworkRow, client: WhyClient): Promise<readonly string[]> {
  return fetchExplanation({ framework_id: framework.framework_id }, client);
}

function explainRole({ role }: RoleRow, client: WhyClient): Promise<readonly string[]> {
  return fetchExplanation({ role: role.name }, client);
}

/** Sends a WHY call and formats the response. Skips the first reason, which the summary already includes. */
async function fetchExplanation(query: api.Call_Why, client: WhyClient): Promise<readonly string[]> {
  try {
    const { summary, reasons = [], first_step } = await client.why({ ...query, max_findings: 0 });
    const others = reasons.slice(1, 1 + MAX_OTHER_REASONS).map(({ code, message }) => `  ${code}: ${message}`);
    return [summary, ...(first_step === undefined ? [] : [`First step: ${first_step}`]), ...others];
  } catch (error) {
    return [`cannot fetch the explanation: ${failureText(error)}`];
  }
}

function explainTask({ task, note, hostname, agentName = hostname }: TaskRow, now: number): readonly string[] {
  const lines = [
    `${task.state} for ${formatAgeSince(task.since, now)}${agentName === '' ? '' : ` on ${agentName}`}${note === '' ? '' : `: ${note}`}`,
  ];
  if (task.reason !== undefined)
    lines.push(`${task.reason}, reported by the ${(task.source ?? 'master').replace('SOURCE_', '').toLowerCase()}`);
  if (task.message !== undefined && task.message !== '') lines.push(task.message);
  if (task.healthy === false) lines.push('The health check is failing.');
  return lines;
}

function explainAgent({ agent, note, usage }: AgentRow, now: number): readonly string[] {
  const why = agent.full ?? note;
  const lines = [detailText(stateWithCause(agentStateName(agent), agent.since, why), now)];
  if (agent.state === 'UNREACHABLE')
    lines.push(`The master cannot reach the agent. Its ${usage.tasks ?? 0} tasks may still be running.`);
  if (agent.state === 'DISCONNECTED')
    lines.push('The connection was lost. The agent becomes UNREACHABLE unless it reconnects in time.');
  return lines;
}

function explainOffer({ end, offer, frameworkName }: OfferRow, now: number): readonly string[] {
  if (end !== undefined) return [`The offer to ${frameworkName} was ${describeOfferEnd(end, offer.made_at)}.`];
  const until =
    offer.expires_at === undefined ? '(no offer timeout)' : `(expires in ${formatAgeSince(now, offer.expires_at)})`;
  return [
    `${frameworkName} has held ${shortId(offer.offer_id.value)} for ${formatAgeSince(offer.made_at, now)} ${until}.`,
  ];
}
