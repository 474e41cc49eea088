/** Backend of the maintenance planner and the quota editor. The browser sends only what the user has changed. */

import { z } from 'zod';
import { retryOnConflict, updateIfUnchanged } from '../../../client/conditional-write.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type * as master from '../../../wire/gen/master.js';
import type { Expected } from '../../../wire/gen/mesoctl-api.js';
import { withMachinesInWindow, withoutMachines } from '../../fields/cluster/maintenance-schedule.js';
import { applyQuotaChanges, toQuota, toQuotaConfigs } from '../../fields/cluster/quota.js';
import { editSchedule, fetchQuotaConfigs, quotaConfigOf } from '../../operations/cluster-settings.js';
import type { ChangeQuotaRequest, ChangeScheduleRequest } from '../../web/operations-protocol.js';
import * as field from '../read-message.js';
import { defineRequest } from '../request-handler.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { masterSessionOf } from './cluster-access.js';

const amountChanges = z.record(field.text, z.number().nullable());

export const CLUSTER_SETTING_REQUESTS = [
  defineRequest(
    'changeSchedule',
    {
      machines: z.array(z.object({ hostname: field.text.optional(), ip: field.text.optional() })),
      window: z.object({ startMs: z.number(), durationMs: z.number().optional() }).optional(),
    },
    (context, request) => changeSchedule(context, request).then(() => ({})),
  ),
  defineRequest(
    'changeQuota',
    { role: field.text, guarantees: amountChanges, limits: amountChanges, force: z.boolean() },
    (context, request) => changeQuota(context, request).then(() => ({})),
  ),
];

function changeSchedule(context: BrowserClientContext, { machines, window }: Omit<ChangeScheduleRequest, 'ask'>) {
  return editSchedule(
    masterSessionOf(context),
    (schedule) => (window ? withMachinesInWindow(schedule, machines, window) : withoutMachines(schedule, machines)),
    (call, expected) => send(context, call, expected),
  );
}

function changeQuota(context: BrowserClientContext, { force, role, ...changes }: Omit<ChangeQuotaRequest, 'ask'>) {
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
