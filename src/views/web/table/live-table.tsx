/**
 * Virtualized table for any number of rows. The master sorts and filters, and sends only the visible range. The sort
 * order is stored in the URL. `j` and `k` move between rows, Enter opens a row, and `x` marks it.
 */
import {
  type KeyboardEvent,
  memo,
  type ReactNode,
  type RefObject,
  useCallback,
  useEffect,
  useLayoutEffect,
  useMemo,
  useRef,
  useState,
} from 'react';
import { formatCount } from '../../../base/text/format.js';
import { LoadingSkeleton } from '../components/empty-state.js';
import { useSubscription } from '../live/hooks.js';
import type { TableName, TablePayload, TableRow } from '../protocol.js';
import { useKeyboardShortcuts } from '../shell/keys.js';
import { useQueryParam } from '../shell/router.js';
import type { LiveColumn } from './columns.js';
import { GridRowCells, HeadCell } from './grid.js';
import type { MarkedRows } from './marks.js';
import { PAGE_ROWS, PageLinks, type Pagination, useFocusOnPageChange, usePagination } from './pagination.js';
import { ToggleRowGroupContext } from './row-group.js';
import { useShouldFreezeRows } from './use-freeze-rows.js';
import { useRetainedFocusRow } from './use-retained-row.js';
import { useFreezeRowsWithSelectedText } from './use-selected-rows.js';
import { INITIAL_ROW_WINDOW, useRowWindow } from './use-window.js';
import { rowElements, stickyHeaderHeight, WindowedBody } from './windowed-body.js';

export interface LiveTableState {
  /** The table data. Undefined until the first update arrives. */
  readonly payload: TablePayload | undefined;
  readonly table: RefObject<HTMLTableElement | null>;
  readonly rowHeight: number;
  readonly columns: readonly LiveColumn[];
  readonly toggleGroup: (key: string) => void;
  readonly pagination: Pagination;
  /** Shows the changes that were withheld while the list was frozen. */
  showPendingUpdates(): void;
}

export interface LiveTableOptions {
  readonly table: TableName;
  readonly columns: readonly LiveColumn[];
  /** Raw values that cell renderers need, named as in `--json`, such as `allocated`. */
  readonly facts?: readonly string[];
  /** A filter expression in the syntax of `--filter`. */
  readonly filter?: string;
  /** Whether to group tasks with the same problem into one row. */
  readonly isGrouped?: boolean;
}

/** Subscribes to the visible range of a table. Pass the result to `LiveTable`; the page can also read its counts. */
export function useLiveTable({
  table,
  columns,
  facts = [],
  filter = '',
  isGrouped = false,
}: LiveTableOptions): LiveTableState {
  const element = useRef<HTMLTableElement>(null);
  const [shown, setShown] = useState(INITIAL_ROW_WINDOW);
  const [sort] = useQueryParam('sort');
  const isHeld = useShouldFreezeRows(element);
  const [openFolds, setOpenFolds] = useState<readonly string[]>([]);
  const pagination = usePagination();
  const [isReleasing, setReleasing] = useState(false);
  const payload = useSubscription({
    part: 'table',
    table,
    from: pagination.isOn ? pagination.from : shown.from,
    count: pagination.isOn ? PAGE_ROWS : shown.count,
    order: sort === '' ? undefined : { column: sort.replace(/^-/, ''), descending: sort.startsWith('-') },
    filter,
    columns: columns.flatMap(({ field }) => field ?? []),
    facts,
    openFolds: isGrouped ? openFolds : undefined,
    hold: (isHeld || pagination.isOn) && !isReleasing,
  });
  useRowWindow(element, payload?.from ?? 0, pagination.isOn ? undefined : payload?.size, setShown);
  useEffect(() => {
    if (payload?.held === 0) setReleasing(false);
  }, [payload]);
  const toggleGroup = useCallback(
    (key: string) =>
      setOpenFolds((open) =>
        open.includes(key) ? open.filter((each) => each !== key) : [...open, key].slice(-MAX_EXPANDED_GROUPS),
      ),
    [],
  );
  const showPendingUpdates = () => setReleasing(true);
  return { payload, table: element, rowHeight: shown.rowHeight, columns, toggleGroup, pagination, showPendingUpdates };
}

const MAX_EXPANDED_GROUPS = 20;

