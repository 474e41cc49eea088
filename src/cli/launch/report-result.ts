/** From how tasks ended to exit status and error; the same for `task launch` and `dev`. */

import { sh } from '../../base/text/shell-word.js';
import { formatAddress } from '../../net/address.js';
import { CommandFailure } from '../command-failure.js';
import { incompleteTaskOutput } from '../lost-output.js';
import { describePorts, type TaskPlace } from './task-place.js';
import type { TaskRunResult } from './task-run.js';

const COULD_NOT_RUN = 125;

/**
 * The exit status of the command. Of several tasks the first that failed by itself decides; what is left unsaid by that goes to `say`.
 * Throws where there is more to say than a number. `signal`: what interrupted the command, whose status then is 128 plus it, whatever
 * the tasks made of it.
 */
export function exitStatusOfAll(
  results: readonly TaskRunResult[],
  signal: number | undefined,
  say: (line: string) => void,
): number {
  if (signal !== undefined) return 128 + signal;
  const failed = results.filter((result) => result.kind === 'ended' && result.outcome.exitStatus !== 0);
  const unplaced = results.find((result) => result.kind === 'unplaced');
  const lost = results.find((result) => result.kind === 'ended' && result.outcome.isOutputLost === true);
  const first = failed.find((result) => result.kind === 'ended' && !result.isKilled) ?? failed[0];
  const decisive = first ?? unplaced ?? lost ?? results.at(-1);
  if (unplaced?.kind === 'unplaced' && decisive !== unplaced) say(unplaced.error.message);
  return decisive === undefined ? 0 : exitStatusOf(decisive);
}

function exitStatusOf(result: TaskRunResult): number {
  if (result.kind === 'detached') return 0;
  if (result.kind === 'left') throw new CommandFailure('LAUNCH_FAILED', 'the task was not launched', COULD_NOT_RUN);
  if (result.kind === 'unplaced') throw result.error;
  const { exitStatus, problem, isOutputLost } = result.outcome;
  if (exitStatus === 0 && isOutputLost === true) throw incompleteTaskOutput();
  if (problem === undefined) return exitStatus;
  throw new CommandFailure(exitStatus === COULD_NOT_RUN ? 'LAUNCH_FAILED' : 'TASK_FAILED', problem, exitStatus, {
    details: {
      ...result.place,
      agent: result.place.agent === undefined ? undefined : formatAddress(result.place.agent),
    },
  });
}

/** How to find tasks that were left running. `isEncrypted`: their agents speak HTTPS. */
export function describePlaces(places: readonly TaskPlace[], isEncrypted: boolean): string {
  const [first] = places;
  if (first === undefined) return '';
  if (places.length === 1) return describePlace(first, isEncrypted);
  return [
    ...places.flatMap((place) => [whereText(place, isEncrypted), ...describePorts(place).map((line) => `  ${line}`)]),
    `  output: ${sh`mesoctl task logs -f ${first.taskId}`}`,
    `  end them all: ${sh`mesoctl framework teardown ${first.frameworkId}`}`,
  ].join('\n');
}

/** How to find a task that was left running. */
function describePlace(place: TaskPlace, isEncrypted: boolean): string {
  return [
    whereText(place, isEncrypted),
    `  framework ${place.frameworkId}, agent ${place.agentId}`,
    ...describePorts(place).map((line) => `  ${line}`),
    `  output: ${sh`mesoctl task logs -f ${place.taskId}`}`,
    `  end it: ${sh`mesoctl task kill ${place.taskId}`}`,
  ].join('\n');
}

function whereText({ agent, hostname, taskId }: TaskPlace, isEncrypted: boolean): string {
  if (agent === undefined) return `${taskId} runs on ${hostname}`;
  return `${taskId} runs on ${hostname} (${isEncrypted ? 'https' : 'http'}://${formatAddress(agent)})`;
}
