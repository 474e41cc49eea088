/** Serves the page of accounts. A password only passes from the browser to the leader. */
import { z } from 'zod';
import { getErrorMessage } from '../../../../base/error.js';
import type { Teams } from '../../../../security/rules/teams.js';
import type { User } from '../../../../wire/gen/mesoctl-security.js';
import { formatLevel, formatRoles } from '../../../fields/access/account-records.js';
import { editOfTeam, requireTeam } from '../../../operations/access/team-edits.js';
import { editTeam, fetchTeams } from '../../../operations/access/teams.js';
import {
  createUserWithToken,
  fetchUsers,
  findUser,
  noteIfMayBeRoot,
  removeUser,
  updateUser,
} from '../../../operations/access/users.js';
import {
  ACCOUNT_LEVELS,
  type AccountRow,
  type AccountSettings,
  type IssuedToken,
  type Membership,
} from '../../../web/access-protocol.js';
import * as field from '../../read-message.js';
import { defineRequest } from '../../request-handler.js';
import type { BrowserClientContext } from '../../subscriptions/subscription.js';
import { filterRows } from '../cluster-access.js';
import { accessSessionOf, type BrowserAccessSession, isSecured } from './session.js';
import { toIssuedToken } from './tokens.js';

const settings = {
  name: field.text,
  level: z.enum(ACCOUNT_LEVELS).optional(),
  role: field.text.optional(),
  runAs: field.text.optional(),
  password: field.text.optional(),
  teams: z.array(z.object({ team: field.text, level: z.enum(['operate', 'view', 'none']) })).max(100),
};

export const ACCOUNT_REQUESTS = [
  defineRequest('listAccounts', { text: field.text }, async (context, { text }) => {
    if (!isSecured(context)) return null;
    const session = accessSessionOf(context);
    const [users, teams] = await Promise.all([fetchUsers(session), fetchTeams(session)]);
    const memberships = indexMemberships(teams);
    const rows = users.map((user) => toRow(user, memberships.get(user.name) ?? []));
    return { ...filterRows(rows, ['key', 'level', 'scope'], text), teams: [...teams.keys()] };
  }),
  defineRequest('createAccount', settings, createAccount),
  defineRequest('changeAccount', settings, changeAccount),
  defineRequest('deleteAccount', { name: field.text }, async (context, { name }) => {
    const session = accessSessionOf(context);
    await removeUser(await findUser(name, session), session);
    return session.outcome(`Deleted ${name}.`);
  }),
];

async function createAccount(
  context: BrowserClientContext,
  { teams, ...change }: AccountSettings,
): Promise<IssuedToken> {
  const session = accessSessionOf(context);
  await requireTeams(teams, session);
  const { user, ...created } = await createUserWithToken(change, session);
  await noteIfMayBeRoot(user, session);
  // The account and its token exist now, so the response must deliver the token even if a team cannot be changed.
  for (const membership of teams)
    await setMembership(user.name, membership, session).catch((error: unknown) =>
      session.note(`Could not add ${user.name} to team ${membership.team}: ${getErrorMessage(error)}`),
    );
  return toIssuedToken(context, created, session);
}

async function changeAccount(context: BrowserClientContext, { teams, ...change }: AccountSettings): Promise<string> {
  const session = accessSessionOf(context);
  const before = await findUser(change.name, session);
  await requireTeams(teams, session);
  const changeTeams = async () => {
    for (const membership of teams) await setMembership(change.name, membership, session);
  };
  // A team can list only members and administrators. An administrator's teams change first, because the change to the
  // account may end the rights of the caller.
  if (before.level === 'ADMIN') await changeTeams();
  const { level, password, role, runAs } = change;
  if ((level ?? password ?? role ?? runAs) !== undefined) {
    const user = await updateUser(change, session);
    if (role) await noteIfMayBeRoot(user, session);
  }
  if (before.level !== 'ADMIN') await changeTeams();
  return session.outcome(`Changed ${change.name}.`);
}

async function requireTeams(memberships: readonly Membership[], session: BrowserAccessSession): Promise<void> {
  if (memberships.length === 0) return;
  const teams = await fetchTeams(session);
  for (const { team } of memberships) requireTeam(team, teams);
}

async function setMembership(name: string, { level, team }: Membership, session: BrowserAccessSession): Promise<void> {
  const changes = { operate: { member: [name] }, view: { viewer: [name] }, none: { remove: [name] } }[level];
  await editTeam(team, editOfTeam(team, changes), { force: false, dryRun: false }, session);
}

function indexMemberships(teams: Teams): ReadonlyMap<string, readonly Membership[]> {
  const byAccount = new Map<string, Membership[]>();
  for (const { members, name: team } of teams.values()) {
    const operators = new Set(members?.operate);
    for (const account of new Set([...operators, ...(members?.view ?? [])])) {
      const membership = { team, level: operators.has(account) ? 'operate' : 'view' } as const;
      byAccount.set(account, [...(byAccount.get(account) ?? []), membership]);
    }
  }
  return byAccount;
}

function toRow(user: User, teams: readonly Membership[]): AccountRow {
  return {
    key: user.name,
    severity: 'normal',
    level: user.member === true ? 'member' : formatLevel(user),
    role: user.roles?.join(',') ?? '',
    runAs: user.run_as?.join(',') ?? '',
    scope: describeScope(user, teams),
    teams,
    hasPassword: user.has_password === true,
    isExternal: user.external !== undefined,
    createdAt: user.created_at ?? null,
  };
}

function describeScope(user: User, teams: readonly Membership[]): string {
  // The rights of an account from single sign-on can also come from groups, so its roles are shown instead.
  if (user.member === true && user.external === undefined)
    return teams.map(({ level, team }) => `${level}s team ${team}`).join(', ') || 'no team, so it cannot sign in';
  return user.level !== 'UNKNOWN_LEVEL' && !user.roles?.length ? 'whole cluster' : `roles ${formatRoles(user)}`;
}
