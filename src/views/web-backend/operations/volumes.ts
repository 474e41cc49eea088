/** Lists, measures and deletes persistent volumes for their pages. */
import { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { groupBy } from '../../../base/group-by.js';
import { workloadName } from '../../../base/text/format.js';
import {
  instanceReference,
  mountsOf,
  sortVolumes,
  toVolumeRows,
  type VolumeRow,
} from '../../fields/services/volume-rows.js';
import { AgentVolumes } from '../../operations/volumes/agent-volumes.js';
import { sendDismissal } from '../../operations/volumes/dismissal.js';
import { withUsedBytes } from '../../operations/volumes/used-bytes.js';
import {
  describeDeletionOutcome,
  isDeletedWith,
  sendVolumeDeletion,
  volumeDeletionPrompt,
  volumeInUseError,
} from '../../operations/volumes.js';
import { MAX_TABLE_ROWS } from '../../web/protocol.js';
import type { VolumeListRow } from '../../web/volumes-protocol.js';
import { openVolumeCatalog } from '../backups/web-catalog.js';
import * as field from '../read-message.js';
import { defineRequest } from '../request-handler.js';
import type { BrowserClientContext, BrowserSubscription } from '../subscriptions/subscription.js';
import { createListSubscription } from './cluster-access.js';

const AGENT_UNREACHABLE = { severity: 'unknown', reason: 'its agent is unreachable' } as const;

export const VOLUME_REQUESTS = [
  defineRequest('deleteVolume', { key: field.text, items: field.names }, deleteVolume),
  defineRequest('dismissVolume', { key: field.text }, dismissVolume),
  defineRequest('measureVolume', { key: field.text }, measureVolume),
  defineRequest('volumeUsage', { agents: z.array(field.text).max(MAX_TABLE_ROWS), all: z.boolean() }, readUsage),
];

export function subscribeToVolumes(
  context: BrowserClientContext,
  { all, text }: { readonly all: boolean; readonly text: string },
): BrowserSubscription {
  const searchable = ['reference', 'alias', 'usedBy', 'host', 'path', 'role', 'state'] as const;
  const request = { part: 'volumes', text, all } as const;
  return createListSubscription<VolumeListRow>(context, { request, searchable }, async () => {
    const { rows } = await fetchVolumes(context, () => all);
    const byInstance = groupBy(rows, ({ id, instanceId }) => instanceId ?? id);
    return rows.map((row) => {
      const { agentId, appId, backup, host, isLeftBehind, path, reference, role, size, state, storage, writtenAt } =
        row;
      const isUnreachable = context.model.tables.agents.get(agentId)?.agent.state === 'UNREACHABLE';
      const { reason, severity } = isUnreachable && row.severity === 'normal' ? AGENT_UNREACHABLE : row;
      const siblings = byInstance.get(row.instanceId ?? row.id) ?? [];
      const deletion = volumeDeletionPrompt(
        row,
        siblings.filter((one) => isDeletedWith(row, one)),
      );
      const mounts = mountsOf(row);
      return {
        key: keyOf(row),
        agentId,
        alias: row.isNamedByIndex ? reference.replace(/^[^:]+/, instanceReference(row)) : undefined,
        appId,
        backup,
        deletion,
        host,
        isHeld: row.openLoss?.isHeld,
        isLeftBehind,
        mounts,
        path,
        reason: reason ?? storage?.failure?.message,
        reference,
        role,
        severity,
        size,
        state,
        storage: storage && { className: storage.className, providerId: storage.providerId, state: storage.state },
        usedBy: mounts.map((mount) => workloadName(mount.appId)).join(' '),
        writtenAt,
      };
    });
  });
}

async function dismissVolume(context: BrowserClientContext, { key }: { readonly key: string }): Promise<string> {
  const { inventory, volume } = await findVolume(context, key);
  return sendDismissal(volume, inventory);
}

async function measureVolume(context: BrowserClientContext, { key }: { readonly key: string }) {
  const { inventory, volume } = await findVolume(context, key);
  return { usedBytes: await (await AgentVolumes.of(volume, inventory)).measure(volume) };
}

async function readUsage(
  context: BrowserClientContext,
  { agents, all }: { readonly agents: readonly string[]; readonly all: boolean },
): Promise<Record<string, number>> {
  const wanted = new Set(agents);
  const { inventory, rows } = await fetchVolumes(context, () => all);
  const measured = await withUsedBytes(
    rows.filter(({ agentId }) => wanted.has(agentId)),
    inventory,
  );
  return Object.fromEntries(
    measured.flatMap((row) => (row.usedBytes === undefined ? [] : [[keyOf(row), row.usedBytes]])),
  );
}

async function deleteVolume(
  context: BrowserClientContext,
  { items, key }: { readonly key: string; readonly items: readonly string[] },
): Promise<string> {
  const { inventory, rows, volume } = await findVolume(context, key);
  if (volume.state === 'in-use') throw volumeInUseError(volume);
  const deleted = rows.filter((row) => isDeletedWith(volume, row));
  const prompt = volumeDeletionPrompt(volume, deleted);
  if (prompt.items.join() !== items.join())
    throw new MesoError(
      'REFUSED',
      `${prompt.shown} was not deleted, because it has changed. It is now: ${prompt.items.join(', ')}`,
    );
  await sendVolumeDeletion(volume, inventory);
  return describeDeletionOutcome(prompt.shown, volume, deleted);
}

async function findVolume(context: BrowserClientContext, key: string) {
  const isWanted = (row: VolumeRow) => keyOf(row) === key;
  const { inventory, rows } = await fetchVolumes(context, (ofApps) => !ofApps.some(isWanted));
  const volume = rows.find(isWanted);
  if (volume === undefined) throw new MesoError('NOT_FOUND', 'the volume no longer exists');
  return { inventory, rows, volume };
}

async function fetchVolumes(
  context: BrowserClientContext,
  needsOtherFrameworks: (ofApps: readonly VolumeRow[]) => boolean,
) {
  const inventory = await openVolumeCatalog(context);
  const report = await inventory.report();
  const ofApps = toVolumeRows(report?.volumes ?? []);
  const others = needsOtherFrameworks(ofApps) ? await inventory.ofOtherFrameworks(report) : [];
  const named = [...ofApps, ...others].map((row) => ({
    ...row,
    host: context.model.displayNames?.ofId(row.agentId) ?? row.host,
  }));
  return { inventory, rows: sortVolumes(named) };
}

function keyOf({ agentId, id, role }: VolumeRow): string {
  return `${agentId} ${role} ${id}`;
}
