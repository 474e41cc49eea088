/**
 * Decides which machines can be upgraded next. This module is pure.
 *
 * An agent must never be newer than a master. Masters therefore upgrade first, one at a time and the leader last. In a
 * downgrade, agents go first.
 */

import { compareVersions, isBuildOf } from '../../../base/release.js';
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { memberStateText } from '../../../views/fields/cluster/member-columns.js';
import {
  computeFailureTolerance,
  filterVoterRows,
  findLeaderMember,
  type MemberRow,
  quorumSize,
} from '../../../views/fields/cluster/member-rows.js';
import {
  agentGroupsMatchingVersion,
  agentVersions,
  type ClusterReleases,
  masterVersions,
  type SameVersionAgents,
  type SelectedMasterOrAgent,
  totalAgentCount,
  uniqueVersionsNewestFirst,
} from './cluster-releases.js';
import { checkDowngrades, type DowngradeChecks } from './downgrade-check.js';
import { EARLIER_RELEASES, isDowngrade } from './formats.js';

/** Maximum replication lag in log entries. A healthy follower has fewer in flight. */
const MAX_LAG = 100;

export interface UpgradeQuery {
  /** Release version of this CLI. */
  readonly own: string;
  /** The target release. Defaults to the newest known release. */
  readonly to?: string | undefined;
  readonly machine?: SelectedMasterOrAgent | undefined;
}

export type UpgradeStep =
  | {
      readonly kind: 'masters';
      /** The masters that may go next, one at a time. */
      readonly names: readonly string[];
      /** A master that can take over leadership. Set when the leader is next. */
      readonly transferTo?: string | undefined;
      /** True if stopping one master loses the quorum. */
      readonly pauses: boolean;
    }
  | { readonly kind: 'agents'; readonly groups: readonly SameVersionAgents[] };

interface Decision {
  /** Whether to proceed. Unlike WAIT, REFUSED does not change with time. */
  readonly verdict: 'GO' | 'DONE' | 'WAIT' | 'REFUSED';
  /** The reasons for WAIT or REFUSED. */
  readonly reasons: readonly UpgradeIssue[];
  /**
   * The next step for the whole cluster, even if one machine was named. Undefined if the upgrade is blocked or
   * complete.
   */
  readonly next?: UpgradeStep | undefined;
}

export interface UpgradeEvaluation extends Decision {
  readonly target: string;
  readonly warnings: readonly UpgradeIssue[];
  readonly rollback: { readonly masters: DowngradeChecks; readonly agents: DowngradeChecks };
}

export function evaluateUpgrade(cluster: ClusterReleases, { own, to, machine }: UpgradeQuery): UpgradeEvaluation {
  const known = uniqueVersionsNewestFirst([own, ...masterVersions(cluster), ...agentVersions(cluster)]);
  const target = to ?? known[0] ?? own;
  const rollback = {
    masters: checkDowngrades('masters', cluster, { own, target }),
    agents: checkDowngrades('agents', cluster, { own, target }),
  };
  const about = { target, rollback, warnings: findWarnings(cluster, target, known) };
  const refusals = findRefusals(cluster, target, rollback);
  if (refusals.length > 0) return { ...about, verdict: 'REFUSED', reasons: refusals };
  const blockers = findUpgradeBlockers(cluster);
  if (blockers.length > 0) return { ...about, verdict: 'WAIT', reasons: blockers };
  const next = nextStep(cluster, target);
  return { ...about, ...(machine === undefined ? decideAll(next) : decideOne(machine, next, cluster, target)) };
}

function nextStep(cluster: ClusterReleases, target: string): UpgradeStep | undefined {
  const newer = agentGroupsMatchingVersion(cluster, (version) => isDowngrade(version, target));
  if (newer.length > 0) return { kind: 'agents', groups: newer };
  const { masters } = cluster;
  const left = masters.map(({ member }) => member).filter(({ version = '' }) => !isBuildOf(version, target));
  const voters = filterVoterRows(masters).length;
  const pauses = voters - 1 < quorumSize(voters);
  const standbys = left.filter(({ leader }) => !leader).map(({ name }) => name);
  if (standbys.length > 0) return { kind: 'masters', names: standbys, pauses };
  if (left.length > 0) {
    const transferTo = pauses ? undefined : masters.find(({ member }) => !member.leader)?.member.name;
    return { kind: 'masters', names: left.map(({ name }) => name), transferTo, pauses };
  }
  const groups = agentGroupsMatchingVersion(cluster, (version) => !isBuildOf(version, target));
  return groups.length === 0 ? undefined : { kind: 'agents', groups };
}

function decideAll(next: UpgradeStep | undefined): Decision {
  if (next === undefined) return { verdict: 'DONE', reasons: [] };
  if (next.kind === 'masters' || next.groups.some(({ connected }) => connected > 0))
    return { verdict: 'GO', reasons: [], next };
  return wait(
    'AGENT_AWAY',
    `all remaining agents are disconnected: ${formatCountWithNoun(totalAgentCount(next.groups), 'agent')}`,
  );
}

