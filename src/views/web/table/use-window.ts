/**
 * Computes the row range to request for a virtualized table: the visible rows, plus most of a screen above and below.
 * The range moves in steps. It is small enough to render quickly and large enough to change rarely.
 */
import { type RefObject, useEffect } from 'react';
import { MAX_TABLE_ROWS } from '../protocol.js';
import { rowElements } from './windowed-body.js';

const STEP = 10;
const DEFAULT_ROW_HEIGHT = 32;

export interface RowWindow {
  readonly from: number;
  readonly count: number;
  readonly rowHeight: number;
}

/** The initial range, about one screen of rows. More are requested after these are rendered. */
export const INITIAL_ROW_WINDOW: RowWindow = { from: 0, count: 4 * STEP, rowHeight: DEFAULT_ROW_HEIGHT };

type Change = (change: (before: RowWindow) => RowWindow) => void;

/**
 * Updates the requested row range on scroll and resize. `from` is the index of the first rendered row. `size` is the
 * table's row count, or undefined while it is unknown.
 */
export function useRowWindow(
  table: RefObject<HTMLTableElement | null>,
  from: number,
  size: number | undefined,
  change: Change,
): void {
  useEffect(() => {
    if (size === undefined) return;
    let frame = 0;
    const measure = () => {
      frame = 0;
      const body = table.current?.tBodies[0];
      if (body !== undefined) change((before) => windowOf(body, from, before));
    };
    const scheduleMeasure = () => {
      frame ||= requestAnimationFrame(measure);
    };
    scheduleMeasure();
    addEventListener('scroll', scheduleMeasure, { passive: true });
    addEventListener('resize', scheduleMeasure);
    return () => {
      cancelAnimationFrame(frame);
      removeEventListener('scroll', scheduleMeasure);
      removeEventListener('resize', scheduleMeasure);
    };
  }, [table, from, size, change]);
}

/** Computes the row range. Returns `before` while that still suffices, as a new range would unfreeze hovered rows. */
function windowOf(body: HTMLTableSectionElement, from: number, before: RowWindow): RowWindow {
  const previousHeight = before.rowHeight;
  const rows = rowElements(body);
  const first = rows[0]?.getBoundingClientRect();
  const last = rows.at(-1)?.getBoundingClientRect();
  const measured = first === undefined || last === undefined ? previousHeight : (last.bottom - first.top) / rows.length;
  // Ignore small deviations, so that a few tall rows do not resize the spacers that stand in for 100,000 rows.
  const rowHeight = Math.abs(measured - previousHeight) > 0.2 * previousHeight ? measured : previousHeight;
  const top = first === undefined ? 0 : from - first.top / measured;
  const screen = innerHeight / rowHeight;
  const isEnough = before.from <= Math.max(0, top - screen / 2) && before.from + before.count >= top + 1.5 * screen;
  if (isEnough && rowHeight === previousHeight) return before;
  const begin = Math.max(0, Math.floor((top - 0.75 * screen) / STEP) * STEP);
  const end = Math.ceil((top + 1.75 * screen) / STEP) * STEP;
  return { from: begin, count: Math.min(MAX_TABLE_ROWS, Math.max(STEP, end - begin)), rowHeight };
}
