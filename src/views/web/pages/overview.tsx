/** Overview page: problems, apps and jobs, resource allocation, and recent activity. */

import { useState } from 'react';
import { formatCount, formatCountWithNoun, formatPercent, formatRate } from '../../../base/text/format.js';
import { hasNonZeroAmount } from '../../fields/amounts.js';
import { AgentMap } from '../components/agent-map.js';
import { BarChart } from '../components/bar-chart.js';
import { CapacityTable } from '../components/capacity.js';
import { CapacityBar, capacityLegendKeys, Legend } from '../components/capacity-bar.js';
import { LoadingSkeleton } from '../components/empty-state.js';
import { EntityLink } from '../components/entity-link.js';
import { NoAgents } from '../components/no-agents.js';
import { Panel } from '../components/panel.js';
import { IncompleteNotice, ProblemListView } from '../components/problem-list.js';
import { formatStateLabel, StatusLabel } from '../components/state.js';
import { useIsConnectionLost, useSubscription } from '../live/hooks.js';
import type { ActivityHistoryPayload, TableRow, TotalsPayload } from '../protocol.js';
import { MAX_MAP_AGENTS } from '../protocol.js';
import { Page } from '../shell/page.js';
import { buildPathWithQuery, Link } from '../shell/router.js';
import { fieldColumn, type GridColumn } from '../table/columns.js';
import { AGENT_COLUMN, STATE_COLUMN } from '../table/common-columns.js';
import { Grid } from '../table/grid.js';
import { TASK_COLUMNS } from '../table/task-columns.js';
import { FirstSteps } from './apps/first-steps.js';
import { ProjectsPanel, ServicesOverviewPanels } from './apps/services-overview.js';
import { buildClusterHeadline } from './cluster-summary.js';

/** Number of problems shown until the user expands the list. */
const FIRST_ISSUES = 5;
const MAX_ISSUES = 100;
const MAX_PROBLEM_AGENTS = 8;
const MAX_ROLES = 8;
const MAX_FAILURES = 8;

export default function Overview() {
  const cluster = useSubscription({ part: 'cluster' });
  const totals = useSubscription({ part: 'totals' });
  const [isAll, setAll] = useState(false);
  const problems = useSubscription({ part: 'problems', count: isAll ? MAX_ISSUES : FIRST_ISSUES });
  const isLost = useIsConnectionLost();
  const hasTasks = Object.values(totals?.tasks ?? {}).some((count) => count > 0);
  const isUnused = problems?.overview === null && cluster?.hasOtherFrameworks === false && !hasTasks;
  const awaitsWorkloads = useAwaitsWorkloads(isUnused && (totals?.agentCount ?? 0) > 0);
  if (cluster === undefined || totals === undefined || problems === undefined) return <LoadingSkeleton lines={12} />;
  return (
    <Page
      {...buildClusterHeadline(cluster, totals, problems.total, problems.notice === '' && !isLost)}
      command="mesoctl top"
    >
      {cluster.connection.kind !== 'stale' && <IncompleteNotice text={problems.notice} />}
      {problems.rows.length > 0 && (
        <ProblemListView problems={problems.rows}>
          {problems.total > FIRST_ISSUES && (
            <button type="button" className="btn plain" aria-expanded={isAll} onClick={() => setAll(!isAll)}>
              {isAll ? 'Show fewer' : `Show all ${formatCount(problems.total)}`}
            </button>
          )}
        </ProblemListView>
      )}
      {problems.overview && <ProjectsPanel title="Projects" list={problems.overview.projects} all="/projects" />}
      {problems.overview && <ServicesOverviewPanels overview={problems.overview} />}
      {awaitsWorkloads && (
        <Panel title="Nothing is deployed yet">
          <FirstSteps />
        </Panel>
      )}
      {totals.agentCount === 0 ? <NoAgents /> : <Resources totals={totals} sight={cluster.sight} />}
      {(totals.agentCount === 0 ? hasTasks : !awaitsWorkloads) && (
        <div className="cols">
          {totals.agentCount > MAX_MAP_AGENTS && <ProblemAgents total={totals.agentCount} />}
          {totals.agentCount > 0 && totals.agentCount <= MAX_MAP_AGENTS && <Agents />}
          <LastMinutes hasOffers={cluster.hasOtherFrameworks} />
          <Roles />
          <Failures hasApps={Boolean(problems.overview)} />
        </div>
      )}
    </Page>
  );
}

