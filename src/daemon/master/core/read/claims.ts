/** Describes claims for CLAIM and LIST_CLAIMS. Each task on a chosen agent is one unit of work. */
import { assertPresent } from '../../../../base/assert.js';
import { findAwaited, type TimedUse } from '../../../../offers/claims/expected-release.js';
import type { ClaimBlocker, ClaimedAgent } from '../../../../offers/claims/types.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { CLAIM_LIMITS, KEPT_TEXT } from '../../../../wire/claims.js';
import type * as wire from '../../../../wire/gen/mesoctl-claims.js';
import type { AgentRecord } from '../model/agent.js';
import type { ExecutorRecord } from '../model/agent-allocation.js';
import type { ClaimRecord } from '../model/claim.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';
import type { ViewAuthorizer } from '../validation/view-authorizer.js';

const MAX_AWAITED_TASKS = 3;
const MAX_KEPT_HOSTS = 3;
const NEVER = Number.POSITIVE_INFINITY;
const PAUSED_MESSAGE = 'tasks without a time limit use the chosen agents, and nothing is held until they finish';

const REASONS: Readonly<Record<ClaimBlocker | 'PENDING', readonly [wire.ClaimStatus_Reason, string]>> = {
  PENDING: ['PENDING', 'the master has not chosen agents yet'],
  INACTIVE: ['INACTIVE', 'the framework has suppressed offers for the role'],
  TOO_LARGE: ['TOO_LARGE', 'the matching agents are too few or too small'],
  LONG_RUNNING: ['LONG_RUNNING', 'long-running tasks leave too little on the matching agents'],
  EXCEEDS_LIMIT: ['EXCEEDS_LIMIT', "the claim is larger than the role's quota limit"],
  QUOTA_LIMIT: ['QUOTA_LIMIT', "the claim and the role's tasks together exceed its quota limit"],
  HEADROOM: ['QUOTA_HEADROOM', 'the resources are set aside for the guarantees of other roles'],
  FAIR_SHARE: ['ABOVE_FAIR_SHARE', 'the role or the framework is above its fair share'],
  OTHER_CLAIMS: ['AGENTS_CLAIMED', 'other claims hold the matching agents'],
};

export function* describeClaim(
  context: Context,
  record: ClaimRecord,
  viewer: ViewAuthorizer,
): Generator<void, wire.ClaimStatus> {
  const { message: claim, request, sinceUnixMs } = record;
  const status = assertPresent(context.allocator.claims.status(request), 'the allocator must know every claim');
  const framework_name = context.state.frameworks.get(request.frameworkId)?.info.name;
  const common = { claim, framework_name, since: sinceUnixMs / 1000, max_claims: CLAIM_LIMITS.claimsPerRole };
  if (status.state === 'pending' || status.state === 'blocked') {
    const [reason, message] = REASONS[status.blocker ?? 'PENDING'];
    const limited_resources = status.limitedResources?.slice();
    const role_within_share = status.isRoleWithinShare || undefined;
    return { ...common, state: 'WAITING', reason, message, limited_resources, role_within_share };
  }
  const agents: wire.ChosenAgent[] = [];
  for (const chosen of status.agents) {
    const agent = context.state.agents.get(chosen.agentId);
    if (agent !== undefined) agents.push(yield* describeAgent(context, record, agent, chosen, viewer));
  }
  const expected_at = finite(Math.max(...agents.map(({ expected_at = NEVER }) => expected_at)));
  if (status.state !== 'holding') {
    const message = status.state === 'launched' ? 'the claimed tasks have been launched' : 'the resources are free';
    return { ...common, state: 'READY', message, agents, expected_at };
  }
  const { borrowers, terminating } = context.state.preemption;
  const pinned = status.agents.flatMap((one) => (one.pinned > 0 && context.state.agents.get(one.agentId)) || []);
  const isReturning = (task: TaskRecord) =>
    borrowers.has(task) && terminating.has(task) && task.resources.allocationRole !== request.role;
  const reclaiming = pinned.some(({ tasks }) => [...tasks].some(isReturning)) || undefined;
  const holding = { ...common, state: 'HOLDING', agents, reclaiming } as const;
  const busy = agents.filter(({ shortfall }) => shortfall?.length).length;
  if (status.isPaused) return { ...holding, reason: 'LONG_RUNNING', message: PAUSED_MESSAGE };
  if (busy > 0 && agents.every(({ kept, shortfall }) => kept || !shortfall?.length))
    return { ...holding, message: `the resources of ${busy} of ${agents.length} chosen agents are ${KEPT_TEXT}` };
  if (busy > 0)
    return { ...holding, message: `waiting for tasks on ${busy} of ${agents.length} chosen agents`, expected_at };
  // The claim waits for tasks on other agents, so its chosen agents do not predict a time.
  if (status.quotaBlocker === undefined) return { ...holding, message: 'waiting for agents for the rest of the claim' };
  const [reason, text] = REASONS[status.quotaBlocker];
  const cause = reason === 'QUOTA_LIMIT' ? "the role's tasks and offers use too much of its quota limit" : text;
  return { ...holding, reason, message: `the chosen agents are free, but ${cause}` };
}

