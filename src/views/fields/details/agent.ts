/** Describes an agent: its state, and its resources by category and by role. Pure. */

import { formatCount } from '../../../base/text/format.js';
import { csiPluginsAmong } from '../../../wire/agent-features.js';
import type { Amounts } from '../../../wire/gen/mesoctl-api.js';
import { formatAmountList, freeAmounts } from '../amounts.js';
import { agentAddress, attributesText } from '../entities/agent.js';
import { type AgentFindMatch, agentAmountsByRole, capabilityNames } from '../entities/agent-detail.js';
import { agentStateName } from '../health/health.js';
import type { AgentRow } from '../rows.js';
import {
  codeSpan,
  type DetailBar,
  type DetailSection,
  type Details,
  detailFields,
  linkSpan,
  tableSection,
  timeSpan,
} from './details.js';
import { executorSection } from './executors.js';
import { resourceSection } from './resources.js';
import { enumList, stateWithCause } from './values.js';

/** `match` adds what the master's FIND call and the agent itself have reported. The first section is the resources. */
export function agentDetails(row: AgentRow, match: Omit<AgentFindMatch, 'agent'> = {}): Details {
  const { agent, key, note, severity, usage } = row;
  const roles = agentAmountsByRole(match).map(({ role, reserved, allocated, offered }) => [
    linkSpan('roles', role),
    ...[reserved, allocated, offered].map(formatAmountList),
  ]);
  const networks = match.networks?.map(({ kind, name = '', problem = 'works' }) => [name, kind, problem]);
  const containers = match.containers?.map(({ id, memMb, workingSetMb, pid }) => [
    id,
    String(pid ?? ''),
    formatAmountList({ mem_mb: workingSetMb ?? memMb }),
  ]);
  return {
    name: row.displayName ?? agent.hostname ?? key,
    status: stateWithCause(agentStateName(agent), agent.since, agent.full ?? note),
    severity,
    fields: detailFields([
      ['ID', codeSpan(key)],
      row.displayName === undefined ? ['Host', agent.hostname, 'headline'] : ['Advertised as', agent.hostname],
      ['Machine', agent.machine_name, 'headline'],
      ['State', agentStateName(agent), 'headline'],
      [agent.stuck ? 'Stuck' : 'Full', agent.full, 'headline'],
      ['Since', timeSpan(agent.since), 'headline'],
      ['Registered', timeSpan(agent.registered_at)],
      ['Address', codeSpan(agentAddress(agent))],
      ['Version', agent.mesoctl_version],
      ['Mesos API', agent.version, 'minor'],
      ['Platform', agent.platform, 'minor'],
      ['Missing features', agent.missing_features?.join(', ')],
      ['CSI plugins', csiPluginsAmong(agent.features).join(', ') || undefined],
      ['Tasks', formatCount(usage.tasks ?? 0)],
      ['Attributes', attributesText(agent.attributes)],
      ['Capabilities', enumList(capabilityNames(match.agent_detail?.capabilities)), 'minor'],
    ]),
    sections: [
      capacitySection(row),
      tableSection('Roles', ['Role', 'Reserved', 'Allocated', 'Offered'], roles),
      tableSection('Networks', ['Name', 'Type', 'State'], networks ?? [], 'available to tasks'),
      tableSection('Standalone containers', ['ID', 'PID', 'Usage'], containers ?? []),
      executorSection(match),
    ],
  };
}

function capacitySection({ agent, usage }: AgentRow): DetailSection {
  const { total, reserved = {}, revocable } = agent;
  const { allocated = {}, offered = {}, held, others } = usage;
  if (total === undefined) return resourceSection({});
  const barOf = (name: keyof Amounts): DetailBar => {
    const part = (amounts: Amounts) => (amounts[name] ?? 0) / (total[name] || 1);
    return {
      allocated: part(allocated),
      offered: part(offered),
      ...(held && { held: part(held) }),
      ...(others && { others: part(others) }),
    };
  };
  const parts = revocable === undefined ? 'reserved is' : 'reserved and revocable are';
  // Next to a column named Others, "the other columns" would be misread.
  const whole = others === undefined ? 'the other columns' : 'the total';
  return resourceSection(
    {
      Total: total,
      Allocated: allocated,
      Offered: offered,
      Others: others,
      Free: freeAmounts(total, allocated, offered, others),
      Held: held,
      Reserved: reserved,
      Revocable: revocable,
    },
    { note: `${held === undefined ? '' : 'held is free, but claimed; '}${parts} part of ${whole}`, barOf },
  );
}
