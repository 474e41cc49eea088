/** Master flags for authorization, matching those of Mesos. */
import type { Acls } from '../../security/rules/acls.js';
import { optionalFlag } from './flag.js';
import { acls, authorizer } from './rule-kinds.js';

export const AUTHORIZATION_FLAGS = {
  acls: optionalFlag<Acls>({
    name: 'acls',
    summary: 'who may do what, besides levels of accounts (default: everybody everything)',
    kind: acls,
    group: 'security',
  }),
  authorizers: optionalFlag<'local'>({
    name: 'authorizers',
    summary: 'what judges by --acls; there is one',
    kind: authorizer,
    group: 'security',
  }),
};

/** Parsed values of `AUTHORIZATION_FLAGS`. */
export interface AuthorizationConfig {
  /** If undefined, ACLs restrict nothing. */
  readonly acls?: Acls | undefined;
  readonly authorizers?: 'local' | undefined;
}
