/**
 * The resources that each client holds on one agent, looked up on every offer. Most agents have one or two clients, so
 * a flat array beats a Map: no hashing, and only one object to fetch. Standard scalar amounts are stored inline, so
 * removing an agent need not read its `Resources` objects.
 */
import type { Resources } from '../resources/resources.js';
import type { Measure } from './quantities.js';

/**
 * Array elements per client: slot, resources and four standard scalars. The first scalar is `NOT_STANDARD` if other
 * kinds of resources are present.
 */
const WIDTH = 6;
const NOT_STANDARD = -1;

export class Holdings {
  readonly #places: (number | Resources)[] = [];

  /** Returns the client's role-tagged resources, or undefined if it holds none. */
  get(clientSlot: number): Resources | undefined {
    const place = this.#find(clientSlot);
    return place < 0 ? undefined : this.#resourcesAt(place);
  }

  has(clientSlot: number): boolean {
    return this.#find(clientSlot) >= 0;
  }

  set(clientSlot: number, resources: Resources): void {
    const found = this.#find(clientSlot);
    const place = found < 0 ? this.#places.length : found;
    const standard = resources.standardMilli;
    // Assign in index order, so that the array grows without holes.
    this.#places[place] = clientSlot;
    this.#places[place + 1] = resources;
    this.#places[place + 2] = standard === undefined ? NOT_STANDARD : (standard[0] ?? 0);
    for (let i = 1; i < WIDTH - 2; i++) this.#places[place + 2 + i] = standard?.[i] ?? 0;
  }

  delete(clientSlot: number): void {
    const place = this.#find(clientSlot);
    if (place < 0) return;
    const last = this.#places.length - WIDTH;
    for (let i = 0; i < WIDTH; i++) this.#places[place + i] = this.#places[last + i] as number | Resources;
    this.#dropLast();
  }

  /** Slot of the client that `pop` would remove, or -1 if there is none. */
  get lastClient(): number {
    const last = this.#places.length - WIDTH;
    return last < 0 ? -1 : (this.#places[last] as number);
  }

  /**
   * Removes the last client's entry. Standard amounts are written to `measure`; otherwise the resources are returned.
   */
  pop(measure: Measure): Resources | undefined {
    const last = this.#places.length - WIDTH;
    const resources = this.#resourcesAt(last);
    const isStandard = this.#places[last + 2] !== NOT_STANDARD;
    if (isStandard)
      measure.takeStandard(
        this.#places[last + 2] as number,
        this.#places[last + 3] as number,
        this.#places[last + 4] as number,
        this.#places[last + 5] as number,
      );
    this.#dropLast();
    return isStandard ? undefined : resources;
  }

  /** Returns a copy of the entries, so that clients can be removed during iteration. */
  entries(): (readonly [clientSlot: number, resources: Resources])[] {
    const out: (readonly [number, Resources])[] = [];
    for (let place = 0; place < this.#places.length; place += WIDTH)
      out.push([this.#places[place] as number, this.#resourcesAt(place)]);
    return out;
  }

  values(): Resources[] {
    return this.entries().map(([, resources]) => resources);
  }

  #resourcesAt(place: number): Resources {
    return this.#places[place + 1] as Resources;
  }

  /** Removes the last entry with `pop`, which is several times faster than setting `length`. */
  #dropLast(): void {
    for (let i = 0; i < WIDTH; i++) this.#places.pop();
  }

  #find(clientSlot: number): number {
    for (let place = 0; place < this.#places.length; place += WIDTH)
      if (this.#places[place] === clientSlot) return place;
    return -1;
  }
}
