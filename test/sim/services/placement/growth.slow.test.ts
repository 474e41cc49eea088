/** The work for each launch does not grow with the cluster or its workload. Work is counted, and never timed. */
import { expect, it } from 'vitest';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { taskInfo } from '../../../unit/master/support/fake-scheduler.js';
import { LargeCluster, machines, WITH_VOLUME } from './large-cluster.js';

const BASE = { agents: 90, apps: 8, instances: 12, runs: 3 };
const ARRAY_SIZE = 16;
const GANG_SIZE = 4;
const SMALL = { cpus: 0.1 };
type Size = typeof BASE;

interface Trait {
  /** Changes the app with this number. */
  readonly app?: (index: number) => Partial<AppSpec>;
  /** Adds other work, and returns the number of its tasks that can start. */
  readonly add?: (cluster: LargeCluster, size: Size) => number;
}

function repeat(times: number, tasks: number, add: (index: number) => void): number {
  for (let i = 0; i < times; i++) add(i);
  return times * tasks;
}

const TRAITS: Readonly<Record<string, Trait>> = {
  ports: { app: () => ({ portDefinitions: [{ port: 0, protocol: 'tcp' }] }) },
  'host spread': { app: () => ({ constraints: [['hostname', 'GROUP_BY']] }) },
  'rack spread': { app: () => ({ constraints: [['rack', 'GROUP_BY']] }) },
  unique: { app: () => ({ constraints: [['hostname', 'UNIQUE']] }) },
  volumes: { app: (i) => (i % 8 === 0 ? WITH_VOLUME : {}) },
  'an oversized app': { add: (cluster) => repeat(1, 0, () => cluster.deploy('stuck', { cpus: 64 })) },
  'waiting GPU runs': { add: (cluster, { runs }) => repeat(runs, 0, (i) => cluster.submit(`gpu${i}`, { gpus: 1 })) },
  arrays: {
    add: (cluster, { runs }) =>
      repeat(runs, ARRAY_SIZE, (i) => cluster.submit(`array${i}`, { ...SMALL, array: `1-${ARRAY_SIZE}` })),
  },
  'a gang': { add: (cluster) => repeat(1, GANG_SIZE, () => cluster.submit('gang', { ...SMALL, nodes: GANG_SIZE })) },
  'all agents': {
    add: (cluster, { agents }) => repeat(1, agents, () => cluster.deploy('all', { ...SMALL, allAgents: true })),
  },
};
const NAMES = Object.keys(TRAITS);
const PAIRS = NAMES.flatMap((first, i) => NAMES.slice(i + 1).map((second) => [first, second]));

/** Starts the workload, and returns its counts. A unit of `perLaunch` is a slice of a pass, an offer or a step. */
function measure(names: readonly string[], size: Size, cluster = new LargeCluster(machines(size.agents, 16))) {
  const traits = names.flatMap((name) => TRAITS[name] ?? []);
  const examinedBefore = cluster.allocator.requests.work.agentsExamined;
  cluster.resetWork();
  let tasks = traits.reduce((sum, { add }) => sum + (add?.(cluster, size) ?? 0), cluster.tasks.size);
  tasks += repeat(size.apps, size.instances, (i) => {
    const parts = traits.flatMap(({ app }) => app?.(i) ?? []);
    const constraints = parts.flatMap((part) => part.constraints ?? []);
    cluster.deploy(`app${i}`, Object.assign({ ...SMALL, instances: size.instances }, ...parts, { constraints }));
  });
  cluster.advanceUntil(tasks);
  const { launches, offers, slices, steps } = cluster.work;
  // The allocator examines an agent in less than a tenth of the time of a slice.
  const examined = (cluster.allocator.requests.work.agentsExamined - examinedBefore) / 10;
  return { ...cluster.work, examined, perLaunch: (offers + slices + steps + examined) / launches };
}

