/** Describes a restore for its confirmation, and makes sure that the confirmed one is what runs. */
import { MesoError } from '../../../base/error.js';
import { formatBytes, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import { splitSharedVolume } from '../../../services/spec/shared-volumes.js';
import { instanceReference, type VolumeRow } from '../../fields/services/volume-rows.js';
import {
  listRestoreTargets,
  listRestoreWarnings,
  type PreparedRestore,
  restoreCommandOf,
} from '../../operations/volumes/restore-backups.js';
import type { VolumeCatalog } from '../../operations/volumes/volume-catalog.js';
import type { RestorePlan, VolumeUser } from '../../web/backups-protocol.js';

export async function describeRestore(restore: PreparedRestore, catalog: VolumeCatalog): Promise<RestorePlan> {
  const { request, scope } = restore;
  const targets = listRestoreTargets(restore);
  const isGone = ({ obstacle, state }: VolumeRow) => state === 'lost' || obstacle === 'away' || obstacle === 'absent';
  return {
    text: `Replace the data of ${scope.name} with backup ${request.id}? Everything written since that backup is lost.`,
    items: listItems(restore),
    name: scope.name,
    warnings: listRestoreWarnings(restore),
    mustStop: await listRunningUsers(targets, catalog),
    needsAgent: request.agent === undefined && targets.some(isGone),
    command: restoreCommandOf(request),
  };
}

export function requireConfirmedItems(restore: PreparedRestore, confirmed: readonly string[]): void {
  const items = listItems(restore);
  if (items.join('\n') === confirmed.join('\n')) return;
  const message = `${restore.scope.name} was not restored, because the plan has changed. It is now: ${items.join(', ')}`;
  throw new MesoError('REFUSED', message);
}

function listItems({ request, steps }: PreparedRestore): readonly string[] {
  return steps.flatMap(({ owner, snapshots, target }) =>
    Array.from(snapshots, ([name, { backup, bytes }]) => {
      const volume = owner.app.includes(':') ? owner.app : `${target ? instanceReference(target) : owner.app}:${name}`;
      return `${volume} on ${request.agent ?? target?.host ?? 'a free agent'} gets ${formatBytes(bytes)} from backup ${backup}`;
    }),
  );
}

/** Returns the projects and apps that use the volumes, and that have not been told to stop. */
async function listRunningUsers(targets: readonly VolumeRow[], catalog: VolumeCatalog): Promise<readonly VolumeUser[]> {
  const users = new Map<string, VolumeUser>();
  for (const appId of new Set(targets.flatMap((row) => (row.state === 'in-use' && row.appId) || []))) {
    const shared = sharedVolumeIn({ appId });
    if (shared === undefined) {
      const { instances = 0 } =
        (await catalog.callServices((services, signal) => services.app(appId, signal)))?.spec ?? {};
      const command = sh`mesoctl app scale ${workloadName(appId)} 0`;
      if (instances > 0) users.set(appId, { kind: 'app', id: appId, instances, command });
    } else {
      const { project: name } = splitSharedVolume(shared);
      const project = await catalog.callServices(({ native }, signal) => native.project({ name }, signal));
      if (!project?.stopped) users.set(name, { kind: 'project', name, command: sh`mesoctl project stop ${name}` });
    }
  }
  const all = [...users.values()];
  // The volumes belong to one project, whose stop also stops its apps.
  return all.some(({ kind }) => kind === 'project') ? all.filter(({ kind }) => kind === 'project') : all;
}
