/** Implements `job show`, which prints a job and its runs. */

import { formatAgeSince, formatElapsedMs } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { JobReport } from '../../../services/api/reports.js';
import { hasLog, isRunFinished, type Run, type RunMember } from '../../../services/records/jobs.js';
import { jobIdOfName } from '../../../services/spec/app-id.js';
import { RunMemberLoader } from '../../../views/control/member-loader.js';
import { type DetailSection, tableSection } from '../../../views/fields/details/details.js';
import { jobDetails } from '../../../views/fields/details/job.js';
import { effectiveImageSemantics } from '../../../views/fields/services/image-fields.js';
import {
  currentExitStatus,
  memberCountsText,
  memberNoun,
  runMessageText,
  runProgressText,
  runStateLabel,
} from '../../../views/fields/services/job.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../../shared/output/output-format.js';
import { type ServicesSession, withServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import type { AppShowFlags } from '../app/show-app.js';
import { jobRunToJson, jobToJson, runMemberToJson } from './job-json.js';
import { findRun } from './job-name.js';
import { printOtherRuns } from './labelled-runs.js';
import { fetchJob, resolveJobs } from './resolve-job.js';

const RUNS_SHOWN = 10;

export function showJob(name: string, flags: AppShowFlags & { readonly definition?: boolean }): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async (session) => {
    const { cluster, console, nowMs, services } = session;
    const report = await fetchJobOrRun(name, session);
    if (flags.definition) {
      const { formatDefinition } = await import('../../../views/fields/services/definition.js');
      return console.print(formatDefinition(report.spec));
    }
    if (format === 'name') return console.print(`${report.spec.id}\n`);
    const [run] = report.runs;
    // In JSON and YAML, scripts that spell a job with slashes get all members of its last run.
    const isJob = (format === 'json' || format === 'yaml' ? name : jobIdOfName(name)) === report.spec.id;
    const members = await withinTimeout(cluster.timeoutMs, 'the tasks of the run', (signal) =>
      run?.members !== undefined && !isJob
        ? services.runMembers(run, { first: run.members.total }, signal)
        : new RunMemberLoader().load(services, run, signal),
    );
    if (format === 'json' || format === 'yaml')
      return console.print(
        await formatJsonOrYaml(format, {
          ...jobDetailsToJson(report),
          members: run?.members && members.map(runMemberToJson),
        }),
      );
    // A run may override the job's settings, or predate a change of them.
    const spec = isJob || run === undefined ? report.spec : { ...report.spec, run: run.spec.run };
    await console.print(describeJob({ ...report, spec }, nowMs(), members, console.isTerminal));
    if (run?.state === 'failed' && run.isAgentLost !== true && (hasLog(run) || members.length > 0))
      console.hint(`\nNext: ${sh`mesoctl job logs ${name}`}`);
  });
}

/**
 * Fetches JOB with all its runs, or JOB/RUN with only that run. Of a label, it fetches the newest job and names the other
 * runs on stderr. Throws NOT_FOUND.
 */
export async function fetchJobOrRun(target: string, session: ServicesSession): Promise<JobReport> {
  const { jobs, run } = await resolveJobs(target, session, NON_DESTRUCTIVE);
  const report = await fetchJob(jobs[0].spec.id, session);
  printOtherRuns(jobs, report, session);
  if (run === undefined) return report;
  const found = findRun(report, run);
  return {
    ...report,
    runs: [found],
    verdict: found.verdict,
    failedStage: found === report.runs[0] ? report.failedStage : undefined,
  };
}

/** Returns a job as specified by docs/schemas/job-show.json. */
export function jobDetailsToJson(report: JobReport): Readonly<Record<string, unknown>> {
  return {
    ...jobToJson(report),
    runs: report.runs.map(jobRunToJson),
    image_semantics: effectiveImageSemantics(report.spec.run),
    image_digests: report.imageDigests ?? {},
    definition: report.spec,
  };
}

export function describeJob(
  report: JobReport,
  nowMs: number,
  members: readonly RunMember[] = [],
  isTerminal = false,
): string {
  const rows = report.runs
    .slice(0, RUNS_SHOWN)
    .map((run) => [
      run.id,
      runStateLabel(run),
      exitStatusText(run),
      run.place?.host ?? '',
      run.startedAt === undefined ? '-' : formatElapsedMs((run.endedAt ?? nowMs) - run.startedAt),
      formatAgeSince(run.dueAt / 1000, nowMs / 1000),
      progressOrMessageOf(run),
    ]);
  const columns = [
    'Run',
    'State',
    'Exit',
    'Agent',
    { heading: 'Took', align: 'right' },
    { heading: 'Age', align: 'right' },
    'Message',
  ] as const;
  // Scripts read the limits in seconds.
  const details = jobDetails(report, isTerminal ? undefined : (seconds) => `${seconds}s`);
  return formatDetails(
    {
      ...details,
      sections: [
        ...details.sections,
        tableSection('Runs', columns, rows),
        ...report.runs.slice(0, 1).map((run) => memberSection(run, members)),
      ],
    },
    nowMs / 1000,
  );
}

function memberSection(run: Run, members: readonly RunMember[]): DetailSection {
  const rows = members.map((member) => {
    const { attempt, host = '', index } = member;
    return [index, runStateLabel(member), exitStatusText(member), attempt, host, messageOf(member)].map(String);
  });
  return tableSection(
    'Tasks',
    [memberNoun(run), 'State', 'Exit', 'Attempt', 'Agent', 'Message'],
    rows,
    memberCountsText(run),
  );
}

function progressOrMessageOf(run: JobReport['runs'][number]): string {
  const progress = runProgressText(run);
  const isStopped = isRunFinished(run) && run.state !== 'succeeded' && run.stoppedBy !== undefined;
  return progress && isStopped ? `${progress}; stopped by ${run.stoppedBy}` : progress || messageOf(run);
}

function exitStatusText(run: Run | RunMember): string {
  return String(currentExitStatus(run) ?? '');
}

function messageOf(run: Run | RunMember): string {
  return run.state === 'succeeded' ? '' : runMessageText(run);
}
