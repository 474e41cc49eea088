/** Routes that change a tree of groups and apps atomically, in one deployment. */

import { findGroupRoles, HIDDEN_MEMBERS_MESSAGE, hasHiddenMembers } from '../../auth/group-roles.js';
import { createIsPodPredicate, deploymentStepToJson } from '../../core/events/pod-actions.js';
import type { Group } from '../../core/model/records.js';
import { desiredInstancesOf, type ServicesView } from '../../core/model/view.js';
import type { AppChange, ServicesChange } from '../../core/protocol/protocol.js';
import { isReservationRetained } from '../../core/state/reservation-states.js';
import { type GroupSettings, type GroupUpdate, readGroup } from '../../formats/marathon/read-group.js';
import { absoluteId, isWithinGroup, segmentsOf } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { isSpecErrors } from '../../spec/spec-errors.js';
import type { ApiRequest, JsonFields } from '../api-request.js';
import { change, replyToChangeResult } from '../change.js';
import { ErrorReply, invalidFieldReply, isErrorReply, jsonReply, type Reply } from '../reply.js';
import { normalizeVersionTimestamp } from '../times.js';
import { listAppsAndPods } from './app-list.js';
import { groupVersionsOf, reconstructGroupAtVersion, visibleGroupSettingsWithin } from './group-history.js';
import { groupExists, groupNotFoundReply, latestGroupVersion, visibleAppsInGroup } from './groups.js';

type Tree = Extract<GroupUpdate, { readonly kind: 'tree' }> & {
  /** The pinned image digests of the apps that a rollback restores, by app id. */
  readonly pins?: ReadonlyMap<string, AppChange['imageDigests']>;
  /** The groups as they were at the version that a rollback restores. They keep their roles. */
  readonly restored?: ReadonlyMap<string, Group>;
};
type AppsChange = Extract<ServicesChange, { readonly type: 'apps' }>;

export async function createGroup(request: ApiRequest, base: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const id = idIn(fields, base);
  const reply = await change(request, (view) => {
    if (groupExists(request, id))
      return new ErrorReply(409, `Group ${id} is already created. Use PUT to change this group.`);
    if (view.apps.has(id)) return new ErrorReply(409, `An app with the path ${id} already exists.`);
    const tree = treeOf(request, view, fields, base);
    if (isErrorReply(tree)) return tree;
    // Store a record, so that the group exists even if it is empty.
    const note = tree.groups.get(id) ?? { id, dependencies: [], enforceRole: false };
    return changeOf(request, view, { ...tree, groups: new Map([...tree.groups, [id, note]]) });
  });
  return reply.status === 200
    ? { ...reply, status: 201, headers: { ...reply.headers, Location: request.urlOf(id) } }
    : reply;
}

export async function updateGroup(request: ApiRequest, base: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  return updateTree(request, fields, base);
}

/** Handles `PUT /v2/groups/ID/versions/VERSION`, which python3-marathon uses for rollbacks. */
export function rollBackGroup(request: ApiRequest, id: string, version: string): Promise<Reply> {
  return updateTree(request, { version }, id);
}

function updateTree(request: ApiRequest, fields: JsonFields, base: string): Promise<Reply> {
  // Marathon plans a dry run without looking at running deployments.
  const mode = request.flag('dryRun') ? { isDryRun: true, ignoresLocks: true } : {};
  const plan = (view: ServicesView): AppsChange | ErrorReply => {
    const tree = treeOf(request, view, fields, base);
    return isErrorReply(tree) ? tree : { ...changeOf(request, view, tree), ...mode };
  };
  return change(request, plan, (answer) => {
    if (answer.type !== 'planned') return replyToChangeResult(answer);
    const isPod = createIsPodPredicate(request.services.view, { original: {} });
    return jsonReply({ steps: answer.steps.map((step) => deploymentStepToJson(step, isPod)) });
  });
}

/** Sets a group's `enforceRole`, the only field that PATCH can change. */
export async function patchGroup(request: ApiRequest, id: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const { enforceRole } = fields;
  if (typeof enforceRole !== 'boolean')
    return invalidFieldReply('Invalid JSON', '/enforceRole', 'error.expected.jsboolean');
  if (segmentsOf(id).length !== 1)
    return invalidFieldReply('Object is not valid', '/id', 'enforceRole can only be set on top-level groups');
  const reply = await change(request, (view) => {
    if (!groupExists(request, id)) return groupNotFoundReply(id);
    const note = { id, dependencies: view.groups.get(id)?.dependencies ?? [], enforceRole };
    return changeOf(request, view, { kind: 'tree', apps: new Map(), groups: new Map([[id, note]]) });
  });
  return reply.status === 200 ? { status: 200 } : reply;
}

export function deleteGroup(request: ApiRequest, id: string): Promise<Reply> {
  return change(request, (view) => {
    if (!groupExists(request, id)) return groupNotFoundReply(id);
    const apps = listAppsAndPods(view).filter(({ spec }) => spec.id !== id && isWithinGroup(spec.id, id));
    const groups = [...view.groups.keys()].filter((group) => isWithinGroup(group, id));
    return changeOf(request, view, {
      kind: 'tree',
      apps: new Map(apps.map(({ spec }) => [spec.id, null])),
      groups: new Map(groups.map((group) => [group, null])),
    });
  });
}

