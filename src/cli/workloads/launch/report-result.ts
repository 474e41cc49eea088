/** Converts task results into the exit status and error of `task launch` and `dev`. */

import { sh } from '../../../base/text/shell-word.js';
import { formatAddress } from '../../../net/address.js';
import { CommandFailure } from '../../shared/errors/command-failure.js';
import { incompleteTaskOutputError } from '../../shared/errors/lost-output.js';
import { COULD_NOT_RUN } from '../../shared/tasks/task-outcome.js';
import { describePublishedPorts, type TaskPlacement } from './task-placement.js';
import type { TaskRunResult } from './task-run.js';

/**
 * Returns the command's exit status, or throws if the failure needs a message. With several tasks, the first that
 * failed without being killed decides, and any placement error is printed with `printMessage`. If `signal` interrupted the
 * command, the status is always 128 plus its number.
 */
export function combineTaskExitStatuses(
  results: readonly TaskRunResult[],
  signal: number | undefined,
  printMessage: (line: string) => void,
): number {
  if (signal !== undefined) return 128 + signal;
  const failed = results.filter((result) => result.kind === 'ended' && result.outcome.exitStatus !== 0);
  const unplaced = results.find((result) => result.kind === 'unplaced');
  const lost = results.find((result) => result.kind === 'ended' && result.outcome.isOutputLost === true);
  const first = failed.find((result) => result.kind === 'ended' && !result.isKilled) ?? failed[0];
  const decisive = first ?? unplaced ?? lost ?? results.at(-1);
  if (unplaced?.kind === 'unplaced' && decisive !== unplaced) printMessage(unplaced.error.message);
  return decisive === undefined ? 0 : exitStatusOf(decisive);
}

function exitStatusOf(result: TaskRunResult): number {
  if (result.kind === 'detached') return 0;
  if (result.kind === 'left') throw new CommandFailure('LAUNCH_FAILED', 'the task was not launched', COULD_NOT_RUN);
  if (result.kind === 'unplaced') throw result.error;
  const { exitStatus, problem, isOutputLost } = result.outcome;
  if (exitStatus === 0 && isOutputLost === true) throw incompleteTaskOutputError();
  if (problem === undefined) return exitStatus;
  throw new CommandFailure(exitStatus === COULD_NOT_RUN ? 'LAUNCH_FAILED' : 'TASK_FAILED', problem, exitStatus, {
    details: {
      ...result.placement,
      agent: result.placement.agent === undefined ? undefined : formatAddress(result.placement.agent),
    },
  });
}

/** Describes where detached tasks run and how to manage them. `isEncrypted` means that the agents use HTTPS. */
export function describePlacements(placements: readonly TaskPlacement[], isEncrypted: boolean): string {
  const [first] = placements;
  if (first === undefined) return '';
  if (placements.length === 1) return describePlacement(first, isEncrypted);
  return [
    ...placements.flatMap((placement) => [
      whereText(placement, isEncrypted),
      ...describePublishedPorts(placement).map((line) => `  ${line}`),
    ]),
    `  output: ${sh`mesoctl task logs -f ${first.taskId}`}`,
    `  stop all: ${sh`mesoctl framework teardown ${first.frameworkId}`}`,
  ].join('\n');
}

/** Describes where a detached task runs and how to manage it. */
function describePlacement(placement: TaskPlacement, isEncrypted: boolean): string {
  return [
    whereText(placement, isEncrypted),
    `  framework ${placement.frameworkId}, agent ${placement.agentId}`,
    ...describePublishedPorts(placement).map((line) => `  ${line}`),
    `  output: ${sh`mesoctl task logs -f ${placement.taskId}`}`,
    `  stop: ${sh`mesoctl task kill ${placement.taskId}`}`,
  ].join('\n');
}

function whereText({ agent, hostname, taskId }: TaskPlacement, isEncrypted: boolean): string {
  if (agent === undefined) return `${taskId} is running on ${hostname}`;
  return `${taskId} is running on ${hostname} (${isEncrypted ? 'https' : 'http'}://${formatAddress(agent)})`;
}
