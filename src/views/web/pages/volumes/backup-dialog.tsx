/** The confirmation that starts a backup. */
import { useState } from 'react';
import { backupCommandOf, backupReferenceOf } from '../../../fields/services/backup-commands.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import type { VolumeListRow } from '../../volumes-protocol.js';
import type { BackupListing } from './use-backup-list.js';
import type { VolumeActivity } from './use-volume-activity.js';

interface BackupDialogProps {
  readonly volume: VolumeListRow;
  readonly listing: BackupListing;
  readonly activity: VolumeActivity;
  readonly onClose: () => void;
}

export function BackupDialog({ volume, listing, activity, onClose }: BackupDialogProps) {
  const { backup } = volume;
  const reference = backupReferenceOf(volume.reference);
  const isFirst = backup?.lastAt === undefined;
  const isChecking = isFirst && listing.isLoading;
  // If the volume has had a backup, a repository that seems to be missing is more likely unreachable.
  const offersInit =
    isFirst && listing.result.state === 'success' && listing.result.value.missingRepository !== undefined;
  const backups = listing.result.state === 'success' ? listing.result.value.backups : [];
  // Only the newest backup of a volume says whether its loss is still unresolved.
  const hasLoss = backups.some(
    (one) =>
      one.loss && one === backups.find((other) => other.instance === one.instance && other.volume === one.volume),
  );
  const [wantsInit, setWantsInit] = useState(true);
  const [acceptShrink, setAcceptShrink] = useState(false);
  const init = offersInit && wantsInit;
  return (
    <ConfirmDialog
      title={`Back up ${reference} now?`}
      command={backupCommandOf(reference, { acceptShrink, init })}
      action="Back up"
      isNonDestructive
      isDisabled={isChecking}
      onConfirm={() => activity.backUp({ init, acceptShrink }).then(() => `The backup of ${reference} has begun.`)}
      onClose={onClose}
    >
      <p>
        The services that mount it keep running. Unless they have a backup command, they pause briefly while the volume
        is cloned.
      </p>
      {isChecking && <p role="status">Looking for the backup repository…</p>}
      {!isChecking && offersInit && (
        <div className="fields">
          <label>
            <input type="checkbox" checked={wantsInit} onChange={({ target }) => setWantsInit(target.checked)} /> Create
            the repository first
          </label>
          <p className="hint">
            restic found no repository. Create one only if this location has never held backups, because a failure can
            damage an existing repository.
          </p>
        </div>
      )}
      {hasLoss && (
        <div className="fields">
          <label>
            <input type="checkbox" checked={acceptShrink} onChange={({ target }) => setAcceptShrink(target.checked)} />{' '}
            Accept that the volume has lost data, and stop retaining the backup from before
          </label>
        </div>
      )}
    </ConfirmDialog>
  );
}
