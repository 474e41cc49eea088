/** The apps by id, with indexes of their definitions, so that a change of one app need not read all the others. */
import { getOrInsert } from '../../../base/get-or-insert.js';
import type { App } from '../../records/apps.js';
import type { AppSpec } from '../../spec/app-spec.js';

type KeysOf = (spec: AppSpec) => readonly string[];
type Indexer = (app: App, change: 1 | -1) => void;

export type AppTableView = ReadonlyMap<string, App> & Pick<AppTable, 'listBy' | 'sumByRole'>;

/** An index is built when it is first read, and then follows every `set` and `delete`. */
export class AppTable extends Map<string, App> {
  readonly #indexers: Indexer[] = [];
  readonly #ids = new Map<KeysOf, Map<string, Set<string>>>();
  readonly #sums = new Map<string, Map<string, number>>();

  constructor(entries: Iterable<readonly [string, App]> = []) {
    super();
    for (const [id, app] of entries) this.set(id, app);
  }

  override set(id: string, app: App): this {
    const before = this.get(id);
    if (before?.spec !== app.spec || before.isDeleting !== app.isDeleting) {
      this.#update(before, -1);
      this.#update(app, 1);
    }
    return super.set(id, app);
  }

  override delete(id: string): boolean {
    this.#update(this.get(id), -1);
    return super.delete(id);
  }

  /** Returns the apps for which `keysOf` returns one of `keys`. It identifies the index, so it must be a constant. */
  listBy(keysOf: KeysOf, keys: Iterable<string>): readonly App[] {
    const index = getOrInsert(this.#ids, keysOf, () => {
      const byKey = new Map<string, Set<string>>();
      this.#follow(({ spec }, change) => {
        for (const key of keysOf(spec))
          if (change > 0) getOrInsert(byKey, key, () => new Set()).add(spec.id);
          else if (byKey.get(key)?.delete(spec.id) && byKey.get(key)?.size === 0) byKey.delete(key);
      });
      return byKey;
    });
    const ids = new Set([...new Set(keys)].flatMap((key) => [...(index.get(key) ?? [])]));
    return [...ids].flatMap((id) => this.get(id) ?? []);
  }

  /** Sums `amountOf`, which `name` identifies, over the apps of each role that are not being deleted. */
  sumByRole(name: string, amountOf: (spec: AppSpec) => number): ReadonlyMap<string, number> {
    return getOrInsert(this.#sums, name, () => {
      const sums = new Map<string, number>();
      this.#follow(({ isDeleting, spec }, change) => {
        if (!isDeleting) sums.set(spec.role, (sums.get(spec.role) ?? 0) + change * amountOf(spec));
        if (sums.get(spec.role) === 0) sums.delete(spec.role);
      });
      return sums;
    });
  }

  #follow(indexer: Indexer): void {
    for (const app of this.values()) indexer(app, 1);
    this.#indexers.push(indexer);
  }

  #update(app: App | undefined, change: 1 | -1): void {
    if (app !== undefined) for (const indexer of this.#indexers) indexer(app, change);
  }
}
