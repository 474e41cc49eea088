/** Job detail page: runs with log links, the next scheduled time, and actions. */

import { formatElapsedMs, workloadName } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { jobStatusTitle, onDemandJobText } from '../../fields/services/headlines.js';
import type { JobRow, RunRow } from '../../fields/services/service-rows.js';
import type { JobPayload } from '../apps-protocol.js';
import { CapacityBar } from '../components/capacity-bar.js';
import { DetailFieldList, DetailPanel } from '../components/details.js';
import { EmptyState } from '../components/empty-state.js';
import { entityPath } from '../components/entity-link.js';
import { Panel } from '../components/panel.js';
import { formatStateLabel, StatusLabel } from '../components/state.js';
import { Age, TimeRemaining } from '../live/age.js';
import { useSubscription } from '../live/hooks.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import type { GridColumn } from '../table/columns.js';
import { Grid } from '../table/grid.js';
import { TaskLogAndShellLinks } from './apps/app-links.js';
import { JobActions, StopOrRetryRunButton } from './apps/job-actions.js';
import { ServicesErrorBanner, ServicesPlaceholder } from './apps/no-services.js';
import { DefinitionPanel, ExplanationBox } from './apps/service-panels.js';
import { TaskLog } from './task/task-tabs.js';

export default function Job({ params: { job: id = '' } }: PageProps) {
  const payload = useSubscription({ part: 'job', job: id });
  const cluster = useSubscription({ part: 'cluster' });
  const command = shellCommand(['mesoctl', 'job', 'show', workloadName(id)]);
  if (payload?.row == null) {
    if (payload === undefined || payload.services === 'none' || payload.error !== '')
      return <ServicesPlaceholder payload={payload} title={workloadName(id)} command={command} />;
    return (
      <Page title="Job not found" command="mesoctl job list" crumbs={<Link to="/jobs">Jobs</Link>}>
        <EmptyState title="Unknown job ID">
          <code>{workloadName(id)}</code> does not exist, or you lack permission to view it.
        </EmptyState>
      </Page>
    );
  }
  return <KnownJob payload={payload} row={payload.row} cluster={cluster?.name || 'this cluster'} command={command} />;
}

interface KnownJobProps {
  readonly payload: JobPayload;
  readonly row: JobRow;
  readonly cluster: string;
  readonly command: string;
}

function KnownJob({ payload, row, cluster, command }: KnownJobProps) {
  const { definition, details, error, explanation, members, progress, rows } = payload;
  const { last, nextAt, severity } = row;
  return (
    <Page
      title={jobStatusTitle(row)}
      severity={severity}
      lead={
        nextAt === null ? (
          onDemandJobText(row)
        ) : (
          <>
            Next run in <TimeRemaining at={nextAt} />.
          </>
        )
      }
      crumbs={<Link to="/jobs">Jobs</Link>}
      command={command}
      actions={<JobActions row={row} cluster={cluster} />}
    >
      <ServicesErrorBanner error={error} />
      <ExplanationBox explanation={explanation} severity={severity}>
        {last?.task && <Link to={entityPath('tasks', last.task)}>Open the log</Link>}
      </ExplanationBox>
      <div className="cols">
        <div className="w8">
          {progress !== null && (
            <Panel title="Tasks of the last run" about={progress.text}>
              <CapacityBar size="thin" total={progress.total} allocated={progress.done} label={progress.text} />
              {members.length > 0 && (
                <Grid
                  caption="Tasks of the last run"
                  columns={MEMBER_COLUMNS}
                  rows={members}
                  keyOf={({ key }) => key}
                />
              )}
              {members.length < progress.total && (
                <p className="hint">
                  <code>mesoctl job show JOB/RUN</code> lists all tasks.
                </p>
              )}
            </Panel>
          )}
          <Panel title="Runs">
            {rows.length === 0 && <p className="hint">No runs yet.</p>}
            {rows.length > 0 && (
              <Grid caption="Runs" columns={columnsOf(row, cluster)} rows={rows} keyOf={({ key }) => key} />
            )}
          </Panel>
          {last?.task && (
            <Panel title="Log of the last run" about={progress === null ? undefined : 'One of its tasks'}>
              <TaskLog key={last.task} taskKey={last.task} canSave={false} />
            </Panel>
          )}
          {details.sections.map((section) => (
            <DetailPanel key={section.title} section={section} />
          ))}
          <DefinitionPanel lines={definition} />
        </div>
        <Panel title="Details" wide={4}>
          <DetailFieldList fields={details.fields} />
        </Panel>
      </div>
    </Page>
  );
}

const LIVE = ['starting', 'running'];

const STATE_COLUMNS: readonly GridColumn<RunRow>[] = [
  {
    heading: 'State',
    cardSlot: 'status',
    cell: ({ severity, state }) => <StatusLabel severity={severity}>{formatStateLabel(state)}</StatusLabel>,
  },
  { heading: 'Note', isHeadingHidden: true, cardSlot: 'detail', style: 'flex', cell: ({ note }) => note },
];
const AGENT_COLUMN: GridColumn<RunRow> = {
  heading: 'Agent',
  cardSlot: 'hidden',
  style: 'name',
  cell: ({ host }) => host,
};

const MEMBER_COLUMNS: readonly GridColumn<RunRow>[] = [
  { heading: 'Task', cardSlot: 'title', cell: ({ member }) => member },
  ...STATE_COLUMNS,
  {
    heading: 'Output',
    isHeadingHidden: true,
    cardSlot: 'left',
    cell: ({ state, task }) => <TaskLogAndShellLinks task={task} isLive={LIVE.includes(state)} />,
  },
  AGENT_COLUMN,
];

const columnsOf = ({ key: id, last }: JobRow, cluster: string): readonly GridColumn<RunRow>[] => [
  {
    heading: 'Run',
    cardSlot: 'title',
    cell: ({ at }) => (
      <>
        <Age at={at} /> ago
      </>
    ),
  },
  ...STATE_COLUMNS,
  {
    heading: 'Duration',
    cardSlot: 'right',
    style: 'num',
    cell: ({ endedAt, startedAt }) =>
      endedAt !== null && startedAt !== null && formatElapsedMs(1000 * (endedAt - startedAt)),
  },
  {
    heading: 'Output and actions',
    isHeadingHidden: true,
    cardSlot: 'left',
    cell: (run) => (
      <>
        <TaskLogAndShellLinks task={run.task} isLive={LIVE.includes(run.state)} />{' '}
        <StopOrRetryRunButton id={id} run={run} isLatest={run.key === last?.key} cluster={cluster} />
      </>
    ),
  },
  AGENT_COLUMN,
];
