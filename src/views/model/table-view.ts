/**
 * Implements `SortedView`: a sorted, filtered view that tracks one table's changes with O(log n) comparisons each. Only
 * opening the view or changing its order or filter scans the table. Changes to filtered-out rows do not increment
 * `version`. The view is empty after `close`. Pure: time comes from the model's clock.
 */
import { type Field, findField } from '../fields/field.js';
import type { SortedView, SortOrder, ViewOptions } from './cluster-model.js';
import { DueQueue } from './due-queue.js';
import { type Filter, parseFilter } from './filter.js';
import { compareNumbers, type OrderedEntry, OrderedList } from './ordered-list.js';
import { RowOrder } from './row-order.js';
import type { AnyRow, MasterClock, RowSlot } from './row-slot.js';

export interface TableViewOptions<R extends AnyRow> {
  readonly columns: readonly Field<R>[];
  readonly clock: MasterClock;
  readonly slots: ReadonlyMap<string, RowSlot<R>>;
  /** This view's index into each slot's array of entries. */
  readonly index: number;
  readonly options: ViewOptions;
  readonly onClose: () => void;
}

const PROBLEMS_FIRST: SortOrder = { column: 'problem', descending: false };

export class TableView<R extends AnyRow> implements SortedView<R> {
  readonly #columns: readonly Field<R>[];
  readonly #clock: MasterClock;
  readonly #slots: ReadonlyMap<string, RowSlot<R>>;
  readonly #index: number;
  readonly #onClose: () => void;
  #version = 1;
  #order: SortOrder;
  #rowOrder: RowOrder<R>;
  #filterText: string;
  #filter: Filter<R>;
  #list: OrderedList<RowSlot<R>>;
  /** Rows ordered by the next time at which they enter or leave a time-based filter. */
  readonly #rechecks = new DueQueue();
  #cachedWindow:
    | { readonly version: number; readonly from: number; readonly count: number; readonly rows: R[] }
    | undefined;
  #isOpen = true;

  constructor(options: TableViewOptions<R>) {
    this.#columns = options.columns;
    this.#clock = options.clock;
    this.#slots = options.slots;
    this.#index = options.index;
    this.#onClose = options.onClose;
    this.#order = options.options.order ?? PROBLEMS_FIRST;
    this.#rowOrder = this.#rowOrderOf(this.#order);
    this.#filterText = options.options.filter ?? '';
    this.#filter = parseFilter(this.#filterText, this.#columns);
    this.#list = this.#rebuilt();
  }

  get version(): number {
    return this.#version;
  }

  get size(): number {
    return this.#list.size;
  }

  get order(): SortOrder {
    return this.#order;
  }

  get filter(): string {
    return this.#filterText;
  }

  get filterError(): string {
    return this.#filter.error;
  }

