/** Finds the agents that are lost, full, stuck, behind a blocking firewall or beside abandoned containers. Pure. */

import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { Problem } from '../../../wire/gen/mesoctl-problems.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { STUCK_AGENT_REASON, STUCK_AGENT_REMEDY } from '../../../wire/launch-wait.js';
import { agentNameOf } from '../../../wire/machine-name.js';
import type { AgentView } from '../core/model/view.js';
import { GRACE_SECONDS, type Observation, recoveryEndOf } from './observation.js';

/** The agent-level problems that can explain symptoms. The maps are keyed by agent id. */
export interface MachineCauses {
  readonly lost: Map<string, Problem>;
  readonly full: Map<string, Problem>;
  readonly blocked: Map<string, Problem>;
  readonly stuck: Map<string, Problem>;
  /** The problems that are listed even if no symptom is attributed to them. */
  readonly listed: Set<Problem>;
  /** The ids of agents that are offline on purpose, after a drain or for maintenance. */
  readonly planned: Set<string>;
}

interface LostAgent {
  readonly id: string;
  readonly name: string;
  readonly machineName: string | undefined;
  readonly since: number;
  readonly state: keyof typeof LOSS_REASONS;
  readonly isOverdue: boolean;
  /** Set for an agent that became unreachable under an earlier leader, because the registry keeps only its ID. */
  readonly earlierTitle: string | undefined;
}

const LOSS_REASONS = {
  'not responding': 'it does not answer the pings of the leader',
  disconnected: 'its connection to the leader has closed',
  unreachable: 'it has stopped responding to the leader',
  missing: 'it has not registered since the leader changed',
} as const;
const MASS_LOSS = { moreThan: 5, withinSeconds: 60 };
/**
 * How long a lost agent without symptoms stays critical. It then becomes a warning, so that it does not outrank new
 * incidents.
 */
const URGENT_SECONDS = 3_600;
const NAMED_AGENTS = 3;
const RETIRE = 'Use "mesoctl agent gone" only for a machine whose disks are lost for good.';

export function findMachineCauses(observation: Observation): MachineCauses {
  const { before, now, onsets, view } = observation;
  const causes: MachineCauses = {
    lost: new Map(),
    full: new Map(),
    blocked: new Map(),
    stuck: new Map(),
    listed: new Set(),
    planned: new Set(),
  };
  const lost: LostAgent[] = [];
  const inMaintenance = listHostsInMaintenance(observation);
  const addLost = (
    id: string,
    state: LostAgent['state'],
    at: number,
    dueAt: number,
    known?: Pick<AgentView, 'info'> & { machineName?: string | undefined },
  ) => {
    const deactivation = view.deactivatedAgents.get(id);
    if (deactivation?.drain?.state === 'DRAINED' || inMaintenance.has(known?.info.hostname.toLowerCase() ?? '')) {
      causes.planned.add(id);
      return;
    }
    const earlier = before.get(`machine/${id}`);
    const name = agentNameOf(id, known?.info);
    const since = onsets.of(id, earlier?.since ?? at);
    const machineName = known?.machineName ?? earlier?.subject.name;
    const isOverdue = now >= dueAt && deactivation === undefined;
    lost.push({ id, name, machineName, since, state, isOverdue, earlierTitle: known ? undefined : earlier?.title });
  };
  for (const agent of view.agents.values()) {
    const { connected, connectionSinceUnixMs, id, silentSinceUnixMs } = agent;
    const at = (silentSinceUnixMs ?? connectionSinceUnixMs) / 1000;
    if (!connected) addLost(id, 'disconnected', at, at + GRACE_SECONDS, agent);
    else if (silentSinceUnixMs !== undefined) addLost(id, 'not responding', at, at + GRACE_SECONDS, agent);
    else if (agent.full ?? agent.firewallBlock ?? agent.stuckSinceUnixMs ?? agent.abandonedWorkDirs)
      addImpaired(observation, agent, causes);
  }
  const [electedAt, recoveryEnd] = [(view.electedAtUnixMs ?? 0) / 1000, recoveryEndOf(view)];
  for (const [id, info] of view.recoveredAgents) addLost(id, 'missing', electedAt, recoveryEnd, { info });
  for (const [id, time] of view.unreachableAgents)
    addLost(id, 'unreachable', secondsOf(time), 0, view.lostAgents.get(id));
  const together = findMassLoss(observation, lost);
  const shared = together.size === 0 ? undefined : describeMassLoss([...together], now);
  for (const agent of lost) {
    const problem = shared !== undefined && together.has(agent) ? shared : describeLoss(agent, now);
    causes.lost.set(agent.id, problem);
    if (agent.isOverdue) causes.listed.add(problem);
  }
  return causes;
}

function listHostsInMaintenance({ now, view }: Observation): ReadonlySet<string | undefined> {
  const current = [...view.machines.values()].filter(({ unavailability }) => {
    if (unavailability === undefined) return false;
    const elapsed = now - secondsOf(unavailability.start);
    return elapsed >= 0 && (unavailability.duration === undefined || elapsed < secondsOf(unavailability.duration));
  });
  return new Set(current.map(({ id }) => id.hostname?.toLowerCase()));
}

function secondsOf({ nanoseconds }: mesos.TimeInfo): number {
  return Number(nanoseconds) / 1e9;
}

