/** CLAIM, RELEASE_CLAIM and LIST_CLAIMS: holding, expiry, validation and authorization. */
import { expect, it } from 'vitest';
import { Resources } from '../../../src/offers/resources/resources.js';
import type { Caller } from '../../../src/security/caller.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import type { Claim } from '../../../src/wire/gen/mesoctl-claims.js';
import { validateExtensionCall } from '../../../src/wire/validation/extension-call.js';
import { ClaimCluster, labelled } from './support/claim-cluster.js';
import { resource, START_UNIX_MS } from './support/harness.js';

const offeredCpus = (cluster: ClaimCluster, role: string) =>
  Resources.of(cluster.scheduler(role).offers.flatMap(({ resources = [] }) => resources)).scalar('cpus');
const limitedTo = (seconds: number) => ({ max_completion_time: { nanoseconds: seconds * 1e9 } });

/** Role a claims the only agent, half of which role b uses. Role a has declined to backfill, and role b wants more. */
function holdHalf(cluster = new ClaimCluster(1)): ClaimCluster {
  cluster.run('b', 0, 'b1 b2');
  cluster.scheduler('b').call({ type: 'REVIVE' });
  cluster.harness.advance(3000);
  expect(offeredCpus(cluster, 'b')).toBe(2);
  expect(cluster.claim('a', 4).state).toBe('HOLDING');
  cluster.scheduler('a').decline(cluster.scheduler('a').takeOffers(), 3600);
  cluster.harness.advance(2000);
  expect(offeredCpus(cluster, 'b')).toBe(0);
  return cluster;
}

it.each([0, 1])('gives a framework with %i claims two seconds to use an offer that a claim needs', (claims) => {
  const cluster = new ClaimCluster(1);
  if (claims > 0) cluster.send(cluster.claimCall('b', 100));
  cluster.scheduler('b').call({ type: 'REVIVE' });
  cluster.harness.settle();
  cluster.claim('a', 4);
  expect([offeredCpus(cluster, 'a'), offeredCpus(cluster, 'b')]).toEqual([0, 4]);
  cluster.harness.advance(1500);
  expect([offeredCpus(cluster, 'a'), offeredCpus(cluster, 'b')]).toEqual([4, 0]);
});

it('rescinds and holds what a claim needs, and offers the whole agent despite a filter once its tasks terminate', () => {
  const cluster = holdHalf();
  const watcher = cluster.harness.watch({ kinds: ['AGENTS'] });
  cluster.terminate('b1');
  cluster.scheduler('a').decline(cluster.scheduler('a').takeOffers(), 3600);
  cluster.harness.advance(2000);
  expect(watcher.events.flatMap(({ agents_used = [] }) => agents_used).at(-1)?.held).toMatchObject({ cpus: 3 });
  cluster.terminate('b2');
  expect([offeredCpus(cluster, 'a'), offeredCpus(cluster, 'b')]).toEqual([4, 0]);
  expect(cluster.scheduler('a').offers[0]?.attributes).toMatchObject([
    { name: 'mesoctl.claim', text: { value: 'ready' } },
  ]);
  expect(cluster.victims).toEqual([]);
});

it.each<[string, (cluster: ClaimCluster) => unknown]>([
  ['it is not repeated for 30 s', ({ harness }) => harness.advance(28_000)],
  ['it is released', (cluster) => cluster.send({ ...cluster.claimCall('a', 4), type: 'RELEASE_CLAIM' })],
  ['its framework disconnects', (cluster) => cluster.scheduler('a').disconnect()],
  ['its framework is torn down', (cluster) => cluster.scheduler('a').call({ type: 'TEARDOWN' })],
])('offers the resources of a claim again when %s', (_, end) => {
  const cluster = holdHalf();
  end(cluster);
  cluster.harness.settle();
  expect([cluster.list(), offeredCpus(cluster, 'b')]).toEqual([[], 2]);
  expect(cluster.harness.core.view.agents.get(cluster.agent(0).id)?.held.isEmpty).toBe(true);
});

