/** Implements `user create`, `set`, `list`, `show` and `delete`, which manage the accounts of a secured cluster. */
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import {
  accessLevelName,
  formatAllowedNames,
  formatExpiry,
  formatLevel,
  formatRelativeTime,
  formatRoles,
  tokenToJson,
  userToJson,
} from '../../../views/fields/access/account-records.js';
import { USER_DELETION_EFFECTS } from '../../../views/fields/access/account-texts.js';
import {
  createUserWithToken,
  fetchUsers,
  findUser,
  noteIfMayBeRoot,
  removeUser,
  type UserChange,
  updateUser,
} from '../../../views/operations/access/users.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { User } from '../../../wire/gen/mesoctl-security.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { promptNewPassword } from '../../shared/input/prompt-secret.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type AccountSession, formatMasterAddress, toAccessSession } from '../../shared/sessions/account-calls.js';
import { driverTokenInstructions } from './tokens.js';

export interface UserSettings extends Omit<UserChange, 'password'> {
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
  const access = toAccessSession(session);
  const { secret, token, user } = await createUserWithToken(await withPassword(settings, session), access);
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
  await noteIfMayBeRoot(user, access);
  const login = `To log in as ${name}, run: ${sh`mesoctl login ${formatMasterAddress(client)}`}    and paste the token`;
  console.printMessage(token.driver === true ? driverTokenInstructions(token) : login);
}

export async function changeUser(settings: UserSettings, session: AccountSession): Promise<void> {
  const { json, level, name, password, role, runAs } = settings;
  if (level === undefined && role === undefined && runAs === undefined && password === undefined)
    throw new MesoError('BAD_INPUT', `no changes specified for user ${name}`, {
      suggestions: [sh`mesoctl user set ${name} --level view`, 'mesoctl user set --help'],
    });
  const access = toAccessSession(session);
  const user = await updateUser(await withPassword(settings, session), access);
  await session.console.print(
    json ? await formatJsonOrYaml('json', userToJson(user)) : `Changed ${sentenceOf(user)}\n`,
  );
  if (!json && role !== undefined && role !== '') await noteIfMayBeRoot(user, access);
}

/** Replaces the password flag by the password, for which it prompts. */
async function withPassword<Settings extends UserSettings>(settings: Settings, { console }: AccountSession) {
  const { password: flag, ...others } = settings;
  const password = flag === undefined ? undefined : flag ? await promptNewPassword(settings.name, console) : '';
  return { ...others, password };
}

function sentenceOf(user: User): string {
  const { member, name, roles, run_as } = user;
  if (member === true) return `${name}: has only the rights that teams give it`;
  const runs = accessLevelName(user) === 'view' ? 'cannot run tasks' : `runs tasks as ${formatAllowedNames(run_as)}`;
  return `${name}: ${formatLevel(user)}, roles ${formatAllowedNames(roles)}, ${runs}`;
}

export async function listUsers(format: OutputFormat, session: AccountSession): Promise<void> {
  const { console, nowMs } = session;
  const users = await fetchUsers(toAccessSession(session));
  if (format === 'json' || format === 'yaml')
    return console.print(await formatJsonOrYaml(format, users.map(userToJson)));
  if (users.length === 0) console.printMessage('No users. Try: mesoctl user create NAME --level operate');
  else if (format === 'name') await console.print(`${users.map(({ name }) => name).join('\n')}\n`);
  else await console.print(tableOf(users, nowMs() / 1000));
  return undefined;
}

export async function showUser(name: string, format: OutputFormat, session: AccountSession): Promise<void> {
  const { console, nowMs } = session;
  const user = await findUser(name, toAccessSession(session));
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
  const access = toAccessSession(session);
  const user = await findUser(options.name, access);
  const question = { text: `Delete the user ${user.name}?`, items: USER_DELETION_EFFECTS, hasDryRun: false };
  if (!(await confirm(question, options, session))) return 1;
  await removeUser(user, access, () => session.console.print(`Deleted ${user.name}\n`));
  return 0;
}

function tableOf(users: readonly User[], now: number): string {
  const rows = users.map((user) => [
    replaceControlChars(user.name),
    formatLevel(user),
    formatRoles(user),
    accessLevelName(user) === 'view' || user.level === 'UNKNOWN_LEVEL' ? '' : formatAllowedNames(user.run_as),
    user.has_password === true ? 'yes' : '',
    user.created_at === undefined ? '' : formatRelativeTime(user.created_at, now),
  ]);
  return `${formatTable(['NAME', 'LEVEL', 'ROLES', 'RUN AS', 'PASSWORD', 'CREATED'], rows).join('\n')}\n`;
}
