/** Resolves app names: the full ID, the ID without its leading slash, or a unique path suffix. */

import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { findNearest } from '../../../base/text/nearest.js';
import { sh } from '../../../base/text/shell-word.js';
import type { AppReport } from '../../../services/api/reports.js';
import { absoluteId } from '../../../services/spec/app-id.js';
import { memberNameOf, parseMemberIndex } from '../../../services/spec/members.js';

const MAX_SHOWN = 5;

/** Extracts the UUID from an instance ID: "7f3a..." from "shop_web.instance-7f3a...". */
export function instanceUuid(instanceId: string): string {
  return instanceId.slice(instanceId.lastIndexOf('instance-') + 'instance-'.length);
}

/** Finds an app by ID or unique path suffix. Throws NOT_FOUND or AMBIGUOUS. */
export function findApp<App extends { readonly id: string }>(apps: readonly App[], name: string): App {
  const id = absoluteId(name);
  const exact = apps.find((app) => app.id === id);
  if (exact !== undefined) return exact;
  const [first, ...others] = name.startsWith('/') ? [] : apps.filter((app) => app.id.endsWith(id));
  if (first === undefined) {
    const names = apps.map((app) => workloadName(app.id));
    const ends = names.map((one) => one.slice(one.lastIndexOf('/') + 1));
    const intended = findNearest(name, names) ?? names[ends.indexOf(findNearest(name, ends) ?? '')];
    const guess = intended === undefined ? '' : `. Did you mean "${intended}"?`;
    const members = appsBelow(apps, name).map((app) => workloadName(app.id));
    const hint = members.length === 0 ? guess : `. It is a group, with the apps ${listNames(members)}`;
    throw new MesoError('NOT_FOUND', `app "${name}" not found${hint}`, { suggestions: ['mesoctl app list'] });
  }
  if (others.length === 0) return first;
  const found = [first, ...others].map((app) => workloadName(app.id));
  throw new MesoError('AMBIGUOUS', `${found.length} apps end in "${name}": ${listNames(found)}`, {
    details: { apps: found },
    suggestions: ['the full app ID'],
  });
}

function listNames(names: readonly string[]): string {
  const more = names.length > MAX_SHOWN ? ` and ${names.length - MAX_SHOWN} more` : '';
  return `${names.slice(0, MAX_SHOWN).join(', ')}${more}`;
}

/** Like `findApp`, but `GROUP/*` selects all apps below that group. GROUP must be a full ID. */
export function findApps<App extends { readonly id: string }>(apps: readonly App[], name: string): readonly App[] {
  const members = /[^/]\/\*$/.test(name) ? appsBelow(apps, name.slice(0, -2)) : [];
  return members.length > 0 ? members : [findApp(apps, name)];
}

function appsBelow<App extends { readonly id: string }>(apps: readonly App[], group: string): readonly App[] {
  return apps.filter(({ id }) => id.startsWith(`${absoluteId(group)}/`));
}

/**
 * Resolves APP or APP/INSTANCE. The last segment is an instance only if the whole text matches no app. Throws like
 * `findApp`.
 */
export function findAppAndInstance<App extends { readonly id: string }>(
  apps: readonly App[],
  target: string,
): { readonly app: App; readonly instance: string | undefined } {
  const at = target.lastIndexOf('/');
  try {
    return { app: findApp(apps, target), instance: undefined };
  } catch (error) {
    if (at <= 0 || !(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
    const parent = target.slice(0, at);
    // Read the target as APP/INSTANCE only if the APP part exists. Otherwise, report the app as not found.
    if (!apps.some(({ id }) => id.endsWith(absoluteId(parent)))) throw error;
    return { app: findApp(apps, parent), instance: target.slice(at + 1) };
  }
}

/** A placement whose `host` may have been replaced with a display name by `control/display-services.ts`. */
export interface DisplayedHost {
  readonly host: string;
  readonly advertisedHost?: string;
}

/** Returns the host for connections and constraints, for which a display name does not work. */
export function advertisedHostOf({ advertisedHost, host }: DisplayedHost): string {
  return advertisedHost ?? host;
}

/** Replaces a member's index, the INSTANCE of APP/INSTANCE, by the UUID of its instance. Throws NOT_FOUND. */
export function resolveMemberIndex({ id, instances = [], spec }: AppReport, instance: string | undefined) {
  const index = spec.hasMembers && parseMemberIndex(instance);
  if (index === undefined) return instance;
  const found = instances.find(({ member }) => member === memberNameOf(spec, index));
  if (found !== undefined) return instanceUuid(found.id);
  const name = workloadName(id);
  throw new MesoError('NOT_FOUND', `${name} has no member ${index}`, { suggestions: [sh`mesoctl app show ${name}`] });
}
