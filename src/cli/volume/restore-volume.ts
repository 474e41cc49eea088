/** Implements `volume restore`, which pipes `restic dump` into imports. */
import { MesoError } from '../../base/error.js';
import { formatLocalDateTime } from '../../base/text/format.js';
import { instanceReference, type VolumeRow, volumeToJson } from '../../views/fields/services/volume-rows.js';
import { volumeInUseError } from '../../views/operations/volumes.js';
import { withinTimeout } from '../cluster/session.js';
import { AgentVolumes } from './agent-volumes.js';
import { openWithFile, openWithSecret, resolveBackupScope, type VolumeOwner } from './backup-scope.js';
import { backupToJson } from './backup-volume.js';
import { withNewReservation } from './import-target.js';
import { importArchive } from './import-volume.js';
import { planRestore } from './restore-plan.js';
import { runTransfer } from './run-transfer.js';
import { type VolumeCatalog, type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';
import { requireOne } from './volume-reference.js';

interface RestoreFlags extends VolumeFlags {
  readonly 'env-file'?: string | undefined;
  readonly from?: string | undefined;
  readonly replace: boolean;
}

/** Restores the volumes from backup `id`, or from their newest backups. Returns the exit status. */
export function restoreVolumes(reference: string, id: string | undefined, flags: RestoreFlags): Promise<number> {
  const { agent, 'env-file': file, from, replace } = flags;
  return withVolumeCatalog(flags, async (catalog) => {
    const scope = await resolveBackupScope(reference, catalog);
    const restic = await (file === undefined ? openWithSecret(scope, catalog) : openWithFile(file));
    const all = await restic.snapshots((unreadable) => {
      const message = `cannot find the newest backup, because the snapshots ${unreadable.join(', ')} are unreadable`;
      if (id === undefined) throw new MesoError('REFUSED', `${message}: try again, or name the ID of a backup`);
    });
    const steps = planRestore(scope, all, { agent, from, id });
    for (const { snapshots, target } of steps)
      if (snapshots.size > 0 && target?.state === 'in-use') throw volumeInUseError(target);
    return runTransfer(`Restoring ${scope.name}`, catalog.cluster, async (transfer) => {
      const restored: object[] = [];
      const warnings = scope.owners
        .filter((owner) => id !== undefined && !steps.some((step) => step.owner === owner))
        .map(({ app }) => `Warning: ${app} is not in backup ${id}, and was not restored.`);
      for (const { omitted, owner, snapshots, target } of steps) {
        if (omitted.length > 0)
          warnings.push(
            `Warning: the backups of other instances of ${owner.app} were not restored: ${omitted.join(', ')}. If you need them, start more instances, scale to 0, and restore with --replace.`,
          );
        if (snapshots.size === 0) {
          warnings.push(
            `Warning: ${target ? instanceReference(target) : `an instance of ${owner.app}`} has no backup, and was not restored.`,
          );
          continue;
        }
        const instance = instanceReference(target ?? (await createInstance(owner, agent, catalog, transfer.signal)));
        for (const [index, [name, snapshot]] of [...snapshots].entries()) {
          const { backup, bytes, snapshotId, timeMs } = snapshot;
          const volume = owner.app.includes(':') ? `/${instance}` : `/${instance}:${name}`;
          transfer.report(
            `Restoring ${volume.slice(1)} from backup ${backup} of ${formatLocalDateTime(timeMs / 1000)}.`,
          );
          const archive = transfer.count(
            restic.stream(['dump', '--no-lock', snapshotId, `/${snapshot.name}.tar`]),
            bytes,
          );
          const options = { agent, replace, finish: index === snapshots.size - 1, signal: transfer.signal };
          const { messages, row, summary } = await importArchive(volume, archive, options, catalog);
          for (const line of [...summary, ...(options.finish ? messages : [])]) transfer.report(line);
          restored.push({ volume: volumeToJson(row), backup: backupToJson(snapshot) });
        }
      }
      return { messages: warnings, json: flags.json ? restored : undefined };
    });
  });
}

/**
 * Creates an instance's volumes on the agent `wanted`, or else on the agent of the app's shared volumes. Without
 * either, tries the active agents, those with the fewest volumes first.
 */
async function createInstance(
  owner: VolumeOwner,
  wanted: string | undefined,
  catalog: VolumeCatalog,
  signal: AbortSignal,
): Promise<VolumeRow> {
  const { client, timeoutMs } = catalog.cluster;
  const volumes = (await catalog.report())?.volumes ?? [];
  const load = (id: string) => volumes.filter(({ agentId }) => agentId === id).length;
  const agents = await withinTimeout(timeoutMs, 'the list of agents', (timeout) =>
    client.getAgents({ signal: timeout }),
  );
  const ids = agents
    .flatMap(({ active, agent_info }) => (active && agent_info.id?.value) || [])
    .sort((a, b) => load(a) - load(b));
  let failure = new MesoError('REFUSED', `cannot create the volumes of ${owner.app}: the cluster has no active agent`);
  for (const id of [wanted ?? owner.agentId ?? ids].flat()) {
    try {
      const request = { appId: `/${owner.app}`, agent: await AgentVolumes.find(id, catalog), signal };
      return await withNewReservation(request, catalog, async (rows) => requireOne(rows.slice(0, 1), owner.app));
    } catch (error) {
      if (!(error instanceof MesoError) || error.code !== 'REFUSED') throw error;
      failure = error;
    }
  }
  throw failure;
}
