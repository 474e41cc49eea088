/** Work that requests its offers finds the same places as work that is offered every agent. */
import { expect, it } from 'vitest';
import type { Constraint } from '../../../../src/services/spec/common-spec.js';
import { LargeCluster, machines, WITH_VOLUME } from './large-cluster.js';

const AGENTS = 90;
const BY_RACK: Constraint[] = [['rack', 'GROUP_BY']];
const create = (cpus = 4) => new LargeCluster(machines(AGENTS, cpus));
const perRack = (cluster: LargeCluster, name: string) =>
  ['r0', 'r1', 'r2'].map((rack) => cluster.tasksOf(name).filter(({ machine }) => machine.rack === rack).length);

function createFull(): LargeCluster {
  const cluster = create();
  cluster.submit('filler', { cpus: 4, array: `1-${AGENTS}` });
  cluster.advanceUntil(AGENTS);
  return cluster;
}

it.for<Constraint>([
  ['hostname', 'IS', 'n77'],
  ['hostname', 'LIKE', 'n7{2}'],
])('finds the only agent that meets %s %s %s', (constraint) => {
  const cluster = create();
  cluster.deploy('first', { constraints: [['hostname', 'IS', 'n77']] });
  cluster.advanceUntil(1);
  cluster.resetWork();
  cluster.deploy('web', { constraints: [constraint] });
  cluster.advance(500);
  expect(cluster.hostsOf('web')).toEqual(['n77']);
  expect(cluster.work.offers).toBe(1);
});

it.each([
  ['nearly full', 3, 1_000, [4, 4, 4]],
  ['full', 4, 5_000, [0, 6, 6]],
])('spreads evenly over the racks with room if one is %s', (_, cpus, ms, expected) => {
  const cluster = create();
  cluster.deploy('filler', { cpus, instances: 30, constraints: [['rack', 'IS', 'r0']] });
  cluster.advanceUntil(30);
  cluster.deploy('web', { instances: 12, constraints: BY_RACK });
  cluster.advance(ms);
  expect(perRack(cluster, 'web')).toEqual(expected);
});

it.each([
  ['is too large', { cpus: 8 }, 0],
  ['has used every host', { instances: AGENTS + 1, constraints: [['hostname', 'UNIQUE']] as Constraint[] }, AGENTS],
  [
    'needs a port that is taken',
    { instances: AGENTS + 1, requirePorts: true, portDefinitions: [{ port: 31_000, protocol: 'tcp' as const }] },
    AGENTS,
  ],
])('parks an app that %s until an agent joins', (_, spec, tasks) => {
  const cluster = create();
  cluster.deploy('web', spec);
  cluster.advance(10_000);
  cluster.resetWork();
  cluster.advance(45_000);
  expect([cluster.tasks.size, cluster.work.offers]).toEqual([tasks, 0]);
  const { host } = cluster.addMachine({ cpus: 8 });
  cluster.advance(1_000);
  expect(cluster.hostsOf('web').slice(tasks)).toEqual([host]);
});

it('reports what a parked app lacks', () => {
  const cluster = create();
  cluster.deploy('web', { mem: 5_000 });
  cluster.advance(1_000);
  const { rejects = [] } = cluster.world.core.view.waitOf('/web')?.offers ?? {};
  expect(rejects.filter(({ declined }) => declined > 0)).toMatchObject([{ reason: 'InsufficientMemory' }]);
});

it('gives freed agents to parked work by priority, and then to the app with the fewest instances', () => {
  const cluster = createFull();
  cluster.submit('run', { cpus: 3 });
  cluster.deploy('many', { cpus: 4, instances: 2 });
  cluster.advance(200);
  cluster.deploy('one', { cpus: 3.5 });
  cluster.deploy('urgent', { cpus: 3, priority: 60, constraints: [['rack', 'UNLIKE', 'x']] });
  for (let i = 0; i < 5; i++) {
    cluster.advance(200);
    cluster.end(cluster.tasksOf('filler')[0]);
  }
  cluster.advance(200);
  const started = [...cluster.tasks.keys()].slice(-5).map((id) => id.split('.')[0]);
  expect(started).toEqual(['urgent', 'many', 'one', 'many', 'run']);
});

