/** The placement, moves and expansion of volumes with a class. The oracle also checks each of these scenarios. */
import { describe, expect, it } from 'vitest';
import { SIZE } from './definitions.js';
import type { Operator } from './operator.js';
import { callsOf, clusterWith, started } from './started.js';

const MOVE = ['detach node-m1', 'attach node-m2'];

describe('the first placement', () => {
  it("creates an app's volume in the zone of its agent, and takes 1 MB of that agent's disk", () => {
    const sim = clusterWith({ machines: { m1: { zone: 'b' }, m2: {} } });
    sim.deploy('db');
    sim.run(5);
    expect([sim.running, callsOf(sim)]).toEqual([['db m1'], ['create', 'attach node-m1']]);
    expect([...sim.provider.volumes.values()]).toMatchObject([{ zone: 'b', size: SIZE }]);
    expect([sim.volumeOf('db').step, sim.cluster.reserved().scalar('disk')]).toEqual(['held', 1]);
  });

  it("mounts a project's shared set once for all its services", () => {
    const sim = clusterWith();
    sim.deploy('shop', { second: 'logs' });
    sim.run(10);
    expect(sim.running).toEqual(['web m1', 'worker m1']);
    expect(callsOf(sim).toSorted()).toEqual(['attach node-m1', 'attach node-m1', 'create', 'create']);
  });

  it('reports an exhausted quota, and continues once there is room', () => {
    const sim = clusterWith();
    sim.provider.quota = 0;
    sim.deploy('db');
    sim.run(60);
    expect([sim.running, sim.volumeOf('db').failure?.operation]).toEqual([[], 'create']);
    sim.provider.quota = SIZE;
    sim.run(600);
    expect([sim.running, sim.volumeOf('db').failure]).toEqual([['db m1'], undefined]);
  });
});

it.for(['db', 'shop'] as const)('makes no call for a crash, an update or a takeover of %s', (name) => {
  const sim = started(name);
  const { running } = sim;
  for (const taskId of [...sim.processes.keys()]) sim.exit(taskId, 'TASK_FAILED');
  sim.run(10);
  sim.deploy(name, { version: 2, cpus: 1 });
  sim.run(60);
  sim.elect();
  sim.run(60);
  expect([sim.running, callsOf(sim)]).toEqual([running, []]);
});

describe.for<[string, (sim: Operator) => void]>([
  ['an evacuation', (sim) => sim.evacuate('m1')],
  ['a drain', (sim) => sim.setMode(sim.machineOf('m1'), 'drained')],
  ['maintenance', (sim) => sim.setMaintenance(sim.machineOf('m1'), sim.unixMs + 300_000)],
])('%s', ([, leave]) => {
  it('moves an own volume under the same instance id', () => {
    const sim = started('db');
    const { instanceId } = sim.volumeOf('db').reservation;
    leave(sim);
    sim.run(20);
    expect([sim.running, sim.reserved, callsOf(sim)]).toEqual([['db m2'], ['db m2'], MOVE]);
    expect(sim.volumeOf('db')).toMatchObject({ epoch: 2, reservation: { instanceId } });
  });

  it.for(['db', 'shop'] as const)('moves the volume of %s while it is stopped', (name) => {
    const sim = started(name);
    if (name === 'db') sim.deploy(name, { instances: 0 });
    else sim.changeProject({ action: 'stop' });
    sim.run(20);
    leave(sim);
    sim.run(20);
    expect([sim.running, sim.reserved.filter((one) => one.endsWith('m1')), callsOf(sim)]).toEqual([[], [], MOVE]);
  });

  it('moves a set with two apps and a running job', () => {
    const sim = started('shop', { second: 'logs' });
    sim.runJob();
    sim.run(2);
    expect(sim.running).toContain('job m1');
    leave(sim);
    sim.run(200);
    expect([sim.running, sim.reserved.filter((one) => one.endsWith('m1'))]).toEqual([['web m2', 'worker m2'], []]);
  });
});

