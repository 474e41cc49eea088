/** Serves `/volumes`: the agent's persistent volumes, their usage, and their contents as tar streams. See docs/reference/extension-api.md#volumes. */

import { BYTES_PER_MB } from '../../../base/byte-units.js';
import { getErrorMessage } from '../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { type Deferred, deferred } from '../../../base/system/deferred.js';
import { authorizedPerObject, FILTERED_ACCESS } from '../../../http/auth/access.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Router } from '../../../http/router.js';
import { OPERATOR_STREAM_LIMITS, type StreamWriter } from '../../../http/stream-writer.js';
import { openBelow } from '../../../runtime/sandbox/opened-node.js';
import type { ArchiveSink, ArchiveSource } from '../../../runtime/volumes/transfer/transfer-process.js';
import { OtherUsersVolumeError, type TransferRequest } from '../../../runtime/volumes/transfer/volume-transfers.js';
import { describeVolume, volumeKey } from '../../../runtime/volumes/volume.js';
import { mayActAsRoot } from '../../../security/rules/root-user.js';
import {
  type AgentVolume,
  parseMaxPause,
  TAR_MEDIA_TYPE,
  TRANSFER_IDLE_TIMEOUT_MS,
} from '../../../wire/volume-transfer.js';
import { findDeniedVolumeAction, mayImportSetuid, VOLUME_ACTIONS, type VolumeAccess } from '../auth/volume-rules.js';
import type { AgentView } from '../core/model/view.js';
import { findVolumeUsers } from '../core/operations/volume-users.js';
import { listSizedVolumes, type SizedVolume } from '../shell/expected-volumes.js';
import type { AgentHandlerContext } from './handler-context.js';
import { NOT_RECOVERED_REJECTION } from './operator-api.js';

interface KnownVolume extends SizedVolume {
  readonly usedBy: string | undefined;
}

const MAX_AUDITED_CHARS = 600;
const EXPORT_LIMITS = {
  ...OPERATOR_STREAM_LIMITS,
  stallMs: TRANSFER_IDLE_TIMEOUT_MS,
  endDeadlineMs: TRANSFER_IDLE_TIMEOUT_MS,
};

export function addVolumeRoutes(router: Router, context: AgentHandlerContext): void {
  router.add('/volumes', {
    methods: ['GET'],
    isExact: true,
    access: FILTERED_ACCESS,
    handle: (exchange) => listVolumes(context, exchange),
  });
  router.add('/volumes/usage', {
    methods: ['GET'],
    access: { realm: 'readonly', permission: authorizedPerObject(...VOLUME_ACTIONS.view) },
    handle: (exchange) => measureVolume(context, exchange),
  });
  router.add('/volumes/file', {
    methods: ['GET'],
    access: { realm: 'readonly', permission: authorizedPerObject(...VOLUME_ACTIONS.export) },
    handle: (exchange) => inspectFile(context, exchange),
  });
  // An export is a POST because it locks the volume.
  router.add('/volumes/export', {
    methods: ['POST'],
    access: { realm: 'readwrite', permission: authorizedPerObject(...VOLUME_ACTIONS.export) },
    handle: (exchange) => exportVolume(context, exchange),
  });
  router.add('/volumes/import', {
    methods: ['PUT'],
    access: { realm: 'readwrite', permission: authorizedPerObject(...VOLUME_ACTIONS.replace) },
    handle: (exchange) => importVolume(context, exchange),
  });
}

function listVolumes(context: AgentHandlerContext, exchange: Exchange): void {
  const view = context.findView();
  if (view === undefined) {
    exchange.reject(NOT_RECOVERED_REJECTION);
    return;
  }
  const volumes = knownVolumes(context, view)
    .filter((volume) => findDeniedVolumeAction(exchange, 'view', volume) === undefined)
    .map((volume): AgentVolume => {
      const { id, role, sizeBytes, usedBy } = volume;
      const directory = context.volumePathOf(volume);
      const identity = context.volumeIdentities.find(volume);
      return {
        role,
        id,
        directory,
        used_bytes: context.usedBytesOf(directory),
        size_bytes: sizeBytes,
        used_by: usedBy,
        generation: identity?.generation,
        written_at: identity?.writtenAt,
      };
    });
  exchange.sendJson(JSON.stringify({ volumes }));
}

