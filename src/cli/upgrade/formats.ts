/**
 * The newest work directory formats that each release can open. A test compares the current values with the daemons'.
 */
import { compareVersions, FIRST_RELEASE } from '../../base/release.js';

export interface StorageFormatVersions {
  /** Format of the master's registry. It is raised by the first write that the previous format cannot store. */
  readonly registry: number;
  /** Format of the agent's checkpoint. It is raised when the agent starts. */
  readonly checkpoint: number;
}

export const CURRENT_STORAGE_FORMATS: StorageFormatVersions = { registry: 5, checkpoint: 3 };

/** The last release without secrets. Later builds have the same version number, so only its commit identifies it. */
const BEFORE_SECRETS = { release: '0.2.0+3091195', commit: '3091195', registry: 4, checkpoint: 3 } as const;

/**
 * The last release with each earlier set of formats, oldest first. When you change a format, add the previous release.
 */
const EARLIER = [{ release: FIRST_RELEASE, commit: '650408f', registry: 3, checkpoint: 2 }, BEFORE_SECRETS] as const;

/** Returns the newest release that cannot open `format`, or the first release if all can. */
export function lastReleaseBeforeFormat(kind: keyof StorageFormatVersions, format: number): string {
  return EARLIER.findLast((earlier) => earlier[kind] < format)?.release ?? FIRST_RELEASE;
}

/** Returns whether replacing `version` with `target` is a downgrade. */
export function isDowngrade(version: string, target: string): boolean {
  const order = compareVersions(version, target);
  return order > 0 || (order === 0 && hasCommit(target, BEFORE_SECRETS) && !hasCommit(version, BEFORE_SECRETS));
}

/** Returns the formats of `version`, or undefined if it is newer than `own` and therefore unknown. */
export function storageFormatsForVersion(version: string, own: string): StorageFormatVersions | undefined {
  // Other builds with the same version number were made after the release.
  const earlier =
    compareVersions(version, FIRST_RELEASE) < 0
      ? EARLIER[0]
      : EARLIER.find((one) => version === one.release || hasCommit(version, one));
  return earlier ?? (compareVersions(numbersOf(version), numbersOf(own)) <= 0 ? CURRENT_STORAGE_FORMATS : undefined);
}

function hasCommit(version: string, { commit }: { readonly commit: string }): boolean {
  return version.includes(`+${commit}`);
}

function numbersOf(version: string): string {
  return version.replace(/[-+].*/, '');
}
