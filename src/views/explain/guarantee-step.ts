/** Suggests the next step for work that waits because of the unused quota guarantees of other roles. Pure. */

/** `isHolding` means that the master serves the claim, so the work starts once enough other tasks have finished. */
export function suggestGuaranteeStep(isHolding: boolean): readonly [step: string, command: string] {
  const options = isHolding ? 'Wait for other tasks to finish, add agents' : 'Add agents, request less';
  return [`${options}, or ask for lower guarantees of the other roles.`, 'mesoctl role list'];
}
