/**
 * Extension API calls for accounts, tokens and agent tickets. Any authenticated caller may use WHOAMI, request tickets
 * and manage its own tokens. Everything else requires level admin, even under `--security optional`. See
 * docs/reference/extension-api.md#accounts.
 */

import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { type Caller, isServicesCaller, levelNameOf } from '../../../../security/caller.js';
import type { Acls } from '../../../../security/rules/acls.js';
import { createApprover } from '../../../../security/rules/create-approver.js';
import { issueTicket } from '../../../../security/tickets/tickets.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type * as security from '../../../../wire/gen/mesoctl-security.js';
import { toWireAccessLevel } from '../../accounts/account-records.js';
import type { AccountServices, MasterAccounts } from '../../accounts/master-accounts.js';
import { proposalErrorToRejection } from '../../registry/registry-result.js';
import type { MasterHandlerContext } from '../handler-context.js';

const TYPES = [
  'GET_TICKET',
  'LIST_USERS',
  'SET_USER',
  'DELETE_USER',
  'LIST_TOKENS',
  'CREATE_TOKEN',
  'DELETE_TOKEN',
] as const satisfies readonly api.Call_Type[];

type AccountCall = api.Call & { readonly type: (typeof TYPES)[number] };

export function isAccountCall(call: api.Call): call is AccountCall {
  return TYPES.some((type) => type === call.type);
}

/** Handles WHOAMI. Any master can answer it. */
export function whoAmI(context: MasterHandlerContext, caller: Caller): api.Response {
  const { expiresAtMs, level, principal, roles = [], runAs = [], viewRoles } = caller;
  return {
    type: 'WHOAMI',
    whoami: {
      principal,
      ...(level && toWireAccessLevel(level)),
      roles: [...roles],
      run_as: [...runAs],
      view_roles: viewRoles && [...viewRoles],
      ingress: caller.isIngress,
      expires_at: expiresAtMs === undefined ? undefined : expiresAtMs / 1000,
      security: context.accountServices?.mode ?? 'off',
      ruled: isRestrictedByAcls(caller, context.config.acls) ? true : undefined,
    },
  };
}

/** The actions that a scheduler performs on behalf of its users. */
const SCHEDULER_ACTIONS = [
  ...(['register_frameworks', 'run_tasks', 'teardown_frameworks', 'view_frameworks', 'view_tasks'] as const),
  ...(['reserve_resources', 'unreserve_resources', 'create_volumes', 'destroy_volumes'] as const),
];

/**
 * Returns whether --acls restrict the caller in any of those actions. Account levels and roles are reported separately.
 */
function isRestrictedByAcls({ isRoot, principal, proof }: Caller, acls: Acls | undefined): boolean {
  if (acls === undefined || isRoot === true) return false;
  // Services processes query each other only for their own data.
  if (isServicesCaller({ principal, proof })) return false;
  const rules = createApprover({ acls, hasAccounts: false });
  return !SCHEDULER_ACTIONS.every((action) => rules.approvesAll({ proof, principal }, action));
}

export async function handleAccountCall(
  context: MasterHandlerContext,
  call: AccountCall,
  caller: Caller,
): Promise<api.Response | Rejection> {
  const { accountServices } = context;
  if (accountServices === undefined) return reject('conflict', 'This cluster is not secured and has no accounts');
  if (caller.principal === undefined) {
    // Clients then continue without a ticket. An agent that requires one rejects them itself.
    if (call.type === 'GET_TICKET' && accountServices.mode === 'optional')
      return reject('conflict', 'Cannot issue a ticket to an anonymous caller. Log in to get one');
    return reject('unauthenticated', 'This call requires authentication. Log in first');
  }
  // A --credentials principal may have the same name as a user, but does not own that account.
  if (caller.level === undefined && call.type !== 'GET_TICKET')
    return reject(
      'forbidden',
      `This call requires an account, but ${caller.principal} has none. Create one with mesoctl user create`,
    );
  try {
    const answer = await dispatch(context, accountServices, call, caller);
    return isRejection(answer) ? answer : { type: call.type, ...answer };
  } catch (error) {
    return proposalErrorToRejection(error);
  }
}

type Body = Omit<api.Response, 'type'>;

