/**
 * Decides which roles may use a cached image without asking its registry. An image belongs to the roles that pulled it
 * with their own credentials. Pure.
 */
import { matchesRolePattern } from '../../security/rules/matching.js';

/** The roles or role patterns that own an image. Undefined if every role may use it, and empty if none may. */
export type ImageOwners = readonly string[] | undefined;

/** The roles for which an image is pulled, and whether the request has its own credentials. */
export interface PullRequester {
  /** The role of the task, or the roles that the caller's account is bound to. Empty if there is no such role. */
  readonly roles: readonly string[];
  /**
   * Whether the request supplies its own registry credentials, or is for a cluster image, which the masters authorize
   * by role. False if only the agent's credentials are used, because all roles share them.
   */
  readonly hasCredentials: boolean;
}

export function mayUseCachedImage(owners: ImageOwners, roles: readonly string[]): boolean {
  return owners === undefined || owners.some((owner) => roles.some((role) => matchesRolePattern(owner, role)));
}

/** Returns an image's owners after a successful pull. `cached` is undefined if the image is new. */
export function ownersAfterPull(
  { hasCredentials, roles }: PullRequester,
  cached?: { readonly owners?: ImageOwners },
): ImageOwners {
  if (!hasCredentials) return undefined;
  if (cached === undefined) return roles;
  return cached.owners && [...new Set([...cached.owners, ...roles])];
}
