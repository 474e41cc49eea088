/** Read-only routes under `/v2/apps`. */

import { isRejection } from '../../../base/rejection.js';
import type { App } from '../../records/apps.js';
import { isWithinGroup } from '../../spec/app-id.js';
import type { ApiRequest } from '../api-request.js';
import { appNotFoundReply, ErrorReply, jsonReply, type Reply } from '../reply.js';
import { type AppJsonCache, writeAppVersion } from './app-json-cache.js';
import { appsOf, isApp, writeAppList } from './app-list.js';
import { readEmbed, SINGLE_APP_EMBED } from './embed.js';
import { groupNotFoundReply, hasEverExisted } from './groups.js';
import { type LabelSelector, parseLabelSelector } from './selector.js';

export async function listApps({ query, permissions, services }: ApiRequest, jsonCache: AppJsonCache): Promise<Reply> {
  const label = query.get('label');
  const selector: LabelSelector | ReturnType<typeof parseLabelSelector> = label
    ? parseLabelSelector(label)
    : () => true;
  if (isRejection(selector)) return new ErrorReply(422, selector.message);
  const hasCommand = containing(query.get('cmd'));
  const hasId = containing(query.get('id'));
  const apps = appsOf(services.view).filter(
    ({ spec }) => permissions.maySee(spec) && hasCommand(spec.cmd) && hasId(spec.id) && selector(spec.labels),
  );
  jsonCache.prune();
  const around = { before: '{"apps":[', after: ']}' };
  return {
    status: 200,
    body: await writeAppList(services.view, jsonCache, { apps, embed: readEmbed(query), ...around }),
  };
}

/** Lists all apps below a group, for paths that end in `*`. */
export async function listGroupApps(request: ApiRequest, jsonCache: AppJsonCache, group: string): Promise<Reply> {
  const { query, permissions, services } = request;
  if (!hasEverExisted(request, group)) return groupNotFoundReply(group);
  const apps = appsOf(services.view).filter(({ spec }) => isWithinGroup(spec.id, group) && permissions.maySee(spec));
  const embed = readEmbed(query, SINGLE_APP_EMBED);
  return {
    status: 200,
    body: await writeAppList(services.view, jsonCache, { apps, embed, before: '{"*":[', after: ']}' }),
  };
}

export async function showApp(request: ApiRequest, jsonCache: AppJsonCache, id: string): Promise<Reply> {
  const app = findApp(request, id);
  if (app === undefined) return appNotFoundReply(id);
  const embed = readEmbed(request.query, SINGLE_APP_EMBED);
  const around = { before: '{"app":', after: '}' };
  return { status: 200, body: await writeAppList(request.services.view, jsonCache, { apps: [app], embed, ...around }) };
}

export function listVersions(request: ApiRequest, id: string): Reply {
  if (findApp(request, id) === undefined) return appNotFoundReply(id);
  return jsonReply({ versions: request.services.view.versionsOf(id).map(({ version }) => version) });
}

export function showVersion(request: ApiRequest, id: string, version: string): Reply {
  if (findApp(request, id) === undefined) return appNotFoundReply(id);
  const found = request.services.view.versionsOf(id).find((app) => app.version === version);
  return found === undefined || !request.permissions.maySee(found.spec)
    ? appNotFoundReply(id, version)
    : jsonReply(writeAppVersion(request.services.view, found));
}

/** Returns the app or pod, or undefined if it is missing, being deleted, or hidden from the caller. */
export function findAppOrPod({ permissions, services }: ApiRequest, id: string): App | undefined {
  const app = services.view.apps.get(id);
  return app === undefined || app.isDeleting || !permissions.maySee(app.spec) ? undefined : app;
}

export function findApp(request: ApiRequest, id: string): App | undefined {
  const app = findAppOrPod(request, id);
  return app !== undefined && (isApp(app) || request.treatsPodsAsApps) ? app : undefined;
}

function containing(part: string | null): (text: string | undefined) => boolean {
  const wanted = part?.toLowerCase();
  return (text) => !wanted || text?.toLowerCase().includes(wanted) === true;
}
