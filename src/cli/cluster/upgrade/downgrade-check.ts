/**
 * Checks whether masters and agents can be downgraded, which requires that the older release can open their work
 * directories.
 */
import { FIRST_RELEASE, isBuildOf } from '../../../base/release.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import type { UsedFeaturesReport } from '../../../services/api/reports.js';
import {
  DEFINITION_FEATURE_LEVEL,
  featureLevelOf,
  JOURNAL_FEATURE_LEVEL,
} from '../../../services/spec/rules/definition-features.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import {
  agentGroupsMatchingVersion,
  agentVersions,
  type ClusterReleases,
  masterVersions,
  totalAgentCount,
  uniqueVersionsNewestFirst,
} from './cluster-releases.js';
import {
  EARLIER_RELEASES,
  featureLevelOfVersion,
  isDowngrade,
  storageFormatsForVersion,
  supportsMountsCheckpoint,
} from './formats.js';

export interface DowngradeCheck {
  readonly to: string;
  /** Whether all these daemons can currently be downgraded. Undefined if unknown. */
  readonly isPossible: boolean | undefined;
  /** Whether the downgrade remains possible after all of them run the target release. */
  readonly isPermanent: boolean;
  readonly reason: string;
}

/** Results of downgrade checks, newest release first. Only the last can report an impossible downgrade. */
export type DowngradeChecks = readonly [...DowngradeCheck[], DowngradeCheck];

interface OwnAndTargetVersions {
  /** Release version of this CLI. */
  readonly own: string;
  readonly target: string;
}

const CONTENT_LABELS: Readonly<Record<api.Response_Releases_Content, string>> = {
  UNKNOWN: 'data of a later version',
  ACCOUNTS: 'accounts',
  CERTIFICATES: 'certificates',
  DRIVERS: 'driver addresses',
  IMAGES: 'pushed images',
  PREEMPTIBLE_ROLES: 'preemptible roles',
  NOTIFICATIONS: 'notification settings',
  RUN_LIMITS: 'run limits',
  STORE: 'the key-value store',
  SECRETS: 'secrets',
  TEAMS: 'teams',
};
/** The data that a release cannot read, by its feature level. */
const UNREADABLE_CONTENTS: Readonly<Partial<Record<number, string>>> = {
  2: 'accounts, apps, drivers, secrets or a store',
  4: 'secrets, or apps or jobs with new keys such as files',
  5: 'teams, single sign-on, pushed images, a Compose file, a project or a new key',
  6: 'a new key or a changed run',
  7: 'the key class, protect or members, a network or disk limit, or an app with a CSI volume',
};
const SAME_FORMAT = 'the storage format is unchanged';
const EXCEPT_AFTER_MOUNTS = 'except for agents that have ever had a volume with a class';
const TOO_NEW = 'this client is older than the cluster';

/**
 * Checks a downgrade to the release that the cluster is upgrading from. That release is not recorded, so once no node
 * runs it, the earlier releases are reported newest first, up to the first impossible downgrade.
 */
export function checkDowngrades(
  kind: 'masters' | 'agents',
  cluster: ClusterReleases,
  versions: OwnAndTargetVersions,
): DowngradeChecks {
  const { target } = versions;
  const check = (to: string) =>
    (kind === 'masters' ? checkMasterDowngrade : checkAgentDowngrade)(cluster, to, versions);
  const [masters, agents] = [masterVersions(cluster), agentVersions(cluster)];
  const running =
    releaseBefore(target, kind === 'masters' ? masters : agents) ??
    uniqueVersionsNewestFirst([...masters, ...agents]).find((version) => isDowngrade(target, version));
  if (running !== undefined) return [check(running)];
  const checks = EARLIER_RELEASES.filter((release) => isDowngrade(target, release)).map(check);
  const lastIndex = checks.findIndex(({ isPossible }) => isPossible === false);
  return [...checks.slice(0, lastIndex), checks.at(lastIndex) ?? check(FIRST_RELEASE)];
}

