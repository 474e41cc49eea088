/**
 * Preempts for the tasks that a framework without claims has lost to a drain or with an agent, within its role's
 * guarantee. Each check searches again for an agent for every such task, and pins the framework's turn there.
 */
import { type MayPreempt, runToEnd, searchAgent } from '../../../../offers/claims/victims.js';
import { Resources } from '../../../../offers/resources/resources.js';
import type { DisplacedTasks, Loss } from '../../../../offers/sharing/types.js';
import { DISPLACED, OFFER_ANSWER_MS } from '../../../../offers/timing.js';
import { ANONYMOUS_CALLER } from '../../../../security/caller.js';
import type { TaskRecord } from '../model/task.js';
import { rescindWithFilter } from '../offers/reclaim.js';
import type { Context } from '../step/context.js';
import { sampleTasks, toCandidates } from './candidates.js';
import { describePlans, isClusterKnown, preemptVictim } from './preemption.js';

/** Schedules a check while tasks are displaced. Called in every step, and takes constant time. */
export function scheduleDisplacedCheck(context: Context): void {
  const { allocator, config, state } = context;
  if (state.preemption.isDisplacedCheckScheduled || !allocator.sharing.hasDisplaced || !config.claims) return;
  state.preemption.isDisplacedCheckScheduled = true;
  context.after(DISPLACED.checkMs, () => context.work.add(checkDisplaced(context)));
}

function* checkDisplaced(context: Context): Generator<void, void> {
  const { allocator, state } = context;
  for (const displaced of allocator.sharing.listDisplaced(context.now.monotonicMs)) {
    const planned = new Map<string, Resources>();
    // A failed search examines every agent, so it is not repeated for a task that is at least as large.
    const failed: Resources[] = [];
    for (const loss of displaced.listDue(context.now.monotonicMs)) {
      const size = displaced.pieceOf(loss);
      if (failed.some((other) => size.contains(other))) continue;
      if (!(yield* makeRoom(context, displaced, loss, planned))) failed.push(size);
    }
    pinAgents(context, displaced, planned);
    yield;
  }
  state.preemption.isDisplacedCheckScheduled = false;
}

/**
 * Finds an agent for one task, preempts there if necessary, and adds the task to the sizes that are `planned` by agent id.
 * Returns whether it has found an agent.
 */
function* makeRoom(
  context: Context,
  displaced: DisplacedTasks,
  loss: Loss,
  planned: Map<string, Resources>,
): Generator<void, boolean> {
  const { allocator, state } = context;
  const { frameworkId, role } = displaced;
  const piece = displaced.pieceOf(loss);
  // No task has a priority below 0, so the role's own tasks are never victims.
  const request = { frameworkId, role, piece, count: 1, together: false, priority: 0 };
  const sizeOn = (agentId: string) => piece.add(planned.get(agentId) ?? Resources.empty);
  const listLacking = (agentId: string, freed: Resources) => displaced.listLacking(agentId, sizeOn(agentId), freed);
  const search = (agentIds: Iterable<string>, findTasks: FindTasks) =>
    searchAgent(
      allocator,
      request,
      { listLacking, planned: Resources.sum(planned.values()) },
      {
        ...describePlans(context),
        agentIds,
        findCandidates: (mayPreempt) =>
          toCandidates(context, displaced.preemptionsLeft > 0 ? findTasks(mayPreempt) : []),
      },
    );
  const isUsable = (agentId: string, allocated: Resources) => listLacking(agentId, allocated).length === 0;
  let plan = yield* search([...displaced.pinnedAgentIds, ...state.agents.keys()], (mayPreempt) =>
    sampleTasks(context, request, mayPreempt, isUsable),
  );
  if (plan === undefined || !displaced.isDue(loss, context.now.monotonicMs) || !isClusterKnown(context)) return false;
  // Events were handled during the search, so the decision is repeated in this step, for only what the search found.
  const found = plan.victims.map(({ tasks }) => tasks);
  if (found.length > 0) plan = runToEnd(search([plan.agentId], () => found));
  if (plan === undefined) return false;
  // Ordinary offers reach free resources unless batch work waits for them too.
  const needsTurn =
    plan.victims.length > 0 || allocator.sharing.isBatchWaiting || allocator.sharing.isPinned(plan.agentId);
  planned.set(plan.agentId, sizeOn(plan.agentId));
  if (plan.victims.length > 0) displaced.preemptionsLeft--;
  if (needsTurn) displaced.pin(plan.agentId, piece, context.now.monotonicMs);
  for (const task of plan.victims.flatMap(({ tasks }) => tasks))
    preemptVictim(context, task, { ...request, name: `the lost task ${loss.name.slice(0, 255)}` }, ANONYMOUS_CALLER);
  return true;
}

type FindTasks = (mayPreempt: MayPreempt) => Iterable<readonly TaskRecord[]>;

/** Offers count towards a quota limit, so those on other agents are rescinded if they leave too little of it. */
function pinAgents(context: Context, displaced: DisplacedTasks, planned: ReadonlyMap<string, Resources>): void {
  const { monotonicMs: nowMs, unixMs } = context.now;
  const pinned = [...planned].filter(([agentId]) => context.allocator.sharing.isPinned(agentId));
  if (pinned.length === 0) return;
  const isLimited = pinned.filter(([agentId, size]) => displaced.pin(agentId, size, nowMs)).length > 0;
  for (const offer of isLimited ? [...context.state.offers.values()] : []) {
    const mayBeLaunching = unixMs - offer.madeAtUnixMs < OFFER_ANSWER_MS;
    if (offer.role === displaced.role && !planned.has(offer.agentId) && !mayBeLaunching)
      rescindWithFilter(context, offer);
  }
  context.allocation.requestNow(nowMs, '');
}