it.each(PAIRS)('work for each launch does not grow with %s and %s', (...names) => {
  // Each instance of an app for all agents takes its own offer. They are most of the launches in both clusters, or a
  // larger share of them would look like growth.
  const size = names.includes('all agents') ? { ...BASE, agents: 2 * BASE.agents } : BASE;
  const base = measure(names, size);
  for (const [dimension, value] of Object.entries(size)) {
    const grown = measure(names, { ...size, [dimension]: 4 * value });
    const label = `four times the ${dimension}: ${JSON.stringify({ base, grown })}`;
    expect.soft(grown.perLaunch / base.perLaunch, label).toBeLessThanOrEqual(1.3);
    expect.soft(grown.offers / grown.launches, label).toBeLessThanOrEqual(1.5);
    expect.soft(grown.maxSlicesInStep, label).toBeLessThanOrEqual(150);
    if (!names.includes('a gang')) expect.soft(grown, label).toMatchObject({ claims: 0, rescinds: 0 });
  }
});

it('the counts do grow if the scheduler takes the offers of all agents', () => {
  const [base = 0, grown = 0] = [BASE.agents, 4 * BASE.agents].map(
    (agents) => measure(['arrays'], { ...BASE, agents }, new LargeCluster(machines(agents, 16), false)).perLaunch,
  );
  expect(grown / base).toBeGreaterThan(2);
});

it('a thousand parked apps and runs add at most 5 %', () => {
  const size = { ...BASE, apps: 40, runs: 12 };
  const [alone = 0, beside = 0] = [0, 250].map((times) => {
    const cluster = new LargeCluster([...machines(size.agents, 16), { cpus: 32, gpus: 1 }]);
    cluster.deploy('gpu', { cpus: 32, gpus: 1 });
    cluster.advanceUntil(1);
    repeat(times, 0, (i) => {
      cluster.deploy(`oversized${i}`, { cpus: 64 + i });
      cluster.deploy(`misplaced${i}`, { constraints: [['rack', 'IS', `x${i}`]] });
      cluster.deploy(`late${i}`, { gpus: 1, mem: 32 + i });
      cluster.submit(`train${i}`, { gpus: 1, mem: 32 + i });
    });
    cluster.advance(20_000);
    return measure(['host spread', 'arrays'], size, cluster).perLaunch;
  });
  expect(beside / alone).toBeLessThanOrEqual(1.05);
});

it('utilization and the share of a competitor stay within 2 % of those with offers from all agents', () => {
  const [requested, exhaustive] = [true, false].map((hasRequests) => {
    const cluster = new LargeCluster(machines(120, 8), hasRequests);
    const competitor = cluster.harness.scheduler({ role: 'b' });
    let count = 0;
    cluster.onTick = () => {
      for (const offer of competitor.takeOffers()) {
        const length = Math.floor(offer.resources?.find(({ name }) => name === 'cpus')?.scalar?.value ?? 0);
        const task_infos = Array.from({ length }, () => taskInfo(offer, `other.${count++}`));
        competitor.accept([offer], [{ type: 'LAUNCH', launch: { task_infos } }], { refuse_seconds: 1 });
      }
      for (const { update } of competitor.events.splice(0))
        if (update?.status.uuid) competitor.acknowledge(update.status);
    };
    repeat(10, 0, (i) => cluster.deploy(`app${i}`, { instances: 10, constraints: [['hostname', 'GROUP_BY']] }));
    cluster.submit('array', { array: '1-10000' });
    competitor.subscribe();
    const mean = { all: 0, competitor: 0 };
    for (let round = 0; round < 30; round++) {
      const batch = [...cluster.tasks.values()].filter(({ id }) => !id.startsWith('app'));
      for (const task of batch.slice(0, 100)) cluster.end(task);
      cluster.advance(3_000);
      if (round < 10) continue;
      mean.all += cluster.tasks.size / 960 / 20;
      mean.competitor += cluster.tasksOf('other').length / 960 / 20;
    }
    return mean;
  });
  expect(exhaustive?.all).toBeGreaterThan(0.95);
  for (const key of ['all', 'competitor'] as const)
    expect(
      Math.abs((requested?.[key] ?? 0) - (exhaustive?.[key] ?? 1)),
      JSON.stringify([requested, exhaustive]),
    ).toBeLessThanOrEqual(0.02);
});
