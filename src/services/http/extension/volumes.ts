/** The routes below `/mesoctl/v1/volumes`. Volume data never passes through the scheduler; clients transfer it with the agents. */

import { isRejection } from '../../../base/rejection.js';
import {
  isPluginMap,
  isProviderId,
  MAX_PLUGIN_MAP_CHARS,
  MAX_PROVIDER_ID_CHARS,
} from '../../../wire/validation/mount-requests.js';
import { parseMaxPause, readArchivedVersion } from '../../../wire/volume-transfer.js';
import { describeLoss } from '../../api/messages/loss-messages.js';
import type { VolumeReport, VolumesReport } from '../../api/reports.js';
import { toVolumeStorage } from '../../api/volume-storage.js';
import type { ServicesView } from '../../core/model/view.js';
import type { ServicesChange } from '../../core/protocol/protocol.js';
import { findSurplusCopies, knownLossOf, lastBackupAt, listBackupPlans } from '../../core/state/backup-jobs.js';
import { findMemberCopy } from '../../core/state/member-indexes.js';
import { protectionOf } from '../../core/state/protection.js';
import { findImportableVolume, findVolumeSet } from '../../core/state/volume-sets.js';
import { findUsedVolumes } from '../../core/state/volume-users.js';
import { hasOwnWrites, readWrittenAt, volumePathsOf, writtenAtOf } from '../../records/copies.js';
import { appIdFromInstanceId } from '../../records/instance-id.js';
import { dataVersionOf, outlivesApp, type ReservationStatus, sharedVolumeIn } from '../../records/reservations.js';
import { absoluteId } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { persistentVolumesOf, volumeMountPathOf } from '../../spec/app-traits.js';
import { parseMemberIndex } from '../../spec/members.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { sharedVolumesOf, splitSharedVolume } from '../../spec/shared-volumes.js';
import type { ApiRequest } from '../api-request.js';
import { change } from '../change.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { appNotFoundReply, ErrorReply, isErrorReply, jsonReply, type Reply } from '../reply.js';

export async function listVolumes(request: ApiRequest): Promise<Reply> {
  const volumes = (await collectVolumes(request)).map((volume) => ({ ...volume, mounts: mountsOf(request, volume) }));
  const { permissions, services } = request;
  return jsonReply({
    frameworkId: services.view.framework.id,
    volumes,
    mayPowerOff: permissions.isAdmin,
  } satisfies VolumesReport);
}

function mountsOf({ permissions, services: { view } }: ApiRequest, report: VolumeReport): VolumeReport['mounts'] {
  const shared = sharedVolumeIn(report);
  if (shared === undefined) return undefined;
  return Object.keys(view.projects.get(splitSharedVolume(shared).project)?.[0].steps ?? {}).flatMap((appId) => {
    const spec = view.apps.get(appId)?.spec;
    const mounts = spec?.role === report.role && permissions.maySee(spec) ? spec.sharedVolumes : undefined;
    return mounts?.flatMap(({ containerPath: path, volume }) => (volume === shared ? { appId, path } : [])) ?? [];
  });
}

