/**
 * Tracks an offer's remaining disk space as new volumes are allocated. Each volume is on one disk, and a MOUNT disk is
 * always taken whole.
 */

import { assertPresent } from '../../base/assert.js';
import { isReservedResource, type RemainingOffer, scalarToMilli } from '../../client/remaining-offer.js';
import { fromMilli, toMilli } from '../../offers/resources/resource-value.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { PersistentVolume } from '../spec/common-spec.js';
import { valueMeetsConstraint } from './fixed-constraints.js';

const UNRESERVED = { reserved: false, unreserved: true };

/** A PATH or MOUNT disk. The root disk is tracked by `RemainingOffer`. */
interface Disk {
  readonly resource: mesos.Resource;
  readonly source: mesos.Resource_DiskInfo_Source;
  milli: number;
}

interface Part {
  readonly disk: Disk;
  readonly milli: number;
}

export class OfferDisks {
  readonly #remaining: RemainingOffer;
  /** Sorted smallest first, so that large disks remain for large volumes. */
  readonly #disks: readonly Disk[];

  constructor(offered: readonly mesos.Resource[], remaining: RemainingOffer) {
    this.#remaining = remaining;
    this.#disks = offered
      .flatMap((resource) => {
        const source = resource.disk?.source;
        const isFree = source !== undefined && !isReservedResource(resource) && resource.revocable === undefined;
        return isFree ? [{ resource, source, milli: scalarToMilli(resource) }] : [];
      })
      .sort((a, b) => a.milli - b.milli);
  }

  /** Whether all volumes fit. `sandbox` is the task's other root disk requirement, in thousandths of a MB. */
  holds(volumes: readonly PersistentVolume[], sandbox: number): boolean {
    const ofRoot = volumes.reduce((sum, { size, type }) => sum + (type === 'root' ? toMilli(size) : 0), sandbox);
    return ofRoot <= this.#remaining.free(UNRESERVED).disk && this.#choose(volumes) !== undefined;
  }

  /** Allocates a disk resource for each volume, in order. The caller must have checked that they fit. */
  take(volumes: readonly PersistentVolume[]): readonly mesos.Resource[] {
    const parts = assertPresent(this.#choose(volumes), 'a matching offer must have a disk for each volume');
    return volumes.map(({ size }, i) => {
      const part = parts.get(i);
      if (part === undefined)
        return assertPresent(
          this.#remaining.takeScalars({ disk: toMilli(size) }, UNRESERVED)?.[0],
          'the root disk must have enough space for the volume',
        );
      part.disk.milli -= part.milli;
      return { ...part.disk.resource, scalar: { value: fromMilli(part.milli) } };
    });
  }

  /**
   * Assigns disks to the non-root volumes, most constrained first. The result is keyed by index in `volumes`; undefined
   * if one does not fit.
   */
  #choose(volumes: readonly PersistentVolume[]): ReadonlyMap<number, Part> | undefined {
    const left = new Map(this.#disks.map((disk) => [disk, disk.milli]));
    const parts = new Map<number, Part>();
    const ordered = [...volumes.entries()]
      .filter(([, { type }]) => type !== 'root')
      .sort(([, a], [, b]) => b.constraints.length - a.constraints.length || b.size - a.size);
    for (const [i, volume] of ordered) {
      const found = [...left].find(([{ source }, milli]) => suits(volume, source, milli));
      if (found === undefined) return undefined;
      const [disk, free] = found;
      const milli = volume.type === 'mount' ? free : toMilli(volume.size);
      left.set(disk, free - milli);
      parts.set(i, { disk, milli });
    }
    return parts;
  }
}

function suits(volume: PersistentVolume, source: mesos.Resource_DiskInfo_Source, milli: number): boolean {
  const { constraints, maxSize = Number.POSITIVE_INFINITY, profileName, size, type } = volume;
  if (source.type !== type.toUpperCase() || source.profile !== profileName) return false;
  if (milli < toMilli(size) || milli > toMilli(maxSize)) return false;
  return constraints.every((constraint) => valueMeetsConstraint(constraint, (source.mount ?? source.path)?.root));
}
