/** Describes a job for `job show`, `top` and the web UI. Pure. */

import {
  formatCountWithNoun,
  formatElapsedMs,
  formatMegabytes,
  withJobName,
  workloadName,
} from '../../../base/text/format.js';
import { dueTimeText } from '../../../services/api/messages/due-time.js';
import type { JobReport } from '../../../services/api/reports.js';
import { DURATION } from '../../../services/formats/native/units.js';
import { UNLIMITED_RETRIES, UNLIMITED_WAIT_SECONDS } from '../../../services/spec/job-spec.js';
import { priorityOf } from '../../../services/spec/priority.js';
import { maxLatenessMs } from '../../../services/spec/schedule/job-due-time.js';
import { labelOfJob } from '../../../wire/job-label.js';
import { truncateEnd } from '../../text/width.js';
import { buildImageDetailFields } from '../services/image-fields.js';
import { runStateLabel, scheduleText, severityOfJob } from '../services/job.js';
import { secretSection } from '../services/secret-explanations.js';
import { codeSpan, type Details, detailFields, joinSpans, linkSpan } from './details.js';
import { fileSection } from './files.js';
import {
  environmentSection,
  formatSpecCommand,
  mountSection,
  workloadGraceField,
  workloadPlacementFields,
  workloadRateLimitsField,
  workloadResourcesText,
  workloadUsedText,
} from './workload.js';

const MAX_ARRAY_TEXT = 100;

export function jobDetails(
  { imageDigests, nextDueAt, project, runs, secrets, spec, used, verdict }: JobReport,
  formatSeconds = DURATION.format,
): Details {
  const [last] = runs;
  const { members, usage } = runs.find((one) => one.usage !== undefined) ?? {};
  const highest = members === undefined ? '' : ' (highest of its tasks)';
  const { dependencies, id, run, schedules, suspended } = spec;
  const message = withJobName(verdict.message, { kind: 'job', name: id });
  const parents = joinSpans((dependencies ?? []).map((parent) => linkSpan('jobs', parent, workloadName(parent))));
  const { array, maxFailures, nodes, preemptible, priority, retries, retryDeadlineSeconds, timeoutSeconds } = run;
  return {
    name: workloadName(id),
    status: last === undefined ? 'has not run yet' : `last run ${runStateLabel(last)}`,
    severity: severityOfJob({ runs, verdict }),
    fields: detailFields([
      ['Status', verdict.state !== 'ok' && `${verdict.code}: ${message}`, 'headline'],
      ['Label', labelOfJob(spec)],
      ['Project', project && linkSpan('projects', project)],
      ['Command', codeSpan(formatSpecCommand(run))],
      ...buildImageDetailFields(spec, imageDigests),
      workloadGraceField(run),
      ['Resources', workloadResourcesText(run)],
      workloadRateLimitsField(run),
      ['Using', workloadUsedText(used)],
      ['CPU time', usage && `${formatElapsedMs(1000 * usage.cpuSeconds)}${highest}`],
      [
        'Peak memory',
        usage?.peakMemMb !== undefined && `${formatMegabytes(usage.peakWorkingSetMb ?? usage.peakMemMb)}${highest}`,
      ],
      ['Array', codeSpan(array && truncateEnd(array, MAX_ARRAY_TEXT))],
      ['Max failures', maxFailures?.toString()],
      ['Nodes', nodes?.toString()],
      ['Priority', preemptible ? `${priorityOf(run)}, preemptible` : priority?.toString()],
      ...workloadPlacementFields(run),
      ['Retries', retries > 0 && (retries < UNLIMITED_RETRIES ? formatCountWithNoun(retries, 'time') : 'unlimited')],
      ['Retry limit', retries > 0 && retryDeadlineSeconds !== undefined && formatSeconds(retryDeadlineSeconds)],
      ['Time limit', timeoutSeconds !== undefined && formatSeconds(timeoutSeconds)],
      ['Requeue', !!run.requeue && formatCountWithNoun(run.requeue, 'time')],
      ['Max wait', run.maxLaunchDelaySeconds < UNLIMITED_WAIT_SECONDS && formatSeconds(run.maxLaunchDelaySeconds)],
      dependencies ? ['After', [...parents, suspended ? ' (off)' : '']] : ['Schedule', codeSpan(scheduleText(spec))],
      ['Catch-up', schedules.length > 0 && schedules.map((one) => `${maxLatenessMs(one) / 1000}s`).join('; ')],
      ['Next', nextDueAt !== undefined && dueTimeText(nextDueAt, schedules)],
    ]),
    sections: [environmentSection(run), fileSection(run), mountSection(run), secretSection(secrets, run.role)],
  };
}
