/** Turns the form of an account into its request, and into the commands that do the same. Pure. */
import { sh } from '../../../../base/text/shell-word.js';
import type { AccountLevel, AccountRow, AccountSettings, Membership } from '../../access-protocol.js';
import { chainCommands, flagWords, splitWords } from './words.js';

export interface AccountForm {
  readonly name: string;
  readonly level: AccountLevel;
  readonly role: string;
  readonly runAs: string;
  readonly teams: readonly Membership[];
  readonly password: 'keep' | 'set' | 'remove';
}

const TEAM_FLAGS = { operate: '--member', view: '--viewer', none: '--remove' } as const;

/** Whether an account of this level can be restricted to roles. */
export function hasRoles(level: AccountLevel): boolean {
  return level !== 'member' && level !== 'admin';
}

export function runsTasks(level: AccountLevel): boolean {
  return level === 'deploy' || level === 'operate' || level === 'framework';
}

export function levelIn(team: string, memberships: readonly Membership[]): Membership['level'] {
  return memberships.find((one) => one.team === team)?.level ?? 'none';
}

/** Returns the settings that differ from `before`, which is undefined for a new account. They omit the password. */
export function toAccountSettings(form: AccountForm, before: AccountRow | undefined): AccountSettings {
  const level = form.level === before?.level ? undefined : form.level;
  const wasMember = before?.level === 'member';
  // A member stores no restrictions of its own, although its row has those that its teams give it.
  const stored = wasMember ? undefined : before;
  const role = hasRoles(form.level) ? splitWords(form.role).join(',') : '';
  const runAs = hasRoles(form.level) ? splitWords(form.runAs).join(',') : '';
  const isMember = form.level === 'member';
  // The masters give a member a level of its own only together with explicit roles.
  const sendsRole = role !== (stored?.role ?? '') || (wasMember && hasRoles(form.level));
  return {
    name: form.name.trim(),
    level,
    role: !isMember && sendsRole ? role : undefined,
    runAs: !isMember && runAs !== (stored?.runAs ?? '') ? runAs : undefined,
    teams: changedMemberships(form, before?.teams ?? []),
  };
}

function changedMemberships({ level, teams }: AccountForm, before: readonly Membership[]): readonly Membership[] {
  if (level === 'member') return teams.filter((one) => one.level !== levelIn(one.team, before));
  // A team may list an administrator, but no other account with rights of its own.
  return level === 'admin' ? [] : before.map(({ team }) => ({ team, level: 'none' }));
}

/** Returns the equivalent commands, or an empty string if nothing changes. */
export function formatAccountCommands(form: AccountForm, before: AccountRow | undefined): string {
  const { level, role, runAs, teams, ...settings } = toAccountSettings(form, before);
  const name = settings.name || 'NAME';
  const flags = [
    ...flagWords('--level', level),
    ...flagWords('--role', role),
    ...flagWords('--run-as', runAs),
    ...{ keep: [], set: ['--password'], remove: ['--no-password'] }[form.password],
  ];
  const ofUser = flags.length === 0 ? [] : [sh`mesoctl user ${before ? 'set' : 'create'} ${name} ${flags}`];
  const ofTeams = teams.map((one) => sh`mesoctl team set ${one.team} ${[TEAM_FLAGS[one.level], name]}`);
  return chainCommands(before?.level === 'admin' ? [...ofTeams, ...ofUser] : [...ofUser, ...ofTeams]);
}
