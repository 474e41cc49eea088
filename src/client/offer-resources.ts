/** Pure functions that select a task's resources from an offer, preserving the offer's resource format. */

import type { Random } from '../base/random.js';
import { fromMilli, toMilli } from '../offers/resources/resource-value.js';
import type * as mesos from '../wire/gen/mesos.js';
import { RemainingOffer, scalarToMilli } from './remaining-offer.js';

/** Requested amounts: `cpus` in cores, `mem` and `disk` in MB. */
export interface ScalarRequest {
  /** The number of CPUs, which may be fractional. */
  readonly cpus?: number | undefined;
  /** Memory, in MB. */
  readonly mem?: number | undefined;
  /** Disk space, in MB. */
  readonly disk?: number | undefined;
  /** The number of GPUs. */
  readonly gpus?: number | undefined;
}

/** Mesos scalars have a precision of one thousandth. */
const LOWEST: Random = { next: () => 0 };

/**
 * Selects scalar resources from an offer, reserved before unreserved. Never selects shared resources or volumes. With
 * `onLoan`, it selects only revocable resources; otherwise only non-revocable ones. Returns undefined if the offer is too small.
 */
export function takeScalars(
  offered: readonly mesos.Resource[],
  request: ScalarRequest,
  options: { readonly onLoan?: boolean | undefined } = {},
): mesos.Resource[] | undefined {
  const amounts = Object.entries(request) as [keyof ScalarRequest, number | undefined][];
  const milli = amounts.map(([name, amount]) => [name, toMilli(amount ?? 0)]);
  return new RemainingOffer(offered, options).takeScalars(Object.fromEntries(milli));
}

/** Ports selected from an offer, with the corresponding resources. */
export interface TakenPorts {
  /** The resources to add to the task. */
  readonly resources: mesos.Resource[];
  /** Selected port numbers, in request order. */
  readonly ports: readonly number[];
}

/**
 * Selects ports from an offer. In `wanted`, a number requests that port and undefined requests any. A number may appear
 * twice, for example for two protocols. Returns undefined if the ports are unavailable. Picks the lowest free ports
 * unless `random` is given, which lets a retry get different ones.
 */
export function takePorts(
  offered: readonly mesos.Resource[],
  wanted: readonly (number | undefined)[],
  random: Random = LOWEST,
): TakenPorts | undefined {
  return new RemainingOffer(offered).takePorts(wanted, { random });
}

export function hasPort({ ranges }: mesos.Resource, port: number): boolean {
  return ranges?.range?.some(({ begin, end }) => port >= Number(begin) && port <= Number(end)) === true;
}

/** Returns the amount of resource `name` that `takeScalars` can select from an offer. */
export function availableScalar(offered: readonly mesos.Resource[], name: string): number {
  const plain = offered.filter(
    ({ disk, name: other, revocable, shared, type }) =>
      other === name && type === 'SCALAR' && disk === undefined && revocable === undefined && shared === undefined,
  );
  return fromMilli(plain.reduce((sum, resource) => sum + scalarToMilli(resource), 0));
}
