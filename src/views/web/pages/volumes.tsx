/** List page for persistent volumes, on which those that no task uses can be deleted. */
import { useState } from 'react';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { FormattedSize } from '../components/amount.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { EntityLink } from '../components/entity-link.js';
import { ListPage } from '../components/list-page.js';
import { capitalize, StatusLabel } from '../components/state.js';
import { Age } from '../live/age.js';
import { sendRequest, useClusterName, useSubscription } from '../live/hooks.js';
import { ForOperators } from '../shell/account.js';
import { useQueryParam } from '../shell/router.js';
import type { GridColumn } from '../table/columns.js';
import type { VolumeListRow } from '../volumes-protocol.js';
import { AppLink } from './apps/app-links.js';

const COLUMNS: readonly GridColumn<VolumeListRow>[] = [
  {
    heading: 'Volume',
    cardSlot: 'title',
    style: 'name',
    cell: ({ reference }) => <span className="id">{reference}</span>,
  },
  {
    heading: 'State',
    cardSlot: 'status',
    style: 'name',
    cell: ({ reason, severity, state }) => (
      <StatusLabel severity={severity}>
        {capitalize(state.replace('-', ' '))}
        {reason && `: ${reason}`}
      </StatusLabel>
    ),
  },
  {
    heading: 'App',
    cardSlot: 'hidden',
    style: 'name',
    cell: ({ appId, state }) =>
      appId === undefined || state === 'orphaned' ? appId && workloadName(appId) : <AppLink id={appId} />,
  },
  {
    heading: 'Agent',
    cardSlot: 'left',
    style: 'name',
    cell: ({ agentId, host }) => (
      <EntityLink table="agents" id={agentId}>
        {host}
      </EntityLink>
    ),
  },
  { heading: 'Path', cardSlot: 'detail', style: 'name', label: 'path', cell: ({ path }) => path },
  { heading: 'Role', cardSlot: 'hidden', style: 'name', cell: ({ role }) => role },
  {
    heading: 'Size',
    cardSlot: 'right',
    style: 'num',
    cell: ({ size }) => size !== undefined && <FormattedSize mb={size} />,
  },
  {
    heading: 'Backup',
    cardSlot: 'hidden',
    style: 'num',
    cell: ({ backup }) => backup && (backup.lastAt === undefined ? 'never' : <Age at={backup.lastAt / 1000} />),
  },
];

export default function Volumes() {
  const [text] = useQueryParam('filter');
  const [all, setAll] = useQueryParam('all');
  const payload = useSubscription({ part: 'volumes', text, all: all !== '' });
  // The dialog keeps the row as it was when the user chose it, so that the master can detect a change.
  const [deleting, setDeleting] = useState<VolumeListRow>();
  const cluster = useClusterName();
  const actions: GridColumn<VolumeListRow> = {
    heading: 'Actions',
    isHeadingHidden: true,
    cardSlot: 'detail',
    style: 'num',
    cell: (row) =>
      row.state !== 'in-use' &&
      row.state !== 'deleting' && (
        <ForOperators>
          <button type="button" className="btn" onClick={() => setDeleting(row)}>
            Delete…
          </button>
        </ForOperators>
      ),
  };
  return (
    <>
      <ListPage
        noun="volume"
        lead="A volume keeps an instance's data on one agent. No app uses an orphaned volume, which occupies its disk until you delete it."
        payload={payload}
        columns={[...COLUMNS, actions]}
        placeholder="Filter by app, agent or state"
        example="mesoctl app run NAME --image IMAGE -v data:/data"
      >
        <label>
          <input
            type="checkbox"
            checked={all !== ''}
            onChange={(event) => setAll(event.target.checked ? 'true' : '')}
          />{' '}
          Include other frameworks
        </label>
      </ListPage>
      {deleting && (
        <ConfirmDialog
          title={deleting.deletion.text}
          names={deleting.deletion.items}
          typed={deleting.deletion.name}
          action="Delete the data"
          onConfirm={() => sendRequest({ ask: 'deleteVolume', key: deleting.key, items: deleting.deletion.items })}
          onClose={() => setDeleting(undefined)}
        >
          <p>
            The data is removed from {cluster} and cannot be recovered. To keep a copy, first run{' '}
            <code>{sh`mesoctl volume export ${deleting.reference} FILE`}</code>
          </p>
        </ConfirmDialog>
      )}
    </>
  );
}
