/** The rules of "Lending" in src/offers/DESIGN.md, on one agent with 8 cpus. */
import { describe, expect, it } from 'vitest';
import { Resources } from '../../../src/offers/resources/resources.js';
import { RECLAIMS_LABEL } from '../../../src/wire/claims.js';
import { ClaimCluster } from './claim-cluster.js';
import { agent, framework, NO_USE, res } from './fixtures.js';

/** Each role has a framework of the same name, which wants no offers until it is revived. */
function setUp(guarantees: Readonly<Record<string, number>>, reclaims = 'false') {
  const cluster = new ClaimCluster();
  const { allocator } = cluster;
  allocator.addAgent(agent('a1', 'cpus:8;mem:64'));
  for (const role of ['owner', 'owner/sub', 'guest', 'third']) {
    const one = framework(role, [role], { suppressed: [role] });
    const labels = { labels: [{ key: RECLAIMS_LABEL, value: reclaims }] };
    allocator.addFramework({ ...one, info: { ...one.info, labels } }, NO_USE);
  }
  for (const [role, cpus] of Object.entries(guarantees))
    allocator.updateQuota(role, { guarantees: new Map([['cpus', cpus]]), limits: new Map() });
  const borrow = (role: string, resources: string) => {
    const task = cluster.start({ frameworkId: role, role }, 'a1', resources);
    allocator.lending.countBorrower(task.resources, 1);
    return task;
  };
  return { borrow, cluster, lending: allocator.lending, revive: (role: string) => allocator.reviveRoles(role, []) };
}

it.each([
  [{ owner: 6 }, false, 0, 2, 0],
  [{ owner: 6 }, true, 0, 8, 6],
  [{}, true, 0, 8, 0],
  [{ owner: 6, 'owner/sub': 4 }, true, 0, 8, 6],
  [{ owner: 5, guest: 2 }, true, 0, 8, 5],
  [{ owner: 5, guest: 2 }, false, 1, 3, 0],
  [{ owner: 6 }, false, 3, 2, 0],
  [{ owner: 6 }, true, 3, 5, 3],
  [{ owner: 4, third: 3 }, false, 3, 1, 0],
])(
  'with the guarantees %j, borrowing %s and %i cpus of other borrowers, an offer has %i cpus with %i lent',
  (guarantees, borrows, used, offered, lent) => {
    const { borrow, cluster, lending, revive } = setUp(guarantees);
    if (used > 0) borrow('third', `cpus:${used}`);
    revive('guest');
    lending.setBorrowing('guest', 'guest', borrows);
    const cpus = cluster
      .run()
      .flatMap((one) => [one.resources, one.lent].map((part) => part?.scalarMilli('cpus') ?? 0));
    expect(cpus).toEqual([offered * 1000, lent * 1000]);
  },
);

describe('a recall for a guarantee of 6 cpus', () => {
  it.each([
    ['owner', 'false', 2, false],
    ['owner', 'false', 3, true],
    ['owner', 'true', 3, false],
    ['owner/sub', 'false', 3, true],
    ['third', 'false', 3, false],
  ])('is due while %s (reclaims=%s) wants offers and borrowers use %i cpus: %s', (role, reclaims, cpus, isDue) => {
    const { borrow, cluster, lending, revive } = setUp({ owner: 6 }, reclaims);
    borrow('guest', `cpus:${cpus}`);
    revive(role);
    expect(lending.isDue).toBe(isDue);
    expect(['cpus:1', 'mem:1'].map((one) => lending.includesDue(res(one)))).toEqual([isDue, false]);
    cluster.allocator.suppressRoles(role, []);
    expect(lending.isDue).toBe(false);
  });

  it.each([
    [{}, 0, [1, 2]],
    [{}, 1, [1]],
    [{}, 2, []],
    [{ third: 1 }, 0, [1, 3]],
    [{ third: 2 }, 0, [3, 4]],
  ])('with the other guarantees %j and %i terminating cpus selects the borrowers %j', (others, cpus, expected) => {
    const { borrow, lending, revive } = setUp({ owner: 6, ...others });
    revive('owner');
    const tasks = [
      borrow('guest', 'mem:1'),
      ...['third', 'third', 'guest', 'guest'].map((role) => borrow(role, 'cpus:1')),
    ];
    const terminating = Resources.sum(tasks.splice(5 - cpus).map(({ resources }) => resources));
    const selected = lending.selectDue(tasks, ({ resources }) => resources, terminating);
    expect(selected.map((task) => tasks.indexOf(task))).toEqual(expected);
  });
});
