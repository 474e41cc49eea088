/** Implements `team create`, `set`, `apply`, `diff` and `delete`. */

import { MesoError } from '../../../base/error.js';
import { diffLines } from '../../../base/text/line-diff.js';
import { sh } from '../../../base/text/shell-word.js';
import { isWriteConflict, retryOnConflict } from '../../../client/conditional-write.js';
import { isBoundTo } from '../../../security/rules/shares.js';
import { grantsHostPath } from '../../../security/rules/team-policy.js';
import { rightsOfMember, rolesOfTeam, type Teams } from '../../../security/rules/teams.js';
import { applyAmountChanges, scalarsOf, toQuotaAmounts } from '../../../views/fields/cluster/quota.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Expected } from '../../../wire/gen/mesoctl-api.js';
import type { SetTeam, Team } from '../../../wire/gen/mesoctl-teams.js';
import { validateTeam } from '../../../wire/validation/team-call.js';
import { parseAmountChanges } from '../../cluster/quota/quota-amounts.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { formatJsonOrYaml } from '../../shared/output/output-format.js';
import { callAccountApi, printLeftTeams, sendAccountCall } from '../../shared/sessions/account-calls.js';
import type { ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import { withSession } from '../../shared/sessions/session.js';
import { fetchQuota, fetchTeams, withTeams } from './read-teams.js';
import { DEFAULT_NETWORK, toTeamDocument } from './team-document.js';
import { readTeamFiles } from './team-file.js';
import { listNewViolations, readFrameworkUsers, readWorkloads, type TeamSession } from './team-workloads.js';

type Flags = ServicesSessionFlags & { readonly json: boolean };
type ChangeFlags = Flags & { readonly force: boolean; readonly 'dry-run': boolean };
type CreateFlags = ChangeFlags &
  Readonly<Record<'domain' | 'guarantee' | 'limit' | 'member' | 'viewer', string[] | undefined>>;

const EXIT_DIFFERENT = 9;
const MAX_LISTED = 50;
const VERBS = { create: 'Created', update: 'Updated', keep: 'Unchanged:' } as const;

export async function createTeam(name: string, flags: CreateFlags): Promise<void> {
  const guarantees = parseAmountChanges('--guarantee', flags.guarantee);
  const limits = parseAmountChanges('--limit', flags.limit);
  const team: Team = {
    name,
    members: { operate: flags.member, view: flags.viewer },
    domains: flags.domain?.map((domain) => domain.toLowerCase()),
    policy: { networks: [DEFAULT_NETWORK] },
  };
  const error = validateTeam(team);
  if (error !== undefined) throw new MesoError('BAD_INPUT', `cannot create the team: ${error.message}`);
  await editTeam(name, flags, async (before, session) => {
    if (before.has(name))
      throw new MesoError('REFUSED', `team ${name} already exists`, {
        suggestions: [`${sh`mesoctl team print ${name}`} >team.yaml`, 'mesoctl team apply team.yaml'],
      });
    // As with `quota set`, the role keeps the amounts that the flags omit.
    const { run_limits, ...stored } = await fetchQuota(name, session);
    const quota = {
      guarantees: scalarsOf(applyAmountChanges(toQuotaAmounts(stored.guarantees), guarantees)),
      limits: scalarsOf(applyAmountChanges(toQuotaAmounts(stored.limits), limits)),
      run_limits,
    };
    return { team: { ...team, quota }, expected: { quotas: [{ role: name, ...stored }], run_limits } };
  });
}

/** Gives each named account its new level, or removes it. The rest of the team stays. */
export async function setTeamMembers(
  name: string,
  flags: ChangeFlags & Readonly<Record<'member' | 'remove' | 'viewer', string[] | undefined>>,
): Promise<void> {
  const { member = [], remove = [], viewer = [] } = flags;
  const named = [...member, ...viewer, ...remove];
  if (named.length === 0 || new Set(named).size < named.length)
    throw new MesoError('BAD_INPUT', 'name each account once, with --member, --viewer or --remove');
  await editTeam(name, flags, async (before) => {
    const team = before.get(name);
    if (team === undefined)
      throw new MesoError('NOT_FOUND', `team "${name}" not found`, { suggestions: ['mesoctl team list'] });
    const { operate = [], view = [] } = team.members ?? {};
    const unknown = remove.find((one) => !operate.includes(one) && !view.includes(one));
    if (unknown !== undefined)
      throw new MesoError('NOT_FOUND', `cannot remove ${unknown}: team ${name} does not list it`, {
        suggestions: [sh`mesoctl team print ${name}`],
      });
    const others = (all: readonly string[]) => all.filter((one) => !named.includes(one));
    const members = { operate: [...others(operate), ...member], view: [...others(view), ...viewer] };
    return { team: { ...team, members } };
  });
}

/** A team to store, with the conditions on any documents other than the team itself from which it was computed. */
interface TeamEdit {
  readonly team: Team;
  readonly expected?: Expected;
}

/** Stores the team that `edit` computes from the current teams, and starts again after a concurrent change. */
function editTeam(
  name: string,
  flags: ChangeFlags,
  edit: (before: Teams, session: TeamSession) => Promise<TeamEdit>,
): Promise<void> {
  return withSession(flags, async (session) => {
    const change = await retryOnConflict(session.timeoutMs, `team ${name}`, async () => {
      const before = await fetchTeams(session);
      const edited = await edit(before, session);
      await checkWorkloads([edited.team], before, flags, session);
      return storeTeam(edited, before, flags, session);
    });
    if (flags.json) await session.console.print(await formatJsonOrYaml('json', [change]));
  });
}

export async function applyTeams(paths: readonly string[], flags: ChangeFlags): Promise<void> {
  const teams = await readTeamFiles(paths);
  await withSession(flags, async (session) => storeTeams(teams, flags, session));
}

/** Prints how the team files differ from the cluster's teams, and returns the exit status. */
export async function diffTeams(paths: readonly string[], flags: Flags): Promise<number> {
  const teams = await readTeamFiles(paths);
  return withSession(flags, async (session) => {
    const before = await fetchTeams(session);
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

async function storeTeams(teams: readonly Team[], flags: ChangeFlags, session: TeamSession): Promise<void> {
  let before = await fetchTeams(session);
  await checkWorkloads(teams, before, flags, session);
  const store = (team: Team) =>
    storeTeam({ team }, before, flags, session).catch(async (error: unknown) => {
      if (isWriteConflict(error)) before = await fetchTeams(session);
      throw error;
    });
  const changes = [];
  // Retries refused teams while others still succeed, because a team may need a domain or guarantee that another team
  // in this batch must release first.
  for (let pending = teams; pending.length > 0; ) {
    const refusals = new Map<Team, string>();
    for (const team of pending)
      try {
        changes.push(await retryOnConflict(session.timeoutMs, `team ${team.name}`, () => store(team)));
      } catch (error) {
        if (!(error instanceof MesoError) || error.code !== 'REFUSED') throw error;
        refusals.set(team, error.message);
      }
    if (refusals.size === pending.length) throw new MesoError('REFUSED', [...new Set(refusals.values())].join('\n'));
    pending = [...refusals.keys()];
  }
  if (flags.json) await session.console.print(await formatJsonOrYaml('json', changes));
}

async function storeTeam({ expected, team }: TeamEdit, before: Teams, flags: ChangeFlags, session: TeamSession) {
  const { console } = session;
  const { 'dry-run': dry_run, force, json } = flags;
  const change = await describeChange(team, before);
  const { action, name } = change;
  // An unchanged quota is not sent, because the masters would reject it if the role is above its limit.
  const quota = hasSame(team, before.get(name), (document) => document.quota) ? undefined : team.quota;
  const set_team: SetTeam = { team: { ...team, quota }, create: action === 'create', force, dry_run };
  const { teams = [], users = [] } = await sendAccountCall(
    { type: 'SET_TEAM', set_team, expected: { ...expected, team: before.get(name) } },
    `the change to team ${name}`,
    session,
  );
  if (!json) await console.print(`${dry_run ? `Would ${action}` : VERBS[action]} team ${name}\n`);
  // Grants add up, so a read-only path protects nothing below a writable one.
  for (const { path, writable } of team.policy.host_paths ?? [])
    if (writable !== true && grantsHostPath(team.policy, path, true))
      console.printMessage(
        `mesoctl: warning: team ${name} can write to ${replaceControlChars(path)}, because a path above it is "rw". Grant only the subdirectories that it may write to`,
      );
  for (const { name: user } of dry_run ? [] : users) {
    const listedIt = (other: Team | undefined) => other !== undefined && rightsOfMember([other], user) !== undefined;
    const left = teams.slice(1).filter((other) => listedIt(before.get(other.name)));
    printLeftTeams(`an earlier account ${user}`, left, session);
    if (!json)
      console.printMessage(
        `The account ${user} now gets its rights from teams. To issue a token: ${sh`mesoctl token create --user ${user}`}`,
      );
  }
  return change;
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
 * Throws REFUSED, or warns with `--force`, if the teams would forbid something that a workload uses. Skips the check if
 * no grant changes, so that members can be edited while the scheduler is down.
 */
async function checkWorkloads(
  teams: readonly Team[],
  before: Teams,
  flags: ChangeFlags,
  session: TeamSession,
): Promise<void> {
  const after = withTeams(before, teams);
  const keepsGrants = ({ name }: Team) =>
    hasSame(before.get(name), after.get(name), (document) => ({ ...document, ci: 0, members: 0, quota: 0, share: 0 }));
  if (teams.every(keepsGrants)) return;
  const users = listNewViolations(await readFrameworkUsers(session), before, after);
  if (users.length > 0)
    session.console.printMessage(
      `mesoctl: warning: these frameworks cannot launch tasks that name no user until their schedulers subscribe with the team's host_user:${formatList(users)}`,
    );
  const violations = listNewViolations(await readWorkloads(flags, session), before, after);
  if (violations.length === 0) return;
  const effect = 'Their tasks and routes would stay, but new tasks that break a rule could not start';
  if (flags.force)
    return session.console.printMessage(`mesoctl: warning: workloads violate the teams:${formatList(violations)}`);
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
 * Deletes a team and returns the exit status. The masters check only for its tasks and volumes, so this function checks
 * for its apps and jobs.
 */
export async function deleteTeam(name: string, flags: Flags & ConfirmOptions, session: TeamSession): Promise<number> {
  const send = (dry_run: boolean) =>
    callAccountApi(
      { type: 'DELETE_TEAM', delete_team: { name, dry_run } },
      'users',
      `the deletion of team ${name}`,
      session,
    );
  await send(true);
  const own = (await readWorkloads(flags, session)).filter(({ role }) => isBoundTo(rolesOfTeam({ name }), role));
  if (own.length > 0)
    throw new MesoError(
      'REFUSED',
      `cannot delete team ${name}: delete its workloads first:${formatList(own.map((one) => one.name))}`,
    );
  const items = [
    'its quota and notification receivers are removed, and its members and the accounts restricted to its roles lose their rights in it',
    'its secrets and images stay, and a new team of this name needs --force to take them over',
  ];
  if (!(await confirm({ text: `Delete the team ${name}?`, items, hasDryRun: false }, flags, session))) return 1;
  for (const user of (await send(false)) ?? [])
    session.console.printMessage(`The account ${user.name} lost its roles in team ${name}.`);
  await session.console.print(
    flags.json ? await formatJsonOrYaml('json', [{ name, action: 'delete', diff: [] }]) : `Deleted team ${name}\n`,
  );
  return 0;
}
