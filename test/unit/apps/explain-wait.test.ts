/** Tests how the master's figures complete the verdict of an app that waits for an agent. */
import { expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { OfferRejectionReason } from '../../../src/services/records/queues.js';
import { explainApp } from '../../../src/views/explain/explain-app.js';
import { explainAppPlacement } from '../../../src/views/explain/explain-placement.js';
import { reportOf } from './fixtures.js';

const FILTERED = { code: 'FILTERED', agents: 1, message: 'a1 was declined' } as const;
const IN_USE = { code: 'IN_USE', agents: 2, message: '2 agents have their cpus in use' } as const;

function masterWith(reasons: readonly object[], claims: readonly object[] = []) {
  return {
    accessToAgent: vi.fn(),
    find: vi.fn(),
    callExtension: vi.fn().mockResolvedValue({ claims }),
    why: vi.fn().mockResolvedValue({ summary: 'Of the master.', first_step: 'Step of the master.', reasons }),
  };
}

function explain(reason: OfferRejectionReason, client: ReturnType<typeof masterWith>, json: object = {}) {
  const offers = { processed: 3, unused: 3, rejects: [{ reason, declined: 3, processed: 3 }] };
  const report = reportOf(json, { ready: 0, wait: { count: 1, since: 0, delayLeftMs: 0, offers } });
  return explainApp(report, client, new AbortController().signal);
}

test('explains a waiting app by the reason for which the scheduler declined offers', async () => {
  const json = { constraints: [['hostname', 'UNIQUE']] };
  expect(await explain('UnfulfilledConstraint', masterWith([FILTERED]), json)).toMatchObject({
    summary: 'web has 0 of 1 instance ready: 3 of 3 offers did not match the constraints.',
    first_step: 'Add an agent that meets its constraints, or loosen them.',
  });
});

test("appends the master's reasons for the other agents", async () => {
  expect((await explain('AgentMaintenance', masterWith([IN_USE, FILTERED]))).summary).toMatch(
    /due for maintenance\. Elsewhere: 2 agents have their cpus in use\.$/,
  );
});

test("takes the master's step if no agent has room", async () => {
  expect(await explain('AgentMaintenance', masterWith([IN_USE]))).toMatchObject({
    summary: expect.stringMatching(/ Of the master\.$/),
    first_step: 'Step of the master.',
  });
});

test('an account that the master refuses is not told to wait', async () => {
  const client = masterWith([]);
  client.why.mockRejectedValue(new MesoError('NOT_ALLOWED', 'refused WHY'));
  client.callExtension.mockRejectedValue(new Error('501'));
  expect(await explain('InsufficientCpus', client)).toMatchObject({
    summary: expect.stringMatching(/3 of 3 offers had too few cpus\. The master withholds/),
    first_step: expect.stringMatching(/^Compare .* quota\.$/),
  });
});

test.each([
  [{ files: { a: { content: '' } } }, 'has not been upgraded'],
  [{ scope: 'shop', networks: [{ mode: 'container/bridge' }] }, 'sudo mesoctl dev'],
])('names what %j requires of an agent', async (json, step) => {
  expect((await explain('UnfulfilledConstraint', masterWith([FILTERED]), json)).first_step).toContain(step);
});

test('does not blame a requirement if the master finds that a constraint excludes every agent', async () => {
  const json = { files: { a: { content: '' } }, constraints: [['rack', 'CLUSTER', 'b2']] };
  const client = masterWith([{ code: 'CONSTRAINT' }]);
  expect((await explain('UnfulfilledConstraint', client, json)).first_step).toBe('Step of the master.');
  expect(JSON.stringify(client.why.mock.calls[0]?.[0].constraints)).toContain('b2');
});

test.each([
  [{ containerPort: 80 }, false],
  [{ containerPort: 80, hostPort: 0 }, true],
])('asks for a host port for the mapping %j: %s', async (mapping, isRequested) => {
  const client = masterWith([IN_USE]);
  const container = { type: 'MESOS', portMappings: [mapping] };
  await explain('InsufficientCpus', client, { container, networks: [{ mode: 'container', name: 'overlay' }] });
  expect(JSON.stringify(client.why.mock.calls[0]?.[0]).includes('ports')).toBe(isRequested);
});

test.each([
  [{ name: '/web' }, 'IN_USE', /^Wait\. /],
  [{ priority: 80 }, 'IN_USE', /raise the priority/],
  [{ priority: 80 }, 'CLAIMED', /raise the priority/],
  [{ priority: 80 }, 'FILTERED', /raise the priority/],
  [{}, 'FILTERED', /next offer/],
  [{}, 'AVAILABLE', /next offer/],
  [{ priority: 80 }, undefined, /of the master/],
  [{ priority: 80 }, 'TOO_SMALL', /of the master/],
  [{ priority: 50 }, 'IN_USE', /of the master/],
  [{ priority: 80, role: 'other' }, 'IN_USE', /of the master/],
])('advises an app that waits during the claim %j, with agents that are %s', async (claim, code, step) => {
  const client = masterWith(code ? [{ code }] : [], [{ state: 'HOLDING', claim: { role: '*', ...claim } }]);
  expect((await explain('InsufficientCpus', client)).first_step).toMatch(step);
});

test.each([
  [{}, 'The master holds resources for it', 'mesoctl offer claims'],
  [{ reason: 'QUOTA_LIMIT' }, 'Quota delays it', 'mesoctl quota list'],
  [{ reason: 'QUOTA_HEADROOM' }, 'Quota delays it', 'mesoctl role list'],
  [{ reason: 'LONG_RUNNING' }, 'Of the master', undefined],
  [{ state: 'WAITING' }, 'Of the master', undefined],
])('explains an app whose own claim has %j with "%s"', async (status, text, command) => {
  const client = masterWith([IN_USE], [{ state: 'HOLDING', claim: { role: 'shop', name: '/web' }, ...status }]);
  expect(await explain('InsufficientCpus', client, { role: 'shop' })).toMatchObject({
    summary: expect.stringContaining(text),
    ...(command && { commands: [command] }),
  });
});

const NOTHING = { cpus: 0, mem: 0, disk: 0, gpus: 0 };
const needed = { ...NOTHING, disk: 1 };

test.each([
  [{}, 'QUOTA_LIMIT', true],
  [{}, 'HEADROOM', true],
  [{}, 'IN_USE', false],
  [{ obstacle: 'other' }, 'HEADROOM', false],
  [{ resize: { needed, obstacle: 'other' } }, 'HEADROOM', false],
  [{ resize: { needed: NOTHING } }, 'HEADROOM', false],
  [{ resize: {} }, 'HEADROOM', false],
])('blames quota for a resize with %j and the reason %s: %s', async (fields, code, isBlamed) => {
  const reservations = [{ role: 'shop', place: { host: 'a1' }, resize: { needed }, ...fields } as never];
  const result = await explainAppPlacement(
    masterWith([{ code }]),
    { ...reportOf({}), reservations },
    new AbortController().signal,
  );
  expect(result?.first_step).toBe(isBlamed ? 'Raise the quota of role shop, or request less.' : undefined);
});

test.each([
  [0, false, 'unplaced', 1],
  [1, false, 'unplaced', 0],
  [0, true, 'unplaced', 0],
  [0, false, 'secret-unavailable', 0],
])(
  'with a backoff of %i ms, all agents: %s and the verdict %s, sends %i queries',
  async (delayLeftMs, allAgents, code, count) => {
    const client = masterWith([]);
    const report = { spec: { ...reportOf({}).spec, allAgents }, verdict: { code }, wait: { delayLeftMs, offers: {} } };
    await explainAppPlacement(client, report as never, new AbortController().signal);
    expect(client.why).toHaveBeenCalledTimes(count);
  },
);

test('does not report another error of the master as a lack of permission', async () => {
  const client = masterWith([]);
  client.why.mockRejectedValue(new MesoError('NO_LEADER', 'no leader'));
  await expect(explain('InsufficientCpus', client)).rejects.toThrow('no leader');
});
