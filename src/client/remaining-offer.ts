/**
 * Tracks the remaining resources of an offer as tasks are assigned to it. Scalars are stored in thousandths, as in
 * Mesos. Ports are stored as ranges, so the cost does not depend on their number. Shared resources and volumes are
 * ignored.
 */

import { assertPresent } from '../base/assert.js';
import type { Random } from '../base/random.js';
import { countValuesInRanges, fromMilli, MILLI } from '../offers/resources/resource-value.js';
import type * as mesos from '../wire/gen/mesos.js';

export type ScalarName = 'cpus' | 'mem' | 'disk' | 'gpus';

/** Which kinds of resources a task accepts. If it accepts both, reserved resources are used first. */
export interface AcceptedReservationKinds {
  readonly reserved: boolean;
  readonly unreserved: boolean;
}

export const RESERVED_AND_UNRESERVED: AcceptedReservationKinds = { reserved: true, unreserved: true };

/** Remaining scalars in thousandths, and the number of remaining ports. */
export type FreeAmounts = Readonly<Record<ScalarName | 'ports', number>>;

export interface PortSelectionOptions {
  readonly random: Random;
  readonly accepted?: AcceptedReservationKinds | undefined;
  /** Returns true for ports to avoid if others are available. */
  readonly isLastChoice?: ((port: number) => boolean) | undefined;
  /**
   * Ports that other tasks request by number. They are the last resort, even after the ports that `isLastChoice`
   * matches.
   */
  readonly fixedPorts?: ReadonlySet<number> | undefined;
}

interface ScalarSource {
  readonly resource: mesos.Resource;
  readonly isReserved: boolean;
  milli: number;
}

interface PortSource {
  readonly resource: mesos.Resource;
  readonly isReserved: boolean;
  /** Inclusive port ranges as a flat list: begin, end, begin, end. */
  ranges: number[];
  count: number;
}

const NOTHING = { cpus: 0, mem: 0, disk: 0, gpus: 0, ports: 0 };
/** Number of candidates to examine before accepting a port that `isLastChoice` would avoid. */
const PORT_TRIES = 8;

export class RemainingOffer {
  readonly #reserved = { ...NOTHING };
  readonly #unreserved = { ...NOTHING };
  readonly #all = { ...NOTHING };
  readonly #scalars: Readonly<Record<ScalarName, ScalarSource[]>> = { cpus: [], mem: [], disk: [], gpus: [] };
  readonly #ports: PortSource[] = [];

  constructor(offered: readonly mesos.Resource[], { onLoan = false }: { readonly onLoan?: boolean | undefined } = {}) {
    for (const isReserved of [true, false])
      for (const resource of offered) if (isReservedResource(resource) === isReserved) this.#add(resource, onLoan);
  }

