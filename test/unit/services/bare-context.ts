/** The context of a services core without a master, for tests of its indexes. */
import { seededRandom } from '../../../src/base/random.js';
import { OfferManager } from '../../../src/services/core/offers/offer-manager.js';
import { ServicesContext } from '../../../src/services/core/step/context.js';
import { StorageReconciler } from '../../../src/services/core/storage/storage-reconciler.js';
import { ReservationReconciler } from '../../../src/services/core/volumes/reservation-reconciler.js';
import { matchOffersInTimeSlices } from '../../../src/services/placement/matching/match-offers.js';
import { assignServicePorts } from '../../../src/services/spec/network/service-ports.js';

export function createContext(offers = new OfferManager()): ServicesContext {
  let ids = 0;
  const options = {
    random: seededRandom(1),
    uuid: () => String(++ids),
    match: matchOffersInTimeSlices,
    assignServicePorts,
  };
  return new ServicesContext(options, offers, new ReservationReconciler(new StorageReconciler()), () => undefined);
}
