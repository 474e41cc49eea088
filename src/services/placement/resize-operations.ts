/** Builds the operations that enlarge and trim a reservation from the resources of one offer. Pure. */

import type { Random } from '../../base/random.js';
import {
  isReservedResource,
  type PortSelectionOptions,
  RemainingOffer,
  scalarToMilli,
} from '../../client/remaining-offer.js';
import { resized, withoutVolume } from '../../offers/resources/operations.js';
import { fromMilli } from '../../offers/resources/resource-value.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { ResourceShortage } from '../records/reservations.js';
import type { TaskTemplate } from '../spec/app-spec.js';
import { OfferDisks } from './offer-disks.js';
import {
  reservationContentsOf,
  type ScalarAmounts,
  type Shortfall,
  type Surplus,
  scalarKeyOf,
  volumeGrowthOf,
} from './reservation-sizing.js';
import { buildUnreserveOperations, isVolume, toVolumeResources } from './reserved-resources.js';

/**
 * Takes the whole shortfall from the offer's unreserved resources, or returns what the offer lacks. Reserving only a
 * part would withhold resources from other apps without letting this one start.
 */
export function takeShortfall(
  offer: mesos.Offer,
  { newVolumes, ports, scalars }: Shortfall,
  { instanceId, ...portSelection }: { readonly instanceId: string } & PortSelectionOptions,
): { readonly resources: readonly mesos.Resource[] } | { readonly missing: ResourceShortage } {
  const unreserved = (offer.resources ?? []).filter((one) => !isReservedResource(one) && one.revocable === undefined);
  const { missing, rest, taken } = takeAmounts(unreserved, scalars);
  const remaining = new RemainingOffer(rest);
  const disks = new OfferDisks(rest, remaining);
  const wanted = newVolumes.map(({ persistent }) => persistent);
  const unavailablePorts = ports.filter((port) => port !== undefined && !remaining.hasPort(port));
  const takenPorts = remaining.takePorts(ports, portSelection);
  const hasDisks = disks.holds(wanted, 0);
  if (missing.size === 0 && takenPorts !== undefined && hasDisks)
    return {
      resources: [...taken, ...takenPorts.resources, ...toVolumeResources(disks.take(wanted), newVolumes, instanceId)],
    };
  const missingPorts =
    takenPorts === undefined && unavailablePorts.length === 0
      ? ports.filter((port) => port === undefined)
      : unavailablePorts;
  return {
    missing: toResourceShortage({ scalars: missing, ports: missingPorts, newVolumes: hasDisks ? [] : newVolumes }),
  };
}

/** Converts a shortfall to the form of reports, which adds up all disks. */
export function toResourceShortage({ newVolumes, ports, scalars }: Shortfall): ResourceShortage {
  const amounts = {
    cpus: 0,
    mem: 0,
    gpus: 0,
    disk: newVolumes.reduce((sum, { persistent }) => sum + persistent.size, 0),
  };
  for (const [key, milli] of scalars)
    amounts[key === 'cpus' || key === 'mem' || key === 'gpus' ? key : 'disk'] += fromMilli(milli);
  return { ...amounts, ports: ports.map((port) => port ?? 0) };
}

/** Builds an UNRESERVE for the part of the surplus that is among the `offered` resources of the reservation. */
export function buildTrimOperations(
  offered: readonly mesos.Resource[],
  surplus: Surplus,
  random: Random,
): readonly mesos.Offer_Operation[] {
  const remaining = new RemainingOffer(offered);
  const ports = remaining.takePorts(
    surplus.ports.filter((port) => remaining.hasPort(port)),
    { random },
  );
  const resources = [...takeAmounts(offered, surplus.scalars).taken, ...(ports?.resources ?? [])];
  return resources.length === 0 ? [] : buildUnreserveOperations(resources);
}

/**
 * Builds GROW_VOLUME for each volume that is offered together with its additional disk space. The addition is computed
 * from the offered size, so a repetition cannot grow a volume twice.
 */
export function buildGrowOperations(
  offered: readonly mesos.Resource[],
  spec: TaskTemplate,
): readonly mesos.Offer_Operation[] {
  const operations: mesos.Offer_Operation[] = [];
  let available = offered;
  for (const { milli, volume } of volumeGrowthOf(spec, reservationContentsOf(offered))) {
    const { missing, rest } = takeAmounts(available, new Map([[scalarKeyOf(volume), milli]]));
    if (missing.size > 0) continue;
    available = rest;
    operations.push({
      type: 'GROW_VOLUME',
      grow_volume: { volume, addition: resized(withoutVolume(volume), milli) },
    });
  }
  return operations;
}

/** Takes as much of `amounts` as `resources` have outside their volumes. */
function takeAmounts(resources: readonly mesos.Resource[], amounts: ScalarAmounts) {
  const missing = new Map(amounts);
  const taken: mesos.Resource[] = [];
  const rest = resources.map((resource) => {
    const key = scalarKeyOf(resource);
    const wanted = isVolume(resource) ? 0 : (missing.get(key) ?? 0);
    const milli = Math.min(wanted, scalarToMilli(resource));
    if (milli === 0) return resource;
    taken.push(resized(resource, milli));
    if (milli === wanted) missing.delete(key);
    else missing.set(key, wanted - milli);
    return resized(resource, scalarToMilli(resource) - milli);
  });
  return { missing, rest, taken };
}
