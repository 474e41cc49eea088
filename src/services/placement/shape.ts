/**
 * Resource profiles: placement requirements that many apps share. An offer that is too small for a profile is too small
 * for all its apps, so ten thousand waiting apps need only a few hundred comparisons per offer.
 */

import type { AcceptedResources } from '../../client/offer-room.js';
import type { RejectReason } from '../core/view.js';
import type { AppSpec, Constraint, PersistentVolume } from '../spec/app-spec.js';
import { persistentVolumesOf, withMinimumCpus } from '../spec/app-traits.js';
import { type ContainerSupport, mayUseEngine, needsDockerSemantics, onlyOfEngine } from './engine-needs.js';
import type { Spot } from './field-value.js';
import { isFixed, isMet } from './fixed-constraints.js';
import { portNeedsOf } from './host-ports.js';
import type { OpenOffer } from './open-offer.js';

/** Scalar resource amounts, in thousandths of their unit. */
export interface Amounts {
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
}

export interface Shape {
  /** Identifies the profile. Apps with equal requirements have equal keys. */
  readonly key: string;
  readonly role: string;
  readonly accepted: AcceptedResources;
  readonly amounts: Amounts;
  /** Persistent volumes to create, in addition to `amounts.disk`. */
  readonly volumes: readonly PersistentVolume[];
  readonly anyPorts: number;
  readonly namedPorts: readonly number[];
  readonly fixed: readonly Constraint[];
  /** True if the app has a region or zone constraint. Other apps run only in the master's region. */
  readonly namesRegion: boolean;
  readonly mayWasteGpus: boolean;
  /** True if the app requires Docker Engine. */
  readonly needsEngine: boolean;
  /** What an agent that lacks Docker semantics needs to run the app. Undefined if it can run the app as it is. */
  readonly olderAgentNeeds: 'engine' | 'upgrade' | undefined;
}

const MILLI = 1000;
const GPU_LABEL = 'GPU_SCHEDULING_BEHAVIOR';
const shapes = new WeakMap<AppSpec, Shape>();

export function shapeOf(spec: AppSpec): Shape {
  const known = shapes.get(spec);
  if (known !== undefined) return known;
  const shape = makeShape(spec);
  shapes.set(spec, shape);
  return shape;
}

function makeShape(spec: AppSpec): Shape {
  const ports = portNeedsOf(spec).filter((need) => need !== null);
  const roles = spec.acceptedResourceRoles;
  const volumes = persistentVolumesOf(spec).map(({ persistent }) => persistent);
  const shape = {
    role: spec.role,
    accepted: {
      // Resources already reserved for a role cannot be reserved for it again.
      reserved: volumes.length === 0 && (roles?.some((role) => role !== '*') ?? true),
      unreserved: roles?.includes('*') ?? true,
    },
    amounts: {
      cpus: Math.round(withMinimumCpus(spec).cpus * MILLI),
      mem: Math.round(spec.mem * MILLI),
      disk: Math.round(spec.disk * MILLI),
      gpus: Math.round(spec.gpus * MILLI),
    },
    volumes,
    anyPorts: ports.filter((port) => port === undefined).length,
    namedPorts: [...new Set(ports.filter((port) => port !== undefined))],
    fixed: spec.constraints.filter(isFixed),
    namesRegion: spec.constraints.some(([field]) => field === '@region' || field === '@zone'),
    needsEngine: onlyOfEngine(spec).length > 0,
    olderAgentNeeds: olderAgentNeedsOf(spec),
    mayWasteGpus: spec.gpus > 0 || spec.labels[GPU_LABEL]?.toLowerCase() === 'unrestricted',
  };
  return { key: JSON.stringify(shape), ...shape };
}

function olderAgentNeedsOf(spec: AppSpec): Shape['olderAgentNeeds'] {
  if (!needsDockerSemantics(spec)) return undefined;
  return mayUseEngine(spec) ? 'engine' : 'upgrade';
}

/** Returns the minimum of each resource across `shapes`. An offer below any minimum fits none of them. */
export function leastOf(shapes: readonly Shape[]): Amounts {
  const least = (name: keyof Amounts) =>
    shapes.reduce((min, { amounts }) => Math.min(min, amounts[name]), Number.POSITIVE_INFINITY);
  return { cpus: least('cpus'), mem: least('mem'), disk: least('disk'), gpus: least('gpus') };
}

/**
 * Whether an instance fits the offer's remaining resources. Constraints that depend on other instances are not checked.
 */
export function fits(shape: Shape, offer: OpenOffer, region: string | undefined): boolean {
  const free = offer.room.free(shape.accepted);
  return (
    shape.amounts.cpus <= free.cpus &&
    shape.amounts.mem <= free.mem &&
    reasonAgainst(shape, offer, region) === undefined
  );
}

/** Whether the agent's region, attributes and Docker Engine suit the shape. `region` is the master's. */
export function mayRunOn(shape: Shape, spot: Spot, agent: ContainerSupport, region: string | undefined): boolean {
  if (!shape.namesRegion && region !== undefined && spot.region !== undefined && spot.region !== region) return false;
  const need = agent.lacksDockerSemantics === true ? shape.olderAgentNeeds : undefined;
  if (need === 'upgrade' || ((shape.needsEngine || need === 'engine') && agent.hasEngine !== true)) return false;
  return shape.fixed.length === 0 || shape.fixed.every((constraint) => isMet(constraint, spot));
}

/** Returns the first reason to reject the offer, in Marathon's order, or undefined if it fits. */
export function reasonAgainst(shape: Shape, offer: OpenOffer, region: string | undefined): RejectReason | undefined {
  const { accepted, amounts, namedPorts, volumes } = shape;
  const { kinds, room, spot } = offer;
  const isAccepted = (accepted.reserved && kinds.reserved) || (accepted.unreserved && kinds.unreserved);
  if (offer.role !== shape.role || !isAccepted) return 'UnfulfilledRole';
  if (!mayRunOn(shape, spot, offer, region)) return 'UnfulfilledConstraint';
  if (offer.isLeaving) return 'AgentMaintenance';
  const free = room.free(accepted);
  if (amounts.cpus > free.cpus) return 'InsufficientCpus';
  if (amounts.mem > free.mem) return 'InsufficientMemory';
  if (amounts.disk > free.disk) return 'InsufficientDisk';
  if (volumes.length > 0 && !offer.disks.holds(volumes, amounts.disk)) return 'InsufficientDisk';
  if (amounts.gpus > free.gpus) return 'InsufficientGpus';
  if (shape.anyPorts + namedPorts.length > free.ports) return 'InsufficientPorts';
  if (namedPorts.length > 0 && !namedPorts.every((port) => room.hasPort(port, accepted))) return 'InsufficientPorts';
  return offer.hasGpus && !shape.mayWasteGpus ? 'DeclinedScarceResources' : undefined;
}
