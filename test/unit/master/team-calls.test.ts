/** The master core's part of SET_TEAM, DELETE_TEAM and LIST_TEAMS. team-records.test.ts covers the records. */
import { expect, it } from 'vitest';
import { reject } from '../../../src/base/rejection.js';
import type { TeamPlanner } from '../../../src/daemon/master/core/teams.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { res } from '../offers/fixtures.js';
import { taskInfo } from './support/fake-scheduler.js';
import { Harness, type HarnessOptions } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';

const quota = { guarantees: { cpus: { value: 1 } }, limits: { cpus: { value: 2 } } };
const SHOP = { name: 'shop', policy: {} };
const BLOG = { name: 'blog', policy: {} };
const teamPlanner: TeamPlanner = {
  planSet: () => ({ records: {}, response: { type: 'SET_TEAM' } }),
  planDelete: (name) =>
    name === 'shop' ? { records: {}, response: { type: 'DELETE_TEAM' } } : reject('not-found', 'no such team'),
};

function setUp(options: HarnessOptions = {}, resources = 'cpus:4;mem:4096') {
  const harness = new Harness({ allocator: realAllocator(), teamPlanner, ...options });
  harness.caller = { proof: 'token', principal: 'ops', level: 'admin' };
  harness.agent({ resources: res(resources).toWire() }).register();
  return {
    harness,
    quotaOf: () => harness.core.view.quotas.get('shop'),
    set: (more = {}) => harness.extensionCall({ type: 'SET_TEAM', set_team: { team: { ...SHOP, quota }, ...more } }),
    remove: (more = {}) => harness.extensionCall({ type: 'DELETE_TEAM', delete_team: { name: 'shop', ...more } }),
  };
}

const EXCESSIVE = { ...SHOP, quota: { guarantees: { cpus: { value: 99 } } } };

it.each([
  [{}, {}, 200, 1],
  [{ dry_run: true }, {}, 200, undefined],
  [{ team: SHOP }, {}, 200, undefined],
  [{ team: EXCESSIVE }, {}, 409, undefined],
  [{ team: EXCESSIVE, force: true }, {}, 200, 99],
  [{}, { teamPlanner: undefined }, 409, undefined],
  [{}, { config: { roles: ['blog'] } }, 409, undefined],
])('SET_TEAM with %j on a master with %o has status %i, and guarantees %s cpus', (call, options, status, cpus) => {
  const { quotaOf, set } = setUp(options);
  expect([set(call)?.status, quotaOf()?.guarantees?.cpus?.value]).toEqual([status, cpus]);
});

it.each([
  [{}, 200, undefined],
  [{ dry_run: true }, 200, quota.limits],
  [{ name: 'other' }, 404, quota.limits],
])('DELETE_TEAM with %j has status %i, and leaves the limits %j', (call, status, limits) => {
  const { quotaOf, remove, set } = setUp();
  set();
  expect([remove(call)?.status, quotaOf()?.limits]).toEqual([status, limits]);
});

it.each([
  ['shop', 409],
  ['shop/web', 409],
  ['shopping', 200],
])('with a task or a reservation in role %s, DELETE_TEAM has status %i', (role, status) => {
  const { harness, remove } = setUp();
  const scheduler = harness.scheduler({ role });
  scheduler.subscribe();
  harness.settle();
  const offer = scheduler.takeOffer();
  scheduler.launch(offer, taskInfo(offer, 't'));
  expect([remove()?.status, setUp({}, `cpus(${role}):1;mem:64`).remove()?.status]).toEqual([status, status]);
});

it('a new leader deletes no team before all agents have reported their tasks', () => {
  const harness = new Harness({
    store: setUp().harness.store,
    masterId: 'next',
    allocator: realAllocator(),
    teamPlanner,
  });
  expect(JSON.stringify(harness.extensionCall({ type: 'DELETE_TEAM', delete_team: { name: 'shop' } }))).toContain(
    'have not reported their tasks',
  );
});

it('a bound account lists and watches only its own team', () => {
  const { harness, set } = setUp({ approver: createApprover({ hasAccounts: true }) });
  set();
  harness.caller = { proof: 'token', principal: 'ann', level: 'view', roles: ['shop', 'shop/%'] };
  const { events } = harness.watch({ kinds: ['TEAMS'] });
  const publish = (...teams: (typeof SHOP)[]) =>
    harness.send({ kind: 'teams', teams: new Map(teams.map((team) => [team.name, team])) });
  publish(SHOP);
  expect(events.at(-1)?.type).toBe('TEAMS_UPDATED');
  publish(SHOP, BLOG);
  expect(harness.extensionCall({ type: 'LIST_TEAMS' })).toMatchObject({ extension: { teams: [{ ...SHOP, quota }] } });
  publish();
  expect(events.flatMap(({ teams_updated }) => teams_updated ?? [])).toEqual([
    { teams: [SHOP], removed: [] },
    { teams: [], removed: ['shop'] },
  ]);
});
