/** Serves the page that lists and deletes persistent volumes. */
import { MesoError } from '../../../base/error.js';
import { groupBy } from '../../../base/group-by.js';
import { sortVolumes, toVolumeRows, type VolumeRow } from '../../fields/services/volume-rows.js';
import {
  isDeletedWith,
  sendVolumeDeletion,
  VolumeInventory,
  volumeDeletionPrompt,
  volumeInUseError,
} from '../../operations/volumes.js';
import type { VolumeListRow } from '../../web/volumes-protocol.js';
import * as field from '../read-message.js';
import { defineRequest } from '../request-handler.js';
import type { BrowserClientContext, BrowserSubscription } from '../subscriptions/subscription.js';
import { createListSubscription, findScheduler, masterSessionOf } from './cluster-access.js';

const AGENT_UNREACHABLE = { severity: 'unknown', reason: 'its agent is unreachable' } as const;

export const VOLUME_REQUESTS = [defineRequest('deleteVolume', { key: field.text, items: field.names }, deleteVolume)];

export function subscribeToVolumes(
  context: BrowserClientContext,
  { all, text }: { readonly all: boolean; readonly text: string },
): BrowserSubscription {
  const searchable = ['reference', 'host', 'path', 'role', 'state'] as const;
  const request = { part: 'volumes', text, all } as const;
  return createListSubscription<VolumeListRow>(context, { request, searchable }, async () => {
    const { rows } = await fetchVolumes(context, () => all);
    const byInstance = groupBy(rows, ({ id, instanceId }) => instanceId ?? id);
    return rows.map((row) => {
      const { agentId, appId, backup, host, path, reference, role, size, state } = row;
      const isUnreachable = context.model.tables.agents.get(agentId)?.agent.state === 'UNREACHABLE';
      const { reason, severity } = isUnreachable && row.severity === 'normal' ? AGENT_UNREACHABLE : row;
      const siblings = byInstance.get(row.instanceId ?? row.id) ?? [];
      const deletion = volumeDeletionPrompt(
        row,
        siblings.filter((one) => isDeletedWith(row, one)),
      );
      return {
        key: keyOf(row),
        agentId,
        appId,
        backup,
        deletion,
        host,
        path,
        reason,
        reference,
        role,
        severity,
        size,
        state,
      };
    });
  });
}

async function deleteVolume(
  context: BrowserClientContext,
  { items, key }: { readonly key: string; readonly items: readonly string[] },
): Promise<string> {
  const isWanted = (row: VolumeRow) => keyOf(row) === key;
  const { inventory, rows } = await fetchVolumes(context, (ofApps) => !ofApps.some(isWanted));
  const volume = rows.find(isWanted);
  if (volume === undefined) throw new MesoError('NOT_FOUND', 'the volume no longer exists');
  if (volume.state === 'in-use') throw volumeInUseError(volume);
  const prompt = volumeDeletionPrompt(
    volume,
    rows.filter((row) => isDeletedWith(volume, row)),
  );
  if (prompt.items.join() !== items.join())
    throw new MesoError(
      'REFUSED',
      `${prompt.shown} was not deleted, because it has changed. It is now: ${prompt.items.join(', ')}`,
    );
  await sendVolumeDeletion(volume, inventory);
  return `${prompt.shown} will be deleted from ${volume.host}.`;
}

async function fetchVolumes(
  context: BrowserClientContext,
  needsOtherFrameworks: (ofApps: readonly VolumeRow[]) => boolean,
) {
  const inventory = new VolumeInventory(masterSessionOf(context), await findScheduler(context));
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
