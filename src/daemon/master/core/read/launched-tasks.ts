/** Lists the active tasks of `mesoctl task launch`, which the built-in scheduler does not know. */
import type { LaunchedTask, LaunchedTasks } from '../../../../wire/gen/mesoctl-claims.js';
import { isCliLaunchFramework } from '../../../../wire/launch-label.js';
import { DEFAULT_ROLE } from '../../../../wire/validation/roles.js';
import type { Context } from '../step/context.js';
import type { ViewAuthorizer } from '../validation/view-authorizer.js';

export function* listLaunchedTasks({ state }: Context, viewer: ViewAuthorizer): Generator<void, LaunchedTasks> {
  const tasks: LaunchedTask[] = [];
  for (const framework of [...state.frameworks.values()]) {
    if (!isCliLaunchFramework(framework.info.labels)) continue;
    for (const task of framework.tasks.values()) {
      if (!task.holdsResources || !viewer.ofFramework(framework.id)?.seesTask(task)) continue;
      const { agentId, id, launchedAtUnixMs, firstStatusTimestamp, resources } = task;
      tasks.push({
        framework_id: { value: framework.id },
        task_id: { value: id },
        role: resources.allocationRole ?? DEFAULT_ROLE,
        account: framework.info.principal || undefined,
        hostname: state.agents.get(agentId)?.info.hostname,
        resources: Object.fromEntries(Array.from(resources.quantities(), ([name, value]) => [name, { value }])),
        launched_at: launchedAtUnixMs === undefined ? firstStatusTimestamp : launchedAtUnixMs / 1000,
      });
    }
    yield;
  }
  return { tasks: tasks.sort((a, b) => (a.launched_at ?? 0) - (b.launched_at ?? 0)) };
}
