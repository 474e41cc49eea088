/** The order of a table's rows by one field. Clients and the master's LIST call share it. Pure. */
import type { Field } from '../fields/field.js';
import { naturalSortKey } from '../fields/natural-key.js';
import { compareNumbers, compareTexts, compareTextsDescending, type SortPositionComparator } from './ordered-list.js';

/** Sort key that puts missing text values last. */
const LAST_TEXT = '\uffff';
/** Maximum size of the sort key cache. A column with more distinct values gains little from caching. */
const MAX_CACHED_KEYS = 16_384;

export class RowOrder<R> {
  readonly compare: SortPositionComparator;
  readonly #naturalKeys = new Map<string, string>();

  constructor(
    private readonly field: Field<R>,
    private readonly descending: boolean,
  ) {
    if (field.kind !== 'text' && field.sortValue === undefined) this.compare = compareNumbers;
    else this.compare = descending ? compareTextsDescending : compareTexts;
  }

  /** Returns a row's sort value. For descending order, numbers are negated here; strings use a reversed comparator. */
  sortValueOf(row: R): number | string {
    const { kind, value, sortValue } = this.field;
    if (sortValue !== undefined) return sortValue(row);
    const found = value(row);
    if (kind === 'text') {
      if (found === undefined || found === '') return this.descending ? '' : LAST_TEXT;
      return this.#naturalKey(String(found));
    }
    if (found === undefined) return Number.POSITIVE_INFINITY;
    // Age fields hold start times, and a later start means a smaller age.
    const number = kind === 'age' ? -Number(found) : Number(found);
    return this.descending ? -number : number;
  }

  /** Returns the natural sort key of `text`. Keys are cached, because states, hosts and names repeat. */
  #naturalKey(text: string): string {
    const known = this.#naturalKeys.get(text);
    if (known !== undefined) return known;
    const key = naturalSortKey(text);
    if (this.#naturalKeys.size < MAX_CACHED_KEYS) this.#naturalKeys.set(text, key);
    return key;
  }
}
