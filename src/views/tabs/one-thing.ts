/** Subscription for one entity with all of its fields. If the entity is removed, its last row is retained. Pure. */
import type { RowOf, TableName } from '../facts/rows.js';
import type { ClusterModel } from '../model/cluster-model.js';
import type { ThingPart } from '../web/protocol.js';
import type { LivePart } from './live-part.js';
import type { PartValue } from './part-changes.js';
import { RowWriter } from './row-writer.js';

export class OneThing<Name extends TableName> implements LivePart {
  readonly #writer: RowWriter<Name>;
  #row: RowOf[Name] | undefined;
  #value: ThingPart | undefined;

  constructor(
    private readonly model: ClusterModel,
    private readonly table: Name,
    private readonly key: string,
  ) {
    this.#writer = new RowWriter(table, { facts: 'all' });
  }

  value(): PartValue {
    const row = this.model.tables[this.table].get(this.key);
    if (this.#value === undefined || row !== this.#row) this.#value = this.#make(row);
    this.#row = row;
    return this.#value as unknown as PartValue;
  }

  close(): void {}

  #make(row: RowOf[Name] | undefined): ThingPart {
    if (row !== undefined) return { state: 'here', row: this.#writer.write(row) };
    const last = this.#value?.row ?? null;
    return { state: last === null ? 'unknown' : 'gone', row: last };
  }
}
