/** A team can neither take an agent's resources past its quota, nor learn what other roles have reserved. */
import { expect, it } from 'vitest';
import type { Caller } from '../../../src/security/caller.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { allowedProgram, TEAM_GRANTS } from '../../harness/team-violations.js';
import { res } from '../offers/fixtures.js';
import { taskInfo } from './support/fake-scheduler.js';
import { Harness } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';

const USER = '2001020000';
const ADMIN: Caller = { proof: 'token', principal: 'ann', level: 'admin' };
const reserved = (text: string, role: string) =>
  res(text)
    .toWire()
    .map((one) => ({ ...one, reservations: [{ type: 'DYNAMIC' as const, role, principal: 'ann' }] }));

function setUp() {
  const harness = new Harness({ allocator: realAllocator(), approver: createApprover({ hasAccounts: true }) });
  harness.caller = ADMIN;
  harness.send({
    kind: 'teams',
    teams: new Map([['shop', { name: 'shop', policy: { ...TEAM_GRANTS, host_user: USER } }]]),
  });
  const agent = harness.agent({ resources: res('cpus:4;mem:4096;disk:100;ports:[1-100]').toWire() }).register();
  harness.settle();
  agent.reregister({ supports_teams: true });
  const reserve = (text: string, role: string, isBound = false) => {
    harness.caller = isBound ? { ...ADMIN, level: 'operate', roles: [role] } : ADMIN;
    const reserve_resources = { agent_id: { value: agent.id }, resources: reserved(text, role) };
    return harness.operatorCall({ type: 'RESERVE_RESOURCES', reserve_resources });
  };
  return { agent, harness, reserve };
}

it('lets only unbound accounts reserve for a team through the operator API', () => {
  const { reserve } = setUp();
  expect(reserve('cpus:1', 'shop/web', true)).toMatchObject({ status: 403 });
  expect(reserve('cpus:1', 'shop/web')).toMatchObject({ status: 202 });
  expect(reserve('cpus:1', 'other', true)).toMatchObject({ status: 202 });
});

it("hides other roles' reservations in a refusal", () => {
  const { reserve } = setUp();
  reserve('cpus:1', 'shop');
  expect(JSON.stringify(reserve('cpus:9', 'other'))).toContain('shop');
  expect(JSON.stringify(reserve('cpus:9', 'other', true))).toContain('"the agent does not contain cpus:9"');
});

it.each([
  ['shop/web', 75, 3],
  ['shop/web', 76, 2],
  ['other', 100, 3],
])('counts the reserved, running and new ports of %s up to %d, and launches %d tasks', (role, last, launched) => {
  const { agent, harness, reserve } = setUp();
  reserve('ports:[1-20]', 'shop');
  const scheduler = harness.scheduler({ role, principal: 'ann', user: role === 'other' ? 'nobody' : USER });
  scheduler.subscribe();
  for (const ranges of [['21-40'], ['41-60', `61-${last}`]]) {
    scheduler.call({ type: 'REVIVE' });
    harness.advance(2_000);
    const offer = scheduler.takeOffer();
    const task = (range: string) =>
      taskInfo(offer, range, { ...allowedProgram(), resources: res(`cpus:1;mem:32;ports:[${range}]`).toWire() });
    scheduler.launch(offer, ...ranges.map(task));
  }
  expect(agent.received('run_tasks')).toHaveLength(launched);
});

it("limits the subroles of a team's frameworks together", () => {
  const { harness } = setUp();
  const caller: Caller = { ...ADMIN, level: 'framework', roles: ['shop/%'] };
  for (const [name, length] of [
    ['a', 30],
    ['b', 21],
    ['c', 20],
  ] as const) {
    const roles = Array.from({ length }, (_, i) => `shop/${name}${i}`);
    Object.assign(
      harness.scheduler({ name, roles, capabilities: [{ type: 'MULTI_ROLE' }], principal: 'ann', user: USER }),
      { caller },
    ).subscribe();
  }
  expect([...harness.core.view.frameworks.values()].map(({ info }) => info.name)).toEqual(['a', 'c']);
});

it.each([
  ['shop', 120, 2],
  ['shop', 5, 1],
  ['other', 120, 1],
])(
  'after a subrole of %s declines for %d s, has made %d offers within the interval',
  (parent, refuse_seconds, count) => {
    const { harness } = setUp();
    const roles = [`${parent}/a`, `${parent}/b`];
    const scheduler = harness.scheduler({
      roles,
      capabilities: [{ type: 'MULTI_ROLE' }],
      principal: 'ann',
      user: USER,
    });
    scheduler.subscribe();
    harness.advance(2_000);
    scheduler.call({
      type: 'DECLINE',
      decline: { offer_ids: [scheduler.takeOffer().id], filters: { refuse_seconds } },
    });
    harness.advance(10);
    expect(scheduler.history.filter(({ type }) => type === 'OFFERS')).toHaveLength(count);
  },
);

it.each([
  [['new'], 'ERROR'],
  [['new', 'old'], 'SUBSCRIBED'],
])("answers an account of the roles %j that resumes its namesake's framework with %s", (roles, type) => {
  const { harness } = setUp();
  const first = harness.scheduler({ role: 'old', principal: 'ann' });
  first.subscribe();
  harness.advance(2_000);
  const offer = first.takeOffer();
  first.launch(offer, taskInfo(offer, 't'));
  const second = harness.scheduler({ role: 'new', principal: 'ann', id: { value: first.id } });
  Object.assign(second, { caller: { ...ADMIN, level: 'framework', roles } }).subscribe();
  expect(second.history[0]?.type).toBe(type);
});
