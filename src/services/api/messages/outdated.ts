/** Describes an app whose deployment did not finish. Pure. */
import { formatCountWithNoun } from '../../../base/text/format.js';
import type { AppReport } from '../reports.js';

/** Whether a deployment ended before the app ran its current definition. */
export function isOutdated({ outdated = 0, state }: AppReport): boolean {
  return state === 'outdated' || outdated > 0;
}

/**
 * Describes what remains of an unfinished deployment, without a final period. Returns undefined if the app is not
 * outdated.
 */
export function outdatedText(report: AppReport): string | undefined {
  const { outdated = 0 } = report;
  if (!isOutdated(report)) return undefined;
  if (outdated === 0) return 'The current definition was never deployed';
  return `${formatCountWithNoun(outdated, 'instance')} still ${outdated === 1 ? 'runs' : 'run'} an earlier definition`;
}
