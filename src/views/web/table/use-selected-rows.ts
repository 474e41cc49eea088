/** Freezes rows that contain selected text, because browsers drop a selection when its text changes. */
import { type RefObject, useEffect, useRef, useState } from 'react';
import type { TableRow } from '../protocol.js';
import { rowsOf } from './windowed-body.js';

/** Returns `rows`, with the previously rendered version of each row that contains selected text. */
export function useSelectedRows(
  table: RefObject<HTMLTableElement | null>,
  rows: readonly TableRow[],
): readonly TableRow[] {
  const [selected, setSelected] = useState<readonly string[]>([]);
  const drawn = useRef(rows);
  useEffect(() => {
    const look = () => {
      const selection = getSelection();
      const within = selection?.isCollapsed === false ? rowsOf(table.current) : [];
      const keys = within.filter((row) => selection?.containsNode(row, true)).map(({ dataset }) => dataset.key ?? '');
      setSelected((before) => (keys.join('\n') === before.join('\n') ? before : keys));
    };
    document.addEventListener('selectionchange', look);
    return () => document.removeEventListener('selectionchange', look);
  }, [table]);
  const shown =
    selected.length === 0
      ? rows
      : rows.map((row) => (selected.includes(row.key) && drawn.current.find(({ key }) => key === row.key)) || row);
  useEffect(() => {
    drawn.current = shown;
  });
  return shown;
}
