/** Kills the victims of a claim, and tracks them until they have terminated. offers/claims/victims.ts selects them. */
import type { ClaimRequest } from '../../../../offers/claims/types.js';
import { planPreemption, searchVictims } from '../../../../offers/claims/victims.js';
import type { Caller } from '../../../../security/caller.js';
import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import type { TaskPriority } from '../../../../wire/gen/mesoctl-claims.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import { sendToAgent } from '../events/agent.js';
import { FAILED_SEARCH_BACKOFF_MS_PER_ITEM, PREEMPTED_EXECUTOR_MARGIN_MS } from '../limits.js';
import type { AgentRecord } from '../model/agent.js';
import type { ClaimRecord } from '../model/claim.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';
import { sampleTasks, sumByAgent, toCandidates } from './candidates.js';

/** Changes the priorities of the claimant's own preemptible tasks in the claim's role. */
export function* applyTaskPriorities(
  { state }: Context,
  { request }: ClaimRecord,
  priorities: readonly TaskPriority[] = [],
): Generator<void, void> {
  if (priorities.length === 0) return;
  const byPrefix = new Map(priorities.map(({ priority, task_id_prefix }) => [task_id_prefix, priority]));
  const lengths = [...new Set(priorities.map(({ task_id_prefix }) => task_id_prefix.length))].sort((a, b) => b - a);
  const priorityOf = ({ id }: TaskRecord) =>
    byPrefix.get(
      id.slice(
        0,
        lengths.find((length) => byPrefix.has(id.slice(0, length))),
      ),
    );
  const classes = state.preemption.classes().filter(({ role }) => role === request.role);
  for (const onAgent of classes.flatMap(({ tasks }) => [...tasks.values()])) {
    for (const task of [...onAgent].filter(({ frameworkId }) => frameworkId === request.frameworkId)) {
      const priority = priorityOf(task);
      if (priority !== undefined && priority !== state.preemption.classOf(task)?.priority)
        state.preemption.add(task, priority);
    }
    yield;
  }
}

/** Preempts tasks for up to `count` pieces of a claim, if that is allowed and sufficient. */
export function* preemptForClaim(
  context: Context,
  claim: ClaimRecord,
  count: number,
  caller: Caller,
): Generator<void, void> {
  const { allocator, state } = context;
  if (!mayPreemptNow(context, claim)) return;
  const request = { ...claim.request, count };
  let examined = 0;
  const plan = yield* searchVictims(allocator, request, {
    ...describePlans(context),
    agentIds: state.agents.keys(),
    *findCandidates(mayPreempt) {
      for (const candidate of toCandidates(context, sampleTasks(context, request, mayPreempt))) {
        examined++;
        yield candidate;
      }
    },
  });
  const nowMs = context.now.monotonicMs;
  if (plan !== undefined && mayPreemptNow(context, claim)) {
    // Events were handled during the search, so the decision is repeated in this step, for only what the search found.
    const victims = planPreemption(
      allocator,
      { ...claim.request, count },
      {
        ...describePlans(context),
        agentIds: plan.pieces.keys(),
        findCandidates: () =>
          toCandidates(
            context,
            plan.victims.map(({ tasks }) => tasks),
          ),
      },
    );
    for (const task of victims.flatMap(({ tasks }) => tasks)) preemptVictim(context, task, claim.request, caller);
    // The run holds the pinned agents, and rescinds their offers.
    context.allocation.requestNow(nowMs, '');
  }
  if (examined > 0 && !plan?.victims.length)
    claim.nextSearchAtMs = nowMs + (examined + state.agents.size) * FAILED_SEARCH_BACKOFF_MS_PER_ITEM;
}

function mayPreemptNow(context: Context, claim: ClaimRecord): boolean {
  const { now, state } = context;
  return isClusterKnown(context) && state.claims.has(claim) && now.monotonicMs >= claim.nextSearchAtMs;
}

/** Agents that have not re-registered may have free resources, and tasks that count against quotas. */
export function isClusterKnown({ state }: Context): boolean {
  return state.recoveredAgents.size === 0 && state.pendingReindexes === 0;
}

/** Returns what a search must know about earlier preemptions. */
export function describePlans({ allocator, state }: Context) {
  return {
    terminating: sumByAgent([...state.preemption.terminating.keys()]),
    claims: Array.from(state.claims, ({ request }) => request),
    isTaken: (agentId: string) => allocator.sharing.isPinned(agentId),
  };
}

