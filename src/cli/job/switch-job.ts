/** Implements `job suspend` and `job resume`, which disable and enable a job's schedules. */

import { formatCountWithNoun } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { dueTimeText } from '../../services/api/messages/due-time.js';
import type { JobReport } from '../../services/api/reports.js';
import type { ScheduleControlAction } from '../../services/api/services-client.js';
import { isRunActive, isSuspended, scheduleText } from '../../views/fields/services/job.js';
import { withinTimeout } from '../cluster/session.js';
import { type ServicesSessionFlags, withServicesSession } from '../services/services-session.js';
import { jobToJson } from './job-json.js';
import { findJob } from './job-name.js';

export interface JobSuspendResumeFlags extends ServicesSessionFlags {
  readonly json: boolean;
}

export function suspendOrResumeJob(
  name: string,
  step: ScheduleControlAction,
  flags: JobSuspendResumeFlags,
): Promise<void> {
  return withServicesSession(flags, async ({ cluster, console, services }) => {
    const report = await withinTimeout(cluster.timeoutMs, 'the response', async (signal) =>
      services.switchJob(findJob(await services.jobs(signal), name).spec.id, step, signal),
    );
    console.printMessage(describeSwitch(report));
    if (flags.json) await console.print(`${JSON.stringify(jobToJson(report))}\n`);
  });
}

function describeSwitch(report: JobReport): string {
  const { nextDueAt, runs, spec } = report;
  if (spec.dependencies !== undefined && !isSuspended(report)) return `${spec.id} runs ${scheduleText(spec)}.`;
  if (!isSuspended(report))
    return `${spec.id} is scheduled${nextDueAt === undefined ? '' : `, next at ${dueTimeText(nextDueAt, spec.schedules)}`}.`;
  const live = runs.filter(isRunActive).length;
  const going = `${formatCountWithNoun(live, 'run')} still active: ${sh`mesoctl job stop ${spec.id}`}`;
  return `${spec.id} is suspended. ${live === 0 ? `Resume: ${sh`mesoctl job resume ${spec.id}`}` : going}`;
}
