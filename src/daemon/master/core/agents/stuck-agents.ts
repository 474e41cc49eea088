/**
 * Pauses the offers of an agent that answers pings, but completes neither launches nor kills. The rule needs no report
 * from the agent, which may be unable to send one. See ../DESIGN.md#stuck-agents.
 */

import { getOrInsert } from '../../../../base/get-or-insert.js';
import { isDownloadMessage } from '../../../../wire/download-progress.js';
import { parseLaunchWait } from '../../../../wire/launch-wait.js';
import { OVERDUE_THRESHOLD_SECONDS } from '../../../../wire/overdue.js';
import type { AgentRecord } from '../model/agent.js';
import { hasPendingOperations } from '../model/operation.js';
import { hasCustomExecutor, reportsSlowLaunches } from '../model/task-evidence.js';
import type { TaskView } from '../model/view.js';
import type { Context } from '../step/context.js';
import { applyActivity } from './connection.js';

const CHECK_INTERVAL_MS = 5_000;
/** Node's threads for file systems. An agent before 0.5.0 still works while a share blocks fewer launches. */
const FILE_SYSTEM_THREADS = 4;

interface SilentLaunch {
  readonly task: TaskView;
  readonly addedMs: number;
}

/** Arms the next check, unless there is nothing to watch. Called at the end of every step. */
export function scheduleStuckCheck(context: Context): void {
  const { stuckAgents, taskEvidence } = context;
  if (context.isStuckCheckArmed || taskEvidence.launches.size + stuckAgents.size === 0) return;
  context.isStuckCheckArmed = true;
  context.after(CHECK_INTERVAL_MS, () => {
    context.isStuckCheckArmed = false;
    const silent = findSilentLaunches(context);
    for (const agent of new Set([...silent.keys(), ...stuckAgents]))
      setStuck(context, agent, isStuck(agent, silent.get(agent) ?? []));
  });
}

/** Returns the launches that an agent has neither finished nor explained, and has not mentioned for a minute. */
function findSilentLaunches({ now, state, taskEvidence }: Context): ReadonlyMap<AgentRecord, SilentLaunch[]> {
  const watched = [...taskEvidence.launches].flatMap(([task, launch]) => {
    const agent = state.agents.get(task.agentId);
    return agent !== undefined && reportsSlowLaunches(agent) ? { agent, launch, task } : [];
  });
  const explained = new Set(
    watched.filter(({ agent, task }) => isExplained(agent, task)).map(({ task }) => executorKeyOf(task)),
  );
  const silent = new Map<AgentRecord, SilentLaunch[]>();
  for (const { agent, launch, task } of watched) {
    if (!agent.connected || agent.silentSinceUnixMs !== undefined || explained.has(executorKeyOf(task)))
      launch.reportedMs = now.monotonicMs;
    if (now.monotonicMs - launch.reportedMs >= OVERDUE_THRESHOLD_SECONDS * 1000)
      getOrInsert(silent, agent, () => []).push({ task, addedMs: launch.addedMs });
  }
  return silent;
}

/** The tasks of a group count as one launch, because none is reported as running until all have started. */
function executorKeyOf({ agentId, executorId, frameworkId, id }: TaskView): string {
  return `${agentId}/${frameworkId}/${executorId?.value ?? id}`;
}

function isExplained(agent: AgentRecord, task: TaskView): boolean {
  const status = task.lastStatus;
  if (parseLaunchWait(status) !== undefined || isDownloadMessage(status?.message)) return true;
  // A task with reserved resources waits for the operations before it, such as the deletion of a large volume.
  return hasCustomExecutor(agent, task) || (!task.resources.reserved().isEmpty && hasPendingOperations(agent));
}

function isStuck(agent: AgentRecord, silent: readonly SilentLaunch[]): boolean {
  const recent = silent.filter(({ addedMs }) => addedMs >= agent.lastCompletedMs);
  if (recent.length === 0) return false;
  const executors = new Set(silent.map(({ task }) => executorKeyOf(task)));
  if (agent.stuckSinceUnixMs !== undefined || executors.size >= FILE_SYSTEM_THREADS) return true;
  // A working agent confirms a launch within seconds, unless it is already aborting it.
  return recent.some(
    ({ task }) => task.state === 'TASK_STAGING' && !agent.pendingKills.get(task.frameworkId)?.has(task.id),
  );
}

function setStuck(context: Context, agent: AgentRecord, isNowStuck: boolean): void {
  if (isNowStuck === context.stuckAgents.has(agent)) return;
  if (isNowStuck) context.stuckAgents.add(agent);
  else context.stuckAgents.delete(agent);
  if (agent.isRemoved) return;
  const fields = { agentId: agent.id };
  if (isNowStuck) context.outbox.log('warn', 'agent completes neither launches nor kills; pausing its offers', fields);
  else context.outbox.log('info', 'agent is no longer stuck', fields);
  const wasActive = agent.active;
  agent.stuckSinceUnixMs = isNowStuck ? context.now.unixMs : undefined;
  applyActivity(context, agent, wasActive);
}
