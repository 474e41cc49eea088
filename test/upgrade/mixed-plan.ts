/**
 * Generates the upgrade steps of the mixed-version test from a seed: first masters, then agents. Both versions run from
 * the first to the last step of each phase. Masters are upgraded and downgraded; agents are only upgraded. Machines are
 * identified by index.
 */
import { type Random, shuffle } from '../../src/base/random.js';

export type Age = 'old' | 'new';
export type TerminationSignal = 'SIGTERM' | 'SIGKILL';

/** A `master` or `agent` step terminates that daemon and starts version `age`, which may be the same version. */
export type Step =
  | { readonly kind: 'transfer'; readonly at: number }
  | {
      readonly kind: 'master';
      readonly at: number;
      readonly age: Age;
      readonly end: TerminationSignal;
      readonly leads: boolean;
    }
  | { readonly kind: 'agent'; readonly at: number; readonly age: Age; readonly end: TerminationSignal };

export const MASTERS = 3;
export const AGENTS = 4;
/** A phase has one step per this interval, but at least enough to take every kind of step once. */
const STEP_MS = 30_000;

export function planMasters(durationMs: number, random: Random): readonly Step[] {
  const [first = 0, second = 0, third = 0] = shuffle(indices(MASTERS), random);
  const end = dealer<TerminationSignal>(['SIGTERM', 'SIGKILL'], random);
  const ages = indices(MASTERS).map((): Age => 'old');
  const steps: Step[] = [];
  const start = (at: number, age: Age, how: TerminationSignal, leads: boolean) => {
    ages[at] = age;
    steps.push({ kind: 'master', at, age, end: how, leads });
  };
  start(first, 'new', 'SIGTERM', false);
  steps.push({ kind: 'transfer', at: first });
  start(second, 'new', end(), true);
  start(first, 'old', end(), true);
  const move = dealer(['transfer', 'replace', 'replace the leader', 'restart the leader'] as const, random);
  const master = dealer([first, second, third], random);
  const older = () => indices(MASTERS).filter((at) => ages[at] === 'old');
  while (steps.length + older().length < durationMs / STEP_MS) {
    const [what, at] = [move(), master()];
    const age = ages[at] ?? 'old';
    const isLastOfItsAge = ages.filter((one) => one === age).length === 1;
    if (what === 'transfer') steps.push({ kind: 'transfer', at });
    else if (what === 'restart the leader' || isLastOfItsAge) start(at, age, end(), true);
    else start(at, age === 'old' ? 'new' : 'old', end(), what === 'replace the leader');
  }
  for (const at of older()) start(at, 'new', end(), older().length === 1);
  return steps;
}

export function planAgents(durationMs: number, random: Random): readonly Step[] {
  const order = shuffle(indices(AGENTS), random);
  const ends = () => dealer<TerminationSignal>(['SIGTERM', 'SIGKILL'], random);
  const [upgradeEnd, agentEnd, masterEnd] = [ends(), ends(), ends()];
  const move = dealer(['old agent', 'new agent', 'master'] as const, random);
  const master = dealer(indices(MASTERS), random);
  const between = Math.max(1, Math.round((durationMs / STEP_MS - AGENTS) / (AGENTS - 1)));
  const restart = (upgraded: number): Step => {
    const what = move();
    if (what === 'master') return { kind: 'master', at: master(), age: 'new', end: masterEnd(), leads: true };
    const [at = 0] = shuffle(what === 'new agent' ? order.slice(0, upgraded) : order.slice(upgraded), random);
    return { kind: 'agent', at, age: what === 'new agent' ? 'new' : 'old', end: agentEnd() };
  };
  return order.flatMap((at, upgraded): Step[] => [
    ...Array.from({ length: upgraded === 0 ? 0 : between }, () => restart(upgraded)),
    { kind: 'agent', at, age: 'new', end: upgradeEnd() },
  ]);
}

function indices(count: number): number[] {
  return Array.from({ length: count }, (_, at) => at);
}

/** Returns a function that draws each item once before reshuffling, so that even a short run covers all of them. */
function dealer<Card>(cards: readonly Card[], random: Random): () => Card {
  let left: Card[] = [];
  return () => {
    if (left.length === 0) left = shuffle([...cards], random);
    return left.pop() as Card;
  };
}
