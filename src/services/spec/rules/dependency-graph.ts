/** Orders and validates the graph of jobs and their parents. Nothing recurses, because a chain may have thousands of jobs. Pure. */

type ParentsOf = (id: string) => readonly string[] | undefined;

const MAX_NAMED_JOBS = 10;

/**
 * Returns `ids` and their ancestors, each after its parents. If the graph has a cycle, `cycle` lists the jobs of the
 * first one that was found, each before its parent.
 */
export function parentsFirst(
  ids: Iterable<string>,
  parentsOf: ParentsOf,
): { readonly order: readonly string[]; readonly cycle: readonly string[] | undefined } {
  const [entered, done] = [new Set<string>(), new Set<string>()];
  const path: string[] = [];
  const pending = [ids[Symbol.iterator]()];
  let cycle: string[] | undefined;
  while (pending.length > 0) {
    const id: string | undefined = pending.at(-1)?.next().value;
    if (id === undefined) {
      pending.pop();
      const child = path.pop();
      if (child !== undefined) done.add(child);
    } else if (!entered.has(id)) {
      entered.add(id);
      path.push(id);
      pending.push((parentsOf(id) ?? []).values());
    } else if (!done.has(id)) cycle ??= path.slice(path.indexOf(id));
  }
  return { order: [...done], cycle };
}

export function cycleMessage(cycle: readonly string[]): string {
  return `dependency cycle: ${quoteJobIds(cycle).join(' after ')} after "${cycle[0]}". Remove one of these dependencies`;
}

export function unknownParentMessage(id: string): string {
  return `cannot depend on job "${id}": it does not exist`;
}

export function hasChildrenMessage(id: string, children: readonly string[]): string {
  return `cannot delete job "${id}": it is a parent of ${quoteJobIds(children).join(', ')}. Delete the dependent jobs too, or remove it from their dependencies`;
}

/**
 * Quotes the first few ids for a message. The HTTP layer relies on the quotes to redact ids that the caller may not
 * see.
 */
function quoteJobIds(ids: readonly string[]): readonly string[] {
  const named = ids.slice(0, MAX_NAMED_JOBS).map((id) => `"${id}"`);
  return ids.length > MAX_NAMED_JOBS ? [...named, `${ids.length - MAX_NAMED_JOBS} more`] : named;
}
