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

/**
 * The last release with each earlier set of formats, oldest first. When you change a format, add the previous release.
 */
const EARLIER = [{ release: FIRST_RELEASE, commit: '650408f', registry: 3, checkpoint: 2 }] as const;

/** The newest release whose formats differ from the current ones. */
export const LAST_RELEASE_WITH_OLD_FORMATS: string = EARLIER.at(-1)?.release ?? FIRST_RELEASE;

/** Returns the formats of `version`, or undefined if it is newer than `own` and therefore unknown. */
export function storageFormatsForVersion(version: string, own: string): StorageFormatVersions | undefined {
  // Other builds with the same version number were made after the release.
  const earlier = EARLIER.find(
    ({ release, commit }) =>
      compareVersions(version, release) < 0 || [release, `${release}+${commit}`].includes(version),
  );
  return earlier ?? (compareVersions(numbersOf(version), numbersOf(own)) <= 0 ? CURRENT_STORAGE_FORMATS : undefined);
}

function numbersOf(version: string): string {
  return version.replace(/[-+].*/, '');
}
