/** Prepares per-state counts for plain-text output. Pure. */

/** Converts a state to a lowercase label: TASK_UNREACHABLE and UNREACHABLE both become `unreachable`. */
function stateWord(state: string): string {
  return state
    .replace(/^TASK_/, '')
    .toLowerCase()
    .replaceAll('_', ' ');
}

/** Returns the non-zero counts as [label, count] pairs, largest first. */
export function stateCounts(counts: ReadonlyMap<string, number>): readonly (readonly [string, number])[] {
  return [...counts]
    .filter(([, count]) => count > 0)
    .sort(([, a], [, b]) => b - a)
    .map(([state, count]) => [stateWord(state), count] as const);
}
