/** What an upgrade is judged by: which releases run where, and what is away. Pure. */
import { compareVersions } from '../../base/release.js';
import type { ReleaseGroup } from '../../base/release-groups.js';
import type { MemberRow } from '../../views/facts/member-rows.js';
import type * as api from '../../wire/gen/mesoctl-api.js';

/** Without a version: the leader does not say. */
export type AgentGroup = Readonly<ReleaseGroup<string | undefined>>;

export interface AgentReleases {
  readonly groups: readonly AgentGroup[];
  /** Have not returned to a new leader. */
  readonly awaited: number;
  readonly unreachable: number;
}

export interface ClusterReleases {
  readonly masters: readonly MemberRow[];
  /** undefined: no leader answers. */
  readonly agents: AgentReleases | undefined;
  /** undefined: no leader answers, or it is too old to say. */
  readonly registry:
    | { readonly format: number; readonly contents: readonly api.Response_Releases_Content[] }
    | undefined;
}

/** The one machine that is asked about. */
export type Machine =
  | { readonly kind: 'master'; readonly name: string }
  | { readonly kind: 'agent'; readonly name: string; readonly version: string | undefined; readonly isAway: boolean };

/** Newest first. */
export function masterVersions({ masters }: ClusterReleases): readonly string[] {
  return newestFirst(masters.map(({ member }) => member.version));
}

/** Newest first. */
export function agentVersions({ agents }: ClusterReleases): readonly string[] {
  return newestFirst((agents?.groups ?? []).map(({ version }) => version));
}

/** Each once; builds of one release keep their order. */
export function newestFirst(versions: readonly (string | undefined)[]): readonly string[] {
  const known = versions.filter((version) => version !== undefined);
  return [...new Set(known)].sort((left, right) => compareVersions(right, left));
}

/** The groups whose release is known and fits. */
export function agentsWith({ agents }: ClusterReleases, fits: (version: string) => boolean): readonly AgentGroup[] {
  return (agents?.groups ?? []).filter(({ version }) => version !== undefined && fits(version));
}

export function countOf(groups: readonly AgentGroup[]): number {
  return groups.reduce((sum, { connected, disconnected }) => sum + connected + disconnected, 0);
}
