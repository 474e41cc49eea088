/** Translates waiting work into a claim, and the leader's response into a reason for waiting. Pure. */
import { getOrInsert } from '../../../base/get-or-insert.js';
import { fromMilli } from '../../../offers/resources/resource-value.js';
import { CLAIM_LIMITS } from '../../../wire/claims.js';
import type * as claims from '../../../wire/gen/mesoctl-claims.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type * as scheduler from '../../../wire/gen/scheduler.js';
import { selectFrom } from '../../placement/backfill/planner.js';
import type { Pins } from '../../placement/backfill/slot-guard.js';
import { buildTaskSize, scalarNeedsOf } from '../../placement/capacity.js';
import { constraintFieldsOf, countedConstraintsOf } from '../../placement/counted-constraints.js';
import { AGENT_ID_FIELD, agentConstraintValue, constraintValuesOf } from '../../placement/field-value.js';
import { isAgentOnlyConstraint } from '../../placement/fixed-constraints.js';
import { chooseGangAgents, withLeaderPort } from '../../placement/matching/gang-placement.js';
import type { PlacementDemand } from '../../placement/placement.js';
import { type ResourceProfile, resourceProfileOf } from '../../placement/resource-profile.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { ClaimProgress, WaitReason } from '../../records/queues.js';
import type { Constraint } from '../../spec/common-spec.js';
import { machineNamesIn } from '../../spec/machine-constraints.js';
import type { ClaimCandidate } from '../protocol/job-hooks.js';
import type { ClaimRequest } from '../protocol/protocol.js';
import { presenceOf } from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';

const PSEUDOATTRIBUTES = new Map<string, scheduler.AttributeConstraint_Selector_PseudoattributeType>([
  ['hostname', 'HOSTNAME'],
  ['@hostname', 'HOSTNAME'],
  ['@region', 'REGION'],
  ['@zone', 'ZONE'],
]);

interface ClaimOptions {
  readonly position: number;
  readonly priorities: readonly claims.TaskPriority[];
  readonly preempt: boolean;
  readonly maxCount: number;
  /** The result of `narrowAgents`. */
  readonly agents: readonly SchedulerAgent[];
  readonly preferred: readonly string[];
}

/**
 * Returns the agents of `pool` that the work may use, given its volumes, its other tasks and the agents that it avoids.
 */
export function narrowAgents(
  { state }: ServicesContext,
  candidate: ClaimCandidate,
  pool: readonly SchedulerAgent[],
): readonly SchedulerAgent[] {
  const demand = candidate.buildDemand();
  const homes = candidate.profile.sharedVolumes.map((volume) => state.reservations.currentCopyOf(volume));
  const usable =
    homes.length === 0
      ? pool
      : selectFrom(pool, [homes[0]?.place.agentId ?? '']).filter(({ id }) =>
          homes.every((copy) => copy !== undefined && presenceOf(copy) === 'created' && copy.place.agentId === id),
        );
  const allowed = allowedAgents(demand, usable);
  return candidate.nodes !== undefined && isCoupled(candidate)
    ? chooseGangAgents(demand, allowed, (agent) => agent)
    : allowed;
}

/**
 * Whether placing one task restricts the agents of the next, as with UNIQUE on a rack. Neither a claim nor a slot can
 * express that.
 */
function isCoupled({ spec }: ClaimCandidate): boolean {
  return spec.constraints.some(
    (one) => !isAgentOnlyConstraint(one) && (PSEUDOATTRIBUTES.get(one[0]) !== 'HOSTNAME' || one[1] === 'CLUSTER'),
  );
}

export function buildClaimRequest(
  { capacity, state }: ServicesContext,
  candidate: ClaimCandidate,
  options: ClaimOptions,
): ClaimRequest {
  const { id, live, nodes, priority, spec } = candidate;
  const { agents, maxCount, position, preempt, preferred, priorities } = options;
  const demand = candidate.buildDemand();
  const profile = nodes === undefined ? candidate.profile : resourceProfileOf(withLeaderPort(spec));
  const counted = spec.constraints.filter((constraint) => !isAgentOnlyConstraint(constraint));
  const fixed = profile.fixed.filter(([field]) => field !== AGENT_ID_FIELD);
  const isFree = profile.sharedVolumes.length === 0 && fixed.length === profile.fixed.length;
  const home = isFree ? [] : agents.map(({ host }) => ['hostname', 'IS', host] as const);
  const onePerAgent =
    nodes !== undefined || demand.pinned !== undefined || counted.length > 0 || profile.namedPorts.length > 0;
  const slots = onePerAgent ? agents.length : Math.max(1, capacity.of(profile).tasks - live);
  const count = nodes ?? (isCoupled(candidate) ? 1 : Math.min(candidate.countWaiting(), slots, maxCount));
  // The master skips the other agents itself. Listing them could crowd out the exclusions that matter.
  const { cpus, gpus, mem } = buildTaskSize((name) => fromMilli(profile.amounts[name] - 1));
  const largeEnough = filterOnce(
    capacity.agents,
    `holds ${cpus} ${mem} ${gpus}`,
    ({ total }) => total !== undefined && total.gpus > gpus && total.cpus > cpus && total.mem > mem,
  );
  return {
    name: id.slice(0, CLAIM_LIMITS.nameChars),
    priority,
    preempt: preempt && candidate.mustNotPreempt !== true,
    resources: pieceOf(profile),
    count,
    position,
    long_running: candidate.isApp,
    preferred_agents: preferred.slice(0, count).map((value) => ({ value })),
    ...(spec.borrows && { borrows: true }),
    together: nodes !== undefined,
    one_per_agent: onePerAgent,
    // The highest priorities matter most, because they protect tasks from this claim.
    task_priorities: priorities.toSorted((a, b) => b.priority - a.priority).slice(0, CLAIM_LIMITS.taskPriorities),
    ...excludeAgents(withoutAgents(largeEnough, agents), listEqualities([...fixed, ...home], state.machineNames)),
  };
}

