/**
 * Supplies the offer explainer (`why`) with what the allocator does not know: disconnected agents and frameworks,
 * deactivations, maintenance and outstanding offers. Read-only, and computed on demand.
 */
import type { AbsentAgent, AgentBlocker, ExplainMasterState } from '../../../../offers/explain/types.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { int64ToNumber } from '../../../../wire/int64.js';
import { isDetachedCliLaunch } from '../../../../wire/launch-label.js';
import { findAgentMachine } from '../model/machine-id.js';
import type { AgentView, MasterView } from '../model/view.js';
import { listCustomExecutors } from './custom-executors.js';

const NANOS_PER_MS = 1e6;

export function createExplainMasterState(view: MasterView): ExplainMasterState {
  const frameworkOf = (id: string) => view.frameworks.get(id) ?? view.completedFrameworks.get(id);
  return {
    findFrameworkName: (id) => frameworkOf(id)?.info.name,
    findFrameworkState: (id) => {
      const framework = frameworkOf(id);
      if (framework === undefined) return undefined;
      const { info, state, stateSinceUnixMs: sinceUnixMs } = framework;
      if (framework.connected && !framework.active) return { state: 'ABORTED', sinceUnixMs };
      const isDisconnected = state === 'DISCONNECTED' || state === 'RECOVERED';
      return { state: isDisconnected && isDetachedCliLaunch(info.labels) ? 'DETACHED' : state, sinceUnixMs };
    },
    findAgentBlocker: (id) => {
      const agent = view.agents.get(id);
      return agent === undefined ? undefined : unavailabilityOf(agent);
    },
    supportsLimits: (id) =>
      view.agents.get(id)?.capabilities.some(({ type }) => type === 'TASK_RESOURCE_LIMITS') === true,
    offersOn: (id) => view.agents.get(id)?.offers.values() ?? [],
    idleExecutorResources: (agentId, frameworkId) => {
      const allocation = view.agents.get(agentId)?.allocations.get(frameworkId);
      const executors = allocation === undefined ? [] : listCustomExecutors(allocation);
      return executors.filter(({ tasks }) => tasks === 0).map(({ executor }) => executor.resources);
    },
    findOldestOffer: (id) => {
      const [oldest] = view.frameworks.get(id)?.offers.values() ?? [];
      return oldest?.madeAtUnixMs;
    },
    absentAgents: () => absentAgents(view),
    offerIdOf: (offer) => view.offerIdOf(offer),
  };
}

function unavailabilityOf(agent: AgentView): AgentBlocker | undefined {
  const { connected, machine, deactivation, connectionSinceUnixMs } = agent;
  if (!connected) return { code: 'UNREACHABLE', state: 'DISCONNECTED', sinceUnixMs: connectionSinceUnixMs };
  if (machine?.mode === 'DOWN') return maintenanceOf(machine);
  if (deactivation === undefined && agent.full !== undefined)
    return { code: 'FULL', state: agent.full, sinceUnixMs: agent.fullSinceUnixMs };
  if (deactivation === undefined && agent.stuckSinceUnixMs !== undefined)
    return { code: 'FULL', state: 'STUCK', sinceUnixMs: agent.stuckSinceUnixMs };
  if (deactivation === undefined) return agent.active ? undefined : { code: 'UNREACHABLE', state: 'REACTIVATED' };
  const drain = deactivation.drain?.state;
  const sinceUnixMs = agent.deactivatedSinceUnixMs;
  if (drain === 'DRAINING' || drain === 'DRAINED') return { code: 'DRAINING', state: drain, sinceUnixMs };
  return { code: 'DEACTIVATED', sinceUnixMs };
}

/**
 * Yields recovered and unreachable agents, and the machines that have no agent because they are down for maintenance.
 */
function* absentAgents(view: MasterView): Generator<AbsentAgent, void> {
  const reported = new Set<mesos.MachineInfo>();
  for (const agent of missingAgents(view)) {
    const machine = findAgentMachine(view.machines, agent.hostname ?? '', agent.ip ?? '');
    if (machine?.mode !== 'DOWN') {
      yield agent;
      continue;
    }
    reported.add(machine);
    yield { id: agent.id, hostname: agent.hostname, ...maintenanceOf(machine) };
  }
  for (const { machine } of view.agents.values()) if (machine?.mode === 'DOWN') reported.add(machine);
  for (const machine of view.machines.values()) {
    if (machine.mode !== 'DOWN' || reported.has(machine)) continue;
    const { hostname, ip } = machine.id;
    yield { id: hostname ?? ip ?? '', hostname: hostname ?? ip, ...maintenanceOf(machine) };
  }
}

function* missingAgents(view: MasterView): Generator<AbsentAgent & { readonly ip: string | undefined }, void> {
  const code = 'UNREACHABLE';
  for (const [id, { hostname }] of view.recoveredAgents)
    yield { id, hostname, ip: undefined, code, state: 'RECOVERED', sinceUnixMs: view.electedAtUnixMs };
  for (const [id, since] of view.unreachableAgents) {
    const lost = view.lostAgents.get(id);
    const sinceUnixMs = int64ToNumber(since.nanoseconds) / NANOS_PER_MS;
    yield { id, hostname: lost?.info.hostname, ip: lost?.ip, code, state: 'UNREACHABLE', sinceUnixMs };
  }
}

function maintenanceOf({ unavailability }: mesos.MachineInfo): AgentBlocker {
  const { start, duration } = unavailability ?? {};
  const sinceUnixMs = start === undefined ? undefined : int64ToNumber(start.nanoseconds) / NANOS_PER_MS;
  const isOpenEnded = sinceUnixMs === undefined || duration === undefined;
  const untilUnixMs = isOpenEnded ? undefined : sinceUnixMs + int64ToNumber(duration.nanoseconds) / NANOS_PER_MS;
  return { code: 'MAINTENANCE', sinceUnixMs, untilUnixMs };
}
