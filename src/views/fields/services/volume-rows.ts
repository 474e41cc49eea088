/** Persistent volumes as table rows and JSON records (docs/schemas/volume-list.json). Pure. */

import { formatAgeSince, formatBytes, formatMegabytes, workloadName } from '../../../base/text/format.js';
import type { VolumeReport } from '../../../services/api/reports.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { type Column, textColumn } from '../field.js';
import type { Severity } from '../rows.js';
import { shortInstanceId } from './app-volumes.js';
import { hasStorageProblem, storageToJson } from './volume-storage.js';

/** The framework that the labels of a reservation name. The masters forget the name of a removed one after some time. */
export interface ReservationOwner {
  readonly id: string;
  readonly name: string | undefined;
  readonly isRemoved: boolean;
}

export interface VolumeRow extends Omit<VolumeReport, 'appId' | 'instanceId' | 'state'> {
  /** Undefined for the volume of another framework, as is `instanceId`. */
  readonly appId?: string | undefined;
  readonly instanceId?: string | undefined;
  readonly state: VolumeReport['state'] | 'unused';
  /** The resource of another framework's volume. */
  readonly resource?: mesos.Resource | undefined;
  readonly framework?: ReservationOwner | undefined;
  /** The mount by which a command selected this shared volume. Its app and path are shown as the volume's. */
  readonly mount?: NonNullable<VolumeReport['mounts']>[number] | undefined;
  /** The agent's last measurement. */
  readonly usedBytes?: number | undefined;
  /** The name by which commands accept this volume. */
  readonly reference: string;
  readonly severity: Severity;
}

const PROBLEM_STATES: readonly VolumeRow['state'][] = ['orphaned', 'lost', 'failed'];

export const VOLUME_COLUMNS: readonly Column<VolumeRow>[] = [
  textColumn('app', 1, ({ appId, mount }) => (appId === undefined ? '-' : workloadName(mount?.appId ?? appId))),
  textColumn('instance', 1, ({ id, instanceId, isNamedByIndex, memberIndex }) =>
    isNamedByIndex ? String(memberIndex) : instanceId === undefined ? id : shortInstanceId({ instanceId }),
  ),
  textColumn('host', 2, ({ host }) => host),
  textColumn('path', 3, ({ mount, path }) => (mount?.path ?? path) || '-'),
  textColumn('size', 2, ({ size }) => (size === undefined ? '-' : formatMegabytes(size)), { align: 'right' }),
  textColumn('state', 1, formatVolumeState),
  textColumn('role', 4, ({ role }) => role),
  textColumn('backup', 3, ({ backup }, { now }) =>
    backup?.lastAt ? formatAgeSince(backup.lastAt / 1000, now) : backup ? 'never' : '-',
  ),
  textColumn('framework', 2, ({ framework }) => (framework?.name || framework?.id) ?? '-'),
  textColumn('used', 2, ({ usedBytes }) => (usedBytes === undefined ? '-' : formatBytes(usedBytes)), {
    align: 'right',
  }),
  textColumn('written', 2, ({ writtenAt }, { now }) =>
    writtenAt === undefined ? 'unknown' : formatAgeSince(writtenAt / 1000, now),
  ),
  textColumn('class', 2, ({ storage }) => storage?.className ?? '-'),
  textColumn('provider_id', 3, ({ storage }) => storage?.providerId ?? '-'),
  textColumn('storage', 1, ({ storage }) => storage?.state ?? '-'),
];

/** Returns the state for people. The JSON field `state` keeps its released values. */
export function formatVolumeState({ openLoss, state }: Pick<VolumeRow, 'openLoss' | 'state'>): string {
  return openLoss?.isHeld ? 'held' : state;
}

export function formatReservationOwner({ id, name }: ReservationOwner): string {
  return name ? `${name} (${id})` : id;
}

export function toVolumeRows(reports: readonly VolumeReport[]): readonly VolumeRow[] {
  const counts = new Map<string, number>();
  for (const { appId, instanceId } of reports)
    for (const key of [appId, instanceId]) counts.set(key, (counts.get(key) ?? 0) + 1);
  return reports.map((report) => ({
    ...report,
    reference:
      (counts.get(report.appId) === 1 ? sharedVolumeIn(report) : undefined) ??
      `${report.isNamedByIndex ? `${workloadName(report.appId)}/${report.memberIndex}` : instanceReference(report)}${counts.get(report.instanceId) === 1 ? '' : `:${report.name}`}`,
    severity:
      PROBLEM_STATES.includes(report.state) || report.openLoss || hasStorageProblem(report.storage)
        ? 'bad'
        : report.isLeftBehind
          ? 'waiting'
          : 'normal',
  }));
}

/** Returns the apps that mount a volume, with an entry for each path. */
export function mountsOf({ appId, mounts = [], path }: VolumeRow): NonNullable<VolumeRow['mounts']> {
  return appId === undefined || sharedVolumeIn({ appId }) !== undefined ? mounts : [{ appId, path }];
}

/** Sorts volumes with problems first, and then by app and host. */
export function sortVolumes(rows: readonly VolumeRow[]): readonly VolumeRow[] {
  const keyOf = ({ appId, host, reference, severity }: VolumeRow) =>
    `${severity !== 'bad'} ${appId ?? '~'} ${host} ${reference}`;
  return rows.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}

/**
 * Returns APP/INSTANCE, or the persistence id of another framework's volume. Unlike a member's index, it names the same
 * copy after a move.
 */
export function instanceReference({ appId, id, instanceId }: Pick<VolumeRow, 'appId' | 'id' | 'instanceId'>): string {
  return appId === undefined || instanceId === undefined
    ? id
    : `${workloadName(appId)}/${shortInstanceId({ instanceId })}`;
}

export function volumeToJson({
  agentId,
  appId,
  backup,
  framework,
  host,
  id,
  instanceId,
  isLeftBehind,
  memberIndex,
  mount,
  mounts,
  openLoss,
  path,
  reference,
  role,
  size,
  state,
  storage,
  writtenAt,
}: VolumeRow): object {
  return {
    name: reference,
    id,
    app: mount?.appId ?? appId ?? null,
    instance: instanceId ?? null,
    role,
    agent_id: agentId,
    hostname: host,
    path: mount?.path ?? path,
    size_mb: size ?? null,
    state,
    ...(memberIndex !== undefined && { member: memberIndex }),
    ...(openLoss && { data_loss: { kind: openLoss.kind, held: openLoss.isHeld } }),
    written_at: writtenAt === undefined ? null : new Date(writtenAt).toISOString(),
    ...(isLeftBehind && { writes_left_behind: true }),
    ...(storage && { storage: storageToJson(storage) }),
    ...(framework && { framework: { id: framework.id, name: framework.name ?? null, removed: framework.isRemoved } }),
    ...(mounts && { mounts: mounts.map((one) => ({ app: one.appId, path: one.path })) }),
    ...(backup && {
      backup: { job: backup.jobId, last_at: backup.lastAt ? new Date(backup.lastAt).toISOString() : null },
    }),
  };
}
