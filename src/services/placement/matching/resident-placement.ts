/**
 * Places resident instances on the agents that offer their existing volumes. Constraints are ignored,
 * because only `core/storage` moves data.
 */

import type { Random } from '../../../base/random.js';
import { RemainingOffer } from '../../../client/remaining-offer.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { InstancePlacement } from '../../records/instances.js';
import type { OfferRejectionCount } from '../../records/queues.js';
import { persistentVolumesOf } from '../../spec/app-traits.js';
import { constraintValuesOf } from '../field-value.js';
import { markOfferUsed, type OpenOffer } from '../open-offer.js';
import type { PlacedTask, PlacementDemand, PlacementInput, WaitingResidentTask } from '../placement.js';
import { assignReservedPorts, fitsReservation, reservationContentsOf } from '../reservation-sizing.js';
import { placedVolumesOf, reservedResourcesByInstance } from '../reserved-resources.js';
import { findMissingFeature, hasSharedVolumes, resourceProfileOf } from '../resource-profile.js';
import { buildTaskOrTaskGroup } from '../task/task-group.js';
import { withProjectVolumes } from '../task/task-volumes.js';

interface OfferedReservation {
  readonly offer: OpenOffer;
  readonly resources: mesos.Resource[];
}

export class ResidentPlacement {
  /** Rejection reasons by demand id, for demands with an instance that could not be placed. */
  readonly rejects = new Map<string, readonly OfferRejectionCount[]>();
  readonly #input: PlacementInput;
  /** Offered reservations, keyed by "AGENT_ID INSTANCE_ID". */
  readonly #reservations = new Map<string, OfferedReservation>();

  constructor(offers: readonly OpenOffer[], input: PlacementInput) {
    this.#input = input;
    for (const offer of offers)
      for (const [instanceId, { resources }] of reservedResourcesByInstance(offer.offer))
        this.#reservations.set(`${offer.agentId} ${instanceId}`, { offer, resources });
  }

  /** Places an instance on its reservation. Returns undefined if it must keep waiting. */
  place(demand: PlacementDemand, returning: WaitingResidentTask): PlacedTask | undefined {
    const { at, offers, random } = this.#input;
    const { instanceId, taskId, home: before } = returning;
    const home = this.#reservations.get(`${before.agentId} ${instanceId}`);
    const isWhole = home !== undefined && hasSharedVolumes(resourceProfileOf(demand.spec), home.offer);
    const taken = !isWhole ? undefined : takeTaskResources(home, demand, before, random);
    if (home === undefined || home.offer.isLeaving || taken === undefined) {
      const reason = home?.offer.isLeaving === true ? 'AgentMaintenance' : 'NoCorrespondingReservationFound';
      this.rejects.set(demand.id, [{ reason, declined: offers.length, processed: offers.length }]);
      return undefined;
    }
    const { offer } = home;
    const { ports, resources } = taken;
    if (findMissingFeature(resourceProfileOf(demand.spec), offer, true) !== undefined) {
      this.rejects.set(demand.id, [{ reason: 'UnfulfilledConstraint', declined: 1, processed: 1 }]);
      return undefined;
    }
    const { features, id: offerId, agentProperties } = offer;
    const { host, region, zone } = agentProperties;
    const fields = demand.spec.constraints.map(([field]) => field);
    const containers = demand.spec.pod?.containers.map(({ name }) => name);
    const place: InstancePlacement = {
      ...before,
      host,
      region,
      zone,
      values: constraintValuesOf(agentProperties, fields),
      ports,
      volumes: placedVolumesOf(resources),
      launchedAt: at,
      containers,
    };
    markOfferUsed(offer);
    const task = {
      demand,
      waiting: returning,
      place,
      features,
      resources,
      random,
    };
    const tasks = buildTaskOrTaskGroup(withProjectVolumes(task, offer, this.#input));
    return { demandId: demand.id, instanceId, taskId, offerId, place, ...tasks, configId: demand.configId };
  }
}

/**
 * Takes the task's resources from its reservation, which may hold more during an update. Returns undefined unless all
 * of them are offered. A task that started without a volume would mistake the empty directory for its data.
 */
function takeTaskResources(
  { resources }: OfferedReservation,
  { spec }: PlacementDemand,
  last: InstancePlacement,
  random: Random,
) {
  const sizing = { contents: reservationContentsOf(resources), lastPorts: last.ports, specs: [] };
  const hasVolumes = persistentVolumesOf(spec).every(({ containerPath }) => sizing.contents.volumes.has(containerPath));
  if (!hasVolumes || !fitsReservation(spec, sizing)) return undefined;
  const remaining = new RemainingOffer(resources);
  const ports = assignReservedPorts(spec, sizing).map((port) => port ?? null);
  const scalars = remaining.takeScalars(resourceProfileOf(spec).amounts);
  const hostPorts = remaining.takePorts(
    ports.filter((port) => port !== null),
    { random },
  );
  const volumes = persistentVolumesOf(spec).flatMap(
    ({ containerPath }) => sizing.contents.volumes.get(containerPath) ?? [],
  );
  return scalars && hostPorts && { ports, resources: [...scalars, ...hostPorts.resources, ...volumes] };
}