/** Returns the volumes that the caller may see. */
export async function collectVolumes({ permissions, services: { jobs, view } }: ApiRequest): Promise<VolumeReport[]> {
  const isMounted = findUsedVolumes(view, jobs);
  const volumes: VolumeReport[] = [];
  const orphans = view.orphans();
  const orphanedIds = new Set(orphans.flatMap((one) => (one.isPartial ? one.volumes.map(({ id }) => id) : [])));
  const reservations = view.allReservations();
  await forEachInTimeSlices(reservations, (reservation) => {
    if (permissions.maySee(specOf(view, reservation) ?? reservation))
      volumes.push(...describeReservation(view, reservation, isMounted).filter(({ id }) => !orphanedIds.has(id)));
  });
  for (const orphan of orphans.filter((one) => permissions.maySee(one))) {
    const { agentId, appId, host, instanceId, isPartial, memberIndex, role } = orphan;
    const shared = sharedVolumeIn(orphan);
    const owner = shared === undefined ? undefined : ownerOf(view, shared, role);
    const obstacle = view.agents.has(agentId) ? undefined : 'absent';
    const common = {
      appId,
      instanceId,
      role,
      agentId,
      host,
      state: 'orphaned',
      isPartial,
      memberIndex,
      obstacle,
      owner,
    } as const;
    // A reservation without volumes still holds resources, so it gets a row by which it can be deleted.
    if (orphan.volumes.length === 0) volumes.push({ ...common, id: instanceId, name: '', path: '', size: 0 });
    for (const { containerPath: name, id, size, writtenAt } of orphan.volumes) {
      const mount = view.agents.get(agentId)?.storage?.mounts.find((one) => one.id === id && one.role === role);
      // The inventory has only the size of a network volume's placeholder.
      const extent = mount === undefined ? { size } : { storage: { providerId: mount.providerId } };
      volumes.push({ ...common, id, name, path: name, ...extent, writtenAt });
    }
  }
  const jobIds = new Map(
    [...listBackupPlans(jobs)].flatMap(([jobId, plan]) => plan.volumes.map(({ id }) => [id, jobId])),
  );
  const copies = new Map(reservations.map((one) => [one.instanceId, one]));
  const withSpares = new Set(reservations.flatMap(({ appId, isSpare }) => (isSpare ? appId : [])));
  const surplus = new Map([...withSpares].flatMap((appId) => [...findSurplusCopies(view, appId)]));
  const leftBehind = new Set(view.leftBehindVolumes().map(({ id }) => id));
  return volumes.map((report) => {
    const volume = withMember(view, withOpenLoss(report, copies.get(report.instanceId)), copies.get(report.instanceId));
    const [jobId, copy] = [jobIds.get(volume.id), copies.get(volume.instanceId)];
    const backup = jobId === undefined ? undefined : { jobId, lastAt: copy && lastBackupAt(copy, volume.id) };
    const isLeftBehind = leftBehind.has(volume.id) || undefined;
    const [protect, loss] = copy ? [protectionOf(view, copy, volume.name), knownLossOf(copy, volume.id)] : [];
    return { ...volume, backup, protect, loss, surplus: surplus.get(volume.instanceId), isLeftBehind };
  });
}

/** Adds the index of a member's volume, and whether `APP/INDEX` names this copy. */
function withMember(view: ServicesView, volume: VolumeReport, copy: ReservationStatus | undefined): VolumeReport {
  const spec = view.apps.get(volume.appId)?.spec;
  if (!spec?.hasMembers || spec.role !== volume.role) return volume;
  const memberIndex = copy ? copy.memberIndex : volume.memberIndex;
  const named = memberIndex === undefined ? undefined : findMemberCopy(view.reservationsOf(spec.id), memberIndex);
  return { ...volume, memberIndex, isNamedByIndex: named?.instanceId === volume.instanceId };
}

function withOpenLoss(volume: VolumeReport, copy: ReservationStatus | undefined): VolumeReport {
  const loss = copy?.losses?.find(({ id }) => id === volume.id);
  if (copy === undefined || loss === undefined || !['in-use', 'spare', 'waiting'].includes(volume.state)) return volume;
  return { ...volume, openLoss: { kind: loss.kind, isHeld: loss.isHeld }, reason: describeLoss(copy, loss) };
}

