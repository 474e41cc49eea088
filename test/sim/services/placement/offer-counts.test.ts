/** In a large cluster, the scheduler asks the real master core for only the offers that it needs. */
import { expect, it } from 'vitest';
import { MasterSimulation } from '../master-simulation.js';
import { appSpec } from '../specs.js';

const AGENTS = 300;
const SMALL = { cpus: 0.1, mem: 32 };
const cluster = (...more: readonly number[]) => {
  const site = new MasterSimulation([...Array<number>(AGENTS).fill(4), ...more]);
  // The offers that follow the subscription expire.
  site.deploy('/idle', { instances: 0 });
  site.offerCount = 0;
  return site;
};
const tasksPerAgent = ({ master }: MasterSimulation) => new Set(master.harness.agents.map(({ tasks }) => tasks.size));

it('small deployments take few offers, each from other agents', () => {
  const site = cluster();
  for (let i = 0; i < 6; i++) site.deploy(`/a${i}`, { ...SMALL, instances: 15 });
  expect(site.started).toHaveLength(90);
  expect(site.offerCount).toBeLessThan(AGENTS);
  expect(tasksPerAgent(site)).toEqual(new Set([0, 1]));
});

it('a large deployment puts several tasks on an offer, and loads the agents evenly', () => {
  const site = cluster();
  site.deploy('/web', { ...SMALL, instances: 6 * AGENTS });
  site.advance(5_000);
  expect(site.started).toHaveLength(6 * AGENTS);
  expect(site.offerCount).toBeLessThan(4 * AGENTS);
  for (const tasks of tasksPerAgent(site)) expect(Math.abs(tasks - 6)).toBeLessThanOrEqual(1);
});

it('an app that fits only the most allocated agent starts there, and the next app takes one offer', () => {
  const site = cluster(64);
  for (const id of ['/first', '/second']) site.deploy(id, { cpus: 20 });
  expect(site.started).toHaveLength(2);
  site.offerCount = 0;
  site.deploy('/web', SMALL);
  expect([site.started.length, site.offerCount]).toEqual([3, 1]);
});

it('an app that fits nowhere is compared with one offer, and causes no further offers', () => {
  const site = cluster();
  site.deploy('/huge', { cpus: 5 });
  expect(site.world.core.view.waitOf('/huge')?.offers.processed).toBe(1);
  site.offerCount = 0;
  site.advance(30_000);
  expect(site.offerCount).toBe(0);
});

it('a job run does not wait for an earlier request to expire', () => {
  const site = cluster();
  site.deploy('/web', SMALL);
  site.submit('report');
  expect(site.started).toHaveLength(2);
});

it('an app claims resources when a full cluster sends no offer', () => {
  const site = cluster();
  site.deploy('/filler', { cpus: 4, mem: 4096, instances: AGENTS - 1 });
  site.submit('batch', { cpus: 4, mem: 4096, preemptible: true, priority: 10 });
  expect(site.started).toHaveLength(AGENTS);
  site.deploy('/web', SMALL);
  site.advance(30_000);
  expect(site.tasksOf('web')).toHaveLength(1);
});

it('a stream of small apps does not keep a large one from claiming', () => {
  const site = cluster();
  site.deploy('/filler', { cpus: 4, mem: 4096, instances: AGENTS - 1 });
  site.submit('batch', { cpus: 3, preemptible: true, priority: 10 });
  site.deploy('/large', { cpus: 3 });
  for (let i = 0; i < 9; i++) site.deploy(`/small${i}`, SMALL);
  expect(site.tasksOf('large')).toHaveLength(1);
});

it('GROUP_BY on a field other than that of the default spread takes one offer for one instance', () => {
  const site = cluster();
  site.deploy('/web', { ...SMALL, constraints: [['@hostname', 'GROUP_BY']] });
  expect([site.started.length, site.offerCount]).toEqual([1, 1]);
});

it('a leader without offer requests offers every agent', () => {
  const site = cluster();
  site.world.post({ kind: 'disconnected' }, { kind: 'connected', frameworkId: 'services', hasDigests: false });
  site.deploy('/web', SMALL);
  expect([site.started.length, site.offerCount]).toEqual([1, AGENTS]);
});

it('a small app is spread although another app has a backlog that fits nowhere', () => {
  const site = new MasterSimulation([4, 4, 4]);
  site.deploy('/huge', { cpus: 5, instances: 500 });
  site.deploy('/web', { ...SMALL, instances: 3 });
  expect(tasksPerAgent(site)).toEqual(new Set([1]));
});

it.each([
  ['has a higher priority', { ...SMALL }, 60],
  ['is the only one that fits', { cpus: 5 }, 50],
])('the last of many apps starts first if it %s', (_, others, priority) => {
  const site = cluster();
  const specs = Array.from({ length: 60 }, (_, i) => appSpec(`/a${i}`, { ...others, role: 'a', instances: 20 }));
  specs.push(appSpec('/last', { ...SMALL, role: 'a', priority }));
  site.world.ask({ type: 'apps', apps: specs.map((spec) => ({ id: spec.id, spec, basedOn: null })), force: true });
  for (let i = 0; i < 20 && site.started.length === 0; i++) site.advance(250);
  expect(site.tasksOf('last')).toHaveLength(1);
});

it('most waiting instances are only a count', () => {
  const site = new MasterSimulation([1]);
  const { view } = site.world.core;
  site.deploy('/web', { ...SMALL, instances: 50_000 });
  expect(view.waitOf('/web')?.count).toBe(49_990);
  expect(view.instancesOf('/web').size).toBeLessThan(5_000);
  site.deploy('/web', { ...SMALL, instances: 12 });
  expect([view.waitOf('/web')?.count, view.instancesOf('/web').size]).toEqual([2, 12]);
});

it('launches from a backlog count as progress of the rollout', () => {
  const site = new MasterSimulation([1]);
  const startedAt = site.world.unixMs;
  site.deploy('/web', { ...SMALL, instances: 50_000 });
  site.advance(5_000);
  expect(site.world.core.view.rolloutOf('/web')?.progressAt).toBeGreaterThan(startedAt);
});

it('a backlog is queued as its instances launch', () => {
  const site = new MasterSimulation([4]);
  site.deploy('/web', { cpus: 0.001, mem: 0.5, instances: 3_000 });
  expect(site.started).toHaveLength(3_000);
});
