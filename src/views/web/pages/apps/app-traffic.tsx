/** What the ingresses have counted: the charts of an app's page, and the columns of lists. */

import type { TrafficHistory, TrafficPoint } from '../../../../services/records/traffic-summary.js';
import {
  FAILURE_RATIO,
  formatFailureRatio,
  formatLatency,
  formatRequestRate,
  hasTraffic,
  LATENCY,
  REQUEST_RATE,
  TRAFFIC_MEASURES,
  type WithTraffic,
} from '../../../fields/services/traffic.js';
import { ChartTable } from '../../components/chart-table.js';
import { LineChart } from '../../components/line-chart.js';
import { Panel } from '../../components/panel.js';
import { SegmentedControl } from '../../components/segmented-control.js';
import { TimeOfDay } from '../../live/age.js';
import { useQueryParam } from '../../shell/router.js';
import type { GridColumn } from '../../table/columns.js';

const PERIODS = ['5m', '30m'] as const;
/** The scale of the failures reaches at least this ratio, so that a stray failure does not look like an outage. */
const MIN_FAILURE_SCALE = 0.1;
const MIN_LATENCY_SCALE_MS = 300;

const COLUMNS = TRAFFIC_MEASURES.map(
  ({ heading, text }, index): GridColumn<WithTraffic> => ({
    heading,
    cardSlot: (['left', 'status'] as const)[index] ?? 'right',
    style: 'num',
    label: heading.toLowerCase(),
    cell: ({ traffic }) => text(traffic),
  }),
);

/** Returns no columns unless a row has counts. */
export function trafficColumns(rows: readonly WithTraffic[] = []): readonly GridColumn<WithTraffic>[] {
  return rows.some(hasTraffic) ? COLUMNS.map((column) => ({ ...column, cardSlot: 'hidden' })) : [];
}

export function AppTrafficPanel({ history }: { readonly history: TrafficHistory }) {
  const [chosen, setChosen] = useQueryParam('period');
  const period = chosen === '30m' ? chosen : '5m';
  const points = period === '30m' ? history.coarse : history.fine;
  return (
    <Panel
      title="Traffic"
      side={<SegmentedControl label="Period" names={PERIODS} chosen={period} onChoose={setChosen} />}
    >
      {points.length > 1 ? (
        <TrafficCharts points={points} releases={history.releases} />
      ) : (
        <p className="hint">Not enough samples yet.</p>
      )}
    </Panel>
  );
}

function TrafficCharts({
  points,
  releases,
}: Pick<TrafficHistory, 'releases'> & { readonly points: readonly TrafficPoint[] }) {
  const rows = points.map((traffic) => ({ at: traffic.at / 1000, traffic }));
  const marks = releases
    .filter(({ at }) => at >= (points[0]?.at ?? 0))
    .map(({ at, failure, kind, number }) => ({ at: at / 1000, failure, label: `v${number} ${kind}` }));
  const chartOf = ({ text, value }: typeof LATENCY) => ({
    marks,
    points: rows.map(({ at, traffic }) => ({ at, value: value(traffic) })),
    note: `now ${text(points.at(-1)) || 'idle'}`,
  });
  const latencyText = (max: number) =>
    max === 0 ? '-' : formatLatency(points.find((point) => LATENCY.value(point) === max)?.p95Ms ?? { min: 0, max });
  return (
    <>
      <div className="traffic-charts">
        <LineChart
          name="Failed requests"
          {...chartOf(FAILURE_RATIO)}
          format={formatFailureRatio}
          minTop={MIN_FAILURE_SCALE}
          isBad={points.some(({ failureRatio }) => failureRatio)}
        />
        <LineChart name="Requests per second" {...chartOf(REQUEST_RATE)} format={formatRequestRate} />
        <LineChart name="Latency (p95)" {...chartOf(LATENCY)} format={latencyText} minTop={MIN_LATENCY_SCALE_MS} />
      </div>
      <ol className="chart-marks" aria-label="Releases">
        {marks.map(({ at, failure, label }) => (
          <li key={label}>
            <TimeOfDay at={at} /> {label}
            {failure && ` failed: ${failure}`}
          </li>
        ))}
      </ol>
      <ChartTable<(typeof rows)[number]> caption="Traffic history" columns={COLUMNS} points={rows} />
    </>
  );
}
