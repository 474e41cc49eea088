/** Describes the plan and the progress of moving apps off an agent. Pure. */
import { formatCountWithNoun, formatElapsedMs, workloadName } from '../../../base/text/format.js';
import type { EvacuatedTask, StayReason } from '../../../services/api/reports.js';

const STAY_TEXTS: Readonly<Record<StayReason, string>> = {
  'all-agents': 'runs on every agent, and stops with the drain',
  'persistent-volumes': 'cannot move: its persistent volumes are on this agent',
  'stops-first': 'restarts elsewhere after the drain: its replacement must not run at the same time',
  'no-other-agent': 'cannot move: no other active agent meets its constraints',
};

const UNTIL_REACTIVATED = 'until the agent is reactivated';
/** How long an instance that stays is down. One that runs on every agent is not missed on a drained agent. */
const OUTAGE_ENDS: Readonly<Record<StayReason, string | undefined>> = {
  'all-agents': undefined,
  'persistent-volumes': UNTIL_REACTIVATED,
  'stops-first': 'until it has restarted on another agent',
  'no-other-agent': UNTIL_REACTIVATED,
};

/** Returns one sentence for each app whose instances the drain stops without a replacement. */
export function describeOutages(tasks: readonly EvacuatedTask[]): readonly string[] {
  const outages = tasks.flatMap((task) => {
    const ofMove = task.networkMove === 'instance' ? 'briefly while it moves with its volumes' : undefined;
    const until = task.state === 'staying' ? OUTAGE_ENDS[task.reason] : ofMove;
    if (until === undefined) return [];
    const name = task.id === undefined ? 'A hidden app' : workloadName(task.id);
    return `${name} will be down ${until}, unless it also has instances elsewhere.`;
  });
  return [...new Set(outages)];
}

/** Returns one clause for each app that the drain leaves with fewer ready instances than an update would. */
export function describeShortfalls(tasks: readonly EvacuatedTask[]): readonly string[] {
  const lines = tasks.flatMap(({ id = '', shortfall }) =>
    shortfall === undefined
      ? []
      : `the drain would leave ${workloadName(id)} with ${shortfall.ready} of ${shortfall.wanted} instances ready, fewer than an update keeps`,
  );
  return [...new Set(lines)];
}

/** Whether the task is a member that the scheduler has not stopped yet. The drain must not kill it. */
export function isRunningMember(task: EvacuatedTask): boolean {
  return task.state === 'movable' && task.isMember === true;
}

/** Returns one line for each app or job whose task is not going to move, or is delayed. */
export function describeObstacles(tasks: readonly EvacuatedTask[]): readonly string[] {
  return [...new Set(tasks.flatMap((task) => obstacleOf(task) ?? []))];
}

function obstacleOf(task: EvacuatedTask): string | undefined {
  if (task.state === 'job') return `job ${task.id ?? '(hidden)'} has a run that has not finished`;
  const hidden = task.networkMove === 'volume' ? 'a hidden volume' : 'a hidden app';
  const name = task.id === undefined ? hidden : workloadName(task.id);
  if (task.state === 'staying') return `${name} ${STAY_TEXTS[task.reason]}`;
  if (task.state === 'movable' && task.missingMember !== undefined)
    return `${name} cannot stop a member while ${task.missingMember} is not ready`;
  if (task.state === 'movable' && task.networkMove !== undefined)
    return task.networkMove === 'instance'
      ? `${name} moves with its volumes, with a short outage`
      : `${name} is on network storage, and moves to another agent`;
  if (task.state !== 'moving') return undefined;
  if (task.networkMove !== undefined) return `${name} has not moved yet${task.cause ? `: ${task.cause}` : ''}`;
  return `${name} has no ready replacement${task.cause === undefined ? '' : `: ${task.cause}`}`;
}

/** Counts the tasks that a drain waits for, such as "2 instances to move and 1 job run to finish". '' if there are none. */
export function describeAwaited(tasks: readonly EvacuatedTask[]): string {
  const kindOf = (task: EvacuatedTask) => {
    if (task.networkMove !== undefined) return task.networkMove === 'volume' ? 'volume' : 'moving';
    return isRunningMember(task) ? 'stopping' : task.state;
  };
  const part = (noun: string, verb: string, ...kinds: readonly ReturnType<typeof kindOf>[]) => {
    const { length } = tasks.filter((task) => kinds.includes(kindOf(task)));
    return length === 0 ? [] : [`${formatCountWithNoun(length, noun)} to ${verb}`];
  };
  return [
    ...part('instance', 'move', 'movable', 'moving'),
    ...part('volume', 'move', 'volume'),
    ...part('instance', 'stop', 'stopping'),
    ...part('job run', 'finish', 'job'),
  ].join(' and ');
}

export function describePlan(tasks: readonly EvacuatedTask[], deadlineMs: number): readonly string[] {
  const awaited = describeAwaited(tasks);
  const wait = awaited === '' ? [] : [`The drain waits up to ${formatElapsedMs(deadlineMs)} for ${awaited}.`];
  const known = tasks.filter(({ networkMove, state }) => state === 'staying' || state === 'movable' || networkMove);
  return [...wait, ...describeObstacles(known)];
}
