/** List page for jobs and their waiting runs. */

import { formatCountWithNoun } from '../../../base/text/format.js';
import { EXAMPLE_JOB_COMMAND } from '../../fields/services/headlines.js';
import type { JobsPayload } from '../apps-protocol.js';
import { EmptyState } from '../components/empty-state.js';
import { Panel } from '../components/panel.js';
import { useSubscription } from '../live/hooks.js';
import { Page } from '../shell/page.js';
import { Grid } from '../table/grid.js';
import { EditorLink } from './apps/app-links.js';
import { hasServicesData, ServicesErrorBanner, ServicesPlaceholder } from './apps/no-services.js';
import { JOB_COLUMNS, QUEUE_COLUMNS } from './apps/service-columns.js';

const PAGE = { title: 'Jobs', command: 'mesoctl job list' };

export default function Jobs() {
  const payload = useSubscription({ part: 'jobs' });
  if (payload === undefined || !hasServicesData(payload)) return <ServicesPlaceholder payload={payload} {...PAGE} />;
  const { error, queue, rows, total } = payload;
  return (
    <Page {...PAGE} actions={<EditorLink kind="job" />}>
      <ServicesErrorBanner error={error} />
      {total === 0 ? (
        <EmptyState title="No jobs yet">
          Choose New job, or try: <code className="copy">{EXAMPLE_JOB_COMMAND}</code>
        </EmptyState>
      ) : (
        <Panel title="All jobs" about={`${formatCountWithNoun(total, 'job')}, failures first`}>
          <Grid caption="Jobs" columns={JOB_COLUMNS} rows={rows} keyOf={({ key }) => key} />
        </Panel>
      )}
      {queue.total > 0 && <Queue {...queue} />}
    </Page>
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
