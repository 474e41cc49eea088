/** Finds the tasks that a claim may preempt, and joins those that must be killed together. */
import { groupBy } from '../../../../base/group-by.js';
import { shuffle } from '../../../../base/random.js';
import type { Candidate, Demand, MayPreempt } from '../../../../offers/claims/victims.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { VICTIM_SAMPLE } from '../limits.js';
import type { ExecutorRecord } from '../model/agent-allocation.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';

export interface TaskCandidate extends Candidate {
  readonly tasks: readonly TaskRecord[];
}

/** Yields the preemptible tasks of each agent that the claim may use. If they are many, it samples random agents. */
export function* sampleTasks(
  context: Context,
  claim: Demand,
  mayPreempt: MayPreempt,
  fitsWithout = (agentId: string, freed: Resources) => context.allocator.claims.countFitting(claim, agentId, freed) > 0,
): Iterable<readonly TaskRecord[]> {
  const { random, state } = context;
  const classes = state.preemption.classes().filter(({ priority, role }) => mayPreempt(role, priority));
  const agentIds = new Set(classes.flatMap(({ tasks }) => [...tasks.keys()]));
  const minAgents = claim.together ? claim.count * VICTIM_SAMPLE.agentsPerPiece : 0;
  let sampled = 0;
  let agents = 0;
  for (const agentId of shuffle([...agentIds], random)) {
    if (sampled >= VICTIM_SAMPLE.tasks && agents >= minAgents) break;
    const agent = state.agents.get(agentId);
    const isUsable = agent !== undefined && fitsWithout(agentId, agent.allocated());
    const found = isUsable ? classes.flatMap(({ tasks }) => [...(tasks.get(agentId) ?? [])]) : [];
    sampled += found.length;
    if (isUsable) agents++;
    yield found;
  }
}

/** Yields the candidates that the tasks belong to, and undefined for each step that finds none. */
export function* toCandidates(
  context: Context,
  batches: Iterable<readonly TaskRecord[]>,
): Iterable<TaskCandidate | undefined> {
  const seen = new Set<TaskRecord>();
  for (const tasks of batches) {
    for (const task of tasks) {
      if (seen.has(task)) continue;
      const members = findMembers(context, task);
      for (const member of members.tasks) seen.add(member);
      yield toCandidate(context, members);
    }
    yield undefined;
  }
}

interface Members {
  readonly tasks: ReadonlySet<TaskRecord>;
  readonly executors: ReadonlySet<ExecutorRecord>;
}

/** Returns everything that shares a gang or an executor with the task, directly or indirectly. */
function findMembers({ state }: Context, first: TaskRecord): Members {
  const tasks = new Set([first]);
  const executors = new Set<ExecutorRecord>();
  const gangs = new Set<ReadonlySet<TaskRecord>>();
  for (const task of tasks) {
    const gang = state.preemption.gangOf(task);
    const executor = state.findExecutorOf(task);
    const ofGang = gang === undefined || gangs.has(gang) ? [] : gang;
    const ofExecutor = executor === undefined || executors.has(executor) ? [] : state.listTasksOf(executor);
    for (const member of [...ofGang, ...ofExecutor]) tasks.add(member);
    if (gang !== undefined) gangs.add(gang);
    if (executor !== undefined) executors.add(executor);
  }
  return { tasks, executors };
}

/** Returns undefined unless every member may be preempted. */
function toCandidate({ now, state }: Context, members: Members): TaskCandidate | undefined {
  const { preemption } = state;
  const tasks = [...members.tasks].filter((task) => !preemption.terminating.has(task));
  const holders = [...tasks, ...[...members.executors].filter((executor) => !preemption.terminating.has(executor))];
  const role = tasks[0]?.resources.allocationRole;
  if (role === undefined || holders.some(({ resources }) => !resources.persistentVolumes().isEmpty)) return undefined;
  let priority = 0;
  let startedAtMs = now.unixMs;
  for (const task of tasks) {
    const priorityClass = preemption.classOf(task);
    const agent = state.agents.get(task.agentId);
    if (priorityClass?.role !== role || !agent?.connected || !agent.features.preemption) return undefined;
    priority = Math.max(priority, priorityClass.priority);
    // A task that is being killed anyway counts as the youngest.
    if (!agent.pendingKills.get(task.frameworkId)?.has(task.id))
      startedAtMs = Math.min(startedAtMs, task.launchedAtUnixMs ?? startedAtMs);
  }
  const borrows = tasks.every((task) => preemption.borrowers.has(task));
  return { role, priority, startedAtMs, borrows, tasks, uses: sumByAgent(holders) };
}

export function sumByAgent(holders: readonly (TaskRecord | ExecutorRecord)[]): ReadonlyMap<string, Resources> {
  const groups = groupBy(holders, ({ agentId }) => agentId);
  return new Map(Array.from(groups, ([id, group]) => [id, Resources.sum(group.map(({ resources }) => resources))]));
}
