/**
 * Events of a crowded cluster, in the language of the golden scripts. The books of the allocator change their ways with size: bits
 * take a second word at 32, columns grow at 64 slots and with further scalars, and among more than 128 siblings their number
 * decides how an order follows the cluster's total. The few agents and frameworks of the other events get to none of this.
 */
import { type Random, seededRandom, shuffle } from '../../src/base/random.js';
import type { Event, Numbers, Situation } from './situation.js';

/** Who is the sibling of whom: roles at the top, roles below one, or frameworks in one role. */
const LAYOUTS = ['r0', 'eng/r0', 'eng'];
/** Enough for the rows of the share table to be widened twice. */
const OWN_SCALARS = 8;
/** Most agents are full: the reference takes long over each that is not. */
const FREE_PARTS = [
  ...Array<Amounts>(12).fill({}),
  { cpus: 4, mem: 1024 },
  { cpus: 1, mem: 8192 },
  { cpus: 2, mem: 2048, gpus: 1 },
];
/** About as much of one name as all others have: whoever had most of that one has most of the other then. */
const GIANT_PARTS: readonly Amounts[] = [
  { cpus: 2000, mem: 1024 },
  { cpus: 1, mem: 2_000_000 },
];

type Amounts = Readonly<Record<string, number>>;

/** One such event is many lines, so its three numbers are a seed. */
function drawn(lines: (random: Random, situation: Situation) => readonly string[]): Event {
  return ([first, second, third]: Numbers, situation) =>
    lines(seededRandom((first << 16) | (second << 8) | third), situation);
}

function between(random: Random, least: number, most: number): number {
  return least + Math.floor(random.next() * (most - least + 1));
}

function oneOf<T>(random: Random, items: readonly T[]): T | undefined {
  return items[between(random, 0, items.length - 1)];
}

/** The lowest ones, so that those of whoever left come again. */
function freeIds(prefix: string, taken: { has(id: string): boolean }, count: number): string[] {
  const ids: string[] = [];
  for (let number = 0; ids.length < count; number++) if (!taken.has(prefix + number)) ids.push(prefix + number);
  return ids;
}

/** They are laid out as those that are there. Some take GPUs and some want a rack: an agent then goes far down the order. */
function frameworkLines(random: Random, { frameworks }: Situation, count: number): string[] {
  const [[layout = oneOf(random, LAYOUTS) ?? ''] = []] = frameworks.values();
  return freeIds('f', frameworks, count).map((id) => {
    const role = layout.replace(/\d+$/, id.slice(1));
    const wish = [' can=GPU_RESOURCES', ` where=${role}/rack=r1`][between(random, 0, 7)] ?? '';
    return `framework ${id} ${role}${wish}`;
  });
}

/** Frameworks that have nothing come first: only where all have something do shares decide who is next. */
function ownersOf(random: Random, { frameworks, holdings }: Situation): string[] {
  const busy = new Set(holdings.filter(({ launched }) => !launched.isEmpty).map(({ frameworkId }) => frameworkId));
  return shuffle([...frameworks], random)
    .sort(([a], [b]) => Number(busy.has(a)) - Number(busy.has(b)))
    .map(([id, [role]]) => `${id}/${role}`);
}

/** It comes with a task of each of `owners`, all of other proportions, and has `free` besides. */
function agentLine(random: Random, id: string, owners: readonly string[], free: Amounts): string {
  const total = { ...free };
  const used = owners.map((owner) => {
    const task: Record<string, number> = { cpus: between(random, 1, 8), mem: 256 * between(random, 4, 32) };
    if (random.next() < 0.05) task[`own${between(random, 1, OWN_SCALARS)}`] = 1;
    for (const [name, amount] of Object.entries(task)) total[name] = (total[name] ?? 0) + amount;
    return `${owner}/${textOf(task)}`;
  });
  return `agent ${id} ${textOf(total)} attributes=rack:r${between(random, 1, 2)} used=${used.join()}`;
}

function textOf(amounts: Amounts): string {
  return Object.entries(amounts)
    .map(([name, amount]) => `${name}:${amount}`)
    .join(';');
}

function agentLines(random: Random, situation: Situation, count: number): string[] {
  const owners = ownersOf(random, situation);
  return freeIds('a', situation.agents, count).map((id) =>
    agentLine(random, id, owners.splice(0, between(random, 2, 4)), oneOf(random, FREE_PARTS) ?? {}),
  );
}

export const CROWD_EVENTS = {
  manyFrameworks: drawn((random, situation) => frameworkLines(random, situation, between(random, 50, 100))),
  manyAgents: drawn((random, situation) => agentLines(random, situation, between(random, 22, 25))),
  newcomers: drawn((random, situation) => frameworkLines(random, situation, between(random, 1, 3))),
  busyAgents: drawn((random, situation) => agentLines(random, situation, between(random, 1, 3))),
  /** It joins, or leaves if it is there. With its tasks few or many shares change at the same time as all totals. */
  giant: drawn((random, situation) => {
    const which = between(random, 0, GIANT_PARTS.length - 1);
    const id = `giant${which}`;
    if (situation.agents.has(id)) return [`remove-agent ${id}`];
    const owners = ownersOf(random, situation).slice(0, between(random, 1, 24));
    return [agentLine(random, id, owners, GIANT_PARTS[which] ?? {})];
  }),
  crowdWeight: drawn((random, { frameworks }) => [
    `weight ${oneOf(random, [...frameworks.values()].flat())} ${oneOf(random, [0.5, 1, 2, 3])}`,
  ]),
} satisfies Record<string, Event>;
