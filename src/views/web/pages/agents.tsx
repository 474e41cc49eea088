/** Agent list page, as a table or a map. The heading summarizes unavailable agents and free resources. */
import { formatCount, formatCountWithNoun, formatMegabytes, formatScalar } from '../../../base/text/format.js';
import { hasNonZeroAmount } from '../../fields/amounts.js';
import { CountOfTotal, SizeOfTotal } from '../components/amount.js';
import { CapacityBar, capacityLegendKeys, Legend } from '../components/capacity-bar.js';
import { LoadingSkeleton } from '../components/empty-state.js';
import { NoAgents } from '../components/no-agents.js';
import { formatStateLabel } from '../components/state.js';
import { useSubscription } from '../live/hooks.js';
import type { Amounts, Severity, TableRow, TotalsPayload } from '../protocol.js';
import { Page } from '../shell/page.js';
import { Link, queryStringWithChanges, useQueryParam } from '../shell/router.js';
import { fieldColumn, type LiveColumn, renderCellContent } from '../table/columns.js';
import { AGENT_COLUMN, STATE_COLUMN } from '../table/common-columns.js';
import { FilterBar, type FilterPreset } from '../table/filter-bar.js';
import { LiveTable, RowCount, useLiveTable } from '../table/live-table.js';
import { NoFilterMatches } from '../table/no-filter-matches.js';
import { JoinMachineButton } from './access/join-machine.js';
import { LiveAgentMap } from './agents/agents-map.js';
import { countConnectedAgents } from './cluster-summary.js';

const COLUMNS: readonly LiveColumn[] = [
  AGENT_COLUMN,
  STATE_COLUMN,
  fieldColumn('tasks', 'Tasks', 'right', { style: 'num', label: 'tasks' }),
  fieldColumn('cpu', 'CPU', 'left', { style: 'num', label: 'cpu', cell: (row) => amountOf(row, 'cpus') }),
  barColumn('cpus', 'CPU allocated'),
  fieldColumn('mem', 'Memory', 'hidden', { style: 'num', cell: (row) => amountOf(row, 'mem_mb') }),
  barColumn('mem_mb', 'Memory allocated'),
  fieldColumn('disk', 'Disk', 'hidden', { style: 'num low-priority' }),
  fieldColumn('attributes', 'Attributes', 'hidden', {
    style: 'flex low-priority',
    cell: (row) => String(renderCellContent(row, 'attributes')).replaceAll(',', ', '),
  }),
  fieldColumn('age', 'Since', 'hidden', { style: 'num low-priority' }),
];
const JSON_FIELDS = ['total', 'allocated', 'offered', 'held', 'others'];

function amountsOf({ facts }: TableRow, name: string): Amounts | null {
  return (facts[name] ?? null) as Amounts | null;
}

function amountOf(row: TableRow, name: 'cpus' | 'mem_mb') {
  const whole = amountsOf(row, 'total')?.[name] ?? 0;
  const part = amountsOf(row, 'allocated')?.[name] ?? 0;
  if (whole === 0) return '';
  return name === 'cpus' ? <CountOfTotal part={part} whole={whole} /> : <SizeOfTotal part={part} whole={whole} />;
}

function barColumn(name: 'cpus' | 'mem_mb', heading: string): LiveColumn {
  return {
    heading,
    isHeadingHidden: true,
    cardSlot: 'hidden',
    style: 'bar',
    cell: (row) => {
      const total = amountsOf(row, 'total')?.[name] ?? 0;
      const allocated = amountsOf(row, 'allocated')?.[name] ?? 0;
      const offered = amountsOf(row, 'offered')?.[name] ?? 0;
      const held = amountsOf(row, 'held')?.[name] ?? 0;
      const others = amountsOf(row, 'others')?.[name] ?? 0;
      return (
        total > 0 && (
          <CapacityBar size="thin" total={total} allocated={allocated} offered={offered} held={held} others={others} />
        )
      );
    },
  };
}

export default function Agents() {
  const totals = useSubscription({ part: 'totals' });
  const [view] = useQueryParam('view');
  const names = useNames();
  if (totals === undefined) return <LoadingSkeleton lines={12} />;
  const isMap = view === 'map';
  return (
    <Page
      {...headOf(totals, names)}
      command="mesoctl agent list"
      actions={
        <>
          {totals.agentCount > 0 && <JoinMachineButton />}
          <Views isMap={isMap} />
        </>
      }
    >
      {totals.agentCount === 0 ? <NoAgents /> : isMap ? <LiveAgentMap /> : <AgentTable totals={totals} />}
    </Page>
  );
}

