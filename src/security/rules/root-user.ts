/** Recognizes root among the users that tasks and containers name. Pure. */
import type { Caller } from '../caller.js';

/** Matches the name and the uid, with or without a group, because container engines accept `USER:GROUP`. */
export function isRootUser(user: string | undefined): boolean {
  return user !== undefined && /^(?:root|0+)(?::|$)/.test(user);
}

/**
 * Whether the account may run tasks as root. Docker Engine containers and added capabilities require that, regardless
 * of their user.
 */
export function mayActAsRoot({ runAs }: Caller): boolean {
  return runAs === undefined || runAs.some(isRootUser);
}
