/** The offer requests of one client, indexed by term so that an offer is compared only with those that it may match. */
import type { Resources } from '../../resources/resources.js';
import type { AgentState, FrameworkRoleClient, RequestMatcher } from '../allocator-state.js';
import { amountsOf } from './load-tree.js';
import type { RequestState } from './request.js';
import type { SearchContext } from './request-search.js';
import { SearchQueue } from './search-queue.js';

/** The term of the requests that require none. */
const ANY_AGENT = [''];

export class ClientRequests implements RequestMatcher {
  readonly byId = new Map<number, RequestState>();
  readonly queue: SearchQueue;
  /** When the client gets ordinary offers again. */
  untilMs = 0;
  /** The cost of the current slice's search steps that made no offer. */
  fruitlessCost = 0;
  readonly #byTerm = new Map<string, RequestState[]>();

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
    for (const term of request.terms ?? ANY_AGENT) {
      const requests = this.#byTerm.get(term);
      if (requests === undefined) this.#byTerm.set(term, [request]);
      else requests.push(request);
    }
  }

  delete(request: RequestState): void {
    request.count = 0;
    this.queue.finish(request);
    this.byId.delete(request.id);
    for (const term of request.terms ?? ANY_AGENT) {
      const requests = this.#byTerm.get(term) ?? [];
      requests.splice(requests.lastIndexOf(request), 1);
      if (requests.length === 0) this.#byTerm.delete(term);
    }
  }

  match(agent: AgentState, offer: Resources): RequestState | undefined {
    const amounts = amountsOf(offer);
    let first: RequestState | undefined;
    for (const term of ANY_AGENT.concat(this.context.index.termsOf(agent)))
      for (const request of this.#byTerm.get(term) ?? [])
        if (request.count > 0 && first?.precedes(request) !== true && request.matches(agent, offer, amounts))
          first = request;
    return first;
  }
}
