/** Zero-based line chart of one metric over time, with its limit. The numbers also appear as text and in a table. */

import { formatLocalDateTime, formatTimeOfDay } from '../../../base/text/format.js';
import { ChartAxes } from './chart-axes.js';

export interface LineChartPoint {
  /** Sample time, in Unix seconds. */
  readonly at: number;
  /** Undefined leaves a gap in the line. */
  readonly value: number | undefined;
}

interface LineChartProps {
  readonly name: string;
  /** The samples, oldest first. */
  readonly points: readonly LineChartPoint[];
  readonly threshold?: ChartThreshold | undefined;
  /** A value that the metric should follow, drawn as a dashed line. It does not affect the scale. */
  readonly target?: readonly LineChartPoint[];
  /** Replaces the description of the threshold. */
  readonly note?: string;
  /** The lowest value of the upper edge. */
  readonly minTop?: number;
  readonly isBad?: boolean;
  /** Events to draw as vertical lines, oldest first. */
  readonly marks?: readonly { readonly at: number; readonly label: string }[];
  readonly format: (value: number) => string;
}

export interface ChartThreshold {
  readonly value: number;
  /** Whether the value is a hard `limit`, or a request (`allocated`) that usage may exceed. */
  readonly kind: 'limit' | 'allocated';
}

const WIDTH = 1000;
const HEIGHT = 100;

export function LineChart(props: LineChartProps) {
  const { name, points, threshold, target = [], format, note, minTop = 0, isBad, marks = [] } = props;
  const [from, until] = [points[0]?.at ?? 0, points.at(-1)?.at ?? 0];
  const peak = Math.max(...points.map(({ value }) => value ?? 0));
  const top = Math.max(peak, minTop, threshold?.value ?? 0) || 1;
  const fractionOf = (at: number) => Math.min(1, (at - from) / (until - from || 1));
  const x = (at: number) => (fractionOf(at) * WIDTH).toFixed(1);
  const y = (value: number) => (HEIGHT - (value / top) * HEIGHT).toFixed(1);
  const segmentsOf = (series: readonly LineChartPoint[]) =>
    splitAtGaps(series).map((segment) => ({
      left: x(segment[0]?.at ?? 0),
      line: segment.map(({ at, value = 0 }) => `${x(at)},${y(value)}`).join(' '),
    }));
  const remark = note ?? (threshold === undefined ? 'no limit' : `${threshold.kind} ${format(threshold.value)}`);
  const labels = marks.map(({ at, label }) => ({ label, percent: 100 * fractionOf(at) }));
  const times = [from, (from + until) / 2, until].map((at) => timeText(at, until - from));
  return (
    <figure className={isBad ? 'curve curve-bad' : 'curve'}>
      <figcaption>
        <span>
          <b>{name}</b> peak {format(peak)}
        </span>
        <span className={threshold?.kind}>{remark}</span>
      </figcaption>
      <ChartAxes top={format(top)} times={times} above={<MarkLabels labels={labels} />}>
        <svg
          className="chart tall"
          viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
          preserveAspectRatio="none"
          role="img"
          aria-label={`${name} from ${formatTimeOfDay(from)} to ${formatTimeOfDay(until)}: peak ${format(peak)}, ${remark}`}
        >
          {segmentsOf(points).map(({ left, line }) => (
            <g key={left}>
              <path className="chart-area" d={`M${line} V${HEIGHT} H${left}`} />
              {/* The step of length zero draws a single sample as a dot. */}
              <path className="chart-line" d={`M${line} h0`} />
            </g>
          ))}
          {segmentsOf(target).map(({ left, line }) => (
            <path key={left} className="chart-allocated" fill="none" d={`M${line}`} />
          ))}
          {marks.map(({ at, label }) => (
            <line key={label} className="chart-mark" x1={x(at)} x2={x(at)} y1="0" y2={HEIGHT} />
          ))}
          {threshold !== undefined && (
            <line
              className={`chart-${threshold.kind}`}
              x1="0"
              x2={WIDTH}
              y1={y(threshold.value)}
              y2={y(threshold.value)}
            />
          )}
        </svg>
      </ChartAxes>
    </figure>
  );
}

/** Labels the last two marks, on opposite sides of their lines, so that close marks stay readable. */
function MarkLabels({ labels }: { readonly labels: readonly { readonly label: string; readonly percent: number }[] }) {
  const [previous, last] = [labels.at(-2), labels.at(-1)];
  if (last === undefined) return null;
  return (
    <p className="mark-labels" aria-hidden="true">
      <span style={{ flexBasis: `${previous?.percent ?? 0}%` }}>{previous?.label}</span>
      <span style={{ flexBasis: `${last.percent - (previous?.percent ?? 0)}%` }} />
      <span>{last.label}</span>
    </p>
  );
}

function splitAtGaps(points: readonly LineChartPoint[]): readonly LineChartPoint[][] {
  const segments: LineChartPoint[][] = [[]];
  for (const point of points)
    if (point.value === undefined) segments.push([]);
    else segments.at(-1)?.push(point);
  return segments.filter((segment) => segment.length > 0);
}

/** Formats an axis label with a precision that suits the chart's time span. */
function timeText(at: number, seconds: number): string {
  if (seconds < 600) return formatTimeOfDay(at);
  return seconds < 86_400 ? formatTimeOfDay(at).slice(0, 5) : formatLocalDateTime(at).slice(5, 16);
}
