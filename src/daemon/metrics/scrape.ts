/** Serves `GET /metrics` for Prometheus on both daemons. Mesos does not use this path. See docs/operate/monitoring.md. */
import type { Exchange } from '../../http/exchange.js';
import { readDiskSpace } from '../../runtime/sandbox/disk-space.js';
import { Exposition } from './exposition.js';
import { withMetricTimeout } from './metric-timeout.js';
import { exposeProcess } from './process-metrics.js';

export interface ScrapeContext {
  readonly config: { readonly workDir: string };
  readonly productVersion: string;
  expose(into: Exposition): Promise<void>;
}

export async function handleScrape(context: ScrapeContext, exchange: Exchange): Promise<void> {
  const into = new Exposition(prefersOpenMetrics(exchange.header('accept')));
  exposeProcess(into, context.productVersion);
  await exposeDiskSpace(into, context.config.workDir);
  await context.expose(into);
  exchange.send({ status: 200, contentType: into.contentType, body: into.finish() });
}

async function exposeDiskSpace(into: Exposition, workDir: string): Promise<void> {
  const space = await withMetricTimeout(readDiskSpace(workDir));
  if (space === undefined) return;
  const { bytes, usedFraction } = space;
  into.add('mesoctl_work_dir_free_bytes', "Free space on the work directory's file system.", bytes.free);
  into.add('mesoctl_work_dir_size_bytes', "Size of the work directory's file system.", bytes.total);
  into.add(
    'mesoctl_work_dir_used_ratio',
    "Fraction of blocks or inodes used on the work directory's file system, whichever is higher.",
    usedFraction,
  );
}

/** Whether the Accept header ranks OpenMetrics at least as high as the Prometheus text format. */
function prefersOpenMetrics(accept = ''): boolean {
  const quality = (type: string) => {
    const range = accept.split(',').find((each) => each.trim().startsWith(type));
    return range === undefined ? 0 : Number(/;\s*q=([\d.]+)/.exec(range)?.[1] ?? 1);
  };
  const openMetrics = quality('application/openmetrics-text');
  return openMetrics > 0 && openMetrics >= quality('text/plain');
}