it('moves members one at a time', () => {
  const sim = started('etcd', { instances: 3 });
  let fewest = 3;
  sim.evacuate('m1');
  sim.run(200, () => {
    fewest = Math.min(fewest, sim.running.length);
    return false;
  });
  expect([sim.running, fewest]).toEqual([['etcd-0 m2', 'etcd-1 m2', 'etcd-2 m2'], 2]);
});

describe('without a destination, the service keeps running', () => {
  it.for([
    ['in another zone', { m2: { zone: 'b' } }, { kind: 'no-agent', topology: 'zone=a' }],
    ['too small', { m2: { cpus: 0.25 } }, { kind: 'no-room', shortage: expect.stringContaining('m2') }],
    ['not told apart by the plugin', { m2: { nodeId: 'x' }, m3: { nodeId: 'x' } }, { kind: 'no-agent' }],
  ] as const)('if the other agents are %s', ([, others, obstacle]) => {
    const sim = started('db', {}, { machines: { m1: {}, ...others } });
    sim.evacuate('m1');
    sim.run(120);
    expect([sim.running, sim.reserved, callsOf(sim)]).toEqual([['db m1'], ['db m1'], []]);
    expect(sim.volumeOf('db').reservation.moveObstacle).toMatchObject({ cause: 'drain', ...obstacle });
    sim.addMachine('m4');
    sim.run(120);
    expect([sim.running, sim.volumeOf('db').reservation.moveObstacle]).toEqual([['db m4'], undefined]);
  });

  it('if the other agent is at its limit of volumes', () => {
    const sim = started('etcd', {}, { machines: { m1: {}, m2: { maxVolumes: 1 } } });
    sim.evacuate('m1');
    sim.run(120);
    expect(sim.running.map((one) => one.slice(-2)).sort()).toEqual(['m1', 'm2']);
    expect(sim.reservationsOf('etcd').flatMap(({ moveObstacle }) => moveObstacle?.kind ?? [])).toEqual(['no-room']);
  });

  it.for(['db', 'shop'] as const)('if %s also has a local volume', (name) => {
    const sim = started(name, { second: 'local' });
    const { running } = sim;
    sim.evacuate('m1');
    sim.run(120);
    expect([sim.running, callsOf(sim)]).toEqual([running, []]);
    expect(sim.volumeOf(name).reservation.moveObstacle?.kind).toBe('local-data');
  });
});

describe.for([
  ['db', ['db m2']],
  ['shop', ['web m2', 'worker m2']],
] as const)('an update of %s', ([name, moved]) => {
  it('moves it off an agent that the new constraints exclude', () => {
    const sim = started(name);
    sim.deploy(name, { avoids: 'm1' });
    sim.run(120);
    expect([sim.running, callsOf(sim)]).toEqual([moved, MOVE]);
  });

  it('moves it off an agent that has no room for it', () => {
    const sim = started(name, {}, { machines: { m1: { cpus: 2 }, m2: { cpus: 8 } } });
    sim.deploy(name, { cpus: 3 });
    sim.run(200);
    expect([sim.running, callsOf(sim)]).toEqual([moved, MOVE]);
    expect(sim.cluster.reserved().scalar('cpus')).toBe(3 * moved.length);
  });

  it('expands its volume while that is detached', () => {
    const sim = started(name);
    const { running } = sim;
    sim.deploy(name, { size: 2 * SIZE });
    sim.run(60);
    expect([sim.running, callsOf(sim)]).toEqual([running, ['detach node-m1', 'expand', 'attach node-m1']]);
    expect([...sim.machineOf('m1').mounts.values()]).toMatchObject([{ request: { size: 2 * SIZE } }]);
    expect(sim.cluster.reserved().scalar('disk')).toBe(1);
  });

  it('keeps it running at the old size if the expansion is rejected', () => {
    const sim = started(name);
    const { running } = sim;
    sim.provider.quota = SIZE;
    sim.deploy(name, { size: 2 * SIZE });
    sim.run(60);
    expect([sim.running, sim.volumeOf(name).failure?.operation]).toEqual([running, 'expand']);
    expect([...sim.machineOf('m1').mounts.values()]).toMatchObject([{ request: { size: SIZE } }]);
  });
});
