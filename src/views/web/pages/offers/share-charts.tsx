/** One chart for each of the largest frameworks, with its share and its fair share over time, on a common scale. */
import { formatCount, formatPercent } from '../../../../base/text/format.js';
import { LineChart } from '../../components/line-chart.js';
import { Panel } from '../../components/panel.js';
import { useSubscription } from '../../live/hooks.js';

export function ShareCharts() {
  const history = useSubscription({ part: 'shares' });
  if (history === undefined || history.total === 0) return null;
  const { frameworks, times, total } = history;
  const top = Math.max(...frameworks.flatMap(({ fairShares, shares }) => [...shares, ...fairShares]));
  const pointsOf = (series: readonly (number | undefined)[]) =>
    times.map((at, index) => ({ at, value: series.at(index - times.length) }));
  const selection = total > frameworks.length ? `, for the largest ${frameworks.length} of ${formatCount(total)}` : '';
  return (
    <Panel title="Shares of frameworks" about={`dominant share versus fair share (dashed)${selection}`}>
      <div className="traffic-charts">
        {frameworks.map(({ fairShares, key, name, shares }) => {
          const fair = fairShares.at(-1);
          return (
            <LineChart
              key={key}
              name={name}
              points={pointsOf(shares)}
              target={pointsOf(fairShares.map((share) => share || undefined))}
              note={`now ${formatPercent(shares.at(-1) ?? 0)}${fair ? `, fair ${formatPercent(fair)}` : ''}`}
              minTop={top}
              format={formatPercent}
            />
          );
        })}
      </div>
    </Panel>
  );
}
