/** Page of outstanding offers: their frameworks, agents, ages and time until expiry. */
import { formatAgeOf, formatCount, formatCounted } from '../../../base/text/format.js';
import { amountsInWords } from '../../facts/amounts.js';
import { useTicking } from '../live/age.js';
import { masterNow, usePart } from '../live/hooks.js';
import { Band } from '../parts/band.js';
import { secondsOf } from '../parts/fact-time.js';
import { Panel } from '../parts/panel.js';
import { Say } from '../parts/say.js';
import { Mark } from '../parts/state.js';
import { ThingLink } from '../parts/thing-link.js';
import type { Amounts, TableRow, TotalsPart } from '../protocol.js';
import { Page } from '../shell/page.js';
import { useQuery } from '../shell/router.js';
import { cellText, fieldColumn, type GridColumn, type LiveColumn, leftText } from '../table/columns.js';
import { FilterBar } from '../table/filter-bar.js';
import { Grid } from '../table/grid.js';
import { LiveTable, ShownCount, useTable } from '../table/live-table.js';
import { NothingFits } from '../table/nothing-fits.js';

const MOST_HOLDERS = 8;

const COLUMNS: readonly LiveColumn[] = [
  fieldColumn('offer', 'Offer', 'a', { cell: (row) => <span className="id">{cellText(row, 'offer')}</span> }),
  fieldColumn('framework', 'Held by', 'c', {
    style: 'name',
    cell: (row) => (
      <ThingLink table="frameworks" id={String(row.facts.framework_id)}>
        {cellText(row, 'framework')}
      </ThingLink>
    ),
  }),
  fieldColumn('agent', 'Agent', 'd', {
    style: 'name',
    cell: (row) => (
      <ThingLink table="agents" id={String(row.facts.agent_id)}>
        {cellText(row, 'agent')}
      </ThingLink>
    ),
  }),
  fieldColumn('cpu', 'CPU', 'x', { style: 'num' }),
  fieldColumn('mem', 'Memory', 'x', { style: 'num' }),
  fieldColumn('disk', 'Disk', 'x', { style: 'num lo' }),
  fieldColumn('role', 'Role', 'x', { style: 'lo name' }),
  fieldColumn('age', 'Held for', 'b', {
    style: 'num',
    // Use only bold text here, because the table above already flags the framework.
    cell: (row) => (row.severity === 'normal' ? cellText(row, 'age') : <strong>{cellText(row, 'age')}</strong>),
  }),
  { heading: 'Of its time', place: 'e', style: 'bar', cell: (row) => <TimeBand row={row} /> },
  fieldColumn('timeout', 'Taken back in', 'x', { style: 'num', cell: (row) => leftText(row, 'timeout') }),
];
const FACTS = ['framework_id', 'agent_id', 'made_at', 'expires_at'];

/** Progress bar for the elapsed fraction of an offer's timeout. */
function TimeBand({ row }: { readonly row: TableRow }) {
  const { made_at, expires_at } = row.facts as Readonly<Record<'made_at' | 'expires_at', string | null>>;
  const madeAt = secondsOf(made_at) ?? 0;
  const expiresAt = secondsOf(expires_at);
  const held = Number(useTicking(() => String(Math.round(masterNow() - madeAt))));
  if (expiresAt === undefined) return null;
  const total = Math.round(expiresAt - madeAt);
  return <Band size="thin" total={total} allocated={held} label={`${held} of ${total} s`} />;
}

export default function Offers() {
  const totals = usePart({ part: 'totals' });
  const [filter, setFilter] = useQuery('filter');
  const view = useTable({ table: 'offers', columns: COLUMNS, facts: FACTS, filter });
  return (
    <Page {...useHead(totals)} command="mesoctl offer list">
      {totals !== undefined && totals.offerCount > 0 && <Holders offered={totals.offered} />}
      <FilterBar
        table="offers"
        filter={filter}
        error={view.part?.filterError ?? ''}
        choices={[
          { name: 'All', count: view.part?.total, filter: '' },
          { name: 'Held for too long', filter: 'severity!=normal' },
        ]}
        onChange={setFilter}
      >
        <ShownCount view={view} noun="offers" />
      </FilterBar>
      <LiveTable
        view={view}
        caption="Offers"
        empty={
          filter === '' ? <NoOffers /> : <NothingFits noun="offer" filter={filter} onClear={() => setFilter('')} />
        }
      />
    </Page>
  );
}

function useHead(totals: TotalsPart | undefined) {
  const oldest = totals?.oldestOffer ?? null;
  const age = useTicking(() => (oldest === null ? '' : formatAgeOf(oldest.madeAt, masterNow())));
  if (totals === undefined) return { title: 'Offers' };
  if (oldest === null) return { title: 'No offers are held' };
  const { offerCount, offered } = totals;
  const are = offerCount === 1 ? 'is' : 'are';
  return {
    title: `${formatCounted(offerCount, 'offer')} ${are} held, the oldest by ${oldest.frameworkName} for ${age}`,
    lead: `On offer: ${amountsInWords(offered)}. Nobody else can have it until it is answered or taken back.`,
  };
}

function Holders({ offered }: { readonly offered: Amounts }) {
  const part = usePart({
    part: 'table',
    table: 'frameworks',
    from: 0,
    count: MOST_HOLDERS,
    filter: 'offers>0',
    order: { column: 'offers', descending: true },
    columns: ['name', 'offers', 'oldest'],
    facts: ['offered'],
  });
  const late = usePart({
    part: 'table',
    table: 'offers',
    from: 0,
    count: 100,
    filter: 'severity!=normal',
    columns: [],
    facts: ['framework_id'],
  });
  if (part === undefined || part.size === 0) return null;
  const slow = new Set(late?.rows.map(({ facts }) => facts.framework_id));
  const cpusOf = (row: TableRow) => (row.facts.offered as Amounts).cpus;
  const columns: readonly GridColumn<TableRow>[] = [
    {
      heading: 'Framework',
      place: 'a',
      style: 'name',
      cell: (row) => (
        <ThingLink table="frameworks" id={row.key}>
          {cellText(row, 'name')}
        </ThingLink>
      ),
    },
    { heading: 'Offers', place: 'c', style: 'num', label: 'offers', cell: (row) => cellText(row, 'offers') },
    { heading: 'CPU', place: 'd', style: 'num', label: 'cpu', cell: (row) => formatCount(cpusOf(row)) },
    {
      heading: `of the ${formatCount(offered.cpus)} cpus on offer`,
      place: 'e',
      style: 'most',
      cell: (row) => (
        <Band
          total={offered.cpus}
          allocated={0}
          offered={cpusOf(row)}
          label={`${formatCount(cpusOf(row))} of ${formatCount(offered.cpus)} cpus`}
        />
      ),
    },
    {
      heading: 'Oldest',
      place: 'b',
      style: 'num',
      cell: (row) => <Mark severity={slow.has(row.key) ? 'bad' : 'normal'}>{cellText(row, 'oldest')}</Mark>,
    },
  ];
  const more = part.size - part.rows.length;
  return (
    <Panel title="Who holds them" about={more > 0 ? `and ${formatCount(more)} more` : undefined}>
      <Grid caption="Frameworks that hold offers" columns={columns} rows={part.rows} keyOf={({ key }) => key} />
    </Panel>
  );
}

function NoOffers() {
  return (
    <Say title="No offers are held">
      Every offer was answered, or nothing is free. Why a framework gets none, its own page says.
    </Say>
  );
}
