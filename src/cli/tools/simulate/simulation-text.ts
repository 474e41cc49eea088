/**
 * Formats a simulation as text: utilization, actual and ideal shares, and task wait times. Tables fit the terminal, and
 * names are shortened first.
 */
import { formatCount, formatCountWithNoun, formatElapsedMs, formatShare } from '../../../base/text/format.js';
import { formatAmount } from '../../../offers/resources/amount-text.js';
import type { ComparedGroup, ComparedResource, SharedVsPartitionedResult } from '../../../simulator/partitions.js';
import type {
  ClaimLevelResult,
  DurationStats,
  ResourceUse,
  SimulationResult,
  WorkloadOutcome,
} from '../../../simulator/result.js';
import { sparkline } from '../../../views/text/bars.js';
import { displayWidth, padEndTo, replaceControlChars, truncateEnd, truncateMiddle } from '../../../views/text/width.js';
import { formatTable, type RightAlignedHeading } from '../../shared/output/table.js';
import { renderTextAreaChart } from './area-chart.js';

export interface TextOptions {
  /** Line width in terminal cells. */
  readonly width: number;
  readonly unicode: boolean;
  readonly description: string | undefined;
}

const CHART_ROWS = 6;
/** Maximum number of frameworks or roles in a table. The rest are counted in one line. */
const MAX_ROWS = 20;
const NAME_WIDTH = 18;
const MIN_SPARK = 8;
const MAX_SPARK = 40;

export function formatSimulation(
  result: SimulationResult,
  comparison: SharedVsPartitionedResult | undefined,
  claims: readonly ClaimLevelResult[],
  options: TextOptions,
): string {
  const named = result.frameworks.map((framework) => ({ ...framework, kind: 'FRAMEWORK' }));
  const roles = result.roles.some(({ frameworks }) => frameworks > 1)
    ? result.roles.map((role) => ({ ...role, kind: 'ROLE', role: '' }))
    : [];
  const sections = [
    headLines(result, options),
    utilisation(result, options),
    resourceTable(result.resources, options),
    shareTable(named, options),
    workTable(named, options),
    ...(roles.length === 0 ? [] : [shareTable(roles, options), workTable(roles, options)]),
    summary(result),
    ...(comparison === undefined ? [] : [comparedResources(comparison.resources), comparedGroups(comparison.groups)]),
    ...(claims.length === 0 ? [] : [claimUtilization(claims), [...claimOutcomes(claims), ...restLine(named)]]),
  ];
  const lines = sections.filter((lines) => lines.length > 0).flatMap((lines) => [...lines, '']);
  return `${lines
    .slice(0, -1)
    .map((line) => truncateEnd(line, options.width))
    .join('\n')}\n`;
}

type Named = WorkloadOutcome & { readonly kind: string; readonly name: string; readonly role: string };

function headLines(result: SimulationResult, { description }: TextOptions): readonly string[] {
  const { name, agents, frameworks, durationMs, seed } = result;
  const parts = [
    `${formatCountWithNoun(agents, 'agent')}`,
    `${formatCountWithNoun(frameworks.length, 'framework')}`,
    `${formatElapsedMs(durationMs)} of virtual time`,
    `seed ${seed}`,
  ];
  const about = (description ?? '').trim().replaceAll(/\s+/g, ' ');
  return [`${replaceControlChars(name)}: ${parts.join(', ')}`, ...(about === '' ? [] : [replaceControlChars(about)])];
}

/** Charts the resource with the highest mean utilization. */
function utilisation({ resources, durationMs }: SimulationResult, { width, unicode }: TextOptions): readonly string[] {
  const [first, ...others] = resources;
  if (first === undefined || first.series.length < 2) return [];
  const fullest = others.reduce((max, other) => (other.mean > max.mean ? other : max), first);
  const chart = { width, rows: CHART_ROWS, unicode, from: '0s', to: formatElapsedMs(durationMs) };
  return [`USED ${fullest.name}`, ...renderTextAreaChart(fullest.series, chart)];
}

function resourceTable(resources: readonly ResourceUse[], options: TextOptions): readonly string[] {
  return withSparks(
    ['RESOURCE', right('TOTAL'), right('USED'), right('PEAK'), right('IN OFFERS')],
    resources.map(({ name, total, mean, max, meanOffered, series }) => ({
      cells: [name, formatAmount(name, total), formatShare(mean), formatShare(max), formatShare(meanOffered)],
      series,
      top: 1,
    })),
    options,
  );
}

