/**
 * Computes the terminal output that turns one frame into the next. Changed lines are erased and rewritten in one
 * synchronized update. Pure.
 *
 * Invariants: the output never scrolls, never clears the scrollback (`CSI 3J`), and does not depend on the previous
 * cursor position or attributes. Auto-wrap is off while writing, so a full-width line stays on one row.
 */
const BEGIN = '\u001b[?2026h\u001b[?7l';
const END = '\u001b[0m\u001b[?7h\u001b[?2026l';
const ERASE_SCREEN = '\u001b[0m\u001b[2J';

/**
 * Returns the output that replaces `previous` with `next`, or an empty string if they are equal. Pass undefined for a
 * full repaint (at startup, after a resize, or after another program used the terminal). Lines may contain SGR
 * sequences but no other control characters.
 */
export function diffFrame(previous: readonly string[] | undefined, next: readonly string[]): string {
  const changes: string[] = [];
  for (let row = 0; row < next.length; row++) {
    const line = next[row] ?? '';
    if (line !== (previous?.[row] ?? '')) changes.push(writeLine(row, line));
  }
  for (let row = next.length; row < (previous?.length ?? 0); row++)
    if (previous?.[row] !== '') changes.push(writeLine(row, ''));
  if (previous === undefined) return `${BEGIN}${ERASE_SCREEN}${changes.join('')}${END}`;
  return changes.length === 0 ? '' : `${BEGIN}${changes.join('')}${END}`;
}

function writeLine(row: number, line: string): string {
  return `\u001b[${row + 1};1H\u001b[0m\u001b[2K${line}`;
}
