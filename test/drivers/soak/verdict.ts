/** What must hold in the soak. Pure; faults are told in words, and none is an empty list. */
import type { Life } from './marks.js';

/** By role; each has one framework. */
export const WEIGHTS = { 'v1-light': 1, 'go-commands': 2, services: 3, 'v1-heavy': 4, 'go-executor': 5 } as const;
export type Role = keyof typeof WEIGHTS;
/** All tasks are of one size, and the cluster has room for so many: 2, 4, 6, 8 and 10 are due. */
export const PLACES = 30;
/**
 * In places. Shares move by whole tasks, so nothing finer can be promised; neighbours are due two apart, so within it none passes another. It also
 * has room for the kills: a scheduler that is away a tenth of the time loses a tenth of its places, one of the ten that the largest has.
 */
const TOLERANCE = 1;
/** Shares of a cluster that stands idle say nothing. */
const LEAST_IN_USE = PLACES / 2;

/** What a framework has heard of a task that it launched: the first end counts. */
export interface Heard {
  /** undefined: none. `other`: lost, dropped, killed. */
  readonly end: 'finished' | 'failed' | 'other' | undefined;
  /** As it was told. */
  readonly words: string;
}

export interface Share {
  readonly role: string;
  readonly due: number;
  /** Its part of what ran, in places: what is free between two tasks is nobody's. */
  readonly had: number;
}

export function sharesOf(meanTasks: ReadonlyMap<string, number>): readonly Share[] {
  const [inUse, allWeights] = [sum(meanTasks.values()), sum(Object.values(WEIGHTS))];
  return Object.entries(WEIGHTS).map(([role, weight]) => ({
    role,
    due: (PLACES * weight) / allWeights,
    had: (PLACES * (meanTasks.get(role) ?? 0)) / inUse,
  }));
}

export function judgeShares(meanTasks: ReadonlyMap<string, number>): readonly string[] {
  const inUse = sum(meanTasks.values());
  if (inUse < LEAST_IN_USE || inUse > PLACES + 1e-6) return [`${inUse.toFixed(1)} tasks ran in ${PLACES} places`];
  return sharesOf(meanTasks)
    .filter(({ due, had }) => Math.abs(had - due) > TOLERANCE)
    .map(({ due, had, role }) => `${role} had ${had.toFixed(1)} places of ${due}`);
}

/** When all is over. A launch may be lost with a master or an agent, if the task never ran and its framework is told. */
export function judgeTasks(lives: readonly Life[], heard: ReadonlyMap<string, Heard>): readonly string[] {
  const faults: string[] = [];
  const ran = new Set<string>();
  for (const { end, id } of lives) {
    const told = heard.get(id);
    if (ran.has(id)) faults.push(`${id} ran twice`);
    else if (told === undefined) faults.push(`${id} ran, and no framework knows of it`);
    else if (end === undefined) faults.push(`${id} never came to its end; its framework heard ${told.words}`);
    else if (told.end !== (end.status === 0 ? 'finished' : 'failed'))
      faults.push(`${id} ended with status ${end.status}; its framework heard ${told.words}`);
    ran.add(id);
  }
  for (const [id, { end, words }] of heard)
    if (!ran.has(id) && (end === undefined || end === 'finished'))
      faults.push(`${id} never ran; its framework heard ${words}`);
  return faults;
}

/**
 * Returns the errors that no amount of waiting can resolve, so it may be called at any time: a task ran twice, or its
 * framework was sent the wrong result. `heard` must have been read before `lives`.
 */
export function findSafetyViolations(lives: readonly Life[], heard: ReadonlyMap<string, Heard>): readonly string[] {
  const violations: string[] = [];
  const byId = new Map<string, Life>();
  for (const life of lives) {
    if (byId.has(life.id)) violations.push(`${life.id} ran twice`);
    byId.set(life.id, life);
  }
  for (const [id, { end, words }] of heard) {
    const status = byId.get(id)?.end?.status;
    if (end === 'finished' && status !== 0)
      violations.push(`${id} did not succeed, but its framework received ${words}`);
    if (end === 'failed' && status === 0) violations.push(`${id} succeeded, but its framework received ${words}`);
  }
  return violations;
}

export function sum(numbers: Iterable<number>): number {
  return [...numbers].reduce((all, one) => all + one, 0);
}