  window(from: number, count: number): readonly R[] {
    const shown = this.#cachedWindow;
    if (shown?.version === this.#version && shown.from === from && shown.count === count) return shown.rows;
    const rows = this.#list.window(from, count).map((slot) => slot.row);
    this.#cachedWindow = { version: this.#version, from, count, rows };
    return rows;
  }

  indexOf(key: string): number {
    const entry = this.#isOpen ? this.#slots.get(key)?.entryIn(this.#index) : undefined;
    return entry === undefined ? -1 : this.#list.indexOf(entry);
  }

  setOrder(order: SortOrder): void {
    if (!this.#isOpen || (order.column === this.#order.column && order.descending === this.#order.descending)) return;
    this.#order = order;
    this.#rowOrder = this.#rowOrderOf(order);
    this.#rebuild();
  }

  setFilter(filter: string): void {
    if (!this.#isOpen || filter === this.#filterText) return;
    this.#filterText = filter;
    this.#filter = parseFilter(filter, this.#columns);
    this.#rebuild();
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    for (const entry of this.#list.all()) entry.item.setEntry(this.#index, undefined);
    this.#list = new OrderedList(compareNumbers);
    this.#version++;
    this.#onClose();
  }

  /** Handles an inserted or replaced row. */
  onPut(slot: RowSlot<R>): void {
    const { now } = this.#clock;
    const isMatch = this.#matches(slot, now);
    if (this.#filter.isTimed) this.#scheduleRecheck(slot, now);
    const entry = slot.entryIn(this.#index);
    if (entry === undefined) {
      if (isMatch) this.#insert(slot);
    } else if (!isMatch) this.#remove(slot, entry);
    else this.#update(slot, entry);
  }

  onRemove(slot: RowSlot<R>): void {
    if (this.#filter.isTimed) this.#rechecks.delete(slot.key);
    const entry = slot.entryIn(this.#index);
    if (entry !== undefined) this.#remove(slot, entry);
  }

  /** Re-evaluates a time-based filter for the rows that are due. Returns whether any row entered or left the view. */
  tick(): boolean {
    if (!this.#filter.isTimed) return false;
    const { now } = this.#clock;
    const before = this.#version;
    for (let key = this.#rechecks.popDue(now); key !== undefined; key = this.#rechecks.popDue(now)) {
      const slot = this.#slots.get(key);
      if (slot === undefined) continue;
      const isMatch = this.#matches(slot, now);
      const entry = slot.entryIn(this.#index);
      if (isMatch && entry === undefined) this.#insert(slot);
      if (!isMatch && entry !== undefined) this.#remove(slot, entry);
      this.#scheduleRecheck(slot, now);
    }
    return this.#version !== before;
  }

  #matches(slot: RowSlot<R>, now: number): boolean {
    return this.#filter.isEmpty || this.#filter.matches(slot.row, () => slot.searchText(this.#columns), now);
  }

  #insert(slot: RowSlot<R>): void {
    const entry = this.#entryOf(slot);
    slot.setEntry(this.#index, entry);
    this.#list.insert(entry);
    this.#version++;
  }

  #remove(slot: RowSlot<R>, entry: OrderedEntry<RowSlot<R>>): void {
    this.#list.remove(entry);
    slot.setEntry(this.#index, undefined);
    this.#version++;
  }

  #update(slot: RowSlot<R>, entry: OrderedEntry<RowSlot<R>>): void {
    this.#version++;
    if (this.#rowOrder.sortValueOf(slot.row) === entry.sort) return;
    this.#list.remove(entry);
    const moved = this.#entryOf(slot);
    slot.setEntry(this.#index, moved);
    this.#list.insert(moved);
  }

  #rebuild(): void {
    this.#list = this.#rebuilt();
    this.#version++;
  }

  #rebuilt(): OrderedList<RowSlot<R>> {
    const { now } = this.#clock;
    const filter = this.#filter;
    const entries: OrderedEntry<RowSlot<R>>[] = [];
    this.#rechecks.clear();
    for (const slot of this.#slots.values()) {
      const isMatch = this.#matches(slot, now);
      const entry = isMatch ? this.#entryOf(slot) : undefined;
      if (entry !== undefined) entries.push(entry);
      slot.setEntry(this.#index, entry);
      if (filter.isTimed) this.#scheduleRecheck(slot, now);
    }
    return new OrderedList(this.#rowOrder.compare, entries);
  }

  #scheduleRecheck(slot: RowSlot<R>, now: number): void {
    const at = this.#filter.changesAt(slot.row, now);
    if (at === Number.POSITIVE_INFINITY) this.#rechecks.delete(slot.key);
    else this.#rechecks.set(slot.key, at);
  }

  #entryOf(slot: RowSlot<R>): OrderedEntry<RowSlot<R>> {
    return { sort: this.#rowOrder.sortValueOf(slot.row), key: slot.key, item: slot, position: 0 };
  }

  #rowOrderOf({ column, descending }: SortOrder): RowOrder<R> {
    return new RowOrder(findField(this.#columns, column) ?? (this.#columns[0] as Field<R>), descending);
  }
}
