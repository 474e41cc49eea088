/** Panel that lists other tasks of the same app, job or framework with the same failure cause, to reveal patterns. */
import { formatCount, workloadName } from '../../../../base/text/format.js';
import { EntityLink } from '../../components/entity-link.js';
import { Panel } from '../../components/panel.js';
import { Age } from '../../live/age.js';
import { useSubscription } from '../../live/hooks.js';
import type { TableRow } from '../../protocol.js';

const MAX_TASKS = 6;

export function SimilarFailures({
  row: { key, note, owner },
  frameworkId,
}: {
  readonly row: TableRow;
  readonly frameworkId: string;
}) {
  const payload = useSubscription({
    part: 'table',
    table: 'tasks',
    from: 0,
    count: MAX_TASKS,
    filter: `severity=bad framework_id==${frameworkId} why=="${note}"${owner ? ` owner==${owner.key}` : ''}`,
    columns: ['task', 'host', 'since'],
  });
  const others = payload?.rows.filter((other) => other.key !== key) ?? [];
  if (payload === undefined || others.length === 0) return null;
  return (
    <Panel
      title="Same cause"
      about={`${formatCount(payload.size)} tasks of ${owner ? workloadName(owner.key) : 'this framework'}: ${note}`}
    >
      <ul className="similar-failures">
        {others.map(({ key: other, cells }) => (
          <li key={other}>
            <EntityLink table="tasks" id={other} className="id">
              {cells.task}
            </EntityLink>
            <span>{cells.host}</span>
            {typeof cells.since === 'number' && <Age at={cells.since} />}
          </li>
        ))}
      </ul>
    </Panel>
  );
}
