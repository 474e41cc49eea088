/** Master flags for authorization, matching those of Mesos. */
import { optionalFlag } from '../../base/flags/flag.js';
import { aclsFlagKind, authorizerFlagKind } from './rule-kinds.js';

export const AUTHORIZATION_FLAGS = {
  acls: optionalFlag({
    name: 'acls',
    summary: 'access control lists, applied in addition to account levels (default: allow all)',
    kind: aclsFlagKind,
    group: 'security',
  }),
  authorizers: optionalFlag({
    name: 'authorizers',
    summary: 'authorizer that enforces --acls; only one is supported',
    kind: authorizerFlagKind,
    group: 'no-effect',
  }),
};
