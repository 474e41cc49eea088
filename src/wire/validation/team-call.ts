/** Validates a team against the constraints documented in mesoctl/teams.proto. Errors name the key of the team file. */

import { type Rejection, reject } from '../../base/rejection.js';
import { quotedExcerpt } from '../decode-error.js';
import type { CiRule, Team, TeamPolicy } from '../gen/mesoctl-teams.js';
import { STORAGE_CLASS_NAME } from '../network-volumes.js';
import { validateRunLimits } from '../run-limits.js';
import { validateQuotaConfigs } from './quota.js';
import { SYSTEM_USER, USER_NAME } from './security-call.js';

/** Marks a member entry as a group of the identity provider. No account name contains a colon. */
export const GROUP_PREFIX = 'group:';

const MAX_TEAM_BYTES = 64 * 1024;
const NAME = /^[A-Za-z0-9][\w.-]{0,62}$/;
const DOMAIN = /^(?=.{1,253}$)[a-z0-9][a-z0-9-]*(?:\.[a-z0-9][a-z0-9-]*)*$/;
const NORMALIZED_PATH = /^(?:\/|(?:\/(?!\.\.?(?:\/|$))[^/\0]+)+)$/;
/**
 * A CI rule must check at least one of these token claims. Otherwise it would match the jobs of all the issuer's
 * customers.
 */
const IDENTIFYING_CLAIMS = ['repository_id', 'project_id', 'sub'];

interface TeamError {
  readonly key: string;
  readonly why: string;
}

export function validateTeam(team: Team): Rejection | undefined {
  const error = findTeamError(team);
  return error && reject('invalid', `${error.key}: ${error.why}`);
}

export function findTeamError(team: Team): TeamError | undefined {
  const { ci = [], deploy_ci = [], domains, listen = [], members, name, policy, quota, share, storage = {} } = team;
  if (Buffer.byteLength(JSON.stringify(team)) > MAX_TEAM_BYTES)
    return { key: 'members', why: `the team has more than ${MAX_TEAM_BYTES} bytes: list groups instead of accounts` };
  if (share !== undefined && !(share > 0 && share <= 100))
    return invalid('share', `${share}%`, 'above 0% and at most 100%');
  const range = listen.find(({ begin, end }) => begin < 1 || begin > end || end > 65_535);
  if (range !== undefined) return invalid('listen', `${range.begin}-${range.end}`, 'a range of ports from 1 to 65535');
  const size = Object.values(storage).find((mb) => !(Number.isSafeInteger(mb) && mb >= 0));
  if (size !== undefined) return invalid('storage', `${size}M`, 'a whole number of megabytes');
  const quotaError =
    validateRunLimits({ ...quota?.run_limits, role: name }) ?? validateQuotaConfigs([{ role: name, ...quota }]);
  const accounts = [...(members?.operate ?? []), ...(members?.view ?? [])].filter(
    (entry) => entry === GROUP_PREFIX || !entry.startsWith(GROUP_PREFIX),
  );
  return (
    matchAll('name', [name], NAME, 'a top-level role of up to 63 letters, digits, ".", "_" and "-"') ??
    matchAll('members', accounts, USER_NAME, `an account name or ${GROUP_PREFIX}NAME`) ??
    matchAll('domains', domains, DOMAIN, 'a lowercase domain without "*". It includes its subdomains') ??
    matchAll('storage', Object.keys(storage), STORAGE_CLASS_NAME, 'the name of a storage class') ??
    [...ci, ...deploy_ci].map(validateCiRule).find(Boolean) ??
    validatePolicy(policy) ??
    (quotaError && { key: 'quota', why: quotaError.message })
  );
}

function validateCiRule({ claims = {}, issuer }: CiRule): TeamError | undefined {
  if (!IDENTIFYING_CLAIMS.some((claim) => claims[claim]))
    return { key: 'ci', why: `each rule needs one of the claims ${IDENTIFYING_CLAIMS.join(', ')}` };
  return matchAll('ci', [issuer], /^(github|gitlab|https:\/\/[^\s?#@]+)$/, 'github, gitlab or an https URL');
}

function validatePolicy(policy: TeamPolicy): TeamError | undefined {
  const { driver_volumes = [], host_paths = [], host_user, networks = [], seccomp } = policy;
  if (networks.length === 0) return { key: 'networks', why: 'a team needs at least one, such as bridge' };
  // Reject root, and a leading zero or sign, which would allow several spellings of the same uid.
  if (host_user !== undefined && (!SYSTEM_USER.test(host_user) || /^(?:root$|[0+-])/.test(host_user)))
    return invalid('host_user', host_user, 'the name or number of a user other than root');
  const paths = host_paths.map(({ path }) => path);
  for (const [key, values] of Object.entries({
    host_paths: paths,
    driver_volumes: driver_volumes.map(({ driver }) => driver),
  }))
    if (new Set(values).size < values.length) return { key, why: 'an entry appears twice' };
  const volumes = driver_volumes.flatMap(({ names = [] }) => names);
  return (
    matchAll('host_paths', paths, NORMALIZED_PATH, 'an absolute path without ".", ".." or a trailing "/"') ??
    matchAll('driver_volumes', volumes, /^[^*]+\*?$/, 'a name, or a prefix followed by "*"') ??
    matchAll('networks', networks, /^\S+$/, 'bridge, host or the name of a network') ??
    matchAll('seccomp', seccomp === undefined ? [] : [seccomp], NAME, 'the name of a profile')
  );
}

function matchAll(key: string, values: readonly string[] | undefined, pattern: RegExp, expected: string) {
  const value = values?.find((one) => !pattern.test(one));
  return value === undefined ? undefined : invalid(key, value, expected);
}

function invalid(key: string, value: string, expected: string): TeamError {
  return { key, why: `${quotedExcerpt(value)} must be ${expected}` };
}
