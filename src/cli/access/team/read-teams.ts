/** Implements `team list` and `team print`. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { isBoundTo } from '../../../security/rules/shares.js';
import { NO_TEAMS, rolesOfTeam, type Teams } from '../../../security/rules/teams.js';
import { toQuotaAmounts } from '../../../views/fields/cluster/quota.js';
import { fetchQuotaConfigs, quotaConfigOf } from '../../../views/operations/cluster-settings.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Level } from '../../../wire/gen/mesoctl-security.js';
import type { Quota, Team } from '../../../wire/gen/mesoctl-teams.js';
import { validateTeam } from '../../../wire/validation/team-call.js';
import { formatQuotaAmounts } from '../../cluster/quota/quota-amounts.js';
import { readRoleSettings } from '../../cluster/quota/role-settings.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { callAccountApi } from '../../shared/sessions/account-calls.js';
import type { ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import { toTeamDocument } from './team-document.js';
import { grantsFor, listNewViolations, readWorkloads, type TeamSession } from './team-workloads.js';

export async function fetchTeams(session: TeamSession): Promise<Teams> {
  const teams = await callAccountApi({ type: 'LIST_TEAMS' }, 'teams', 'the list of teams', session);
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

export async function listTeams(format: OutputFormat, session: TeamSession): Promise<void> {
  const { console } = session;
  const teams = [...(await fetchTeams(session)).values()];
  if (format === 'json' || format === 'yaml')
    return console.print(await formatJsonOrYaml(format, teams.map(toTeamDocument)));
  if (teams.length === 0) return console.printMessage('No teams. Try: mesoctl team create NAME --member ACCOUNT');
  const rows = teams.map(({ domains, members, name, policy, quota }) => [
    name,
    policy.host_user ?? '',
    formatQuotaAmounts(toQuotaAmounts(quota?.limits)),
    ...[members?.operate, members?.view, domains].map((list = []) => replaceControlChars(list.join(','))),
  ]);
  const lines =
    format === 'name'
      ? teams.map(({ name }) => name)
      : formatTable(['NAME', 'HOST USER', 'LIMIT', 'OPERATE', 'VIEW', 'DOMAINS'], rows);
  return console.print(`${lines.join('\n')}\n`);
}

export async function printTeam(
  name: string,
  flags: ServicesSessionFlags & { readonly adopt: boolean; readonly json: boolean },
  session: TeamSession,
): Promise<void> {
  const stored = (await fetchTeams(session)).get(name);
  if (stored !== undefined && flags.adopt)
    throw new MesoError('REFUSED', `cannot adopt role ${name}: it is already a team`, {
      suggestions: [sh`mesoctl team print ${name}`],
    });
  if (stored === undefined && !flags.adopt)
    throw new MesoError('NOT_FOUND', `team "${replaceControlChars(name)}" not found`, {
      suggestions: ['mesoctl team list', sh`mesoctl team print ${name} --adopt`],
    });
  const team = stored ?? (await adoptRole(name, flags, session));
  await session.console.print(await formatJsonOrYaml(flags.json ? 'json' : 'yaml', toTeamDocument(team)));
}

/** Builds a team that permits the role's current workloads. Warns about features they use that no team can permit. */
async function adoptRole(name: string, flags: ServicesSessionFlags, session: TeamSession): Promise<Team> {
  const { console } = session;
  const isOwn = (role: string) => isBoundTo(rolesOfTeam({ name }), role);
  const users = (await callAccountApi({ type: 'LIST_USERS' }, 'users', 'the list of users', session)) ?? [];
  const accountsWith = (wanted: Level) =>
    users
      .filter(({ level, roles = [] }) => level === wanted && roles.includes(name) && roles.every(isOwn))
      .map((user) => user.name);
  const workloads = await readWorkloads(flags, session);
  const team = {
    name,
    quota: await fetchQuota(name, session),
    members: { operate: accountsWith('OPERATE'), view: accountsWith('VIEW') },
    ...grantsFor(workloads.filter(({ role }) => isOwn(role))),
  };
  const error = validateTeam(team);
  if (error !== undefined) throw new MesoError('BAD_INPUT', `cannot adopt the role: ${error.message}`);
  const { host_user } = team.policy;
  const sharer = workloads.find(
    ({ needs, role }) => !isOwn(role) && needs.some((need) => need.key === 'host_user' && need.name === host_user),
  );
  const warnings = [
    ...listNewViolations(workloads, NO_TEAMS, withTeams(NO_TEAMS, [team])),
    ...(sharer ? [`${sharer.name} also runs as ${host_user}, so it can read the team's files on an agent`] : []),
  ];
  for (const warning of warnings) console.printMessage(`mesoctl: warning: ${replaceControlChars(warning)}`);
  return team;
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
