/** List page for teams, with their members and quotas. */
import type { AmountTexts, TeamRow } from '../../access-protocol.js';
import { DialogButton } from '../../components/confirm-button.js';
import { usePermissionDeniedReason } from '../../shell/account.js';
import { Page } from '../../shell/page.js';
import type { GridColumn } from '../../table/columns.js';
import { AccessTable, actionsColumn, useAccessList } from './access-list.js';
import { DeleteTeamDialog, TeamDialog } from './team-dialogs.js';

const COLUMNS: readonly GridColumn<TeamRow>[] = [
  { heading: 'Team', cardSlot: 'title', style: 'name', cell: ({ key }) => key },
  {
    heading: 'Members',
    cardSlot: 'detail',
    style: 'name',
    cell: ({ operators, viewers }) =>
      [...operators, ...viewers.map((name) => `${name} (view)`)].join(', ') || (
        <span className="muted">no members</span>
      ),
  },
  { heading: 'Limit', cardSlot: 'left', style: 'name', label: 'limit', cell: ({ limit }) => formatAmounts(limit) },
  { heading: 'Guarantee', cardSlot: 'hidden', style: 'name', cell: ({ guarantee }) => formatAmounts(guarantee) },
  { heading: 'Domains', cardSlot: 'hidden', style: 'name', cell: ({ domains }) => domains.join(', ') },
];

function formatAmounts(amounts: AmountTexts) {
  const parts = Object.entries(amounts).map(([name, amount]) => `${name} ${amount}`);
  return parts.join(', ') || <span className="muted">none</span>;
}

export default function Teams() {
  const list = useAccessList('listTeams');
  const isAdmin = usePermissionDeniedReason('admin') === '';
  const buttons = actionsColumn<TeamRow>((team) => (
    <>
      <DialogButton name="Change…" permission="admin">
        {(onClose) => <TeamDialog team={team} onChange={list.refresh} onClose={onClose} />}
      </DialogButton>
      <DialogButton name="Delete…" permission="admin">
        {(onClose) => <DeleteTeamDialog name={team.key} onChange={list.refresh} onClose={onClose} />}
      </DialogButton>
    </>
  ));
  const add = (
    <DialogButton name="New team…" permission="admin">
      {(onClose) => <TeamDialog onChange={list.refresh} onClose={onClose} />}
    </DialogButton>
  );
  return (
    <Page
      title="Teams"
      lead="Each team has its own workloads, secrets, domains and quota, which other teams cannot see or change."
      actions={list.value ? add : undefined}
      command="mesoctl team list"
    >
      <AccessTable
        nouns="teams"
        list={list}
        columns={isAdmin ? [...COLUMNS, buttons] : COLUMNS}
        placeholder="Filter by name, member or domain"
      >
        An administrator can create a team for each group of people that shares this cluster.
      </AccessTable>
    </Page>
  );
}
