/**
 * Route table of the Marathon API. App ids contain slashes, so an id extends up to a known suffix such as `/tasks`. For
 * that reason, no id may end in one.
 */

import { absoluteId } from '../../spec/app-id.js';
import type { ApiRequest } from '../api-request.js';
import { matchRoute, type RouteTable } from '../match-route.js';
import { isErrorReply, jsonReply, type Reply } from '../reply.js';
import { normalizeVersionTimestamp } from '../times.js';
import { createApp, deleteApp, restartApp, updateApp, updateApps } from './app-changes.js';
import type { AppJsonCache } from './app-json-cache.js';
import { listApps, listGroupApps, listVersions, showApp, showVersion } from './apps.js';
import { cancelDeployment, listDeployments } from './deployments.js';
import { createGroup, deleteGroup, patchGroup, rollBackGroup, updateGroup } from './group-changes.js';
import { listGroupVersions, showGroup, showGroupApps, showGroupVersion } from './groups.js';
import { refuseAbdication, type SchedulerInfo, showInfo, showLeader } from './info.js';
import {
  createPod,
  deletePod,
  killInstance,
  killInstances,
  listPodStatuses,
  listPods,
  listPodVersions,
  showPod,
  showPodStatus,
  showPodVersion,
  updatePod,
} from './pods.js';
import { resetDelay, showQueue } from './queue.js';
import { killAppTasks, killTask, killTasks, listAppTasks, listTasks } from './tasks.js';

export interface MarathonRouteContext {
  readonly request: ApiRequest;
  readonly jsonCache: AppJsonCache;
  readonly about: SchedulerInfo;
  /** The absolute id from the path. `rest` is the second path parameter, such as a task id or version. */
  readonly id: string;
  readonly rest: string;
}

type RouteHandler = (context: MarathonRouteContext) => Reply | Promise<Reply>;

export const MARATHON_ROUTES: RouteTable<RouteHandler> = [
  [
    /^apps$/,
    {
      get: ({ request, jsonCache }) => listApps(request, jsonCache),
      post: ({ request, jsonCache }) => createApp(request, jsonCache),
      put: ({ request }) => updateApps(request),
      patch: ({ request }) => updateApps(request),
    },
  ],
  [/^apps\/(?:(.*)\/)?\*$/, { get: ({ id, request, jsonCache }) => listGroupApps(request, jsonCache, id) }],
  [/^apps\/(.+)\/restart$/, { post: ({ id, request }) => restartApp(request, id) }],
  [
    /^apps\/(.+)\/tasks$/,
    { get: ({ id, request }) => listAppTasks(request, id), delete: ({ id, request }) => killAppTasks(request, id) },
  ],
  [/^apps\/(.+)\/tasks\/([^/]+)$/, { delete: ({ id, request, rest }) => killTask(request, id, rest) }],
  [/^apps\/(.+)\/versions$/, { get: ({ id, request }) => listVersions(request, id) }],
  [/^apps\/(.+)\/versions\/([^/]+)$/, { get: atVersion(showVersion) }],
  [
    /^apps\/(.+)$/,
    {
      get: ({ id, request, jsonCache }) => showApp(request, jsonCache, id),
      put: ({ id, request }) => updateApp(request, id),
      patch: ({ id, request }) => updateApp(request, id),
      delete: ({ id, request }) => deleteApp(request, id),
    },
  ],
  [/^groups(?:\/(.+))?\/versions$/, { get: ({ id, request }) => listGroupVersions(request, id) }],
  [
    /^groups(?:\/(.+))?\/versions\/([^/]+)$/,
    {
      get: atVersion(showGroupVersion),
      put: ({ id, request, rest }) => rollBackGroup(request, id, rest),
    },
  ],
  [/^groups(?:\/(.+))?\/apps$/, { get: ({ id, request, jsonCache }) => showGroupApps(request, jsonCache, id) }],
  [
    /^groups(?:\/(.+))?$/,
    {
      get: ({ id, request, jsonCache }) => showGroup(request, jsonCache, id),
      post: ({ id, request }) => createGroup(request, id),
      put: ({ id, request }) => updateGroup(request, id),
      patch: ({ id, request }) => patchGroup(request, id),
      delete: ({ id, request }) => deleteGroup(request, id),
    },
  ],
  [/^pods$/, { get: ({ request }) => listPods(request), post: ({ request }) => createPod(request) }],
  [/^pods\/+::status$/, { get: ({ request }) => listPodStatuses(request) }],
  [/^pods\/(.+)::status$/, { get: ({ id, request }) => showPodStatus(request, id) }],
  [/^pods\/(.+)::versions$/, { get: ({ id, request }) => listPodVersions(request, id) }],
  [/^pods\/(.+)::versions\/([^/]+)$/, { get: atVersion(showPodVersion) }],
  [/^pods\/(.+)::instances$/, { delete: ({ id, request }) => killInstances(request, id) }],
  [/^pods\/(.+)::instances\/([^/]+)$/, { delete: ({ id, request, rest }) => killInstance(request, id, rest) }],
  [
    /^pods\/(.+)$/,
    {
      get: ({ id, request }) => showPod(request, id),
      put: ({ id, request }) => updatePod(request, id),
      delete: ({ id, request }) => deletePod(request, id),
    },
  ],
  [/^tasks$/, { get: ({ request }) => listTasks(request) }],
  [/^tasks\/delete$/, { post: ({ request }) => killTasks(request) }],
  [/^deployments$/, { get: ({ request }) => listDeployments(request) }],
  [/^deployments\/()([^/]+)$/, { delete: ({ request, rest }) => cancelDeployment(request, rest) }],
  [/^queue$/, { get: ({ request }) => showQueue(request) }],
  [/^queue\/(.+)\/delay$/, { delete: ({ id, request }) => resetDelay(request, id) }],
  [/^info$/, { get: ({ about, request }) => showInfo(request, about) }],
  [/^plugins$/, { get: () => jsonReply({ plugins: [] }) }],
  [/^leader$/, { get: ({ about }) => showLeader(about), delete: refuseAbdication }],
];

/** Wraps a route whose path ends in a version. */
function atVersion(show: (request: ApiRequest, id: string, version: string) => ReturnType<RouteHandler>): RouteHandler {
  return ({ id, request, rest }) => {
    const version = normalizeVersionTimestamp(rest);
    return isErrorReply(version) ? version : show(request, id, version);
  };
}

/** Dispatches a Marathon request. `path` is relative to `/v2`, percent-decoded, without leading or trailing slashes. */
export function handleMarathonRequest(
  context: Omit<MarathonRouteContext, 'id' | 'rest'>,
  path: string,
): Reply | Promise<Reply> {
  const found = matchRoute(MARATHON_ROUTES, { base: '/v2', method: context.request.method, path });
  return isErrorReply(found) ? found : found.handler({ ...context, id: absoluteId(found.first), rest: found.second });
}
