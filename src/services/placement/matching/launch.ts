/** Allocates an instance's resources from an offer and builds its task. */

import { assertPresent } from '../../../base/assert.js';
import { withoutVolume } from '../../../offers/resources/operations.js';
import type { InstancePlacement } from '../../records/instances.js';
import { agentVolumesOf, volumeClassOf } from '../../spec/network-volumes.js';
import { hostPortRequirements } from '../host-ports.js';
import type { OpenOffer } from '../open-offer.js';
import type { PlacedTask, PlacementInput } from '../placement.js';
import {
  buildReserveOperations,
  placedVolumesOf,
  type ReservationOwner,
  toVolumeResources,
} from '../reserved-resources.js';
import { resourceProfileOf } from '../resource-profile.js';
import type { ConstraintValues } from '../spread.js';
import { buildTaskOrTaskGroup } from '../task/task-group.js';
import type { TaskBuildInput } from '../task/task-info.js';
import { withProjectVolumes } from '../task/task-volumes.js';
import type { QueueItem } from './queue-item.js';

const NO_PORTS: InstancePlacement['ports'] = [];

interface TaskToPlace extends Pick<QueueItem, 'demand' | 'next'> {
  /** Returns additional environment variables, which may depend on the assigned ports. */
  readonly envOf?: (place: InstancePlacement) => Readonly<Record<string, string>>;
}

/** Places the app's next waiting instance on the offer. The caller must have checked that it fits. */
export function placeOnOffer(
  { demand, envOf, next }: TaskToPlace,
  offer: OpenOffer,
  values: ConstraintValues,
  input: PlacementInput,
): PlacedTask {
  const { at, fixedPorts, isPortCoolingDown, random } = input;
  const { accepted, amounts, sharedVolumes, volumes } = resourceProfileOf(demand.spec);
  const { agentId, features, id: offerId, remaining, agentProperties } = offer;
  const waiting = assertPresent(next, 'an app selected for placement must have a waiting task');
  const needs = hostPortRequirements(demand.spec);
  const scalars = assertPresent(
    remaining.takeScalars(amounts, accepted),
    'a matching offer must have the required scalar resources',
  );
  const wanted = needs.filter((need) => need !== null);
  const isLastChoice = (port: number) => isPortCoolingDown(agentId, port);
  const taken = assertPresent(
    remaining.takePorts(wanted, { accepted, fixedPorts, random, isLastChoice }),
    'a matching offer must have the required ports',
  );
  let count = 0;
  const place: InstancePlacement = {
    agentId,
    host: agentProperties.host,
    region: agentProperties.region,
    zone: agentProperties.zone,
    values,
    ports: needs.length === 0 ? NO_PORTS : needs.map((need) => (need === null ? null : (taken.ports[count++] ?? null))),
    launchedAt: at,
    containers: demand.spec.pod?.containers.map(({ name }) => name),
    ...(demand.delegatesCheck === true && { hasDelegatedCheck: true }),
  };
  const { instanceId, memberIndex, taskId } = waiting;
  const buildInput = {
    demand,
    waiting: envOf === undefined ? waiting : { ...waiting, extraEnv: { ...waiting.extraEnv, ...envOf(place) } },
    place,
    features,
    resources: [...scalars, ...taken.resources],
    random,
  };
  const demandId = demand.id;
  // No reservation is needed for a task without volumes, or for a job run that has only shared volumes.
  if (volumes.length === 0 && (sharedVolumes.length === 0 || demand.traits?.isLongRunning !== true)) {
    const { group, task } = buildTaskOrTaskGroup(withProjectVolumes(buildInput, offer, input));
    const spec = buildInput.waiting.extraEnv === undefined ? demand.spec : undefined;
    return { demandId, instanceId, taskId, offerId, place, task, group, spec };
  }
  const reserver = assertPresent(input.reserver, 'the reserver must be set when placing persistent volumes');
  const { operations, placed, resources } = newVolumes(buildInput, offer, { ...reserver, instanceId, memberIndex });
  return {
    demandId,
    instanceId,
    taskId,
    offerId,
    operations,
    memberIndex,
    isDeferred: demand.spec.volumeClasses !== undefined,
    place: { ...place, volumes: placed },
    ...buildTaskOrTaskGroup(withProjectVolumes({ ...buildInput, resources }, offer, input)),
  };
}

/**
 * Builds the RESERVE and CREATE operations for the first task of a resident instance. `buildInput` excludes the
 * volumes, which must be known to fit. A volume with a class is created later, once it is attached.
 */
function newVolumes(buildInput: TaskBuildInput, offer: OpenOffer, reserver: ReservationOwner) {
  const { spec } = buildInput.demand;
  const wanted = agentVolumesOf(spec);
  const disks = offer.disks.take(wanted.map(({ persistent }) => persistent));
  const volumes = toVolumeResources(disks, wanted, reserver.instanceId);
  const own = volumes.map((one) =>
    volumeClassOf(spec, one.disk?.volume?.container_path ?? '') ? withoutVolume(one) : one,
  );
  const reserved = buildReserveOperations([...buildInput.resources, ...own], { ...reserver, role: spec.role });
  return { ...reserved, placed: placedVolumesOf(volumes) };
}
