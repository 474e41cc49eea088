/** Hook that lets columns grow but not shrink while the table fits, so that changing rows do not shift the layout. */
import { type RefObject, useLayoutEffect, useRef } from 'react';

export function useStableColumnWidths(table: RefObject<HTMLTableElement | null>): void {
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
