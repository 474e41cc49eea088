/** Implements `team create`, `set`, `apply`, `diff` and `delete`. */

import { MesoError } from '../../../base/error.js';
import { diffLines } from '../../../base/text/line-diff.js';
import { sh } from '../../../base/text/shell-word.js';
import { isWriteConflict, retryOnConflict } from '../../../client/conditional-write.js';
import type { Teams } from '../../../security/rules/teams.js';
import { TEAM_DELETION_EFFECTS } from '../../../views/fields/access/account-texts.js';
import { toTeamDocument } from '../../../views/fields/access/team-document.js';
import { editOfNewTeam, editOfTeam } from '../../../views/operations/access/team-edits.js';
import {
  checkTeamDeletion,
  checkWorkloads,
  editTeam,
  fetchTeams,
  removeTeam,
  reportStoredTeam,
  type StoredTeam,
  storeTeam,
  type TeamChangeOptions,
  type TeamEditor,
  withTeams,
} from '../../../views/operations/access/teams.js';
import type { Team } from '../../../wire/gen/mesoctl-teams.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { formatJsonOrYaml } from '../../shared/output/output-format.js';
import { toAccessSession } from '../../shared/sessions/account-calls.js';
import type { ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import { withSession } from '../../shared/sessions/session.js';
import { readTeamFiles } from './team-file.js';
import { type TeamCommandSession, toTeamSession } from './team-session.js';

type Flags = ServicesSessionFlags & { readonly json: boolean };
type ChangeFlags = Flags & { readonly force: boolean; readonly 'dry-run': boolean };
type CreateFlags = ChangeFlags &
  Readonly<Record<'domain' | 'guarantee' | 'limit' | 'member' | 'viewer', string[] | undefined>>;

const EXIT_DIFFERENT = 9;
const VERBS = { create: 'Created', update: 'Updated', keep: 'Unchanged:' } as const;

export async function createTeam(name: string, flags: CreateFlags): Promise<void> {
  await runEdit(name, editOfNewTeam(name, flags), flags);
}

/** Gives each named account its new level, or removes it. The rest of the team stays. */
export async function setTeamMembers(
  name: string,
  flags: ChangeFlags & Readonly<Record<'member' | 'remove' | 'viewer', string[] | undefined>>,
): Promise<void> {
  const { member, remove, viewer } = flags;
  await runEdit(name, editOfTeam(name, { member, remove, viewer }), flags);
}

function runEdit(name: string, edit: TeamEditor, flags: ChangeFlags): Promise<void> {
  return withSession(flags, async (session) => {
    const stored = await editTeam(name, edit, optionsOf(flags), toTeamSession(flags, session));
    const change = await printStored(stored, flags, session);
    if (flags.json) await session.console.print(await formatJsonOrYaml('json', [change]));
  });
}

function optionsOf(flags: ChangeFlags): TeamChangeOptions {
  return { force: flags.force, dryRun: flags['dry-run'] };
}

export async function applyTeams(paths: readonly string[], flags: ChangeFlags): Promise<void> {
  const teams = await readTeamFiles(paths);
  await withSession(flags, async (session) => storeTeams(teams, flags, session));
}

/** Prints how the team files differ from the cluster's teams, and returns the exit status. */
export async function diffTeams(paths: readonly string[], flags: Flags): Promise<number> {
  const teams = await readTeamFiles(paths);
  return withSession(flags, async (session) => {
    const before = await fetchTeams(toAccessSession(session));
    const changes = await Promise.all(teams.map((team) => describeChange(team, before)));
    const lines = changes.flatMap(({ diff, name }) =>
      diff.length === 0 ? [] : [`--- cluster/${name}`, `+++ file/${name}`, ...diff],
    );
    await session.console.print(
      flags.json ? await formatJsonOrYaml('json', changes) : lines.map((line) => `${line}\n`).join(''),
    );
    return lines.length === 0 ? 0 : EXIT_DIFFERENT;
  });
}

async function describeChange(team: Team, before: Teams) {
  const { name } = team;
  const print = (one: Team | undefined) => (one === undefined ? '' : formatJsonOrYaml('yaml', toTeamDocument(one)));
  const stored = before.get(name);
  const diff = diffLines(await print(stored), await print(stored ? withTeams(before, [team]).get(name) : team));
  const action: keyof typeof VERBS = stored === undefined ? 'create' : diff.length > 0 ? 'update' : 'keep';
  return { name, action, diff };
}

async function storeTeams(teams: readonly Team[], flags: ChangeFlags, session: TeamCommandSession): Promise<void> {
  const [options, teamSession] = [optionsOf(flags), toTeamSession(flags, session)];
  let before = await fetchTeams(teamSession);
  await checkWorkloads(teams, before, options, teamSession);
  const store = (team: Team) =>
    storeTeam({ team }, before, options, teamSession).catch(async (error: unknown) => {
      if (isWriteConflict(error)) before = await fetchTeams(teamSession);
      throw error;
    });
  const changes = [];
  // Retries refused teams while others still succeed, because a team may need a domain or guarantee that another team
  // in this batch must release first.
  for (let pending = teams; pending.length > 0;) {
    const refusals = new Map<Team, string>();
    for (const team of pending)
      try {
        const stored = await retryOnConflict(session.timeoutMs, `team ${team.name}`, () => store(team));
        changes.push(await printStored(stored, flags, session));
      } catch (error) {
        if (!(error instanceof MesoError) || error.code !== 'REFUSED') throw error;
        refusals.set(team, error.message);
      }
    if (refusals.size === pending.length) throw new MesoError('REFUSED', [...new Set(refusals.values())].join('\n'));
    pending = [...refusals.keys()];
  }
  if (flags.json) await session.console.print(await formatJsonOrYaml('json', changes));
}

/** Prints the outcome and its warnings, and returns the change for the JSON output. */
async function printStored(stored: StoredTeam, flags: ChangeFlags, session: TeamCommandSession) {
  const { console } = session;
  const change = await describeChange(stored.team, stored.before);
  const { action, name } = change;
  if (!flags.json) await console.print(`${flags['dry-run'] ? `Would ${action}` : VERBS[action]} team ${name}\n`);
  reportStoredTeam(stored, toTeamSession(flags, session), (user) => {
    if (!flags.json)
      console.printMessage(
        `The account ${user} now gets its rights from teams. To issue a token: ${sh`mesoctl token create --user ${user}`}`,
      );
  });
  return change;
}

/** Deletes a team after confirmation, and returns the exit status. */
export async function deleteTeam(
  name: string,
  flags: Flags & ConfirmOptions,
  session: TeamCommandSession,
): Promise<number> {
  const teamSession = toTeamSession(flags, session);
  await checkTeamDeletion(name, teamSession);
  const question = { text: `Delete the team ${name}?`, items: TEAM_DELETION_EFFECTS, hasDryRun: false };
  if (!(await confirm(question, flags, session))) return 1;
  await removeTeam(name, teamSession);
  await session.console.print(
    flags.json ? await formatJsonOrYaml('json', [{ name, action: 'delete', diff: [] }]) : `Deleted team ${name}\n`,
  );
  return 0;
}
