/** The confirmation that deletes a volume. */
import { useState } from 'react';
import { sh } from '../../../../base/text/shell-word.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { sendRequest, useClusterName } from '../../live/hooks.js';
import type { VolumeListRow } from '../../volumes-protocol.js';

interface DeleteVolumeDialogProps {
  /** It is read only on mount, so that the master can detect a change during the confirmation. */
  readonly volume: VolumeListRow;
  readonly onDeleted?: () => void;
  readonly onClose: () => void;
}

export function DeleteVolumeDialog({ volume, onDeleted, onClose }: DeleteVolumeDialogProps) {
  const [{ agentId, appId, deletion, key, reference, state }] = useState(volume);
  const cluster = useClusterName();
  const isInUse = state === 'in-use';
  const agentFlag = appId === undefined ? sh` --agent ${agentId}` : '';
  const confirm = async () => {
    const message = await sendRequest({ ask: 'deleteVolume', key, items: deletion.items });
    onDeleted?.();
    return message;
  };
  return (
    <ConfirmDialog
      title={deletion.text}
      names={deletion.items}
      {...(!isInUse && { typed: deletion.name })}
      isDisabled={isInUse}
      command={sh`mesoctl volume delete ${deletion.shown}` + agentFlag}
      action="Delete the data"
      onConfirm={confirm}
      onClose={onClose}
    >
      {isInUse && (
        <p>
          <b>A task uses this volume.</b> To delete the volume, first stop its project or scale its app to 0.
        </p>
      )}
      <p>
        The data is removed from {cluster} and cannot be recovered. To keep a copy, first run{' '}
        <code>{sh`mesoctl volume export ${reference} FILE` + agentFlag}</code>
      </p>
    </ConfirmDialog>
  );
}
