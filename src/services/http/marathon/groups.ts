/** Routes that read groups, the tree that app id prefixes form. Earlier versions come from `group-history.ts`. */

import type { BodyPart } from '../../../http/body-parts.js';
import { visibleGroups } from '../../auth/group-roles.js';
import { type SerializedGroup, serializeGroupTree } from '../../formats/marathon/write-group.js';
import type { App } from '../../records/apps.js';
import { isWithinGroup } from '../../spec/app-id.js';
import type { ApiRequest } from '../api-request.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { ErrorReply, jsonReply, type Reply } from '../reply.js';
import { type AppJsonCache, textBodyPart, writeAppVersion } from './app-json-cache.js';
import { isApp, listAppsAndPods, serializeAppsById, writeAppList } from './app-list.js';
import { type GroupEmbedOptions, readEmbed, readGroupEmbed } from './embed.js';
import {
  groupVersionsOf,
  lastArchivedAt,
  reconstructGroupAtVersion,
  visibleGroupSettingsWithin,
} from './group-history.js';
import { writePodInGroup } from './pod-json.js';

type Texts = readonly BodyPart[];

export function groupNotFoundReply(id: string): ErrorReply {
  return new ErrorReply(404, `Group '${id}' does not exist`);
}

export async function showGroup(request: ApiRequest, jsonCache: AppJsonCache, id: string): Promise<Reply> {
  const { query, services } = request;
  const { view } = services;
  const all = visibleAppsInGroup(request, id);
  const written = await serializeAppsById(view, jsonCache, { apps: all.filter(isApp), embed: readEmbed(query) });
  const group = serializeGroupTree(
    id,
    written,
    visibleGroups(view, request.permissions),
    latestGroupVersion(request, all, id),
    await writePods(request, all),
  );
  if (group === undefined) return groupNotFoundReply(id);
  return { status: 200, body: partsOf(group, readGroupEmbed(query)) };
}

/** Returns all apps below the group as a plain JSON array. */
export async function showGroupApps(request: ApiRequest, jsonCache: AppJsonCache, id: string): Promise<Reply> {
  const list = {
    apps: visibleAppsInGroup(request, id).filter(isApp),
    embed: readEmbed(request.query),
    before: '[',
    after: ']',
  };
  return { status: 200, body: await writeAppList(request.services.view, jsonCache, list) };
}

export function listGroupVersions(request: ApiRequest, id: string): Reply {
  return groupExists(request, id) ? jsonReply(groupVersionsOf(request, id)) : groupNotFoundReply(id);
}

export async function showGroupVersion(request: ApiRequest, id: string, version: string): Promise<Reply> {
  if (!groupExists(request, id)) return groupNotFoundReply(id);
  if (!groupVersionsOf(request, id).includes(version))
    return new ErrorReply(404, `Group '${id}' does not exist in version ${version}`);
  const past = reconstructGroupAtVersion(request, id, version);
  if (past.incomplete !== undefined)
    return new ErrorReply(404, `Version ${version} of group '${id}' is no longer stored in full`);
  const all = past.apps.filter(({ spec }) => request.permissions.maySee(spec));
  const apps = new Map(
    all
      .filter(isApp)
      .map((app) => [app.spec.id, [textBodyPart(JSON.stringify(writeAppVersion(request.services.view, app)))]]),
  );
  const visible = visibleGroups(request.services.view, request.permissions);
  const groups = new Map([...past.groups].filter(([groupId]) => request.permissions.seesAll || visible.has(groupId)));
  const group = serializeGroupTree(id, apps, groups, version, await writePods(request, all));
  return group === undefined
    ? groupNotFoundReply(id)
    : { status: 200, body: partsOf(group, readGroupEmbed(request.query)) };
}

/* ---------------------------------------------------------------- what is in a group */

/** Returns the apps and pods below the group that the caller may see. */
export function visibleAppsInGroup({ permissions, services }: ApiRequest, id: string): App[] {
  return listAppsAndPods(services.view).filter(
    ({ spec }) => spec.id !== id && isWithinGroup(spec.id, id) && permissions.maySee(spec),
  );
}

/** Whether the group exists for the caller, by having visible members or stored settings. */
export function groupExists(request: ApiRequest, id: string): boolean {
  if (id === '/' || visibleAppsInGroup(request, id).length > 0) return true;
  return [...visibleGroups(request.services.view, request.permissions).keys()].some((group) =>
    isWithinGroup(group, id),
  );
}

/**
 * Whether the group exists or once existed. Covers groups that disappeared with their last app, which Marathon would
 * have kept.
 */
export function hasEverExisted(request: ApiRequest, id: string): boolean {
  return groupExists(request, id) || lastArchivedAt(request, id) !== '';
}

export function latestGroupVersion(request: ApiRequest, apps: readonly App[], id: string): string {
  let newest = lastArchivedAt(request, id) || new Date(0).toISOString();
  for (const { version } of apps) if (version > newest) newest = version;
  for (const { version } of visibleGroupSettingsWithin(request, id)) if (version > newest) newest = version;
  return newest;
}

/* ---------------------------------------------------------------- JSON in parts */

async function writePods(
  { permissions, services }: ApiRequest,
  all: readonly App[],
): Promise<ReadonlyMap<string, object>> {
  const pods = new Map<string, object>();
  await forEachInTimeSlices(all, (pod) => {
    if (!isApp(pod)) pods.set(pod.spec.id, writePodInGroup(services.view, permissions, pod));
  });
  return pods;
}

function partsOf({ apps, groups, pods, ...about }: SerializedGroup<Texts>, embed: GroupEmbedOptions): BodyPart[] {
  const parts = [textBodyPart(JSON.stringify({ ...about, pods: embed.pods ? pods : [] }).slice(0, -1))];
  pushList(parts, 'apps', embed.apps ? apps : []);
  pushList(parts, 'groups', embed.groups ? groups.map((group) => partsOf(group, embed)) : []);
  parts.push(textBodyPart('}'));
  return parts;
}

function pushList(parts: BodyPart[], key: string, items: readonly Texts[]): void {
  parts.push(textBodyPart(`,"${key}":[`));
  for (const [at, item] of items.entries()) {
    if (at > 0) parts.push(textBodyPart(','));
    for (const part of item) parts.push(part);
  }
  parts.push(textBodyPart(']'));
}
