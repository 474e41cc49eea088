/** Summarizes in one sentence what a rollout is waiting for. */

import { formatCountWithNoun } from '../../../base/text/format.js';
import { formatAmount } from '../../../offers/resources/amount-text.js';
import type { AppReport } from '../../../services/api/reports.js';
import { explainResizeWait } from '../../../views/explain/explain-resize.js';
import { explainAppPlacement } from '../../../views/explain/explain-wait.js';
import { explainHeldInstance, explainVolumeWait } from '../../../views/fields/services/app-volumes.js';
import { summarizeWhyResponse } from '../../launch/no-fit.js';
import type { ServicesSession } from '../../services/services-session.js';
/** Returns a short placement explanation, such as `3 agents have too few cpus, the largest 32.` */
export async function summarizePlacementWait(
  session: ServicesSession,
  report: AppReport,
  signal: AbortSignal,
): Promise<string> {
  const explanation = explainVolumeWait(report) ?? (await explainAppPlacement(session.cluster.client, report, signal));
  const [reason, ...others] = explanation.reasons ?? [];
  const [shortage, ...more] = reason?.shortages ?? [];
  if (reason?.code !== 'TOO_SMALL' || others.length > 0 || shortage === undefined || more.length > 0)
    return summarizeWhyResponse(explanation);
  const { has, name } = shortage;
  const reasonText = `insufficient ${name}`;
  const { agents = 1 } = reason;
  if (agents === 1) return `the agent has ${reasonText} (${formatAmount(name, has)}).`;
  return `${formatCountWithNoun(agents, 'agent')} have ${reasonText} (at most ${formatAmount(name, has)}).`;
}

/** Explains why an old task keeps running, if it is held. The report is fetched again, because that causes no event. */
export async function summarizeHeldInstance(
  { cluster, services }: ServicesSession,
  { id }: AppReport,
  signal: AbortSignal,
): Promise<string | undefined> {
  const report = await services.app(id, signal);
  return report && ((await explainResizeWait(report, cluster.client, signal)) ?? explainHeldInstance(report))?.summary;
}
