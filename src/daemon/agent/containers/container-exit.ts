/** Converts a container termination into a WAIT_CONTAINER response. See docs/reference/protocol.md#agent-calls. */
import type { ContainerTermination } from '../../../runtime/containerizer.js';
import type * as agent from '../../../wire/gen/agent.js';

/** `killedDescendants` is sent in a header, because the Mesos message has no field for it. */
export type ContainerExit = agent.Response_WaitContainer & Pick<ContainerTermination, 'killedDescendants'>;

export function toContainerExit({
  cause,
  killedDescendants,
  limitation,
  waitStatus,
}: Omit<ContainerTermination, 'containerId'>): ContainerExit {
  const message = limitation?.message ?? cause;
  return {
    ...(waitStatus === undefined ? {} : { exit_status: waitStatus }),
    ...(limitation === undefined ? {} : { state: 'TASK_FAILED', reason: limitation.reason }),
    ...(limitation === undefined || limitation.resources.length === 0
      ? {}
      : { limitation: { resources: [...limitation.resources] } }),
    ...(message === undefined ? {} : { message }),
    ...(killedDescendants === undefined ? {} : { killedDescendants }),
  };
}
