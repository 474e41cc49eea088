/** The relations between the scheduler's timers and thresholds, and to those of the master. */
import { expect, it } from 'vitest';
import { MASTER_FLAGS } from '../../../../src/daemon/config/master-flags.js';
import { HOLD_TIMEOUT } from '../../../../src/offers/timing.js';
import * as policy from '../../../../src/services/placement/scheduling-policy.js';
import { CLAIM_OVERTAKE_MS } from '../../../../src/wire/claims.js';
import { OFFER_REQUEST_LIMITS } from '../../../../src/wire/offer-requests.js';

const { CONFIRM_MS, MAX_REVIVE_INTERVAL_MS, OFFER_WAIT_MS, REPEAT_MS, SKIP_MS, STEER_MS } = policy;

type Relation = readonly [rule: string, smaller: number, larger: number];

it.for<Relation>([
  ['a spread outwaits a rate-limited REVIVE', MAX_REVIVE_INTERVAL_MS, policy.SPREAD_WAIT_MS],
  [
    'a due slot outwaits a REVIVE and its retained offers',
    MAX_REVIVE_INTERVAL_MS + policy.SLOT_RETENTION_MS,
    OFFER_WAIT_MS,
  ],
  [
    'an offer outlasts its wait for a slot',
    MAX_REVIVE_INTERVAL_MS + policy.SLOT_RETENTION_MS,
    policy.OFFER_RETENTION_MS,
  ],
  ['incomplete holds slow REVIVE down', MAX_REVIVE_INTERVAL_MS, policy.HOLDING_REVIVE_INTERVAL_MS],
  ['spare offers fit in one pass', policy.MAX_SPARE_OFFERS, policy.MAX_OFFERS],
  ['requests survive one lost renewal', 2 * policy.RENEW_MS, OFFER_REQUEST_LIMITS.lifetimeMs],
  [
    'a lost report is noticed before the requests expire',
    policy.REPORT_TIMEOUT_MS.max,
    OFFER_REQUEST_LIMITS.lifetimeMs,
  ],
  ['the report timeout can grow', policy.REPORT_TIMEOUT_MS.min, policy.REPORT_TIMEOUT_MS.max],
  [
    'work lists its agents before it counts as lacking resources',
    policy.LIST_AFTER_MISSES,
    policy.LACKING_AFTER_MISSES,
  ],
  ['work tries ordinary offers before it claims', OFFER_WAIT_MS, policy.CLAIM_AFTER_MS],
  ['a review can confirm a claim in time', policy.REVIEW_MS, CONFIRM_MS],
  ['a new claim is repeated early', CONFIRM_MS, REPEAT_MS],
  ['an agent counts as unused only after two responses', 2 * REPEAT_MS, policy.UNUSED_MS],
  ['the next work gets two responses before skipped work returns', 2 * REPEAT_MS, SKIP_MS.min],
  ['a costly retry waits longer', SKIP_MS.min, SKIP_MS.max],
  ['a refusal is stale only after two repeated calls', 2 * REPEAT_MS, policy.STALE_REFUSAL_MS],
  ['a throttle without tasks waits for a current response', REPEAT_MS, policy.EMPTY_STALL_MS],
  ['a throttle with tasks waits longer than it took to start', CLAIM_OVERTAKE_MS, policy.STALL_MS],
  ['steering gets a review and a confirmation in time', STEER_MS.after + policy.REVIEW_MS + CONFIRM_MS, OFFER_WAIT_MS],
  ['failed steering pauses for longer than it was tried', OFFER_WAIT_MS, STEER_MS.pause],
  ['a task whose offer arrives late still ends within its slot', OFFER_WAIT_MS, policy.LAUNCH_MS],
  ['a promise tolerates a rate-limited REVIVE', MAX_REVIVE_INTERVAL_MS, policy.DRIFT_MS],
  ['a slot that drifts still ends in time', policy.DRIFT_MS, policy.LAUNCH_MS],
  ['a task without a limit outlasts every attempt of a claim', HOLD_TIMEOUT.maxMs, policy.UNLIMITED_MS],
  ['one pool cannot fill the plan', policy.DEPTH.perPool, policy.DEPTH.slots],
  ['one step cannot spend the whole planning budget', policy.STEP_COST, policy.BUDGET.perMs * policy.BUDGET.burstMs],
])('%s', ([, smaller, larger]) => {
  expect(smaller).toBeLessThan(larger);
});

it('allows victims the default of --preemption-grace', () => {
  expect(MASTER_FLAGS.preemptionGraceMs.defaultText).toBe(`${policy.PREEMPTION_MS / 60_000}mins`);
});
