/** Serializes app lists incrementally, because there may be ten thousand apps with none cached. */

import { systemClock } from '../../../base/system/clock.js';
import type { BodyPart } from '../../../http/body-parts.js';
import type { ServicesView } from '../../core/model/view.js';
import { deploymentsOf } from '../../core/read/app-facts.js';
import type { App } from '../../records/apps.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { type AppJsonCache, textBodyPart } from './app-json-cache.js';
import type { AppEmbedOptions } from './embed.js';
import { mustStreamTasks } from './streamed-tasks.js';

interface Wanted {
  readonly apps: readonly App[];
  readonly embed: AppEmbedOptions;
}

export function listAppsAndPods({ apps }: ServicesView): App[] {
  return [...apps.values()].filter(({ isDeleting }) => !isDeleting);
}

export function appsOf(view: ServicesView): App[] {
  return listAppsAndPods(view).filter(isApp);
}

export function isApp({ spec }: App): boolean {
  return spec.pod === undefined;
}

/** Serializes apps as a comma-separated list between the strings `before` and `after`. */
export async function writeAppList(
  view: ServicesView,
  jsonCache: AppJsonCache,
  { after, before, ...wanted }: Wanted & { readonly before: string; readonly after: string },
): Promise<readonly BodyPart[]> {
  const parts = [textBodyPart(before)];
  for (const app of (await serializeAppsById(view, jsonCache, wanted)).values()) {
    if (parts.length > 1) parts.push(textBodyPart(','));
    for (const part of app) parts.push(part);
  }
  parts.push(textBodyPart(after));
  return parts;
}

/** Returns each app's JSON by id, in input order. */
export async function serializeAppsById(
  view: ServicesView,
  jsonCache: AppJsonCache,
  { apps, embed }: Wanted,
): Promise<ReadonlyMap<string, readonly BodyPart[]>> {
  const written = new Map<string, readonly BodyPart[]>();
  const { unixMs } = systemClock.now();
  const isStreamed = embed.tasks && mustStreamTasks(view);
  await forEachInTimeSlices(apps, (app) => {
    const { id } = app.spec;
    written.set(id, jsonCache.textOf(app, embed, deploymentsOf(view, id), unixMs, isStreamed));
  });
  return written;
}
