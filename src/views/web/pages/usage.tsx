/** Usage page: the resource hours of a period by day, team and project, and a table that can be exported as CSV. */
import './usage.css';
import { formatCount } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { DAY_MS, formatDay, USAGE_DIMENSIONS } from '../../../wire/usage.js';
import {
  describeUnreportedAgents,
  firstDayOf,
  formatHours,
  formatUsageCsv,
  type KnownUsageKey,
  toUsageRows,
  USAGE_COLUMNS,
  type UsageHours,
  type UsageRow,
} from '../../fields/cluster/usage.js';
import { BarChart } from '../components/bar-chart.js';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { Panel } from '../components/panel.js';
import { SegmentedControl } from '../components/segmented-control.js';
import { capitalize } from '../components/state.js';
import { useRequest, useSubscription } from '../live/hooks.js';
import { Page } from '../shell/page.js';
import { useQueryParam } from '../shell/router.js';
import type { GridColumn } from '../table/columns.js';
import { Grid } from '../table/grid.js';
import { sanitizeTableText } from '../table/untrusted-text.js';

interface Resource {
  readonly unit: string;
  readonly allocated: KnownUsageKey;
  readonly used: keyof UsageHours;
}

interface ChartProps {
  readonly since: string;
  readonly resource: Resource;
}

const RESOURCE_NAMES = ['CPU', 'Memory', 'GPU'] as const;
const RESOURCES: Readonly<Record<(typeof RESOURCE_NAMES)[number], Resource>> = {
  CPU: { unit: 'CPU hours', allocated: 'allocated_cpu_hours', used: 'used_cpu_hours' },
  Memory: { unit: 'GiB hours', allocated: 'allocated_mem_gib_hours', used: 'used_mem_gib_hours' },
  GPU: { unit: 'GPU hours', allocated: 'gpu_hours', used: 'used_gpu_hours' },
};
const PERIODS = ['7', '30', '90', '365'] as const;
const MAX_BARS = 8;
const MAX_TABLE_ROWS = 400;

export default function Usage() {
  const [days, setDays] = useChoice('days', PERIODS, '30');
  const [name, setName] = useChoice('resource', RESOURCE_NAMES, 'CPU');
  const [by, setBy] = useChoice('by', USAGE_DIMENSIONS, 'account');
  const since = firstDayOf(Number(days), Date.now());
  const resource = RESOURCES[name];
  return (
    <Page
      title="Usage"
      lead={`What tasks were allocated and have used since ${since}, in UTC.`}
      command={sh`mesoctl usage --by ${by} --since ${days}d`}
    >
      <div className="filters">
        <SegmentedControl label="Period" names={PERIODS} chosen={days} onChoose={setDays}>
          {(period) => `${period} days`}
        </SegmentedControl>
        <SegmentedControl label="Resource" names={RESOURCE_NAMES} chosen={name} onChoose={setName} />
      </div>
      {/* The keys discard the previous response, which would otherwise appear under the new headings. */}
      <div key={since}>
        <DailyChart since={since} resource={resource} days={Number(days)} />
        <div className="usage-rankings">
          <Ranking since={since} resource={resource} by="team" />
          <Ranking since={since} resource={resource} by="project" />
        </div>
        <Panel title="Totals">
          <div className="filters">
            <SegmentedControl label="Group by" names={USAGE_DIMENSIONS} chosen={by} onChoose={setBy}>
              {(dimension) => capitalize(labelOf(dimension))}
            </SegmentedControl>
          </div>
          <Totals key={by} since={since} resource={resource} by={by} />
        </Panel>
      </div>
    </Page>
  );
}

function useChoice<Name extends string>(key: string, names: readonly Name[], fallback: Name) {
  const [text, set] = useQueryParam(key);
  return [names.find((name) => name === text) ?? fallback, set] as const;
}

/** Fetches the usage rows, grouped by `by`. `placeholder` is set while there are no rows to show. */
function useUsage(since: string, by: string) {
  const response = useRequest({ ask: 'mesoctl', call: { type: 'GET_USAGE', get_usage: { since, by: [by] } } });
  if (response.state === 'pending') return { rows: [], placeholder: <LoadingSkeleton lines={3} /> };
  if (response.state === 'error')
    return {
      rows: [],
      placeholder: (
        <EmptyState title="Cannot read the usage" severity="unknown">
          {response.error.message}
        </EmptyState>
      ),
    };
  const { usage } = response.value;
  const rows = toUsageRows(usage?.totals, [by]);
  const placeholder = rows.length === 0 ? <p className="hint">No usage in this period.</p> : undefined;
  return { rows, placeholder, warning: usage && describeUnreportedAgents(usage) };
}