function shareTable(rows: readonly Named[], options: TextOptions): readonly string[] {
  const [first] = rows;
  if (first === undefined) return [];
  const top = Math.max(...rows.map(({ shares }) => shares.reduce((max, share) => Math.max(max, share), 0)));
  const isFramework = first.kind === 'FRAMEWORK';
  const heads = [first.kind, ...(isFramework ? ['ROLE'] : []), right('SHARE'), right('IDEAL'), right('ERROR')];
  const lines = withSparks(
    heads,
    rows.slice(0, MAX_ROWS).map(({ name, role, meanShare, meanIdealShare, meanError, shares }) => ({
      cells: [
        nameText(name),
        ...(isFramework ? [nameText(role)] : []),
        formatShare(meanShare),
        formatShare(meanIdealShare),
        formatShare(meanError),
      ],
      series: shares,
      top,
    })),
    options,
  );
  return [...lines, ...restLine(rows)];
}

function workTable(rows: readonly Named[], { width }: TextOptions): readonly string[] {
  const [first] = rows;
  if (first === undefined) return [];
  const shown = rows.slice(0, MAX_ROWS);
  const columns: readonly WorkColumn[] = [
    { head: first.kind, cellOf: ({ name }) => nameText(name), rank: 0 },
    { head: right('LAUNCHED'), cellOf: ({ launched }) => formatCount(launched), rank: 0 },
    { head: right('ENDED'), cellOf: ({ ended }) => formatCount(ended), rank: 4 },
    { head: right('WAITING'), cellOf: waitingText, rank: 0 },
    { head: right('WAIT P50'), cellOf: ({ waits }) => spanOrNothing(waits?.p50), rank: 0 },
    { head: right('P90'), cellOf: ({ waits }) => spanOrNothing(waits?.p90), rank: 3 },
    { head: right('P99'), cellOf: ({ waits }) => spanOrNothing(waits?.p99), rank: 0 },
    { head: right('MAX'), cellOf: ({ waits }) => spanOrNothing(waits?.max), rank: 1 },
    ...(shown.some(({ jobTimes }) => jobTimes !== undefined) ? JOB_COLUMNS : []),
    ...(shown.some(({ locality }) => locality !== undefined) ? LOCALITY_COLUMNS : []),
  ];
  return [...fittingTable(columns, shown, width), ...restLine(rows)];
}

interface WorkColumn {
  readonly head: string | RightAlignedHeading;
  readonly cellOf: (row: Named) => string;
  /** Columns with the highest rank are dropped first to fit the width. Rank 0 is never dropped. */
  readonly rank: number;
}

const JOB_COLUMNS: readonly WorkColumn[] = [
  { head: right('JOBS'), cellOf: ({ jobsDone }) => formatCount(jobsDone), rank: 5 },
  { head: right('JOB TIME'), cellOf: ({ jobTimes }) => spanOrNothing(jobTimes?.mean), rank: 2 },
];
const LOCALITY_COLUMNS: readonly WorkColumn[] = [
  { head: right('LOCAL'), cellOf: ({ locality }) => (locality === undefined ? '' : formatShare(locality)), rank: 0 },
];

function fittingTable(columns: readonly WorkColumn[], rows: readonly Named[], width: number): readonly string[] {
  const table = formatTable(
    columns.map(({ head }) => head),
    rows.map((row) => columns.map(({ cellOf }) => cellOf(row))),
  );
  const highestRank = Math.max(...columns.map(({ rank }) => rank));
  if (highestRank === 0 || table.every((line) => displayWidth(line) <= width)) return table;
  return fittingTable(
    columns.filter(({ rank }) => rank < highestRank),
    rows,
    width,
  );
}

function summary(result: SimulationResult): readonly string[] {
  const { fairness, launched, ended, offers, waits, locality, meanTaskMs } = result;
  const settled = `one mean task length (${formatElapsedMs(meanTaskMs)}) after a framework started or stopped`;
  return [
    `Launched ${formatCount(launched)} tasks from ${formatCount(offers)} offers; ${formatCount(ended)} finished.`,
    ...(result.preempted === 0 ? [] : [`Preempted ${formatCountWithNoun(result.preempted, 'task')}.`]),
    ...(waits === undefined ? [] : [`Waits: ${waitText(waits)}.`]),
    ...(locality === undefined ? [] : [`${formatShare(locality)} of the tasks were data-local.`]),
    `Distance from ideal DRF: ${formatShare(fairness.mean)} on average, at most ${formatShare(fairness.max)}.`,
    ...(fairness.settledMax === undefined ? [] : [`At most ${formatShare(fairness.settledMax)} ${settled}.`]),
  ];
}

