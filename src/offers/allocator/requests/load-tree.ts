/**
 * Orders the agents with free resources by load, in a treap. Each node summarizes its subtree, so that a search skips
 * the agents that are too full, of the wrong kind or unchanged without looking at them.
 */
import type { Resources } from '../../resources/resources.js';
import type { AgentState } from '../allocator-state.js';
import { isQuotaResource } from '../eligibility.js';

/** Bits that describe an agent's free resources. */
export const NO_UNRESERVED_GPUS = 1;
export const EXEMPT_FROM_QUOTA = 2;
export const NOT_STANDARD = 4;

const LOAD_BANDS = 128;
const STEPS_PER_BAND = 2 ** 16;
const SHAPES = 4;
const SLOTS = 2 ** 24;

/** The standard scalars, in thousandths. */
export interface Amounts {
  cpus: number;
  mem: number;
  disk: number;
  gpus: number;
}

export function amountsOf(resources: Resources): Amounts {
  return {
    cpus: resources.scalarMilli('cpus'),
    mem: resources.scalarMilli('mem'),
    disk: resources.scalarMilli('disk'),
    gpus: resources.scalarMilli('gpus'),
  };
}

export function covers(a: Amounts, b: Amounts): boolean {
  return a.cpus >= b.cpus && a.mem >= b.mem && a.gpus >= b.gpus && a.disk >= b.disk;
}

/** A position in the order, and the conditions that the following agents must meet. */
export interface LoadCursor {
  /** 1 visits the emptiest agents first, and -1 the fullest. */
  readonly direction: 1 | -1;
  /** The last visited key, multiplied by `direction`. */
  position: number;
  readonly minimum: Amounts;
  flags: number;
  readonly changedAfter: number;
}

export class LoadNode {
  readonly key: number;
  readonly rank: number;
  left: LoadNode | undefined;
  right: LoadNode | undefined;
  readonly #free: Amounts;
  readonly #flags: number;
  readonly #changedAt: number;
  readonly #maxFree: Amounts = { cpus: 0, mem: 0, disk: 0, gpus: 0 };
  #anyFlags = 0;
  #lastChangedAt = 0;

  constructor(readonly agent: AgentState) {
    this.#free = amountsOf(agent.available);
    this.#flags = flagsOf(agent.available);
    this.#changedAt = agent.changedAt;
    this.key = keyOf(agent, this.#free);
    const hash = Math.imul(agent.slot + 1, 0x85ebca6b);
    this.rank = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d) >>> 2;
  }

  meets({ changedAfter, flags, minimum }: LoadCursor): boolean {
    return this.#changedAt > changedAfter && (this.#flags & flags) === flags && covers(this.#free, minimum);
  }

  subtreeMayMeet({ changedAfter, flags, minimum }: LoadCursor): boolean {
    return this.#lastChangedAt > changedAfter && (this.#anyFlags & flags) === flags && covers(this.#maxFree, minimum);
  }

  /** Sets the children, and summarizes the subtree again. */
  link(left: LoadNode | undefined, right: LoadNode | undefined): this {
    this.left = left;
    this.right = right;
    const a = left === undefined ? this.#free : left.#maxFree;
    const b = right === undefined ? this.#free : right.#maxFree;
    this.#maxFree.cpus = Math.max(this.#free.cpus, a.cpus, b.cpus);
    this.#maxFree.mem = Math.max(this.#free.mem, a.mem, b.mem);
    this.#maxFree.disk = Math.max(this.#free.disk, a.disk, b.disk);
    this.#maxFree.gpus = Math.max(this.#free.gpus, a.gpus, b.gpus);
    this.#anyFlags = this.#flags | (left ? left.#anyFlags : 0) | (right ? right.#anyFlags : 0);
    this.#lastChangedAt = Math.max(this.#changedAt, left ? left.#lastChangedAt : 0, right ? right.#lastChangedAt : 0);
    return this;
  }
}