/** The dimension `project` is the first part of a workload's name, which a group of plain apps or jobs has too. */
function labelOf(by: string): string {
  return by === 'project' ? 'project or group' : by;
}

/** Returns the function that names a row. A prefix that is not the name of a project is shown as a group: `team/*`. */
function useRowNames(by: string): (row: UsageRow) => string {
  const projects = useSubscription(by === 'project' ? { part: 'projects' } : undefined);
  return ({ names: [name] }) => {
    if (!name) return `(no ${labelOf(by)})`;
    const isGroup = by === 'project' && name !== '(other)' && !projects?.rows.some(({ key }) => key === name);
    return sanitizeTableText(isGroup ? `${name}/*` : name);
  };
}

function DailyChart({ days, resource, since }: ChartProps & { readonly days: number }) {
  const { placeholder, rows, warning } = useUsage(since, 'day');
  const byDay = new Map(rows.map(({ hours, names }) => [names[0], hours[resource.allocated]]));
  const values = Array.from({ length: days }, (_, at) => byDay.get(formatDay(Date.parse(since) + at * DAY_MS)) ?? 0);
  const about = `${formatHours(values.reduce((sum, value) => sum + value, 0))} ${resource.unit} allocated`;
  return (
    <Panel title="By day" className="usage-days" about={placeholder ? undefined : about}>
      {placeholder ?? <BarChart values={values} capacity={days} times={[since, '', 'today']} label={about} />}
      {warning && <p className="hint">{capitalize(warning)}.</p>}
    </Panel>
  );
}

function Ranking({ by, resource: { allocated, unit, used }, since }: ChartProps & { readonly by: string }) {
  const { placeholder, rows } = useUsage(since, by);
  const nameOf = useRowNames(by);
  const top = rows.toSorted((a, b) => b.hours[allocated] - a.hours[allocated]).slice(0, MAX_BARS);
  const max = Math.max(...top.flatMap(({ hours }) => [hours[allocated], hours[used] ?? 0])) || 1;
  const width = (hours: number) => `${((100 * hours) / max).toFixed(2)}%`;
  return (
    <Panel title={`By ${labelOf(by)}`} about={`${unit}, used of allocated`}>
      {placeholder}
      {top.map((row) => (
        <div key={row.names[0]} className="usage-rank">
          <span>{nameOf(row)}</span>
          <span>
            {formatHours(row.hours[used])} of {formatHours(row.hours[allocated])}
          </span>
          <svg className="capacity-bar" aria-hidden="true">
            <rect className="fill-others" width={width(row.hours[allocated])} height="100%" />
            <rect className="fill-allocated" width={width(row.hours[used] ?? 0)} height="100%" />
          </svg>
        </div>
      ))}
      {rows.length > top.length && (
        <p className="hint">{formatCount(rows.length - top.length)} more are in the totals.</p>
      )}
    </Panel>
  );
}

function Totals({ by, resource, since }: ChartProps & { readonly by: string }) {
  const { placeholder, rows } = useUsage(since, by);
  const nameOf = useRowNames(by);
  if (placeholder) return placeholder;
  const columns: GridColumn<UsageRow>[] = [
    { heading: capitalize(labelOf(by)), cardSlot: 'title', style: 'name', cell: nameOf },
    ...USAGE_COLUMNS.map(
      ({ heading, key }): GridColumn<UsageRow> => ({
        heading,
        label: heading,
        cardSlot: key === resource.allocated ? 'left' : key === resource.used ? 'right' : 'hidden',
        style: 'num',
        cell: ({ hours }) => formatHours(hours[key]),
      }),
    ),
  ];
  // Without a byte order mark, Excel reads the file in the local code page.
  const csv = encodeURIComponent(`\uFEFF${formatUsageCsv(rows, [by])}`);
  return (
    <>
      <Grid
        caption="Totals"
        columns={columns}
        rows={rows.slice(0, MAX_TABLE_ROWS)}
        keyOf={({ names }) => names.join()}
      />
      <p className="usage-export">
        <a className="btn" download={`usage-by-${by}-since-${since}.csv`} href={`data:text/csv;charset=utf-8,${csv}`}>
          Export CSV
        </a>
        {rows.length > MAX_TABLE_ROWS && ` The file has all ${formatCount(rows.length)} rows.`}
      </p>
    </>
  );
}
