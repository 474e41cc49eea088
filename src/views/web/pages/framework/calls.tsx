/** Panel with a framework's recent scheduler calls and their outcomes, newest first. */
import { formatCount, formatCounted, shortId } from '../../../../base/text/format.js';
import type { Response_SchedulerCall } from '../../../../wire/gen/mesoctl-api.js';
import { callReasons, callSubjectText } from '../../../facts/call-text.js';
import { Age } from '../../live/age.js';
import { useAnswer } from '../../live/hooks.js';
import { useTurns } from '../../live/use-turns.js';
import { Panel } from '../../parts/panel.js';
import { Mark, stateWord } from '../../parts/state.js';
import type { GridColumn } from '../../table/columns.js';
import { Grid } from '../../table/grid.js';

const MOST = 15;

const COLUMNS: readonly GridColumn<Response_SchedulerCall>[] = [
  { heading: 'Call', place: 'a', cell: ({ type }) => stateWord(type) },
  {
    heading: 'Times',
    place: 'x',
    style: 'num',
    cell: ({ count }) => (Number(count) === 1 ? '' : formatCount(Number(count))),
  },
  { heading: 'About', place: 'e', style: 'flex', cell: subjectOf },
  {
    heading: 'Outcome',
    place: 'b',
    cell: ({ outcome }) => <Mark severity={outcome === 'DONE' ? 'normal' : 'bad'}>{stateWord(outcome)}</Mark>,
  },
  { heading: 'Ago', place: 'd', style: 'num', cell: ({ time }) => <Age at={time} /> },
];

function subjectOf(call: Response_SchedulerCall) {
  return [callSubjectText(call, shortId), ...callReasons(call)].filter((text) => text !== '').join('. ');
}

export function Calls({ frameworkId }: { readonly frameworkId: string }) {
  const { turn, reader } = useTurns();
  const framework_calls = { framework_id: { value: frameworkId } };
  const answer = useAnswer({ ask: 'mesoctl', call: { type: 'FRAMEWORK_CALLS', framework_calls } }, turn);
  const known = answer.state === 'answered' ? answer.value.framework_calls : undefined;
  if (known === undefined) return null;
  const newest = (known.calls ?? []).slice(-MOST).reverse();
  const total = formatCounted(Number(known.total), 'call');
  return (
    <Panel title="What it called" about={newest.length === 0 ? 'nothing yet' : `the newest of ${total}`}>
      <div {...reader}>
        {newest.length > 0 && (
          <Grid
            className="calls"
            caption="Calls of its scheduler"
            columns={COLUMNS}
            rows={newest}
            keyOf={(call) => String(newest.indexOf(call))}
          />
        )}
      </div>
    </Panel>
  );
}
