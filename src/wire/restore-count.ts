/** Derives the number of snapshot restores from the Raft term, which the extension API reports. */

/**
 * Amount that a restore adds to the snapshot's Raft term. The original cluster may have held more elections after the
 * snapshot, and agents reject a leader whose term is lower than one they have seen.
 */
export const TERMS_PER_RESTORE = 1_000_000;

/** Returns how many snapshot restores lie in the history of a cluster with this term. */
export function countRestores(term: number): number {
  return Math.floor(term / TERMS_PER_RESTORE);
}