it('serves a claim once the long-running task in its way has terminated', () => {
  const cluster = new ClaimCluster(1);
  cluster.run('b', 0, 'web1 web2', labelled({ long_running: true }));
  cluster.run('b', 0, 'b1 b2');
  expect(cluster.claim('a', 3).reason).toBe('LONG_RUNNING');
  cluster.terminate('web1');
  expect(cluster.claim('a', 3).state).toBe('HOLDING');
});

it("names the role's limit if that keeps a claim from holding a free agent", () => {
  const cluster = new ClaimCluster(2);
  cluster.run('a', 0, 'a1 a2');
  cluster.run('b', 1, 'b1 b2 b3 b4');
  cluster.quota('a', { limit: 6 });
  expect(cluster.claim('a', 4, { excluded_agents: [{ value: cluster.agent(0).id }] }).state).toBe('HOLDING');
  // The role's unanswered offer of the first agent counts against its limit.
  cluster.terminate('b1', 'b2', 'b3', 'b4');
  expect(cluster.list()).toMatchObject([{ state: 'HOLDING', reason: 'QUOTA_LIMIT' }]);
});

it('keeps a claim that is repeated', () => {
  const cluster = holdHalf();
  cluster.harness.advance(27_000);
  cluster.send(cluster.claimCall('a', 4));
  cluster.harness.advance(29_000);
  expect([cluster.list().length, offeredCpus(cluster, 'b')]).toEqual([1, 0]);
});

it.each([
  ['TOO_LARGE', 4],
  ['LONG_RUNNING', 3],
  ['EXCEEDS_LIMIT', 2],
])('holds nothing for a gang that waits with the reason %s', (reason, count) => {
  const cluster = new ClaimCluster(3);
  cluster.run('b', 0, 'web', labelled({ long_running: true }));
  if (reason === 'EXCEEDS_LIMIT') cluster.quota('a', { limit: 6 });
  cluster.scheduler('b').call({ type: 'REVIVE' });
  cluster.harness.settle();
  expect(cluster.claim('a', 4, { count, together: true })).toMatchObject({ state: 'WAITING', reason });
  expect(offeredCpus(cluster, 'b')).toBe(11);
});

it('offers all pieces of a large gang in one event', () => {
  const cluster = new ClaimCluster(600);
  cluster.scheduler('b').call({ type: 'REVIVE' });
  cluster.harness.advance(3000);
  cluster.claim('a', 4, { count: 600, together: true });
  const ready = cluster
    .scheduler('a')
    .events.map(
      ({ offers }) => offers?.offers?.filter(({ attributes }) => attributes?.[0]?.text?.value === 'ready').length,
    );
  expect(ready.filter(Boolean)).toEqual([600]);
});

it('expects the pieces when enough time limits have passed, and learns the limits again after an election', () => {
  const cluster = new ClaimCluster(1);
  cluster.run('b', 0, 'late', limitedTo(600));
  cluster.run('b', 0, 'soon', limitedTo(60));
  cluster.run('b', 0, 'estimated', labelled({ expected_seconds: 900 }));
  cluster.run('b', 0, 'endless');
  const expectedIn = (cpus: number) =>
    Math.floor((cluster.claim('a', cpus).expected_at ?? Number.NaN) - START_UNIX_MS / 1000);
  expect([1, 2, 3, 4].map(expectedIn)).toEqual([60, 600, 900, Number.NaN]);
  expect(cluster.claim('a', 2).agents).toMatchObject([
    {
      hostname: 'n0',
      shortfall: [{ name: 'cpus', scalar: { value: 2 } }],
      tasks: [{ name: 'late' }, { name: 'soon' }],
    },
  ]);
  cluster.failOver();
  const framework_id = { value: cluster.scheduler('b').id };
  cluster.agent(0).reregister({ task_deadlines: [{ framework_id, task_id: { value: 'soon' }, remaining_ms: 55_000 }] });
  expect(expectedIn(1)).toBe(60);
});

