/** Describes a role: its share, and its resources compared with its quota. Pure. */

import { formatCount, formatMegabytes, formatShare } from '../../../base/text/format.js';
import { DEFAULT_TEAM_SHARE_PERCENT } from '../../../security/rules/shares.js';
import type { Amounts } from '../../../wire/gen/mesoctl-api.js';
import type { PortRange, Team } from '../../../wire/gen/mesoctl-teams.js';
import type { RoleRow } from '../rows.js';
import { type DetailBar, type DetailSection, type Details, detailFields } from './details.js';
import { resourceSection } from './resources.js';

export function roleDetails({ role, note, severity }: RoleRow): Details {
  const { allocated = {}, offered = {}, reserved = {}, guarantee = {}, limit = {} } = role;
  // Without a limit, a bar is scaled to the guarantee. A resource without a quota has no bar.
  const barOf = (name: keyof Amounts): DetailBar | undefined => {
    const of = (amounts: Amounts) => amounts[name] ?? 0;
    const scale = of(limit) || of(guarantee);
    if (scale === 0) return undefined;
    const mark = of(guarantee) / scale;
    return { allocated: of(allocated) / scale, offered: of(offered) / scale, ...(mark > 0 && mark < 1 && { mark }) };
  };
  const columns = {
    Allocated: allocated,
    Offered: offered,
    Reserved: reserved,
    Guarantee: guarantee,
    Limit: limit,
    Lent: role.lent,
    Borrowed: role.borrowed,
  };
  const shares = `share ${formatShare(role.dominant_share ?? 0)}, fair share ${formatShare(role.fair_share ?? 0)}`;
  return {
    name: role.name,
    status: [shares, note && `: ${note}`],
    severity,
    fields: detailFields([
      ['Weight', String(role.weight ?? 1)],
      ['Frameworks', formatCount(role.frameworks ?? 0)],
    ]),
    sections: [
      resourceSection(columns, { barOf, optional: ['Guarantee', 'Limit'] }),
      ...(role.team ? [teamSection(role.team)] : []),
    ],
  };
}

function teamSection({
  ci = [],
  deploy_ci = [],
  domains,
  listen,
  members,
  policy,
  share = DEFAULT_TEAM_SHARE_PERCENT,
  storage = {},
}: Team): DetailSection {
  const lists = {
    Operators: members?.operate,
    Viewers: members?.view,
    'CI issuers': [...ci, ...deploy_ci].map(({ issuer }) => issuer),
    'Host user': [policy.host_user],
    Domains: domains,
    'Listen ports': listen?.map(formatPortRange),
    Networks: policy.networks,
    'Host paths': policy.host_paths?.map(({ path, writable }) => `${path} (${writable ? 'rw' : 'ro'})`),
    'Driver volumes': policy.driver_volumes?.flatMap(({ driver, names = [] }) =>
      names.map((name) => `${name} (${driver})`),
    ),
    Storage: Object.entries(storage).map(([name, mb]) => `${name} (up to ${formatMegabytes(mb)})`),
    'Also allowed': [
      policy.without_image && 'no image',
      policy.setuid && 'setuid',
      policy.seccomp && `seccomp ${policy.seccomp}`,
    ],
    Share: [`${share}%`],
  };
  const entries = Object.entries(lists).map(
    ([label, items = []]) => [label, items.filter(Boolean).join(', ')] as const,
  );
  return { kind: 'fields', title: 'Team', fields: detailFields(entries) };
}

export function formatPortRange({ begin, end }: PortRange): string {
  return begin === end ? String(begin) : `${begin}-${end}`;
}
