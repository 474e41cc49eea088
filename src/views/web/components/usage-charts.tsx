/** Charts of memory and CPU usage over time, with the same numbers as a table. */
import { formatMegabytes, formatScalar } from '../../../base/text/format.js';
import type { UsagePoint } from '../protocol.js';
import type { GridColumn } from '../table/columns.js';
import { renderWithDimmedUnit } from './amount.js';
import { ChartTable } from './chart-table.js';
import { type ChartThreshold, LineChart, type LineChartPoint } from './line-chart.js';

interface UsageChartsProps {
  readonly points: readonly UsagePoint[];
  readonly memLimitMb: number;
  readonly cpu: ChartThreshold;
}

export function UsageCharts({ points, memLimitMb, cpu }: UsageChartsProps) {
  const memory = pointsOf(points, 'memMb');
  return (
    <>
      <div className="usage-charts">
        {memory.length > 1 && (
          <LineChart
            name="Memory"
            points={memory}
            threshold={thresholdOf(memLimitMb, 'limit')}
            format={formatMegabytes}
          />
        )}
        <LineChart
          name="CPU"
          points={pointsOf(points, 'cpus')}
          threshold={thresholdOf(cpu.value, cpu.kind)}
          format={formatCores}
        />
      </div>
      <ChartTable caption="Usage history" columns={COLUMNS} points={points} />
    </>
  );
}

/** A chart needs at least two samples. */
export function canChartUsage(points: readonly UsagePoint[]): boolean {
  return pointsOf(points, 'cpus').length > 1;
}

function thresholdOf(value: number, kind: ChartThreshold['kind']): ChartThreshold | undefined {
  return value > 0 && Number.isFinite(value) ? { value, kind } : undefined;
}

function formatCores(cpus: number): string {
  return `${formatScalar(cpus)} ${cpus === 1 ? 'core' : 'cores'}`;
}

function pointsOf(points: readonly UsagePoint[], name: 'cpus' | 'memMb'): readonly LineChartPoint[] {
  return points.flatMap((point) => {
    const value = point[name];
    return value === null ? [] : [{ at: point.at, value }];
  });
}

const COLUMNS: readonly GridColumn<UsagePoint>[] = [
  {
    heading: 'Peak memory',
    cardSlot: 'left',
    style: 'num',
    label: 'memory',
    cell: ({ memMb }) => memMb !== null && renderWithDimmedUnit(formatMegabytes(memMb)),
  },
  {
    heading: 'Cores',
    cardSlot: 'right',
    style: 'num',
    label: 'cores',
    cell: ({ cpus }) => cpus !== null && formatScalar(cpus),
  },
];
