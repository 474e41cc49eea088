/** Formats the result of `upgrade check` as text and as JSON. */

import { groupBy } from '../../../base/group-by.js';
import { compareVersions } from '../../../base/release.js';
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { memberStateText } from '../../../views/fields/cluster/member-columns.js';
import type { MemberRow } from '../../../views/fields/cluster/member-rows.js';
import { replaceControlChars } from '../../../views/text/width.js';
import {
  type ClusterReleases,
  type SameVersionAgents,
  type SelectedMasterOrAgent,
  totalAgentCount,
} from './cluster-releases.js';
import type { DowngradeCheck, DowngradeChecks } from './downgrade-check.js';
import type { UpgradeEvaluation, UpgradeStep } from './evaluate-upgrade.js';

export interface UpgradeReport {
  readonly cluster: ClusterReleases;
  readonly machine: SelectedMasterOrAgent | undefined;
  readonly evaluation: UpgradeEvaluation;
}

type Section = readonly [label: string, lines: readonly string[]];

const LABEL_WIDTH = 9;
const UNKNOWN = 'unknown';
/** Maximum number of agent releases to list. The rest are summed in one line. */
const MAX_GROUPS = 8;

export function formatUpgradeReport(report: UpgradeReport): string {
  const { cluster, evaluation } = report;
  const { rollback, target, warnings } = evaluation;
  const sections: readonly Section[] = [
    ['MASTERS', masterLines(cluster.masters)],
    ['AGENTS', agentLines(cluster)],
    ['TARGET', [target]],
    ['WARNING', warnings.map(({ message }) => message)],
    verdictSection(report),
    ['ROLLBACK', [...downgradeLines('masters', rollback.masters), ...downgradeLines('agents', rollback.agents)]],
  ];
  return sections
    .flatMap(([label, lines]) =>
      lines.map((line, i) => `${(i === 0 ? label : '').padEnd(LABEL_WIDTH)}${replaceControlChars(line)}\n`),
    )
    .join('');
}

function masterLines(masters: readonly MemberRow[]): readonly string[] {
  const versions = [...new Set(masters.map(({ member }) => member.version))].sort(byAge);
  const names = (version: string | undefined) =>
    masters.filter(({ member }) => member.version === version).map(masterText);
  return aligned(versions.map((version) => [version ?? UNKNOWN, names(version).join(', ')]));
}

function masterText(row: MemberRow): string {
  const { name, leader } = row.member;
  if (row.state !== 'connected') return `${name} (${memberStateText(row)})`;
  return leader ? `${name} (leader)` : name;
}

function agentLines({ agents }: ClusterReleases): readonly string[] {
  if (agents === undefined) return ['unknown without a leader'];
  const groups = sortedGroups(agents.groups);
  const rest = groups.slice(MAX_GROUPS);
  const rows = groups.slice(0, MAX_GROUPS).map((group) => {
    const away = group.disconnected === 0 ? '' : `, ${formatCount(group.disconnected)} disconnected`;
    const why = group.version === undefined ? ' (not reported by this leader)' : '';
    return [group.version ?? UNKNOWN, `${formatCount(totalAgentCount([group]))}${away}${why}`] as const;
  });
  const others = [
    [`${rest.length} others`, totalAgentCount(rest)],
    ['awaited', agents.awaited],
    ['unreachable', agents.unreachable],
  ] as const;
  const lines = aligned([
    ...rows,
    ...others.filter(([, count]) => count > 0).map(([what, count]) => [what, formatCount(count)] as const),
  ]);
  return lines.length === 0 ? ['none'] : lines;
}

function verdictSection({ machine, evaluation: { verdict, reasons, next, target } }: UpgradeReport): Section {
  if (verdict === 'WAIT' || verdict === 'REFUSED') return [verdict, reasons.map(({ message }) => message)];
  if (verdict === 'DONE' || next === undefined)
    return ['DONE', [machine === undefined ? 'nothing is left to upgrade' : `${machine.name} runs ${target}`]];
  const who = machine === undefined ? stepText(next) : `${machine.kind} ${machine.name} may be stopped now`;
  return ['NEXT', [who, ...adviceOf(next, machine === undefined ? target : undefined)]];
}

