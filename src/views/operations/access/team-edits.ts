/** Computes a new or changed team from the settings that a user has given. The rest of a team stays as it is stored. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type { Teams } from '../../../security/rules/teams.js';
import type { Quota, Team } from '../../../wire/gen/mesoctl-teams.js';
import { validateTeam } from '../../../wire/validation/team-call.js';
import { DEFAULT_NETWORK } from '../../fields/access/team-document.js';
import { applyAmountChanges, type QuotaChanges, scalarsOf, toQuotaAmounts } from '../../fields/cluster/quota.js';
import { parseAmountChanges } from '../../fields/cluster/quota-amounts.js';
import { fetchQuota, type TeamEditor } from './teams.js';

type Lists<Key extends string> = { readonly [K in Key]?: readonly string[] | undefined };

/** The flags of `team create`. `guarantee` and `limit` have amounts such as `cpus=4` or `mem=none`. */
type TeamSettings = Lists<'domain' | 'guarantee' | 'limit' | 'member' | 'viewer'>;

/** What to add to a team, with the accounts (`remove`) and the domains that leave it. */
type TeamChanges = TeamSettings & Lists<'remove' | 'removeDomain'>;

/** Throws BAD_INPUT for invalid settings. The editor throws REFUSED if the team exists. */
export function editOfNewTeam(name: string, settings: TeamSettings): TeamEditor {
  const amounts = parseQuotaChanges(settings);
  const team: Team = {
    name,
    members: { operate: settings.member?.slice(), view: settings.viewer?.slice() },
    domains: settings.domain?.map((domain) => domain.toLowerCase()),
    policy: { networks: [DEFAULT_NETWORK] },
  };
  const error = validateTeam(team);
  if (error !== undefined) throw new MesoError('BAD_INPUT', `cannot create the team: ${error.message}`);
  return async (before, session) => {
    if (before.has(name))
      throw new MesoError('REFUSED', `team ${name} already exists`, {
        suggestions: [`${sh`mesoctl team print ${name}`} >team.yaml`, 'mesoctl team apply team.yaml'],
      });
    // As with `quota set`, the role keeps the amounts that the settings omit.
    const quota = await fetchQuota(name, session);
    const { run_limits, ...stored } = quota;
    return {
      team: { ...team, quota: withAmounts(quota, amounts) },
      expected: { quotas: [{ role: name, ...stored }], run_limits },
    };
  };
}

/** Throws BAD_INPUT for invalid changes. The editor throws NOT_FOUND if the team or a removed member is missing. */
export function editOfTeam(name: string, changes: TeamChanges): TeamEditor {
  const { domain = [], guarantee = [], limit = [], member = [], remove = [], removeDomain = [], viewer = [] } = changes;
  const named = [...member, ...viewer, ...remove];
  const changesQuota = guarantee.length + limit.length > 0;
  const changesDomains = domain.length + removeDomain.length > 0;
  if ((named.length === 0 && !changesQuota && !changesDomains) || new Set(named).size < named.length)
    throw new MesoError('BAD_INPUT', 'name each account once, with --member, --viewer or --remove');
  const amounts = parseQuotaChanges(changes);
  return async (before) => {
    const team = requireTeam(name, before);
    const { operate = [], view = [] } = team.members ?? {};
    const unknown = remove.find((one) => !operate.includes(one) && !view.includes(one));
    if (unknown !== undefined)
      throw new MesoError('NOT_FOUND', `cannot remove ${unknown}: team ${name} does not list it`, {
        suggestions: [sh`mesoctl team print ${name}`],
      });
    const others = (all: readonly string[]) => all.filter((one) => !named.includes(one));
    const retained = (team.domains ?? []).filter((one) => !removeDomain.includes(one));
    return {
      team: {
        ...team,
        members: { operate: [...others(operate), ...member], view: [...others(view), ...viewer] },
        ...(changesDomains && { domains: [...new Set([...retained, ...domain.map((one) => one.toLowerCase())])] }),
        ...(changesQuota && { quota: withAmounts(team.quota ?? {}, amounts) }),
      },
    };
  };
}

export function requireTeam(name: string, teams: Teams): Team {
  const team = teams.get(name);
  if (team !== undefined) return team;
  throw new MesoError('NOT_FOUND', `team "${name}" not found`, { suggestions: ['mesoctl team list'] });
}

function parseQuotaChanges({ guarantee, limit }: TeamSettings): QuotaChanges {
  return { guarantees: parseAmountChanges('--guarantee', guarantee), limits: parseAmountChanges('--limit', limit) };
}

function withAmounts(quota: Quota, { guarantees, limits }: QuotaChanges): Quota {
  return {
    ...quota,
    guarantees: scalarsOf(applyAmountChanges(toQuotaAmounts(quota.guarantees), guarantees)),
    limits: scalarsOf(applyAmountChanges(toQuotaAmounts(quota.limits), limits)),
  };
}
