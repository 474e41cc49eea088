/** The offer requests of one client, grouped so that an offer is compared only with those that it may match. */
import type { Resources } from '../../resources/resources.js';
import type { AgentState, FrameworkRoleClient, RequestMatcher } from '../allocator-state.js';
import { type Amounts, amountsOf, covers } from './load-tree.js';
import type { RequestState } from './request.js';
import type { SearchContext } from './request-search.js';
import { SearchQueue } from './search-queue.js';

interface RequestGroup {
  readonly requests: RequestState[];
  /** A lower bound on their minimums. */
  readonly least: Amounts;
}

const SCALARS = ['cpus', 'mem', 'disk', 'gpus'] as const;

export class ClientRequests implements RequestMatcher {
  readonly byId = new Map<number, RequestState>();
  readonly queue: SearchQueue;
  /** When the client gets ordinary offers again. */
  untilMs = 0;
  /** The cost of the current slice's search steps that made no offer. */
  fruitlessCost = 0;
  readonly #byTerm = new Map<string, RequestGroup>();
  /** The requests that require no term, by the magnitudes of their minimums. */
  readonly #bySize = new Map<string, RequestGroup>();

  constructor(
    private readonly context: SearchContext,
    readonly client: FrameworkRoleClient,
    readonly isBudget: boolean,
  ) {
    this.queue = new SearchQueue(context, client);
  }

  get size(): number {
    return this.byId.size;
  }

  add(request: RequestState): void {
    this.byId.set(request.id, request);
    const [groups, keys] = this.#groupsOf(request);
    for (const key of keys) {
      const group = groups.get(key) ?? { requests: [], least: { ...request.minimum } };
      groups.set(key, group);
      group.requests.push(request);
      for (const name of SCALARS) group.least[name] = Math.min(group.least[name], request.minimum[name]);
    }
  }

  delete(request: RequestState): void {
    request.count = 0;
    this.queue.finish(request);
    this.byId.delete(request.id);
    const [groups, keys] = this.#groupsOf(request);
    for (const key of keys) {
      const requests = groups.get(key)?.requests ?? [];
      requests.splice(requests.lastIndexOf(request), 1);
      if (requests.length === 0) groups.delete(key);
    }
  }

  match(agent: AgentState, offer: Resources): RequestState | undefined {
    const amounts = amountsOf(offer);
    let first: RequestState | undefined;
    const compare = (group: RequestGroup | undefined) => {
      if (group === undefined || !covers(amounts, group.least)) return;
      for (const request of group.requests)
        if (request.count > 0 && first?.precedes(request) !== true && request.matches(agent, offer, amounts))
          first = request;
    };
    for (const group of this.#bySize.values()) compare(group);
    if (this.#byTerm.size > 0) for (const term of this.context.index.termsOf(agent)) compare(this.#byTerm.get(term));
    return first;
  }

  #groupsOf({ minimum, terms }: RequestState): readonly [Map<string, RequestGroup>, keys: readonly string[]] {
    if (terms !== undefined) return [this.#byTerm, terms];
    return [this.#bySize, [SCALARS.map((name) => Math.floor(Math.log2(minimum[name]))).join()]];
  }
}
