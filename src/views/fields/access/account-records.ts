/** Pure formatting of the users, tokens and nodes of a secured cluster as JSON records and as text. */
import { formatAgeSince } from '../../../base/text/format.js';
import { ACCESS_LEVELS } from '../../../security/caller.js';
import type { Level, Node, NodeRole, Token, User, WhoAmI } from '../../../wire/gen/mesoctl-security.js';
import { replaceControlChars } from '../../text/width.js';
import { toJsonTimestamp } from '../json.js';

export type AccessLevelName = (typeof ACCESS_LEVELS)[number];

const LEVELS: Readonly<Record<Exclude<AccessLevelName, 'deploy'>, Level>> = {
  view: 'VIEW',
  operate: 'OPERATE',
  admin: 'ADMIN',
  framework: 'FRAMEWORK',
};

/** Returns the fields of `SetUser` that select a level. */
export function parseAccessLevel(word: AccessLevelName): Pick<User, 'deploy' | 'level'> {
  return word === 'deploy' ? { level: 'VIEW', deploy: true } : { level: LEVELS[word] };
}

/** Returns the CLI name of an access level, or null for a level that only a newer release defines. */
export function accessLevelName({ deploy, level }: Pick<WhoAmI, 'deploy' | 'level'>): AccessLevelName | null {
  if (deploy === true) return 'deploy';
  return ACCESS_LEVELS.find((word) => word !== 'deploy' && LEVELS[word] === level) ?? null;
}

/** Formats the caller's name and access level, such as `ann (operate)`. */
export function formatCaller({ deploy, ingress, level, principal = '' }: WhoAmI): string {
  const word = ingress === true ? 'ingress' : accessLevelName({ deploy, level });
  return word === null ? principal : `${principal} (${word})`;
}

function nodeRoleName(role: NodeRole | undefined): string | null {
  return role === undefined || role === 'UNKNOWN_ROLE' ? null : role.toLowerCase();
}

/** Returns a user as specified by docs/schemas/user-list.json. */
export function userToJson(user: User) {
  const { external } = user;
  return {
    name: user.name,
    level: accessLevelName(user),
    roles: user.roles ?? [],
    run_as: user.run_as ?? [],
    ...(user.member === true && { member: true, view_roles: user.view_roles ?? [] }),
    ...(user.ingress === true && { ingress: true }),
    ...(external && {
      view_roles: user.view_roles ?? [],
      external: {
        issuer: external.issuer,
        subject: external.subject,
        groups: external.groups ?? [],
        confirmed_at: toJsonTimestamp(external.confirmed_at),
      },
    }),
    has_password: user.has_password ?? false,
    created_at: toJsonTimestamp(user.created_at),
    created_by: user.created_by ?? null,
  };
}

/** Returns a token as specified by docs/schemas/token-list.json. */
export function tokenToJson(token: Token) {
  return {
    id: token.id,
    user: token.user ?? null,
    join: nodeRoleName(token.join),
    session: token.session ?? false,
    driver: token.driver ?? false,
    created_at: toJsonTimestamp(token.created_at),
    created_by: token.created_by ?? null,
    expires_at: toJsonTimestamp(token.expires_at),
    uses_left: token.uses_left ?? null,
    replaces_agent: token.replaces_agent ?? null,
    renewable: token.renewal_seconds !== undefined,
  };
}

/** Returns the caller's identity as specified by docs/schemas/whoami.json. */
export function callerToJson(caller: WhoAmI) {
  return {
    name: caller.principal ?? null,
    level: accessLevelName(caller),
    roles: caller.roles ?? [],
    run_as: caller.run_as ?? [],
    ...(caller.view_roles?.length ? { view_roles: caller.view_roles } : {}),
    expires_at: toJsonTimestamp(caller.expires_at),
    security: caller.security,
  };
}

/** Returns a node as specified by docs/schemas/security-show.json. */
export function nodeToJson(node: Node) {
  return {
    role: nodeRoleName(node.role),
    id: node.id,
    hostname: node.hostname ?? null,
    address: node.address ?? null,
    agent_id: node.agent_id ?? null,
    connected: node.connected ?? false,
    valid_until: toJsonTimestamp(node.valid_until),
    revoked_at: toJsonTimestamp(node.revoked_at),
    authority: node.authority ?? null,
  };
}

/** Joins the allowed names with commas, or returns `any` if there is no restriction. */
export function formatAllowedNames(names: readonly string[] | undefined): string {
  return names === undefined || names.length === 0 ? 'any' : names.join(',');
}

/** Formats an account's roles, then its view-only roles. Returns `none` for an account without an access level. */
export function formatRoles({ level, roles, view_roles = [] }: Pick<WhoAmI, 'level' | 'roles' | 'view_roles'>): string {
  if (level === 'UNKNOWN_LEVEL') return 'none';
  return [formatAllowedNames(roles), ...view_roles.map((role) => `view:${role}`)].join(',');
}

/** Formats a time relative to `now`: `in 89d`, `2h ago` or `never`. Both times are in Unix seconds. */
export function formatRelativeTime(at: number | undefined, now: number): string {
  if (at === undefined || at <= 0) return 'never';
  return at > now ? `in ${formatAgeSince(2 * now - at, now)}` : `${formatAgeSince(at, now)} ago`;
}

export function formatLevel(user: User): string {
  if (user.ingress === true) return 'ingress';
  return accessLevelName(user) ?? (user.member === true ? 'member' : '');
}

export function formatExpiry({ expires_at, renewal_seconds }: Token, now: number): string {
  return `${formatRelativeTime(expires_at, now)}${renewal_seconds && now < (expires_at ?? 0) ? ' if unused' : ''}`;
}

/** Describes what a token is for, such as `ann`, `ann (browser)` or `join agent`. */
export function describeTokenPurpose({ driver, join, session, user }: Token): string {
  if (join !== undefined) return `join ${join.toLowerCase()}`;
  return `${replaceControlChars(user ?? '')}${session === true ? ' (browser)' : ''}${driver === true ? ' (driver)' : ''}`;
}

/** Describes how long and how often a new token can be used, without a final full stop. */
export function describeValidity(token: Token, now: number): string {
  const { expires_at, uses_left } = token;
  const end = expires_at === undefined ? 'The token never expires' : `The token expires ${formatExpiry(token, now)}`;
  return uses_left === undefined ? end : `${end}, allows ${uses_left === 1 ? 'one use' : `${uses_left} uses`}`;
}
