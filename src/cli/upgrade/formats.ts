/** The newest formats of work directories that each release opens. Pure; a test holds today's against those of the daemons. */
import { compareVersions, FIRST_RELEASE } from '../../base/release.js';

export interface Formats {
  /** Of masters. It is raised by the first thing that the one before has no place for. */
  readonly registry: number;
  /** Of agents. It is raised when they start. */
  readonly checkpoint: number;
}

export const OWN_FORMATS: Formats = { registry: 4, checkpoint: 3 };

/** Each is the last release with its formats, oldest first. Whoever changes a format adds the release before. */
const EARLIER = [{ release: FIRST_RELEASE, commit: '650408f', registry: 3, checkpoint: 2 }] as const;

/** The newest release whose formats are not ours. */
export const LAST_OTHER_RELEASE: string = EARLIER.at(-1)?.release ?? FIRST_RELEASE;

/** undefined: `version` is of a later release than `own`, which cannot know. */
export function formatsOf(version: string, own: string): Formats | undefined {
  // Other builds with the number of a release came after it.
  const earlier = EARLIER.find(
    ({ release, commit }) =>
      compareVersions(version, release) < 0 || [release, `${release}+${commit}`].includes(version),
  );
  return earlier ?? (compareVersions(numbersOf(version), numbersOf(own)) <= 0 ? OWN_FORMATS : undefined);
}

function numbersOf(version: string): string {
  return version.replace(/[-+].*/, '');
}
