/** Toggle for a row that groups similar tasks. A click or Enter expands the group. */
import { createContext, use } from 'react';
import type { TableRow } from '../protocol.js';

/** React context that provides the function to expand or collapse a row group by its key. */
export const TurnFold = createContext<(key: string) => void>(() => undefined);

export function Fold({ row: { cells, key }, isOpen }: { readonly row: TableRow; readonly isOpen: boolean }) {
  const turn = use(TurnFold);
  return (
    <button type="button" className="fold" aria-expanded={isOpen} onClick={() => turn(key)}>
      {cells.task}
    </button>
  );
}
