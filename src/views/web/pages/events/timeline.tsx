/** The stored history of problems and changes, up to the present or to a chosen time. */
import type { ReactNode } from 'react';
import { formatCountWithNoun, formatLocalDateTime } from '../../../../base/text/format.js';
import { sh } from '../../../../base/text/shell-word.js';
import { EmptyState, LoadingSkeleton } from '../../components/empty-state.js';
import { Panel } from '../../components/panel.js';
import { IncompleteNotice, ProblemListView, SubjectLink } from '../../components/problem-list.js';
import { capitalize, StatusLabel } from '../../components/state.js';
import { useRequest } from '../../live/hooks.js';
import { usePeriodicRefresh } from '../../live/use-periodic-refresh.js';
import type { TimelineResponse, TimelineRow } from '../../operations-protocol.js';
import { Page } from '../../shell/page.js';
import { Link, useQueryParam } from '../../shell/router.js';
import type { GridColumn } from '../../table/columns.js';
import { Grid } from '../../table/grid.js';

/** The last second of the year 9999. */
const MAX_TIME = 253_402_300_799;

const COLUMNS: readonly GridColumn<TimelineRow>[] = [
  {
    heading: 'Time',
    cardSlot: 'status',
    cell: ({ time }) => <Link to={`/events?at=${Math.ceil(time)}`}>{localTime(time)}</Link>,
  },
  {
    heading: 'Kind',
    cardSlot: 'title',
    cell: ({ kind, severity }) => <StatusLabel severity={severity}>{capitalize(kind)}</StatusLabel>,
  },
  {
    heading: 'Event',
    cardSlot: 'detail',
    style: 'flex widest',
    cell: ({ link, note, text }) => (
      <>
        <SubjectLink link={link}>{text}</SubjectLink>
        {note && ` (${note})`}
      </>
    ),
  },
];

export function Timeline({ viewSwitch }: { readonly viewSwitch: ReactNode }) {
  const [param, setParam] = useQueryParam('at');
  const at = Number(param) > 0 && Number(param) < MAX_TIME ? Number(param) : undefined;
  return (
    <Page
      title={at === undefined ? 'History' : `History at ${localTime(at)}`}
      lead="Problems and changes of the last 14 days. Choose a time to see what was broken then."
      command={
        at === undefined
          ? 'mesoctl problem list --since 24h'
          : sh`mesoctl why --at ${new Date(at * 1000).toISOString()}`
      }
    >
      <form className="filters" action={(form) => setParam(String(Date.parse(form.get('at') as string) / 1000))}>
        {viewSwitch}
        <input
          key={at}
          className="btn"
          type="datetime-local"
          name="at"
          aria-label="Time"
          step={1}
          required
          defaultValue={at && localTime(at)}
        />
        <button type="submit" className="btn">
          Show
        </button>
        {at !== undefined && <Link to="/events">Back to now</Link>}
      </form>
      <Entries key={at} at={at} />
    </Page>
  );
}

function Entries({ at }: { readonly at: number | undefined }) {
  const { refreshCount, pauseHandlers } = usePeriodicRefresh();
  const response = useRequest({ ask: 'timeline', at }, at === undefined ? refreshCount : 0);
  if (response.state === 'pending') return <LoadingSkeleton />;
  if (response.state === 'error')
    return (
      <EmptyState title="Cannot read the history" severity="unknown">
        {response.error.message}
      </EmptyState>
    );
  const { rows, since } = response.value;
  return (
    <div {...pauseHandlers}>
      {at !== undefined && <OpenProblems {...response.value} />}
      <Panel
        title="Timeline"
        about={`since ${localTime(since)}`}
        side={<Link to={`/events?at=${since - 0.001}`}>Earlier</Link>}
      >
        {rows.length === 0 && <p className="hint">Nothing changed in this period.</p>}
        {rows.length > 0 && (
          <Grid
            caption="History, newest first"
            columns={COLUMNS}
            rows={rows}
            keyOf={({ kind, text, time }) => `${time} ${kind} ${text}`}
          />
        )}
      </Panel>
    </div>
  );
}

function OpenProblems({ gap, open }: TimelineResponse) {
  return (
    <Panel title="Open at that time" about={gap === '' ? formatCountWithNoun(open.length, 'problem') : undefined}>
      <IncompleteNotice text={gap && `The state at that time is unknown: ${gap}.`} />
      <ProblemListView problems={open} />
    </Panel>
  );
}

/** Formats local time without the time zone, so that the result is also valid for a `datetime-local` input. */
function localTime(at: number): string {
  return formatLocalDateTime(at).slice(0, 'YYYY-MM-DD hh:mm:ss'.length);
}
