/** How long the name of a deleted object selects no other object for a destructive command. */
export const DELETED_NAME_MS = 7 * 24 * 3_600_000;