function stepText(step: UpgradeStep): string {
  if (step.kind === 'masters')
    return `master ${step.names.join(' or ')}${step.names.length > 1 ? ', one at a time' : ''}`;
  const hosts = step.groups.flatMap(({ hostnames }) => hostnames).slice(0, 3);
  const count = totalAgentCount(step.groups);
  return `${formatCountWithNoun(count, 'agent')}: ${hosts.join(', ')}${count > hosts.length ? ', ...' : ''}`;
}

/** Returns advice for a step. `target` is set when the whole cluster is checked. */
function adviceOf(step: UpgradeStep, target: string | undefined): readonly string[] {
  if (step.kind === 'agents') {
    const filter = `!version${target?.includes('+') ? '==' : '='}${target}`;
    return target === undefined ? [] : [`list them: ${sh`mesoctl agent list --filter ${filter}`}`];
  }
  if (step.pauses)
    return ['the cluster is unavailable while it is down: tasks keep running, but nothing can be launched or changed'];
  return step.transferTo === undefined
    ? []
    : [`it is the leader; to avoid an election, first run: ${sh`mesoctl master transfer ${step.transferTo}`}`];
}

/** Formats the downgrade checks. Releases with the same result share a line. */
function downgradeLines(who: string, checks: DowngradeChecks): readonly string[] {
  const resultOf = ({ isPossible, reason }: DowngradeCheck) =>
    isPossible === undefined ? `not known; ${reason}` : `${isPossible ? 'yes' : 'no'}, ${reason}`;
  return Array.from(
    groupBy(checks, resultOf),
    ([result, same]) => `${who} to ${same.map(({ to }) => to).join(' or ')}: ${result}`,
  );
}

function aligned(rows: readonly (readonly [string, string])[]): readonly string[] {
  const width = Math.max(...rows.map(([first]) => first.length));
  return rows.map(([first, second]) => `${first.padEnd(width)}  ${second}`);
}

function sortedGroups(groups: readonly SameVersionAgents[]): readonly SameVersionAgents[] {
  return [...groups].sort((left, right) => byAge(left.version, right.version));
}

/** Orders versions newest first, with unknown versions last. */
function byAge(left: string | undefined, right: string | undefined): number {
  return compareVersions(right ?? '', left ?? '');
}

/** Returns the output that docs/schemas/upgrade-check.json specifies. */
export function upgradeReportToJson({ cluster, machine, evaluation }: UpgradeReport): object {
  const { agents, masters, registry } = cluster;
  const { next, reasons, rollback, target, verdict, warnings } = evaluation;
  const records = { masters: rollback.masters.map(downgradeRecord), agents: rollback.agents.map(downgradeRecord) };
  const step = next?.kind === 'masters' ? next : undefined;
  return {
    verdict,
    target,
    machine: machine === undefined ? null : { kind: machine.kind, name: machine.name },
    next: {
      masters: step?.names ?? [],
      transfer_to: step?.transferTo ?? null,
      pauses: step?.pauses ?? false,
      agents: next?.kind === 'agents' ? totalAgentCount(next.groups) : 0,
    },
    reasons,
    warnings,
    masters: masters.map(({ member, state }) => ({
      name: member.name,
      mesoctl_version: member.version ?? null,
      leader: member.leader,
      state: state.toUpperCase(),
    })),
    agents:
      agents === undefined
        ? null
        : {
            releases: sortedGroups(agents.groups).map(({ version, connected, disconnected }) => ({
              mesoctl_version: version ?? null,
              connected,
              disconnected,
            })),
            awaited: agents.awaited,
            unreachable: agents.unreachable,
          },
    registry: registry ?? null,
    back: { masters: records.masters.at(-1), agents: records.agents.at(-1) },
    rollback: records,
  };
}

function downgradeRecord({ to, isPossible, isPermanent, reason }: DowngradeCheck): object {
  return { to, possible: isPossible ?? null, lasting: isPermanent, reason };
}
