/** Derives the symptoms of live tasks that do not start, do not stop or are unhealthy. Pure. */

import { groupBy } from '../../../base/group-by.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { usesDockerDaemon } from '../../../runtime/containerizer-names.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import { isDownloadMessage } from '../../../wire/download-progress.js';
import type { ProblemSubject, Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { HOST_PATH_REMEDY, parseLaunchWait } from '../../../wire/launch-wait.js';
import { agentNameOf } from '../../../wire/machine-name.js';
import { OVERDUE_THRESHOLD_SECONDS } from '../../../wire/overdue.js';
import { isStarting } from '../../../wire/task-state.js';
import { appIdOfTask, hasCustomExecutor, jobIdOfTask, reportsSlowLaunches } from '../core/model/task-evidence.js';
import type { MasterView, TaskView } from '../core/model/view.js';
import type { Observation } from './observation.js';

const NOT_STARTED = `not started for over ${OVERDUE_THRESHOLD_SECONDS}s`;
const TEXTS = {
  unhealthy: 'unhealthy',
  'not-started': NOT_STARTED,
  /** A run that has not started because it is still downloading, which sends no notification. */
  downloading: NOT_STARTED,
  'not-stopped': `not stopped ${OVERDUE_THRESHOLD_SECONDS}s after the grace period`,
} as const;
const KILL_REMEDY =
  'Check that machine for a disk or a share that hangs, because SIGKILL cannot end a process that waits for one.';

interface AffectedTask {
  readonly task: TaskView;
  readonly code: keyof typeof TEXTS;
  readonly subject: ProblemSubject;
  readonly hostPath: string | undefined;
  readonly isAgentStuck: boolean;
}

export function listTaskSymptoms(observation: Observation): Symptom[] {
  const { now, onsets, view } = observation;
  const affected = [
    ...listUnreadyTasks(observation).map((task) =>
      classify(view, task, isStarting(task.state) ? 'not-started' : 'unhealthy'),
    ),
    ...listUnstoppedTasks(observation).map((task) => classify(view, task, 'not-stopped')),
  ].filter((one) => one !== undefined);
  return Array.from(groupBy(affected, idOf), ([id, group]): Symptom => {
    const [{ code, hostPath, isAgentStuck, subject, task }] = group;
    const host = agentNameOf(task.agentId, view.agents.get(task.agentId)?.info);
    const advise = (text: string) => ({ text, commands: [sh`mesoctl agent show ${host}`] });
    const observed = hostPath && `the host path ${hostPath} does not respond`;
    return {
      id,
      subject,
      code,
      severity: code === 'unhealthy' || isAgentStuck ? 'CRITICAL' : 'WARNING',
      title: `${subject.kind} ${subject.name ?? subject.id} has ${formatCountWithNoun(group.length, 'task')} ${TEXTS[code]}`,
      since: onsets.of(id, now),
      framework_id: task.frameworkId,
      role: task.resources.allocationRole,
      user: task.user,
      task_id: task.id,
      agent_ids: [task.agentId],
      reason: task.lastStatus?.message?.slice(0, 300),
      advice: adviseOnTask(task.id),
      ...(code === 'not-stopped' && {
        reason: `agent ${host} has not completed the kill`,
        advice: advise(KILL_REMEDY),
      }),
      ...(observed && {
        reason: `${observed} on ${host}`,
        reason_without_output: `${observed} on ${host}`,
        advice: advise(HOST_PATH_REMEDY),
        shared_cause: { subject: { kind: 'host-path', id: hostPath }, title: observed },
      }),
    };
  });
}

export function adviseOnTask(taskId: string): Symptom['advice'] {
  return { text: "Check the task's status and logs for the cause.", commands: [sh`mesoctl why task ${taskId}`] };
}

function listUnreadyTasks({ now, view }: Observation): TaskView[] {
  const dueMs = (now - OVERDUE_THRESHOLD_SECONDS) * 1000;
  return [...view.taskEvidence.unready].filter(
    (task) =>
      !isStarting(task.state) || (task.launchedAtUnixMs ?? task.stateSinceUnixMs ?? view.electedAtUnixMs ?? 0) <= dueMs,
  );
}

/** Omits the tasks of custom executors, which have their own rules for stopping. */
function listUnstoppedTasks({ now, view }: Observation): TaskView[] {
  return [...view.taskEvidence.kills].flatMap(([task, { atUnixMs, grace }]) => {
    const agent = view.agents.get(task.agentId);
    if (agent?.connected !== true || isStarting(task.state)) return [];
    const lateSeconds = now - Math.max(atUnixMs, agent.connectionSinceUnixMs) / 1000 - OVERDUE_THRESHOLD_SECONDS;
    if (lateSeconds < 0 || hasCustomExecutor(agent, task)) return [];
    const { container, kill_policy } = task.message;
    const period = grace ?? kill_policy?.grace_period;
    // The default grace period in Docker Engine depends on flags of the agent.
    if (period === undefined && usesDockerDaemon(container)) return [];
    return lateSeconds >= Number(period?.nanoseconds ?? 0) / 1e9 ? task : [];
  });
}

/** Returns undefined for what the built-in scheduler reports itself: the health of its tasks, and apps that start slowly. */
function classify(view: MasterView, task: TaskView, code: AffectedTask['code']): AffectedTask | undefined {
  const { agentId, frameworkId, id } = task;
  const status = code === 'not-started' ? task.lastStatus : undefined;
  const hostPath = parseLaunchWait(status)?.hostPath;
  const agent = view.agents.get(agentId);
  const isAgentStuck = code !== 'unhealthy' && agent?.stuckSinceUnixMs !== undefined;
  const common = { task, code, hostPath, isAgentStuck };
  if (!isBuiltInFrameworkId(frameworkId)) {
    const name = view.frameworks.get(frameworkId)?.info.name;
    return name === undefined ? undefined : { ...common, subject: { kind: 'framework', id: frameworkId, name } };
  }
  if (code === 'unhealthy') return undefined;
  const jobId = jobIdOfTask(id);
  if (jobId !== undefined) {
    const subject = { kind: 'job', id: jobId };
    const mayBeDownloading =
      isDownloadMessage(status?.message) ||
      (code === 'not-started' && agent !== undefined && !reportsSlowLaunches(agent));
    return { ...common, subject, code: mayBeDownloading && !isAgentStuck ? 'downloading' : code };
  }
  const hasCause = code === 'not-stopped' || hostPath !== undefined || isAgentStuck;
  return hasCause ? { ...common, subject: { kind: 'app', id: appIdOfTask(id) ?? id } } : undefined;
}

/** Tasks with a known cause form their own symptom, so that they are listed under that cause. */
function idOf({ code, hostPath, isAgentStuck, subject, task }: AffectedTask): string {
  const { agentId, resources, state, user } = task;
  const causes = [...(isAgentStuck || code === 'not-stopped' ? [agentId] : []), ...(hostPath ? [hostPath] : [])];
  return [code, subject.id, resources.allocationRole, user, isStarting(state), ...causes].join('/');
}