  #add(resource: mesos.Resource, onLoan: boolean): void {
    const { disk, name, revocable, shared, type } = resource;
    if (disk !== undefined || shared !== undefined) return;
    const isReserved = isReservedResource(resource);
    if (type === 'SCALAR' && isScalarName(name) && (revocable !== undefined) === onLoan) {
      const milli = scalarToMilli(resource);
      this.#scalars[name].push({ resource, isReserved, milli });
      this.#count(name, isReserved, milli);
    }
    if (type === 'RANGES' && name === 'ports' && revocable === undefined) {
      const ranges = (resource.ranges?.range ?? []).flatMap(({ begin, end }) => [Number(begin), Number(end)]);
      const count = countValuesInRanges(ranges);
      this.#ports.push({ resource, isReserved, ranges, count });
      this.#count('ports', isReserved, count);
    }
  }

  #count(name: ScalarName | 'ports', isReserved: boolean, change: number): void {
    const amounts = isReserved ? this.#reserved : this.#unreserved;
    amounts[name] += change;
    this.#all[name] += change;
  }

  /** Returns the remaining amounts of the accepted kinds of resources. */
  free({ reserved, unreserved }: AcceptedReservationKinds = RESERVED_AND_UNRESERVED): FreeAmounts {
    if (reserved) return unreserved ? this.#all : this.#reserved;
    return unreserved ? this.#unreserved : NOTHING;
  }

  hasPort(port: number, accepted: AcceptedReservationKinds = RESERVED_AND_UNRESERVED): boolean {
    return this.#sourceOf(port, accepted) !== undefined;
  }

  /** Iterates over the remaining ports. */
  *ports(): Iterable<number> {
    for (const { ranges } of this.#ports)
      for (let i = 0; i < ranges.length; i += 2)
        for (let port = ranges[i] ?? 0; port <= (ranges[i + 1] ?? 0); port++) yield port;
  }

  /** Takes the requested amounts, given in thousandths. Takes nothing and returns undefined if any is insufficient. */
  takeScalars(
    request: Partial<Readonly<Record<ScalarName, number>>>,
    accepted: AcceptedReservationKinds = RESERVED_AND_UNRESERVED,
  ): mesos.Resource[] | undefined {
    const names = Object.keys(request) as ScalarName[];
    const free = this.free(accepted);
    if (names.some((name) => (request[name] ?? 0) > free[name])) return undefined;
    const taken: mesos.Resource[] = [];
    for (const name of names) {
      let missing = request[name] ?? 0;
      for (const source of this.#scalars[name]) {
        if (missing <= 0) break;
        const part = isAccepted(source, accepted) ? Math.min(missing, source.milli) : 0;
        if (part <= 0) continue;
        taken.push({ ...source.resource, scalar: { value: fromMilli(part) } });
        source.milli -= part;
        missing -= part;
        this.#count(name, source.isReserved, -part);
      }
    }
    return taken;
  }

  /** Takes the requested ports from the remaining offer. See `takePorts` in offer-resources.ts. */
  takePorts(
    wanted: readonly (number | undefined)[],
    choice: PortSelectionOptions,
  ): { readonly resources: mesos.Resource[]; readonly ports: readonly number[] } | undefined {
    const { accepted = RESERVED_AND_UNRESERVED } = choice;
    const named = new Set(wanted.filter((port) => port !== undefined));
    for (const port of named) if (!this.hasPort(port, accepted)) return undefined;
    const others = wanted.filter((port) => port === undefined).length;
    if (named.size + others > this.free(accepted).ports) return undefined;

    const taken = new Map<number, mesos.Resource>();
    const take = (port: number, source: PortSource) => {
      this.#remove(port, source);
      taken.set(port, source.resource);
      return port;
    };
    for (const port of named) {
      const source = this.#sourceOf(port, accepted);
      if (source !== undefined) take(port, source);
    }
    const ports = wanted.map((port) => port ?? this.#takeAny(choice, accepted, take));
    const resources = [...taken]
      .sort(([left], [right]) => left - right)
      .map(([port, source]): mesos.Resource => ({ ...source, ranges: { range: [{ begin: port, end: port }] } }));
    return { resources, ports };
  }

  #takeAny(
    { fixedPorts, isLastChoice, random }: PortSelectionOptions,
    accepted: AcceptedReservationKinds,
    take: (port: number, source: PortSource) => number,
  ): number {
    const free = this.#ports.find((candidate) => candidate.count > 0 && isAccepted(candidate, accepted));
    const source = assertPresent(free, 'the free port count must match the port ranges');
    const start = Math.floor(random.next() * source.count);
    let fallback: number | undefined;
    for (let i = 0, tries = 0; i < source.count && tries < PORT_TRIES; i++) {
      const port = nthPort(source.ranges, (start + i) % source.count);
      if (fixedPorts?.has(port)) continue;
      if (!isLastChoice?.(port)) return take(port, source);
      fallback ??= port;
      tries++;
    }
    return take(fallback ?? nthPort(source.ranges, start), source);
  }

  #sourceOf(port: number, accepted: AcceptedReservationKinds): PortSource | undefined {
    return this.#ports.find((source) => isAccepted(source, accepted) && rangeOf(source.ranges, port) >= 0);
  }

  #remove(port: number, source: PortSource): void {
    const at = rangeOf(source.ranges, port);
    const [begin = port, end = port] = source.ranges.slice(at, at + 2);
    const left = [...(begin < port ? [begin, port - 1] : []), ...(port < end ? [port + 1, end] : [])];
    source.ranges.splice(at, 2, ...left);
    source.count--;
    this.#count('ports', source.isReserved, -1);
  }
}

/** Converts a scalar to thousandths, rounding down so that an offer is never overestimated. */
export function scalarToMilli({ scalar }: mesos.Resource): number {
  return Math.floor((scalar?.value ?? 0) * MILLI + 1e-6);
}

export function isReservedResource({ reservations, role }: mesos.Resource): boolean {
  return (reservations?.length ?? 0) > 0 || (role !== undefined && role !== '*');
}

function isAccepted({ isReserved }: { readonly isReserved: boolean }, accepted: AcceptedReservationKinds): boolean {
  return isReserved ? accepted.reserved : accepted.unreserved;
}

function isScalarName(name: string): name is ScalarName {
  return name === 'cpus' || name === 'mem' || name === 'disk' || name === 'gpus';
}

/** Returns the index of the range that contains `port`, or -1. */
function rangeOf(ranges: readonly number[], port: number): number {
  for (let i = 0; i < ranges.length; i += 2) if ((ranges[i] ?? 0) <= port && port <= (ranges[i + 1] ?? 0)) return i;
  return -1;
}

/** Returns the port at zero-based position `n`, which must be less than the number of ports. */
function nthPort(ranges: readonly number[], n: number): number {
  let left = n;
  let i = 0;
  for (; i + 2 < ranges.length; i += 2) {
    const count = (ranges[i + 1] ?? 0) - (ranges[i] ?? 0) + 1;
    if (left < count) break;
    left -= count;
  }
  return (ranges[i] ?? 0) + left;
}
