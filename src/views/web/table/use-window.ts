/**
 * Computes the row range to request for a virtualized table: the visible rows, plus most of a screen above and below.
 * The range moves in steps. It is small enough to render quickly and large enough to change rarely.
 */
import { type RefObject, useEffect } from 'react';
import { MOST_ROWS } from '../protocol.js';
import { rowsOf } from './windowed-body.js';

const STEP = 10;
const USUAL_HEIGHT = 32;

export interface RowWindow {
  readonly from: number;
  readonly count: number;
  readonly rowHeight: number;
}

/** The initial range, about one screen of rows. More are requested after these are rendered. */
export const FIRST_WINDOW: RowWindow = { from: 0, count: 4 * STEP, rowHeight: USUAL_HEIGHT };

type Change = (change: (before: RowWindow) => RowWindow) => void;

/**
 * Updates the requested row range on scroll and resize. `from` is the index of the first rendered row. `size` is the
 * table's row count, or undefined while it is unknown.
 */
export function useWindow(
  table: RefObject<HTMLTableElement | null>,
  from: number,
  size: number | undefined,
  change: Change,
): void {
  useEffect(() => {
    if (size === undefined) return;
    let frame = 0;
    const look = () => {
      frame = 0;
      const body = table.current?.tBodies[0];
      if (body !== undefined) change((before) => windowOf(body, from, before));
    };
    const lookSoon = () => {
      frame ||= requestAnimationFrame(look);
    };
    lookSoon();
    addEventListener('scroll', lookSoon, { passive: true });
    addEventListener('resize', lookSoon);
    return () => {
      cancelAnimationFrame(frame);
      removeEventListener('scroll', lookSoon);
      removeEventListener('resize', lookSoon);
    };
  }, [table, from, size, change]);
}

/** Computes the row range. Returns `before` while that still suffices, as a new range would unfreeze hovered rows. */
function windowOf(body: HTMLTableSectionElement, from: number, before: RowWindow): RowWindow {
  const usual = before.rowHeight;
  const rows = rowsOf(body);
  const first = rows[0]?.getBoundingClientRect();
  const last = rows.at(-1)?.getBoundingClientRect();
  const measured = first === undefined || last === undefined ? usual : (last.bottom - first.top) / rows.length;
  // Ignore small deviations, so that a few tall rows do not resize the spacers that stand in for 100,000 rows.
  const rowHeight = Math.abs(measured - usual) > 0.2 * usual ? measured : usual;
  const top = first === undefined ? 0 : from - first.top / measured;
  const screen = innerHeight / rowHeight;
  const isEnough = before.from <= Math.max(0, top - screen / 2) && before.from + before.count >= top + 1.5 * screen;
  if (isEnough && rowHeight === usual) return before;
  const begin = Math.max(0, Math.floor((top - 0.75 * screen) / STEP) * STEP);
  const end = Math.ceil((top + 1.75 * screen) / STEP) * STEP;
  return { from: begin, count: Math.min(MOST_ROWS, Math.max(STEP, end - begin)), rowHeight };
}
