/**
 * Dense vectors of scalar quantities in thousandths, which the ledger adds and compares instead of `Resources`. The
 * allocator's single `ScalarNameIndex` maps each name to the same index in every vector. Names are interned on first use
 * and never removed; agents announce only a handful.
 */
import { STANDARD_RESOURCE_NAMES, STANDARD_SCALAR_COUNT } from '../resources/resource-kind.js';
import type { Resources } from '../resources/resources.js';

export class ScalarNameIndex {
  readonly #indexOfName = new Map<string, number>();
  readonly names: string[] = [];
  /** By name index: 1 if the resource is excluded from fair sharing. */
  readonly excluded: number[] = [];
  readonly #excludedNames: ReadonlySet<string>;

  constructor(excludedNames: ReadonlySet<string>) {
    this.#excludedNames = excludedNames;
    // Intern the standard names first, so that their indexes match `STANDARD_RESOURCE_NAMES`.
    for (const name of STANDARD_RESOURCE_NAMES.slice(0, STANDARD_SCALAR_COUNT)) this.indexOf(name);
  }

  get size(): number {
    return this.names.length;
  }

  /** Returns the index of `name`, assigning one on first use. */
  indexOf(name: string): number {
    const known = this.#indexOfName.get(name);
    if (known !== undefined) return known;
    const index = this.names.length;
    this.names.push(name);
    this.excluded.push(this.#excludedNames.has(name) ? 1 : 0);
    this.#indexOfName.set(name, index);
    return index;
  }
}

/** A vector of scalar amounts, in thousandths. Indexes beyond its length read as 0. */
export class Quantities {
  values = new Float64Array(4);

  get(index: number): number {
    return this.values[index] ?? 0;
  }

  set(index: number, milli: number): void {
    this.#reserve(index + 1);
    this.values[index] = milli;
  }

  add(index: number, milli: number): void {
    this.#reserve(index + 1);
    this.values[index] = (this.values[index] ?? 0) + milli;
  }

  /** Adds `sign * delta` in place. */
  addAll(delta: Quantities, sign: 1 | -1): void {
    const from = delta.values;
    this.#reserve(from.length);
    const to = this.values;
    for (let i = 0; i < from.length; i++) to[i] = (to[i] ?? 0) + sign * (from[i] ?? 0);
  }

  /** Overwrites this vector with `other`. */
  copy(other: Quantities): void {
    this.clear();
    this.addAll(other, 1);
  }

  /** Subtracts `delta` in place, clamping each component at 0. */
  subtractClamped(delta: Quantities): void {
    const to = this.values;
    for (let i = 0; i < to.length; i++) to[i] = Math.max(0, (to[i] ?? 0) - delta.get(i));
  }

  /** Zeroes all components. A loop is faster than `fill` for so few values. */
  clear(): void {
    const { values } = this;
    for (let i = 0; i < values.length; i++) values[i] = 0;
  }

  /** Sets the four standard scalars and zeroes all others. */
  setStandard(cpus: number, mem: number, disk: number, gpus: number): void {
    const { values } = this;
    values[0] = cpus;
    values[1] = mem;
    values[2] = disk;
    values[3] = gpus;
    for (let i = STANDARD_SCALAR_COUNT; i < values.length; i++) values[i] = 0;
  }

  /** Whether no component is positive. */
  get isEmpty(): boolean {
    return this.values.every((milli) => milli <= 0);
  }

  get isZero(): boolean {
    return this.values.every((milli) => milli === 0);
  }

  #reserve(size: number): void {
    if (size <= this.values.length) return;
    const grown = new Float64Array(size + 4);
    grown.set(this.values);
    this.values = grown;
  }
}

/** The scalars of a `Resources`, split into the categories that the ledger tracks. A shared volume counts once. */
export interface CategorizedQuantities {
  readonly all: Quantities;
  readonly reserved: Quantities;
  /** Unreserved, non-revocable amounts, which count against quota. */
  readonly quotaScalars: Quantities;
  readonly revocable: Quantities;
  /** If true, `reserved` and `revocable` are zero. */
  readonly isPlain: boolean;
}

