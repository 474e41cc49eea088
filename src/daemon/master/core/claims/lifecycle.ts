/** Adds, renews and removes claims, and publishes what they hold. Claims exist only in the leader's memory. */
import { groupBy } from '../../../../base/group-by.js';
import { toRunningUse } from '../../../../offers/claims/expected-release.js';
import type { PreemptingClaim } from '../../../../offers/claims/victims.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { PRIORITY } from '../../../../wire/claims.js';
import type { Claim } from '../../../../wire/gen/mesoctl-claims.js';
import { publishChange } from '../events/publish.js';
import { CLAIM_TIMEOUT_MS, WATCH_USAGE_INTERVAL_MS } from '../limits.js';
import { type ClaimRecord, claimKeyOf } from '../model/claim.js';
import type { FrameworkRecord } from '../model/framework.js';
import { listUses } from '../read/claims.js';
import type { Context } from '../step/context.js';

export function setClaim(context: Context, framework: FrameworkRecord, call: Claim): ClaimRecord {
  const { monotonicMs, unixMs } = context.now;
  const request = toRequest(context, call);
  const { count, piece, priority } = request;
  const {
    constraints: _constraints,
    epoch: _epoch,
    excluded_agents: _excluded,
    preferred_agents: _preferred,
    task_priorities: _tasks,
    ...listed
  } = call;
  const message = { ...listed, count, priority, resources: piece.toWire() };
  const renewal = { message, request, expiresAtMs: monotonicMs + CLAIM_TIMEOUT_MS };
  context.allocator.claims.set(request, monotonicMs);
  // Every run reviews the claims, so this one needs no agents.
  context.allocation.requestNow(monotonicMs, '');
  const known = framework.claims.get(claimKeyOf(call));
  if (known !== undefined) return Object.assign(known, renewal);
  const claim: ClaimRecord = { ...renewal, sinceUnixMs: unixMs, nextSearchAtMs: 0, agentIds: [], timer: undefined };
  framework.claims.set(claimKeyOf(call), claim);
  context.state.claims.add(claim);
  watchClaim(context, framework, claim);
  return claim;
}

function toRequest(context: Context, call: Claim): PreemptingClaim {
  const preferred = groupBy(call.preferred_agents ?? [], ({ value }) => value);
  return {
    frameworkId: call.framework_id.value,
    role: call.role,
    id: call.id ?? 0,
    name: call.name,
    position: call.position,
    isLongRunning: call.long_running,
    preferredAgents: new Map(Array.from(preferred, ([id, mentions]) => [id, mentions.length])),
    priority: call.priority ?? PRIORITY.default,
    piece: Resources.of(call.resources ?? []).unallocated(),
    count: call.count ?? 1,
    borrows: call.borrows === true,
    together: call.together === true,
    onePerAgent: call.one_per_agent === true,
    constraints: call.constraints,
    excludedAgentIds: new Set(call.excluded_agents?.map(({ value }) => value)),
    longRunningOn: (agentId) => sumLongRunning(context, agentId),
    usesOn: (agentId) => {
      const agent = context.state.agents.get(agentId);
      return agent === undefined ? [] : listUses(context, agent).map((use) => toRunningUse(use, context.now.unixMs));
    },
  };
}

/**
 * Sums the resources of an agent's long-running tasks and their executors, without the tasks that are being preempted.
 * The result is cached until the agent changes, because each review of a claim reads it for every agent.
 */
function sumLongRunning({ state }: Context, agentId: string): Resources {
  const { longRunning, longRunningSums, terminating } = state.preemption;
  // Bypass the cache while any preempted task is terminating: preempting a task changes the sum, but not the agent
  // revision that invalidates the cache.
  const agent = terminating.size === 0 ? state.agents.get(agentId) : undefined;
  const known = agent && longRunningSums.get(agent);
  if (known !== undefined && known.revision === agent?.revision) return known.sum;
  const tasks = [...(longRunning.get(agentId) ?? [])].filter((task) => !terminating.has(task));
  const executors = new Set(tasks.flatMap((task) => state.findExecutorOf(task) ?? []));
  const sum = Resources.sum([...tasks, ...executors].map(({ resources }) => resources));
  if (agent !== undefined && tasks.length > 0) longRunningSums.set(agent, { revision: agent.revision, sum });
  return sum;
}

/** Publishes the held resources as often as watchers receive usage, until the claim expires. */
function watchClaim(context: Context, framework: FrameworkRecord, claim: ClaimRecord): void {
  const { role } = claim.request;
  const leftMs = claim.expiresAtMs - context.now.monotonicMs;
  if (leftMs > 0) {
    publishHeld(context, claim);
    claim.timer = context.after(Math.min(leftMs, WATCH_USAGE_INTERVAL_MS), () => watchClaim(context, framework, claim));
    return;
  }
  context.outbox.log('warn', 'claim expired because it was not repeated', { frameworkId: framework.id, role });
  context.counters.add('claims_expired');
  releaseClaim(context, framework, claim);
}

export function releaseClaim(context: Context, framework: FrameworkRecord, claim: ClaimRecord): void {
  framework.claims.delete(claimKeyOf(claim.request));
  context.state.claims.delete(claim);
  context.timers.cancel(claim.timer);
  context.allocator.claims.release(claim.request);
  context.allocation.requestNow(context.now.monotonicMs, 'all');
  publishHeld(context, claim);
}

function publishHeld(context: Context, claim: ClaimRecord): void {
  const { claims } = context.allocator;
  const before = claim.agentIds;
  claim.agentIds = claims.status(claim.request)?.agents.map(({ agentId }) => agentId) ?? [];
  for (const agentId of new Set([...before, ...claim.agentIds])) {
    const agent = context.state.agents.get(agentId);
    // Another claim may have taken the agent over. That claim publishes it, so that it also clears it later.
    const held = claims.heldOn(agentId);
    const isOwn = held?.frameworkId === claim.request.frameworkId && claimKeyOf(held) === claimKeyOf(claim.request);
    const resources = isOwn ? held.resources : Resources.empty;
    if (agent === undefined || agent.held.equals(resources)) continue;
    agent.held = resources;
    publishChange(context, { type: 'usage-changed', frameworkId: claim.request.frameworkId, agentId });
  }
}
