/** The network and disk fields of CONTAINER_USAGE. A neighbour is identified only to a caller who may view its task. */
import type * as api from '../../../wire/gen/mesoctl-agent.js';
import { type AgentViewAuthorizer, filterViewByPermissions } from '../auth/visible-view.js';
import { rootContainerId } from '../containers/container-id.js';
import type { AgentView } from '../core/model/view.js';
import type { IoHistory } from '../usage/io-history.js';
import { findRunningTask } from '../usage/io-monitor.js';

export function describeContainerIo(
  history: IoHistory,
  view: AgentView,
  authorizer: AgentViewAuthorizer,
  { container_id, diagnose }: api.Call_ContainerUsage,
): Omit<api.Response, 'type'> {
  const id = rootContainerId(container_id).value;
  const io = history.ratesOf(id);
  if (diagnose !== true) return { io };
  const identify = (containerId: string): api.Neighbour => {
    const executor = view.findLiveContainer(containerId)?.[0];
    const task = executor && findRunningTask(executor);
    const { frameworks } = filterViewByPermissions(view, authorizer);
    if (task === undefined || frameworks.get(task.frameworkId)?.tasks.has(task.taskId) !== true) return {};
    return { framework_id: { value: task.frameworkId }, task_id: { value: task.taskId } };
  };
  const largest = (direction: 'inBytes' | 'outBytes') => {
    const found = history.findLargestTraffic(direction);
    return found && { task: identify(found.containerId), rate: found.rate };
  };
  const disk = history.findDiskNeighbour(id);
  return {
    io,
    reached_limits: [...history.listReachedLimits(id)],
    disk_neighbour: disk && {
      task: identify(disk.containerId),
      wait_ratio: disk.waitRatio,
      share: disk.share,
      limit_name: disk.limit,
    },
    largest_sender: largest('outBytes'),
    largest_receiver: largest('inBytes'),
  };
}
