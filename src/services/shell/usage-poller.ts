/** Polls the leading master for each workload's total resource usage, once per report interval. */
import { pause } from '../../base/system/pause.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { Usage_Workload } from '../../wire/gen/mesoctl-usage.js';
import { MIN_USAGE_INTERVAL_MS } from '../../wire/usage.js';

/**
 * Passes the workloads' usage to `onUsage` periodically, until the signal aborts. The list is empty if the leader does
 * not respond, or predates GET_USAGE.
 */
export async function pollUsage(
  operator: Pick<OperatorClient, 'callExtension'>,
  signal: AbortSignal,
  onUsage: (workloads: readonly Usage_Workload[]) => void,
): Promise<void> {
  await pause(MIN_USAGE_INTERVAL_MS, signal);
  while (!signal.aborted) {
    const response = await operator
      .callExtension({ type: 'GET_USAGE' }, { signal: AbortSignal.timeout(MIN_USAGE_INTERVAL_MS) })
      .catch(() => undefined);
    if (!signal.aborted) onUsage(response?.usage?.workloads ?? []);
    await pause(Math.max(MIN_USAGE_INTERVAL_MS, 1000 * (response?.usage?.interval_seconds ?? 0)), signal);
  }
}
