/** Files next to a member's database: the lock held while it runs, and the pid of the lock's owner. */
export const LOCK_FILES = { lock: 'owner.lock', pid: 'owner.pid' } as const;