function comparedResources(resources: readonly ComparedResource[]): readonly string[] {
  const points = (part: number) => `${part < 0 ? '-' : '+'}${(100 * Math.abs(part)).toFixed(1)}`;
  return formatTable(
    ['SHARED VS STATIC', right('SHARED'), right('STATIC'), right('POINTS')],
    resources.map(({ name, shared, partitioned }) => [
      name,
      formatShare(shared),
      formatShare(partitioned),
      points(shared - partitioned),
    ]),
  );
}

function comparedGroups(groups: readonly ComparedGroup[]): readonly string[] {
  return formatTable(
    ['FRAMEWORK', ...['JOBS SHARED', 'STATIC', 'JOB TIME', 'STATIC', 'SPEED-UP'].map(right)],
    groups.map(({ name, jobsDone, jobMs, speedUp }) => [
      nameText(name),
      formatCount(jobsDone.shared),
      formatCount(jobsDone.partitioned),
      spanOrNothing(jobMs.shared),
      spanOrNothing(jobMs.partitioned),
      speedUp === undefined ? '' : `${speedUp.toFixed(2)}x`,
    ]),
  );
}

function claimUtilization(claims: readonly ClaimLevelResult[]): readonly string[] {
  return formatTable(
    ['CLAIMS', ...(claims[0]?.result.resources ?? []).map(({ name }) => right(`USED ${name}`))],
    claims.map(({ level, result }) => [level, ...result.resources.map(({ mean }) => formatShare(mean))]),
  );
}

/** Lists each framework once for each level of claims. */
function claimOutcomes(claims: readonly ClaimLevelResult[]): readonly string[] {
  const rows = claims.flatMap(({ level, result }) =>
    result.frameworks.slice(0, MAX_ROWS).map((outcome, position) => ({ level, outcome, position })),
  );
  return formatTable(
    ['FRAMEWORK', 'CLAIMS', ...['ENDED', 'WAITING', 'WAIT P50', 'LONGEST', 'VICTIMS', 'LOST CPU'].map(right)],
    rows
      .sort((a, b) => a.position - b.position)
      .map(({ level, outcome }) => [
        nameText(outcome.name),
        level,
        formatCount(outcome.ended),
        waitingText(outcome),
        spanOrNothing(outcome.waits?.p50),
        spanOrNothing(outcome.longestWaitMs),
        formatCount(outcome.preempted),
        outcome.preempted === 0 ? '' : formatElapsedMs(outcome.lostCpuMs),
      ]),
  );
}

interface SparkRow {
  readonly cells: readonly string[];
  readonly series: readonly number[];
  readonly top: number;
}

/** Formats a table and appends a sparkline to each row if there is enough width. */
function withSparks(
  heads: Parameters<typeof formatTable>[0],
  rows: readonly SparkRow[],
  { width, unicode }: TextOptions,
): readonly string[] {
  const table = formatTable(
    heads,
    rows.map(({ cells }) => cells),
  );
  const used = table.reduce((widest, line) => Math.max(widest, displayWidth(line)), 0);
  const cells = Math.min(MAX_SPARK, width - used - 2);
  if (cells < MIN_SPARK) return table;
  return table.map((line, i) => {
    const row = rows[i - 1];
    const text = row === undefined ? 'OVER TIME' : sparkline(row.series, { cells, unicode, top: row.top });
    return `${padEndTo(line, used)}  ${text}`;
  });
}

function restLine(rows: readonly Named[]): readonly string[] {
  const rest = rows.length - MAX_ROWS;
  return rest > 0 ? [`and ${formatCount(rest)} more; see --json`] : [];
}

function waitingText({ waiting }: WorkloadOutcome): string {
  return waiting === undefined ? 'always' : formatCount(waiting);
}

function waitText({ p50, p90, p99, max }: DurationStats): string {
  return `p50 ${formatElapsedMs(p50)}, p90 ${formatElapsedMs(p90)}, p99 ${formatElapsedMs(p99)}, max ${formatElapsedMs(max)}`;
}

function spanOrNothing(ms: number | undefined): string {
  return ms === undefined ? '' : formatElapsedMs(ms);
}

function nameText(name: string): string {
  return truncateMiddle(replaceControlChars(name), NAME_WIDTH);
}

function right(head: string) {
  return { head, align: 'right' as const };
}
