/** Finds "did you mean" suggestions by edit distance. Pure. */
import { distance } from 'fastest-levenshtein';

/** At most one in three typed letters may be wrong. */
const LETTERS_PER_MISTAKE = 3;

/** Returns the edit distance, or Infinity if it is too large for a typo. */
export function typoDistance(typed: string, meant: string): number {
  const mistakes = distance(typed, meant);
  return mistakes > Math.ceil(typed.length / LETTERS_PER_MISTAKE) ? Number.POSITIVE_INFINITY : mistakes;
}

/** Returns the word in `known` that is closest to `typed`, if any is close enough. The first wins a tie. */
export function findNearest(typed: string, known: readonly string[]): string | undefined {
  let nearest: string | undefined;
  let fewest = Number.POSITIVE_INFINITY;
  for (const word of known) {
    const mistakes = typoDistance(typed, word);
    if (mistakes >= fewest) continue;
    nearest = word;
    fewest = mistakes;
  }
  return nearest;
}
