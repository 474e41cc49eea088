/**
 * Checks whether a history of register reads and writes is linearizable, using Wing and Gong's search with Lowe's
 * memoization. Registers are checked separately, because linearizability is local (Herlihy and Wing). The result is
 * exact.
 */

export interface Operation {
  readonly key: string;
  readonly kind: 'write' | 'read';
  /** The value that was written or read. Undefined for a read of an empty register. */
  readonly value: string | undefined;
  readonly calledAt: number;
  /** The response time. Undefined if the outcome is unknown, which is allowed only for writes. */
  readonly returnedAt: number | undefined;
}

/** Returns the first key whose history is not linearizable, with that history, or undefined if there is none. */
export function findViolation(history: readonly Operation[]): { key: string; operations: Operation[] } | undefined {
  const byKey = new Map<string, Operation[]>();
  for (const operation of history) {
    const known = byKey.get(operation.key);
    if (known === undefined) byKey.set(operation.key, [operation]);
    else known.push(operation);
  }
  for (const [key, operations] of byKey) if (!isLinearizable(operations)) return { key, operations };
  return undefined;
}

/** Checks the history of a single register that is initially empty. */
export function isLinearizable(history: readonly Operation[]): boolean {
  const operations = usefulOf(history).sort((a, b) => a.calledAt - b.calledAt);
  const needed = operations.filter(({ returnedAt }) => returnedAt !== undefined).length;
  const tried = new Set<string>();
  const done = new Uint8Array(operations.length);
  const search = (value: string | undefined, left: number): boolean => {
    if (left === 0) return true;
    const state = `${done.join('')}/${value ?? ''}`;
    if (tried.has(state)) return false;
    tried.add(state);
    // The next operation must have been called before any other remaining operation returned.
    let latestCall = Number.POSITIVE_INFINITY;
    for (let i = 0; i < operations.length; i++)
      if (done[i] === 0) latestCall = Math.min(latestCall, operations[i]?.returnedAt ?? Number.POSITIVE_INFINITY);
    for (let i = 0; i < operations.length; i++) {
      const operation = operations[i] as Operation;
      if (done[i] === 1) continue;
      if (operation.calledAt > latestCall) break;
      if (operation.kind === 'read' && operation.value !== value) continue;
      done[i] = 1;
      const next = operation.kind === 'write' ? operation.value : value;
      if (search(next, left - (operation.returnedAt === undefined ? 0 : 1))) return true;
      done[i] = 0;
    }
    return false;
  };
  return search(undefined, needed);
}

/** Drops writes with an unknown outcome whose value was never read, because they cannot affect the result. */
function usefulOf(history: readonly Operation[]): Operation[] {
  const read = new Set(history.flatMap(({ kind, value }) => (kind === 'read' ? [value] : [])));
  return history.filter(({ returnedAt, value }) => returnedAt !== undefined || read.has(value));
}
