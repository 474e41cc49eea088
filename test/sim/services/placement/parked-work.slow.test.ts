/**
 * Random apps and runs overload a cluster while tasks exit, agents join, calls are lost and schedulers take over.
 * Afterwards, an exhaustive search finds no place for waiting work. MESOCTL_SEEDS sets the number of seeds.
 */
import { expect, it } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { KEEP_MS } from '../../../../src/offers/timing.js';
import type { Constraint } from '../../../../src/services/spec/common-spec.js';
import { testSeed } from '../../../harness/seed.js';
import { LargeCluster, type Machine } from './large-cluster.js';

interface Rule {
  readonly constraints: Constraint[];
  allows(machine: Machine, siblings: readonly Machine[]): boolean;
}

interface Work {
  readonly name: string;
  readonly role: string;
  readonly rule: Rule;
  /** The machines on which instances of the app have exited. */
  readonly left: Machine[];
  wanted: number;
}

const inRack = (siblings: readonly Machine[], { rack }: Machine) => siblings.filter((one) => one.rack === rack).length;
const RULES: readonly Rule[] = [
  { constraints: [], allows: () => true },
  { constraints: [['hostname', 'GROUP_BY']], allows: () => true },
  { constraints: [['rack', 'GROUP_BY']], allows: () => true },
  { constraints: [['hostname', 'UNIQUE']], allows: (machine, siblings) => !siblings.includes(machine) },
  { constraints: [['rack', 'MAX_PER', '3']], allows: (machine, siblings) => inRack(siblings, machine) < 3 },
  { constraints: [['rack', 'CLUSTER']], allows: (machine, siblings) => inRack(siblings, machine) === siblings.length },
  { constraints: [['rack', 'IS', 'r1']], allows: ({ rack }) => rack === 'r1' },
  { constraints: [['hostname', 'LIKE', 'n.*7']], allows: ({ host }) => host.endsWith('7') },
];
const SEEDS = Array.from({ length: Number(process.env.MESOCTL_SEEDS ?? 20) }, (_, i) => testSeed() + i);
/** In this seed, an app waits for a place that is kept for another role. */
const KEPT_PLACE_SEED = 211_657_698;

it.each([...SEEDS, KEPT_PLACE_SEED])('leaves no work waiting that has a place, with seed %i', (seed) => {
  const random = seededRandom(seed);
  const pick = <Item>(items: readonly Item[]) => items[Math.floor(random.next() * items.length)] as Item;
  const newSize = () => ({ cpus: pick([1, 2, 4]), rack: pick(['r0', 'r1', 'r2']) });
  const cluster = new LargeCluster(Array.from({ length: 60 }, newSize));
  // All tasks have one CPU. With several sizes, a claim could rightly keep small tasks off a free agent.
  const works: Work[] = [];
  cluster.loses = ({ kind }) => kind === 'request-offers' && random.next() < 0.01;
  for (let step = 0; step < 40; step++) {
    const action = pick([
      'app',
      'app',
      'app',
      'run',
      'run',
      'exit',
      'exit',
      'exit',
      'join',
      pick(['exit', 'takeover']),
    ]);
    const work = { name: `${action}${step}`, rule: pick(RULES), left: [], wanted: pick([1, 3, 12, 30]) };
    const spec = { constraints: work.rule.constraints, mem: pick([32, 64]), role: pick(['a', 'a', 'b']) };
    if (action === 'app') cluster.deploy(work.name, { ...spec, instances: work.wanted });
    if (action === 'run') cluster.submit(work.name, { ...spec, array: `1-${work.wanted}` });
    if (action === 'app' || action === 'run') works.push({ ...work, role: spec.role });
    if (action === 'join') cluster.addMachine(newSize());
    if (action === 'takeover') cluster.takeOver();
    const ending = action === 'exit' ? pick(works) : undefined;
    for (const task of ending === undefined ? [] : cluster.tasksOf(ending.name).slice(0, work.wanted)) {
      cluster.end(task);
      if (ending?.name.startsWith('run')) ending.wanted--;
      else ending?.left.push(task.machine);
    }
    cluster.advance(pick([10, 30, 300, 3_000]));
  }
  cluster.loses = () => false;
  // This is shorter than a decline filter, whose expiry would hide a missed event.
  cluster.advance(45_000);
  const unused = listUnusedPlaces(cluster, works);
  expect(unused.filter(({ isKeptForOtherRole }) => !isKeptForOtherRole)).toEqual([]);
  if (unused.length === 0) return;
  cluster.advance(KEEP_MS.failed);
  expect(listUnusedPlaces(cluster, works)).toEqual([]);
});

/** Checks the placed tasks, and returns the machines with room that waiting work could use. */
function listUnusedPlaces(cluster: LargeCluster, works: readonly Work[]) {
  const hasRoom = (one: Machine) =>
    [...cluster.tasks.values()].filter(({ machine }) => machine === one).length < one.cpus;
  // While an app waits, the scheduler keeps the places that it has left from runs, and the master from other roles.
  const waiting = works.filter(({ name, wanted }) => cluster.tasksOf(name).length < wanted);
  const keepersOf = (machine: Machine) => waiting.filter(({ left }) => left.includes(machine));
  return works.flatMap(({ name, role, rule, wanted }) => {
    const open = cluster.machines.filter((one) => name.startsWith('app') || keepersOf(one).length === 0);
    const used = cluster.tasksOf(name).map(({ machine }) => machine);
    const label = `${name} has ${used.length} of ${wanted} tasks with ${JSON.stringify(rule.constraints)}`;
    expect(used.length, label).toBeLessThanOrEqual(wanted);
    expect(
      used.every((machine, i) => rule.allows(machine, used.toSpliced(i, 1))),
      label,
    ).toBe(true);
    const places = used.length === wanted ? [] : open.filter((one) => hasRoom(one) && rule.allows(one, used));
    return places.map((one) => ({
      label,
      host: one.host,
      isKeptForOtherRole: keepersOf(one).some((keeper) => keeper.role !== role),
    }));
  });
}

it('rotates requests when more work is parked than a framework may have requests', () => {
  const cluster = new LargeCluster([{ cpus: 4 }]);
  cluster.submit('filler', { cpus: 4 });
  cluster.advanceUntil(1);
  cluster.deploy('small', {});
  cluster.advance(200);
  for (let i = 0; i < 4_200; i++) cluster.deploy(`app${i}`, { cpus: 4, mem: 32 + i / 10 });
  cluster.advance(2_000);
  const { host } = cluster.addMachine({ cpus: 1 });
  cluster.advance(7_000);
  expect(cluster.hostsOf('small')).toEqual([host]);
});
