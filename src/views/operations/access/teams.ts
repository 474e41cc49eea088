/** Reads, stores and deletes teams, with the checks that protect their workloads. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { retryOnConflict } from '../../../client/conditional-write.js';
import { isBoundTo } from '../../../security/rules/shares.js';
import { grantsHostPath } from '../../../security/rules/team-policy.js';
import { rightsOfMember, rolesOfTeam, type Teams } from '../../../security/rules/teams.js';
import type { Expected } from '../../../wire/gen/mesoctl-api.js';
import type { Quota, SetTeam, Team } from '../../../wire/gen/mesoctl-teams.js';
import { toTeamDocument } from '../../fields/access/team-document.js';
import { replaceControlChars } from '../../text/width.js';
import { fetchQuotaConfigs, quotaConfigOf } from '../cluster-settings.js';
import { checkRunsOnlySupport, readRoleSettings } from '../role-settings.js';
import { type AccountCallSession, noteLeftTeams, sendAccountCall } from './account-calls.js';
import { listNewViolations, readFrameworkUsers, readWorkloads, type TeamSession } from './team-workloads.js';

const MAX_LISTED = 50;

export interface TeamChangeOptions {
  /** Accepts workloads that violate the team, a quota that does not fit, and what a deleted team left. */
  readonly force: boolean;
  readonly dryRun: boolean;
}

/** A team to store, with the conditions on any documents other than the team itself from which it was computed. */
interface TeamEdit {
  readonly team: Team;
  readonly expected?: Expected;
}

/** Computes the team to store from the current teams. */
export type TeamEditor = (before: Teams, session: TeamSession) => Promise<TeamEdit>;

export interface StoredTeam {
  readonly team: Team;
  readonly before: Teams;
  /** The accounts that were created or became members, each with the teams that listed an earlier account of its name. */
  readonly newMembers: readonly { readonly name: string; readonly leftTeams: Team[] }[];
}

export async function fetchTeams(session: AccountCallSession): Promise<Teams> {
  const { teams } = await sendAccountCall({ type: 'LIST_TEAMS' }, 'the list of teams', session);
  return new Map(teams?.map((team) => [team.name, team]));
}

/** Returns the quota and the run limits of a role that is not a team yet. */
export async function fetchQuota(name: string, session: TeamSession): Promise<Quota> {
  const { guarantees, limits } = quotaConfigOf(name, await fetchQuotaConfigs(session));
  const { runLimits } = await readRoleSettings(session);
  return {
    guarantees,
    limits,
    run_limits: runLimits.find(({ account, role }) => role === name && account === undefined),
  };
}

/**
 * Returns the teams as they would be after SET_TEAM, with a placeholder for host users that the leader has yet to
 * allocate.
 */
export function withTeams(before: Teams, changed: readonly Team[]): Teams {
  const after = new Map(before);
  for (const team of changed) {
    const host_user = team.policy.host_user ?? before.get(team.name)?.policy.host_user ?? 'a newly allocated user';
    after.set(team.name, { ...team, policy: { ...team.policy, host_user } });
  }
  return after;
}

/** Stores the team that `edit` computes from the current teams, and starts again after a concurrent change. */
export function editTeam(
  name: string,
  edit: TeamEditor,
  options: TeamChangeOptions,
  session: TeamSession,
): Promise<StoredTeam> {
  return retryOnConflict(session.timeoutMs, `team ${name}`, async () => {
    const before = await fetchTeams(session);
    const edited = await edit(before, session);
    await checkWorkloads([edited.team], before, options, session);
    return storeTeam(edited, before, options, session);
  });
}

/** Stores a team on the condition that it is still as in `before`. Call `checkWorkloads` first. */
export async function storeTeam(
  { expected, team }: TeamEdit,
  before: Teams,
  { dryRun, force }: TeamChangeOptions,
  session: TeamSession,
): Promise<StoredTeam> {
  const stored = before.get(team.name);
  // An unchanged quota is not sent, because the masters would reject it if the role is above its limit.
  const quota = hasSame(team, stored, (document) => document.quota) ? undefined : team.quota;
  await checkRunsOnlySupport(quota?.run_limits, session);
  // The master keeps `runs_only` unless it is set to false.
  const run_limits = quota?.run_limits && { ...quota.run_limits, runs_only: quota.run_limits.runs_only ?? false };
  const set_team: SetTeam = {
    team: { ...team, quota: quota && { ...quota, run_limits } },
    create: stored === undefined,
    force,
    dry_run: dryRun,
  };
  const { teams = [], users = [] } = await sendAccountCall(
    { type: 'SET_TEAM', set_team, expected: { ...expected, team: stored } },
    `the change to team ${team.name}`,
    session,
  );
  if (team.deploy_ci?.length && !teams[0]?.deploy_ci?.length)
    session.warn(
      `the leading master does not know level deploy, and omits these ci rules of team ${team.name}. Upgrade the masters, then apply the file again`,
    );
  if (Object.keys(team.storage ?? {}).length > Object.keys(teams[0]?.storage ?? {}).length)
    session.warn(
      `the leading master does not know the key storage, and omits it from team ${team.name}. Upgrade the masters, then apply the file again`,
    );
  const newMembers = (dryRun ? [] : users).map(({ name }) => {
    const listedIt = (other: Team | undefined) => other !== undefined && rightsOfMember([other], name) !== undefined;
    return { name, leftTeams: teams.slice(1).filter((other) => listedIt(before.get(other.name))) };
  });
  return { team, before, newMembers };
}

