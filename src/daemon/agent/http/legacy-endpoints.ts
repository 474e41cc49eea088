/** The agent's read endpoints from before the v1 API. See src/wire/proto/DESIGN.md#older-endpoints. */
import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { reject } from '../../../base/rejection.js';
import type { Exchange } from '../../../http/exchange.js';
import * as mesos from '../../../wire/gen/mesos.js';
import { type JsonObject, messageToRawJson, stringifyLegacy } from '../../http/legacy-json.js';
import { containerVisibilityFilter } from '../auth/container-rules.js';
import { allFrameworks } from '../auth/objects.js';
import { filterViewByPermissions } from '../auth/visible-view.js';
import type { AgentView } from '../core/model/view.js';
import { type DescribedContainer, describeContainers } from './containers.js';
import type { AgentHandler, AgentHandlerContext } from './handler-context.js';
import { buildLegacyAgentState } from './legacy-state.js';
import { NOT_RECOVERED_REJECTION } from './operator-api.js';

/** Returns a handler that responds with the result of `describe`, or with 503 during recovery. */
function recoveredOnly(
  describe: (context: AgentHandlerContext, view: AgentView, exchange: Exchange) => unknown | Promise<unknown>,
): AgentHandler {
  return async (context, exchange) => {
    const view = context.findView();
    if (view === undefined) exchange.reject(NOT_RECOVERED_REJECTION);
    else exchange.sendJson(stringifyLegacy(await describe(context, view, exchange)));
  };
}

export const handleState = recoveredOnly((context, view, exchange) =>
  buildLegacyAgentState(context, view, {
    view: filterViewByPermissions(view, exchange),
    flags: exchange.approves('view_flags'),
    hasRole: (value) => exchange.approves('view_roles', { value }),
  }),
);

/**
 * Lists containers, filtered by container, framework, or framework and executor. An executor id alone is ambiguous
 * across frameworks.
 */
export const handleContainers: AgentHandler = (context, exchange) => {
  const { query } = exchange;
  const isExecutorAlone = query.has('executor_id') && !query.has('framework_id');
  const isMixed = query.has('container_id') && (query.has('executor_id') || query.has('framework_id'));
  return isExecutorAlone || isMixed ? exchange.reject(INVALID_SELECTION) : sendContainers(context, exchange);
};

const INVALID_SELECTION = reject(
  'invalid',
  'Supported query parameters are container_id only, framework_id only, or executor_id and framework_id only',
);

const sendContainers = recoveredOnly(async (context, view, exchange) => {
  const { query } = exchange;
  const matches = (name: string, id: string | undefined) => !query.has(name) || query.get(name) === id;
  const shows = (name: string) => query.get(name) === 'true';
  const selection = {
    nested: shows('show_nested'),
    standalone: shows('show_standalone'),
    isVisible: containerVisibilityFilter(exchange, view),
  };
  const containers = await describeContainers(context, view, selection);
  return containers
    .filter(
      ({ container_id, framework_id, executor_id }) =>
        matches('container_id', container_id.value) &&
        matches('framework_id', framework_id?.value) &&
        matches('executor_id', executor_id?.value),
    )
    .map((container) => ({
      ...describeOwner(container),
      container_id: container.container_id.value,
      status: messageToRawJson(mesos.ContainerStatus, container.container_status ?? {}),
      ...describeStatistics(container),
    }));
});

export const handleStatistics = recoveredOnly(async (context, view, exchange) => {
  const selection = { nested: false, standalone: false, isVisible: containerVisibilityFilter(exchange, view) };
  const containers = await describeContainers(context, view, selection);
  return containers
    .filter(({ resource_statistics }) => resource_statistics !== undefined)
    .map((container) => ({ ...describeOwner(container), ...describeStatistics(container) }));
});

/** Lists the containerizer's pending operations, which are the launches in progress. */
export const handlePendingLaunches = recoveredOnly((_context, { frameworks }) => {
  const runs = [...frameworks.values()].flatMap(({ executors, tasks }) => [...executors.values(), ...tasks.values()]);
  const launching = runs
    .filter(({ container }) => container.phase === 'launching')
    .map(({ container }) => container.id);
  return {
    pending: [...new Set(launching)].map((containerId) => ({
      component: 'containerizer',
      operation: 'launch',
      args: { containerId },
    })),
  };
});

/**
 * Lists the readable sandboxes of live and completed executors for /files/debug, under the three paths at which Mesos
 * attaches them. Frameworks search these paths for a container or executor id.
 */
export async function listSandboxes(context: AgentHandlerContext, exchange: Exchange): Promise<Map<string, string>> {
  const view = context.findView();
  const allows = context.fileAuthorizerFor(exchange);
  // Ordered oldest first, so that an executor's `latest` paths end up pointing to its newest run.
  const runs = [...(view === undefined ? [] : allFrameworks(view))].flatMap((framework) => [
    ...framework.completedTasks.filter(({ container }) => container.parentId === undefined),
    ...framework.completedExecutors,
    ...framework.executors.values(),
  ]);
  const sandboxes = new Map<string, string>();
  for (const [path, { executorId, frameworkId }] of new Map(runs.map((run) => [context.sandboxPath(run), run]))) {
    // The sandbox may have been garbage collected, or not be created yet.
    const hostPath = await realpath(path).catch(() => undefined);
    if (hostPath === undefined || allows?.(hostPath) === false) continue;
    sandboxes.set(path, hostPath);
    sandboxes.set(`${dirname(path)}/latest`, hostPath);
    sandboxes.set(`/frameworks/${frameworkId}/executors/${executorId}/runs/latest`, hostPath);
  }
  return sandboxes;
}

function describeOwner(container: DescribedContainer): JsonObject {
  return {
    framework_id: container.framework_id?.value,
    executor_id: container.executor_id?.value,
    executor_name: container.executor_name,
    source: container.source,
  };
}

function describeStatistics({ resource_statistics: statistics }: DescribedContainer): JsonObject {
  return statistics === undefined ? {} : { statistics: messageToRawJson(mesos.ResourceStatistics, statistics) };
}