async function measureVolume(context: AgentHandlerContext, exchange: Exchange): Promise<void> {
  const volume = findVolume(context, exchange, 'view');
  const bytes = isRejection(volume) ? volume : await context.transfers.measure(volume, untilAbandoned(exchange));
  if (isRejection(bytes)) exchange.reject(bytes);
  else exchange.sendJson(JSON.stringify({ used_bytes: bytes }));
}

/** Reports whether the volume has a file with content at `path`. The mount point of a task's file is empty. */
async function inspectFile(context: AgentHandlerContext, exchange: Exchange): Promise<void> {
  const volume = findVolume(context, exchange, 'export');
  if (isRejection(volume)) return exchange.reject(volume);
  const { caller, query } = exchange;
  const file = await context.transfers
    .packOptionsOf({ volume, user: undefined, runAs: mayActAsRoot(caller) ? undefined : caller.runAs })
    .then(({ directory }) => openBelow(directory, (query.get('path') ?? '').split('/').filter(Boolean)))
    .catch((error) =>
      reject(error instanceof OtherUsersVolumeError ? 'forbidden' : 'conflict', getErrorMessage(error)),
    );
  if (isRejection(file) && file.code !== 'not-found') return exchange.reject(file);
  const stats = isRejection(file) ? undefined : await file.stat().finally(() => file.close());
  exchange.sendJson(JSON.stringify({ has_data: stats?.isFile() === true && stats.size > 0 }));
}

/** The response starts with the first chunk. A later failure closes the connection without completing the response. */
async function exportVolume(context: AgentHandlerContext, exchange: Exchange): Promise<void> {
  const request = admitTransfer(context, exchange, 'export');
  if (isRejection(request)) return exchange.reject(request);
  let writer: StreamWriter | undefined;
  let drained: Deferred<void> | undefined;
  const observer = {
    onBacklog: (isHigh: boolean) => {
      if (isHigh) drained = deferred();
      else drained?.resolve();
    },
    onClosed: () => drained?.resolve(),
  };
  const sink: ArchiveSink = async (chunk) => {
    if (!exchange.hasResponded)
      writer = exchange.openStream({ contentType: TAR_MEDIA_TYPE, limits: EXPORT_LIMITS, observer });
    if (writer?.write(chunk) !== true) throw disconnected();
    await drained?.promise;
  };
  const rejection = await (isLive(exchange)
    ? exportClone(context, exchange, request, sink)
    : context.transfers.export(request, sink));
  if (rejection === undefined) writer?.end();
  else if (exchange.hasResponded) writer?.destroy();
  else exchange.reject(rejection);
}

function isLive({ query }: Exchange): boolean {
  return query.get('live') === 'true';
}

async function exportClone(
  { clones }: AgentHandlerContext,
  { query }: Exchange,
  request: TransferRequest,
  sink: ArchiveSink,
): Promise<Rejection | undefined> {
  const maxPauseMs = parseMaxPause(query.get('max_pause') ?? undefined);
  if (isRejection(maxPauseMs)) return reject('invalid', `'max_pause' ${maxPauseMs.message}`);
  try {
    await clones.with({ ...request, sources: [request], maxPauseMs }, (clone) => clone.export(0, sink, request.signal));
    return undefined;
  } catch (error) {
    return reject(error instanceof OtherUsersVolumeError ? 'forbidden' : 'conflict', getErrorMessage(error));
  }
}

