/** Encodes and decodes the account and token records of the registry, and derives a `Caller` from them. */

import { formatAge } from '../../../base/text/format.js';
import {
  type AccessLevel,
  type AccountRights,
  type AuthenticationMethod,
  type Caller,
  SERVICES_PRINCIPAL,
} from '../../../security/caller.js';
import { rightsOfMember, type Teams } from '../../../security/rules/teams.js';
import * as security from '../../../wire/gen/mesoctl-security.js';
import { StoredCiLogin } from '../../../wire/gen/mesoctl-sso.js';
import { Team } from '../../../wire/gen/mesoctl-teams.js';
import { topLevelRole } from '../../../wire/validation/roles.js';
import { GROUP_PREFIX } from '../../../wire/validation/team-call.js';
import { TypedRecords } from '../registry/decoded-records.js';
import { isTeamKind, type RecordKey, type RecordStore } from '../registry/record-store.js';
import { CI_ISSUER, findProvider, rightsOfExternal } from './external-rights.js';

const LEVEL_OF: Readonly<Record<security.Level, AccessLevel | undefined>> = {
  UNKNOWN_LEVEL: undefined,
  VIEW: 'view',
  OPERATE: 'operate',
  ADMIN: 'admin',
  FRAMEWORK: 'framework',
};

const WIRE_LEVEL_OF: Readonly<Record<AccessLevel, security.Level>> = {
  view: 'VIEW',
  deploy: 'VIEW',
  operate: 'OPERATE',
  admin: 'ADMIN',
  framework: 'FRAMEWORK',
};

/** Returns the fields of `User` and `WhoAmI` that state a level. */
export function toWireAccessLevel(level: AccessLevel): Pick<security.User, 'deploy' | 'level'> {
  return { level: WIRE_LEVEL_OF[level], ...(level === 'deploy' && { deploy: true }) };
}

export const USER_RECORD_TABLE = new TypedRecords('user', security.StoredUser);
export const TOKEN_RECORD_TABLE = new TypedRecords('token', security.StoredToken);
export const TEAM_RECORD_TABLE = new TypedRecords('team', Team);
export const CI_LOGIN_RECORDS = new TypedRecords('ci-login', StoredCiLogin);

export function readTeams(records: Pick<RecordStore, 'all'>): Teams {
  return new Map(TEAM_RECORD_TABLE.entries(records));
}

/** Returns the accounts that operate one of these teams or are bound to its roles. */
export function listAccountsOfTeams(records: Pick<RecordStore, 'all'>, teams: readonly Team[]): readonly string[] {
  const names = new Set(teams.map(({ name }) => name));
  const entries = new Set(teams.flatMap(({ members }) => members?.operate ?? []));
  const belongs = ({ external, member, name, roles = [] }: security.User) => {
    if (external?.issuer === CI_ISSUER) return names.has(external.subject);
    if (external === undefined && member !== true) return roles.some((role) => names.has(topLevelRole(role)));
    return entries.has(name) || external?.groups?.some((group) => entries.has(GROUP_PREFIX + group)) === true;
  };
  return USER_RECORD_TABLE.all(records).flatMap(({ user }) => (belongs(user) ? user.name : []));
}

/** Counts the accounts, except signed-out single sign-on users, whose records only reserve their names. */
export function countAccounts(records: Pick<RecordStore, 'all'>): number {
  const signedOut = USER_RECORD_TABLE.all(records).filter(
    ({ user: { external } }) => external && external.issuer !== CI_ISSUER && external.confirmed_at === undefined,
  );
  return records.all('user').size - signedOut.length;
}

/** Returns whether the account for which the token was issued has been deleted. */
export function isOrphanedToken(records: Pick<RecordStore, 'get'>, { account, token }: security.StoredToken): boolean {
  return token.join === undefined && USER_RECORD_TABLE.find(records, token.user ?? '')?.account !== account;
}

export function isTokenExpired({ expires_at: at }: security.Token, nowMs: number): boolean {
  return at !== undefined && nowMs >= at * 1000;
}

/** Formats how long ago an expired token expired. */
export function formatTimeSinceExpiry({ expires_at: at = 0 }: security.Token, nowMs: number): string {
  return `${formatAge(nowMs / 1000 - at)} ago`;
}

export function isRestrictedUser({ roles = [], run_as: runAs = [] }: security.User): boolean {
  return roles.length > 0 || runAs.length > 0;
}

/** Whether a change of this record can change the rights of a caller. */
export function affectsRights({ kind }: RecordKey): boolean {
  return kind === 'user' || kind === 'token' || isTeamKind(kind);
}

type Records = Pick<RecordStore, 'all' | 'get'>;

/**
 * Converts an account to a caller. Returns undefined if the account has no rights, such as a member without a team or
 * an account with a level from a later version. Also returns undefined if it has the services principal's name, which
 * earlier versions allowed.
 */
export function accountToCaller(
  records: Records,
  stored: security.StoredUser,
  proof: AuthenticationMethod,
  token?: security.Token,
): Caller | undefined {
  const rights = rightsOf(records, stored, token);
  if (rights === undefined || stored.user.name === SERVICES_PRINCIPAL) return undefined;
  return {
    proof,
    principal: stored.user.name,
    ...rights,
    credential: token?.id,
    expiresAtMs: token?.expires_at === undefined ? undefined : token.expires_at * 1000,
  };
}

function rightsOf(records: Records, { user }: security.StoredUser, token?: security.Token): AccountRights | undefined {
  if (user.external !== undefined)
    return rightsOfExternal(user, token, TEAM_RECORD_TABLE.all(records), findProvider(records));
  if (user.member === true) return rightsOfMember(TEAM_RECORD_TABLE.all(records), user.name);
  const level = user.level === 'VIEW' && user.deploy === true ? 'deploy' : LEVEL_OF[user.level];
  if (level === undefined) return undefined;
  return {
    // Treat a restricted admin as level `operate`, because an admin could lift its own restrictions. Only earlier
    // versions stored such accounts.
    level: level === 'admin' && isRestrictedUser(user) ? 'operate' : level,
    roles: user.roles?.length ? user.roles : undefined,
    runAs: user.run_as?.length ? user.run_as : undefined,
    isIngress: user.ingress || undefined,
  };
}

/**
 * Returns an account as the API shows it. A team member or an external account is shown with its current derived
 * rights.
 */
export function publicUser(records: Records, stored: security.StoredUser): security.User {
  const user = { ...stored.user, has_password: stored.password !== undefined };
  const rights = user.member === true || user.external !== undefined ? rightsOf(records, stored) : undefined;
  if (rights === undefined) return user;
  const { level, roles = [], runAs = [], viewRoles = [] } = rights;
  return { ...user, ...toWireAccessLevel(level), roles: [...roles], run_as: [...runAs], view_roles: [...viewRoles] };
}

/**
 * Returns the account as a team member with no rights of its own. Its level is UNKNOWN_LEVEL, so a release without team
 * support rejects its logins.
 */
export function asMember(user: Omit<security.User, 'level'>): security.User {
  return {
    ...user,
    member: true,
    deploy: undefined,
    ingress: undefined,
    level: 'UNKNOWN_LEVEL',
    roles: [],
    run_as: [],
  };
}
