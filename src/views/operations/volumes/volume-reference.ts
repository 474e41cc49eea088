/** Resolves `APP[/INSTANCE][:PATH]`, `PROJECT[:VOLUME[/COPY]]` and persistence ids to volumes. Pure. */

import { isNotFound, MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { describeLastWrite } from '../../../services/api/messages/copy-messages.js';
import type { DeletedName } from '../../../services/records/deletions.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import { absoluteId } from '../../../services/spec/app-id.js';
import { parseMemberIndex } from '../../../services/spec/members.js';
import { isImpliedVolume } from '../../../services/spec/project-spec.js';
import { findAppAndInstance, instanceUuid } from '../../fields/services/app-name.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';

const MAX_SHOWN = 5;
const CURRENT_STATES: readonly VolumeRow['state'][] = ['in-use', 'waiting', 'spare', 'creating'];

export function splitVolumeReference(reference: string): {
  readonly target: string;
  readonly path: string | undefined;
} {
  const at = reference.indexOf(':');
  return at < 0
    ? { target: reference, path: undefined }
    : { target: reference.slice(0, at), path: reference.slice(at + 1) };
}

/** Parses `PROJECT:VOLUME[/COPY]`, or returns undefined. `appId` matches the `appId` of the shared volume's rows. */
export function parseSharedReference(reference: string) {
  const [, name, instance] = /^\/?([^/:]+:[^/:]+)(?:\/([^/]+))?$/.exec(reference) ?? [];
  return name === undefined ? undefined : { appId: `/${name}`, instance };
}

/** Returns all volumes that a reference matches. Throws AMBIGUOUS if it matches several apps. */
export function matchVolumes(rows: readonly VolumeRow[], reference: string): readonly VolumeRow[] {
  const byId = rows.filter(({ id }) => id === reference);
  if (byId.length > 0) return byId;
  const shared = parseSharedReference(reference);
  const copies = rows.filter((row) => row.appId === shared?.appId && shared && isOfInstance(row, shared.instance));
  if (copies.length > 0) return copies;
  const ofProject = rows.filter((row) => sharedVolumeIn(row)?.startsWith(`${reference}:`));
  if (ofProject.length > 0) return [...ofProject, ...rows.filter(({ appId }) => appId?.startsWith(`/${reference}/`))];
  const { path, target } = splitVolumeReference(reference);
  const mounted = rows.flatMap((row) => row.mounts?.map((mount) => ({ ...row, mount })) ?? []);
  const isExact = [...rows, ...mounted].some((row) => appOf(row) === absoluteId(target));
  const match = (some: readonly VolumeRow[]) => matchByApp(some, isExact ? absoluteId(target) : target, path);
  // An app's own volumes take precedence over the shared volumes that it mounts.
  const own = match(rows);
  return own.length > 0 ? own : [...new Map(match(mounted).map((row) => [`${row.agentId} ${row.id}`, row])).values()];
}

/** Whether the reference gives the volume's own id or the full name of its owner, which nothing outranks. */
export function isNamedInFull({ appId, id }: VolumeRow, reference: string): boolean {
  const owners = [absoluteId(splitVolumeReference(reference).target), parseSharedReference(reference)?.appId];
  return appId !== undefined && (id === reference || owners.includes(appId));
}

/** Whether the reference would select none of its `matches` if the deleted app or volume still existed. */
export function outranksVolumes(
  { kind, name }: DeletedName,
  matches: readonly VolumeRow[],
  reference: string,
): boolean {
  // An app that has been created again selects the shared volumes that it mounts, unless its own were deleted.
  const isRelevant = kind === 'volume' || (kind === 'app' && !matches.some((row) => appOf(row) === name));
  if (!isRelevant) return false;
  const blank = { agentId: '', host: '', id: '', name: '', path: '', reference: '', role: '' };
  const deleted: VolumeRow = { ...blank, appId: name, state: 'deleting', severity: 'normal' };
  // The volumes of apps take precedence over those of other frameworks.
  if (matches.every(({ appId }) => appId === undefined))
    return kind === 'volume' && matchVolumes([deleted], reference).length > 0;
  const rows = matches.map((row) => ({ ...row, mount: undefined }));
  try {
    return matchVolumes([...rows, deleted], reference).every(({ id }) => id === deleted.id);
  } catch (error) {
    if (error instanceof MesoError && error.code === 'AMBIGUOUS') return false;
    throw error;
  }
}

function appOf({ appId, mount }: VolumeRow): string | undefined {
  return mount?.appId ?? appId;
}

function matchByApp(rows: readonly VolumeRow[], target: string, path: string | undefined): readonly VolumeRow[] {
  const apps = [...new Set(rows.flatMap((row) => appOf(row) ?? []))].map((id) => ({ id }));
  try {
    const { app, instance } = findAppAndInstance(apps, target);
    return rows.filter(
      (row) => appOf(row) === app.id && isOfInstance(row, instance) && hasPath({ ...row, ...row.mount }, path),
    );
  } catch (error) {
    if (isNotFound(error)) return [];
    throw error;
  }
}

/** Whether `instance` begins the id of the volume's instance. For an app with members, a small number is an index. */
export function isOfInstance(row: VolumeRow, instance: string | undefined): boolean {
  const { instanceId = '', isNamedByIndex, memberIndex } = row;
  const index = isNamedByIndex === undefined ? undefined : parseMemberIndex(instance);
  if (index !== undefined) return isNamedByIndex === true && memberIndex === index;
  return instance === undefined || instanceUuid(instanceId).startsWith(instance);
}

export function hasPath({ name, path }: Pick<VolumeRow, 'name' | 'path'>, wanted: string | undefined): boolean {
  return wanted === undefined || wanted === name || wanted === path;
}

/** Whether the volume's app uses it, or will when it is scaled up. */
export function isCurrent({ state }: VolumeRow): boolean {
  return CURRENT_STATES.includes(state);
}

/** Returns the only match. An app's current volumes take precedence over its orphaned or lost ones. Throws like `requireOne`. */
export function chooseVolume(matches: readonly VolumeRow[], reference: string): VolumeRow {
  const preferred = preferNamed(matches);
  const current = preferred.filter((row) => row.appId === undefined || isCurrent(row));
  return requireOne(current.length > 0 ? current : preferred, reference);
}

/** Omits the volumes of a Compose service's local directories, if it also mounts a named volume. */
export function preferNamed(matches: readonly VolumeRow[]): readonly VolumeRow[] {
  const named = matches.filter(({ mount, name }) => mount === undefined || !isImpliedVolume(name));
  return named.length > 0 ? named : matches;
}

/** Throws NOT_FOUND or AMBIGUOUS unless there is exactly one match. */
export function requireOne(matches: readonly VolumeRow[], reference: string): VolumeRow {
  const [first, second] = matches;
  if (first === undefined)
    throw new MesoError('NOT_FOUND', `no persistent volume matches "${reference}"`, {
      suggestions: ['mesoctl volume list'],
    });
  if (second === undefined) return first;
  const shown = matches
    .slice(0, MAX_SHOWN)
    .map((row) => `${row.reference} (${row.state} on ${row.host}, ${describeLastWrite(row.writtenAt)})`);
  const more = matches.length > MAX_SHOWN ? ', ...' : '';
  throw new MesoError('AMBIGUOUS', `"${reference}" matches ${matches.length} volumes: ${shown.join(', ')}${more}`, {
    details: { volumes: matches.map((row) => row.reference) },
    suggestions: [first.reference === second.reference ? sh`--agent ${first.agentId}` : 'one of these names'],
  });
}