/** A reusable buffer for amounts that are consumed immediately. */
export class CategorizedQuantitiesBuffer implements CategorizedQuantities {
  readonly all = new Quantities();
  readonly reserved = new Quantities();
  readonly quotaScalars = new Quantities();
  readonly revocable = new Quantities();
  isPlain = true;

  constructor(private readonly names: ScalarNameIndex) {}

  /** Overwrites the buffer with the scalars of `resources`. */
  take(resources: Resources): this {
    const standard = resources.standardMilli;
    if (standard === undefined) return this.#takeEach(resources);
    return this.takeStandard(standard[0] ?? 0, standard[1] ?? 0, standard[2] ?? 0, standard[3] ?? 0);
  }

  /** Overwrites the buffer with unreserved, non-revocable standard scalars, in `STANDARD_RESOURCE_NAMES` order. */
  takeStandard(cpus: number, mem: number, disk: number, gpus: number): this {
    this.all.setStandard(cpus, mem, disk, gpus);
    this.quotaScalars.setStandard(cpus, mem, disk, gpus);
    if (!this.isPlain) {
      this.reserved.clear();
      this.revocable.clear();
      this.isPlain = true;
    }
    return this;
  }

  /** Subtracts `other` in place. */
  subtract(other: CategorizedQuantitiesBuffer): this {
    this.all.addAll(other.all, -1);
    this.quotaScalars.addAll(other.quotaScalars, -1);
    this.reserved.addAll(other.reserved, -1);
    this.revocable.addAll(other.revocable, -1);
    this.isPlain &&= other.isPlain;
    return this;
  }

  #takeEach(resources: Resources): this {
    this.isPlain = false;
    this.all.clear();
    this.reserved.clear();
    this.quotaScalars.clear();
    this.revocable.clear();
    for (const { kind, milli } of resources.entries) {
      if (kind.type !== 'SCALAR') continue;
      const index = this.names.indexOf(kind.name);
      this.all.add(index, milli);
      if (kind.reservations.length > 0) this.reserved.add(index, milli);
      else if (!kind.revocable) this.quotaScalars.add(index, milli);
      if (kind.revocable) this.revocable.add(index, milli);
    }
    return this;
  }
}

/** Standard scalar amounts per slot, stored contiguously for cache locality. */
export class StandardScalarTable {
  /** A row that starts with NaN has no standard amounts. */
  #values = new Float64Array(64 * STANDARD_SCALAR_COUNT);

  /** Stores the amounts for `slot`. Undefined or non-standard resources mark the row as unknown. */
  set(slot: number, resources: Resources | undefined): void {
    const base = slot * STANDARD_SCALAR_COUNT;
    if (base >= this.#values.length) {
      const grown = new Float64Array((base + STANDARD_SCALAR_COUNT) * 2);
      grown.set(this.#values);
      this.#values = grown;
    }
    const standard = resources?.standardMilli;
    for (let i = 0; i < STANDARD_SCALAR_COUNT; i++) this.#values[base + i] = standard?.[i] ?? Number.NaN;
  }

  /** Reads a row into `measure`. Returns false if the row is unknown. */
  take(slot: number, measure: CategorizedQuantitiesBuffer): boolean {
    const base = slot * STANDARD_SCALAR_COUNT;
    const cpus = this.#values[base] ?? Number.NaN;
    if (Number.isNaN(cpus)) return false;
    measure.takeStandard(cpus, this.#values[base + 1] ?? 0, this.#values[base + 2] ?? 0, this.#values[base + 3] ?? 0);
    return true;
  }
}

/**
 * The cluster's total resources, which are the denominators of dominant shares. `version` increases with every change.
 */
export class ClusterTotals {
  readonly all = new Quantities();
  readonly revocable = new Quantities();
  version = 0;

  change(measure: CategorizedQuantities, sign: 1 | -1): void {
    this.all.addAll(measure.all, sign);
    if (!measure.isPlain) this.revocable.addAll(measure.revocable, sign);
    this.version++;
  }
}

/** Adds (1) or subtracts (-1) the scalars of `resources`. */
export function addScalars(sum: Quantities, names: ScalarNameIndex, resources: Resources, sign: 1 | -1): void {
  for (const { kind, milli } of resources.entries)
    if (kind.type === 'SCALAR') sum.add(kind.standard >= 0 ? kind.standard : names.indexOf(kind.name), sign * milli);
}
