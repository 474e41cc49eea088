/** Job detail page: runs with log links, the next scheduled time, and actions. */
import { formatSpan } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { titleOfJob, whenAskedText } from '../../facts/app-words.js';
import type { JobRow, RunRow } from '../../facts/service-rows.js';
import type { JobPart } from '../apps-protocol.js';
import { Age, Left } from '../live/age.js';
import { usePart } from '../live/hooks.js';
import { Facts, Panel } from '../parts/panel.js';
import { Say } from '../parts/say.js';
import { Mark, stateWord } from '../parts/state.js';
import { ThingLink } from '../parts/thing-link.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import type { GridColumn } from '../table/columns.js';
import { Grid } from '../table/grid.js';
import { TaskDoors } from './apps/app-links.js';
import { JobActions, RunAction } from './apps/job-actions.js';
import { NoServices, NotAsked } from './apps/no-services.js';

export default function Job({ params: { job: id = '' } }: PageProps) {
  const part = usePart({ part: 'job', job: id });
  const cluster = usePart({ part: 'cluster' });
  const command = shellCommand(['mesoctl', 'job', 'show', id]);
  if (part?.row == null) {
    if (part === undefined || part.services === 'none' || part.error !== '')
      return <NoServices part={part} title={id} command={command} />;
    return (
      <Page title="There is no such job" command="mesoctl job list" crumbs={<Link to="/apps">Apps and jobs</Link>}>
        <Say title="No job has this name">
          Nobody has <code>{id}</code>, or you may not see it.
        </Say>
      </Page>
    );
  }
  return <KnownJob part={part} row={part.row} cluster={cluster?.name || 'this cluster'} command={command} />;
}

interface KnownJobProps {
  readonly part: JobPart;
  readonly row: JobRow;
  readonly cluster: string;
  readonly command: string;
}

function KnownJob({ part, row, cluster, command }: KnownJobProps) {
  const { error, program, role, rows } = part;
  const { key, nextAt, schedule, severity } = row;
  return (
    <Page
      title={titleOfJob(row)}
      severity={severity}
      lead={
        nextAt === null ? (
          whenAskedText(row)
        ) : (
          <>
            It runs again in <Left at={nextAt} />.
          </>
        )
      }
      crumbs={<Link to="/apps">Apps and jobs</Link>}
      command={command}
      actions={<JobActions row={row} cluster={cluster} />}
    >
      <NotAsked error={error} />
      <div className="cols">
        <div className="w8">
          <Panel title="Runs">
            {rows.length === 0 && <p className="hint">It has not run yet.</p>}
            {rows.length > 0 && (
              <Grid caption="Runs" columns={columnsOf(key, cluster)} rows={rows} keyOf={({ key }) => key} />
            )}
          </Panel>
        </div>
        <Panel title="Facts" wide={4}>
          <Facts
            facts={[
              ['Runs', program !== '' && <code>{program}</code>],
              ['Schedule', schedule !== '' && <code>{schedule}</code>],
              [
                'Role',
                <ThingLink key="role" table="roles" id={role}>
                  {role}
                </ThingLink>,
              ],
            ]}
          />
        </Panel>
      </div>
    </Page>
  );
}

const LIVE = ['starting', 'running'];

const columnsOf = (id: string, cluster: string): readonly GridColumn<RunRow>[] => [
  {
    heading: 'Run',
    place: 'a',
    cell: ({ at }) => (
      <>
        <Age at={at} /> ago
      </>
    ),
  },
  { heading: 'State', place: 'b', cell: ({ severity, state }) => <Mark severity={severity}>{stateWord(state)}</Mark> },
  { heading: 'Note', isHeadingHidden: true, place: 'e', style: 'flex', cell: ({ note }) => note },
  {
    heading: 'Took',
    place: 'd',
    style: 'num',
    cell: ({ endedAt, startedAt }) =>
      endedAt !== null && startedAt !== null && formatSpan(1000 * (endedAt - startedAt)),
  },
  {
    heading: 'Output and changes',
    isHeadingHidden: true,
    place: 'c',
    cell: (run) => (
      <>
        <TaskDoors task={run.task} isLive={LIVE.includes(run.state)} />{' '}
        <RunAction id={id} run={run} cluster={cluster} />
      </>
    ),
  },
  { heading: 'Agent', place: 'x', style: 'name', cell: ({ host }) => host },
];
