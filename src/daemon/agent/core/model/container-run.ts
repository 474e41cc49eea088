/** The state of one container from launch to exit, including its kill intent. The lifecycle logic is in executors/. */
import type { TimerHandle } from '../../../../base/timers.js';
import type * as checkpoint from '../../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { PortConflict } from '../protocol.js';
import type { ContainerView } from './view.js';

/** The cause and the grace period deadline of a kill. */
export interface KillIntent {
  readonly cause: Exclude<checkpoint.KillIntent_Cause, 'UNKNOWN' | 'LIMITATION_MEMORY'>;
  /** When the kill started, in Unix ms. */
  readonly startedAtMs: number;
  deadlineAtMs: number;
  /**
   * False while SIGTERM is pending, true once sent. A restarted agent does not repeat it, which could disturb the
   * task's cleanup. For a custom executor, the signal is the SHUTDOWN event.
   */
  readonly signalled?: boolean | undefined;
  /** Additional explanation for the scheduler's status update. */
  readonly message?: string | undefined;
  /** Whether the container was destroyed because it outlived its grace period. */
  readonly graceExpired?: boolean | undefined;
}

export interface ContainerRun extends ContainerView {
  /** Changes only when a container that never started is relaunched after an agent restart. */
  id: string;
  readonly parentId: string | undefined;
  readonly frameworkId: string;
  readonly executorId: string;
  phase: ContainerView['phase'];
  pid: number | undefined;
  networks: ContainerView['networks'];
  secrets: ContainerView['secrets'];
  /** Whether the launch is waiting for earlier operations. Nothing has been created yet. */
  waits: boolean;
  kill: KillIntent | undefined;
  killTimer: TimerHandle | undefined;
  /** Whether the agent has let the launch run its command. Aborting such a launch has no effect. */
  isReleased: boolean;
  /** Not checkpointed, so a restarted agent reports TASK_RUNNING without waiting. */
  portConflict?: PortConflict | undefined;
  /** The data of the TASK_RUNNING that waits for `portConflict` to end. */
  pendingRunning?: { readonly description: Uint8Array | undefined } | undefined;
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
    secrets: undefined,
    waits: false,
    kill: undefined,
    killTimer: undefined,
    isReleased: false,
  };
}

/** Creates an exited placeholder for a task that never had a container, or ran in an earlier one of its executor. */
export function createExitedContainerPlaceholder(ids: Ids): ContainerRun {
  return { ...createContainerRun(ids), phase: 'over' };
}

export function toMesosContainerId({ id, parentId }: Pick<ContainerView, 'id' | 'parentId'>): mesos.ContainerID {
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
