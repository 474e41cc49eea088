/** Divides the resources of an offer among tasks. */
import { isDeepStrictEqual } from 'node:util';
import { MesoError } from '../base/error.js';
import { hasPort, type ScalarRequest, type TakenPorts, takePorts } from '../client/offer-resources.js';
import { isReservedResource, scalarToMilli } from '../client/remaining-offer.js';
import { fromMilli, toMilli } from '../offers/resources/resource-value.js';
import type * as mesos from '../wire/gen/mesos.js';

/** The labels that identify a reservation. */
export type Labels = Readonly<Record<string, string>>;

/** The resources that a task needs. */
export interface Needs extends ScalarRequest {
  /** Port numbers, with 0 for any port. */
  readonly ports?: readonly number[] | undefined;
  /** Other scalars by name. */
  readonly custom?: Readonly<Record<string, number>> | undefined;
  /** Selects the resources whose reservation has exactly these labels. */
  readonly reservation?: Labels | undefined;
  /** The id of a persistent volume to add. */
  readonly volume?: string | undefined;
}

/** The resources of one task, its ports in the requested order, and its executor. */
export type Taken = TakenPorts & { readonly executor?: mesos.ExecutorInfo };

/** The resources that remain of an offer, apart from shared or revocable ones. */
export class OfferResources {
  /** Changes replace this list, so restoring an earlier one undoes them. */
  protected left: readonly mesos.Resource[];

  constructor(resources: readonly mesos.Resource[]) {
    this.left = resources.filter(({ revocable, shared }) => !revocable && !shared);
  }

  /**
   * Takes resources for one task, preferring reserved ones and the lowest free ports. Returns undefined, and takes
   * nothing, if they do not suffice.
   */
  take(needs: Needs): Taken | undefined {
    return this.takeWhere(needs, () => true);
  }

  protected takeWhere(needs: Needs, accepts: (resource: mesos.Resource) => boolean): Taken | undefined {
    const { cpus, custom, disk, gpus, mem, ports = [], reservation, volume } = needs;
    const left = this.left.map((one) => ({ ...one })).sort((a, b) => +isReservedResource(b) - +isReservedResource(a));
    const usable = left.filter((one) => accepts(one) && (!reservation || hasLabels(one, reservation)));
    const amounts = Object.entries({ cpus, mem, disk, gpus, ...custom });
    const scalars = amounts.map(([name, amount]) => subtractScalar(usable, name, amount ?? 0));
    const wanted = ports.map((port) => port || undefined);
    const taken = takePorts(usable, wanted);
    const volumes = usable.filter((one) => volume !== undefined && one.disk?.persistence?.id === volume);
    if (!taken || scalars.includes(undefined) || (volume !== undefined && volumes.length === 0)) return undefined;
    this.left = left
      .filter((one) => !volumes.includes(one))
      .map((one) => taken.ports.reduce(withoutPort, one))
      .filter(({ ranges, scalar }) => scalar?.value !== 0 && ranges?.range?.length !== 0);
    return { ...taken, resources: [...scalars.flatMap((parts) => parts ?? []), ...taken.resources, ...volumes] };
  }
}

/** Reduces `sources` in place, and returns the parts, or undefined if they do not suffice. */
function subtractScalar(sources: mesos.Resource[], name: string, amount: number): mesos.Resource[] | undefined {
  if (!(amount >= 0)) throw new MesoError('BAD_INPUT', `cannot take ${amount} ${name}: expected a number from 0`);
  const parts: mesos.Resource[] = [];
  let missing = toMilli(amount);
  for (const source of sources) {
    const part = source.name === name && !source.disk ? Math.min(missing, scalarToMilli(source)) : 0;
    if (part <= 0) continue;
    parts.push({ ...source, scalar: { value: fromMilli(part) } });
    Object.assign(source, { scalar: { value: fromMilli(scalarToMilli(source) - part) } });
    missing -= part;
  }
  return missing === 0 ? parts : undefined;
}

function withoutPort(resource: mesos.Resource, port: number): mesos.Resource {
  if (resource.name !== 'ports' || !hasPort(resource, port)) return resource;
  const parts = resource.ranges?.range?.flatMap(({ begin, end }) => [
    { begin, end: Math.min(Number(end), port - 1) },
    { begin: Math.max(Number(begin), port + 1), end },
  ]);
  return { ...resource, ranges: { range: parts?.filter(({ begin, end }) => begin <= end) } };
}

export function hasLabels({ reservation, reservations }: mesos.Resource, labels: Labels): boolean {
  const own = (reservations?.at(-1) ?? reservation)?.labels?.labels ?? [];
  return isDeepStrictEqual(Object.fromEntries(own.map(({ key, value = '' }) => [key, value])), { ...labels });
}

/** The master accepts `reservations` from every framework, but not together with the older fields. */
export function withReservations(resource: mesos.Resource, stack: mesos.Resource['reservations']): mesos.Resource {
  return { ...resource, role: undefined, reservation: undefined, reservations: stack };
}