function allowedAgents(demand: PlacementDemand, agents: readonly SchedulerAgent[]): readonly SchedulerAgent[] {
  const { avoidedAgents, pinned, spec } = demand;
  if (pinned !== undefined) return selectFrom(agents, pinned.keys());
  const others = spec.constraints.filter((one) => !isAgentOnlyConstraint(one));
  // Spreading only requires an agent to have the field.
  if (!avoidedAgents?.size && others.every(([, operator, value]) => operator === 'GROUP_BY' && !value))
    return others.reduce(
      (left, [field]) => filterOnce(left, `has ${field}`, (agent) => agentConstraintValue(agent, field) !== undefined),
      agents,
    );
  const counted = countedConstraintsOf(demand);
  const fields = constraintFieldsOf(spec.constraints);
  return agents.filter(
    (agent) => avoidedAgents?.has(agent.id) !== true && counted.allow(constraintValuesOf(agent, fields)),
  );
}

type Pool = readonly SchedulerAgent[];
const MAX_CACHED_FILTERS = 50;
const filtered = new WeakMap<Pool, Map<string, Pool>>();

/** Filters a pool once for each `key`. Returns the pool itself if all agents pass, so that its caches stay in use. */
function filterOnce(pool: Pool, key: string, passes: (agent: SchedulerAgent) => boolean): Pool {
  const known = getOrInsert(filtered, pool, () => new Map());
  return getOrInsert(known, key, () => {
    if (known.size >= MAX_CACHED_FILTERS) known.clear();
    const left = pool.filter(passes);
    return left.length === pool.length ? pool : left;
  });
}

/** Removes agents from a pool. If they are in the pool's order, this only compares references, which is far faster. */
export function withoutAgents(pool: Pool, removed: Pool): Pool {
  if (removed.length === 0) return pool;
  let next = 0;
  const left: SchedulerAgent[] = [];
  for (const agent of pool)
    if (agent === removed[next]) next++;
    else left.push(agent);
  if (next === removed.length) return left;
  const ids = new Set(removed.map(({ id }) => id));
  return left.filter(({ id }) => !ids.has(id));
}

function pieceOf(profile: ResourceProfile): mesos.Resource[] {
  const { anyPorts, namedPorts } = profile;
  const scalar = (name: string, value: number): mesos.Resource[] =>
    value > 0 ? [{ name, type: 'SCALAR', scalar: { value } }] : [];
  const range = namedPorts.map((port) => ({ begin: port, end: port }));
  return [
    ...Object.entries(scalarNeedsOf(profile)).flatMap(([name, value]) => scalar(name, value)),
    ...(range.length === 0
      ? scalar('ports', anyPorts)
      : [{ name: 'ports', type: 'RANGES', ranges: { range } } as const]),
  ];
}

/** Returns the constraints that mean the same in an offer constraint. Patterns, numbers and machine names are compared differently. */
export function listEqualities(fixed: readonly Constraint[], machineNames: ReadonlySet<string>): readonly Constraint[] {
  return fixed.filter((constraint) => {
    const [field, operator, value = ''] = constraint;
    const isText = field !== AGENT_ID_FIELD && !operator.endsWith('LIKE') && /^[a-z]/i.test(value);
    return isText && !machineNamesIn(constraint).some((name) => machineNames.has(name));
  });
}

export function selectorOf(field: string): scheduler.AttributeConstraint_Selector {
  return PSEUDOATTRIBUTES.has(field)
    ? { pseudoattribute_type: PSEUDOATTRIBUTES.get(field) }
    : { attribute_name: field };
}

