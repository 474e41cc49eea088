/** Beside the database of a member: what is locked while it runs, and who has locked it. */
export const LOCK_FILES = { lock: 'owner.lock', pid: 'owner.pid' } as const;
