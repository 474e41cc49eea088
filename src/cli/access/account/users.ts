/** Implements `user create`, `set`, `list`, `show` and `delete`, which manage the accounts of a secured cluster. */
import { MesoError } from '../../../base/error.js';
import { findNearest } from '../../../base/text/nearest.js';
import { sh } from '../../../base/text/shell-word.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { SetUser, User } from '../../../wire/gen/mesoctl-security.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { promptNewPassword } from '../../shared/input/prompt-secret.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import {
  type AccountSession,
  callAccountApi,
  formatMasterAddress,
  printLeftTeams,
  requestNewToken,
  sendAccountCall,
} from '../../shared/sessions/account-calls.js';
import {
  type AccessLevelName,
  accessLevelName,
  formatAllowedNames,
  formatRelativeTime,
  formatRoles,
  parseAccessLevel,
  tokenToJson,
  userToJson,
} from './account-records.js';
import { driverTokenInstructions, formatExpiry } from './tokens.js';

export interface UserSettings {
  readonly name: string;
  /** Access level. Undefined leaves it unchanged. */
  readonly level: AccessLevelName | 'ingress' | 'member' | undefined;
  /** Comma-separated roles that the user may use. An empty string allows all roles. */
  readonly role: string | undefined;
  readonly runAs: string | undefined;
  /** True prompts for a new password, and false removes the password. */
  readonly password: boolean | undefined;
  readonly json: boolean;
}

export async function createUser(
  settings: UserSettings & { readonly driver?: boolean; readonly renewable?: boolean },
  session: AccountSession,
): Promise<void> {
  const { client, console } = session;
  const { name } = settings;
  const user = await setUser(settings, true, session);
  const wanted = { user: name, driver: settings.driver || undefined, renewable: settings.renewable || undefined };
  const { secret, token } = await requestNewToken(wanted, session);
  if (settings.json) {
    await console.print(
      await formatJsonOrYaml('json', { ...userToJson(user), token: { secret, ...tokenToJson(token) } }),
    );
    return;
  }
  console.printMessage(
    `Created ${name} (${formatLevel(user)}). The token is shown only once (expires ${formatExpiry(token, session.nowMs() / 1000)}).`,
  );
  await console.print(`${secret}\n`);
  warnIfMayBeRoot(user, session);
  const login = `To log in as ${name}, run: ${sh`mesoctl login ${formatMasterAddress(client)}`}    and paste the token`;
  console.printMessage(token.driver === true ? driverTokenInstructions(token) : login);
}

export async function changeUser(settings: UserSettings, session: AccountSession): Promise<void> {
  const { json, level, name, password, role, runAs } = settings;
  if (level === undefined && role === undefined && runAs === undefined && password === undefined)
    throw new MesoError('BAD_INPUT', `no changes specified for user ${name}`, {
      suggestions: [sh`mesoctl user set ${name} --level view`, 'mesoctl user set --help'],
    });
  const user = await setUser(settings, false, session);
  await session.console.print(
    json ? await formatJsonOrYaml('json', userToJson(user)) : `Changed ${sentenceOf(user)}\n`,
  );
  if (!json && role !== undefined && role !== '') warnIfMayBeRoot(user, session);
}

async function setUser(
  { level, name, password, role, runAs }: UserSettings,
  create: boolean,
  session: AccountSession,
): Promise<User> {
  const set_user: SetUser = {
    name,
    create,
    ...levelFieldsOf(level),
    roles: namesFrom(role),
    run_as: namesFrom(runAs),
    password: password === undefined ? undefined : password ? await promptNewPassword(name, session.console) : '',
  };
  const { teams, users } = await sendAccountCall({ type: 'SET_USER', set_user }, `the change to user ${name}`, session);
  printLeftTeams(`an earlier account ${name}`, teams, session);
  const user = users?.[0];
  if (user === undefined) throw new MesoError('PROTOCOL', 'the SET_USER response contains no user');
  if (level === 'ingress' && user.ingress !== true)
    session.console.printMessage(
      `${name} has level view, because the leading master does not know level ingress. Upgrade the masters, then run: ${sh`mesoctl user set ${name} --level ingress`}`,
    );
  return user;
}

