/** Role list page, most severe tree first, with actual and fair shares, guarantees and limits. */
import { useState } from 'react';
import { formatCount, formatPercent } from '../../../base/text/format.js';
import { FormattedSize } from '../components/amount.js';
import { CapacityBar } from '../components/capacity-bar.js';
import { ConfirmButton } from '../components/confirm-button.js';
import { EmptyState } from '../components/empty-state.js';
import { EntityLink, entityPath } from '../components/entity-link.js';
import { capitalize, StatusLabel } from '../components/state.js';
import { useSubscription } from '../live/hooks.js';
import type { TablePayload, TableRow } from '../protocol.js';
import { Page } from '../shell/page.js';
import { Link, navigate, useQueryParam } from '../shell/router.js';
import { fieldColumn, type LiveColumn } from '../table/columns.js';
import { FilterBar } from '../table/filter-bar.js';
import { LiveTable, RowCount, useLiveTable } from '../table/live-table.js';
import { NoFilterMatches } from '../table/no-filter-matches.js';
import { ROLE_STATUS_JSON_KEYS, roleRecordFromRow, roleStatusPhrase } from './role/status.js';

const COLUMNS: readonly LiveColumn[] = [
  fieldColumn('role', 'Role', 'title', { style: 'name', cell: (row) => <RoleName name={row.key} /> }),
  fieldColumn('note', 'State', 'status', {
    cell: (row) => <StatusLabel severity={row.severity}>{capitalize(row.note)}</StatusLabel>,
  }),
  fieldColumn('weight', 'Weight', 'hidden', { style: 'num' }),
  fieldColumn('cpu', 'CPU', 'left', { style: 'num', label: 'cpu' }),
  fieldColumn('guarantee', 'CPU guaranteed', 'hidden', { style: 'num' }),
  fieldColumn('limit', 'CPU limit', 'hidden', { style: 'num' }),
  fieldColumn('reserved', 'Reserved', 'hidden', { style: 'num low-priority' }),
  fieldColumn('mem', 'Memory', 'hidden', {
    style: 'num low-priority',
    cell: (row) => <FormattedSize mb={roleRecordFromRow(row).allocated.mem_mb} />,
  }),
  fieldColumn('share', 'Share', 'right', { style: 'num', label: 'share' }),
  fieldColumn('fair', 'Versus fair share', 'detail', { style: 'wide', cell: renderShareBar }),
];

/** Renders a role name with its parent path dimmed, because the rows above already show the parents. */
function RoleName({ name }: { readonly name: string }) {
  const slash = name.lastIndexOf('/') + 1;
  return (
    <EntityLink table="roles" id={name}>
      {slash > 0 && <span className="muted">{name.slice(0, slash)}</span>}
      {name.slice(slash)}
    </EntityLink>
  );
}

function renderShareBar(row: TableRow) {
  const { dominant_share: has, fair_share: fair } = roleRecordFromRow(row);
  const label = `share ${formatPercent(has)}${fair === null ? '' : `, fair share ${formatPercent(fair)}`}`;
  return <CapacityBar total={1} allocated={has} mark={fair ?? undefined} label={label} />;
}

const MAX_PROBLEM_ROLES = 50;

export default function Roles() {
  const withProblems = useSubscription({
    part: 'table',
    table: 'roles',
    filter: 'severity!=normal',
    from: 0,
    count: MAX_PROBLEM_ROLES,
    columns: [],
    facts: ROLE_STATUS_JSON_KEYS,
  });
  const [filter, setFilter] = useQueryParam('filter');
  const view = useLiveTable({ table: 'roles', columns: COLUMNS, facts: ROLE_STATUS_JSON_KEYS, filter });
  return (
    <Page {...headOf(withProblems, view.payload?.total)} command="mesoctl role list" actions={<OtherRole />}>
      <FilterBar
        table="roles"
        filter={filter}
        error={view.payload?.filterError ?? ''}
        example="cpu>10, share>5%"
        choices={[
          { name: 'All', count: view.payload?.total, filter: '' },
          { name: 'With a guarantee', filter: 'guarantee>0' },
          { name: 'With a limit', filter: 'limit>0' },
        ]}
        onChange={setFilter}
      >
        <RowCount view={view} noun="roles" />
      </FilterBar>
      <LiveTable
        view={view}
        caption="Roles"
        empty={
          filter === '' ? <NoRoles /> : <NoFilterMatches noun="role" filter={filter} onClear={() => setFilter('')} />
        }
      />
    </Page>
  );
}

function headOf(withProblems: TablePayload | undefined, total: number | undefined) {
  if (withProblems === undefined || total === undefined) return { title: 'Roles and quota' };
  const worst = withProblems.rows.find(({ severity }) => severity === 'bad') ?? withProblems.rows[0];
  if (worst === undefined)
    return { title: 'Roles and quota', lead: total === 0 ? '' : 'All quota guarantees are met.' };
  const others = withProblems.size - 1;
  return {
    title: `${worst.key} ${roleStatusPhrase(worst)}`,
    severity: worst.severity,
    lead: (
      <>
        <Link to={entityPath('roles', worst.key)}>Why?</Link>
        {others > 0 && ` ${formatCount(others)} more ${others === 1 ? 'role needs' : 'roles need'} attention.`}
      </>
    ),
  };
}

/** Button that opens the page of an unlisted role, so that its quota can be set before it is used. */
function OtherRole() {
  const [name, setName] = useState('');
  const open = async () => {
    navigate(entityPath('roles', name.trim()));
    return '';
  };
  return (
    <ConfirmButton
      name="Quota for another role…"
      title="Quota for a role that is not listed"
      permission="operate"
      action="Continue"
      isNonDestructive
      onConfirm={open}
    >
      <label>
        Role name
        <input value={name} required placeholder="web/front" onChange={(event) => setName(event.target.value)} />
      </label>
    </ConfirmButton>
  );
}

function NoRoles() {
  return (
    <EmptyState title="No roles are in use">
      A role appears when a framework subscribes to it, or when it has a reservation or a quota.
    </EmptyState>
  );
}
