/** Implements `why job`: explains the outcome of the last run, or what the run is waiting for. */

import type { JobReport } from '../../../services/api/reports.js';
import { hasLog, isRunFinished, type Run, type RunMember, usesJobCommand } from '../../../services/records/jobs.js';
import { explainJob, findExplainedRun } from '../../../views/explain/explain-job.js';
import { printExplanation } from '../../shared/logs/print-explanation.js';
import { resolveOutputFormat } from '../../shared/output/output-format.js';
import { type ServicesSession, send, withServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import {
  parseWhySubject,
  rejectInapplicableTaskFlags,
  type TaskFlags,
  type WhyAppFlags,
} from '../../shared/sessions/why-request.js';
import { readOutputFiles } from './output-files.js';
import { fetchJobOrRun } from './show-job.js';

/** Runs `why job`. Throws BAD_INPUT if given flags that describe a task. */
export function runWhyJob(name: string | undefined, flags: WhyAppFlags & TaskFlags): Promise<void> {
  const { reference } = parseWhySubject({ kind: 'job', id: name }) ?? { reference: '' };
  rejectInapplicableTaskFlags('job', flags);
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async (session) => {
    const { cluster, nowMs } = session;
    const job = await fetchJobOrRun(reference, session);
    const report = narrowToActiveRun(job);
    const explanation = await withinTimeout(cluster.timeoutMs, 'the response', (signal) =>
      explainJob(report, cluster.client, nowMs(), signal),
    );
    const run = findExplainedRun(report);
    const { state = null } = report.runs.find((one) => one === run || usesJobCommand(one)) ?? {};
    const subject = { kind: 'job', id: report.spec.id, state } as const;
    const { host, taskId: task } = (run && (await findFailedTask(run, session))) ?? {};
    const files = run && task !== undefined ? await readOutputFiles(run, task, host) : [];
    const explained = { subject, explanation, verdict: job.verdict, task, files };
    return printExplanation(explained, { agents: flags.agents, format }, session);
  });
}

/** Selects an active run of another command if the job itself is healthy, because users ask why that run waits. */
function narrowToActiveRun(job: JobReport): JobReport {
  const [run] = job.runs;
  if (run === undefined || isRunFinished(run) || usesJobCommand(run) || job.verdict.state !== 'ok') return job;
  return { ...job, runs: [run], verdict: run.verdict };
}

/** Returns the task that failed the run, or the last attempt of a run that is being retried. */
async function findFailedTask(
  run: Run,
  session: ServicesSession,
): Promise<Pick<RunMember, 'host' | 'taskId'> | undefined> {
  const { earlierTasks = [], failedIndex: from, state, taskId } = run;
  if (state === 'succeeded' || state === 'stopped') return undefined;
  if (from !== undefined) {
    const members = send(session, (signal) => session.services.runMembers(run, { from, first: 1 }, signal));
    return (await members.catch(() => []))[0];
  }
  if (isRunFinished(run) && hasLog(run)) return { taskId, host: run.place?.host };
  return earlierTasks.find((task) => task.state === 'TASK_FAILED');
}
