/** Framework list page, problems first, with task counts, dominant shares and outstanding offers. */
import { formatCount, formatCounted } from '../../../base/text/format.js';
import { Left } from '../live/age.js';
import { usePart } from '../live/hooks.js';
import { Band } from '../parts/band.js';
import { Say } from '../parts/say.js';
import { ThingLink } from '../parts/thing-link.js';
import type { TablePart, TableRow, TotalsPart } from '../protocol.js';
import { Page } from '../shell/page.js';
import { useQuery } from '../shell/router.js';
import { fieldColumn, type LiveColumn } from '../table/columns.js';
import { type Choice, FilterBar } from '../table/filter-bar.js';
import { inTable } from '../table/foreign-text.js';
import { LiveTable, ShownCount, useTable } from '../table/live-table.js';
import { NothingFits } from '../table/nothing-fits.js';
import { STATE_COLUMN } from '../table/thing-columns.js';
import { frameworkName, standingOf } from './framework/standing.js';

const COLUMNS: readonly LiveColumn[] = [
  fieldColumn('name', 'Framework', 'a', {
    style: 'name',
    cell: (row) => (
      <ThingLink table="frameworks" id={row.key}>
        {inTable(frameworkName(row))}
      </ThingLink>
    ),
  }),
  STATE_COLUMN,
  { heading: 'Note', isHeadingHidden: true, place: 'e', style: 'flex', cell: noteOf },
  fieldColumn('roles', 'Roles', 'x', { style: 'lo name' }),
  fieldColumn('tasks', 'Tasks', 'c', { style: 'num', label: 'tasks' }),
  fieldColumn('failed', 'Failed', 'x', { style: 'num lo' }),
  fieldColumn('share', 'Share', 'd', { style: 'num', label: 'share' }),
  {
    heading: 'Share as a bar',
    isHeadingHidden: true,
    place: 'x',
    style: 'bar',
    cell: (row) => (
      <Band size="thin" total={1} allocated={Number(row.facts.dominant_share)} label={`${row.cells.share}`} />
    ),
  },
  fieldColumn('offers', 'Offers held', 'x', { style: 'num' }),
  fieldColumn('oldest', 'Oldest', 'x', { style: 'num' }),
  fieldColumn('declined', 'Declined', 'x', { style: 'num lo' }),
  fieldColumn('failover', 'Kept for', 'x', { style: 'num lo' }),
];
const FACTS = ['dominant_share', 'name', 'suppressed_roles', 'failover_deadline', 'back_pressured'];

/** Explains how a framework's state affects its tasks and offers. */
function noteOf({ cells, facts, severity }: TableRow) {
  if (facts.failover_deadline !== null && severity === 'normal') return 'left on its own by task launch --detach';
  if (facts.failover_deadline !== null && typeof cells.failover === 'number')
    return (
      <>
        its tasks are killed if it is not back in <Left at={cells.failover} />
      </>
    );
  if (facts.back_pressured === true) return 'reads its events too slowly to get offers';
  const suppressed = facts.suppressed_roles as readonly string[];
  return suppressed.length === 0 ? '' : `wants no offers for ${suppressed.join(', ')}`;
}

export default function Frameworks() {
  const totals = usePart({ part: 'totals' });
  const troubled = usePart({
    part: 'table',
    table: 'frameworks',
    filter: 'severity!=normal',
    from: 0,
    count: 1,
    columns: ['state'],
    facts: ['name'],
  });
  const [filter, setFilter] = useQuery('filter');
  const view = useTable({ table: 'frameworks', columns: COLUMNS, facts: FACTS, filter });
  return (
    <Page {...headOf(totals, troubled)} command="mesoctl framework list">
      <FilterBar
        table="frameworks"
        filter={filter}
        error={view.part?.filterError ?? ''}
        choices={choicesOf(view.part?.total, troubled?.size ?? 0)}
        onChange={setFilter}
      >
        <ShownCount view={view} noun="frameworks" />
      </FilterBar>
      <LiveTable
        view={view}
        caption="Frameworks"
        empty={
          filter === '' ? (
            <NoFrameworks />
          ) : (
            <NothingFits noun="framework" filter={filter} onClear={() => setFilter('')} />
          )
        }
      />
    </Page>
  );
}

function choicesOf(total: number | undefined, troubled: number): readonly Choice[] {
  return [
    { name: 'All', count: total, filter: '' },
    ...(troubled === 0
      ? []
      : [{ name: 'Problems', severity: 'bad', count: troubled, filter: 'severity!=normal' } as const]),
    { name: 'Hold offers', filter: 'offers>0' },
  ];
}

function headOf(totals: TotalsPart | undefined, troubled: TablePart | undefined) {
  if (totals === undefined || troubled === undefined) return { title: 'Frameworks' };
  const { frameworkCount } = totals;
  const all = `${formatCounted(frameworkCount, 'framework')} ${frameworkCount === 1 ? 'is' : 'are'}`;
  const [first] = troubled.rows;
  if (first === undefined) return { title: frameworkCount === 0 ? 'No frameworks' : `${all} connected` };
  const lead = `${all} registered.`;
  if (troubled.size === 1) return { title: `${inTable(frameworkName(first))} ${standingOf(first)}`, lead };
  return { title: `${formatCount(troubled.size)} frameworks have problems`, lead };
}

function NoFrameworks() {
  return (
    <Say title="No frameworks are registered">
      They are what starts tasks. The smallest is one command:{' '}
      <code className="copy">mesoctl task launch -- sleep 60</code>
    </Say>
  );
}
