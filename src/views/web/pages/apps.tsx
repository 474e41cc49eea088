/** List page for apps. Shows each app's state, and why it is waiting or deploying. */

import { formatCount } from '../../../base/text/format.js';
import { appListHeadline } from '../../fields/services/headlines.js';
import type { AppRow } from '../../fields/services/service-rows.js';
import type { AppsPayload } from '../apps-protocol.js';
import { EmptyState } from '../components/empty-state.js';
import { Panel } from '../components/panel.js';
import { SearchInput } from '../components/search-input.js';
import { useSubscription } from '../live/hooks.js';
import { Page } from '../shell/page.js';
import { useQueryParam } from '../shell/router.js';
import { Grid } from '../table/grid.js';
import { trafficColumns } from './apps/app-traffic.js';
import { DeployLinks, FirstSteps } from './apps/first-steps.js';
import { hasServicesData, ServicesErrorBanner, ServicesPlaceholder } from './apps/no-services.js';
import { APP_COLUMNS } from './apps/service-columns.js';

const FEW = 100;
const MANY = 500;

export default function Apps() {
  const [text, setText] = useQueryParam('filter');
  const [shown, setShown] = useQueryParam('rows');
  const payload = useSubscription({ part: 'apps', text, count: shown === 'more' ? MANY : FEW });
  if (payload === undefined || !hasServicesData(payload))
    return <ServicesPlaceholder payload={payload} title="Apps" command="mesoctl app list" />;
  return (
    <Page {...appListHeadline(payload)} actions={<DeployLinks />} command="mesoctl app list">
      <ServicesErrorBanner error={payload.error} />
      {payload.total === 0 ? (
        <Panel title="No apps yet">
          <FirstSteps />
        </Panel>
      ) : (
        <Panel title="All apps" about={`${formatCount(payload.total)}, problems first`}>
          <div className="filters">
            <SearchInput aria-label="Filter" placeholder="Filter by ID or state" value={text} onFind={setText} />
          </div>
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
      )}
    </Page>
  );
}

function AppTable({ payload, text }: { readonly payload: AppsPayload; readonly text: string }) {
  if (payload.rows.length > 0)
    return (
      <Grid<AppRow>
        caption="Apps"
        columns={[...APP_COLUMNS, ...trafficColumns(payload.rows)]}
        rows={payload.rows}
        keyOf={({ key }) => key}
      />
    );
  return <EmptyState title={`No apps match ${text}`} />;
}