function idIn({ id }: JsonFields, base: string): string {
  return typeof id === 'string' ? absoluteId(id, base) : base;
}

function treeOf(request: ApiRequest, view: ServicesView, fields: JsonFields, base: string): Tree | ErrorReply {
  // Reject early, because scaling errors would reveal the ids and instance counts of hidden apps.
  if ('scaleBy' in fields && hasHiddenMembers(view, request.permissions, idIn(fields, base)))
    return new ErrorReply(403, HIDDEN_MEMBERS_MESSAGE);
  const apps = new Map(listAppsAndPods(view).map(({ spec }) => [spec.id, spec]));
  const id = idIn(fields, base);
  for (const { spec } of 'scaleBy' in fields ? visibleAppsInGroup(request, id) : []) {
    const tooLarge = request.chargeInherited(spec);
    if (tooLarge !== undefined) return tooLarge;
  }
  const version = 'version' in fields ? latestGroupVersion(request, visibleAppsInGroup(request, id), id) : undefined;
  const update = readGroup(fields, base, {
    apps,
    groups: view.groups,
    defaults: request.permissions.defaults,
    reportedInstancesOf: (current) => desiredInstancesOf(view, current),
    version,
    onWarnings: request.warn,
  });
  if (isSpecErrors(update)) return new ErrorReply(422, update.message, { details: update.details });
  if (update.kind === 'tree') return 'scaleBy' in fields ? update : withEmptyGroup(view, update, id);
  const target = normalizeVersionTimestamp(update.version);
  return isErrorReply(target) ? target : treeAt(request, id, target);
}

/** Adds a record for a new group without members or settings, which would not exist otherwise. */
function withEmptyGroup(view: ServicesView, tree: Tree, id: string): Tree {
  if (id === '/' || tree.apps.size > 0 || tree.groups.size > 0 || findGroupRoles(view).has(id)) return tree;
  return { ...tree, groups: new Map([[id, { id, dependencies: [], enforceRole: false }]]) };
}

/**
 * Returns the changes that roll a group back to `version`: they delete what was created since, and restore what was
 * changed or deleted.
 */
function treeAt(request: ApiRequest, id: string, version: string): Tree | ErrorReply {
  const { view } = request.services;
  if (!groupVersionsOf(request, id).includes(version))
    return new ErrorReply(422, `Group ${id} has no version ${version}`);
  const past = reconstructGroupAtVersion(request, id, version);
  if (past.incomplete !== undefined)
    return new ErrorReply(
      409,
      `Cannot roll back ${id}: the state of ${past.incomplete} at that version is no longer stored. Choose a later version, or roll back each app separately`,
    );
  if (version < (view.archiveStart ?? '') && !request.flag('allowIncomplete'))
    return new ErrorReply(
      409,
      `Cannot roll back ${id}: that version is from an earlier version of mesoctl, which did not keep deleted apps or earlier group settings. Add ?allowIncomplete=true to restore only what is still stored, or roll back each app separately`,
    );
  const apps = new Map<string, AppSpec | null>(visibleAppsInGroup(request, id).map(({ spec }) => [spec.id, null]));
  for (const { spec } of past.apps) apps.set(spec.id, spec);
  for (const [appId, spec] of apps)
    if (spec === null && view.reservationsOf(appId).some(isReservationRetained))
      return new ErrorReply(
        409,
        `Cannot roll back ${id}: that would delete ${appId} with the data in its persistent volumes. Delete that app first, or roll back each app separately`,
      );
  const groups = new Map<string, GroupSettings | null>();
  for (const group of visibleGroupSettingsWithin(request, id))
    if (!past.groups.has(group.id)) groups.set(group.id, null);
  for (const [groupId, group] of past.groups) {
    const current = view.groups.get(groupId);
    if (current === undefined || !isDeepEqual(withoutVersion(current), withoutVersion(group)))
      groups.set(groupId, group);
  }
  const pins = new Map(past.apps.map(({ imageDigests = {}, spec }) => [spec.id, imageDigests]));
  return { kind: 'tree', apps, groups, pins, restored: past.groups };
}

function changeOf(request: ApiRequest, view: ServicesView, tree: Tree): AppsChange {
  const { apps, groups, restored = new Map<string, Group>() } = tree;
  const changes: AppChange[] = [];
  for (const [id, spec] of apps) {
    const before = view.apps.get(id);
    changes.push({
      id,
      spec,
      basedOn: before?.version ?? null,
      isRollback: tree.restored && true,
      imageDigests: tree.pins?.get(id),
      at: tree.paths?.get(id),
    });
  }
  const notes = Array.from(groups, ([id, note]): Omit<Group, 'version'> | { id: string; isGone: true } =>
    note === null
      ? { id, isGone: true }
      : {
          ...withoutVersion(note),
          roles: (view.groups.get(id) ?? restored.get(id) ?? request.permissions.caller).roles,
        },
  );
  return { type: 'apps', apps: changes, groups: notes, force: request.flag('force') };
}

function withoutVersion({ dependencies, enforceRole, id }: GroupSettings): Omit<Group, 'version'> {
  return { id, dependencies, enforceRole };
}
