/** Page of the frameworks' shares, and of outstanding and recent offers with their outcomes. */
import { formatAgeSince, formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { formatAmountList } from '../../fields/amounts.js';
import { CapacityBar } from '../components/capacity-bar.js';
import { EmptyState } from '../components/empty-state.js';
import { EntityLink } from '../components/entity-link.js';
import { Panel } from '../components/panel.js';
import { rfc3339ToUnixSeconds } from '../components/parse-time.js';
import { StatusLabel } from '../components/state.js';
import { useTickingText } from '../live/age.js';
import { masterNowSeconds, useSubscription } from '../live/hooks.js';
import type { Amounts, TableRow, TotalsPayload } from '../protocol.js';
import { Page } from '../shell/page.js';
import { useQueryParam } from '../shell/router.js';
import {
  fieldColumn,
  type GridColumn,
  type LiveColumn,
  renderCellContent,
  timeRemainingCell,
} from '../table/columns.js';
import { FilterBar } from '../table/filter-bar.js';
import { Grid } from '../table/grid.js';
import { LiveTable, RowCount, useLiveTable } from '../table/live-table.js';
import { NoFilterMatches } from '../table/no-filter-matches.js';
import { ShareCharts } from './offers/share-charts.js';

const MAX_FRAMEWORKS = 8;
/** Most offers are answered at once. The page would jump if its heading and panels followed each of those. */
const MIN_HELD_SECONDS = 1;

const COLUMNS: readonly LiveColumn[] = [
  fieldColumn('offer', 'Offer', 'title', {
    cell: (row) => <span className="id">{renderCellContent(row, 'offer')}</span>,
  }),
  fieldColumn('framework', 'Framework', 'left', {
    style: 'name',
    cell: (row) => (
      <EntityLink table="frameworks" id={String(row.facts.framework_id)}>
        {renderCellContent(row, 'framework')}
      </EntityLink>
    ),
  }),
  fieldColumn('agent', 'Agent', 'right', {
    style: 'name',
    cell: (row) => (
      <EntityLink table="agents" id={String(row.facts.agent_id)}>
        {renderCellContent(row, 'agent')}
      </EntityLink>
    ),
  }),
  fieldColumn('cpu', 'CPU', 'hidden', { style: 'num' }),
  fieldColumn('mem', 'Memory', 'hidden', { style: 'num' }),
  fieldColumn('disk', 'Disk', 'hidden', { style: 'num low-priority' }),
  fieldColumn('role', 'Role', 'hidden', { style: 'low-priority name' }),
  fieldColumn('outcome', 'Outcome', 'status'),
  fieldColumn('age', 'Age', 'hidden', {
    style: 'num',
    // Use only bold text here, because the table above already flags the framework.
    cell: (row) =>
      row.severity === 'normal' ? renderCellContent(row, 'age') : <strong>{renderCellContent(row, 'age')}</strong>,
  }),
  {
    heading: 'Timeout elapsed',
    cardSlot: 'detail',
    style: 'bar',
    cell: (row) => typeof row.cells.timeout === 'number' && <TimeoutBar row={row} />,
  },
  fieldColumn('timeout', 'Expires in', 'hidden', { style: 'num', cell: (row) => timeRemainingCell(row, 'timeout') }),
];
const JSON_FIELDS = ['framework_id', 'agent_id', 'made_at', 'expires_at'];

/** Progress bar for the elapsed fraction of an offer's timeout. */
function TimeoutBar({ row }: { readonly row: TableRow }) {
  const { made_at, expires_at } = row.facts as Readonly<Record<'made_at' | 'expires_at', string | null>>;
  const madeAt = rfc3339ToUnixSeconds(made_at) ?? 0;
  const expiresAt = rfc3339ToUnixSeconds(expires_at);
  const held = Number(useTickingText(() => String(Math.round(masterNowSeconds() - madeAt))));
  if (expiresAt === undefined) return null;
  const total = Math.round(expiresAt - madeAt);
  return <CapacityBar size="thin" total={total} allocated={held} label={`${held} of ${total} s`} />;
}

export default function Offers() {
  const totals = useSubscription({ part: 'totals' });
  const oldest = useOldestHeld(totals);
  const [filter, setFilter] = useQueryParam('filter');
  const view = useLiveTable({ table: 'offers', columns: COLUMNS, facts: JSON_FIELDS, filter });
  return (
    <Page {...useHead(totals, oldest)} command="mesoctl offer list">
      <ShareCharts />
      {totals !== undefined && oldest !== null && <OffersByFramework offered={totals.offered} />}
      <FilterBar
        table="offers"
        filter={filter}
        error={view.payload?.filterError ?? ''}
        choices={[
          { name: 'All', count: view.payload?.total, filter: '' },
          { name: 'Launched', filter: 'outcome=launched' },
          { name: 'Held', filter: 'outcome=held' },
          { name: 'Held too long', filter: 'severity!=normal' },
        ]}
        onChange={setFilter}
      >
        <RowCount view={view} noun="offers" />
      </FilterBar>
      <LiveTable
        view={view}
        caption="Offers"
        empty={
          filter === '' ? <NoOffers /> : <NoFilterMatches noun="offer" filter={filter} onClear={() => setFilter('')} />
        }
      />
    </Page>
  );
}

/** Returns the oldest outstanding offer, once it has been held for a noticeable time. */
function useOldestHeld(totals: TotalsPayload | undefined): TotalsPayload['oldestOffer'] {
  const oldest = totals?.oldestOffer ?? null;
  const isHeld = () => oldest !== null && masterNowSeconds() - oldest.madeAt >= MIN_HELD_SECONDS;
  return useTickingText(() => (isHeld() ? 'held' : '')) === '' ? null : oldest;
}

function useHead(totals: TotalsPayload | undefined, oldest: TotalsPayload['oldestOffer']) {
  const age = useTickingText(() => (oldest === null ? '' : formatAgeSince(oldest.madeAt, masterNowSeconds())));
  if (totals === undefined) return { title: 'Offers' };
  if (oldest === null) return { title: 'No offers are waiting for an answer' };
  const { offerCount, offered } = totals;
  const are = offerCount === 1 ? 'is' : 'are';
  return {
    title: `${formatCountWithNoun(offerCount, 'offer')} ${are} held, the oldest by ${oldest.frameworkName} for ${age}`,
    lead: `Offered: ${formatAmountList(offered)}. These resources are unavailable to other frameworks until the offers are declined or rescinded.`,
  };
}

function OffersByFramework({ offered }: { readonly offered: Amounts }) {
  const payload = useSubscription({
    part: 'table',
    table: 'frameworks',
    from: 0,
    count: MAX_FRAMEWORKS,
    filter: 'offers>0',
    order: { column: 'offers', descending: true },
    columns: ['name', 'offers', 'oldest'],
    facts: ['offered'],
  });
  const late = useSubscription({
    part: 'table',
    table: 'offers',
    from: 0,
    count: 100,
    filter: 'severity!=normal',
    columns: [],
    facts: ['framework_id'],
  });
  if (payload === undefined || payload.size === 0) return null;
  const slow = new Set(late?.rows.map(({ facts }) => facts.framework_id));
  const cpusOf = (row: TableRow) => (row.facts.offered as Amounts).cpus;
  const columns: readonly GridColumn<TableRow>[] = [
    {
      heading: 'Framework',
      cardSlot: 'title',
      style: 'name',
      cell: (row) => (
        <EntityLink table="frameworks" id={row.key}>
          {renderCellContent(row, 'name')}
        </EntityLink>
      ),
    },
    {
      heading: 'Offers',
      cardSlot: 'left',
      style: 'num',
      label: 'offers',
      cell: (row) => renderCellContent(row, 'offers'),
    },
    { heading: 'CPU', cardSlot: 'right', style: 'num', label: 'cpu', cell: (row) => formatCount(cpusOf(row)) },
    {
      heading: `Share of ${formatCount(offered.cpus)} offered CPUs`,
      cardSlot: 'detail',
      style: 'widest',
      cell: (row) => (
        <CapacityBar
          total={offered.cpus}
          allocated={0}
          offered={cpusOf(row)}
          label={`${formatCount(cpusOf(row))} of ${formatCount(offered.cpus)} cpus`}
        />
      ),
    },
    {
      heading: 'Oldest',
      cardSlot: 'status',
      style: 'num',
      cell: (row) => (
        <StatusLabel severity={slow.has(row.key) ? 'bad' : 'normal'}>{renderCellContent(row, 'oldest')}</StatusLabel>
      ),
    },
  ];
  const more = payload.size - payload.rows.length;
  return (
    <Panel title="Offers by framework" about={more > 0 ? `and ${formatCount(more)} more` : undefined}>
      <Grid caption="Frameworks that hold offers" columns={columns} rows={payload.rows} keyOf={({ key }) => key} />
    </Panel>
  );
}

function NoOffers() {
  return (
    <EmptyState title="No recent offers">
      Offers are recorded while the web UI is open. Open a framework to see why it receives none.
    </EmptyState>
  );
}
