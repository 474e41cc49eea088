/**
 * The newest work directory formats that each release can open, and its feature level. A test compares the current
 * formats with the daemons'.
 */
import { compareVersions, FIRST_RELEASE, isBuildOf } from '../../../base/release.js';
import { featureLevelOf, supportedDefinitionFeatures } from '../../../services/spec/rules/definition-features.js';

export interface StorageFormatVersions {
  /** Format of the master's registry. It is raised by the first write that the previous format cannot store. */
  readonly registry: number;
  /** Format of the agent's checkpoint. It is raised when the agent starts. See also `supportsMountsCheckpoint`. */
  readonly checkpoint: number;
}

export const CURRENT_STORAGE_FORMATS: StorageFormatVersions = { registry: 6, checkpoint: 3 };

/** The last release without secrets. The next one has the same version number, so only the commit tells them apart. */
const BEFORE_SECRETS = { release: '0.2.0+3091195', commit: '3091195', registry: 4, checkpoint: 3, level: 4 } as const;

/** Every earlier release, oldest first. `level` is the feature level that its masters report. */
const EARLIER = [
  { release: FIRST_RELEASE, commit: '650408f', registry: 3, checkpoint: 2, level: 2 },
  BEFORE_SECRETS,
  { release: '0.2.0+142d5a1', commit: '142d5a1', registry: 5, checkpoint: 3, level: 5 },
  { release: '0.3.0+84104da', commit: '84104da', registry: 6, checkpoint: 3, level: 6 },
  { release: '0.4.0+4290e64', commit: '4290e64', registry: 6, checkpoint: 3, level: 7 },
] as const;

/** The versions of the earlier releases, newest first. */
export const EARLIER_RELEASES: readonly string[] = EARLIER.map(({ release }) => release).reverse();

/** Returns whether replacing `version` with `target` is a downgrade. */
export function isDowngrade(version: string, target: string): boolean {
  const order = compareVersions(version, target);
  return order > 0 || (order === 0 && hasCommit(target, BEFORE_SECRETS) && !hasCommit(version, BEFORE_SECRETS));
}

/** Returns the formats of `version`, or undefined if it is newer than `own` and therefore unknown. */
export function storageFormatsForVersion(version: string, own: string): StorageFormatVersions | undefined {
  const isKnown = compareVersions(numbersOf(version), numbersOf(own)) <= 0;
  return findEarlierRelease(version) ?? (isKnown ? CURRENT_STORAGE_FORMATS : undefined);
}

/** Returns whether `version` knows checkpoint format 4, to which only an agent's first volume with a class raises it. */
export function supportsMountsCheckpoint(version: string): boolean {
  return findEarlierRelease(version) === undefined;
}

/** Returns the feature level of a master version, or infinity if it supports every feature that a definition can use. */
export function featureLevelOfVersion(version: string): number {
  const level = findEarlierRelease(version)?.level ?? Number.POSITIVE_INFINITY;
  return level < featureLevelOf(supportedDefinitionFeatures()) ? level : Number.POSITIVE_INFINITY;
}

/** A version without a commit names its last release. Builds of other commits were made after the release. */
function findEarlierRelease(version: string): (typeof EARLIER)[number] | undefined {
  if (compareVersions(version, FIRST_RELEASE) < 0) return EARLIER[0];
  return EARLIER.findLast((one) => isBuildOf(one.release, version) || hasCommit(version, one));
}

function hasCommit(version: string, { commit }: { readonly commit: string }): boolean {
  return version.includes(`+${commit}`);
}

function numbersOf(version: string): string {
  return version.replace(/[-+].*/, '');
}
