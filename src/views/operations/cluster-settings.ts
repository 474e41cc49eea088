/** Edits the maintenance schedule and quotas, which the master replaces as a whole. Concurrent changes are preserved. */
import { retryOnConflict } from '../../client/conditional-write.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { withinTimeout } from '../../client/within-timeout.js';
import type { Schedule } from '../../wire/gen/maintenance.js';
import type * as master from '../../wire/gen/master.js';
import type { Expected } from '../../wire/gen/mesoctl-api.js';
import type { QuotaConfig } from '../../wire/gen/quota.js';

interface Session {
  readonly client: Pick<OperatorClient, 'call'>;
  readonly timeoutMs: number;
}

/** Applies `edit` to the current schedule, and writes the result with `send`. */
export function editSchedule(
  { client, timeoutMs }: Session,
  edit: (schedule: Schedule) => Schedule,
  send: (call: master.Call, expected: Expected) => Promise<void>,
): Promise<void> {
  return retryOnConflict(timeoutMs, 'the maintenance schedule', async () => {
    const { get_maintenance_schedule } = await withinTimeout(timeoutMs, 'the schedule', (signal) =>
      client.call({ type: 'GET_MAINTENANCE_SCHEDULE' }, { signal }),
    );
    const schedule = get_maintenance_schedule?.schedule ?? {};
    const update_maintenance_schedule = { schedule: edit(schedule) };
    await send({ type: 'UPDATE_MAINTENANCE_SCHEDULE', update_maintenance_schedule }, { schedule });
  });
}

/** Fetches the committed quotas. */
export async function fetchQuotaConfigs({ client, timeoutMs }: Session): Promise<readonly QuotaConfig[]> {
  const { get_quota } = await withinTimeout(timeoutMs, 'the list of quotas', (signal) =>
    client.call({ type: 'GET_QUOTA' }, { signal }),
  );
  return get_quota?.status.configs ?? [];
}

/** Returns the role's quota in the form of `Expected.quotas`, which has no amounts if there is none. */
export function quotaConfigOf(role: string, configs: readonly QuotaConfig[]): QuotaConfig {
  return configs.find((config) => config.role === role) ?? { role };
}