function describeReservation(
  view: ServicesView,
  reservation: ReservationStatus,
  isMounted: (copy: ReservationStatus) => boolean,
): readonly VolumeReport[] {
  const { appId, instanceId, insteadOf, isKept, networkVolumes = [], obstacle, place, reason, role } = reservation;
  const { agentId, host } = place;
  const spec = specOf(view, reservation);
  const common = {
    appId,
    instanceId,
    role,
    agentId,
    host,
    state: stateOf(view, reservation),
    obstacle,
    reason,
    insteadOf,
    isKept,
    lineage: reservation.lineage?.id,
    data: dataVersionOf(reservation),
    mayBeOutdated: (reservation.restoreHold?.otherCopies.length ?? 0) > 0 || undefined,
  };
  const networkVolumeOf = (id: string) => networkVolumes.find((one) => one.id === id);
  const named = (id: string, name: string, network = networkVolumeOf(id)) => ({
    id,
    name,
    storage: network && toVolumeStorage(reservation, network),
    isUnrestored: reservation.unrestoredVolumes?.includes(name) || undefined,
    hasNewerWrites: hasOwnWrites(reservation, id) || undefined,
    writtenAt: writtenAtOf(reservation, id),
  });
  const shared = sharedVolumeIn(reservation);
  if (shared !== undefined) {
    const { name } = splitSharedVolume(shared);
    const state = common.state === 'spare' && isMounted(reservation) ? 'in-use' : common.state;
    const id = place.volumes?.[0]?.id ?? networkVolumes[0]?.id ?? (state === 'deleting' ? undefined : instanceId);
    const { size, wantedSize = 0 } = reservation;
    if (wantedSize > (size ?? 0)) common.reason ??= view.sharedVolumeOf(shared).shortage;
    return id === undefined
      ? []
      : [{ ...common, ...named(id, name), path: name, size, state, owner: ownerOf(view, shared, role) }];
  }
  // A network volume is listed until the provider has deleted it, whatever its agent has.
  const paths = new Map([...networkVolumes.map(({ id, name }) => [id, name] as const), ...volumePathsOf(reservation)]);
  return Array.from(paths, ([id, name]) => {
    const defined = spec && persistentVolumesOf(spec).find(({ containerPath }) => containerPath === name);
    const size =
      (reservation.volumes?.find((volume) => volume.id === id) ?? networkVolumeOf(id))?.size ??
      defined?.persistent.size;
    return { ...common, ...named(id, name), path: spec === undefined ? name : volumeMountPathOf(spec, name), size };
  });
}

/**
 * Returns the user settings of a service that mounts the shared volume. Falls back to an app with a per-instance volume
 * of the same name, whose data is to be moved.
 */
function ownerOf(view: ServicesView, volume: string, role: string): VolumeReport['owner'] {
  const { name, project } = splitSharedVolume(volume);
  const { apps = [], jobs = [] } = findVolumeSet(view.projects.get(project), volume) ?? {};
  const isSource = (spec: AppSpec) =>
    projectNameOf(spec.id) === project && persistentVolumesOf(spec).some(({ containerPath }) => containerPath === name);
  const deployed = Object.keys(view.projects.get(project)?.[0].steps ?? {})
    .flatMap((id) => view.apps.get(id)?.spec ?? [])
    .find((spec) => sharedVolumesOf(spec).includes(volume));
  const user = apps[0] ?? jobs[0] ?? deployed ?? Array.from(view.apps.values(), ({ spec }) => spec).find(isSource);
  return user?.role === role
    ? { imageSemantics: user.imageSemantics, hostUser: user.hostUser, user: user.user }
    : undefined;
}

/** Returns the definition of the reservation's app, unless the app id now belongs to another role. */
export function specOf(view: ServicesView, { appId, role }: ReservationStatus): AppSpec | undefined {
  const spec = view.apps.get(appId)?.spec;
  return spec?.role === role ? spec : undefined;
}

function stateOf(
  view: ServicesView,
  { appId, instanceId, isImporting, isMissing, isOutdated, state }: ReservationStatus,
): VolumeReport['state'] {
  if (state !== 'created') return state === 'released' ? 'deleting' : state;
  if (isMissing === true) return 'lost';
  if (isImporting === true) return 'importing';
  if (isOutdated === true) return 'outdated';
  const phase = view.instancesOf(appId).get(instanceId)?.phase;
  if (phase === undefined) return 'spare';
  return phase === 'waiting' ? 'waiting' : 'in-use';
}

