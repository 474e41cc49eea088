/**
 * A running total of cpus, gpus, mem and disk, in thousandths, which avoids scanning many records. It is never negative
 * as long as only previously added resources are subtracted.
 */
import type { Resources } from '../../../../offers/resources/resources.js';

export class ResourceTally {
  cpus = 0;
  gpus = 0;
  mem = 0;
  disk = 0;
  /** The revocable part of the total. Undefined until revocable resources are first added. */
  revocable: ResourceTally | undefined;

  add(resources: Resources): void {
    this.#change(resources, 1);
  }

  subtract(resources: Resources): void {
    this.#change(resources, -1);
  }

  /** Returns the sum of `parts`. */
  static of(parts: Iterable<ResourceTally>): ResourceTally {
    const whole = new ResourceTally();
    for (const part of parts) whole.#merge(part);
    return whole;
  }

  #merge({ cpus, disk, gpus, mem, revocable }: ResourceTally): void {
    this.cpus += cpus;
    this.gpus += gpus;
    this.mem += mem;
    this.disk += disk;
    if (revocable !== undefined) this.#ofRevocable().#merge(revocable);
  }

  #change(resources: Resources, sign: 1 | -1): void {
    for (const { kind, milli } of resources.entries) {
      if (kind.type !== 'SCALAR') continue;
      this.#count(kind.name, sign * milli);
      if (kind.revocable) this.#ofRevocable().#count(kind.name, sign * milli);
    }
  }

  #ofRevocable(): ResourceTally {
    this.revocable ??= new ResourceTally();
    return this.revocable;
  }

  #count(name: string, milli: number): void {
    if (name === 'cpus') this.cpus += milli;
    else if (name === 'mem') this.mem += milli;
    else if (name === 'disk') this.disk += milli;
    else if (name === 'gpus') this.gpus += milli;
  }
}
