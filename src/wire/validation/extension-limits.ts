/**
 * The limits of extension API calls that clients also check. They have their own module, so that a command can
 * import them without loading the validators.
 */

export const MAX_SILENCE_SECONDS = 7 * 86_400;
export const MAX_LIST_LIMIT = 1000;
export const MAX_OWNED_DRIVER_VOLUMES = 1000;
export const MAX_PREFERRED_AGENTS = 100;
/** Matches valid Raft member names. */
export const RAFT_MEMBER_NAME_PATTERN = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;
