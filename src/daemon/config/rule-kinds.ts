/** Parsers for authorization flag values. Pure. See docs/reference/permissions.md#acls. */

import type { FlagKind } from '../../base/flags/flag.js';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { type Acls, parseAcls } from '../../security/rules/acls.js';
import { tryParseHandwrittenJson } from '../../wire/json/json.js';

/** Maximum length of the ACL document, because each request may be checked against every rule. */
const MAX_ACL_CHARS = 2 ** 20;

export const aclsFlagKind: FlagKind<Acls> = {
  label: 'JSON|FILE',
  allowed:
    'Mesos ACLs, {"permissive": false, "run_tasks": [{"principals": ..., "users": ...}]}, or the absolute path of an ACL file',
  readsAbsolutePath: true,
  parse: (text) => {
    if (text.length > MAX_ACL_CHARS) return reject('invalid', 'must not be longer than 1 MB');
    const written = tryParseHandwrittenJson(text);
    return isRejection(written) ? written : parseAcls(written);
  },
  warningFor: (text) => {
    let warning: string | undefined;
    tryParseHandwrittenJson(text, (key, line) => {
      warning ??= `"${key}" in line ${line} is a duplicate key; using the last value`;
    });
    return warning;
  },
};

/** Accepts only `local`. Other authorizers are Mesos modules, which are not supported. */
export const authorizerFlagKind: FlagKind<'local'> = {
  label: 'local',
  allowed: 'local; other authorizers are Mesos modules, which are not supported',
  parse: (text): 'local' | Rejection =>
    text.trim() === 'local' ? 'local' : reject('invalid', 'must be local: authorizer modules are not supported'),
};
