/**
 * Maps agent or framework IDs to names, and tracks the task and offer rows to refresh when a name changes. A name is
 * retained while any row refers to it, so a task still shows its host after its agent was removed. Pure.
 */
import { getOrInsert } from '../../base/get-or-insert.js';

interface NameEntry {
  name: string;
  displayName?: string | undefined;
  isPresent: boolean;
  readonly tasks: Set<string>;
  readonly offers: Set<string>;
}

const NONE: ReadonlySet<string> = new Set();

export class NameIndex {
  readonly #known = new Map<string, NameEntry>();

  /** Returns the name for `id`, or an empty string if it is unknown. */
  nameOf(id: string): string {
    return this.#known.get(id)?.name ?? '';
  }

  /** Returns the keys of the tasks that refer to `id`, including completed ones. */
  tasksOf(id: string): ReadonlySet<string> {
    return this.#known.get(id)?.tasks ?? NONE;
  }

  offersOf(id: string): ReadonlySet<string> {
    return this.#known.get(id)?.offers ?? NONE;
  }

  /** Marks `id` as present and sets its name. An empty name keeps the old one. Returns whether the name changed. */
  setName(id: string, name: string | undefined): boolean {
    const known = this.#ensure(id);
    known.isPresent = true;
    if (name === undefined || name === '' || name === known.name) return false;
    known.name = name;
    return true;
  }

  displayNameOf(id: string): string | undefined {
    return this.#known.get(id)?.displayName;
  }

  setDisplayName(id: string, name: string | undefined): void {
    this.#ensure(id).displayName = name;
  }

  removeName(id: string): void {
    const known = this.#known.get(id);
    if (known === undefined) return;
    known.isPresent = false;
    this.#deleteIfUnused(id, known);
  }

  addTask(id: string, key: string): void {
    this.#ensure(id).tasks.add(key);
  }

  removeTask(id: string, key: string): void {
    const known = this.#known.get(id);
    if (known === undefined) return;
    known.tasks.delete(key);
    this.#deleteIfUnused(id, known);
  }

  addOffer(id: string, key: string): void {
    this.#ensure(id).offers.add(key);
  }

  removeOffer(id: string, key: string): void {
    const known = this.#known.get(id);
    if (known === undefined) return;
    known.offers.delete(key);
    this.#deleteIfUnused(id, known);
  }

  #ensure(id: string): NameEntry {
    return getOrInsert(this.#known, id, () => ({ name: '', isPresent: false, tasks: new Set(), offers: new Set() }));
  }

  #deleteIfUnused(id: string, known: NameEntry): void {
    if (!known.isPresent && known.tasks.size === 0 && known.offers.size === 0) this.#known.delete(id);
  }
}