function* describeAgent(
  context: Context,
  { request }: ClaimRecord,
  agent: AgentRecord,
  chosen: ClaimedAgent,
  viewer: ViewAuthorizer,
): Generator<void, wire.ChosenAgent> {
  const { allocator, now, state } = context;
  // Among tasks with no known end, the claimant's own come first, because another framework's may be services.
  const isForeign = ({ frameworkId }: Use) => Number(frameworkId !== request.frameworkId);
  const uses = listUses(context, agent).toSorted((a, b) => isForeign(a) - isForeign(b));
  const awaited = findAwaited(allocator.claims, request, chosen, uses);
  for (const _use of uses) yield;
  const visible = (awaited ?? []).flatMap(({ task }) =>
    task && viewer.ofFramework(task.frameworkId)?.seesTask(task) ? task : [],
  );
  return {
    agent_id: agent.wireId,
    hostname: agent.info.hostname,
    pieces: chosen.pieces,
    pinned: chosen.pinned > 0 || undefined,
    kept: chosen.isKept,
    shortfall: Array.from(chosen.missing, ([name, value]) => ({ name, type: 'SCALAR', scalar: { value } })),
    expected_at: awaited && finite(Math.max(now.unixMs, awaited.at(-1)?.endsAtMs ?? 0) / 1000),
    tasks: visible
      .slice(-MAX_AWAITED_TASKS)
      .reverse()
      .map((task) => {
        const { framework_id, name, task_id } = task.message;
        return { framework_id, task_id, name, preempted: state.preemption.terminating.has(task) || undefined };
      }),
  };
}

/** Whether the framework's waiting work could start on the agent's unused resources. Work without a claim has no known size. */
export function mayStartOn({ allocator, state }: Context, frameworkId: string, role: string, agentId: string): boolean {
  const all = Array.from(state.frameworks.get(frameworkId)?.claims.values() ?? [], ({ request }) => request);
  const requests = all.filter((request) => request.role === role);
  const fits = (request: ClaimRecord['request']) =>
    allocator.claims.countFitting(request, agentId, Resources.empty) > 0 &&
    (!request.together || allocator.claims.status(request)?.state === 'ready');
  return requests.length === 0 || requests.some(fits);
}

/** Sums what is kept for the replacements of each framework's lost tasks. */
export function listKept({ allocator, now, state }: Context, viewer: ViewAuthorizer): wire.KeptResources[] {
  return [...state.frameworks.values()].flatMap(({ id, info }) =>
    allocator.sharing.describe(id, now.monotonicMs).flatMap(({ kept: all, role }) => {
      const kept = all.filter(({ kind, secured }) => kind !== 'turn' && !secured.isEmpty);
      if (kept.length === 0 || !viewer.seesOffer({ frameworkId: id, role })) return [];
      const agentIds = [...new Set(kept.map(({ agentId }) => agentId))];
      const scalars = kept.map(({ secured }) => secured.filter(({ kind }) => kind.type === 'SCALAR'));
      return {
        framework_id: { value: id },
        framework_name: info.name,
        role,
        resources: Resources.sum(scalars).toWire(),
        agents: agentIds.length,
        hostnames: agentIds.slice(0, MAX_KEPT_HOSTS).map((one) => state.agents.get(one)?.info.hostname ?? one),
      };
    }),
  );
}

interface Use extends TimedUse {
  /** Undefined for an executor, which terminates with its last task. */
  readonly task?: TaskRecord;
  readonly frameworkId: string;
  readonly startedAtMs: number;
}

/**
 * Lists the resources, start time and expected end time (Unix ms) of the agent's executors and tasks, whose resources a
 * claim may wait for. Long-running tasks without a deadline are omitted.
 */
export function listUses({ now, state }: Context, agent: AgentRecord): readonly Use[] {
  const { deadlines, executorStarts, longRunning, terminating } = state.preemption;
  const uses: Use[] = [];
  const executorEnds = new Map<ExecutorRecord, number>();
  for (const task of agent.tasks) {
    if (!task.holdsResources) continue;
    const endsAtMs = deadlines.get(task) ?? NEVER;
    const startedAtMs = task.launchedAtUnixMs ?? -Infinity;
    const executor = state.findExecutorOf(task);
    if (executor !== undefined) {
      executorEnds.set(executor, Math.max(endsAtMs, executorEnds.get(executor) ?? 0));
      executorStarts.set(executor, Math.min(startedAtMs, executorStarts.get(executor) ?? NEVER));
    }
    if (endsAtMs < NEVER || !longRunning.get(agent.id)?.has(task))
      uses.push({ task, frameworkId: task.frameworkId, resources: task.resources, startedAtMs, endsAtMs });
  }
  for (const executor of agent.executors) {
    const mayStayIdle = executor.info.command !== undefined && !terminating.has(executor);
    const endsAtMs = mayStayIdle ? NEVER : (executorEnds.get(executor) ?? now.unixMs);
    const { frameworkId, resources } = executor;
    uses.push({ frameworkId, resources, startedAtMs: executorStarts.get(executor) ?? -Infinity, endsAtMs });
  }
  return uses;
}

function finite(value: number): number | undefined {
  return Number.isFinite(value) ? value : undefined;
}
