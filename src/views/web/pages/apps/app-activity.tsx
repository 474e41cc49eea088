/** The logs and the resource usage of an app's instances, which come from their agents. */

import './apps.css';
import { useEffect, useRef } from 'react';
import { formatCountWithNoun } from '../../../../base/text/format.js';
import type { AppLogTask } from '../../../fields/services/service-rows.js';
import { LogView, OutputChoice, useOutputChoice } from '../../components/log-view.js';
import { Panel } from '../../components/panel.js';
import { canChartUsage, UsageCharts } from '../../components/usage-charts.js';
import { useRequest, useSubscription } from '../../live/hooks.js';
import { usePeriodicRefresh } from '../../live/use-periodic-refresh.js';
import { Link } from '../../shell/router.js';

const RECENT_LINES = 8;

export function AppLogs({ app, tasks }: { readonly app: string; readonly tasks: readonly AppLogTask[] }) {
  const file = useOutputChoice();
  const payload = useSubscription({ part: 'appLog', app, tasks, file });
  const view = useRef<HTMLDivElement>(null);
  const hasLines = (payload?.rows.length ?? 0) > 0;
  // The panels of a rollout or a problem can push the newest lines below the bottom of the window.
  useEffect(() => {
    if (hasLines) view.current?.scrollIntoView({ block: 'nearest' });
  }, [hasLines]);
  return (
    <div ref={view}>
      <LogView payload={payload} name="Logs of the instances">
        <OutputChoice />
      </LogView>
    </div>
  );
}

interface RecentLogsProps {
  readonly app: string;
  readonly tasks: readonly AppLogTask[];
  /** The path of the page with the whole log. */
  readonly allPath: string;
}

export function RecentLogsPanel({ app, tasks, allPath }: RecentLogsProps) {
  const lines = useSubscription({ part: 'appLog', app, tasks })?.rows.slice(-RECENT_LINES) ?? [];
  return (
    <Panel title="Recent output" side={<Link to={allPath}>All logs</Link>}>
      <pre className="recent-logs">{lines.length === 0 ? 'Waiting for output…' : lines.join('\n')}</pre>
    </Panel>
  );
}

export function AppUsagePanel({ tasks }: { readonly tasks: readonly AppLogTask[] }) {
  const { refreshCount, pauseHandlers } = usePeriodicRefresh();
  const response = useRequest({ ask: 'appUsage', tasks: tasks.map(({ key }) => key) }, refreshCount);
  const usage = response.state === 'success' ? response.value : undefined;
  const error = response.state === 'error' ? response.error.message : usage?.error;
  const about = usage && usage.tasks > 1 ? `highest of ${formatCountWithNoun(usage.tasks, 'task')}` : undefined;
  return (
    <Panel title="Usage" about={about}>
      <div {...pauseHandlers}>
        {response.state === 'pending' && <div className="usage-charts" />}
        {usage && canChartUsage(usage.points) && (
          <UsageCharts {...usage} cpu={{ value: usage.cpus, kind: 'allocated' }} />
        )}
        {usage && !canChartUsage(usage.points) && !error && <p className="hint">No samples yet.</p>}
        {error && <p className="hint">Samples are missing: {error}</p>}
      </div>
    </Panel>
  );
}