function decideOne(
  machine: SelectedMasterOrAgent,
  next: UpgradeStep | undefined,
  cluster: ClusterReleases,
  target: string,
): Decision {
  const { name } = machine;
  if (machine.kind === 'agent' && machine.isDisconnected)
    return { ...wait('AGENT_AWAY', `${name} is not connected`), next };
  const { version = '' } =
    machine.kind === 'agent' ? machine : (cluster.masters.find(({ member }) => member.name === name)?.member ?? {});
  if (next === undefined || isBuildOf(version, target)) return { verdict: 'DONE', reasons: [], next };
  const isNext =
    next.kind === 'masters'
      ? machine.kind === 'master' && next.names.includes(name)
      : machine.kind === 'agent' && next.groups.some((group) => group.version === version);
  if (isNext) return { verdict: 'GO', reasons: [], next };
  if (next.kind === 'agents')
    return { ...wait('NOT_ITS_TURN', `first downgrade the agents that are newer than ${target}`), next };
  const leads = machine.kind === 'master' && findLeaderMember(cluster.masters)?.name === name;
  const first = next.names.join(', ');
  const message = leads
    ? `${name} is the leader: upgrade ${first} first, or ${sh`mesoctl master transfer ${next.names.slice(0, 1)}`}`
    : `upgrade the masters first: ${first}`;
  return { ...wait('NOT_ITS_TURN', message), next };
}

function wait(code: string, message: string): Decision {
  return { verdict: 'WAIT', reasons: [{ code, message }] };
}

/** Finds downgrades in which the target release could not open the existing work directories. */
function findRefusals(
  cluster: ClusterReleases,
  target: string,
  rollback: UpgradeEvaluation['rollback'],
): readonly UpgradeIssue[] {
  const versions = { masters: masterVersions(cluster), agents: agentVersions(cluster) };
  return (['masters', 'agents'] as const)
    .filter((kind) => rollback[kind][0].isPossible === false && versions[kind].some((one) => isDowngrade(one, target)))
    .map((kind) => ({ code: 'NO_WAY_BACK', message: `${kind} cannot be downgraded to ${target}` }));
}

function findWarnings(cluster: ClusterReleases, target: string, known: readonly string[]): readonly UpgradeIssue[] {
  const warnings: UpgradeIssue[] = [];
  const oldest = masterVersions(cluster).at(-1);
  const ahead = totalAgentCount(
    agentGroupsMatchingVersion(cluster, (version) => oldest !== undefined && compareVersions(version, oldest) > 0),
  );
  if (ahead > 0)
    warnings.push({
      code: 'AGENTS_NEWER',
      message: `a master runs ${oldest}, which is older than ${formatCountWithNoun(ahead, 'agent')}`,
    });
  const builds = EARLIER_RELEASES.filter((release) => isBuildOf(release, target));
  if (builds.length > 1)
    warnings.push({
      code: 'ORDER_UNKNOWN',
      message: `${target} matches the versions ${builds.join(' and ')}, and no upgrade between them is detected: name one with --to`,
    });
  const isOrdered = (version: string) => isDowngrade(version, target) || isDowngrade(target, version);
  const others = known.filter((version) => !isOrdered(version) && !isBuildOf(version, target));
  if (others.length > 0)
    warnings.push({
      code: 'ORDER_UNKNOWN',
      message: `cannot determine whether ${target} is newer than ${others.join(', ')}: select the build with --to`,
    });
  const unreachable = cluster.agents?.unreachable ?? 0;
  if (unreachable > 0)
    warnings.push({
      code: 'AGENTS_UNREACHABLE',
      message: `unreachable and not checked: ${formatCountWithNoun(unreachable, 'agent')}`,
    });
  return warnings;
}

/** A blocker or a warning. docs/schemas/upgrade-check.json lists the codes. */
interface UpgradeIssue {
  readonly code: string;
  readonly message: string;
}

/** Finds the conditions that must clear before any machine is stopped, regardless of its release. */
function findUpgradeBlockers({ masters, agents }: ClusterReleases): readonly UpgradeIssue[] {
  if (agents === undefined) return [{ code: 'NO_LEADER', message: 'no leader is reachable' }];
  const blockers = masters.flatMap((row) => blockerOf(row) ?? []);
  const { away, survives } = computeFailureTolerance(filterVoterRows(masters));
  if (away > 0 && survives === 0)
    blockers.push({ code: 'QUORUM', message: 'stopping another master would lose quorum' });
  if (agents.awaited > 0)
    blockers.push({
      code: 'AGENTS_AWAITED',
      message: `the new leader is waiting for ${formatCountWithNoun(agents.awaited, 'agent')} to re-register`,
    });
  return blockers;
}

function blockerOf(row: MemberRow): UpgradeIssue | undefined {
  const { member, state, lag = 0 } = row;
  const { name, role } = member;
  if (state !== 'connected') return { code: 'MASTER_AWAY', message: `${name} is ${memberStateText(row)}` };
  if (role !== 'VOTER')
    return { code: 'MEMBERS_CHANGE', message: `${name} ${role === 'LEAVING' ? 'is leaving' : 'is not a voter yet'}` };
  if (lag > MAX_LAG) return { code: 'MASTER_BEHIND', message: `${name} is ${formatCount(lag)} entries behind` };
  if (member.version !== undefined) return undefined;
  return {
    code: 'RELEASE_UNKNOWN',
    message: `the version of ${name} is unknown to the leader: list all masters in --master`,
  };
}
