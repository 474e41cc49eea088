/**
 * Archive of deleted apps and previous group settings, which a group rollback needs in addition to app histories.
 * Invariant: the archive is size-limited, and every eviction leaves a gap marker, so that a rollback fails instead of
 * restoring partial state.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { parentGroupId } from '../../spec/app-id.js';
import { listFiles, mapFiles, withoutContent } from '../../spec/secrets/file-map.js';
import type { ArchiveEntry, Group } from '../model/records.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';
import { ancestorGroupIds } from '../validation/dependencies.js';
import { MAX_PREVIOUS_VERSIONS } from './history.js';

const MAX_ENTRIES = 1_000;
const DEFAULT_MAX_BYTES = 2 * 1024 * 1024;
const MAX_VERSIONS = 10;
const START_KEY = '/@start';

const sizes = new WeakMap<ArchiveEntry, number>();

export function isArchiveGap({ group, versions }: ArchiveEntry): boolean {
  return group === undefined && versions.length === 0;
}

/** Archives a deleted app. `until` is the version of the delete request. */
export function archiveApp(context: ServicesContext, { app: last, homes, older }: AppEntry, until: string): void {
  // Earlier releases did not store the creation time. If the history is not full, its oldest version gives that time.
  const createdAt = last.createdAt ?? (older.length < MAX_PREVIOUS_VERSIONS ? (older.at(-1) ?? last).version : '');
  const versions = [{ ...last, createdAt }, ...older.slice(0, MAX_VERSIONS - 1)];
  put(context, `${last.spec.id}@app-${until}`, { id: last.spec.id, until, versions, ...(homes && { homes }) });
}

/** Archives a group's settings. `until` is the version of the request that replaces or deletes them. */
export function archiveGroup(context: ServicesContext, group: Group, until: string): void {
  put(context, `${group.id}@group-${until}`, { id: group.id, until, versions: [], group });
}

export function loadArchiveEntry(context: ServicesContext, key: string, entry: ArchiveEntry): void {
  if (key === START_KEY) context.state.archiveStart = entry.until;
  else context.state.archive.set(key, entry);
  context.observeVersion(entry.until);
}

/**
 * Stores the version at which the archive begins, if the loaded records come from an earlier release that had no
 * archive.
 */
export function markArchiveStart(context: ServicesContext): void {
  const { state, newestLegacyVersion, outbox } = context;
  const isNeeded =
    state.archiveStart === undefined
      ? newestLegacyVersion !== '' || [...state.groups.values()].some(({ createdAt }) => createdAt === undefined)
      : newestLegacyVersion >= state.archiveStart;
  if (!isNeeded) return;
  const until = context.newVersion();
  state.archiveStart = until;
  outbox.put({ kind: 'versions', appId: START_KEY, versions: [], archived: { id: '/', until } });
}

/** Evicts the oldest entries that exceed the limits. Call it once per request. */
export function trimArchive(context: ServicesContext): void {
  const { state, options, outbox } = context;
  const entries = [...state.archive].filter(([, entry]) => !isArchiveGap(entry));
  let bytesLeft = options.archiveBytes?.() ?? DEFAULT_MAX_BYTES;
  const retained = new Set<ArchiveEntry>();
  for (const [, entry] of entries.sort(([a, x], [b, y]) => (`${x.until}${a}` < `${y.until}${b}` ? 1 : -1))) {
    if (retained.size === MAX_ENTRIES || sizeOf(entry) > bytesLeft) continue;
    bytesLeft -= sizeOf(entry);
    retained.add(entry);
  }
  if (retained.size === entries.length) return;

  // Assign each gap to the nearest group that still has history, so gaps cannot outnumber groups.
  const groupIds = new Set(['/', ...[...state.apps.keys()].flatMap(ancestorGroupIds)]);
  for (const { id } of [...state.groups.values(), ...retained])
    for (const it of [id, ...ancestorGroupIds(id)]) groupIds.add(it);
  const gaps = new Map<string, string>();
  for (const [key, entry] of [...state.archive]) {
    if (retained.has(entry)) continue;
    let id = entry.id;
    while (!groupIds.has(id)) id = parentGroupId(id);
    if (entry.until > (gaps.get(id) ?? '')) gaps.set(id, entry.until);
    if (key === gapKeyOf(id)) continue;
    state.archive.delete(key);
    outbox.remove({ kind: 'versions', id: key });
  }
  for (const [id, until] of gaps)
    if (state.archive.get(gapKeyOf(id))?.until !== until) put(context, gapKeyOf(id), { id, until, versions: [] });
}

function gapKeyOf(groupId: string): string {
  return `${groupId}@gap`;
}

/** Stores an archive entry as the history of an impossible app id, so that earlier releases ignore it. */
function put({ state, outbox }: ServicesContext, key: string, entry: ArchiveEntry): void {
  const { versions, ...archived } = entry;
  state.archive.set(key, entry);
  outbox.put({ kind: 'versions', appId: key, versions, archived });
}

function sizeOf(entry: ArchiveEntry): number {
  return getOrInsert(sizes, entry, () => measure(entry));
}

/** Counts a file content once, as the store does, even if several versions have it. */
function measure(entry: ArchiveEntry): number {
  const versions = entry.versions.map((app) => ({ ...app, spec: mapFiles(app.spec, withoutContent) }));
  const contents = new Set(
    entry.versions.flatMap(({ spec }) => listFiles(spec).flatMap(({ content }) => content ?? [])),
  );
  return [...contents].reduce((sum, { length }) => sum + length, JSON.stringify({ ...entry, versions }).length);
}