/**
 * Returns the agents that belong to a mass loss, in which many agents were lost at about the same time. An agent stays
 * in the group until it returns, so that a partial recovery does not open a separate problem for each remaining agent.
 */
function findMassLoss({ before, now, onsets }: Observation, lost: readonly LostAgent[]): ReadonlySet<LostAgent> {
  const sorted = lost.toSorted((a, b) => a.since - b.since);
  const together = new Set<LostAgent>();
  let end = -1;
  for (const [at, agent] of sorted.entries()) {
    const last = sorted[at + MASS_LOSS.moreThan];
    if (last !== undefined && last.since - agent.since <= MASS_LOSS.withinSeconds) end = at + MASS_LOSS.moreThan;
    const key = `machines/${agent.id}`;
    if (at > end && !(before.has('machines') && onsets.has(key))) continue;
    onsets.of(key, now);
    together.add(agent);
  }
  return together;
}

/** Returns a problem's subject and title. If the agent advertises an address, both also give its machine's own name. */
function identify({ id, name, machineName = name }: Pick<LostAgent, 'id' | 'machineName' | 'name'>, title: string) {
  return {
    subject: { kind: 'agent', id, name: machineName },
    title: machineName === name ? title : `${title} (machine ${machineName})`,
  };
}

function describeLoss(agent: LostAgent, now: number): Problem {
  const { earlierTitle, id, name, since, state } = agent;
  return {
    id: `machine/${id}`,
    cause: 'MACHINE',
    ...identify(agent, `agent ${name} is ${state}`),
    ...(earlierTitle !== undefined && { title: earlierTitle }),
    severity: now - since < URGENT_SECONDS ? 'CRITICAL' : 'WARNING',
    since,
    reason: LOSS_REASONS[state],
    advice: {
      text: `Check that machine and its network, and start its agent with the same work directory. ${RETIRE}`,
      commands: [sh`mesoctl agent show ${name}`],
    },
  };
}

/** Builds one problem for agents that were lost together. `agents` must be sorted by the time of their loss. */
function describeMassLoss(agents: readonly LostAgent[], now: number): Problem {
  const names = agents.slice(0, NAMED_AGENTS).map(({ name }) => name);
  const more = agents.length > names.length ? ` and ${formatCount(agents.length - names.length)} more` : '';
  return {
    id: 'machines',
    cause: 'MACHINE',
    subject: { kind: 'agents', id: 'agents' },
    severity: agents.some(({ since }) => now - since < URGENT_SECONDS) ? 'CRITICAL' : 'WARNING',
    title: `the leader has lost ${formatCountWithNoun(agents.length, 'agent')}`,
    since: agents[0]?.since ?? now,
    reason: `many agents were lost within a minute: ${names.join(', ')}${more}`,
    advice: {
      text: `Check the network and the power that they share, and start their agents with the same work directories. ${RETIRE}`,
      commands: ['mesoctl agent list'],
    },
  };
}

function addImpaired({ now, onsets }: Observation, agent: AgentView, causes: MachineCauses): void {
  const { abandonedWorkDirs = [], firewallBlock, full, id, machineName, stuckSinceUnixMs } = agent;
  const name = agentNameOf(id, agent.info);
  const add = (kind: string, fields: Pick<Problem, 'cause' | 'reason' | 'title'>, text: string): Problem => {
    const problem: Problem = {
      ...fields,
      id: `${kind}/${id}`,
      ...identify({ id, machineName, name }, fields.title),
      severity: 'CRITICAL',
      since: onsets.of(`${kind}/${id}`, now),
      advice: { text, commands: [sh`mesoctl agent show ${name}`] },
    };
    if (agent.deactivation === undefined && now - problem.since >= GRACE_SECONDS) causes.listed.add(problem);
    return problem;
  };
  if (full !== undefined)
    causes.full.set(
      id,
      add(
        'full',
        { cause: 'MACHINE', title: `agent ${name} is full`, reason: full },
        "Free that resource, but delete nothing in the agent's work directory, which holds the volumes. The agent then accepts tasks again.",
      ),
    );
  if (firewallBlock !== undefined)
    causes.blocked.set(
      id,
      add(
        'blocked',
        { cause: 'FIREWALL', title: `a firewall blocks the containers on ${name}`, reason: firewallBlock.found },
        `On ${name}, ${firewallBlock.remedy}.`,
      ),
    );
  if (stuckSinceUnixMs !== undefined) {
    const fields = { cause: 'LAUNCHES', title: `agent ${name} is stuck`, reason: STUCK_AGENT_REASON } as const;
    causes.stuck.set(id, add('stuck', fields, STUCK_AGENT_REMEDY));
  }
  for (const { containers, path } of abandonedWorkDirs)
    add(
      `abandoned${path}`,
      {
        cause: 'MACHINE',
        title: `containers of another work directory run on ${name}`,
        reason: `no agent manages ${formatCountWithNoun(containers, 'container')} of ${path}, so a task may be running twice`,
      },
      `To stop them, stop the agent on ${name}, run its command once with "${sh`--work-dir ${path} --recover cleanup`}" in place of its own --work-dir, and start it as usual. If that directory belongs to a second agent, start that agent instead.`,
    );
}