export class LoadTree {
  /** The number of nodes that searches have entered. */
  steps = 0;
  #root: LoadNode | undefined;

  add(node: LoadNode): void {
    this.#root = insert(this.#root, node);
  }

  delete(node: LoadNode): void {
    this.#root = remove(this.#root, node);
  }

  /** Advances the cursor to the next agent that meets its conditions and is not `skipped`. */
  next(cursor: LoadCursor, skipped: Skipped): AgentState | undefined {
    const node = this.#find(this.#root, cursor, skipped);
    if (node !== undefined) cursor.position = node.key * cursor.direction;
    return node?.agent;
  }

  #find(node: LoadNode | undefined, cursor: LoadCursor, skipped: Skipped): LoadNode | undefined {
    if (node === undefined || !node.subtreeMayMeet(cursor)) return undefined;
    this.steps++;
    const isAscending = cursor.direction === 1;
    if (node.key * cursor.direction > cursor.position) {
      const earlier = this.#find(isAscending ? node.left : node.right, cursor, skipped);
      if (earlier !== undefined) return earlier;
      if (node.meets(cursor) && skipped?.has(node.agent.slot) !== true) return node;
    }
    return this.#find(isAscending ? node.right : node.left, cursor, skipped);
  }
}

type Skipped = { has(slot: number): boolean } | undefined;

function insert(top: LoadNode | undefined, node: LoadNode): LoadNode {
  if (top === undefined) return node.link(undefined, undefined);
  if (node.key < top.key) {
    const left = insert(top.left, node);
    return left.rank > top.rank ? left.link(left.left, top.link(left.right, top.right)) : top.link(left, top.right);
  }
  const right = insert(top.right, node);
  return right.rank > top.rank ? right.link(top.link(top.left, right.left), right.right) : top.link(top.left, right);
}

function remove(top: LoadNode | undefined, node: LoadNode): LoadNode | undefined {
  if (top === undefined || top === node) return join(top?.left, top?.right);
  return node.key < top.key ? top.link(remove(top.left, node), top.right) : top.link(top.left, remove(top.right, node));
}

function join(left: LoadNode | undefined, right: LoadNode | undefined): LoadNode | undefined {
  if (left === undefined || right === undefined) return left ?? right;
  if (left.rank > right.rank) return left.link(left.left, join(left.right, right));
  return right.link(join(left, right.left), right.right);
}

/**
 * Returns a unique sort key. The load is the larger of the fractions of CPUs and of memory that are not free. Within a
 * narrow band of loads, agents of one shape are adjacent: a subtree that mixes agents without CPUs and agents without
 * memory could not be skipped. Ties are scattered, because neighbouring slots tend to share a rack.
 */
function keyOf({ slot, total }: AgentState, free: Amounts): number {
  const cpus = free.cpus / (total.scalarMilli('cpus') || 1);
  const mem = free.mem / (total.scalarMilli('mem') || 1);
  const steps = Math.round((1 - Math.min(cpus, mem)) * LOAD_BANDS * STEPS_PER_BAND);
  const shape = (mem < cpus ? 2 : 0) + (free.gpus > 0 ? 1 : 0);
  const order = (Math.floor(steps / STEPS_PER_BAND) * SHAPES + shape) * STEPS_PER_BAND + (steps % STEPS_PER_BAND);
  return order * SLOTS + (Math.imul(slot, 0x9e3779) & (SLOTS - 1));
}

function flagsOf({ entries }: Resources): number {
  let flags = NO_UNRESERVED_GPUS;
  for (const entry of entries) {
    if (entry.kind.standard < 0) flags |= NOT_STANDARD;
    if (entry.kind.type !== 'SCALAR') continue;
    if (!isQuotaResource(entry)) flags |= EXEMPT_FROM_QUOTA;
    else if (entry.kind.name === 'gpus') flags &= ~NO_UNRESERVED_GPUS;
  }
  return flags;
}
