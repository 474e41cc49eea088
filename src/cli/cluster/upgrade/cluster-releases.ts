/** The input of an upgrade check: the releases that masters and agents run, and which machines are unavailable. */
import { compareVersions } from '../../../base/release.js';
import type { AgentVersionGroup } from '../../../base/release-groups.js';
import type { UsedFeaturesReport } from '../../../services/api/reports.js';
import type { MemberRow } from '../../../views/fields/cluster/member-rows.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';

/** Agents that run the same release. The version is undefined if the leader does not report it. */
export type SameVersionAgents = Readonly<AgentVersionGroup<string | undefined>>;

export interface AgentReleases {
  readonly groups: readonly SameVersionAgents[];
  /** Number of agents that have not reregistered with a new leader. */
  readonly awaited: number;
  readonly unreachable: number;
}

export interface ClusterReleases {
  readonly masters: readonly MemberRow[];
  /** Undefined if no leader responds. */
  readonly agents: AgentReleases | undefined;
  /**
   * The new features that stored apps and jobs use. Fetched only if they could prevent a downgrade; `unknown` if no
   * scheduler responds.
   */
  readonly definitions?: UsedFeaturesReport | 'unknown' | undefined;
  /** Format and contents of the registry. Undefined if no leader responds or it is too old to report them. */
  readonly registry:
    | { readonly format: number; readonly contents: readonly api.Response_Releases_Content[] }
    | undefined;
}

/** The master or agent that the user named. */
export type SelectedMasterOrAgent =
  | { readonly kind: 'master'; readonly name: string }
  | {
      readonly kind: 'agent';
      readonly name: string;
      readonly version: string | undefined;
      readonly isDisconnected: boolean;
    };

/** Returns the masters' distinct versions, newest first. */
export function masterVersions({ masters }: ClusterReleases): readonly string[] {
  return uniqueVersionsNewestFirst(masters.map(({ member }) => member.version));
}

/** Returns the agents' distinct versions, newest first. */
export function agentVersions({ agents }: ClusterReleases): readonly string[] {
  return uniqueVersionsNewestFirst((agents?.groups ?? []).map(({ version }) => version));
}

/** Deduplicates and sorts versions. Builds of the same release keep their order. */
export function uniqueVersionsNewestFirst(versions: readonly (string | undefined)[]): readonly string[] {
  const known = versions.filter((version) => version !== undefined);
  return [...new Set(known)].sort((left, right) => compareVersions(right, left));
}

/** Returns the agent groups whose version is known and satisfies `fits`. */
export function agentGroupsMatchingVersion(
  { agents }: ClusterReleases,
  fits: (version: string) => boolean,
): readonly SameVersionAgents[] {
  return (agents?.groups ?? []).filter(({ version }) => version !== undefined && fits(version));
}

export function totalAgentCount(groups: readonly SameVersionAgents[]): number {
  return groups.reduce((sum, { connected, disconnected }) => sum + connected + disconnected, 0);
}
