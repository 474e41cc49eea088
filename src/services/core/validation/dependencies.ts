/**
 * Resolves the dependencies that must be ready before an app starts: its own and those of its ancestor groups. A group
 * stands for all apps below it. Unknown ids are ignored.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { Group } from '../model/records.js';

export interface DependencySource {
  spec(appId: string): AppSpec | undefined;
  appIds(): Iterable<string>;
  group(groupId: string): Group | undefined;
}

/** Limits the recursion depth on long dependency chains. */
const MAX_DEPTH = 1000;

export class DependencyResolver {
  readonly #tree: DependencySource;
  /** The app ids below each group. Built lazily, the first time that a dependency is not an app id. */
  #below: Map<string, string[]> | undefined;
  /**
   * Caches the app with the longest dependency chain for each dependency or list of dependencies. An entry is added
   * once the depths of all its apps are known.
   */
  readonly #deepest = new Map<string | readonly string[], readonly string[]>();
  readonly #depths = new Map<string, number>();
  readonly #path: string[] = [];

  constructor(tree: DependencySource) {
    this.#tree = tree;
  }

  /** Returns the length of the app's longest dependency chain, or an error message. */
  depthOf(appId: string): number | string {
    const known = this.#depths.get(appId);
    if (known !== undefined) return known;
    const start = this.#path.indexOf(appId);
    if (start !== -1) return `dependency cycle: ${[...this.#path.slice(start), appId].join(' needs ')}`;
    if (this.#path.length === MAX_DEPTH) return `the dependency chain is longer than ${MAX_DEPTH} apps`;
    this.#path.push(appId);
    let depth = 0;
    for (const needed of this.#neededBy(appId)) {
      const below = this.depthOf(needed);
      if (typeof below !== 'number') return below;
      depth = Math.max(depth, below + 1);
    }
    this.#path.pop();
    this.#depths.set(appId, depth);
    return depth;
  }

  *#neededBy(appId: string): Iterable<string> {
    const owners = [this.#tree.spec(appId), ...ancestorGroupIds(appId).map((id) => this.#tree.group(id))];
    for (const names of owners.map((owner) => owner?.dependencies ?? []))
      if (names.length > 0) for (const id of this.#once(names, this.#appsOfAll(names))) if (id !== appId) yield id;
  }

  *#appsOfAll(names: readonly string[]): Iterable<string> {
    for (const name of names) yield* this.#once(name, this.#appsOf(name));
  }

  /**
   * Yields all of `ids` until their depths are cached under `key`, and from then on only the app with the longest
   * dependency chain. This avoids quadratic cost when one group depends on another.
   */
  *#once(key: string | readonly string[], ids: Iterable<string>): Iterable<string> {
    const known = this.#deepest.get(key);
    if (known !== undefined) return yield* known;
    let [deepest, max]: [readonly string[], number] = [[], -1];
    for (const id of ids) {
      yield id;
      // Only the app being resolved has no depth yet. Infinity prevents caching then, because a result that skips this
      // app would be wrong for other apps.
      const depth = this.#depths.get(id) ?? Number.POSITIVE_INFINITY;
      if (depth > max) [deepest, max] = [[id], depth];
    }
    if (Number.isFinite(max)) this.#deepest.set(key, deepest);
  }

  #appsOf(name: string): readonly string[] {
    if (this.#tree.spec(name) !== undefined) return [name];
    if (this.#below === undefined) {
      this.#below = new Map();
      for (const id of this.#tree.appIds())
        for (const groupId of ancestorGroupIds(id)) getOrInsert(this.#below, groupId, () => []).push(id);
    }
    return this.#below.get(name) ?? [];
  }
}

/** Returns the ancestor groups, nearest first: "/a/b/c" gives "/a/b", "/a", "/". */
export function ancestorGroupIds(appId: string): readonly string[] {
  const groups: string[] = [];
  for (let end = appId.lastIndexOf('/'); end > 0; end = appId.lastIndexOf('/', end - 1))
    groups.push(appId.slice(0, end));
  return [...groups, '/'];
}
