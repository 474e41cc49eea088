/** A table of the visible rows of a list. Its columns only grow, so that the layout is stable while rows change. */
import { useState } from 'react';
import { shortId } from '../../../base/text/format.js';
import type { Column } from '../../fields/field.js';
import { COLUMN_GAP, type FittedColumn, fitColumns } from '../../fields/fit-columns.js';
import { severityGlyph } from '../../fields/health/glyphs.js';
import type { Severity } from '../../fields/rows.js';
import { displayWidth, padEndTo, padStartTo, truncateEnd, truncateMiddle } from '../../text/width.js';
import { Label } from '../components/label.js';
import { Cell, SelectableRow, Stack, WIDE_MIN_COLUMNS } from '../components/layout.js';
import { useTop } from '../hooks/use-top.js';
import type { ListViewport } from './list-cursor.js';

/** Width of the left margin, which holds the severity glyph and the selection marker. */
const GUTTER_WIDTH = 2;
/** A host's short name is not truncated up to this width. Less important columns are dropped instead. */
const MAX_RESERVED_HOST_WIDTH = 16;
const GAP = ' '.repeat(COLUMN_GAP);

interface TableProps<R> {
  readonly columns: readonly Column<R>[];
  readonly page: ListViewport<R>;
  /** Keys of the marked rows. */
  readonly marks?: ReadonlySet<string>;
  /** Whether the rows are in tree order, so that roles can be indented. */
  readonly asTree?: boolean;
}

export function Table<R extends { readonly severity: Severity }>({
  columns,
  page,
  marks,
  asTree = false,
}: TableProps<R>) {
  const { columns: width, now, theme } = useTop();
  const [natural] = useState(() => new Map<string, number>());
  const [hostWidths] = useState(() => new Map<string, number>());
  const context = { now, shortId, asTree, unicode: theme.unicode };
  const rows = page.items.map((item) => ({
    ...item,
    texts: new Map(columns.map((column) => [column.key, column.text(item.row, context)])),
  }));
  for (const { texts } of rows)
    for (const [key, text] of texts) natural.set(key, Math.max(natural.get(key) ?? 0, displayWidth(text)));
  for (const { key } of columns.filter(({ isMachine }) => isMachine))
    for (const { texts } of rows) {
      const needed = Math.min(MAX_RESERVED_HOST_WIDTH, displayWidth(shortHostName(texts.get(key) ?? '')));
      hostWidths.set(key, Math.max(hostWidths.get(key) ?? 0, needed));
    }
  const available = Math.max(1, width - GUTTER_WIDTH);
  const used = columns
    .filter(({ isOptional, key }) => !isOptional || natural.get(key))
    .map((column) => ({ ...column, width: Math.max(column.width, hostWidths.get(column.key) ?? 0) }));
  const layout = fitColumns(used, { natural, available, withWide: width >= WIDE_MIN_COLUMNS });

  return (
    <Stack>
      <SelectableRow isSelected={false}>
        {layout.map(({ column, width: cells }) => (
          <Cell key={column.key} width={cells} align={column.align}>
            {column.heading}
          </Cell>
        ))}
      </SelectableRow>
      {rows.map(({ key, row, isGone, texts }, index) => (
        <TableRow
          key={index}
          layout={layout}
          texts={texts}
          severity={isGone ? 'unknown' : row.severity}
          isSelected={index === page.selected}
          isMarked={marks?.has(key) === true}
          isGone={isGone}
        />
      ))}
    </Stack>
  );
}

interface TableRowProps {
  readonly layout: readonly FittedColumn<never>[];
  /** Cell texts by column key. */
  readonly texts: ReadonlyMap<string, string>;
  readonly severity: Severity;
  readonly isSelected: boolean;
  readonly isMarked: boolean;
  readonly isGone: boolean;
}

/** A row pads its cells, because a box per cell is too slow (src/views/tui/DESIGN.md#where-ink-falls-short). */
function TableRow({ layout, texts, severity, isSelected, isMarked, isGone }: TableRowProps) {
  const { columns } = useTop();
  const removedCell = isGone ? (layout.find(({ column }) => column.isState) ?? layout.at(-1)) : undefined;
  const cells = layout.map((cell, index) => ({
    text:
      (index === 0 ? '' : GAP) + padCell(cell === removedCell ? 'removed' : (texts.get(cell.column.key) ?? ''), cell),
    isState: cell.column.isState === true || cell === removedCell,
  }));
  const gutter = severityGlyph(severity) + (isSelected ? (isMarked ? '+' : '>') : isMarked ? '*' : ' ');
  const line = gutter + cells.map(({ text }) => text).join('');
  if (isSelected) return <Label tone="selected">{padEndTo(line, columns)}</Label>;
  if (severity === 'normal') return <Label>{line}</Label>;
  return (
    <Label>
      <Label tone={severity}>{gutter}</Label>
      {cells.map(({ text, isState }, index) =>
        isState ? (
          <Label key={index} tone={severity}>
            {text}
          </Label>
        ) : (
          text
        ),
      )}
    </Label>
  );
}

/** Omits the address of `oak@10.0.0.1` and the domain of `oak.example.com`. An IP address stays whole. */
function shortHostName(name: string): string {
  return /^[\d.]+$|^[^@]*:/.test(name) ? name : name.replace(/(?<=.)[@.].*/, '');
}

function padCell(whole: string, { column, width }: FittedColumn<never>): string {
  const text = column.isMachine && displayWidth(whole) > width ? shortHostName(whole) : whole;
  const cut = column.isProse ? truncateEnd(text, width) : truncateMiddle(text, width);
  return column.align === 'right' ? padStartTo(cut, width) : padEndTo(cut, width);
}
