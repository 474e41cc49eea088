/** Tests the explanation of a waiting app when the master knows only that the scheduler declined an offer. */
import { expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { OfferRejectionCount } from '../../../src/services/api/records/queues.js';
import { explainAppPlacement, withSchedulerReasons } from '../../../src/views/explain/explain-wait.js';
import type * as extension from '../../../src/wire/gen/mesoctl-api.js';
import { appSpec } from '../../sim/services/specs.js';

const FILTERED = { code: 'FILTERED', agents: 1, message: 'a1 was declined' } as const;
const IN_USE = { code: 'IN_USE', agents: 2, message: '2 agents have their cpus in use' } as const;

function explain(reason: OfferRejectionCount['reason'], ...reasons: extension.Response_Why['reasons'] & object) {
  const offers = { processed: 3, unused: 3, rejects: [{ reason, declined: 3, processed: 3 }] };
  const answer = { summary: 'of the master', first_step: 'Let the framework send REVIVE.', reasons };
  return withSchedulerReasons(answer, { spec: appSpec('/web'), wait: { count: 1, since: 0, delayLeftMs: 0, offers } });
}

test('explains a waiting app by the reason for which the scheduler declined offers', () => {
  expect(explain('UnfulfilledConstraint', FILTERED)).toMatchObject({
    summary: 'Checked 3 offers: 3 with unmet constraints.',
    first_step: 'Add an agent that meets its constraints, or loosen them.',
  });
});

test("appends the master's reasons for the other agents", () => {
  expect(explain('AgentMaintenance', IN_USE, FILTERED).summary).toBe(
    'Checked 3 offers: 3 with scheduled maintenance. Elsewhere: 2 agents have their cpus in use.',
  );
});

test("keeps the master's summary if no agent has free capacity", () => {
  expect(explain('AgentMaintenance', IN_USE).summary).toBe('of the master');
});

test("an account that the master refuses gets the scheduler's count of declined offers", async () => {
  const client = {
    callExtension: () => Promise.reject(new Error('501')),
    why: () => Promise.reject(new MesoError('NOT_ALLOWED', 'refused WHY')),
  };
  const offers = { processed: 3, unused: 3, rejects: [{ reason: 'InsufficientCpus', declined: 3, processed: 3 }] };
  const report = { spec: appSpec('/web'), wait: { count: 1, since: 0, delayLeftMs: 0, offers } };
  const { summary } = await explainAppPlacement(client, report as never, new AbortController().signal);
  expect(summary).toMatch(/^Checked 3 offers: 3 .* CPU\. Only an account/);
});

test('explains that an app with files needs an upgraded agent', () => {
  const offers = {
    processed: 1,
    unused: 1,
    rejects: [{ reason: 'UnfulfilledConstraint', declined: 1, processed: 1 }],
  } as const;
  const report = {
    spec: appSpec('/web', { files: { a: { content: '' } } }),
    wait: { count: 1, since: 0, delayLeftMs: 0, offers },
  };
  expect(withSchedulerReasons({ summary: '', reasons: [FILTERED] }, report).first_step).toBe('Upgrade an agent.');
});

test('explains that a scope needs an agent that runs as root', () => {
  const rejects = [{ reason: 'UnfulfilledConstraint', declined: 1, processed: 1 }] as const;
  const wait = { count: 1, since: 0, delayLeftMs: 0, offers: { processed: 1, unused: 1, rejects } };
  const { first_step } = withSchedulerReasons({ summary: '' }, { spec: { ...appSpec('/db'), scope: 'shop' }, wait });
  expect(first_step).toContain('sudo mesoctl dev');
});

test.each([
  [{ name: '/web' }, 'IN_USE', /^Wait\. /],
  [{ priority: 80 }, 'IN_USE', /raise the priority/],
  [{ priority: 80 }, undefined, /raise the priority/],
  [{ priority: 80 }, 'TOO_SMALL', /of the master/],
  [{ priority: 50 }, 'IN_USE', /of the master/],
  [{ priority: 80, role: 'other' }, 'IN_USE', /of the master/],
])('advises an app that waits during the claim %j, with agents that are %s', async (claim, code, step) => {
  const spec = appSpec('/web');
  const client = {
    callExtension: vi.fn().mockResolvedValue({ claims: [{ state: 'HOLDING', claim: { role: spec.role, ...claim } }] }),
    why: vi.fn().mockResolvedValue({ summary: '', first_step: 'of the master', reasons: code && [{ code }] }),
  };
  expect((await explainAppPlacement(client, { spec } as never, new AbortController().signal)).first_step).toMatch(step);
});
