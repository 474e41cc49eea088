/** Metrics with Marathon's names, as Dropwizard JSON and as Prometheus text. */

import type { ServicesView } from '../../core/model/view.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { listAppsAndPods } from '../marathon/app-list.js';
import { taskCountsOf } from '../marathon/task-json.js';
import type { Reply } from '../reply.js';
import { formatProblemMetrics, formatRouteMetrics, type MetricsVisibilityScope } from './problem-metrics.js';

interface Gauge {
  readonly name: string;
  readonly help: string;
  readonly value: number;
}

/** Dropwizard format version, which consumers check. */
const VERSION = '4.0.0';

export async function jsonMetricsReply(view: ServicesView | undefined): Promise<Reply> {
  return dropwizardReply(Object.fromEntries((await gaugesOf(view)).map(({ name, value }) => [name, { value }])));
}

export function dropwizardReply(
  gauges: Readonly<Record<string, { readonly value: number }>>,
  counters: Readonly<Record<string, { readonly count: number }>> = {},
): Reply {
  const body = JSON.stringify({ version: VERSION, counters, gauges, histograms: {}, meters: {}, timers: {} });
  return { status: 200, body };
}

/**
 * Returns the metrics in Prometheus format. If `visible` is given, includes series for the apps and jobs that the
 * caller may see.
 */
export async function prometheusMetricsReply(
  view: ServicesView | undefined,
  visible?: MetricsVisibilityScope,
): Promise<Reply> {
  const lines = (await gaugesOf(view)).map(({ help, name, value }) => {
    const written = name.replaceAll(/[.-]/g, '_');
    return `# HELP ${written} ${help}\n# TYPE ${written} gauge\n${written} ${value}\n`;
  });
  if (view !== undefined && visible !== undefined) lines.push(await formatProblemMetrics(view, visible, Date.now()));
  if (view !== undefined && visible?.routes !== undefined) lines.push(formatRouteMetrics(view, visible.routes()));
  return { status: 200, contentType: 'text/plain; version=0.0.4', body: lines.join('') };
}

/** Returns the gauges. A standby has no `view` and reports only process metrics, so apps are not counted twice. */
async function gaugesOf(view: ServicesView | undefined): Promise<Gauge[]> {
  const ofProcess = [
    gauge('marathon.uptime.gauge.seconds', 'Uptime of the scheduler process.', process.uptime()),
    gauge(
      'marathon.memory.resident.gauge.bytes',
      'Resident memory of the scheduler process.',
      process.memoryUsage.rss(),
    ),
    gauge(
      'marathon.leadership.gauge',
      '1 if this process is the active scheduler, otherwise 0.',
      view === undefined ? 0 : 1,
    ),
  ];
  if (view === undefined) return ofProcess;
  const apps = listAppsAndPods(view);
  const pods = apps.filter(({ spec }) => spec.pod !== undefined).length;
  let [running, staged, waiting] = [0, 0, 0];
  await forEachInTimeSlices(apps, ({ spec }) => {
    const counts = taskCountsOf(view, spec.id);
    running += counts.running;
    staged += counts.staged;
    waiting += view.waitOf(spec.id)?.count ?? 0;
  });
  return [
    ...ofProcess,
    gauge('marathon.apps.active.gauge', 'Number of defined apps.', apps.length - pods),
    gauge('marathon.pods.active.gauge', 'Number of defined pods.', pods),
    gauge('marathon.deployments.active.gauge', 'Number of deployments in progress.', view.deployments.size),
    gauge('marathon.instances.running.gauge', 'Number of running instances.', running),
    gauge('marathon.instances.staged.gauge', 'Number of staging instances.', staged),
    gauge('marathon.instances.waiting.gauge', 'Number of instances waiting for an offer.', waiting),
    gauge(
      'marathon.framework.connected.gauge',
      '1 if the scheduler is subscribed to a master, otherwise 0.',
      view.framework.isConnected ? 1 : 0,
    ),
  ];
}

function gauge(name: string, help: string, value: number): Gauge {
  return { name, help, value };
}
