/** Submits the jobs in the files of `app deploy`. Unlike apps, they have no deployment to wait for. */

import { nextJobDueTime } from '../../services/api/definitions.js';
import { fileEncodingWarnings, formatFileDiff } from '../../services/api/messages/describe-files.js';
import { nextDue } from '../../services/api/schedules.js';
import { describeJobPlan, type JobDeployPlan } from '../../views/operations/plan-jobs.js';
import { withinTimeout } from '../cluster/session.js';
import type { ServicesSession } from '../services/services-session.js';

export async function deployJobs(
  jobs: readonly JobDeployPlan[],
  { cluster, console, nowMs, services }: ServicesSession,
  isDry: boolean,
): Promise<void> {
  const request = <T>(send: (signal: AbortSignal) => Promise<T>) =>
    withinTimeout(cluster.timeoutMs, 'the response', send);
  for (const plan of jobs) {
    const { hasChanges, id, json, known, spec } = plan;
    if (isDry && hasChanges) await request((signal) => services.checkJob(id, json, signal));
    const report = isDry || !hasChanges ? known : await request((signal) => services.putJob(id, json, signal));
    const dueAt = isDry && hasChanges ? nextJobDueTime(spec, nowMs(), nextDue) : report?.nextDueAt;
    console.printMessage(describeJobPlan(plan, dueAt));
    for (const warning of fileEncodingWarnings(known?.spec.run, spec.run))
      console.printMessage(`${id}: warning: ${warning}`);
    if (isDry) for (const line of formatFileDiff(known?.spec.run, spec.run)) console.printMessage(line);
  }
}
