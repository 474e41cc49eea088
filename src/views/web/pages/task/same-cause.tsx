/** Panel that lists other tasks of the same framework with the same failure cause, to reveal patterns. */
import { formatCount } from '../../../../base/text/format.js';
import { Age } from '../../live/age.js';
import { usePart } from '../../live/hooks.js';
import { Panel } from '../../parts/panel.js';
import { ThingLink } from '../../parts/thing-link.js';
import type { TableRow } from '../../protocol.js';

const MOST = 6;

export function SameCause({
  row: { key, note },
  frameworkId,
}: {
  readonly row: TableRow;
  readonly frameworkId: string;
}) {
  const part = usePart({
    part: 'table',
    table: 'tasks',
    from: 0,
    count: MOST,
    filter: `severity=bad framework_id==${frameworkId} why=="${note}"`,
    columns: ['task', 'host', 'since'],
  });
  const others = part?.rows.filter((other) => other.key !== key) ?? [];
  if (part === undefined || others.length === 0) return null;
  return (
    <Panel title="Same cause" about={`${formatCount(part.size)} tasks of this framework: ${note}`}>
      <ul className="same">
        {others.map(({ key: other, cells }) => (
          <li key={other}>
            <ThingLink table="tasks" id={other} className="id">
              {cells.task}
            </ThingLink>
            <span>{cells.host}</span>
            {typeof cells.since === 'number' && <Age at={cells.since} />}
          </li>
        ))}
      </ul>
    </Panel>
  );
}
