/**
 * A faster `{ ...object, ...more }` for objects created per task, offer or frame. When a literal starts with a spread
 * and adds a property, V8 can give each object its own hidden class. Creation is then ten times slower, and
 * every read misses the inline cache.
 */
export function shallowMerge<Base extends object, More extends object>(
  object: Base,
  more: More,
): Omit<Base, keyof More> & More {
  return Object.assign({}, object, more);
}

/**
 * Merges dictionaries with arbitrary keys, such as environments. Later ones win. The result has no prototype, so
 * `__proto__` is an ordinary key, and V8 creates no hidden class for each added key.
 */
export function mergeDictionaries(
  ...dictionaries: readonly (Readonly<Record<string, string>> | undefined)[]
): Record<string, string> {
  return Object.assign(Object.create(null), ...dictionaries);
}
