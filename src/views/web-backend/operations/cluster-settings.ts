/** Backend of the maintenance planner and the quota editor. The browser sends only what the user has changed. */
import { retryOnConflict, updateIfUnchanged } from '../../../client/conditional-write.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type * as master from '../../../wire/gen/master.js';
import type { Expected } from '../../../wire/gen/mesoctl-api.js';
import { withMachinesInWindow, withoutMachines } from '../../fields/cluster/maintenance-schedule.js';
import { applyQuotaChanges, toQuota, toQuotaConfigs } from '../../fields/cluster/quota.js';
import { editSchedule, fetchQuotaConfigs, quotaConfigOf } from '../../operations/cluster-settings.js';
import type { ChangeQuotaRequest, ChangeScheduleRequest } from '../../web/operations-protocol.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { masterSessionOf } from './cluster-access.js';

export function changeSchedule(context: BrowserClientContext, { machines, window }: ChangeScheduleRequest) {
  return editSchedule(
    masterSessionOf(context),
    (schedule) => (window ? withMachinesInWindow(schedule, machines, window) : withoutMachines(schedule, machines)),
    (call, expected) => send(context, call, expected),
  );
}

export function changeQuota(context: BrowserClientContext, { force, role, ...changes }: ChangeQuotaRequest) {
  const session = masterSessionOf(context);
  return retryOnConflict(session.timeoutMs, `the quota of ${role}`, async () => {
    const before = quotaConfigOf(role, await fetchQuotaConfigs(session));
    const quota_configs = toQuotaConfigs(new Map([[role, applyQuotaChanges(toQuota(before), changes)]]));
    await send(context, { type: 'UPDATE_QUOTA', update_quota: { force, quota_configs } }, { quotas: [before] });
  });
}

function send(context: BrowserClientContext, call: master.Call, expected: Expected): Promise<void> {
  return withinTimeout(masterSessionOf(context).timeoutMs, 'the response', (signal) =>
    updateIfUnchanged(context.client, call, expected, { signal }),
  );
}
