/** Decides whether a backup that a restore takes was made after a loss that still matters. Pure. */
import { type BackupLoss, isBeforeAcceptedLoss, type Snapshot } from '../../../wire/backup-snapshot.js';
import { shortInstanceId } from '../../fields/services/app-volumes.js';
import type { VolumeOwner } from './backup-scope.js';

/**
 * Returns the loss that the snapshot records, if it is restored into the owner's volume `name`. Undefined if that
 * volume is a cache, the operator has accepted the loss since, or the repository has no backup from before it.
 */
export function findUnresolvedLoss(
  snapshot: Snapshot,
  { name, owner }: { readonly name: string; readonly owner: VolumeOwner },
  all: readonly Snapshot[],
): BackupLoss | undefined {
  if (snapshot.loss === undefined || owner.protection?.[name] === false) return undefined;
  const source = owner.rows.find(
    (row) =>
      row.name === snapshot.name &&
      row.instanceId !== undefined &&
      shortInstanceId({ instanceId: row.instanceId }) === snapshot.instance,
  );
  const retained = snapshot.loss.retained.filter((id) =>
    all.some((one) => one.backup === id && one.name === snapshot.name && !isBeforeAcceptedLoss(one, source?.loss)),
  );
  return retained.length > 0 ? { ...snapshot.loss, retained } : undefined;
}