async function dispatch(
  context: MasterHandlerContext,
  accountServices: AccountServices,
  call: AccountCall,
  caller: Caller,
): Promise<Body | Rejection> {
  const { accounts } = accountServices;
  // Reject single sign-on users, because a credential that they create would stay valid after the provider removes
  // them.
  if (createsCredential(call) && accounts.isExternal(caller.principal))
    return reject(
      'forbidden',
      `${caller.principal} logged in with single sign-on, and cannot create accounts, tokens or passwords. Use a local account, or root on a master`,
    );
  switch (call.type) {
    case 'GET_TICKET':
      return getTicket(context, accountServices, call.get_ticket?.agent_id ?? '', caller);
    case 'LIST_USERS':
      return requireAdmin(caller, 'list accounts') ?? { users: [...accounts.users()] };
    case 'SET_USER':
      return requireAdmin(caller, 'change accounts') ?? setUser(accounts, call.set_user, caller);
    case 'DELETE_USER':
      return requireAdmin(caller, 'delete accounts') ?? deleteUser(accounts, call.delete_user?.name ?? '');
    case 'LIST_TOKENS':
      return listTokens(accounts, call.list_tokens?.user, caller);
    case 'CREATE_TOKEN':
      return createToken(accounts, call.create_token ?? {}, caller);
    case 'DELETE_TOKEN':
      return deleteToken(accounts, call.delete_token?.id ?? '', caller);
  }
}

function createsCredential({ set_user, type }: AccountCall): boolean {
  return type === 'CREATE_TOKEN' || (type === 'SET_USER' && (set_user?.create === true || Boolean(set_user?.password)));
}

async function getTicket(
  context: MasterHandlerContext,
  { keys }: AccountServices,
  agentId: string,
  caller: Caller,
): Promise<Body | Rejection> {
  if (!context.view().agents.has(agentId)) return reject('not-found', `Agent ${agentId} is not registered`);
  const { identity } = keys;
  const nowMs = context.clock.now().unixMs;
  const { expiresAtMs, ticket } = await issueTicket(caller, { audience: agentId, identity, nowMs });
  return { ticket: { ticket, expires_at: expiresAtMs / 1000 } };
}

async function setUser(
  accounts: MasterAccounts,
  wanted: security.SetUser | undefined,
  { principal }: Caller,
): Promise<Body | Rejection> {
  if (wanted === undefined) return reject('invalid', "Expecting 'set_user' to be present");
  const teams = wanted.create === true ? accounts.teamsListing(wanted.name) : [];
  const user = await accounts.setUser(wanted, principal);
  return isRejection(user) ? user : { users: [user], teams };
}

async function deleteUser(accounts: MasterAccounts, name: string): Promise<Body | Rejection> {
  const teams = accounts.teamsListing(name);
  return (await accounts.deleteUser(name)) ?? { teams };
}

/** Lists tokens. Only admins may list other users' tokens. */
function listTokens(accounts: MasterAccounts, user: string | undefined, caller: Caller): Body | Rejection {
  const isOwn = user === caller.principal || (user === undefined && !isAdmin(caller));
  const rejection = isOwn ? undefined : requireAdmin(caller, "list other users' tokens");
  return rejection ?? { tokens: [...accounts.tokens(isOwn ? caller.principal : user)] };
}

async function createToken(
  accounts: MasterAccounts,
  wanted: security.CreateToken,
  caller: Caller,
): Promise<Body | Rejection> {
  const { join, user = caller.principal } = wanted;
  const isOwn = join === undefined && user === caller.principal;
  const rejection = isOwn
    ? undefined
    : requireAdmin(caller, join === undefined ? 'create tokens for other users' : 'create join tokens');
  if (rejection !== undefined) return rejection;
  const created = await accounts.createToken(join === undefined ? { ...wanted, user } : wanted, caller.principal);
  return isRejection(created) ? created : { created_token: created };
}

async function deleteToken(accounts: MasterAccounts, id: string, caller: Caller): Promise<Body | Rejection> {
  const isOwn = accounts.findToken(id)?.user === caller.principal;
  const rejection = isOwn ? undefined : requireAdmin(caller, "delete other users' tokens");
  return rejection ?? (await accounts.deleteToken(id)) ?? {};
}

function isAdmin({ level }: Caller): boolean {
  return level === 'admin';
}

function requireAdmin(caller: Caller, what: string): Rejection | undefined {
  if (isAdmin(caller)) return undefined;
  const level = levelNameOf(caller) ?? 'no account';
  return reject('forbidden', `${caller.principal} (${level}) may not ${what}: requires level admin`);
}
