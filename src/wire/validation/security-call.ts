/** Validates account and token calls against the constraints documented in mesoctl/security.proto. */
import { type Rejection, reject } from '../../base/rejection.js';
import { quotedExcerpt } from '../decode-error.js';
import type * as api from '../gen/mesoctl-api.js';
import type * as security from '../gen/mesoctl-security.js';
import { missingFieldError } from './call-shape.js';
import { validateRolePattern } from './roles.js';
import { validateSetSso } from './sso-call.js';

/** Account names are principals. Basic authentication rules out colons, and Mesos frameworks need slashes. */
export const USER_NAME = /^[A-Za-z0-9][A-Za-z0-9._@+/-]{0,127}$/;
/** Matches Unix user names on agents. */
export const SYSTEM_USER = /^[^\s:,/]{1,64}$/;
/** Maximum total size of an account's allowed roles and users, which are embedded in its tickets. */
const MAX_RESTRICTION_BYTES = 1_024;
const MIN_PASSWORD_BYTES = 12;
const MAX_PASSWORD_BYTES = 256;
/** About 100 years. A larger value is probably in the wrong unit. */
const MAX_TTL_SECONDS = 100 * 366 * 86_400;
const MAX_USES = 100_000;

export function validateSecurityCall(call: api.Call): Rejection | undefined {
  const { create_token, delete_token, delete_user, get_ticket, set_user } = call;
  if (call.type === 'GET_TICKET' && get_ticket?.agent_id === '') return missingFieldError('get_ticket.agent_id');
  if (call.type === 'SET_USER' && set_user !== undefined) return validateUser(set_user);
  if (call.type === 'DELETE_USER' && delete_user?.name === '') return missingFieldError('delete_user.name');
  if (call.type === 'CREATE_TOKEN' && create_token !== undefined) return validateToken(create_token);
  if (call.type === 'SET_SSO' && call.set_sso !== undefined) return validateSetSso(call.set_sso);
  if (call.type === 'DELETE_TOKEN' && delete_token?.id === '') return missingFieldError('delete_token.id');
  return undefined;
}

function validateUser({
  create,
  deploy,
  ingress,
  level,
  member,
  name,
  password,
  roles,
  run_as,
}: security.SetUser): Rejection | undefined {
  if (!USER_NAME.test(name))
    return invalid('set_user.name', 'to be 1 to 128 letters, digits and . _ @ + / -, starting with a letter or digit');
  if (level === 'UNKNOWN_LEVEL') return invalid('set_user.level', 'to be VIEW, OPERATE, ADMIN or FRAMEWORK');
  if (ingress === true && level !== 'VIEW') return invalid('set_user.level', 'to be VIEW for an ingress');
  if (deploy === true && (level !== 'VIEW' || ingress === true))
    return invalid('set_user.deploy', 'to be set only with level VIEW, and without ingress');
  if (member === true && (level ?? roles ?? run_as) !== undefined)
    return reject('invalid', 'A member gets its level, roles and users from teams: omit them');
  if (create === true && member !== true && level === undefined) return missingFieldError('set_user.level');
  const bytes = Buffer.byteLength(password ?? '');
  if (bytes > 0 && (bytes < MIN_PASSWORD_BYTES || bytes > MAX_PASSWORD_BYTES))
    return invalid('set_user.password', `to have ${MIN_PASSWORD_BYTES} to ${MAX_PASSWORD_BYTES} bytes`);
  return validateRestrictions(roles?.names ?? [], run_as?.names ?? []);
}

/** Validates an account's allowed roles and users. A role may be a pattern such as `eng/%`. */
function validateRestrictions(roles: readonly string[], runAs: readonly string[]): Rejection | undefined {
  for (const role of roles) {
    const invalidReason = validateRolePattern(role);
    if (invalidReason !== undefined) return invalidReason;
  }
  const user = runAs.find((name) => !SYSTEM_USER.test(name));
  if (user !== undefined) return reject('invalid', `${quotedExcerpt(user)} is not a valid system user name`);
  return Buffer.byteLength([...roles, ...runAs].join(' ')) <= MAX_RESTRICTION_BYTES
    ? undefined
    : reject(
        'invalid',
        `An account's roles and run-as users must not exceed ${MAX_RESTRICTION_BYTES} bytes in total: use a pattern such as 'eng/%' for all roles below eng`,
      );
}

/** The leader needs several seconds to learn of a use. */
const MIN_RENEWABLE_TTL_SECONDS = 60;

function validateToken(token: security.CreateToken): Rejection | undefined {
  const { join, replaces_agent, ttl_seconds: ttl, user, uses } = token;
  if (join === 'UNKNOWN_ROLE') return invalid('create_token.join', 'to be MASTER or AGENT');
  if (user === '') return missingFieldError('create_token.user');
  if (user !== undefined && join !== undefined)
    return reject('invalid', "Expecting one of 'create_token.user' and 'create_token.join'");
  if (ttl !== undefined && !(ttl >= 0 && ttl <= MAX_TTL_SECONDS))
    return invalid('create_token.ttl_seconds', `to be 0 to ${MAX_TTL_SECONDS}`);
  if (join !== undefined && token.driver === true)
    return invalid('create_token.driver', "to be unset when 'join' is set");
  if (token.renewable === true && (join !== undefined || (ttl !== undefined && ttl < MIN_RENEWABLE_TTL_SECONDS)))
    return reject('invalid', 'Only an access token with a lifetime of at least a minute can be renewable');
  if (join === undefined && uses !== undefined) return invalid('create_token.uses', "to be unset unless 'join' is set");
  if (uses !== undefined && uses > MAX_USES) return invalid('create_token.uses', `to be at most ${MAX_USES}`);
  if (join !== 'AGENT' && replaces_agent !== undefined)
    return invalid('create_token.replaces_agent', "to be unset unless 'join' is AGENT");
  return replaces_agent === '' ? missingFieldError('create_token.replaces_agent') : undefined;
}

function invalid(path: string, what: string): Rejection {
  return reject('invalid', `Expecting '${path}' ${what}`);
}
