/**
 * Words the cause of an app's or a release's problem without any text of a task or a check. Notifications leave the cluster, and a task's
 * output may contain secrets. Pure.
 */

import { workloadName } from '../../base/text/format.js';
import { truncateMiddle } from '../../base/text/truncate.js';
import { exitStatusOf } from '../../client/task-exit.js';
import type { FailureCause } from '../../wire/failure-cause.js';
import { findFailedCheck } from '../api/messages/failed-check.js';
import { type TaskFailure, taskIdOf } from '../records/instances.js';
import type { ReleaseFailure } from '../records/projects.js';
import type { VerdictCode } from '../records/verdict.js';
import type { AppAssessment } from './assess-app.js';

const MAX_LENGTH = 300;
/** The obstacles whose cause the scheduler words itself. */
const OWN_MESSAGES: readonly VerdictCode[] = [
  'agent-unreachable',
  'over-quota',
  'secret-unavailable',
  'unplaced',
  'volume-unavailable',
];

const FAILURE_TEXTS: Readonly<Record<FailureCause, string>> = {
  'memory-limit': 'exceeded its memory limit',
  'disk-limit': 'exceeded its disk limit',
  'pids-limit': 'reached its limit of processes',
  'host-memory': 'was killed because its machine ran out of memory',
  'docker-engine': 'failed because of the Docker Engine',
  launch: 'could not be launched',
  drain: 'was stopped by a drain',
};

const RELEASE_FAILURE_TEXTS: Readonly<Partial<Record<VerdictCode, string>>> = {
  'crash-loop': 'kept crashing',
  'deadline-exceeded': 'did not become ready in time',
  'image-unavailable': 'could not get its image',
  'launch-failed': 'could not be launched',
  unhealthy: 'failed its checks or its requests',
};

export function describeReleaseFailure(number: number, { code, serviceId }: ReleaseFailure): string | undefined {
  const text = RELEASE_FAILURE_TEXTS[code] ?? 'failed';
  return serviceId && `in release ${number}, ${workloadName(serviceId)} ${text}`;
}

/** `taskId` names the task that the problem blames, if any. */
export function describeObservedCause(
  { instances, lastFailure, obstacle }: Pick<AppAssessment, 'instances' | 'lastFailure' | 'obstacle'>,
  taskId: string | undefined,
): string | undefined {
  if (obstacle !== undefined && OWN_MESSAGES.includes(obstacle.code)) return truncateMiddle(obstacle.cause, MAX_LENGTH);
  const checked = instances.find((one) => one.phase === 'running' && taskIdOf(one) === obstacle?.taskId);
  const failed = checked && findFailedCheck(checked);
  if (failed !== undefined) return `its task on ${checked?.place?.host} runs, but fails a ${failed.kind} check`;
  if (lastFailure === undefined || lastFailure.taskId !== taskId) return undefined;
  return `its task on ${lastFailure.host} ${describeFailure(lastFailure)}`;
}

function describeFailure({ cause, message, missingInput, state }: TaskFailure): string {
  if (missingInput !== undefined) return `could not download its ${missingInput}`;
  if (cause !== undefined) return FAILURE_TEXTS[cause];
  const status = exitStatusOf({ message });
  if (status !== undefined && state !== 'TASK_KILLED') return `exited with status ${status}`;
  return state === 'TASK_KILLED' ? 'was killed' : `ended as ${state}`;
}