export function preemptVictim(
  context: Context,
  task: TaskRecord,
  request: Pick<ClaimRequest, 'frameworkId' | 'role' | 'name'>,
  caller: Caller,
): void {
  const info = context.state.frameworks.get(request.frameworkId)?.info;
  const framework = `framework ${info?.name.slice(0, 255)}`;
  // For the built-in scheduler, omit the framework name from the message: users know only its apps and jobs.
  const [work, of] = isBuiltInFrameworkId(request.frameworkId)
    ? ['an app or job', '']
    : [framework, ` of ${framework}`];
  const owner = `${work} in role ${request.role}`;
  const claimant = request.name ? `${request.name}${of} in role ${request.role}` : owner;
  // The victim's team may not be allowed to view the work of another role.
  preemptTask(context, task, caller, claimant, task.resources.allocationRole === request.role ? claimant : owner);
}

/**
 * Preempts a task. `claimant` describes the preempting workload in the logs. `named` describes it in the task's status
 * message.
 */
export function preemptTask(
  context: Context,
  task: TaskRecord,
  caller: Caller,
  claimant: string,
  named = claimant,
): void {
  const { config, outbox, state } = context;
  const preemption = { message: `Preempted for ${named}`, max_grace_ms: config.preemptionGraceMs };
  markTerminating(context, task, preemption);
  const { deadlines } = state.preemption;
  const ownGraceMs = Number(task.message.kill_policy?.grace_period?.nanoseconds ?? Number.POSITIVE_INFINITY) / 1e6;
  deadlines.set(task, context.now.unixMs + Math.min(ownGraceMs, config.preemptionGraceMs));
  sendPreemption(context, task);
  context.counters.add('tasks_preempted');
  const { agentId, frameworkId, id: taskId } = task;
  outbox.log('info', 'preempting task', { frameworkId, taskId, agentId, claimant });
  outbox.push({ type: 'now', kind: 'audit-preemption', caller, taskId, frameworkId, claimant });
}

function markTerminating(context: Context, task: TaskRecord, preemption?: link.Preemption): void {
  const { config, state } = context;
  const { terminating } = state.preemption;
  const executor = state.findExecutorOf(task);
  terminating.set(task, preemption);
  if (executor === undefined) return;
  terminating.set(executor, undefined);
  // A custom executor survives if its tasks finish before the kill arrives. The claim must not wait for it forever.
  context.after(config.preemptionGraceMs + PREEMPTED_EXECUTOR_MARGIN_MS, () => {
    if (!state.listTasksOf(executor).some((other) => terminating.has(other))) terminating.delete(executor);
  });
}

function sendPreemption(context: Context, task: TaskRecord): void {
  const agent = context.state.agents.get(task.agentId);
  const preemption = context.state.preemption.terminating.get(task);
  if (agent === undefined || preemption === undefined) return;
  const { framework_id, task_id } = task.message;
  sendToAgent(context, agent, { kill_task: { framework_id, task_id, preemption } });
}

/** Adopts the deadlines and victims that a re-registered agent reports, and resends the preemptions that it missed. */
export function reconcilePreemptions(context: Context, agent: AgentRecord, report: link.Reregister): void {
  const { deadlines, terminating } = context.state.preemption;
  for (const { framework_id, preempted, remaining_ms, task_id } of report.task_deadlines ?? []) {
    const task = agent.allocations.get(framework_id.value)?.tasks.get(task_id.value);
    if (task?.holdsResources !== true) continue;
    deadlines.set(task, context.now.unixMs + remaining_ms);
    if (preempted === true) markTerminating(context, task);
  }
  if (terminating.size > 0 && agent.features.preemption) for (const task of agent.tasks) sendPreemption(context, task);
}

export function setPreemptibleRoles(context: Context, roles: ReadonlySet<string>): void {
  context.state.preemption.preemptibleRoles = roles;
  context.state.pendingReindexes++;
  context.work.add(reindexTasks(context));
}

function* reindexTasks({ state }: Context): Generator<void, void> {
  for (const agent of [...state.agents.values()])
    for (const task of [...agent.tasks]) {
      if (task.holdsResources) state.preemption.add(task);
      yield;
    }
  state.pendingReindexes--;
}
