/**
 * Subscription for a range of table rows. While it is on hold, rows keep their positions and update in place, and new
 * rows are only counted. Pure.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { RowByTable, TableName, TaskRow } from '../../fields/rows.js';
import type { ClusterModel } from '../../model/cluster-model.js';
import {
  MAX_TABLE_ROWS,
  type SubscriptionRequest,
  type TablePayload,
  type TableRow,
  type TableSubscriptionRequest,
} from '../../web/protocol.js';
import { GroupedTaskView } from '../grouped-task-view.js';
import { RowSerializer } from '../row-serializer.js';
import type { SharedViewHandle, SharedViewPool } from '../shared-views.js';
import type { BrowserClientContext, BrowserSubscription } from './subscription.js';
import type { SubscriptionValue } from './subscription-diff.js';

export class TableSubscription<Name extends TableName> implements BrowserSubscription {
  readonly #model: ClusterModel;
  readonly #name: Name;
  readonly #views: SharedViewPool;
  #shared: SharedViewHandle<Name>;
  #request: TableSubscriptionRequest;
  #writer: RowSerializer<Name>;
  /** Groups tasks with the same problem. Undefined if grouping is off. */
  #groups: GroupedTaskView | undefined;
  /** The frozen rows. Undefined unless the window is on hold. */
  #held: readonly TableRow[] | undefined;
  #value: TablePayload | undefined;
  /** Cache of group rows, keyed by their serialized summary row. */
  #written = new WeakMap<TableRow, TableRow>();
  /** Cache key of `#value`: the view version and table size from which it was built. */
  #cacheKey = '';

  constructor(
    { model, views }: Pick<BrowserClientContext, 'model' | 'views'>,
    name: Name,
    request: TableSubscriptionRequest,
  ) {
    this.#model = model;
    this.#views = views;
    this.#name = name;
    this.#request = request;
    this.#shared = views.acquire(name, request.order, request.filter);
    this.#writer = new RowSerializer(name, request);
    this.#groups = this.#createGroups();
  }

  change(request: SubscriptionRequest): boolean {
    if (request.part !== 'table' || request.table !== this.#name) return false;
    const before = this.#request;
    this.#request = request;
    const hasChanged = (name: keyof TableSubscriptionRequest) =>
      JSON.stringify(before[name]) !== JSON.stringify(request[name]);
    if (hasChanged('order') || hasChanged('filter')) {
      this.#shared.release();
      this.#shared = this.#views.acquire(this.#name, request.order, request.filter);
    }
    if (hasChanged('columns') || hasChanged('facts')) this.#writer = new RowSerializer(this.#name, request);
    if (hasChanged('order') || hasChanged('filter') || hasChanged('openFolds')) {
      this.#groups = this.#createGroups();
      this.#written = new WeakMap();
    }
    const parts = ['from', 'count', 'order', 'filter', 'columns', 'facts', 'openFolds'] as const;
    const isSameWindow = !parts.some(hasChanged);
    if (request.hold !== true) this.#held = undefined;
    else if (!isSameWindow || before.hold !== true) this.#held = isSameWindow ? this.#value?.rows : undefined;
    this.#cacheKey = '';
    return true;
  }

  value(): SubscriptionValue | undefined {
    const { size: total } = this.#model.tables[this.#name];
    if (total === 0 && !this.#model.hasSnapshot) return undefined;
    const cacheKey = `${this.#shared.view.version} ${total}`;
    if (this.#value === undefined || this.#cacheKey !== cacheKey) this.#value = this.#make(total);
    this.#cacheKey = cacheKey;
    return this.#value as unknown as SubscriptionValue;
  }

  close(): void {
    this.#shared.release();
  }

  #make(total: number): TablePayload {
    const { view } = this.#shared;
    const count = Math.min(this.#request.count, MAX_TABLE_ROWS);
    // If the table shrank below the requested range, show its last rows.
    const size = this.#groups?.size ?? view.size;
    const from = Math.max(0, Math.min(this.#request.from, size - count));
    const current = this.#window(from, count);
    if (this.#request.hold === true) this.#held ??= current;
    const rows = this.#held?.map((row) => this.#latest(row)) ?? current;
    return {
      table: this.#name,
      from,
      size,
      fitting: view.size,
      total,
      order: view.order,
      filter: view.filter,
      filterError: view.filterError,
      held: this.#held === undefined ? 0 : countNew(rows, current),
      rows,
    };
  }

  /** Creates the task grouping, if requested. It requires the default order, in which problem tasks are adjacent. */
  #createGroups(): GroupedTaskView | undefined {
    const { openFolds, order } = this.#request;
    if (openFolds === undefined || this.#name !== 'tasks' || order !== undefined) return undefined;
    return new GroupedTaskView((this.#shared as unknown as SharedViewHandle<'tasks'>).view, new Set(openFolds));
  }

  #window(from: number, count: number): readonly TableRow[] {
    if (this.#groups === undefined) return this.#shared.view.window(from, count).map((row) => this.#writer.write(row));
    return this.#groups.window(from, count).map(({ row, count: tasks }) => {
      const written = this.#writer.write(row as TaskRow & RowByTable[Name]);
      return tasks === undefined ? written : this.#asGroupRow(written, tasks);
    });
  }

  #asGroupRow(row: TableRow, tasks: number): TableRow {
    return getOrInsert(this.#written, row, () => ({
      ...row,
      fold: { tasks, isOpen: this.#request.openFolds?.includes(row.key) === true },
    }));
  }

  /** Returns the current version of a frozen row, or the frozen row itself if its entity was removed. */
  #latest(written: TableRow): TableRow {
    const row = this.#model.tables[this.#name].get(written.key);
    return row === undefined ? written : this.#writer.write(row);
  }
}

function countNew(shown: readonly TableRow[], current: readonly TableRow[]): number {
  const keys = new Set(shown.map(({ key }) => key));
  return current.filter(({ key }) => !keys.has(key)).length;
}
