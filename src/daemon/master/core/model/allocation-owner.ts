/** Base class of the framework and agent records, both of which track allocations and offers. */
import { Resources } from '../../../../offers/resources/resources.js';
import type { AgentAllocation, ExecutorRecord } from './agent-allocation.js';
import type { InverseOfferRecord } from './inverse-offer.js';
import { flatMap, map } from './iteration.js';
import { LazyMap } from './lazy-map.js';
import type { OfferRecord } from './offer.js';
import { PagedItem } from './paged.js';

export abstract class AllocationOwner extends PagedItem {
  abstract readonly allocations: Map<string, AgentAllocation>;
  abstract readonly offers: ReadonlyMap<string, OfferRecord>;
  readonly inverseOffers = new LazyMap<string, InverseOfferRecord>();

  get executors(): Iterable<ExecutorRecord> {
    return flatMap(this.allocations.values(), (allocation) => allocation.executors.values());
  }
  allocated(): Resources {
    return Resources.sum(map(this.allocations.values(), (allocation) => allocation.used));
  }
  offered(): Resources {
    return Resources.sum(map(this.offers.values(), (offer) => offer.resources));
  }
}
