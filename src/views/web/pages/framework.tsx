/** Framework detail page: why it gets no offers, its allocation, offer statistics, recent calls, and teardown. */
import { formatCounted } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { EmptyState, Loading } from '../components/empty-state.js';
import { OfferExplanation } from '../components/offer-explanation.js';
import { parseUnixSeconds } from '../components/parse-time.js';
import { Age, TimeRemaining } from '../live/age.js';
import { useSubscription } from '../live/hooks.js';
import { useEntity } from '../live/use-entity.js';
import type { EntityPayload, TableRow } from '../protocol.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { SchedulerCallsPanel } from './framework/calls.js';
import { FrameworkProperties, type FrameworkRecord, OfferResponsesPanel } from './framework/properties.js';
import { frameworkName, frameworkStatusPhrase } from './framework/status.js';
import { TeardownButton } from './framework/teardown.js';
import './framework.css';

export default function Framework({ params: { framework: id = '' } }: PageProps) {
  const entity = useEntity('frameworks', id);
  const cluster = useSubscription({ part: 'cluster' });
  if (entity === undefined) return <Loading lines={12} />;
  if (entity.row === null) return <NoFramework id={id} />;
  return <KnownFramework thing={entity} row={entity.row} cluster={cluster?.name ?? ''} />;
}

function NoFramework({ id }: { readonly id: string }) {
  return (
    <Page
      title="There is no such framework"
      command="mesoctl framework list"
      crumbs={<Link to="/frameworks">Frameworks</Link>}
    >
      <EmptyState title="No framework has this id">
        <code>{id}</code> is not known to the master: it was never registered here, or it ended long ago.
      </EmptyState>
    </Page>
  );
}

interface KnownFrameworkProps {
  readonly thing: EntityPayload;
  readonly row: TableRow;
  readonly cluster: string;
}

function KnownFramework({ thing, row, cluster }: KnownFrameworkProps) {
  const record = row.facts as unknown as FrameworkRecord;
  const { id, state, tasks, offers } = record;
  const name = frameworkName(row);
  const isOver = thing.state === 'gone' || state === 'COMPLETED';
  return (
    <Page
      title={isOver ? `${name} has ended` : `${name} ${frameworkStatusPhrase(row)}`.trim()}
      severity={isOver ? 'normal' : row.severity}
      lead={isOver ? 'This is how it was last seen.' : leadOf(record, row.severity)}
      crumbs={<Link to="/frameworks">Frameworks</Link>}
      command={shellCommand(['mesoctl', ...(state === 'ACTIVE' ? ['why', 'framework'] : ['framework', 'show']), name])}
      actions={!isOver && <TeardownButton id={id} name={name} tasks={tasks} cluster={cluster} />}
    >
      <div className="cols">
        <div className="w8">
          {state === 'ACTIVE' && !isOver && (
            <OfferExplanation
              title={offers === 0 ? 'Why no offers?' : 'Why no more offers?'}
              question={{ framework_id: { value: id } }}
            />
          )}
          <SchedulerCallsPanel frameworkId={id} />
        </div>
        <div className="w4">
          <FrameworkProperties facts={record} name={name} />
          <OfferResponsesPanel facts={record} />
        </div>
      </div>
    </Page>
  );
}

function leadOf({ failover_deadline, tasks, offers, since }: FrameworkRecord, severity: TableRow['severity']) {
  const runs = tasks === 0 ? 'It runs nothing' : `It runs ${formatCounted(tasks, 'task')}`;
  if (failover_deadline !== null && severity === 'normal')
    return `${runs}. It was left on its own by task launch --detach and ends when nothing of it runs.`;
  if (failover_deadline !== null)
    return (
      <>
        {runs}. If it is not back in <TimeRemaining at={parseUnixSeconds(failover_deadline)} />, it ends with them.
      </>
    );
  return (
    <>
      {runs} and holds {offers === 0 ? 'no offers' : formatCounted(offers, 'offer')}. It has been connected for{' '}
      <Age at={parseUnixSeconds(since)} />.
    </>
  );
}
