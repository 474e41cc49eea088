/** How an agent reports that a launch is waiting although the agent works, and the advice for launches that hang. Pure. */
import type * as mesos from './gen/mesos.js';

const LABEL = 'mesoctl.launch-wait';
const MAX_PATH_LENGTH = 260;

export const HOST_PATH_REMEDY =
  'Check that file system and its server. The tasks start if it responds before their launch timeout, and you can stop them meanwhile.';
export const STUCK_AGENT_REASON = 'it completes neither launches nor kills, so it gets no new tasks';
export const STUCK_AGENT_REMEDY =
  'Check that machine for a disk or a share that hangs. Then restart its agent, with SIGKILL if necessary, which keeps its tasks running. It gets tasks again once it completes a launch or a kill.';

/** Shows that the agent's own disk and threads work, so that only the task's inputs delay its launch. */
export interface LaunchWait {
  /** The host path that does not respond, if the agent knows it. */
  readonly hostPath?: string | undefined;
}

export function launchWaitLabel({ hostPath }: LaunchWait): mesos.Label {
  return { key: LABEL, value: hostPath?.slice(0, MAX_PATH_LENGTH) ?? '' };
}

/** Returns undefined if the status reports no wait, as is true of all from agents before 0.5.0. */
export function parseLaunchWait(status: Pick<mesos.TaskStatus, 'labels'> | undefined): LaunchWait | undefined {
  const label = status?.labels?.labels?.find(({ key }) => key === LABEL);
  return label && { hostPath: label.value?.slice(0, MAX_PATH_LENGTH) || undefined };
}

export function formatLaunchWait({ hostPath }: LaunchWait): string {
  return hostPath === undefined ? 'Still launching' : `Waiting for the host path '${hostPath}', which does not respond`;
}