function checkMasterDowngrade(
  cluster: ClusterReleases,
  to: string,
  { own, target }: OwnAndTargetVersions,
): DowngradeCheck {
  const versions = masterVersions(cluster);
  const reads = storageFormatsForVersion(to, own)?.registry;
  if (reads === undefined) return unknown(to, TOO_NEW);
  const { registry } = cluster;
  // The cluster never writes a format that one of its masters cannot read.
  const atMost = Math.min(
    ...versions.map((version) => storageFormatsForVersion(version, own)?.registry ?? Number.POSITIVE_INFINITY),
  );
  if (registry === undefined && atMost > reads) return unknown(to, 'no leader reports the format of the cluster state');
  if (registry !== undefined && registry.format > reads) {
    const contents = registry.contents.map((content) => CONTENT_LABELS[content]).join(', ');
    const reason = `the cluster state has format ${registry.format}${contents && ` (${contents})`}, ${to} reads up to ${reads}`;
    return { to, isPossible: false, isPermanent: false, reason };
  }
  const level = featureLevelOfVersion(to);
  const definitions = Number.isFinite(level) ? cluster.definitions : undefined;
  if (definitions === 'unknown' && registry?.contents.includes('STORE') === true)
    return unknown(to, 'no built-in scheduler reports which features the apps and jobs use');
  const reasons = typeof definitions === 'object' ? [...describeUnsupportedUses(definitions, to, level)] : [];
  if (reasons.length > 0) return { to, isPossible: false, isPermanent: false, reason: reasons.join('; ') };
  const writes = storageFormatsForVersion(target, own)?.registry;
  if (writes !== undefined && writes <= reads && featureLevelOfVersion(target) <= level)
    return { to, isPossible: true, isPermanent: true, reason: SAME_FORMAT };
  const what = (writes === undefined ? undefined : UNREADABLE_CONTENTS[level]) ?? 'data in a newer format';
  return { to, isPossible: true, isPermanent: false, reason: `until the cluster state contains ${what}` };
}

function* describeUnsupportedUses(
  { examples, features: used, hasJournal, volumeStates }: UsedFeaturesReport,
  to: string,
  level: number,
): Iterable<string> {
  const features = used.filter((name) => featureLevelOf([name]) > level);
  // Lists the example apps and jobs only if `to` supports none of the used features. Otherwise an example might use
  // only supported features.
  const ids = features.length === used.length ? examples.join(', ') : '';
  if (features.length > 0)
    yield `stored versions of apps or jobs${ids && ` (${ids})`} use ${features.join(' and ')}, which ${to} does not support`;
  if (hasJournal && level < JOURNAL_FEATURE_LEVEL)
    yield `${to} cannot read the journal of instance changes: wait until two minutes after large deployments have ended`;
  if (volumeStates === undefined || level >= DEFINITION_FEATURE_LEVEL) return;
  const risks = volumeStates.map((state) => `${state === 'orphaned' ? 'destroy' : 'start tasks on'} ${state} volumes`);
  yield `${to} could ${risks.join(' and ')}: find them with "mesoctl volume list", and delete them or finish their import`;
}

function checkAgentDowngrade(
  cluster: ClusterReleases,
  to: string,
  { own, target }: OwnAndTargetVersions,
): DowngradeCheck {
  const reads = storageFormatsForVersion(to, own)?.checkpoint;
  if (reads === undefined) return unknown(to, TOO_NEW);
  const writtenBy = (version: string) => storageFormatsForVersion(version, own)?.checkpoint;
  const bound = totalAgentCount(agentGroupsMatchingVersion(cluster, (version) => (writtenBy(version) ?? 0) > reads));
  if (bound > 0) {
    const reason = `${to} cannot read the checkpoint of ${formatCountWithNoun(bound, 'agent')}; a downgrade needs a drained agent, exported volumes and a new work directory`;
    return { to, isPossible: false, isPermanent: false, reason };
  }
  const writes = writtenBy(target);
  if (writes === undefined || agentVersions(cluster).some((version) => writtenBy(version) === undefined))
    return unknown(to, TOO_NEW);
  // Agents do not report their format, so the reason can only name the condition.
  const isPermanent =
    supportsMountsCheckpoint(to) || ![target, ...agentVersions(cluster)].some(supportsMountsCheckpoint);
  const unchanged = { to, isPossible: true, isPermanent, reason: isPermanent ? SAME_FORMAT : EXCEPT_AFTER_MOUNTS };
  if (writtenBy(own) === reads && writes <= reads) return unchanged;
  const { agents } = cluster;
  const isAllKnown =
    agents !== undefined &&
    agents.awaited + agents.unreachable === 0 &&
    agents.groups.every(({ version }) => version !== undefined);
  if (!isAllKnown) return unknown(to, 'upgraded agents cannot be downgraded, and some agent versions are unknown');
  if (writes <= reads) return unchanged;
  return {
    to,
    isPossible: true,
    isPermanent: false,
    reason: 'until they are upgraded: the first start converts the checkpoint irreversibly',
  };
}

/** Returns the release that a downgrade would go to, if the target or a node names one. `versions` is sorted newest first. */
function releaseBefore(target: string, versions: readonly string[]): string | undefined {
  if (versions.some((version) => isDowngrade(version, target))) return target;
  return versions.find((version) => !isBuildOf(version, target));
}

function unknown(to: string, reason: string): DowngradeCheck {
  return { to, isPossible: undefined, isPermanent: false, reason };
}
