/** List page for apps and jobs, with their states and the reasons for waits and rollouts. */

import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { appListHeadline, EXAMPLE_APP_COMMAND, EXAMPLE_JOB_COMMAND } from '../../fields/services/headlines.js';
import type { AppsPayload, JobsPayload } from '../apps-protocol.js';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { Panel } from '../components/panel.js';
import { SearchInput } from '../components/search-input.js';
import { useSubscription } from '../live/hooks.js';
import { Page } from '../shell/page.js';
import { useQueryParam } from '../shell/router.js';
import { Grid } from '../table/grid.js';
import { EditorLink } from './apps/app-links.js';
import { ServicesErrorBanner, ServicesPlaceholder } from './apps/no-services.js';
import { APP_COLUMNS, JOB_COLUMNS, QUEUE_COLUMNS } from './apps/service-columns.js';
import { ProjectsPanel } from './apps/services-overview.js';

const FEW = 100;
const MANY = 500;

export default function Apps() {
  const [text, setText] = useQueryParam('filter');
  const [shown, setShown] = useQueryParam('rows');
  const payload = useSubscription({ part: 'apps', text, count: shown === 'more' ? MANY : FEW });
  const isHere = payload !== undefined && payload.services === 'here' && (payload.error === '' || payload.total > 0);
  const jobs = useSubscription(isHere ? { part: 'jobs' } : undefined);
  const projects = useSubscription(isHere ? { part: 'projects' } : undefined);
  if (!isHere) return <ServicesPlaceholder payload={payload} title="Apps" command="mesoctl app list" />;
  return (
    <Page
      {...appListHeadline(payload)}
      actions={
        <>
          <EditorLink kind="app" />
          <EditorLink kind="job" />
        </>
      }
      command="mesoctl app list"
    >
      <ServicesErrorBanner error={payload.error} />
      {projects && <ProjectsPanel list={projects} />}
      <Panel title="All apps" about={`${formatCount(payload.total)}, problems first`}>
        {payload.total > 0 && (
          <div className="filters">
            <SearchInput aria-label="Filter" placeholder="Filter by ID or state" value={text} onFind={setText} />
          </div>
        )}
        <AppTable payload={payload} text={text} />
        {payload.fitting > payload.rows.length && (
          <p className="hint">
            {formatCount(payload.rows.length)} of {formatCount(payload.fitting)} are shown.{' '}
            {shown === 'more' ? (
              'Use the filter, or run mesoctl app list'
            ) : (
              <button type="button" className="btn plain" onClick={() => setShown('more')}>
                Show more
              </button>
            )}
          </p>
        )}
      </Panel>
      <Jobs payload={jobs} />
      {jobs !== undefined && jobs.queue.total > 0 && <Queue {...jobs.queue} />}
    </Page>
  );
}

function AppTable({ payload, text }: { readonly payload: AppsPayload; readonly text: string }) {
  if (payload.rows.length > 0)
    return <Grid caption="Apps" columns={APP_COLUMNS} rows={payload.rows} keyOf={({ key }) => key} />;
  if (payload.total > 0) return <EmptyState title={`No apps match ${text}`} />;
  return (
    <EmptyState title="No apps yet">
      Try: <code className="copy">{EXAMPLE_APP_COMMAND}</code>
    </EmptyState>
  );
}

function Jobs({ payload }: { readonly payload: JobsPayload | undefined }) {
  if (payload === undefined) return <LoadingSkeleton />;
  const { error, rows, total } = payload;
  return (
    <Panel title="Jobs" about={total === 0 ? undefined : `${formatCountWithNoun(total, 'job')}, failures first`}>
      <ServicesErrorBanner error={error} />
      {rows.length > 0 && <Grid caption="Jobs" columns={JOB_COLUMNS} rows={rows} keyOf={({ key }) => key} />}
      {rows.length === 0 && error === '' && (
        <p className="hint">
          No jobs yet. Try: <code className="copy">{EXAMPLE_JOB_COMMAND}</code>
        </p>
      )}
    </Panel>
  );
}

function Queue({ rows, total }: JobsPayload['queue']) {
  return (
    <Panel title="Queue" about={`${formatCountWithNoun(total, 'waiting run')}, by role and position`}>
      <Grid caption="Queue" columns={QUEUE_COLUMNS} rows={rows} keyOf={({ key }) => key} />
      {total > rows.length && (
        <p className="hint">
          The first {rows.length} are shown. For all, run <code className="copy">mesoctl job queue</code>
        </p>
      )}
    </Panel>
  );
}