async function importVolume(context: AgentHandlerContext, exchange: Exchange): Promise<void> {
  const mayReplace = exchange.query.get('replace') === 'true';
  const request = admitTransfer(context, exchange, mayReplace ? 'replace' : 'import');
  if (isRejection(request)) return exchange.reject(request);
  const { role, sizeBytes } = request.volume;
  const keepsSetuid = mayImportSetuid(exchange, role, context.findView()?.forbidsRoot === true);
  const body: ArchiveSource = async (sink, stop) => {
    if ((await exchange.streamBody(sink, stop)) !== 'ended') throw disconnected();
  };
  const containerId = exchange.query.get('container');
  const source = containerId === null ? body : context.findOfferedArchive(containerId, role);
  if (source === undefined)
    return exchange.reject(reject('conflict', `no backup task of role ${role} offers an archive in that container`));
  const result = await context.transfers.import({ ...request, sizeBytes, mayReplace, keepsSetuid }, source);
  if (isRejection(result)) exchange.reject(result);
  else exchange.sendJson(JSON.stringify(result));
}

/** Audits and authorizes a transfer. The caller must start it in the same tick, before a task can take the volume. */
function admitTransfer(
  context: AgentHandlerContext,
  exchange: Exchange,
  access: VolumeAccess,
): (TransferRequest & { readonly volume: KnownVolume }) | Rejection {
  const { method, path, query } = exchange;
  exchange.setAuditLine(() => ({
    event: 'request',
    action: `${method} ${path}${access === 'replace' ? '?replace=true' : ''}`,
    object: `${query.get('role')} ${query.get('id')}`.slice(0, MAX_AUDITED_CHARS),
  }));
  const volume = findVolume(context, exchange, access);
  if (isRejection(volume)) return volume;
  if (volume.usedBy !== undefined && !(access === 'export' && isLive(exchange)))
    return reject('conflict', `the volume is in use by ${volume.usedBy}`);
  const name = query.get('host_user') ?? query.get('user');
  const isPresumed = access === 'export' && query.get('presumed') === 'true';
  const user = name ? { name, isContainerRoot: query.has('host_user'), isPresumed } : undefined;
  const { caller } = exchange;
  return { volume, user, runAs: mayActAsRoot(caller) ? undefined : caller.runAs, signal: untilAbandoned(exchange) };
}

function findVolume(context: AgentHandlerContext, exchange: Exchange, access: VolumeAccess): KnownVolume | Rejection {
  const [role, id] = [exchange.query.get('role'), exchange.query.get('id')];
  if (!role || !id) return reject('invalid', "Expecting 'role' and 'id' in the query");
  const view = context.findView();
  if (view === undefined) return NOT_RECOVERED_REJECTION;
  const volume = knownVolumes(context, view).find((known) => known.role === role && known.id === id);
  // Authorization comes first, so that the status does not reveal the volumes of other roles.
  const denied = findDeniedVolumeAction(exchange, access, volume ?? { role });
  const caller = exchange.caller.principal ?? 'An anonymous client';
  const needed = denied === 'import_volumes' ? 'level operate' : denied;
  if (needed !== undefined)
    return reject('forbidden', `${caller} may not ${access} volumes in role ${role}: ${needed} is required`);
  return volume ?? reject('not-found', `this agent has no ${describeVolume({ role, id })}`);
}

function knownVolumes({ transfers }: AgentHandlerContext, view: AgentView): readonly KnownVolume[] {
  const users = findVolumeUsers(view);
  return listSizedVolumes(view.total.toWire()).map((volume) => {
    const activity = transfers.activityOf(volume);
    const usedBy = activity === undefined ? users.get(volumeKey(volume)) : `a running ${activity}`;
    const mount = view.mounts.get(volumeKey(volume));
    return { ...volume, usedBy, sizeBytes: mount ? Math.round(mount.size * BYTES_PER_MB) : volume.sizeBytes };
  });
}

function untilAbandoned(exchange: Exchange): AbortSignal {
  const abandoned = new AbortController();
  if (exchange.isClosed) abandoned.abort(disconnected());
  else exchange.onAbandoned(() => abandoned.abort(disconnected()));
  return abandoned.signal;
}

function disconnected(): Error {
  return new Error('the client disconnected');
}
