/**
 * Implements `why task`. A task has already been launched, so this explains its current state or its termination, and
 * suggests a next step.
 */

import { formatAgeSince } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { findFailedGroupTask } from '../../../client/task-exit.js';
import { FORCED_KILL_REMEDY, forcedKillText } from '../../../services/api/messages/failure-remedy.js';
import { taskStateLabel } from '../../../views/fields/entities/task.js';
import {
  expiredKillGraceSeconds,
  type TaskFindMatch,
  taskNeverStarted,
  taskRow,
  taskStatusHistory,
} from '../../../views/fields/entities/task-detail.js';
import { isEvicted, isTaskFailure } from '../../../views/fields/health/health.js';
import type { WhyExplanation } from '../../../views/fields/health/problems.js';
import { isDownloadMessage } from '../../../wire/download-progress.js';
import type { Task } from '../../../wire/gen/mesoctl-api.js';
import { HOST_PATH_REMEDY, parseLaunchWait, STUCK_AGENT_REMEDY } from '../../../wire/launch-wait.js';
import { agentNameOf } from '../../../wire/machine-name.js';
import { isDroppedAtLaunch, isTerminal } from '../../../wire/task-state.js';

const HEALTH_UPDATE_REASON = 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED';

/** Explains a task's state at `now`, which is in Unix seconds. */
export function explainTask(match: TaskFindMatch, now: number): WhyExplanation {
  const { task } = match;
  const step = firstStep(match);
  const grace = expiredKillGraceSeconds(match);
  const forcedKill = grace === undefined ? '' : ` It was ${forcedKillText(grace)}.`;
  return {
    summary: `${task.task_id.value} ${sentence(match, now)}.${forcedKill}`,
    first_step: step.text,
    commands: [...step.commands],
    agents: 0,
    available: 0,
  };
}

/** Explains a launch that the master refused, which has no task and no logs. */
export function explainRefusedLaunch(task: Task, now: number): WhyExplanation {
  const age = formatAgeSince(task.since, now);
  return {
    summary: `${task.task_id.value} never started: the master refused its launch ${age} ago${reasonText(task, '')}.`,
    first_step: 'Correct what its framework requests, or have an administrator allow it.',
    commands: [sh`mesoctl framework show ${task.framework_id.value} --calls`],
    agents: 0,
    available: 0,
  };
}

function sentence(match: TaskFindMatch, now: number): string {
  const { task } = match;
  const { note } = taskRow(match, now);
  const state = taskStateLabel(task.state);
  const age = formatAgeSince(task.since, now);
  const where = match.agent === undefined ? '' : ` on ${agentNameOf(match.agent.agent_id.value, match.agent)}`;
  if (isTerminal(task.state))
    return `terminated ${age} ago${where}: ${state}${reasonText(withHealthMessage(match), note)}`;
  if (task.place === 'UNREACHABLE')
    return `has been UNREACHABLE for ${age}: its agent${where === '' ? '' : where.slice(3)} is not responding; the task may still be running`;
  if (task.state === 'TASK_RUNNING') {
    const health = task.healthy === false ? ', and its health check is failing' : '';
    return `has been RUNNING for ${age}${where}${health}`;
  }
  const waits = task.state === 'TASK_STAGING' ? ': the agent is preparing it (sandbox, image, executor)' : '';
  return `has been ${state} for ${age}${where}${agentText(match)}${waits}${reasonText(task, '')}`;
}

function agentText({ agent }: TaskFindMatch): string {
  return agent === undefined || agent.state === 'ACTIVE' ? '' : `, which is ${agent.stuck ? 'STUCK' : agent.state}`;
}

/** Formats a status reason, such as `, OOM: Memory limit exceeded (REASON_CONTAINER_LIMITATION_MEMORY)`. */
function reasonText({ message = '', reason, state }: Task, note: string): string {
  const text = message === '' ? '' : `: ${message.replace(/[.\s]+$/, '')}`;
  if (state === 'TASK_FINISHED') return text;
  return `${note === '' ? '' : `, ${note}`}${text}${reason === undefined ? '' : ` (${reason})`}`;
}

/**
 * For a task killed as unhealthy, substitutes the last health check message, which is more useful than the exit
 * message.
 */
function withHealthMessage(match: TaskFindMatch): Task {
  const { task } = match;
  if (task.state !== 'TASK_KILLED' || !isTaskFailure(task)) return task;
  const message = taskStatusHistory(match).findLast(({ reason }) => reason === HEALTH_UPDATE_REASON)?.message;
  return { ...task, message: message ?? task.message };
}

interface Step {
  readonly text: string;
  readonly commands: readonly string[];
}

