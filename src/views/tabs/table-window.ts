/**
 * Subscription for a range of table rows. While it is on hold, rows keep their positions and update in place, and new
 * rows are only counted. Pure.
 */
import type { RowOf, TableName, TaskRow } from '../facts/rows.js';
import type { ClusterModel } from '../model/cluster-model.js';
import { MOST_ROWS, type PartRequest, type TablePart, type TableRequest, type TableRow } from '../web/protocol.js';
import type { LivePart, TabWorld } from './live-part.js';
import type { PartValue } from './part-changes.js';
import { RowWriter } from './row-writer.js';
import type { Picture, SharedViews } from './shared-views.js';
import { TaskFolds } from './task-folds.js';

export class TableWindow<Name extends TableName> implements LivePart {
  readonly #model: ClusterModel;
  readonly #name: Name;
  readonly #views: SharedViews;
  #picture: Picture<Name>;
  #request: TableRequest;
  #writer: RowWriter<Name>;
  /** Groups tasks with the same problem. Undefined if grouping is off. */
  #folds: TaskFolds | undefined;
  /** The frozen rows. Undefined unless the window is on hold. */
  #held: readonly TableRow[] | undefined;
  #value: TablePart | undefined;
  /** Cache of group rows, keyed by their serialized summary row. */
  #written = new WeakMap<TableRow, TableRow>();
  /** Cache key of `#value`: the view version and table size from which it was built. */
  #madeOf = '';

  constructor({ model, views }: Pick<TabWorld, 'model' | 'views'>, name: Name, request: TableRequest) {
    this.#model = model;
    this.#views = views;
    this.#name = name;
    this.#request = request;
    this.#picture = views.take(name, request.order, request.filter);
    this.#writer = new RowWriter(name, request);
    this.#folds = this.#openFolds();
  }

  change(request: PartRequest): boolean {
    if (request.part !== 'table' || request.table !== this.#name) return false;
    const before = this.#request;
    this.#request = request;
    const isOther = (name: keyof TableRequest) => JSON.stringify(before[name]) !== JSON.stringify(request[name]);
    if (isOther('order') || isOther('filter')) {
      this.#picture.release();
      this.#picture = this.#views.take(this.#name, request.order, request.filter);
    }
    if (isOther('columns') || isOther('facts')) this.#writer = new RowWriter(this.#name, request);
    if (isOther('order') || isOther('filter') || isOther('openFolds')) {
      this.#folds = this.#openFolds();
      this.#written = new WeakMap();
    }
    const parts = ['from', 'count', 'order', 'filter', 'columns', 'facts', 'openFolds'] as const;
    const isSameWindow = !parts.some(isOther);
    if (request.hold !== true) this.#held = undefined;
    else if (!isSameWindow || before.hold !== true) this.#held = isSameWindow ? this.#value?.rows : undefined;
    this.#madeOf = '';
    return true;
  }

  value(): PartValue | undefined {
    const { size: total } = this.#model.tables[this.#name];
    if (total === 0 && !this.#model.hasSnapshot) return undefined;
    const madeOf = `${this.#picture.view.version} ${total}`;
    if (this.#value === undefined || this.#madeOf !== madeOf) this.#value = this.#make(total);
    this.#madeOf = madeOf;
    return this.#value as unknown as PartValue;
  }

  close(): void {
    this.#picture.release();
  }

  #make(total: number): TablePart {
    const { view } = this.#picture;
    const count = Math.min(this.#request.count, MOST_ROWS);
    // If the table shrank below the requested range, show its last rows.
    const size = this.#folds?.size ?? view.size;
    const from = Math.max(0, Math.min(this.#request.from, size - count));
    const current = this.#window(from, count);
    if (this.#request.hold === true) this.#held ??= current;
    const rows = this.#held?.map((row) => this.#now(row)) ?? current;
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
  #openFolds(): TaskFolds | undefined {
    const { openFolds, order } = this.#request;
    if (openFolds === undefined || this.#name !== 'tasks' || order !== undefined) return undefined;
    return new TaskFolds((this.#picture as unknown as Picture<'tasks'>).view, new Set(openFolds));
  }

  #window(from: number, count: number): readonly TableRow[] {
    if (this.#folds === undefined) return this.#picture.view.window(from, count).map((row) => this.#writer.write(row));
    return this.#folds.window(from, count).map(({ row, count: tasks }) => {
      const written = this.#writer.write(row as TaskRow & RowOf[Name]);
      return tasks === undefined ? written : this.#asFold(written, tasks);
    });
  }

  #asFold(row: TableRow, tasks: number): TableRow {
    const known = this.#written.get(row) ?? {
      ...row,
      fold: { tasks, isOpen: this.#request.openFolds?.includes(row.key) === true },
    };
    this.#written.set(row, known);
    return known;
  }

  /** Returns the current version of a frozen row, or the frozen row itself if its entity was removed. */
  #now(written: TableRow): TableRow {
    const row = this.#model.tables[this.#name].get(written.key);
    return row === undefined ? written : this.#writer.write(row);
  }
}

function countNew(shown: readonly TableRow[], current: readonly TableRow[]): number {
  const keys = new Set(shown.map(({ key }) => key));
  return current.filter(({ key }) => !keys.has(key)).length;
}
