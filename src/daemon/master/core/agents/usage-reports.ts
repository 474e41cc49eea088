/** Sets the interval of the agents' usage reports, and passes the reports to the shell. */
import type { Report } from '../../../../wire/gen/mesoctl-usage.js';
import { sendToAgent } from '../events/agent.js';
import type { AgentRecord } from '../model/agent.js';
import { usageIntervalMs } from '../read/usage-interval.js';
import type { Context } from '../step/context.js';

/** An agent is sent a new report interval only if its current interval is off by more than this fraction. */
const TOLERANCE = 0.1;

export function startUsageReports(context: Context, agent: AgentRecord): void {
  if (agent.features.usage) sendToAgent(context, agent, { usage_interval_ms: usageIntervalMs(context.state) });
}

export function handleUsageReport(context: Context, agent: AgentRecord, report: Report): void {
  context.outbox.push({ type: 'now', kind: 'usage-report', agentId: agent.id, report });
  if (Math.abs(report.interval_ms / usageIntervalMs(context.state) - 1) > TOLERANCE) startUsageReports(context, agent);
}
