/** Implements `job show`, which prints a job and its runs, and `job logs`, which prints a run's output. */

import { MesoError } from '../../base/error.js';
import { formatAgeSince, formatMegabytes, formatScalar } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import type { JobReport } from '../../services/http/reports.js';
import type { Run } from '../../services/jobs/protocol.js';
import { dueTimeText, scheduleText } from '../../views/fields/services/job.js';
import type { AppLogFlags } from '../app/app-logs.js';
import type { AppShowFlags } from '../app/show-app.js';
import { withinTimeout } from '../cluster/session.js';
import { formatFileTable } from '../config-files/describe-files.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../output/output-format.js';
import { formatTable } from '../output/table.js';
import { buildImageDetailFields, effectiveImageSemantics } from '../services/image-fields.js';
import { type ServicesSession, withServicesSession } from '../services/services-session.js';
import { type DetailSection, formatDetailFields } from '../show/detail-fields.js';
import { selectLogStreams, showLogs } from '../task/task-logs.js';
import { findJob, findRun, parseJobRunReference } from './job-name.js';
import { formatRunDuration, jobRunToJson, jobToJson } from './job-rows.js';
import { hasLog } from './run-remedy.js';

const RUNS_SHOWN = 10;

export function showJob(name: string, flags: AppShowFlags): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async (session) => {
    const { console, nowMs } = session;
    const report = await fetchJob(name, session);
    if (format === 'name') return console.print(`${report.spec.id}\n`);
    if (format === 'json' || format === 'yaml')
      return console.print(await formatJsonOrYaml(format, jobDetailsToJson(report)));
    await console.print(describeJob(report, nowMs()));
    if (report.runs[0]?.state === 'failed' && hasLog(report.runs[0]))
      console.hint(`\nNext: ${sh`mesoctl job logs ${report.spec.id}`}`);
  });
}

/** Fetches a job with all its runs. Throws NOT_FOUND. */
export async function fetchJob(name: string, { cluster, services }: ServicesSession): Promise<JobReport> {
  return withinTimeout(cluster.timeoutMs, 'the job', async (signal) => {
    const { spec } = findJob(await services.jobs(signal), name);
    const report = await services.job(spec.id, signal);
    if (report === undefined) throw new MesoError('NOT_FOUND', `job "${name}" no longer exists`);
    return report;
  });
}

/** Returns a job as specified by docs/schemas/job-show.json. */
export function jobDetailsToJson(report: JobReport): Readonly<Record<string, unknown>> {
  return {
    ...jobToJson(report),
    runs: report.runs.map(jobRunToJson),
    image_semantics: effectiveImageSemantics(report.spec.run),
    definition: report.spec,
  };
}

export function describeJob({ nextDueAt, runs, spec }: JobReport, nowMs: number): string {
  const { args, cmd, cpus, mem, retries, retryDeadlineSeconds, timeoutSeconds } = spec.run;
  const [last] = runs;
  const rows = runs
    .slice(0, RUNS_SHOWN)
    .map((run) => [
      run.id,
      run.state,
      run.exitStatus === undefined ? '' : String(run.exitStatus),
      run.place?.host ?? '',
      formatRunDuration(run, nowMs),
      formatAgeSince(run.dueAt / 1000, nowMs / 1000),
      run.state === 'succeeded' ? '' : (run.message ?? ''),
    ]);
  const heads = [
    'RUN',
    'STATE',
    'EXIT',
    'AGENT',
    { head: 'TOOK', align: 'right' },
    { head: 'AGE', align: 'right' },
    'MESSAGE',
  ] as const;
  const sections: DetailSection[] = [
    { title: 'Files', lines: formatFileTable(spec.run) },
    { title: 'Runs', lines: rows.length === 0 ? [] : formatTable(heads, rows) },
  ];
  return formatDetailFields(
    `${spec.id} ${last === undefined ? 'has not run yet' : `last run ${last.state}`}`,
    [
      ['command', cmd ?? args?.join(' ')],
      ...buildImageDetailFields(spec.run),
      ['resources', `${formatScalar(cpus)} cpus, ${formatMegabytes(mem)} memory`],
      ['retries', retries > 0 ? `${retries} times` : undefined],
      ['retry limit', retries > 0 && retryDeadlineSeconds !== undefined ? `${retryDeadlineSeconds}s` : undefined],
      ['time limit', timeoutSeconds === undefined ? undefined : `${timeoutSeconds}s`],
      ['schedule', scheduleText(spec.schedules)],
      ['next', nextDueAt === undefined ? undefined : dueTimeText(nextDueAt, spec.schedules)],
    ],
    sections,
  );
}

/** Prints the logs of `target`, which is JOB/RUN, or JOB for its newest run. Returns the exit status. */
export function showJobLogs(target: string, flags: AppLogFlags): Promise<number> {
  const { job, run: wanted } = parseJobRunReference(target);
  return withServicesSession(flags, async (session) => {
    const report = await fetchJob(job, session);
    const reference = lastTaskOf(report, wanted === undefined ? undefined : findRun(report, wanted));
    const { follow, tail } = flags;
    return showLogs(
      { reference, framework: undefined, names: selectLogStreams(flags), follow, tail },
      { ...session.cluster, services: session.services },
    );
  });
}

/** Returns the ID of the newest task sent to an agent. For a run awaiting a retry, this is the previous attempt. */
function lastTaskOf({ runs, spec }: JobReport, wanted: Run | undefined): string {
  for (const { earlierTasks = [], place, taskId } of wanted === undefined ? runs : [wanted]) {
    const launched = place === undefined ? earlierTasks[0]?.taskId : taskId;
    if (launched !== undefined) return launched;
  }
  const message = wanted === undefined ? `${spec.id} has not run yet` : `${wanted.id} has no logs: it has not started`;
  throw new MesoError('NOT_FOUND', message, { suggestions: [sh`mesoctl job show ${spec.id}`] });
}
