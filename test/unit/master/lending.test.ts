/** What the master enforces for any framework when it lends guarantees. Role `a` is the owner, and `b` borrows. */
import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { toOfferBudgetRequest } from '../../../src/wire/offer-budget.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import { ClaimCluster, labelled, ROLES } from './support/claim-cluster.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem } from './support/harness.js';

const BORROWER = labelled({ preemptible: true, borrows: true });
const EXECUTOR = { executor_id: { value: 'e' }, command: { value: 'true' } };

function askForLoans(cluster: ClaimCluster, role: string): void {
  const requests = [toOfferBudgetRequest({ role, offers: 0, borrows: true })];
  cluster.scheduler(role).call({ type: 'REQUEST', request: { requests } });
}

/** One agent of 4 cpus, of which `a` has 3 guaranteed and `b` has 1. */
function lendingCluster(claims = true): ClaimCluster {
  const cluster = new ClaimCluster(1, { config: { claims } });
  cluster.quota('a', { guarantee: 3 });
  cluster.quota('b', { guarantee: 1 });
  askForLoans(cluster, 'b');
  return cluster;
}

function liveTasks({ harness }: ClaimCluster): string[] {
  return harness.agents.flatMap(({ tasks }) => [...tasks].flatMap(([id, { state }]) => (isTerminal(state) ? [] : id)));
}

it.each<[string, Partial<mesos.TaskInfo>, number]>([
  ['borrowers', BORROWER, 4],
  ['ordinary tasks', {}, 1],
  ['tasks that are not preemptible', labelled({ borrows: true }), 1],
  ['tasks with an executor', { ...BORROWER, command: undefined, executor: EXECUTOR }, 1],
])('lets only borrowers use lent resources: %s', (_, fields, count) => {
  const cluster = lendingCluster();
  cluster.operate('b', 0, (offer) => {
    expect(offer.attributes).toContainEqual({ name: 'mesoctl.lent.cpus', type: 'SCALAR', scalar: { value: 3 } });
    return [{ type: 'LAUNCH', launch: { task_infos: ['1', '2', '3', '4'].map((id) => taskInfo(offer, id, fields)) } }];
  });
  expect(liveTasks(cluster)).toHaveLength(count);
});

it('does not leave the loan of a refused borrower to the next task', () => {
  const cluster = lendingCluster();
  cluster.operate('b', 0, (offer) => {
    const refused = taskInfo(offer, 'refused', { ...BORROWER, resources: cpusMem(5, 32) });
    return [
      { type: 'LAUNCH', launch: { task_infos: [refused, taskInfo(offer, 'next', { resources: cpusMem(2, 32) })] } },
    ];
  });
  expect(liveTasks(cluster)).toEqual([]);
});

it('lends nothing with --no-claims, and nothing beyond a quota limit', () => {
  const [without, limited] = [lendingCluster(false), lendingCluster()];
  limited.quota('b', { guarantee: 1, limit: 2 });
  for (const cluster of [without, limited]) cluster.run('b', 0, '1 2 3', BORROWER);
  expect([liveTasks(without), liveTasks(limited)]).toEqual([['1'], ['1', '2']]);
});

it('preempts a borrower that is only partly on loan, whatever the priorities', () => {
  const cluster = lendingCluster();
  cluster.run('b', 0, 'large', {
    ...labelled({ preemptible: true, borrows: true, priority: 100 }),
    resources: cpusMem(4, 32),
  });
  cluster.claim('a', 1, { priority: 1 });
  expect(cluster.victims).toEqual(['large']);
});

it("preempts a role's own borrowers for its ordinary tasks only up to its guarantee", () => {
  const cluster = lendingCluster();
  cluster.run('b', 0, '1 2 3 4', BORROWER);
  cluster.claim('b', 1, { priority: 100, count: 4 });
  expect(cluster.victims).toHaveLength(1);
});

it('takes loans back after a failover for a framework that only wants offers', () => {
  const cluster = lendingCluster();
  cluster.run('b', 0, 'ordinary', labelled({ gang: 'g' }));
  cluster.run('b', 0, '1 2 3', labelled({ preemptible: true, borrows: true, gang: 'g' }));
  cluster.failOver();
  cluster.agent(0).reregister();
  cluster.harness.advance(20_000);
  expect(cluster.victims).toEqual([]);
  const owner = cluster.scheduler('a');
  owner.call({ type: 'REVIVE' });
  cluster.harness.advance(6000);
  expect(cluster.victims.sort()).toEqual(['1', '2', '3']);
  cluster.terminate(...cluster.victims);
  const offers = owner.takeOffers();
  expect(Resources.of(offers.flatMap(({ resources = [] }) => resources)).scalar('cpus')).toBe(3);
  // What it declines stays free while it wants offers.
  owner.decline(offers, 100);
  cluster.harness.advance(2000);
  owner.decline(owner.takeOffers(), 100);
  askForLoans(cluster, 'b');
  cluster.run('b', 0, 'again', BORROWER);
  expect(liveTasks(cluster)).toEqual(['ordinary']);
});

it.each([
  ['gpus', 4],
  ['cpus', 0],
])('rescinds an offer of lent cpus only if they are due: a guarantee of %s', (name, launched) => {
  const cluster = lendingCluster();
  const quota_configs = [{ role: 'c', guarantees: { [name]: { value: 9 } } }];
  cluster.harness.operatorCall({ type: 'UPDATE_QUOTA', update_quota: { force: true, quota_configs } });
  cluster.operate('b', 0, (offer) => {
    for (const role of ['b', 'c']) cluster.scheduler(role).call({ type: 'REVIVE' });
    cluster.harness.advance(11_000);
    return [
      { type: 'LAUNCH', launch: { task_infos: ['1', '2', '3', '4'].map((id) => taskInfo(offer, id, BORROWER)) } },
    ];
  });
  expect(liveTasks(cluster)).toHaveLength(launched);
});

it.each([1, 2, 3, 4, 5])('launches exactly the tasks that a reference model allows (seed %d)', (seed) => {
  const random = seededRandom(seed);
  const below = (count: number) => Math.floor(random.next() * count);
  const cluster = new ClaimCluster(0);
  cluster.harness.agent({ hostname: 'n0', resources: cpusMem(10, 8192) }).register();
  const guarantees = ROLES.map(() => below(4));
  for (const [at, role] of ROLES.entries()) {
    cluster.quota(role, { guarantee: guarantees[at] ?? 0 });
    askForLoans(cluster, role);
  }
  for (let step = 0; step < 60; step++) {
    if (liveTasks(cluster).length === 10 || below(4) === 0)
      cluster.terminate(...liveTasks(cluster).splice(below(10), 1));
    const [role = '', borrows] = [ROLES[below(3)], below(3) === 0];
    const id = `${borrows ? 'loan' : role}.${step}`;
    const tasks = [...liveTasks(cluster), id];
    const committed = ROLES.reduce(
      (sum, one, at) => sum + Math.max(guarantees[at] ?? 0, tasks.filter((task) => task.startsWith(one)).length),
      0,
    );
    cluster.run(role, 0, id, borrows ? BORROWER : {});
    expect(liveTasks(cluster).includes(id), tasks.join()).toBe(committed <= 10);
  }
});
