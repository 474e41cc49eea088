/** List page for the receivers of notifications, and for the destinations that they may use. */
import { sh } from '../../../../base/text/shell-word.js';
import type { ReceiverRow } from '../../access-protocol.js';
import { ConfirmButton, DialogButton } from '../../components/confirm-button.js';
import { Panel } from '../../components/panel.js';
import { StatusLabel } from '../../components/state.js';
import { Age } from '../../live/age.js';
import { sendRequest, useClusterName } from '../../live/hooks.js';
import { usePermissionDeniedReason } from '../../shell/account.js';
import { Page } from '../../shell/page.js';
import type { GridColumn } from '../../table/columns.js';
import { Grid } from '../../table/grid.js';
import { AccessTable, actionsColumn, useAccessList } from './access-list.js';
import { AddReceiverDialog, AllowDestinationDialog } from './receiver-dialogs.js';
import { flagWords } from './words.js';

const COLUMNS: readonly GridColumn<ReceiverRow>[] = [
  { heading: 'Receiver', cardSlot: 'title', style: 'name', cell: ({ name }) => name },
  { heading: 'Problems of', cardSlot: 'left', style: 'name', cell: ({ role }) => role ?? 'whole cluster' },
  { heading: 'Format', cardSlot: 'status', cell: ({ format }) => format },
  { heading: 'URL in secret', cardSlot: 'hidden', style: 'name', cell: ({ urlSecret }) => urlSecret },
  {
    heading: 'State',
    cardSlot: 'detail',
    style: 'name',
    cell: ({ error, severity }) => <StatusLabel severity={severity}>{error ? `failing: ${error}` : 'ok'}</StatusLabel>,
  },
  { heading: 'Delivered', cardSlot: 'hidden', style: 'num', cell: ({ deliveredAt }) => <Age at={deliveredAt} /> },
];

export default function Receivers() {
  const list = useAccessList('listReceivers');
  const cluster = useClusterName();
  const isAdmin = usePermissionDeniedReason('admin') === '';
  const destinations = list.value?.destinations ?? [];
  const buttons = actionsColumn<ReceiverRow>(({ name, role, urlSecret }) => {
    const words = [name, ...flagWords('--role', role)];
    const permission = role === undefined ? 'admin' : 'operate';
    return (
      <>
        <ConfirmButton
          name="Test…"
          title={`Send a test message to ${name}?`}
          permission={permission}
          command={sh`mesoctl notify test ${words}`}
          action="Send the message"
          isNonDestructive
          onConfirm={() => sendRequest({ ask: 'testReceiver', name, role }).finally(list.refresh)}
        />
        <ConfirmButton
          name="Remove…"
          title={`Remove receiver ${name} on ${cluster}?`}
          permission={permission}
          command={sh`mesoctl notify remove ${words}`}
          action="Remove the receiver"
          onConfirm={() => sendRequest({ ask: 'removeReceiver', name, role }).finally(list.refresh)}
        >
          <p>It gets no more messages. Its URL stays in the secret {urlSecret}.</p>
        </ConfirmButton>
      </>
    );
  });
  const add = (
    <DialogButton name="Add a receiver…" permission="operate">
      {(onClose) => <AddReceiverDialog destinations={destinations} onChange={list.refresh} onClose={onClose} />}
    </DialogButton>
  );
  return (
    <Page
      title="Notifications"
      lead="Each receiver gets a message when a problem begins, and another when it is resolved."
      actions={list.value ? add : undefined}
      command="mesoctl notify list"
    >
      <AccessTable nouns="receivers" list={list} columns={[...COLUMNS, buttons]} placeholder="Filter by name or role">
        Add one to be notified in Slack, Mattermost, ntfy or Alertmanager.
      </AccessTable>
      {list.value && (isAdmin || destinations.length > 0) && (
        <Destinations all={destinations} onChange={list.refresh} />
      )}
    </Page>
  );
}

function Destinations({ all, onChange }: { readonly all: readonly string[]; readonly onChange: () => void }) {
  const cluster = useClusterName();
  const columns: readonly GridColumn<string>[] = [
    { heading: 'Destination', cardSlot: 'title', style: 'name', cell: (destination) => destination },
    {
      ...actionsColumn<string>((destination) => (
        <ConfirmButton
          name="Disallow…"
          title={`Disallow ${destination} on ${cluster}?`}
          permission="admin"
          command={sh`mesoctl notify disallow ${destination}`}
          action="Disallow the destination"
          onConfirm={() => sendRequest({ ask: 'setDestination', destination, allowed: false }).finally(onChange)}
        >
          <p>Deliveries to receivers at this destination will fail.</p>
        </ConfirmButton>
      )),
      cardSlot: 'status',
    },
  ];
  const allow = (
    <div>
      <DialogButton name="Allow a destination…" permission="admin">
        {(onClose) => <AllowDestinationDialog onChange={onChange} onClose={onClose} />}
      </DialogButton>
    </div>
  );
  return (
    <Panel
      className="destinations"
      title="Allowed destinations"
      about="The masters send messages only to these."
      side={allow}
    >
      {all.length === 0 ? (
        <p className="muted">No destination is allowed yet.</p>
      ) : (
        <Grid caption="Allowed destinations" columns={columns} rows={all} keyOf={(destination) => destination} />
      )}
    </Panel>
  );
}
