/** The pages and the data that the detail screens share. */
import { Box } from 'ink';
import { type PropsWithChildren, type ReactElement, type ReactNode, useEffect, useState } from 'react';
import type { EntityDetailState } from '../../control/ui-commands.js';
import type { EventRow, TableName } from '../../fields/rows.js';
import { Label } from '../components/label.js';
import { Fill, Paragraph, Stack, TALL_MIN_ROWS } from '../components/layout.js';
import { DetailScreen, type DetailScreenProps, NEXT_PAGE_HINT } from '../components/screen.js';
import { useScrollView } from '../components/scroll-view.js';
import { useLastDefined, useResults, useTop } from '../hooks/use-top.js';
import { formatShowCommand } from './commands.js';
import { EventLine, NO_EVENTS } from './events-screen.js';

/** Minimum number of lines for the log or the list below a summary. */
const MIN_PANE_ROWS = 6;

/** The props that are the same on all pages of a detail screen. Each page adds its own keys and hints. */
export type PageProps = Omit<DetailScreenProps, 'children'>;

/**
 * Returns an entity's row, or its last known row if it was removed. The row is available immediately, and `found` is
 * fetched from the master and the agent.
 */
export function useEntity<Name extends TableName>(table: Name, key: string) {
  const { model, onCommand } = useTop();
  const [detail, setDetail] = useState<EntityDetailState>();
  const current = model.tables[table].get(key);
  useEffect(() => onCommand({ kind: 'fetch-detail', table, key }), [onCommand, table, key]);
  useResults({
    onDetail(resultTable, resultKey, result) {
      if (resultTable === table && resultKey === key) setDetail(result);
    },
  });
  return {
    row: useLastDefined(current),
    isGone: current === undefined,
    found: detail?.kind === 'found' ? detail : undefined,
    refresh: () => onCommand({ kind: 'fetch-detail', table, key }),
    screen: {
      subject: { table, key },
      command: formatShowCommand(table, key),
      // The row of an offer is complete, and the master does not know an offer that has ended.
      status:
        detail?.kind === 'failed' && table !== 'offers' ? (
          <Label tone="bad">! details: {detail.reason}</Label>
        ) : undefined,
    },
  };
}

export function MissingEntityPage(screen: PageProps) {
  const { kind } = useTop().model.connection;
  const isLoading = kind === 'connecting' || kind === 'syncing';
  return (
    <DetailScreen {...screen}>
      <Paragraph>{isLoading ? 'Loading.' : 'This item no longer exists. Press Esc to go back.'}</Paragraph>
    </DetailScreen>
  );
}

/** A page that scrolls through `items`. The children stay above them. */
export function ScrollPage({
  items,
  children,
  ...screen
}: PropsWithChildren<PageProps & { readonly items: readonly ReactElement[] }>) {
  const { keys, range, view } = useScrollView(items);
  return (
    <DetailScreen
      {...screen}
      keys={{ ...screen.keys, ...keys }}
      hints={[NEXT_PAGE_HINT, ...screen.hints]}
      status={screen.status ?? (range && `lines ${range}`)}
    >
      {children}
      {view}
    </DetailScreen>
  );
}

/** Shows a summary above a pane, and cuts the summary off if the pane would become too small. */
export function SummaryAbove({ summary, children }: PropsWithChildren<{ readonly summary: ReactNode }>) {
  return (
    <Fill>
      <Box flexDirection="column" overflow="hidden">
        <Stack>{summary}</Stack>
      </Box>
      <Fill flexBasis={useTop().rows < TALL_MIN_ROWS ? MIN_PANE_ROWS / 2 : MIN_PANE_ROWS} flexShrink={0}>
        {children}
      </Fill>
    </Fill>
  );
}

/** Returns the logged events of the entity with the row key `key`. */
export function eventItems(events: readonly EventRow[], key: string): ReactElement[] {
  const own = events.filter((event) => event.key === key);
  return [
    <Label key="events">{own.length === 0 ? NO_EVENTS : 'EVENTS (newest first)'}</Label>,
    ...own.map((event) => <EventLine key={event.sequence} event={event} />),
  ];
}
