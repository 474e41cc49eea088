/** Lists, creates, changes and deletes the accounts of a secured cluster. */

import { MesoError } from '../../../base/error.js';
import { findNearest } from '../../../base/text/nearest.js';
import { sh } from '../../../base/text/shell-word.js';
import { NO_TEAMS, teamOf } from '../../../security/rules/teams.js';
import type { CreatedToken, SetUser, User } from '../../../wire/gen/mesoctl-security.js';
import { USER_NAME } from '../../../wire/validation/security-call.js';
import { type AccessLevelName, accessLevelName, parseAccessLevel } from '../../fields/access/account-records.js';
import { replaceControlChars } from '../../text/width.js';
import { type AccessSession, type AccountCallSession, noteLeftTeams, sendAccountCall } from './account-calls.js';
import { fetchTeams } from './teams.js';
import { issueToken, type TokenOptions } from './tokens.js';

/** The settings of an account. Those that are undefined stay unchanged. */
export interface UserChange {
  readonly name: string;
  readonly level?: AccessLevelName | 'ingress' | 'member' | undefined;
  /** Comma-separated roles that the user may use. An empty string allows all roles. */
  readonly role?: string | undefined;
  /** Comma-separated Unix users as which its tasks may run. An empty string allows all users. */
  readonly runAs?: string | undefined;
  /** An empty string removes the password. */
  readonly password?: string | undefined;
}

export async function fetchUsers(session: AccountCallSession): Promise<readonly User[]> {
  return (await sendAccountCall({ type: 'LIST_USERS' }, 'the list of users', session)).users ?? [];
}

export async function findUser(name: string, session: AccountCallSession): Promise<User> {
  const users = await fetchUsers(session);
  const user = users.find((one) => one.name === name);
  if (user !== undefined) return user;
  const nearest = findNearest(
    name,
    users.map((one) => one.name),
  );
  throw new MesoError(
    'NOT_FOUND',
    `user "${replaceControlChars(name)}" not found${nearest === undefined ? '' : `. Did you mean ${nearest}?`}`,
    {
      details: { reference: name, ...(nearest === undefined ? {} : { did_you_mean: nearest }) },
      suggestions: ['mesoctl user list'],
    },
  );
}

export async function createUserWithToken(
  { driver, renewable, ...change }: UserChange & Pick<TokenOptions, 'driver' | 'renewable'>,
  session: AccessSession,
): Promise<CreatedToken & { readonly user: User }> {
  // The master's own rejection names a field of the API call, which the user has never seen.
  if (!USER_NAME.test(change.name))
    throw new MesoError(
      'BAD_INPUT',
      `invalid account name "${replaceControlChars(change.name)}": use 1 to 128 letters, digits and . _ @ + / -, and start with a letter or digit`,
    );
  const user = await setUser(change, true, session);
  return { user, ...(await issueToken({ user: change.name, driver, renewable }, session)) };
}

export function updateUser(change: UserChange, session: AccessSession): Promise<User> {
  return setUser(change, false, session);
}

async function setUser(
  { level, name, password, role, runAs }: UserChange,
  create: boolean,
  session: AccessSession,
): Promise<User> {
  const set_user: SetUser = {
    name,
    create,
    ...levelFieldsOf(level),
    roles: namesFrom(role),
    run_as: namesFrom(runAs),
    password,
  };
  const { teams, users } = await sendAccountCall({ type: 'SET_USER', set_user }, `the change to user ${name}`, session);
  noteLeftTeams(`an earlier account ${name}`, teams, session);
  const user = users?.[0];
  if (user === undefined) throw new MesoError('PROTOCOL', 'the SET_USER response contains no user');
  if ((level === 'ingress' || level === 'deploy') && user[level] !== true)
    session.note(
      `${name} has level view, because the leading master does not know level ${level}. Upgrade the masters, then run: ${sh`mesoctl user set ${name} --level ${level}`}`,
    );
  return user;
}

function levelFieldsOf(level: UserChange['level']): Pick<SetUser, 'deploy' | 'ingress' | 'level' | 'member'> {
  if (level === 'member') return { member: true };
  if (level === 'ingress') return { level: 'VIEW', ingress: true };
  return level === undefined ? {} : parseAccessLevel(level);
}

function namesFrom(text: string | undefined): { readonly names: string[] } | undefined {
  if (text === undefined) return undefined;
  return {
    names: text
      .split(',')
      .map((name) => name.trim())
      .filter((name) => name !== ''),
  };
}

export async function noteIfMayBeRoot(user: User, session: AccessSession): Promise<void> {
  const { deploy, member, name, roles = [], run_as = [] } = user;
  if (member === true || accessLevelName(user) === 'view' || run_as.length > 0) return;
  if (deploy === true && roles.length > 0) {
    // A team's policy chooses the user of its tasks. The account exists by now, so a failed lookup only keeps the note.
    const teams = await fetchTeams(session).catch(() => NO_TEAMS);
    if (roles.every((role) => teamOf(teams, role) !== undefined)) return;
  }
  const risk = roles.length === 0 ? '' : " Such tasks can read other teams' sandboxes, whatever their role.";
  session.note(
    `${name} may run tasks as any user on any agent, including root.${risk} To restrict this: ${sh`mesoctl user set ${name} --run-as USER,...`}`,
  );
}

/** Deletes an account. `onDeleted` runs before the notes about the consequences. */
export async function removeUser(
  { external, name }: User,
  session: AccessSession,
  onDeleted?: () => Promise<void>,
): Promise<void> {
  const { teams } = await sendAccountCall(
    { type: 'DELETE_USER', delete_user: { name } },
    `the change to user ${name}`,
    session,
  );
  await onDeleted?.();
  noteLeftTeams(name, teams, session);
  if (external !== undefined)
    session.note(
      `Grants to the name ${name} are removed. With a group or CI rule, it can log in again until you also remove its access at the provider or in the team.`,
    );
}
