/** Framework detail page: why it gets no offers, its allocation, offer statistics, recent calls, and teardown. */
import { formatCounted } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { Age, Left } from '../live/age.js';
import { usePart } from '../live/hooks.js';
import { useThing } from '../live/use-thing.js';
import { secondsOf } from '../parts/fact-time.js';
import { Loading, Say } from '../parts/say.js';
import { WhyNot } from '../parts/why-not.js';
import type { TableRow, ThingPart } from '../protocol.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { Calls } from './framework/calls.js';
import { FrameworkFactList, type FrameworkFacts, OfferAnswers } from './framework/facts.js';
import { frameworkName, standingOf } from './framework/standing.js';
import { Teardown } from './framework/teardown.js';
import './framework.css';

export default function Framework({ params: { framework: id = '' } }: PageProps) {
  const thing = useThing('frameworks', id);
  const cluster = usePart({ part: 'cluster' });
  if (thing === undefined) return <Loading lines={12} />;
  if (thing.row === null) return <NoFramework id={id} />;
  return <KnownFramework thing={thing} row={thing.row} cluster={cluster?.name ?? ''} />;
}

function NoFramework({ id }: { readonly id: string }) {
  return (
    <Page
      title="There is no such framework"
      command="mesoctl framework list"
      crumbs={<Link to="/frameworks">Frameworks</Link>}
    >
      <Say title="No framework has this id">
        <code>{id}</code> is not known to the master: it was never registered here, or it ended long ago.
      </Say>
    </Page>
  );
}

interface KnownFrameworkProps {
  readonly thing: ThingPart;
  readonly row: TableRow;
  readonly cluster: string;
}

function KnownFramework({ thing, row, cluster }: KnownFrameworkProps) {
  const facts = row.facts as unknown as FrameworkFacts;
  const { id, state, tasks, offers } = facts;
  const name = frameworkName(row);
  const isOver = thing.state === 'gone' || state === 'COMPLETED';
  return (
    <Page
      title={isOver ? `${name} has ended` : `${name} ${standingOf(row)}`.trim()}
      severity={isOver ? 'normal' : row.severity}
      lead={isOver ? 'This is how it was last seen.' : leadOf(facts, row.severity)}
      crumbs={<Link to="/frameworks">Frameworks</Link>}
      command={shellCommand(['mesoctl', ...(state === 'ACTIVE' ? ['why', 'framework'] : ['framework', 'show']), name])}
      actions={!isOver && <Teardown id={id} name={name} tasks={tasks} cluster={cluster} />}
    >
      <div className="cols">
        <div className="w8">
          {state === 'ACTIVE' && !isOver && (
            <WhyNot
              title={offers === 0 ? 'Why no offers?' : 'Why no more offers?'}
              question={{ framework_id: { value: id } }}
            />
          )}
          <Calls frameworkId={id} />
        </div>
        <div className="w4">
          <FrameworkFactList facts={facts} name={name} />
          <OfferAnswers facts={facts} />
        </div>
      </div>
    </Page>
  );
}

function leadOf({ failover_deadline, tasks, offers, since }: FrameworkFacts, severity: TableRow['severity']) {
  const runs = tasks === 0 ? 'It runs nothing' : `It runs ${formatCounted(tasks, 'task')}`;
  if (failover_deadline !== null && severity === 'normal')
    return `${runs}. It was left on its own by task launch --detach and ends when nothing of it runs.`;
  if (failover_deadline !== null)
    return (
      <>
        {runs}. If it is not back in <Left at={secondsOf(failover_deadline)} />, it ends with them.
      </>
    );
  return (
    <>
      {runs} and holds {offers === 0 ? 'no offers' : formatCounted(offers, 'offer')}. It has been connected for{' '}
      <Age at={secondsOf(since)} />.
    </>
  );
}