function levelFieldsOf(level: UserSettings['level']): Pick<SetUser, 'ingress' | 'level' | 'member'> {
  if (level === 'member') return { member: true };
  return level === 'ingress' ? { level: 'VIEW', ingress: true } : { level: level && parseAccessLevel(level) };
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

function warnIfMayBeRoot({ level, member, name, roles = [], run_as = [] }: User, { console }: AccountSession): void {
  if (member === true || level === 'VIEW' || run_as.length > 0) return;
  const risk = roles.length === 0 ? '' : " Such tasks can read other teams' sandboxes, whatever their role.";
  console.printMessage(
    `${name} may run tasks as any user on any agent, including root.${risk} To restrict this: ${sh`mesoctl user set ${name} --run-as USER,...`}`,
  );
}

function formatLevel({ ingress, level, member }: User): string {
  if (ingress === true) return 'ingress';
  return accessLevelName(level) ?? (member === true ? 'member' : '');
}

function sentenceOf(user: User): string {
  const { level, member, name, roles, run_as } = user;
  if (member === true) return `${name}: has only the rights that teams give it`;
  const runs = level === 'VIEW' ? 'cannot run tasks' : `runs tasks as ${formatAllowedNames(run_as)}`;
  return `${name}: ${formatLevel(user)}, roles ${formatAllowedNames(roles)}, ${runs}`;
}

export async function listUsers(format: OutputFormat, session: AccountSession): Promise<void> {
  const { console, nowMs } = session;
  const users = await readUsers(session);
  if (format === 'json' || format === 'yaml')
    return console.print(await formatJsonOrYaml(format, users.map(userToJson)));
  if (users.length === 0) console.printMessage('No users. Try: mesoctl user create NAME --level operate');
  else if (format === 'name') await console.print(`${users.map(({ name }) => name).join('\n')}\n`);
  else await console.print(tableOf(users, nowMs() / 1000));
  return undefined;
}

export async function showUser(name: string, format: OutputFormat, session: AccountSession): Promise<void> {
  const { console, nowMs } = session;
  const user = await findUser(name, session);
  if (format === 'json' || format === 'yaml') return console.print(await formatJsonOrYaml(format, userToJson(user)));
  if (format === 'name') return console.print(`${user.name}\n`);
  return console.print(tableOf([user], nowMs() / 1000) + describeIdentity(user, nowMs() / 1000));
}

function describeIdentity({ external }: User, now: number): string {
  if (external === undefined) return '';
  const { confirmed_at: at, groups = [], issuer, subject } = external;
  const row = [issuer, subject, at === undefined ? '' : formatRelativeTime(at, now), groups.join(',')];
  return `\n${formatTable(['ISSUER', 'SUBJECT', 'CONFIRMED', 'GROUPS'], [row.map((text) => replaceControlChars(text))]).join('\n')}\n`;
}

export interface DeleteUserOptions extends ConfirmOptions {
  readonly name: string;
}

/** Deletes a user after confirmation, and returns the exit status. */
export async function deleteUser(options: DeleteUserOptions, session: AccountSession): Promise<number> {
  const { external, name } = await findUser(options.name, session);
  const items = [
    'its tokens are revoked; tasks that it launched keep running',
    'it leaves its teams, and only administrators can use its store namespaces',
  ];
  if (!(await confirm({ text: `Delete the user ${name}?`, items, hasDryRun: false }, options, session))) return 1;
  const { teams } = await sendAccountCall(
    { type: 'DELETE_USER', delete_user: { name } },
    `the change to user ${name}`,
    session,
  );
  await session.console.print(`Deleted ${name}\n`);
  printLeftTeams(name, teams, session);
  if (external !== undefined)
    session.console.printMessage(
      `Grants to the name ${name} are removed. With a group or CI rule, it can log in again until you also remove its access at the provider or in the team.`,
    );
  return 0;
}

async function findUser(name: string, session: AccountSession): Promise<User> {
  const users = await readUsers(session);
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

async function readUsers(session: AccountSession): Promise<readonly User[]> {
  return (await callAccountApi({ type: 'LIST_USERS' }, 'users', 'the list of users', session)) ?? [];
}

function tableOf(users: readonly User[], now: number): string {
  const rows = users.map((user) => [
    replaceControlChars(user.name),
    formatLevel(user),
    formatRoles(user),
    user.level === 'VIEW' || user.level === 'UNKNOWN_LEVEL' ? '' : formatAllowedNames(user.run_as),
    user.has_password === true ? 'yes' : '',
    user.created_at === undefined ? '' : formatRelativeTime(user.created_at, now),
  ]);
  return `${formatTable(['NAME', 'LEVEL', 'ROLES', 'RUN AS', 'PASSWORD', 'CREATED'], rows).join('\n')}\n`;
}
