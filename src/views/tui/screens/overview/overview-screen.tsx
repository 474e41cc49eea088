/**
 * The overview: problems, apps and jobs, resource allocation, counts, the largest roles and frameworks, and recent
 * events, as far as they fit. Up and Down move between the items that can be opened.
 */
import { Box } from 'ink';
import type { ProblemList, ViewLink } from '../../../fields/rows.js';
import { Label } from '../../components/label.js';
import { Fill, FRAME_LINES, Paragraph, Stack, TALL_MIN_ROWS } from '../../components/layout.js';
import { Screen } from '../../components/screen.js';
import { entityOf, type KeyHint, openEffect, type ScreenEffect, toast } from '../../effects.js';
import { bind, type Keymap, movementKeys } from '../../hooks/use-keys.js';
import { useSize } from '../../hooks/use-size.js';
import { useRetainedState, useTop } from '../../hooks/use-top.js';
import { formatShowCommand } from '../commands.js';
import { EventLine } from '../events-screen.js';
import { explainKey } from '../problems-screen.js';
import { Activity, CompactTotals, ResourceTable } from './cluster-totals.js';
import { ProblemSummary, problemSummaryLines } from './problem-summary.js';
import { ServiceTable, serviceItems } from './service-table.js';
import { FrameworkShares, RoleShares } from './shares.js';
import { useOverview } from './use-overview.js';

const FULL_LAYOUT_MIN_COLUMNS = 60;
/** The events are omitted if fewer lines remain for them, including their margin and heading. */
const MIN_EVENT_LINES = 6;
/** Maximum fraction of the screen's height for the problem list. */
const PROBLEM_SHARE = 0.55;

const HINTS: readonly KeyHint[] = [
  { key: 'Enter', label: 'open' },
  { key: 'w', label: 'why' },
  { key: ':', label: 'go to' },
  { key: 'p', label: 'pause' },
  { key: 'y', label: 'copy command' },
];
const HELP: readonly KeyHint[] = [
  { key: 'Up Down', label: 'select problems, a project, an app, a job, a role or a framework' },
  { key: 'Left Right', label: 'switch between roles and frameworks' },
  { key: 'Enter', label: 'open the selection, or the list of problems' },
];

export function OverviewScreen() {
  const { columns, model, rows } = useTop();
  const data = useOverview();
  const lower = useSize();
  const isNarrow = columns < FULL_LAYOUT_MIN_COLUMNS;
  const isTall = rows >= TALL_MIN_ROWS && !isNarrow;
  const maxShares = isTall ? shareRowsIn(lower.height) : 0;
  const problemLines = problemSummaryLines(data, columns, Math.floor((rows - FRAME_LINES) * PROBLEM_SHARE));
  const services = serviceItems(data, rows - problemLines.length + 1);
  const roles = data.roles.slice(0, maxShares);
  const frameworks = data.frameworks.slice(0, maxShares);
  const eventLines = isTall ? lower.height - 1 - Math.max(roles.length, frameworks.length) : 0;
  const { selected, keys } = useSelection(services, itemsOf('roles', roles), itemsOf('frameworks', frameworks));
  const [worst] = data.problems.first;
  const isLoading = model.cluster.info === undefined && model.connection.kind !== 'syncing';

  return (
    <Screen
      keys={{
        ...keys,
        ...(selected ? linkKeys(selected) : { ...explainKey(worst), enter: () => openProblems(data.problems) }),
      }}
      hints={HINTS}
      help={HELP}
      subject={entityOf(selected ?? worst?.link)}
      command={selected === undefined ? 'mesoctl master show' : formatShowCommand(selected.table, selected.key)}
    >
      {isLoading ? (
        <Stack marginTop={1}>
          <Paragraph>Loading.</Paragraph>
        </Stack>
      ) : (
        <Fill rowGap={isTall ? 1 : 0}>
          <ProblemSummary lines={problemLines} isSelected={selected === undefined} />
          {data.services && <ServiceTable services={data.services} items={services} selectedId={selected?.id} />}
          {isNarrow ? <CompactTotals {...data} /> : <ResourceTable {...data} />}
          {!isNarrow && <Activity {...data} />}
          <Fill ref={lower.ref}>
            {maxShares > 0 && (
              <Box flexShrink={0}>
                <RoleShares rows={roles} selected={selected} />
                {data.hasOtherFrameworks && <FrameworkShares rows={frameworks} selected={selected} now={data.now} />}
              </Box>
            )}
            {eventLines >= MIN_EVENT_LINES && data.events.length > 0 && (
              <Stack marginTop={1} paddingLeft={2}>
                <Label>EVENTS (newest first)</Label>
                {data.events.slice(0, eventLines - 2).map((event) => (
                  <EventLine key={event.sequence} event={event} />
                ))}
              </Stack>
            )}
          </Fill>
        </Fill>
      )}
    </Screen>
  );
}

/** Roles and frameworks get half of the remaining lines, or all of them if the events would not fit anyway. */
function shareRowsIn(lines: number): number {
  const half = Math.floor(lines / 2);
  return lines - 1 - half >= MIN_EVENT_LINES ? half : Math.max(0, lines - 1);
}

type Item = ViewLink & { readonly id: string };

function itemsOf(table: ViewLink['table'], rows: readonly { readonly key: string }[]): readonly Item[] {
  return rows.map(({ key }) => ({ table, key, id: `${table} ${key}` }));
}

/** `selected` is undefined while the problem line is selected, which precedes all items. */
function useSelection(services: readonly Item[], roles: readonly Item[], frameworks: readonly Item[]) {
  const [id, setId] = useRetainedState<string | undefined>('selection', undefined);
  const items = [...services, ...roles, ...frameworks];
  const indexIn = (list: readonly Item[]) => list.findIndex((item) => item.id === id);

  function switchColumn(): void {
    const [from, to] = indexIn(roles) >= 0 ? [roles, frameworks] : [frameworks, roles];
    setId(to[Math.min(indexIn(from), to.length - 1)]?.id ?? id);
  }

  const move = (lines: number) => setId(items[Math.min(indexIn(items) + lines, items.length - 1)]?.id);
  return {
    selected: items[indexIn(items)],
    keys: { ...movementKeys(items.length, move), ...bind(['left', 'right'], switchColumn) },
  };
}

function linkKeys(link: ViewLink): Keymap {
  return { enter: () => openEffect(link), ...(entityOf(link) === undefined && { w: () => openEffect(link, 'Why') }) };
}

function openProblems({ first: [worst], notice, total }: ProblemList): ScreenEffect {
  if (worst === undefined) return toast(notice || 'No problems.');
  return total === 1 && worst.affected.length === 0 && worst.link ? openEffect(worst.link) : { kind: 'open-problems' };
}
