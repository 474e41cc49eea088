/** Explains what to change after a run was missed, or when its exit status shows only a signal. Pure. */

import { UNSCHEDULABLE_PREFIX } from '../../../services/api/messages/queue-messages.js';
import type { Run } from '../../../services/api/records/jobs.js';
import { scheduledRunId } from '../../../services/api/records/run-id.js';
import { forcedKillText, suggestFailureRemedy } from './failure-remedy.js';

/** Returns the cause and the setting to change, or undefined if only the log can explain the termination. */
export function remedyForRun({
  cause,
  dueAt,
  id,
  jobId,
  killedAfterGraceSeconds: grace,
  message,
  place,
  spec: { run },
  state,
}: Run): string | undefined {
  if (message?.startsWith(UNSCHEDULABLE_PREFIX))
    return 'A longer wait would not help: change what the job requests, or the cluster.';
  if (state === 'missed')
    return id === scheduledRunId(jobId, dueAt)
      ? 'To let a scheduled run start later, raise --catch-up. After an outage, only the latest due run starts.'
      : `To let runs wait longer than ${run.maxLaunchDelaySeconds}s, raise --max-wait ("wait" in a file).`;
  const sentences = [
    state === 'timed-out'
      ? `Its time limit is ${run.timeoutSeconds}s: raise --kill-after ("timeout" in a file).`
      : cause && suggestFailureRemedy(cause, { ...run, host: place?.host }),
    grace && `It was ${forcedKillText(grace)}: raise --grace.`,
  ];
  return sentences.filter(Boolean).join(' ') || undefined;
}

/** Returns whether the run's current task has a log. A task that was never launched has none. */
export function hasLog({ cause, place, startedAt }: Run): boolean {
  const hasFailedLaunch = cause === 'launch' || (cause === 'docker-engine' && startedAt === undefined);
  return place !== undefined && !hasFailedLaunch;
}
