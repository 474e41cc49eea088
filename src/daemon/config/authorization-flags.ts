/** Master flags for authorization, matching those of Mesos. */
import type { Acls } from '../../security/rules/acls.js';
import { optionalFlag } from './flag.js';
import { acls, authorizer } from './rule-kinds.js';

export const AUTHORIZATION_FLAGS = {
  acls: optionalFlag<Acls>({
    name: 'acls',
    summary: 'access control lists, applied in addition to account levels (default: allow all)',
    kind: acls,
    group: 'security',
  }),
  authorizers: optionalFlag<'local'>({
    name: 'authorizers',
    summary: 'authorizer that enforces --acls; only one is supported',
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