it("accepts only the framework's principal with its roles, and hides other teams' claims and tasks", () => {
  const cluster = holdHalf(new ClaimCluster(1, { approver: createApprover({ hasAccounts: true }) }));
  const account = (principal: string, ...roles: string[]): Caller => ({
    proof: 'token',
    level: 'operate',
    principal,
    roles,
  });
  for (const type of ['CLAIM', 'RELEASE_CLAIM'] as const)
    for (const caller of [account('b', 'a'), account('a', 'b')])
      expect(cluster.harness.extensionCall({ ...cluster.claimCall('a', 4), type }, caller)?.status).toBe(403);
  expect(cluster.send(cluster.claimCall('a', 4), account('a', 'a')).claim?.agents).toMatchObject([{ tasks: [] }]);
  expect(cluster.list(account('x', 'a'))).toMatchObject([{ agents: [{ tasks: [] }] }]);
  expect(cluster.list(account('x', 'a', 'b'))[0]?.agents?.[0]?.tasks).toHaveLength(2);
  expect(cluster.list(account('x', 'b'))).toEqual([]);
});

it.each<[string, Partial<Claim>, number]>([
  ['an unknown framework', { framework_id: { value: 'none' } }, 409],
  ['a role that the framework lacks', { role: 'b' }, 409],
  ['the epoch of a replaced scheduler', { epoch: 6 }, 409],
  ['no resources', { resources: [resource('cpus', 0)] }, 400],
  ['a negative amount', { resources: [resource('cpus', -1)] }, 400],
  ['empty constraints', { constraints: {} }, 400],
])('rejects a claim with %s, and keeps the earlier one', (_, fields, status) => {
  const cluster = new ClaimCluster(1);
  cluster.claim('a', 1, { epoch: 7, name: 'first' });
  expect(cluster.harness.extensionCall(cluster.claimCall('a', 1, { epoch: 7, ...fields }))?.status).toBe(status);
  expect(cluster.list()).toMatchObject([{ claim: { name: 'first' } }]);
});

it.each<Partial<Claim>>([
  { count: 0 },
  { count: 1001 },
  { priority: 101 },
  { name: 'a\nb' },
  { resources: [resource('cpus', 1, 'a')] },
])('fails the validation of %j', (fields) => {
  expect(validateExtensionCall(new ClaimCluster(0).claimCall('a', 1, fields))?.message).toContain(
    `'claim.${Object.keys(fields)}'`,
  );
});

it('rejects a new claim, but no repetition, once 1,000 exist', () => {
  const cluster = new ClaimCluster(0);
  const roles = Array.from({ length: 1001 }, (_, i) => `r${i}`);
  const scheduler = cluster.harness.scheduler({ roles, capabilities: [{ type: 'MULTI_ROLE' }] });
  scheduler.subscribe({ suppressed_roles: roles });
  const claim = (role: string) =>
    cluster.harness.extensionCall(cluster.claimCall('a', 1, { framework_id: { value: scheduler.id }, role }))?.status;
  expect([...roles, 'r0'].map(claim).slice(-3)).toEqual([200, 409, 200]);
});

it('responds with 501 under --no-claims', () => {
  const cluster = new ClaimCluster(1, { config: { claims: false } });
  expect(cluster.harness.extensionCall(cluster.claimCall('a', 1))).toMatchObject({
    status: 501,
    rejection: { message: expect.stringContaining('--no-claims') },
  });
});

it("refuses new claims above a team's share, but no repetition and none of another role", () => {
  const cluster = new ClaimCluster(1);
  cluster.harness.send({ kind: 'teams', teams: new Map([['a', { name: 'a', policy: {}, share: 0.2 }]]) });
  for (const id of [1, 2, 1]) cluster.claim('a', 1, { id });
  expect(() => cluster.claim('a', 1, { id: 3 })).toThrow('team a has all the claims');
  cluster.claim('b', 1);
  expect(cluster.list()).toHaveLength(3);
});