interface LiveTableProps {
  readonly view: LiveTableState;
  readonly caption: string;
  /** Content shown if there are no rows. It should give the reason and a next step. */
  readonly empty: ReactNode;
  /** If set, rows get checkboxes for bulk actions. */
  readonly marks?: MarkedRows | undefined;
}

export function LiveTable({ view, caption, empty, marks }: LiveTableProps) {
  const { payload, table, rowHeight, columns, toggleGroup, pagination } = view;
  useRowKeys(table, marks);
  useStableColumnWidths(table);
  useFocusOnPageChange(table, pagination);
  const retained = useRetainedFocusRow(table, payload);
  const rows = useFreezeRowsWithSelectedText(table, payload?.rows ?? []);
  if (payload === undefined) return <LoadingSkeleton lines={12} />;
  if (payload.size === 0) return empty;
  const { from, size } = payload;
  const draw = (row: TableRow, index: number) => (
    <Row key={row.key} row={row} index={index} columns={columns} marks={marks} isRetained={row === retained?.row} />
  );
  return (
    <div className="table-box">
      {pagination.isOn && <PageLinks payload={payload} label={`${caption}, pages`} />}
      <table className="grid live" role="table" ref={table} tabIndex={-1} aria-rowcount={size + 1}>
        <caption className="sr-only">{caption}</caption>
        <thead role="rowgroup">
          <tr role="row" aria-rowindex={1}>
            {marks !== undefined && <HeadCell column={MARK_COLUMN} />}
            {columns.map((column) => (
              <SortableHead key={column.heading} column={column} order={payload.order} />
            ))}
          </tr>
        </thead>
        <ToggleRowGroupContext value={toggleGroup}>
          <WindowedBody
            from={from}
            size={size}
            isWhole={pagination.isOn}
            rowHeight={rowHeight}
            columns={columns.length + (marks === undefined ? 0 : 1)}
            rows={rows.map((row, index) => draw(row, from + index))}
            retained={retained && { index: retained.index, row: draw(retained.row, retained.index) }}
          />
        </ToggleRowGroupContext>
      </table>
      {pagination.isOn && <PageLinks payload={payload} label={`${caption}, more pages`} />}
    </div>
  );
}

const MARK_COLUMN = { heading: 'Mark', isHeadingHidden: true, cardSlot: 'hidden', cell: () => null } as const;

interface RowProps {
  readonly row: TableRow;
  readonly index: number;
  readonly columns: readonly LiveColumn[];
  readonly marks: MarkedRows | undefined;
  readonly isRetained: boolean;
}

const Row = memo(function Row({ row, index, columns, marks, isRetained }: RowProps) {
  const element = useRef<HTMLTableRowElement>(null);
  useChangeHighlight(element, `${row.severity} ${row.cells.state}`);
  const isMarked = marks?.has(row) ?? false;
  // Memoize the cells, so that they are not re-rendered if only the row's index changed.
  const cells = useMemo(() => <GridRowCells columns={columns} row={row} />, [columns, row]);
  return (
    <tr
      ref={element}
      role="row"
      data-key={row.key}
      data-retained={isRetained ? '' : undefined}
      tabIndex={-1}
      aria-rowindex={index + 2}
      onKeyDown={openRow}
      aria-selected={marks === undefined ? undefined : isMarked}
    >
      {marks !== undefined && (
        <td role="cell" className="card-hidden">
          <input
            type="checkbox"
            aria-label={`Mark ${row.fold === undefined ? row.key.slice(row.key.indexOf('/') + 1) : row.cells.task}`}
            checked={isMarked}
            onChange={() => marks.toggle(row)}
          />
        </td>
      )}
      {cells}
    </tr>
  );
});

/** Opens a focused row on Enter. Ignores events from controls in the row, which handle Enter themselves. */
function openRow({ key, target, currentTarget }: KeyboardEvent<HTMLTableRowElement>): void {
  if (key === 'Enter' && target === currentTarget) currentTarget.querySelector<HTMLElement>('a, .row-group')?.click();
}

/** Briefly highlights a row when its state changes. Numbers change too often to be highlighted. */
function useChangeHighlight(element: RefObject<HTMLTableRowElement | null>, state: string): void {
  const before = useRef(state);
  useEffect(() => {
    if (before.current === state) return;
    before.current = state;
    const row = element.current;
    row?.classList.add('changed');
    const end = () => row?.classList.remove('changed');
    row?.addEventListener('animationend', end, { once: true });
  }, [element, state]);
}

