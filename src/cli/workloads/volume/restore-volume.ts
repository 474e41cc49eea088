/** Implements `volume restore`, which pipes `restic dump` into imports. */
import { MesoError } from '../../../base/error.js';
import type { Restic } from '../../../runtime/volumes/backup/restic.js';
import { volumeToJson } from '../../../views/fields/services/volume-rows.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import type { BackupRepository } from '../../../views/operations/volumes/backup-repository.js';
import { type BackupScope, resolveBackupScope } from '../../../views/operations/volumes/backup-scope.js';
import {
  listRestoreWarnings,
  prepareRestore,
  requireUnusedTargets,
  runRestore,
} from '../../../views/operations/volumes/restore-backups.js';
import { backupToJson } from './backup-volume.js';
import { uploadArchive } from './import-volume.js';
import { openWithFile, openWithSecret } from './local-repository.js';
import { runTransfer, type Transfer } from './run-transfer.js';
import { type CliVolumeCatalog, type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';

interface RestoreFlags extends VolumeFlags {
  readonly 'env-file'?: string | undefined;
  readonly from?: string | undefined;
  readonly replace: boolean;
}

/** Restores the volumes from backup `id`, or from their newest backups. Returns the exit status. */
export function restoreVolumes(reference: string, id: string | undefined, flags: RestoreFlags): Promise<number> {
  const { 'env-file': file, replace } = flags;
  return withVolumeCatalog(flags, async (catalog) => {
    const scope = await resolveBackupScope(reference, catalog, { isDestructive: replace });
    const restic = await (file === undefined
      ? openWithSecret(await findSourceScope(scope, flags, catalog), catalog)
      : openWithFile(file, catalog.cluster.console));
    const restore = await prepareRestore({ ...flags, id, reference }, scope, restic);
    requireUnusedTargets(restore);
    return runTransfer(`Restoring ${scope.name}`, catalog.cluster, async (transfer) => {
      const { report, signal } = transfer;
      const restored = await runRestore(restore, { catalog, report, repository: uploadFrom(restic, transfer), signal });
      return {
        messages: listRestoreWarnings(restore).map((text) => `Warning: ${text}`),
        json: flags.json
          ? restored.map(({ row, snapshot }) => ({ volume: volumeToJson(row), backup: backupToJson(snapshot) }))
          : undefined,
      };
    });
  });
}

function uploadFrom(restic: Restic, { count }: Transfer): Pick<BackupRepository, 'importSnapshot'> {
  return {
    importSnapshot(snapshot, target, options) {
      async function* archive() {
        yield* count(restic.dump(snapshot), snapshot.bytes);
        options.onSent();
      }
      return uploadArchive(target, archive(), options);
    },
  };
}

/** Returns the scope whose secret opens the repository. Without backups of its own, the target uses those of `--from`. */
async function findSourceScope(
  target: BackupScope,
  { from }: RestoreFlags,
  catalog: CliVolumeCatalog,
): Promise<BackupScope> {
  if (target.secret !== undefined || from === undefined) return target;
  return resolveBackupScope(from, catalog, { ...NON_DESTRUCTIVE, includesExcluded: true }).catch((error: unknown) => {
    if (error instanceof MesoError && error.code === 'NOT_FOUND') return target;
    throw error;
  });
}
