/**
 * One container on this agent, from the decision to make it until it is gone, and why it is being killed. Plain data;
 * executors/ decides what happens to it.
 */
import type { TimerHandle } from '../../../../base/timers.js';
import type * as checkpoint from '../../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { ContainerView } from './view.js';

/** Why a container is being killed, and until when its processes may go by themselves. */
export interface KillIntent {
  readonly cause: Exclude<checkpoint.KillIntent_Cause, 'UNKNOWN' | 'LIMITATION_MEMORY'>;
  /** Wall clock, Unix ms. */
  readonly startedAtMs: number;
  deadlineAtMs: number;
  /** False: SIGTERM is to be sent. True: it was, and an agent that restarts sends no other, which would disturb who cleans up. */
  readonly signalled?: boolean | undefined;
  /** What schedulers are told, where the cause does not say it all. */
  readonly message?: string | undefined;
  /** Whether the container was destroyed because it outlived its grace period. */
  readonly graceExpired?: boolean | undefined;
}

export interface ContainerRun extends ContainerView {
  /** Changes only when one whose program never started is made again after a restart of the agent. */
  id: string;
  readonly parentId: string | undefined;
  /** Whose it is, by ids. */
  readonly frameworkId: string;
  readonly executorId: string;
  phase: ContainerView['phase'];
  pid: number | undefined;
  networks: ContainerView['networks'];
  /** For operations that came before it: nothing of it is being made yet. */
  waits: boolean;
  kill: KillIntent | undefined;
  killTimer: TimerHandle | undefined;
}

type Ids = Pick<ContainerRun, 'id' | 'frameworkId' | 'executorId'> & Partial<Pick<ContainerRun, 'parentId'>>;

export function createContainerRun(ids: Ids): ContainerRun {
  return {
    id: ids.id,
    parentId: ids.parentId,
    frameworkId: ids.frameworkId,
    executorId: ids.executorId,
    phase: 'launching',
    pid: undefined,
    networks: undefined,
    waits: false,
    kill: undefined,
    killTimer: undefined,
  };
}

/** For a task whose program never had one, or had another than its executor has now. */
export function createEndedContainer(ids: Ids): ContainerRun {
  return { ...createContainerRun(ids), phase: 'over' };
}

export function containerIdOf({ id, parentId }: Pick<ContainerView, 'id' | 'parentId'>): mesos.ContainerID {
  return { value: id, ...(parentId === undefined ? {} : { parent: { value: parentId } }) };
}

export function toCheckpointKill(intent: KillIntent): checkpoint.KillIntent {
  const { cause, deadlineAtMs, message, signalled, startedAtMs } = intent;
  return {
    cause,
    started_at_ms: Math.round(startedAtMs),
    deadline_at_ms: Math.round(deadlineAtMs),
    signalled,
    ...(message === undefined ? {} : { message }),
    ...(intent.graceExpired === true ? { grace_expired: true } : {}),
  };
}

export function fromCheckpointKill(intent: checkpoint.KillIntent): KillIntent {
  return {
    cause: intent.cause === 'UNKNOWN' || intent.cause === 'LIMITATION_MEMORY' ? 'SCHEDULER' : intent.cause,
    startedAtMs: Number(intent.started_at_ms),
    deadlineAtMs: Number(intent.deadline_at_ms),
    signalled: intent.signalled,
    message: intent.message,
    graceExpired: intent.grace_expired,
  };
}
