/**
 * One table of the model: immutable rows by key, and the views that are open on it. Changes reach the views one row at
 * a time. Only opening a view, `rows` and `staleKeys` scan all rows. Pure.
 */
import type { Field } from '../fields/field.js';
import type { SortedView, Table, ViewOptions } from './cluster-model.js';
import { type AnyRow, type MasterClock, RowSlot } from './row-slot.js';
import { TableView } from './table-view.js';

export class RowTable<R extends AnyRow> implements Table<R> {
  readonly #slots = new Map<string, RowSlot<R>>();
  readonly #views: (TableView<R> | undefined)[] = [];

  constructor(
    private readonly columns: readonly Field<R>[],
    private readonly clock: MasterClock,
  ) {}

  get size(): number {
    return this.#slots.size;
  }

  get(key: string): R | undefined {
    return this.#slots.get(key)?.row;
  }

  *rows(): Iterable<R> {
    for (const { row } of this.#slots.values()) yield row;
  }

  /** Inserts or replaces a row, and marks it as reported in `generation`. */
  put(row: R, generation: number): void {
    const slot = this.#slots.get(row.key);
    if (slot === undefined) {
      const added = new RowSlot(row, generation);
      this.#slots.set(row.key, added);
      for (const view of this.#views) view?.onPut(added);
      return;
    }
    slot.generation = generation;
    if (slot.row === row) return;
    slot.replace(row);
    for (const view of this.#views) view?.onPut(slot);
  }

  /** Replaces an existing row without updating its generation. For changes that the model derives itself. */
  replace(row: R): void {
    const slot = this.#slots.get(row.key);
    if (slot !== undefined) this.put(row, slot.generation);
  }

  remove(key: string): R | undefined {
    const slot = this.#slots.get(key);
    if (slot === undefined) return undefined;
    this.#slots.delete(key);
    for (const view of this.#views) view?.onRemove(slot);
    return slot.row;
  }

  /** Returns the keys of the rows that were not reported in `generation`. */
  staleKeys(generation: number): readonly string[] {
    const keys: string[] = [];
    for (const slot of this.#slots.values()) if (slot.generation !== generation) keys.push(slot.key);
    return keys;
  }

  /** Re-evaluates the time-based filters of all open views. Returns whether any view changed. */
  tick(): boolean {
    let changed = false;
    for (const view of this.#views) changed = view?.tick() === true || changed;
    return changed;
  }

  open(options: ViewOptions = {}): SortedView<R> {
    const free = this.#views.indexOf(undefined);
    const index = free < 0 ? this.#views.length : free;
    const view: TableView<R> = new TableView({
      columns: this.columns,
      clock: this.clock,
      slots: this.#slots,
      index,
      options,
      onClose: () => {
        this.#views[index] = undefined;
      },
    });
    this.#views[index] = view;
    return view;
  }
}
