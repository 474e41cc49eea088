/** Lists a volume's backups, each with a button that restores it, or explains how to set up backups. */
import { useState } from 'react';
import { formatBytes, formatLocalDateTime } from '../../../../base/text/format.js';
import type { BackupRow } from '../../backups-protocol.js';
import { renderWithDimmedUnit } from '../../components/amount.js';
import { EmptyState } from '../../components/empty-state.js';
import { Panel } from '../../components/panel.js';
import { SeverityGlyph } from '../../components/state.js';
import { Age } from '../../live/age.js';
import { formatRequestError } from '../../live/hooks.js';
import { usePermissionDeniedReason } from '../../shell/account.js';
import type { GridColumn } from '../../table/columns.js';
import { Grid } from '../../table/grid.js';
import type { VolumeListRow } from '../../volumes-protocol.js';
import { BackupSetup } from './backup-setup.js';
import { RestoreDialog } from './restore-dialog.js';
import type { BackupListing } from './use-backup-list.js';
import type { VolumeActivity } from './use-volume-activity.js';

const COLUMNS: readonly GridColumn<BackupRow>[] = [
  { heading: 'Time', cardSlot: 'title', cell: ({ at }) => formatLocalDateTime(at / 1000) },
  { heading: 'Age', cardSlot: 'status', style: 'num', cell: ({ at }) => <Age at={at / 1000} /> },
  { heading: 'ID', cardSlot: 'left', style: 'name', cell: ({ id }) => <span className="id">{id}</span> },
  { heading: 'Size', cardSlot: 'right', style: 'num', cell: ({ bytes }) => renderWithDimmedUnit(formatBytes(bytes)) },
];
const LOSS_COLUMN: GridColumn<BackupRow> = {
  heading: 'Loss',
  cardSlot: 'detail',
  cell: ({ loss }) =>
    loss && (
      <div className="backup-source">
        <SeverityGlyph severity="waiting" /> The volume {loss}
      </div>
    ),
};
/** The codes with which the master reports that no definition has backup settings for the volume. */
const NOT_SET_UP: readonly string[] = ['REFUSED', 'NOT_FOUND'];

interface BackupsPanelProps {
  readonly volume: VolumeListRow;
  readonly listing: BackupListing;
  readonly activity: VolumeActivity;
}

export function BackupsPanel(props: BackupsPanelProps) {
  const { isLoading, reload, result } = props.listing;
  const isDenied = usePermissionDeniedReason('operate') !== '';
  // A volume without a backup job may still have backups, for example if it was lost with its agent.
  const isNotSetUp =
    props.volume.backup === undefined &&
    (isDenied || (result.state === 'error' && NOT_SET_UP.includes(result.error.code)));
  const refresh = !isDenied && !isNotSetUp && (
    <button type="button" className="btn" disabled={isLoading} onClick={reload}>
      {isLoading ? 'Loading…' : 'Refresh'}
    </button>
  );
  return (
    <Panel title="Backups" side={refresh} wide={7}>
      {isNotSetUp ? (
        <BackupSetup volume={props.volume} />
      ) : isDenied ? (
        <p>Listing the backups reads their secret, which requires the level operate.</p>
      ) : (
        <Backups {...props} />
      )}
    </Panel>
  );
}

function Backups({ volume, listing: { isLoading, result }, activity }: BackupsPanelProps) {
  const [restoring, setRestoring] = useState<BackupRow>();
  const { backups = [], missingRepository } = result.state === 'success' ? result.value : {};
  if (isLoading && backups.length === 0) return <p role="status">Reading the backup repository…</p>;
  if (result.state === 'error')
    return (
      <EmptyState title="Cannot list the backups" severity="unknown">
        {formatRequestError(result.error)}
      </EmptyState>
    );
  if (backups.length === 0)
    return (
      <>
        <EmptyState title={missingRepository === undefined ? 'No backups yet' : 'No backup repository was found'}>
          {missingRepository === undefined
            ? 'Make the first one with Back up now.'
            : 'If this is the first backup, Back up now creates the repository. Otherwise, check the settings in the backup secret.'}
        </EmptyState>
        {missingRepository !== undefined && (
          <details className="volume-activity">
            <summary>restic's message</summary>
            <pre>{missingRepository}</pre>
          </details>
        )}
      </>
    );
  const restore: GridColumn<BackupRow> = {
    heading: 'Actions',
    isHeadingHidden: true,
    cardSlot: 'detail',
    style: 'num',
    cell: (backup) => (
      <button type="button" className="btn" disabled={activity.isBusy} onClick={() => setRestoring(backup)}>
        Restore…
      </button>
    ),
  };
  return (
    <>
      <Grid
        caption="Backups"
        columns={[
          ...COLUMNS,
          ...listSourceColumn(volume, backups),
          ...(backups.some(({ loss }) => loss) ? [LOSS_COLUMN] : []),
          restore,
        ]}
        rows={backups}
        keyOf={({ app, id, instance, volume: name }) => `${id} ${app} ${instance} ${name}`}
      />
      {restoring && (
        <RestoreDialog volume={volume} backup={restoring} activity={activity} onClose={() => setRestoring(undefined)} />
      )}
    </>
  );
}

/** The list has the backups of all instances and volumes of an app, so it names their source if they could be mistaken. */
function listSourceColumn({ reference }: VolumeListRow, backups: readonly BackupRow[]): GridColumn<BackupRow>[] {
  // The copies of a shared volume have one history.
  const isForeign = ({ app, instance }: BackupRow) =>
    !app.includes(':') && reference.split(':')[0] !== `${app}/${instance}`;
  const showsInstance = backups.some(isForeign);
  const showsVolume = backups.some(({ volume }) => volume !== backups[0]?.volume);
  const cell = (backup: BackupRow) => (
    <div className="backup-source">
      {showsVolume && `${backup.volume}${showsInstance ? ' of ' : ''}`}
      {showsInstance && (isForeign(backup) ? <b>another instance, {backup.instance}</b> : 'this instance')}
    </div>
  );
  return showsInstance || showsVolume ? [{ heading: 'Source', cardSlot: 'detail', cell }] : [];
}
