/** `Call.expected` is checked when a change is applied, so it also sees a write that was still being replicated. */
import { expect, it } from 'vitest';
import { reject } from '../../../src/base/rejection.js';
import type { TeamPlanner } from '../../../src/daemon/master/core/teams.js';
import type * as master from '../../../src/wire/gen/master.js';
import type { Expected } from '../../../src/wire/gen/mesoctl-api.js';
import { Harness } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';

const quota = (role: string, value: number): master.Call => ({
  type: 'UPDATE_QUOTA',
  update_quota: { quota_configs: [{ role, limits: { cpus: { value } } }] },
});
const schedule = (hostname: string): master.Call => ({
  type: 'UPDATE_MAINTENANCE_SCHEDULE',
  update_maintenance_schedule: {
    schedule: { windows: [{ machine_ids: [{ hostname }], unavailability: { start: { nanoseconds: 1 } } }] },
  },
});

it.each<[string, master.Call, master.Call, Expected | undefined, number]>([
  ['the quota it expects', quota('a', 1), quota('a', 2), { quotas: [{ role: 'a' }] }, 412],
  ['the quota of another role', quota('b', 1), quota('a', 2), { quotas: [{ role: 'a' }] }, 200],
  [
    'the quota to what it expects',
    quota('a', 1),
    quota('a', 2),
    { quotas: [{ role: 'a', guarantees: {}, limits: { cpus: { value: 1 } } }] },
    200,
  ],
  ['the schedule it expects', schedule('h1'), schedule('h2'), { schedule: {} }, 412],
  ['the schedule, and it has no condition', schedule('h1'), schedule('h2'), undefined, 200],
])('a call is decided after an uncommitted write that changes %s', (_, earlier, call, expected, status) => {
  const harness = new Harness({ allocator: realAllocator() });
  harness.holdsProposals = true;
  expect(harness.operatorCall(earlier)).toBeUndefined();
  const requestId = harness.newId();
  harness.send({ kind: 'operator-call', requestId, caller: harness.caller, call, expected });
  harness.releaseProposals();
  expect(harness.outcome(requestId)?.status).toBe(status);
});

const planOf = (...value: number[]): ReturnType<TeamPlanner['planSet']> => ({
  records: { expected: [{ kind: 'user', id: 'ann', value: value.length === 0 ? undefined : Uint8Array.from(value) }] },
  response: { type: 'SET_TEAM' },
});

it.each([
  ['succeeds with a new plan', planOf(), 200],
  ['reports the failed precondition', reject('precondition-failed', 'changed'), 412],
  ['gives up if the plan is the same', planOf(1), 409],
])('SET_TEAM whose records were overtaken %s', (_, next, status) => {
  const plans = [planOf(1)];
  const plan = () => plans.shift() ?? next;
  const harness = new Harness({ allocator: realAllocator(), teamPlanner: { planSet: plan, planDelete: plan } });
  expect(harness.extensionCall({ type: 'SET_TEAM', set_team: { team: { name: 'shop', policy: {} } } })?.status).toBe(
    status,
  );
});