function SortableHead({ column, order }: { readonly column: LiveColumn; readonly order: TablePayload['order'] }) {
  const [sort, setSort] = useQueryParam('sort');
  const { field, heading } = column;
  if (field === undefined) return <HeadCell column={column} />;
  const isSorted = sort !== '' && order.column === field;
  const isLargestFirst = column.style?.includes('num') === true;
  // Clicks cycle through one direction, the reverse, and the default order (problems first).
  const cycle = isLargestFirst ? [`-${field}`, field, ''] : [field, `-${field}`, ''];
  const next = cycle[(cycle.indexOf(sort) + 1) % cycle.length] ?? '';
  const direction = order.descending ? 'descending' : 'ascending';
  return (
    <HeadCell column={column} sort={isSorted ? direction : undefined}>
      <button type="button" className="sort" onClick={() => setSort(next)}>
        {heading}
        {isSorted && <span aria-hidden="true">{order.descending ? '↓' : '↑'}</span>}
      </button>
    </HeadCell>
  );
}

function useRowKeys(table: RefObject<HTMLTableElement | null>, marks: MarkedRows | undefined): void {
  const current = () => {
    const row = document.activeElement?.closest<HTMLTableRowElement>('tr[data-key]') ?? undefined;
    return row !== undefined && table.current?.contains(row) === true ? row : undefined;
  };
  const go = (step: number) => {
    const rows = rowElements(table.current);
    const row = current();
    const first = rows.findIndex((each) => each.getBoundingClientRect().top >= stickyHeaderHeight());
    const at = row === undefined ? -1 : rows.indexOf(row);
    const next = at < 0 ? first : at + step;
    rows[Math.max(0, Math.min(rows.length - 1, next))]?.focus();
  };
  useKeyboardShortcuts({
    j: () => go(1),
    k: () => go(-1),
    ...(marks === undefined ? {} : { x: () => current()?.querySelector('input')?.click() }),
  });
}

/** Shows the row count, such as `40 of 2,290 agents, problems first`. `noun` must be plural. */
export function RowCount({ view, noun }: { readonly view: LiveTableState; readonly noun: string }) {
  const { payload, pagination, showPendingUpdates } = view;
  if (payload === undefined) return null;
  const { size, fitting, total, held, order } = payload;
  const isDefaultOrder = order.column === 'problem';
  return (
    <span className="row-count">
      {held > 0 && `${formatCount(held)} updates pending. `}
      {held > 0 && pagination.isOn && (
        <button type="button" className="pending-updates" onClick={showPendingUpdates}>
          Show updates
        </button>
      )}
      {fitting === total ? formatCount(total) : `${formatCount(fitting)} of ${formatCount(total)}`}{' '}
      {total === 1 ? noun.replace(/s$/, '') : noun}
      {isDefaultOrder && (payload.table === 'tasks' ? ', live first' : ', problems first')}
      {(pagination.isOn || size > INITIAL_ROW_WINDOW.count) && (
        <button
          type="button"
          className="tool"
          aria-pressed={pagination.isOn}
          onClick={() => pagination.setEnabled(!pagination.isOn)}
        >
          Paginate
        </button>
      )}
    </span>
  );
}

/** Hook that lets columns grow but not shrink while the table fits, so that changing rows do not shift the layout. */
function useStableColumnWidths(table: RefObject<HTMLTableElement | null>): void {
  const containerWidth = useRef(0);
  const widest = useRef<number[]>([]);
  useLayoutEffect(() => {
    const element = table.current;
    const heads = [...(element?.tHead?.rows[0]?.cells ?? [])].filter((head) => !head.classList.contains('flex'));
    const width = element?.parentElement?.clientWidth ?? 0;
    const isTooWide = () => (element?.offsetWidth ?? 0) > width;
    const reset = () => {
      for (const head of heads) head.style.minWidth = '';
      widest.current = [];
    };
    if (width !== containerWidth.current || isTooWide()) reset();
    containerWidth.current = width;
    // Read all widths before writing any, and write only those that shrank, so that one layout pass usually suffices.
    const widths = heads.map((head) => head.offsetWidth);
    const before = widest.current;
    widest.current = widths.map((now, index) => Math.max(now, before[index] ?? 0));
    const shrunk = heads.filter((_, index) => (widths[index] ?? 0) < (before[index] ?? 0));
    for (const head of shrunk) head.style.minWidth = `${before[heads.indexOf(head)]}px`;
    if (shrunk.length > 0 && isTooWide()) reset();
  });
}
