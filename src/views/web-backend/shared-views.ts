/** Reference-counted table views. Clients with the same order and filter share one, as each view indexes every row. */

import { getOrInsert } from '../../base/get-or-insert.js';
import type { RowByTable, TableName } from '../fields/rows.js';
import type { ClusterModel, SortedView, SortOrder } from '../model/cluster-model.js';

const PROBLEMS_FIRST: SortOrder = { column: 'problem', descending: false };

export interface SharedViewHandle<Name extends TableName> {
  readonly view: Pick<SortedView<RowByTable[Name]>, 'version' | 'size' | 'order' | 'filter' | 'filterError' | 'window'>;
  /** Releases the view. Call exactly once, when it is no longer needed. */
  release(): void;
}

export class SharedViewPool {
  readonly #open = new Map<string, { readonly view: SortedView<RowByTable[TableName]>; users: number }>();

  constructor(private readonly model: ClusterModel) {}

  get size(): number {
    return this.#open.size;
  }

  acquire<Name extends TableName>(table: Name, order: SortOrder = PROBLEMS_FIRST, filter = ''): SharedViewHandle<Name> {
    const key = JSON.stringify([table, order.column, order.descending, filter]);
    const open = getOrInsert(this.#open, key, () => ({
      view: this.model.tables[table].open({ order, filter }),
      users: 0,
    }));
    const { view } = open;
    open.users++;
    return { view: view as SortedView<RowByTable[Name]>, release: () => this.#release(key) };
  }

  #release(key: string): void {
    const open = this.#open.get(key);
    if (open === undefined || --open.users > 0) return;
    open.view.close();
    this.#open.delete(key);
  }
}
