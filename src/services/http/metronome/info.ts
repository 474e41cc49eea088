/** Metronome's `/info` and `/v1/metrics`. */

import { countRunOutcomes } from '../../jobs/history.js';
import { isRunFinished } from '../../records/jobs.js';
import type { ApiRequest } from '../api-request.js';
import { MARATHON_VERSION } from '../marathon/info.js';
import { dropwizardReply } from '../metrics/metrics.js';
import { ErrorReply, jsonReply, type Reply } from '../reply.js';

/** The last release in Metronome's changelog. */
const METRONOME_VERSION = '0.6.48';

export function showMetronomeInfo(): Reply {
  return jsonReply({ version: METRONOME_VERSION, libVersion: MARATHON_VERSION, config: {} });
}

/** Serves Metronome's metrics, counting only the runs of jobs that the caller may see. */
export function showMetronomeMetrics({ permissions, services }: ApiRequest): Reply {
  const whyNot = permissions.whyNotReadMetrics();
  if (whyNot !== undefined) return new ErrorReply(403, whyNot);
  let [active, succeeded, failed] = [0, 0, 0];
  for (const { spec } of services.jobs.jobs.values()) {
    if (!permissions.maySee(spec.run)) continue;
    const runs = services.jobs.runsOf(spec.id);
    const totals = countRunOutcomes(runs);
    active += runs.filter((run) => !isRunFinished(run)).length;
    succeeded += totals.succeeded;
    failed += totals.failed;
  }
  return dropwizardReply(
    { 'metronome.jobs.active.gauge': { value: active }, 'metronome.uptime.gauge.seconds': { value: process.uptime() } },
    {
      'metronome.jobs.started.counter': { count: active + succeeded + failed },
      'metronome.jobs.failed.counter': { count: failed },
    },
  );
}
