/** Framework detail page: why it gets no offers, its allocation, offer statistics, recent calls, and teardown. */
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh, shellCommand } from '../../../base/text/shell-word.js';
import { describeFrameworkName } from '../../../wire/framework-names.js';
import { ConfirmButton } from '../components/confirm-button.js';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { OfferExplanation } from '../components/offer-explanation.js';
import { rfc3339ToUnixSeconds } from '../components/parse-time.js';
import { Age, TimeRemaining } from '../live/age.js';
import { sendRequest, useSubscription } from '../live/hooks.js';
import { useEntity } from '../live/use-entity.js';
import type { EntityPayload, TableRow } from '../protocol.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { SchedulerCallsPanel } from './framework/calls.js';
import { type FrameworkRecord, OfferResponsesPanel } from './framework/offer-responses.js';
import { frameworkName, frameworkStatusPhrase } from './framework/status.js';
import './framework.css';
import { DetailPanels } from '../components/details.js';

export default function Framework({ params: { framework: id = '' } }: PageProps) {
  const entity = useEntity('frameworks', id);
  const cluster = useSubscription({ part: 'cluster' });
  if (entity === undefined) return <LoadingSkeleton lines={12} />;
  if (entity.row === null) return <NoFramework id={id} />;
  return <KnownFramework entity={entity} row={entity.row} cluster={cluster?.name ?? ''} />;
}

function NoFramework({ id }: { readonly id: string }) {
  return (
    <Page
      title="Framework not found"
      command="mesoctl framework list"
      crumbs={<Link to="/frameworks">Frameworks</Link>}
    >
      <EmptyState title="Unknown framework ID">
        <code>{id}</code> is unknown to the master. The framework never registered, or is no longer in the history.
      </EmptyState>
    </Page>
  );
}

interface KnownFrameworkProps {
  readonly entity: EntityPayload;
  readonly row: TableRow;
  readonly cluster: string;
}

function KnownFramework({ entity, row, cluster }: KnownFrameworkProps) {
  const record = row.facts as unknown as FrameworkRecord;
  const { id, state, tasks, offers } = record;
  const details = useSubscription({ part: 'details', table: 'frameworks', key: id });
  const name = frameworkName(row);
  const hasEnded = entity.state === 'gone' || state === 'COMPLETED';
  return (
    <Page
      title={hasEnded ? `${name} was removed` : `${name} ${frameworkStatusPhrase(row)}`.trim()}
      severity={hasEnded ? 'normal' : row.severity}
      lead={hasEnded ? 'Showing its last known state.' : leadOf(record, row.severity)}
      crumbs={<Link to="/frameworks">Frameworks</Link>}
      command={shellCommand(['mesoctl', ...(state === 'ACTIVE' ? ['why', 'framework'] : ['framework', 'show']), name])}
      actions={
        !hasEnded && <TeardownButton id={id} name={describeFrameworkName(id, name)} tasks={tasks} cluster={cluster} />
      }
    >
      <div className="cols">
        <div className="w8">
          {state === 'ACTIVE' && !hasEnded && (
            <OfferExplanation
              title={offers === 0 ? 'Why no offers?' : 'Why no more offers?'}
              query={{ framework_id: { value: id } }}
            />
          )}
          <SchedulerCallsPanel frameworkId={id} />
        </div>
        <div className="w4">
          {details === undefined ? <LoadingSkeleton /> : <DetailPanels details={details} />}
          <OfferResponsesPanel record={record} />
        </div>
      </div>
    </Page>
  );
}

function leadOf({ failover_deadline, tasks, offers, since }: FrameworkRecord, severity: TableRow['severity']) {
  const runs = tasks === 0 ? 'The framework has no tasks' : `The framework has ${formatCountWithNoun(tasks, 'task')}`;
  if (failover_deadline !== null && severity === 'normal')
    return `${runs}. It was started by task launch --detach and is removed when its last task terminates.`;
  if (failover_deadline !== null)
    return (
      <>
        {runs}. Unless it reconnects within <TimeRemaining at={rfc3339ToUnixSeconds(failover_deadline)} />, it will be
        removed and its tasks killed.
      </>
    );
  return (
    <>
      {runs} and holds {offers === 0 ? 'no offers' : formatCountWithNoun(offers, 'offer')}. It has been connected for{' '}
      <Age at={rfc3339ToUnixSeconds(since)} />.
    </>
  );
}

interface TeardownProps {
  readonly id: string;
  readonly name: string;
  /** Number of the framework's active tasks. */
  readonly tasks: number;
  readonly cluster: string;
}

function TeardownButton({ id, name, tasks, cluster }: TeardownProps) {
  const what = formatCountWithNoun(tasks, 'task');
  const tearDown = async () => {
    await sendRequest({ ask: 'mesos', call: { type: 'TEARDOWN', teardown: { framework_id: { value: id } } } });
    return `tore down ${name}; killing ${what}`;
  };
  return (
    <ConfirmButton
      name="Tear down…"
      title={`Tear down ${name} and kill ${what} on ${cluster}?`}
      command={sh`mesoctl framework teardown ${id}`}
      action={`Tear down ${name}`}
      onConfirm={tearDown}
    >
      <p>The framework cannot re-subscribe with this ID, and its tasks will not be restarted.</p>
    </ConfirmButton>
  );
}