/** Keeps a claim off the `forbidden` agents. Those that fail a condition other than an equality are listed. */
function excludeAgents(
  forbidden: Pool,
  equalities: readonly Constraint[],
): Pick<ClaimRequest, 'constraints' | 'excluded_agents'> {
  const attribute_constraints = equalities.map(([field, , value = '']) => ({
    selector: selectorOf(field),
    predicate: { text_equals: { value } },
  }));
  // An attribute that is not text satisfies every offer constraint.
  const passes = (agent: SchedulerAgent, [field, , value]: Constraint) =>
    agentConstraintValue(agent, field) === value ||
    agent.attributes.some(({ name, type }) => name === field && type !== 'TEXT');
  const excluded = forbidden.filter((agent) => equalities.every((one) => passes(agent, one)));
  return {
    constraints: equalities.length === 0 ? undefined : { groups: [{ attribute_constraints }] },
    excluded_agents: excluded.slice(0, CLAIM_LIMITS.excludedAgents).map(({ id }) => ({ value: id })),
  };
}

/** The state of a run's or an app's claim, as input for the planner. */
export interface ClaimFacts {
  /** The agents that the master holds for the claim, by id, and when it expects each to be free. */
  readonly claimed?: ReadonlyMap<string, number | undefined> | undefined;
  /** True from the time that tasks are preempted for the claim until its work launches. */
  readonly isPreempting?: boolean | undefined;
  /** True if the claim throttles the runs behind it in the queue, or is about to. */
  readonly isThrottling?: boolean | undefined;
  /** Why the master refuses the claim: `always` for a limit or quota, `services` for too many long-running tasks. */
  readonly refusal?: 'always' | 'services' | undefined;
}

export function factsOf(status: claims.ClaimStatus | undefined): ClaimFacts {
  if (status === undefined) return {};
  const { agents = [], claim, reason = '', state } = status;
  if (state === 'WAITING') {
    // Report no refusal for several independent tasks, because a claim for fewer of them may still be served.
    if (claim.together !== true && (claim.count ?? 1) > 1) return {};
    if (reason === 'LONG_RUNNING') return { refusal: 'services' };
    return ['EXCEEDS_LIMIT', 'QUOTA_LIMIT', 'QUOTA_HEADROOM'].includes(reason) ? { refusal: 'always' } : {};
  }
  if (reason === 'LONG_RUNNING' || agents.length === 0) return {};
  return {
    claimed: new Map(
      agents.map(({ agent_id, expected_at, shortfall = [] }) => [
        agent_id.value,
        shortfall.length === 0 ? 0 : toUnixMs(expected_at),
      ]),
    ),
    isPreempting: agents.some(isPinned),
  };
}

export function pinsIn({ agents = [] }: claims.ClaimStatus): Pins {
  return new Map(agents.filter(isPinned).map(({ agent_id, pieces }) => [agent_id.value, pieces]));
}

/** A master of an earlier release does not set `pinned`, but it reports the victims. */
function isPinned({ pinned, tasks = [] }: claims.ChosenAgent): boolean {
  return pinned ?? tasks.some(({ preempted }) => preempted);
}

export function waitReasonOf(status: claims.ClaimStatus): WaitReason {
  const { agents = [], claim, expected_at, message, reason } = status;
  // Fewer separate pieces may still be within the limit.
  const isIndivisible = claim.together === true || (claim.count ?? 1) === 1;
  if (reason === 'EXCEEDS_LIMIT')
    return { type: 'limit', isPermanent: isIndivisible, message: 'its request alone is too large' };
  if (reason === 'QUOTA_LIMIT') {
    const resources = status.limited_resources?.join(' and ') || 'resources';
    return { type: 'limit', isPermanent: false, message: `the role does not have enough ${resources} left` };
  }
  const awaited = agents
    .filter(({ shortfall = [] }) => shortfall.length > 0)
    .map((agent) => ({
      host: agent.hostname ?? agent.agent_id.value,
      taskIds: (agent.tasks ?? []).map(({ task_id }) => task_id.value),
      expectedAt: toUnixMs(agent.expected_at),
      ...(agent.kept && { isKeptForReplacement: true }),
    }));
  const held = agents.length - awaited.length;
  const expectedAt = toUnixMs(expected_at);
  return {
    type: 'claim',
    state: claimStateOf(status),
    cause: reason,
    message,
    held,
    awaited,
    expectedAt,
    isReclaiming: status.reclaiming,
    isRoleWithinShare: status.role_within_share,
  };
}

export function claimStateOf({ reason, state }: claims.ClaimStatus): ClaimProgress['state'] {
  if (state === 'HOLDING' || state === 'READY') return 'holding';
  if (reason === 'ABOVE_FAIR_SHARE') return 'over-share';
  return reason === 'PENDING' || reason === 'INACTIVE' ? 'pending' : 'no-agents';
}

function toUnixMs(seconds: number | undefined): number | undefined {
  return seconds === undefined ? undefined : Math.round(seconds * 1000);
}
