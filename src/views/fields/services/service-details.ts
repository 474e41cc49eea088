/** Assembles the contents of the page of an app or job. Without a framework ID, rows have no task keys. Pure. */

import { withJobName } from '../../../base/text/format.js';
import type { AppReport, JobReport } from '../../../services/api/reports.js';
import type { RunMember } from '../../../services/records/jobs.js';
import { appDetails } from '../details/app.js';
import { jobDetails } from '../details/job.js';
import { appRollout, appRow, instanceRows, jobRow, memberRow, runRow } from './app-rows.js';
import { formatDefinition } from './definition.js';
import { memberCountsText } from './job.js';
import { selectLogTasks } from './log-tasks.js';
import type { AppDetail, JobDetail } from './service-rows.js';

export function appDetail(
  report: AppReport,
  frameworkId: string | undefined,
  loaded: Pick<AppDetail, 'explanation' | 'versions'>,
): AppDetail {
  return {
    ...loaded,
    row: appRow(report),
    rollout: appRollout(report),
    trafficHistory: report.trafficHistory ?? null,
    isLocked: report.deployments.length > 0,
    details: appDetails(report),
    definition: formatDefinition(report.spec).split('\n').slice(0, -1),
    logTasks: selectLogTasks(report, frameworkId),
    rows: instanceRows(report, frameworkId),
  };
}

export function jobDetail(
  report: JobReport,
  frameworkId: string | undefined,
  explanation: JobDetail['explanation'],
  members: readonly RunMember[],
): JobDetail {
  const [first] = report.runs;
  const counts = first?.members;
  return {
    explanation: withJobName(explanation, { kind: 'job', name: report.spec.id }),
    row: jobRow(report, frameworkId),
    details: jobDetails(report),
    definition: formatDefinition(report.spec).split('\n').slice(0, -1),
    rows: report.runs.map((run) => runRow(run, frameworkId)),
    members: first === undefined ? [] : members.map((member) => memberRow(first, member, frameworkId)),
    progress:
      first && counts
        ? { text: memberCountsText(first), done: counts.total - counts.waiting - counts.active, total: counts.total }
        : null,
  };
}
