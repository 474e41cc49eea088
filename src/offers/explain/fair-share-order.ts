/**
 * Computes the order in which clients receive offers (src/wire/proto/DESIGN.md#fair-shares) from the current shares. It
 * does not use the sorters, because starting a pass would reorder them or consume random numbers. Pure.
 */

import { getOrInsert } from '../../base/get-or-insert.js';
import type { FrameworkRoleClient, RoleNode } from '../allocator/allocator-state.js';
import type { DrfSortKeys } from '../allocator/share-table.js';
import type { ExplainContext } from './context.js';
import type { ShareRank } from './types.js';

interface OrderLevel {
  readonly keys: DrfSortKeys;
  readonly role: RoleNode | undefined;
  readonly weight: number;
}

/** The clients ahead of a given client: the first `count` elements of `order`. */
interface ClientsAhead {
  readonly order: readonly FrameworkRoleClient[];
  readonly count: number;
}

export class FairShareOrder {
  #order: readonly FrameworkRoleClient[] | undefined;
  readonly #positionOf = new Map<FrameworkRoleClient, number>();
  /** Cache for `before`, which is called for every agent. */
  readonly #before = new Map<FrameworkRoleClient, ClientsAhead>();

  constructor(private readonly context: ExplainContext) {}

  /** Whether a random sorter is in use, so that any client may come first. */
  get isDrawn(): boolean {
    return this.context.roleSorter === 'random' || this.context.frameworkSorter === 'random';
  }

  /** Returns the active clients ahead of `client`, in order. With a random sorter, returns all other active clients. */
  before(client: FrameworkRoleClient): ClientsAhead {
    return getOrInsert(this.#before, client, () => this.#findBefore(client));
  }

  #findBefore(client: FrameworkRoleClient): ClientsAhead {
    if (this.#order === undefined) {
      this.#order = this.#sorted();
      for (const [position, one] of this.#order.entries()) this.#positionOf.set(one, position);
    }
    const order = this.#order;
    const position = this.#positionOf.get(client);
    if (position !== undefined && !this.isDrawn) return { order, count: position };
    const others = order.filter((other) => other !== client && (this.isDrawn || this.#compare(other, client) < 0));
    return { order: others, count: others.length };
  }

  /** Returns the ranks of two clients at the level of the role tree where their paths diverge. */
  compared(
    client: FrameworkRoleClient,
    other: FrameworkRoleClient,
  ): { readonly own: ShareRank; readonly other: ShareRank } {
    const own = this.#levels(client);
    const others = this.#levels(other);
    let at = 0;
    while (at + 1 < Math.min(own.length, others.length) && own[at]?.keys.path === others[at]?.keys.path) at++;
    return { own: this.#rank(client, own[at]), other: this.#rank(other, others[at]) };
  }

  #rank({ frameworkId }: FrameworkRoleClient, level: OrderLevel | undefined): ShareRank {
    const weight = level?.weight ?? 1;
    return {
      role: level?.role?.path,
      frameworkId,
      frameworkName: this.context.masterState.findFrameworkName(frameworkId),
      share: (level?.keys.share ?? 0) * weight,
      weight,
    };
  }

  #sorted(): readonly FrameworkRoleClient[] {
    const active = this.context.ledger.clients.filter((client) => client?.active === true) as FrameworkRoleClient[];
    const levelsOf = new Map(active.map((client) => [client, this.#levels(client)]));
    return active.sort((a, b) => compareLevels(levelsOf.get(a) ?? [], levelsOf.get(b) ?? []));
  }

  #compare(a: FrameworkRoleClient, b: FrameworkRoleClient): number {
    return compareLevels(this.#levels(a), this.#levels(b));
  }

  /** Returns the client's sort keys at each level, from its top-level role down to the framework. */
  #levels(client: FrameworkRoleClient): readonly OrderLevel[] {
    const { tree } = this.context.ledger;
    const path: RoleNode[] = [];
    for (let at: RoleNode | undefined = client.role; at?.parent !== undefined; at = at.parent) path.unshift(at);
    const levels = path.map((role): OrderLevel => ({ keys: keysOf(tree, role, false), role, weight: role.weight }));
    // A role's own frameworks compete with its child roles as one child of weight 1.
    if (client.role.activeChildren > 0)
      levels.push({ keys: keysOf(tree, client.role, true), role: client.role, weight: 1 });
    const keys = client.slot < 0 ? newcomer(client.frameworkId) : this.context.ledger.orderKeysOf(client);
    return [...levels, { keys, role: undefined, weight: 1 }];
  }
}

function keysOf(tree: ExplainContext['ledger']['tree'], role: RoleNode, own: boolean): DrfSortKeys {
  return role.slot < 0 ? newcomer(role.path) : tree.orderKeysOf(role, own);
}

/** Returns the sort keys of a role or framework without allocations. */
function newcomer(path: string): DrfSortKeys {
  return { share: 0, count: 0, path };
}

function compareLevels(left: readonly OrderLevel[], right: readonly OrderLevel[]): number {
  for (let at = 0; at < Math.min(left.length, right.length); at++) {
    const [a, b] = [left[at]?.keys, right[at]?.keys];
    if (a === undefined || b === undefined || a.path === b.path) continue;
    return a.share - b.share || a.count - b.count || (a.path < b.path ? -1 : 1);
  }
  return left.length - right.length;
}
