/** Labels the edges of a zero-based chart. Screen readers get the numbers from the chart's own label instead. */
import type { ReactNode } from 'react';

interface ChartAxesProps {
  /** The value at the upper edge. */
  readonly top: string;
  /** The times at the left edge, the centre and the right edge. */
  readonly times: readonly string[];
  /** Labels above the chart. */
  readonly above?: ReactNode;
  readonly children: ReactNode;
}

export function ChartAxes({ top, times: [left, centre, right], above, children }: ChartAxesProps) {
  return (
    <div className="chart-axes">
      {above}
      <div className="y-axis" aria-hidden="true">
        <span>{top}</span>
        <span>0</span>
      </div>
      {children}
      <div className="x-axis" aria-hidden="true">
        <span>{left}</span>
        <span>{centre}</span>
        <span>{right}</span>
      </div>
    </div>
  );
}
