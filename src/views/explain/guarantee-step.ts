/** The next step for work that waits because of the unused quota guarantees of other roles. */
export const GUARANTEE_STEP = {
  first_step: 'Add agents, request less, or ask for lower guarantees of the other roles.',
  command: 'mesoctl role list',
} as const;
