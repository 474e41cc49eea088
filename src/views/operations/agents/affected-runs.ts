/** Names the job runs that a drain or a maintenance window would end before their time limits. Pure. */
import { formatCountWithNoun, formatElapsedMs } from '../../../base/text/format.js';
import { shortRunName } from '../../../services/api/messages/queue-messages.js';
import type { EvacuatedRun, EvacuatedTask } from '../../../services/api/reports.js';
import { replaceControlChars } from '../../text/width.js';

const MAX_NAMED_RUNS = 20;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

const leftMsOf = ({ limitInMs }: EvacuatedRun) => limitInMs ?? Number.MAX_SAFE_INTEGER;

/** Returns each run that may still have a task after `ms`, the longest first. An earlier scheduler reports no runs. */
export function findRunsOutlasting(tasks: readonly EvacuatedTask[], ms: number): readonly EvacuatedRun[] {
  const runs = tasks
    .flatMap((task) => (task.state === 'job' ? (task.run ?? []) : []))
    .filter((run) => leftMsOf(run) > ms)
    .toSorted((a, b) => leftMsOf(b) - leftMsOf(a));
  const seen = new Set<string>();
  return runs.filter(({ id }) => !seen.has(id) && seen.add(id));
}

/** Returns a line for each of the first runs, with its owner and its remaining time. */
export function describeRuns(runs: readonly EvacuatedRun[]): readonly string[] {
  const lines = runs.slice(0, MAX_NAMED_RUNS).map(({ account, id, isPreemptible, label, limitInMs }) => {
    const name = `${shortRunName(id)}${label === undefined ? '' : ` (${label})`}`;
    const owner = account === undefined ? '' : ` of ${account}`;
    const left = limitInMs === undefined ? 'has no time limit' : `has up to ${formatElapsedMs(limitInMs)} left`;
    return replaceControlChars(`${name}${owner} ${left}${isPreemptible ? ', and would return to the queue' : ''}`);
  });
  const more = runs.length - lines.length;
  return more === 0 ? lines : [...lines, `and ${formatCountWithNoun(more, 'more run')}`];
}

/** Returns the warning of a drain that would kill `runs`, with the `--deadline` that outlasts their time limits. */
export function describeEarlyKill(runs: readonly EvacuatedRun[], deadlineMs: number): string {
  const they = runs.length === 1 ? 'it' : 'they';
  const kill = `after ${formatElapsedMs(deadlineMs)}, the drain kills ${formatCountWithNoun(runs.length, 'run')} unless ${they} ${runs.length === 1 ? 'has' : 'have'} finished`;
  const longestMs = runs[0]?.limitInMs;
  if (longestMs === undefined) return `${kill}. To wait longer, pass a later --deadline`;
  const deadline = longestMs > HOUR_MS ? `${Math.ceil(longestMs / HOUR_MS)}h` : `${Math.ceil(longestMs / MINUTE_MS)}m`;
  return `${kill}. To wait for ${runs.length === 1 ? 'its time limit' : 'their time limits'}, pass --deadline ${deadline}`;
}
