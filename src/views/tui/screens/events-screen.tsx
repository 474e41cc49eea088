/** The screen of the model's event log: up to 1,000 events, newest first. */
import { formatCount, formatTimeOfDay } from '../../../base/text/format.js';
import { EVENT_COLUMNS } from '../../fields/entities/event.js';
import { severityGlyph } from '../../fields/health/glyphs.js';
import type { EventRow } from '../../fields/rows.js';
import { Label } from '../components/label.js';
import { Fill, Paragraph, SplitRow, Stack, TALL_MIN_ROWS } from '../components/layout.js';
import { Screen } from '../components/screen.js';
import { type EntityRef, type KeyHint, type ScreenEffect, toast } from '../effects.js';
import { filterKeys } from '../hooks/use-keys.js';
import { useRetainedState, useTop } from '../hooks/use-top.js';
import { FILTER_HINT, FilterStatus } from '../tables/list-view.js';
import { Table } from '../tables/table.js';
import { useArrayCursor } from '../tables/use-cursor.js';

export const NO_EVENTS = 'No events since this view was opened.';

const HINTS: readonly KeyHint[] = [
  FILTER_HINT,
  { key: 'Enter', label: 'open' },
  { key: 'w', label: 'why' },
  { key: 'p', label: 'pause' },
  { key: ':', label: 'go to' },
];

export function EventsScreen() {
  const { model, rows } = useTop();
  const [filter, storeFilter] = useRetainedState('filter', '');
  const events = matchingEvents(model.events, filter);
  const { ref, page, keys, cursor, selected } = useArrayCursor(events, ({ sequence }) => String(sequence));
  const subject = selected && subjectOf(selected.row);

  function setFilter(text: string): void {
    storeFilter(text);
    cursor.release();
  }

  function open(): ScreenEffect {
    if (subject === undefined) return toast('Master events have no detail page.');
    const exists = model.tables[subject.table].get(subject.key) !== undefined;
    return exists ? { kind: 'open', subject } : toast("The event's subject no longer exists.");
  }

  return (
    <Screen
      keys={{ ...keys, ...filterKeys({ filter, setFilter }), enter: open }}
      hints={HINTS}
      help={[{ key: 'Enter', label: "open the event's subject" }]}
      status={<FilterStatus filter={filter} index={cursor.index} size={events.length} />}
      subject={subject}
      command="mesoctl events"
    >
      <Stack marginTop={rows >= TALL_MIN_ROWS ? 1 : 0}>
        <SplitRow right={`${page.items.length} shown`}>
          <Label>Events {formatCount(events.length)}, newest first</Label>
        </SplitRow>
        {model.omittedEvents > 0 && (
          <Label>
            {formatCount(model.omittedEvents)} routine events omitted, such as task starts. See all: mesoctl events
          </Label>
        )}
      </Stack>
      <Fill ref={ref}>
        {page.items.length > 0 ? (
          <Table columns={EVENT_COLUMNS} page={page} />
        ) : (
          <Stack marginTop={1}>
            <Paragraph>{filter === '' ? NO_EVENTS : `No events match "${filter}". Esc clears the filter.`}</Paragraph>
          </Stack>
        )}
      </Fill>
    </Screen>
  );
}

/** An event outside the table, on the overview or a detail screen. */
export function EventLine({ event: { time, severity, text } }: { readonly event: EventRow }) {
  return (
    <Label>
      {formatTimeOfDay(time)} <Label tone={severity}>{`${severityGlyph(severity)} ${text}`}</Label>
    </Label>
  );
}

function subjectOf({ kind, key }: EventRow): EntityRef | undefined {
  return kind === 'master' ? undefined : { table: `${kind}s`, key };
}

/** An event matches if it contains all words of the filter, and none of those that start with `!`. */
function matchingEvents(events: readonly EventRow[], filter: string): readonly EventRow[] {
  const words = filter.toLowerCase().match(/\S+/g);
  if (words === null) return events;
  return events.filter(({ text, kind }) => {
    const searched = `${kind} ${text}`.toLowerCase();
    return words.every((word) => (word.startsWith('!') ? !searched.includes(word.slice(1)) : searched.includes(word)));
  });
}
