/** Implements `team list` and `team print`. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { isBoundTo } from '../../../security/rules/shares.js';
import { NO_TEAMS, rolesOfTeam } from '../../../security/rules/teams.js';
import { toTeamDocument } from '../../../views/fields/access/team-document.js';
import { toQuotaAmounts } from '../../../views/fields/cluster/quota.js';
import { formatQuotaAmounts } from '../../../views/fields/cluster/quota-amounts.js';
import {
  grantsFor,
  listNewViolations,
  readWorkloads,
  type TeamSession,
} from '../../../views/operations/access/team-workloads.js';
import { fetchQuota, fetchTeams, withTeams } from '../../../views/operations/access/teams.js';
import { fetchUsers } from '../../../views/operations/access/users.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Level } from '../../../wire/gen/mesoctl-security.js';
import type { Team } from '../../../wire/gen/mesoctl-teams.js';
import { validateTeam } from '../../../wire/validation/team-call.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { toAccessSession } from '../../shared/sessions/account-calls.js';
import type { ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import { type TeamCommandSession, toTeamSession } from './team-session.js';

export async function listTeams(format: OutputFormat, session: TeamCommandSession): Promise<void> {
  const { console } = session;
  const teams = [...(await fetchTeams(toAccessSession(session))).values()];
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
  session: TeamCommandSession,
): Promise<void> {
  const stored = (await fetchTeams(toAccessSession(session))).get(name);
  if (stored !== undefined && flags.adopt)
    throw new MesoError('REFUSED', `cannot adopt role ${name}: it is already a team`, {
      suggestions: [sh`mesoctl team print ${name}`],
    });
  if (stored === undefined && !flags.adopt)
    throw new MesoError('NOT_FOUND', `team "${replaceControlChars(name)}" not found`, {
      suggestions: ['mesoctl team list', sh`mesoctl team print ${name} --adopt`],
    });
  const team = stored ?? (await adoptRole(name, toTeamSession(flags, session)));
  await session.console.print(await formatJsonOrYaml(flags.json ? 'json' : 'yaml', toTeamDocument(team)));
}

/** Builds a team that permits the role's current workloads. Warns about features they use that no team can permit. */
async function adoptRole(name: string, session: TeamSession): Promise<Team> {
  const isOwn = (role: string) => isBoundTo(rolesOfTeam({ name }), role);
  const users = await fetchUsers(session);
  const accountsWith = (wanted: Level) =>
    users
      .filter(
        ({ deploy, level, roles = [] }) => level === wanted && !deploy && roles.includes(name) && roles.every(isOwn),
      )
      .map((user) => user.name);
  const workloads = await readWorkloads(session);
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
  for (const warning of warnings) session.warn(replaceControlChars(warning));
  return team;
}
