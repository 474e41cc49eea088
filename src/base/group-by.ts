export type Group<T> = [T, ...T[]];

/** Works like `Map.groupBy`, which Node 20 lacks. */
export function groupBy<T, Key>(items: readonly T[], keyOf: (item: T, index: number) => Key): Map<Key, Group<T>> {
  const groups = new Map<Key, Group<T>>();
  items.forEach((item, index) => {
    const key = keyOf(item, index);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  });
  return groups;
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
