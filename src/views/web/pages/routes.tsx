/** List page for the routes of apps, with the reasons why a route is not served. */
import { formatCount } from '../../../base/text/format.js';
import { DetailText } from '../components/details.js';
import { ListPage } from '../components/list-page.js';
import { StatusLabel } from '../components/state.js';
import { useSubscription } from '../live/hooks.js';
import type { RouteListRow } from '../operations-protocol.js';
import { useQueryParam } from '../shell/router.js';
import type { GridColumn } from '../table/columns.js';
import { AppLink } from './apps/app-links.js';
import { trafficColumns } from './apps/app-traffic.js';

const COLUMNS: readonly GridColumn<RouteListRow>[] = [
  {
    heading: 'Route',
    cardSlot: 'title',
    style: 'name',
    cell: ({ key, url }) => <DetailText value={url === undefined ? key : { text: key, link: { url } }} />,
  },
  { heading: 'App', cardSlot: 'left', style: 'name', cell: ({ app }) => <AppLink id={app} /> },
  { heading: 'Ready', cardSlot: 'status', style: 'num', label: 'ready', cell: ({ ready }) => formatCount(ready) },
  { heading: 'Served by', cardSlot: 'right', style: 'name', cell: ({ servedBy }) => servedBy },
  {
    heading: 'State',
    cardSlot: 'detail',
    style: 'flex',
    cell: ({ problem, ready, severity }) => (
      <StatusLabel severity={severity}>
        {problem || (ready === 0 && 'No instance is ready') || (severity === 'bad' ? 'Requests fail' : 'Served')}
      </StatusLabel>
    ),
  },
];

export default function Routes() {
  const [text] = useQueryParam('filter');
  const payload = useSubscription({ part: 'routes', text });
  return (
    <ListPage
      noun="route"
      lead="An ingress forwards the requests for each route to the ready instances of its app."
      payload={payload}
      columns={COLUMNS.concat(trafficColumns(payload?.rows))}
      placeholder="Filter by URL, app or ingress"
      example="mesoctl app run NAME --port http --health-http / --route https://HOST -- COMMAND"
    />
  );
}