/** Reports the warnings and side effects of a stored team, and calls `onNewMember` for each of its new members. */
export function reportStoredTeam(
  { newMembers, team }: StoredTeam,
  session: TeamSession,
  onNewMember: (name: string) => void,
): void {
  // Grants add up, so a read-only path protects nothing below a writable one.
  for (const { path, writable } of team.policy.host_paths ?? [])
    if (writable !== true && grantsHostPath(team.policy, path, true))
      session.warn(
        `team ${team.name} can write to ${replaceControlChars(path)}, because a path above it is "rw". Grant only the subdirectories that it may write to`,
      );
  for (const { leftTeams, name } of newMembers) {
    noteLeftTeams(`an earlier account ${name}`, leftTeams, session);
    onNewMember(name);
  }
}

function hasSame(
  one: Team | undefined,
  other: Team | undefined,
  select: (document: ReturnType<typeof toTeamDocument>) => unknown,
): boolean {
  return (
    one !== undefined &&
    other !== undefined &&
    JSON.stringify(select(toTeamDocument(one))) === JSON.stringify(select(toTeamDocument(other)))
  );
}

/**
 * Throws REFUSED, or warns with `force`, if the teams would forbid something that a workload uses. Skips the check if
 * no grant changes, so that members can be edited while the scheduler is down.
 */
export async function checkWorkloads(
  teams: readonly Team[],
  before: Teams,
  { force }: TeamChangeOptions,
  session: TeamSession,
): Promise<void> {
  const after = withTeams(before, teams);
  const keepsGrants = ({ name }: Team) =>
    hasSame(before.get(name), after.get(name), (document) => ({
      ...document,
      ci: 0,
      members: 0,
      quota: 0,
      share: 0,
      storage: 0,
    }));
  if (teams.every(keepsGrants)) return;
  const users = listNewViolations(await readFrameworkUsers(session), before, after);
  if (users.length > 0)
    session.warn(
      `these frameworks cannot launch tasks that name no user until their schedulers subscribe with the team's host_user:${formatList(users)}`,
    );
  const violations = listNewViolations(await readWorkloads(session), before, after);
  if (violations.length === 0) return;
  const effect = 'Their tasks and routes would stay, but new tasks that break a rule could not start';
  if (force) return session.warn(`workloads violate the teams:${formatList(violations)}`);
  const adoptions = teams
    .filter(({ name }) => !before.has(name))
    .map(({ name }) => sh`mesoctl team print ${name} --adopt`);
  throw new MesoError(
    'REFUSED',
    `nothing was changed, because workloads would violate the teams. ${effect}:${formatList(violations)}`,
    {
      details: { violations },
      suggestions: [...adoptions.slice(0, 1), '--force to make the change anyway'],
    },
  );
}

function formatList(items: readonly string[]): string {
  const more = items.length > MAX_LISTED ? [`and ${items.length - MAX_LISTED} more`] : [];
  return [...items.slice(0, MAX_LISTED), ...more].map((item) => `\n  ${replaceControlChars(item)}`).join('');
}

/**
 * Throws if the team cannot be deleted. The masters check only for its tasks and volumes, so this function checks for
 * its apps and jobs.
 */
export async function checkTeamDeletion(name: string, session: TeamSession): Promise<void> {
  await sendDeletion(name, true, session);
  const own = (await readWorkloads(session)).filter(({ role }) => isBoundTo(rolesOfTeam({ name }), role));
  if (own.length > 0)
    throw new MesoError(
      'REFUSED',
      `cannot delete team ${name}: delete its workloads first:${formatList(own.map((one) => one.name))}`,
    );
}

/** Deletes a team. Call `checkTeamDeletion` first. */
export async function removeTeam(name: string, session: TeamSession): Promise<void> {
  const { users = [] } = await sendDeletion(name, false, session);
  for (const user of users) session.note(`The account ${user.name} lost its roles in team ${name}.`);
}

function sendDeletion(name: string, dry_run: boolean, session: TeamSession) {
  return sendAccountCall(
    { type: 'DELETE_TEAM', delete_team: { name, dry_run } },
    `the deletion of team ${name}`,
    session,
  );
}