/** Reserves empty volumes for an import on a chosen agent. */
export async function createReservation(request: ApiRequest, id: string): Promise<Reply> {
  const body = await request.readFields();
  if (isErrorReply(body)) return body;
  const fields = readStrings(body, 'agentId', 'insteadOf');
  if (isErrorReply(fields)) return fields;
  const [agentId, insteadOf] = fields;
  const memberIndex = parseMemberIndex(body.memberIndex);
  if (body.memberIndex !== undefined && memberIndex === undefined)
    return new ErrorReply(422, '"memberIndex" must be the index of a member');
  return changeApp(request, { type: 'create-reservation', appId: absoluteId(id), agentId, insteadOf, memberIndex });
}

export async function finishImport(request: ApiRequest, id: string): Promise<Reply> {
  const body = await request.readFields();
  if (isErrorReply(body)) return body;
  const data = readArchivedVersion(body.data);
  if (body.data !== undefined && data === undefined)
    return new ErrorReply(422, '"data" must have the "id" and "generation" of a volume');
  const fields = readStrings(body, 'instanceId', 'insteadOf', 'volume');
  if (isErrorReply(fields)) return fields;
  const [instanceId, insteadOf, volume] = fields;
  const isPartial = request.flag('partial');
  return changeApp(request, {
    type: 'finish-import',
    appId: absoluteId(id),
    instanceId,
    insteadOf,
    volume,
    isPartial,
    data,
    writtenAt: readWrittenAt(body),
    memberIndex: parseMemberIndex(body.memberIndex),
  });
}

export async function markRestore(request: ApiRequest): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const { ids, isUnrestored } = fields;
  if (
    !Array.isArray(ids) ||
    ids.length === 0 ||
    ids.some((id) => typeof id !== 'string') ||
    typeof isUnrestored !== 'boolean'
  )
    return new ErrorReply(422, '"ids" must list persistence ids, and "isUnrestored" must be a boolean');
  const wanted = new Set(ids);
  const volumes = (await collectVolumes(request)).filter(({ id, isKept }) => wanted.has(id) && isKept !== true);
  for (const { id } of volumes) wanted.delete(id);
  const [unknown] = wanted;
  if (unknown !== undefined) return new ErrorReply(404, `volume ${unknown} not found among those of apps and projects`);
  return change(request, () => ({ type: 'mark-restore', volumes, isUnrestored }));
}

export async function dismissVolume(request: ApiRequest, instanceId: string): Promise<Reply> {
  const fields = readStrings(await request.readFields(), 'volumeId');
  if (isErrorReply(fields)) return fields;
  const appId = appIdFromInstanceId(instanceId);
  return change(request, (view) => {
    const copy = view.allReservations().find((one) => one.instanceId === instanceId);
    if (copy === undefined || !request.permissions.maySee(specOf(view, copy) ?? copy))
      return new ErrorReply(404, `No app or project has the reservation ${instanceId}`);
    return { type: 'dismiss-volume', appId, instanceId, volumeId: fields[0] };
  });
}

export async function adoptVolume(request: ApiRequest, instanceId: string): Promise<Reply> {
  const body = await request.readFields();
  if (isErrorReply(body)) return body;
  const { context, name, providerId } = body;
  if (typeof name !== 'string') return new ErrorReply(422, '"name" must be the name of a volume');
  // The master applies the same rules to the mount request.
  if (!isProviderId(providerId))
    return new ErrorReply(422, `"providerId" must be up to ${MAX_PROVIDER_ID_CHARS} printable characters`);
  if (context !== undefined && !isPluginMap(context))
    return new ErrorReply(422, `"context" must be an object of strings, with up to ${MAX_PLUGIN_MAP_CHARS} characters`);
  return change(request, (view) => {
    const copy = view.allReservations().find((one) => one.instanceId === instanceId);
    if (copy === undefined || !request.permissions.maySee(specOf(view, copy) ?? copy))
      return new ErrorReply(404, `No app or project has the reservation ${instanceId}`);
    return { type: 'adopt-volume', appId: copy.appId, instanceId, name, providerId, context };
  });
}

export function powerOffAgent(request: ApiRequest, agentId: string): Promise<Reply> {
  return change(request, () => ({ type: 'power-off', agentId }));
}

