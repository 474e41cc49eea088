/** Detail page of a volume: its use, the services that mount it, and its backups. */
import { useEffect } from 'react';
import { formatBytes, formatMegabytes, formatPercent } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { CapacityBar } from '../components/capacity-bar.js';
import { DialogButton } from '../components/confirm-button.js';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { EntityLink } from '../components/entity-link.js';
import { Panel, PropertyList } from '../components/panel.js';
import { formatRequestError, useRequest, useSubscription } from '../live/hooks.js';
import type { PageProps } from '../routes.js';
import { ForOperators, usePermissionDeniedReason } from '../shell/account.js';
import { Page } from '../shell/page.js';
import { detailPath, Link, navigate, useQueryParam } from '../shell/router.js';
import type { VolumeListRow } from '../volumes-protocol.js';
import { ActivityPanel } from './volumes/activity-panel.js';
import { BackupDialog } from './volumes/backup-dialog.js';
import { BackupsPanel } from './volumes/backups-panel.js';
import { DeleteVolumeDialog } from './volumes/delete-dialog.js';
import { DismissButton } from './volumes/dismiss-button.js';
import { useBackupList } from './volumes/use-backup-list.js';
import { useVolumeActivity, type VolumeActivity } from './volumes/use-volume-activity.js';
import { LastBackup, LastWrite, VolumeApp, VolumeState } from './volumes/volume-fields.js';
import './volumes/volumes.css';

const BYTES_PER_MB = 1024 ** 2;
const CRUMBS = <Link to="/volumes">Volumes</Link>;

export default function Volume({ params: { volume = '' } }: PageProps) {
  return <VolumePage key={volume} reference={volume} />;
}

function VolumePage({ reference }: { readonly reference: string }) {
  // Only the links to the volumes of other frameworks name an agent.
  const [agent] = useQueryParam('agent');
  const payload = useSubscription({ part: 'volumes', text: reference, all: agent !== '' });
  const mayBackUp = usePermissionDeniedReason() === '';
  // The activity outlives the row, because a restore onto another agent replaces the volume.
  const activity = useVolumeActivity(reference, mayBackUp && agent === '');
  if (payload === undefined) return <LoadingSkeleton lines={8} />;
  const volume = payload.rows.find(
    (row) => [row.reference, row.alias].includes(reference) && (agent === '' || row.agentId === agent),
  );
  if (volume !== undefined) return <FoundVolume volume={volume} error={payload.error} activity={activity} />;
  return (
    <Page title={reference} crumbs={CRUMBS} command="mesoctl volume list">
      <ActivityPanel activity={activity} />
      <ReadError error={payload.error} />
      {payload.error === '' && (
        <EmptyState title="No such volume">
          It was deleted or moved to another agent, or belongs to a role that you cannot view.
        </EmptyState>
      )}
    </Page>
  );
}

interface FoundVolumeProps {
  readonly volume: VolumeListRow;
  readonly error: string;
  readonly activity: VolumeActivity;
}

function FoundVolume({ volume, error, activity }: FoundVolumeProps) {
  const { appId, backup, host, reference, severity, state } = volume;
  const isOperator = usePermissionDeniedReason('operate') === '';
  const canHaveBackups = appId !== undefined && state !== 'orphaned';
  const listing = useBackupList(volume, isOperator && canHaveBackups);
  const { kind, state: outcome } = activity.operation ?? {};
  const hasFailedBackup = kind === 'backup' && outcome === 'failed';
  // biome-ignore lint/correctness/useExhaustiveDependencies: a failed backup may have created the repository
  useEffect(() => {
    if (hasFailedBackup) listing.reload();
  }, [hasFailedBackup]);
  const actions = !activity.isBusy && (
    <ForOperators>
      {backup !== undefined && (
        <DialogButton name="Back up now…">
          {(onClose) => <BackupDialog volume={volume} listing={listing} activity={activity} onClose={onClose} />}
        </DialogButton>
      )}
      {volume.isLeftBehind && <DismissButton volume={volume} />}
      {state !== 'deleting' && (
        <DialogButton name="Delete…" permission="operate">
          {(onClose) => <DeleteVolumeDialog volume={volume} onDeleted={() => navigate('/volumes')} onClose={onClose} />}
        </DialogButton>
      )}
    </ForOperators>
  );
  return (
    <Page
      title={reference}
      severity={severity}
      lead={
        <>
          <VolumeState volume={volume} />. {state === 'spare' && 'No task uses it now. '}
          {volume.isLeftBehind && 'It may have the only record of some writes. '}
          {volume.storage
            ? `Its data is on network storage, and its holder is ${host}.`
            : `Its data ${state === 'lost' ? 'was' : 'is'} on ${host}.`}
        </>
      }
      crumbs={CRUMBS}
      actions={actions}
      command={sh`mesoctl volume show ${reference}`}
    >
      <ReadError error={error} />
      <ActivityPanel activity={activity} />
      <div className="cols">
        <Details volume={volume} isBusy={activity.isBusy} />
        <BackupsPanel volume={volume} listing={listing} activity={activity} />
      </div>
    </Page>
  );
}

function ReadError({ error }: { readonly error: string }) {
  if (error === '') return null;
  return (
    <EmptyState title="Cannot read the volume" severity="unknown">
      {error}
    </EmptyState>
  );
}

function Details({ volume, isBusy }: { readonly volume: VolumeListRow; readonly isBusy: boolean }) {
  const { agentId, backup, host, mounts, path, role, state, storage } = volume;
  const users = mounts.map((mount) => (
    <p key={`${mount.appId} ${mount.path}`}>
      <VolumeApp id={mount.appId} state={state} /> at <code>{mount.path}</code>
    </p>
  ));
  const lastBackup = backup && (
    <>
      <LastBackup backup={backup} /> · <Link to={detailPath('jobs', backup.jobId)}>Backup job</Link>
    </>
  );
  return (
    <Panel title="Details" wide={5}>
      <PropertyList
        items={[
          ['Used', <Use key="use" volume={volume} isBusy={isBusy} />],
          users.length > 0 ? [state === 'orphaned' ? 'Was used by' : 'Used by', users] : ['Path', path],
          ['Last written', <LastWrite key="written" volume={volume} />],
          ['Last backup', lastBackup],
          [
            'Agent',
            <EntityLink key="agent" table="agents" id={agentId}>
              {host}
            </EntityLink>,
          ],
          ['Class', storage?.className],
          ['Storage', storage?.state],
          ['Provider ID', storage?.providerId],
          ['Role', role],
        ]}
      />
    </Panel>
  );
}

/** The agent reads the whole volume to measure it, so this happens only on opening and after a backup or restore. */
function Use({ volume: { key, size }, isBusy }: { readonly volume: VolumeListRow; readonly isBusy: boolean }) {
  const measured = useRequest(isBusy ? undefined : { ask: 'measureVolume', key });
  const ofSize = size === undefined ? '' : ` of ${formatMegabytes(size)}`;
  if (measured.state === 'pending') return `…${ofSize}`;
  if (measured.state === 'error') return `An unknown part${ofSize}: ${formatRequestError(measured.error)}`;
  const { usedBytes } = measured.value;
  if (size === undefined) return formatBytes(usedBytes);
  const percent = formatPercent(usedBytes, size * BYTES_PER_MB);
  return (
    <div className="volume-use">
      {formatBytes(usedBytes)}
      {ofSize} ({percent})
      <CapacityBar size="thin" total={size * BYTES_PER_MB} allocated={usedBytes} label={`${percent} used`} />
    </div>
  );
}
