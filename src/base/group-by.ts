export type Group<T> = [T, ...T[]];

/** `Map.groupBy`, with a type that says that no group is empty. */
export function groupBy<T, Key>(items: readonly T[], keyOf: (item: T, index: number) => Key): Map<Key, Group<T>> {
  return Map.groupBy(items, keyOf) as Map<Key, Group<T>>;
}

/** Removes a member from its group, and the group once it is empty. */
export function deleteFromGroup<Key, Member>(
  groups: Map<Key, Set<Member> | Map<Member, unknown>>,
  key: Key,
  member: Member,
): void {
  const group = groups.get(key);
  group?.delete(member);
  if (group?.size === 0) groups.delete(key);
}

/** Changes the size of a group, and removes the group at zero. */
export function addToCount<Key>(counts: Map<Key, number>, key: Key, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