export async function controlStorageTest(request: ApiRequest, instanceId: string): Promise<Reply> {
  const body = await request.readFields();
  if (isErrorReply(body)) return body;
  const { action, agentId, fences } = body;
  const test = { type: 'storage-test', instanceId } as const;
  if (action === 'detach' && typeof agentId === 'string') return change(request, () => ({ ...test, action, agentId }));
  if (action === 'record' && typeof fences === 'boolean') return change(request, () => ({ ...test, action, fences }));
  return new ErrorReply(422, '"action" must be "detach" with "agentId", or "record" with "fences"');
}

export async function growVolume(request: ApiRequest, id: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const { size } = fields;
  if (typeof size !== 'number' || !Number.isSafeInteger(size))
    return new ErrorReply(422, '"size" must be a whole number of MB');
  return changeApp(request, { type: 'grow-volume', appId: absoluteId(id), size });
}

export async function expectPause(request: ApiRequest, id: string): Promise<Reply> {
  const fields = readStrings(await request.readFields(), 'maxPause');
  if (isErrorReply(fields)) return fields;
  const maxPauseMs = parseMaxPause(fields[0]);
  if (isRejection(maxPauseMs)) return new ErrorReply(422, `"maxPause" ${maxPauseMs.message}`);
  return changeApp(request, { type: 'expect-pause', appId: absoluteId(id), maxPauseMs });
}

/**
 * Deletes the volumes of a reservation that has no app: a copy of a shared volume, or the volumes retained from a
 * removed service.
 */
export function deleteReservation(request: ApiRequest, instanceId: string): Promise<Reply> {
  return change(request, (view) => {
    const found = view.allReservations().find((one) => one.instanceId === instanceId && outlivesApp(one));
    if (found === undefined || !request.permissions.maySee(found))
      return new ErrorReply(404, `No project has the reservation ${instanceId}`);
    return { type: 'kill', instances: [instanceId], scale: false, wipe: true, force: false };
  });
}

export function deleteOrphan(request: ApiRequest, agentId: string, instanceId: string): Promise<Reply> {
  const { permissions, query } = request;
  return change(request, (view) => {
    const orphan = view.orphans().find((one) => one.agentId === agentId && one.instanceId === instanceId);
    if (orphan === undefined || !permissions.maySee(orphan))
      return new ErrorReply(404, `Agent ${agentId} has no orphaned reservation of ${instanceId}`);
    return {
      type: 'delete-orphan',
      instanceId,
      agentId,
      volumeIds: query.has('volume') ? query.getAll('volume') : undefined,
    };
  });
}

function changeApp(request: ApiRequest, planned: ServicesChange & { readonly appId: string }): Promise<Reply> {
  return change(request, (view) => {
    const owner = view.apps.get(planned.appId)?.spec ?? findImportableVolume(view, planned.appId);
    return owner === undefined || !request.permissions.maySee(owner) ? appNotFoundReply(planned.appId) : planned;
  });
}

function readStrings(
  fields: Readonly<Record<string, unknown>> | ErrorReply,
  required: string,
  ...optional: readonly string[]
): readonly [string, ...(string | undefined)[]] | ErrorReply {
  if (isErrorReply(fields)) return fields;
  const first = fields[required];
  if (typeof first !== 'string') return new ErrorReply(422, `"${required}" must be a string`);
  const others: (string | undefined)[] = [];
  for (const name of optional) {
    const value = fields[name];
    if (value !== undefined && typeof value !== 'string') return new ErrorReply(422, `"${name}" must be a string`);
    others.push(value);
  }
  return [first, ...others];
}

/** Finds a volume by its persistence id, or the current copy of a shared volume by its name. */
export function findVolume({ services }: ApiRequest, volumes: readonly VolumeReport[], name: string) {
  const current = name.includes(':') ? services.view.sharedVolumeOf(name).current : undefined;
  return volumes.find(({ id, instanceId }) => id === name || instanceId === current?.instanceId);
}