it('starts all parked apps when many agents become free at once', () => {
  const cluster = createFull();
  for (let i = 0; i < 300; i++) cluster.deploy(`app${i}`, {});
  cluster.advance(1_000);
  for (const task of cluster.tasksOf('filler')) cluster.end(task);
  cluster.advance(500);
  expect(cluster.tasks.size).toBe(300);
});

it('packs runs, and keeps them off GPU agents until the others are full', () => {
  const cluster = new LargeCluster([{ cpus: 4, gpus: 1 }, ...machines(AGENTS, 4)]);
  for (let i = 1; i <= 8; i++) {
    cluster.submit(`run${i}`);
    cluster.advanceUntil(i);
  }
  expect(new Set(Array.from(cluster.tasks.values(), ({ machine }) => machine)).size).toBe(2);
  cluster.submit('array', { array: `1-${4 * AGENTS - 7}` });
  cluster.advanceUntil(4 * AGENTS + 1);
  expect(cluster.hostsOf('array').filter((host) => host === 'n0')).toHaveLength(1);
  expect(cluster.work.claims).toBe(0);
});

it('asks only the agent of a volume to restart its instance, and to delete it', () => {
  const cluster = create();
  cluster.deploy('db', WITH_VOLUME);
  cluster.advance(1_000);
  const [task] = cluster.tasksOf('db');
  const countVolumes = () => task?.machine.agent.total?.toWire().filter(({ disk }) => disk).length;
  cluster.resetWork();
  cluster.end(task, 'TASK_FAILED');
  cluster.advance(5_000);
  expect([cluster.hostsOf('db'), cluster.work.offers, countVolumes()]).toEqual([[task?.machine.host], 1, 1]);
  const basedOn = cluster.world.core.view.apps.get('/db')?.version ?? null;
  cluster.world.ask({ type: 'apps', apps: [{ id: '/db', spec: null, basedOn }], force: true });
  cluster.advance(10_000);
  expect(countVolumes()).toBe(0);
  expect(cluster.work.offers).toBeLessThan(6);
});

it('starts an app for all agents on a full agent once that has room', () => {
  const cluster = createFull();
  cluster.deploy('all', { allAgents: true });
  cluster.advance(1_000);
  const task = cluster.tasksOf('filler')[50];
  cluster.end(task);
  cluster.advance(200);
  expect(cluster.hostsOf('all')).toEqual([task?.machine.host]);
});

it('asks again after a lost update', () => {
  const cluster = create();
  cluster.deploy('stuck', { cpus: 8 });
  cluster.advance(1_000);
  cluster.loses = ({ kind }) => kind === 'request-offers';
  cluster.deploy('web', {});
  cluster.advance(1_000);
  expect(cluster.tasks.size).toBe(0);
  cluster.loses = () => false;
  cluster.advance(5_000);
  expect(cluster.tasks.size).toBe(1);
});

it('is not offered every agent after a takeover', () => {
  const cluster = create();
  cluster.deploy('stuck', { cpus: 8 });
  cluster.advance(1_000);
  cluster.resetWork();
  cluster.takeOver();
  cluster.deploy('web', {});
  cluster.advance(3_000);
  expect(cluster.tasks.size).toBe(1);
  expect(cluster.work.offers).toBeLessThan(5);
});

it('offers incomplete holds again only when other work lacks resources', () => {
  const cluster = new LargeCluster([...machines(30, 4), { cpus: 1 }]);
  cluster.submit('filler', { cpus: 3, array: '1-30' });
  cluster.advanceUntil(30);
  cluster.deploy('large', { cpus: 4, instances: 30 });
  cluster.advance(10_000);
  cluster.resetWork();
  for (let i = 0; i < 5; i++) {
    cluster.deploy(`small${i}`, { cpus: 0.1 });
    cluster.advance(500);
  }
  expect(cluster.work.launches).toBe(5);
  expect(cluster.work.offers).toBeLessThan(2 * 30);
  cluster.deploy('urgent', { cpus: 1, priority: 90 });
  cluster.advance(1_000);
  expect(cluster.tasksOf('urgent')).toHaveLength(1);
});
