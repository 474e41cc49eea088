/** The numbers of a chart as a collapsed table, newest first. */
import { useState } from 'react';
import { TimeOfDay } from '../live/age.js';
import type { GridColumn } from '../table/columns.js';
import { Grid } from '../table/grid.js';

interface ChartTableProps<Point> {
  readonly caption: string;
  /** The columns after the time. */
  readonly columns: readonly GridColumn<Point>[];
  readonly points: readonly Point[];
}

export function ChartTable<Point extends { readonly at: number }>({
  caption,
  columns,
  points,
}: ChartTableProps<Point>) {
  const [isOpen, setOpen] = useState(false);
  const time: GridColumn<Point> = { heading: 'Time', cardSlot: 'title', cell: ({ at }) => <TimeOfDay at={at} /> };
  return (
    <details className="chart-table" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>View as table</summary>
      {isOpen && (
        <Grid
          caption={caption}
          columns={[time, ...columns]}
          rows={points.toReversed()}
          keyOf={({ at }) => String(at)}
        />
      )}
    </details>
  );
}