function firstStep(match: TaskFindMatch): Step {
  const { task, agent } = match;
  const id = task.task_id.value;
  const logs = logCommands(task);
  const host = agent && agentNameOf(agent.agent_id.value, agent);
  const onAgent = host === undefined ? ['mesoctl agent list'] : [sh`mesoctl agent show ${host}`];
  if (task.state === 'TASK_FINISHED')
    return { text: 'No action needed: the task finished successfully.', commands: logs };
  if (task.state === 'TASK_KILLED' && isTaskFailure(task))
    return { text: 'Check its logs to see why it was unhealthy.', commands: logs };
  if (isEvicted(task)) return afterEnd(task, logs, onAgent);
  if (task.state === 'TASK_KILLED' && task.reason === 'REASON_FRAMEWORK_REMOVED')
    return {
      text: 'Its framework was torn down, or stayed disconnected beyond its failover timeout.',
      commands: [sh`mesoctl framework show ${task.framework_id.value}`],
    };
  const culprit = task.state === 'TASK_KILLED' ? findFailedGroupTask(task) : undefined;
  if (culprit !== undefined)
    return {
      text: `Check why ${culprit} failed: its failure killed the task group.`,
      commands: [sh`mesoctl why task ${culprit}`],
    };
  if (task.state === 'TASK_KILLED' && expiredKillGraceSeconds(match) !== undefined)
    return { text: FORCED_KILL_REMEDY, commands: logs };
  if (task.state === 'TASK_KILLED')
    return { text: 'No action needed: the task was killed on request.', commands: [sh`mesoctl task show ${id}`] };
  if (isTerminal(task.state)) return afterEnd(task, logs, onAgent);
  if (task.place === 'UNREACHABLE')
    return { text: `${startAgent(host)}: it then reports the current state of the task.`, commands: onAgent };
  if (agent !== undefined && (agent.state === 'DISCONNECTED' || agent.state === 'RECOVERED'))
    return { text: `Wait for its agent. ${startAgent(host)}.`, commands: onAgent };
  if (task.state === 'TASK_RUNNING')
    return task.healthy === false
      ? { text: 'Check its logs to see why it is unhealthy.', commands: logs }
      : { text: 'No action needed: the task is running.', commands: [sh`mesoctl task logs -f ${id}`] };
  if (agent?.stuck === true) return { text: STUCK_AGENT_REMEDY, commands: onAgent };
  if (parseLaunchWait(taskStatusHistory(match).at(-1))?.hostPath !== undefined)
    return { text: HOST_PATH_REMEDY, commands: onAgent };
  if (task.state === 'TASK_KILLING')
    return { text: 'Wait for the task to exit within its grace period.', commands: [sh`mesoctl task show ${id}`] };
  if (task.state === 'TASK_STARTING' && isDownloadMessage(task.message))
    return { text: 'Wait: its agent is still downloading.', commands: [sh`mesoctl task show ${id}`] };
  if (taskNeverStarted(task)) return { text: 'Wait; after a minute, check its agent.', commands: onAgent };
  return { text: 'Wait; after a minute, check its logs and its agent.', commands: [...logs, ...onAgent] };
}

/** Thermos, Aurora's executor, writes the output of each process to its own files, which `task logs` does not read. */
function logCommands({ executor_id, task_id: { value: id } }: Task): readonly string[] {
  return executor_id?.value.startsWith('thermos-') === true
    ? [
        sh`mesoctl task files ${id} sandbox/.logs -r`,
        `${sh`mesoctl task get ${id}`} sandbox/.logs/PROCESS/0/stderr -o -`,
      ]
    : [sh`mesoctl task logs ${id} --tail 50`];
}

function startAgent(host: string | undefined): string {
  return `Restart the agent${host === undefined ? '' : ` on ${host}`} if it is not running (mesoctl agent join)`;
}

function afterEnd(task: Task, logs: readonly string[], onAgent: readonly string[]): Step {
  const { task_id, executor_id = task_id, reason, state } = task;
  const isCommandTask = executor_id.value === task_id.value;
  if (reason === 'REASON_CONTAINER_LIMITATION_MEMORY')
    return { text: 'Launch it again with more memory (--mem).', commands: logs };
  if (reason === 'REASON_CONTAINER_LIMITATION_DISK')
    return { text: 'Launch it again with more disk (--disk).', commands: logs };
  if (reason === 'REASON_MAX_COMPLETION_TIME_REACHED')
    return { text: 'Launch it again with a longer time limit (--kill-after).', commands: logs };
  if (reason === 'REASON_CONTAINER_PREEMPTED')
    return {
      text: 'Launch it again. If it must not be preempted, use non-revocable resources and a role that is not preemptible.',
      commands: onAgent,
    };
  if (state === 'TASK_ERROR')
    return { text: 'Fix the task definition.', commands: [sh`mesoctl task show ${task_id.value}`] };
  if (reason === 'REASON_CONTAINER_LAUNCH_FAILED' || isDroppedAtLaunch({ reason, state }))
    return { text: 'Fix the reported error. The task never started, so there is no log.', commands: onAgent };
  if (reason === 'REASON_EXECUTOR_TERMINATED')
    return isCommandTask
      ? { text: 'Launch it again: its executor terminated.', commands: logs }
      : { text: "Check its executor's output for an error before you launch it again.", commands: logs };
  if (state === 'TASK_FAILED') return { text: 'Check its logs to see why it failed.', commands: logs };
  return { text: 'Launch it again, and check the agent that it ran on.', commands: onAgent };
}
