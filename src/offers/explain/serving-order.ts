/**
 * Computes the order in which clients receive offers (docs/protocol.md#fair-shares) from the current shares. It does
 * not use the sorters, because starting a pass would reorder them or consume random numbers. Pure.
 */
import type { Client } from '../allocator/allocator-state.js';
import type { RoleNode } from '../allocator/role-tree.js';
import type { OrderKeys } from '../allocator/share-table.js';
import type { Standing } from './answer.js';
import type { ExplainContext } from './context.js';

interface Rung {
  readonly keys: OrderKeys;
  readonly role: RoleNode | undefined;
  readonly weight: number;
}

/** The clients ahead of a given client: the first `count` elements of `order`. */
interface Before {
  readonly order: readonly Client[];
  readonly count: number;
}

export class ServingOrder {
  #order: readonly Client[] | undefined;
  readonly #placeOf = new Map<Client, number>();
  /** Cache for `before`, which is called for every agent. */
  readonly #before = new Map<Client, Before>();

  constructor(private readonly context: ExplainContext) {}

  /** Whether a random sorter is in use, so that any client may come first. */
  get isDrawn(): boolean {
    return this.context.roleSorter === 'random' || this.context.frameworkSorter === 'random';
  }

  /** Returns the active clients ahead of `client`, in order. With a random sorter, returns all other active clients. */
  before(client: Client): Before {
    const known = this.#before.get(client);
    if (known !== undefined) return known;
    const before = this.#findBefore(client);
    this.#before.set(client, before);
    return before;
  }

  #findBefore(client: Client): Before {
    if (this.#order === undefined) {
      this.#order = this.#sorted();
      for (const [place, one] of this.#order.entries()) this.#placeOf.set(one, place);
    }
    const order = this.#order;
    const place = this.#placeOf.get(client);
    if (place !== undefined && !this.isDrawn) return { order, count: place };
    const others = order.filter((other) => other !== client && (this.isDrawn || this.#compare(other, client) < 0));
    return { order: others, count: others.length };
  }

  /** Returns the ranks of two clients at the level of the role tree where their paths diverge. */
  compared(client: Client, other: Client): { readonly own: Standing; readonly other: Standing } {
    const own = this.#rungs(client);
    const others = this.#rungs(other);
    let at = 0;
    while (at + 1 < Math.min(own.length, others.length) && own[at]?.keys.path === others[at]?.keys.path) at++;
    return { own: this.#standing(client, own[at]), other: this.#standing(other, others[at]) };
  }

  #standing({ frameworkId }: Client, rung: Rung | undefined): Standing {
    const weight = rung?.weight ?? 1;
    return {
      role: rung?.role?.path,
      frameworkId,
      frameworkName: this.context.facts.findFrameworkName(frameworkId),
      share: (rung?.keys.share ?? 0) * weight,
      weight,
    };
  }

  #sorted(): readonly Client[] {
    const active = this.context.ledger.clients.filter((client) => client?.active === true) as Client[];
    const rungsOf = new Map(active.map((client) => [client, this.#rungs(client)]));
    return active.sort((a, b) => compareRungs(rungsOf.get(a) ?? [], rungsOf.get(b) ?? []));
  }

  #compare(a: Client, b: Client): number {
    return compareRungs(this.#rungs(a), this.#rungs(b));
  }

  /** Returns the client's sort keys at each level, from its top-level role down to the framework. */
  #rungs(client: Client): readonly Rung[] {
    const { tree } = this.context.ledger;
    const path: RoleNode[] = [];
    for (let at: RoleNode | undefined = client.role; at?.parent !== undefined; at = at.parent) path.unshift(at);
    const rungs = path.map((role): Rung => ({ keys: keysOf(tree, role, false), role, weight: role.weight }));
    // A role's own frameworks compete with its child roles as one child of weight 1.
    if (client.role.activeChildren > 0)
      rungs.push({ keys: keysOf(tree, client.role, true), role: client.role, weight: 1 });
    const keys = client.slot < 0 ? newcomer(client.frameworkId) : this.context.ledger.orderKeysOf(client);
    return [...rungs, { keys, role: undefined, weight: 1 }];
  }
}

function keysOf(tree: ExplainContext['ledger']['tree'], role: RoleNode, own: boolean): OrderKeys {
  return role.slot < 0 ? newcomer(role.path) : tree.orderKeysOf(role, own);
}

/** Returns the sort keys of a role or framework without allocations. */
function newcomer(path: string): OrderKeys {
  return { share: 0, count: 0, path };
}

function compareRungs(left: readonly Rung[], right: readonly Rung[]): number {
  for (let at = 0; at < Math.min(left.length, right.length); at++) {
    const [a, b] = [left[at]?.keys, right[at]?.keys];
    if (a === undefined || b === undefined || a.path === b.path) continue;
    return a.share - b.share || a.count - b.count || (a.path < b.path ? -1 : 1);
  }
  return left.length - right.length;
}
