/** A list of rows from the services scheduler, with the same sorting, filtering and navigation as model tables. */
import type { RowsUpdate } from '../../../control/services-updates.js';
import type { AnyRow } from '../../../model/row-slot.js';
import { deepEqualIgnoringUndefined } from '../../../model/same-value.js';
import { RowTable } from '../../../model/table.js';
import { useRetained, useTop } from '../../hooks/use-top.js';
import { RowList, type RowListOptions } from '../../tables/row-list.js';

type Options<R> = Omit<RowListOptions<R>, 'table' | 'nameOf'> & Partial<Pick<RowListOptions<R>, 'nameOf'>>;

export function useServiceRows<R extends AnyRow>(name: string, options: Options<R>): ServiceRowList<R> {
  const rows = useRetained(name, () => new ServiceRowList(options));
  rows.tick(useTop().now);
  return rows;
}

class ServiceRowList<R extends AnyRow> extends RowList<R> {
  private readonly table: RowTable<R>;
  private readonly clock: { now: number };
  private readonly all = new Map<string, R>();
  private generation = 0;

  constructor(options: Options<R>) {
    const clock = { now: 0 };
    const table = new RowTable(options.fields, clock);
    super({ nameOf: ({ key }) => key, ...options, table });
    this.clock = clock;
    this.table = table;
  }

  /** All rows, ignoring the filter. */
  get rows(): Iterable<R> {
    return this.all.values();
  }

  has(key: string): boolean {
    return this.all.has(key);
  }

  /** Applies an update. Unchanged rows keep their object identity, so they are not sorted again. */
  apply({ removed, rows }: RowsUpdate<R>): void {
    const { all, table } = this;
    this.generation += 1;
    for (const row of rows) {
      const before = all.get(row.key);
      const retained = before !== undefined && deepEqualIgnoringUndefined(before, row) ? before : row;
      all.set(row.key, retained);
      table.put(retained, this.generation);
    }
    for (const key of removed === 'others' ? table.staleKeys(this.generation) : removed) {
      all.delete(key);
      table.remove(key);
    }
  }

  /** Re-evaluates time-based filters. */
  tick(now: number): void {
    this.clock.now = now;
    this.table.tick();
  }
}