function Views({ isMap }: { readonly isMap: boolean }) {
  return (
    <span className="segmented">
      <Link to={`/agents${queryStringWithChanges({ view: '' })}`} aria-current={isMap ? undefined : 'true'}>
        Table
      </Link>
      <Link to={`/agents${queryStringWithChanges({ view: 'map' })}`} aria-current={isMap ? 'true' : undefined}>
        Map
      </Link>
    </span>
  );
}

function AgentTable({ totals }: { readonly totals: TotalsPayload }) {
  const [filter, setFilter] = useQueryParam('filter');
  const view = useLiveTable({ table: 'agents', columns: COLUMNS, facts: JSON_FIELDS, filter });
  return (
    <>
      <FilterBar
        table="agents"
        filter={filter}
        error={view.payload?.filterError ?? ''}
        example="rack=b2, cpu>8, state=draining"
        choices={choicesOf(totals)}
        onChange={setFilter}
      >
        <Legend parts={capacityLegendKeys(hasNonZeroAmount(totals.others), hasNonZeroAmount(totals.held))} />
        <RowCount view={view} noun="agents" />
      </FilterBar>
      <LiveTable
        view={view}
        caption="Agents"
        empty={<NoFilterMatches noun="agent" filter={filter} onClear={() => setFilter('')} />}
      />
    </>
  );
}

interface AbnormalState {
  readonly state: string;
  readonly severity: Severity;
  readonly one: string;
  readonly several: string;
}

/** The abnormal agent states with their heading phrases, most severe first. */
const ABNORMAL_STATES: readonly AbnormalState[] = [
  { state: 'UNREACHABLE', severity: 'unknown', one: 'is unreachable', several: 'are unreachable' },
  { state: 'DISCONNECTED', severity: 'unknown', one: 'is disconnected', several: 'are disconnected' },
  { state: 'RECOVERED', severity: 'waiting', one: 'has not re-registered', several: 'have not re-registered' },
  { state: 'DRAINING', severity: 'waiting', one: 'is draining', several: 'are draining' },
  { state: 'DRAINED', severity: 'waiting', one: 'is drained', several: 'are drained' },
  { state: 'DEACTIVATED', severity: 'waiting', one: 'is deactivated', several: 'are deactivated' },
];

function choicesOf(totals: TotalsPayload): readonly FilterPreset[] {
  const states = ABNORMAL_STATES.flatMap(({ state, severity }): readonly FilterPreset[] => {
    const count = totals.agents[state] ?? 0;
    const name = formatStateLabel(state);
    return count === 0 ? [] : [{ name, severity, count, filter: `state==${name.toLowerCase()}` }];
  });
  return [
    { name: 'All', count: totals.agentCount, filter: '' },
    { name: 'Problems', severity: 'bad', filter: 'severity!=normal' },
    ...states,
  ];
}

const MAX_NAMES = 50;

/** Returns the hostnames of the agents in abnormal states, grouped by state. */
function useNames(): ReadonlyMap<string, readonly string[]> {
  const payload = useSubscription({
    part: 'table',
    table: 'agents',
    from: 0,
    count: MAX_NAMES,
    filter: 'severity!=normal',
    columns: ['host', 'state'],
  });
  const groups = Map.groupBy(payload?.rows ?? [], ({ cells }) => String(cells.state));
  return new Map([...groups].map(([state, rows]) => [state, rows.map(({ cells }) => String(cells.host))]));
}

/** Builds the page heading, which summarizes the agents in each abnormal state. */
function headOf(totals: TotalsPayload, names: ReadonlyMap<string, readonly string[]>) {
  const { agentCount, agents, free, offered } = totals;
  const abnormal = ABNORMAL_STATES.filter(({ state }) => (agents[state] ?? 0) > 0);
  const freeText = `${formatScalar(free.cpus + offered.cpus)} cpus and ${formatMegabytes(free.mem_mb + offered.mem_mb)} of memory are free or offered.`;
  if (agentCount === 0) return { title: 'Agents' };
  if (abnormal.length === 0)
    return {
      title: agentCount === 1 ? '1 agent is connected' : `All ${formatCount(agentCount)} agents are connected`,
      lead: freeText,
    };
  const clauses = abnormal.map(({ state, one, several }) => {
    const count = agents[state] ?? 0;
    if (count > 1) return `${formatCountWithNoun(count, 'agent')} ${several}`;
    return `${names.get(state)?.[0] ?? '1 agent'} ${one}`;
  });
  return {
    title: clauses.join(', '),
    severity: abnormal[0]?.severity ?? 'normal',
    lead: `${formatCount(countConnectedAgents(totals))} of ${formatCountWithNoun(agentCount, 'agent')} connected. ${freeText}`,
  };
}
