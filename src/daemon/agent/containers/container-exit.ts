/** Converts a container termination into a WAIT_CONTAINER response. See docs/reference/protocol.md#agent-calls. */
import type { ContainerTermination } from '../../../runtime/containerizer.js';
import type * as agent from '../../../wire/gen/agent.js';

export type ContainerExit = agent.Response_WaitContainer;

export function toContainerExit({
  cause,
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
  };
}