/**
 * Returns whether the built-in scheduler runs, and has neither apps nor jobs. A missing overview does not show that,
 * because the scheduler may also be absent, or may not have responded yet.
 */
function useAwaitsWorkloads(seemsUnused: boolean): boolean {
  const apps = useSubscription(seemsUnused ? { part: 'apps', text: '', count: 1 } : undefined);
  const jobs = useSubscription(seemsUnused ? { part: 'jobs' } : undefined);
  return (
    seemsUnused && [apps, jobs].every((list) => list?.services === 'here' && list.error === '' && list.total === 0)
  );
}

interface ResourcesProps {
  readonly totals: TotalsPayload;
  readonly sight: string;
}

function Resources({ totals, sight }: ResourcesProps) {
  const isRestricted = sight !== '';
  const about = isRestricted ? `Allocated and offered: ${sight}. Others: frameworks that you cannot view` : undefined;
  return (
    <Panel
      title="Resources"
      about={about}
      side={<Legend parts={capacityLegendKeys(isRestricted, hasNonZeroAmount(totals.held))} />}
    >
      <CapacityTable
        caption="Resources of the registered agents"
        whole="All registered agents"
        {...totals}
        others={isRestricted ? totals.others : undefined}
      />
    </Panel>
  );
}

function Agents() {
  const map = useSubscription({ part: 'map' });
  if (map === undefined) return null;
  const about = `${formatCount(map.total)}${map.by === '' ? '' : `, by ${map.by}`}. Share allocated`;
  return (
    <Panel title="Agents" about={about} wide={7} side={AGENTS_LINK}>
      <AgentMap map={map} />
    </Panel>
  );
}

/** Lists the agents in abnormal states. Replaces the agent map on clusters that are too large for it. */
function ProblemAgents({ total }: { readonly total: number }) {
  const payload = useSubscription({
    part: 'table',
    table: 'agents',
    filter: 'severity!=normal',
    from: 0,
    count: MAX_PROBLEM_AGENTS,
    columns: ['host', 'state', 'tasks', 'age'],
  });
  if (payload === undefined) return null;
  const about = `${formatCount(payload.size)} of ${formatCount(total)} with problems`;
  return (
    <Panel title="Agents" about={about} wide={7} side={AGENTS_LINK}>
      {payload.size > 0 && (
        <Grid caption="Agents with problems" columns={AGENT_COLUMNS} rows={payload.rows} keyOf={({ key }) => key} />
      )}
      <p className="lead">
        The <Link to="/agents?view=map">map</Link> shows the allocation of all agents in groups.
      </p>
    </Panel>
  );
}

const AGENT_COLUMNS = [
  AGENT_COLUMN,
  STATE_COLUMN,
  fieldColumn('tasks', 'Tasks', 'left', { label: 'tasks', style: 'num' }),
  fieldColumn('age', 'Since', 'right', { style: 'num' }),
];

const AGENTS_LINK = <Link to="/agents">View as table</Link>;

const POINTS = 120;

function LastMinutes({ hasOffers }: { readonly hasOffers: boolean }) {
  const history = useSubscription({ part: 'history' });
  if (history === undefined) return null;
  const { last5Minutes, now, secondsPerPoint } = history;
  const minutes = (POINTS * secondsPerPoint) / 60;
  return (
    <Panel title={`Last ${minutes} minutes`} wide={5}>
      <Rate title="tasks launched" values={history.launchesPerSecond} now={now.launchesPerSecond} minutes={minutes} />
      {hasOffers && (
        <Rate title="offers sent" values={history.offersPerSecond} now={now.offersPerSecond} minutes={minutes} />
      )}
      <p className="hint">{terminationsText(last5Minutes)}</p>
    </Panel>
  );
}

interface RateProps {
  readonly title: string;
  readonly values: readonly number[];
  readonly now: number;
  readonly minutes: number;
}

