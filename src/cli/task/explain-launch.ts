/** What `why app` says about instances that have been placed and do not run yet. Pure. */
import { isLaunchTimeoutMessage } from '../../services/core/instances/launch-timeout.js';
import type { AppReport } from '../../services/http/reports.js';
import { isDownloadMessage } from '../../wire/download-progress.js';

/** `text` is empty, or one or more sentences that each begin with a space. */
export function explainLaunch({ instances = [], lastFailure }: Pick<AppReport, 'instances' | 'lastFailure'>): {
  readonly text: string;
  readonly firstStep: string;
} {
  const starting = instances.filter(({ phase }) => phase === 'placed' || phase === 'starting');
  const [download] = starting.flatMap(({ containers = [], place, task }) => {
    const message = [task, ...containers].map((facts) => facts?.message).find(isDownloadMessage);
    return message === undefined ? [] : [` On ${place?.host}: ${message}.`];
  });
  const hasTimedOut =
    lastFailure !== undefined &&
    isLaunchTimeoutMessage(lastFailure.message) &&
    starting.some(({ version }) => version === lastFailure.version);
  const text = `${download ?? ''}${hasTimedOut ? ` Last failure, on ${lastFailure.host}: ${lastFailure.message}.` : ''}`;
  if (download !== undefined)
    return { text, firstStep: 'Wait: the launch does not time out while the download advances.' };
  return { text, firstStep: hasTimedOut ? `Read the log of the agent on ${lastFailure.host}.` : 'Wait.' };
}