function Rate({ title, values, now, minutes }: RateProps) {
  const peak = formatRate(Math.max(0, ...values));
  return (
    <figure>
      <figcaption>
        <span>
          <b>{formatRate(now)}</b> {title} per second
        </span>
        <span>peak {peak}</span>
      </figcaption>
      <BarChart
        times={[`${minutes} min ago`, '', 'now']}
        values={values}
        capacity={POINTS}
        label={`${title} per second, peak ${peak}`}
      />
    </figure>
  );
}

function terminationsText({ seconds, finished, failed, lost }: ActivityHistoryPayload['last5Minutes']): string {
  if (seconds === 0) return '';
  const time = seconds >= 300 ? '5 minutes' : `${seconds} s`;
  return `In the last ${time}: ${formatCountWithNoun(finished, 'task')} finished, ${formatCount(failed)} failed, ${formatCount(lost)} lost.`;
}

function shareOf(row: TableRow, name: string): number {
  const share = row.facts[name];
  return typeof share === 'number' ? share : 0;
}

function Roles() {
  const payload = useSubscription({
    part: 'table',
    table: 'roles',
    from: 0,
    count: MAX_ROLES,
    order: { column: 'share', descending: true },
    columns: ['role', 'note'],
    facts: ['dominant_share', 'fair_share'],
  });
  if (payload === undefined || payload.size === 0) return null;
  const columns: readonly GridColumn<TableRow>[] = [
    {
      heading: 'Role',
      cardSlot: 'title',
      style: 'name',
      cell: (row) => (
        <EntityLink table="roles" id={row.key}>
          {row.key}
        </EntityLink>
      ),
    },
    {
      heading: 'Share',
      cardSlot: 'status',
      style: 'num',
      cell: (row) => formatPercent(shareOf(row, 'dominant_share')),
    },
    {
      heading: 'Chart',
      isHeadingHidden: true,
      cardSlot: 'detail',
      style: 'half',
      cell: (row) => {
        const has = shareOf(row, 'dominant_share');
        const fair = shareOf(row, 'fair_share');
        const label = `share ${formatPercent(has)}, fair share ${formatPercent(fair)}`;
        return <CapacityBar total={1} allocated={has} mark={fair > 0 ? fair : undefined} label={label} />;
      },
    },
    {
      heading: 'Fair',
      cardSlot: 'right',
      label: 'fair',
      style: 'num',
      cell: (row) => (shareOf(row, 'fair_share') > 0 ? formatPercent(shareOf(row, 'fair_share')) : ''),
    },
    {
      heading: 'State',
      cardSlot: 'left',
      cell: (row) => row.severity !== 'normal' && <StatusLabel severity={row.severity}>{row.note}</StatusLabel>,
    },
  ];
  return (
    <Panel
      title="Roles"
      about={
        <>
          dominant share versus <span className="tick" /> fair share
        </>
      }
      wide={7}
    >
      <Grid caption="Roles" columns={columns} rows={payload.rows} keyOf={({ key }) => key} />
    </Panel>
  );
}

const FAILURE_COLUMNS = [
  TASK_COLUMNS.task,
  fieldColumn('state', 'Cause', 'detail', {
    style: 'flex',
    cell: (row) => (
      <StatusLabel severity={row.severity}>{row.note || formatStateLabel(String(row.cells.state))}</StatusLabel>
    ),
  }),
  TASK_COLUMNS.owner,
  TASK_COLUMNS.since,
];

/** With apps, it leaves out their framework: their failures are listed above, under their own names. */
function Failures({ hasApps }: { readonly hasApps: boolean }) {
  const filter = hasApps ? 'severity=bad built_in==false' : 'severity=bad';
  const payload = useSubscription({
    part: 'table',
    table: 'tasks',
    from: 0,
    count: MAX_FAILURES,
    filter,
    columns: ['task', 'state', 'owner', 'since'],
  });
  if (payload === undefined || payload.size === 0) return null;
  return (
    <Panel
      title="Failed tasks"
      about="newest first"
      wide={5}
      side={<Link to={buildPathWithQuery('/tasks', { filter })}>all {formatCount(payload.size)}</Link>}
    >
      <Grid caption="Failed tasks" columns={FAILURE_COLUMNS} rows={payload.rows} keyOf={({ key }) => key} />
    </Panel>
  );
}
