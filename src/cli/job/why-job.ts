/** Implements `why job`: explains the outcome of the last run, or what the run is waiting for. */

import { formatAgeSince } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import type { JobReport } from '../../services/http/reports.js';
import { dueTimeText, isSuspended } from '../../views/fields/services/job.js';
import type { WhyAppFlags } from '../app/why-app.js';
import { withinTimeout } from '../cluster/session.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../output/output-format.js';
import { explainUnavailableSecret, firstUnavailableSecret } from '../services/secret-explanations.js';
import { type ServicesSession, withServicesSession } from '../services/services-session.js';
import { requestPlacementExplanation } from '../why/explain-unplaced.js';
import { explainImpairedTasks } from '../why/impaired-tasks.js';
import { formatWhyExplanation, type WhyExplanation, whyExplanationToJson } from '../why/why-output.js';
import { buildWhyCall, parseWhySubject, rejectInapplicableTaskFlags, type TaskFlags } from '../why/why-request.js';
import { findJob } from './job-name.js';
import { RUN_OUTCOME_PHRASES } from './job-rows.js';
import { hasLog, remedyForRun } from './run-remedy.js';

/** Runs `why job`. Throws BAD_INPUT if given flags that describe a task. */
export function runWhyJob(name: string | undefined, flags: WhyAppFlags & TaskFlags): Promise<void> {
  const { reference } = parseWhySubject({ kind: 'job', id: name }) ?? { reference: '' };
  rejectInapplicableTaskFlags('job', flags);
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async (session) => {
    const { cluster, console, nowMs, services } = session;
    const { explanation, report } = await withinTimeout(cluster.timeoutMs, 'the response', async (signal) => {
      const found = findJob(await services.jobs(signal), reference);
      return {
        report: found,
        explanation: (await explainActiveRun(found, session, signal)) ?? explainJob(found, nowMs()),
      };
    });
    const subject = { kind: 'job', id: report.spec.id, state: report.runs[0]?.state ?? null } as const;
    if (format === 'json' || format === 'yaml')
      return console.print(await formatJsonOrYaml(format, whyExplanationToJson(subject, explanation)));
    if (format === 'name') return console.print(`${explanation.reasons?.[0]?.code ?? subject.state ?? '-'}\n`);
    return console.print(formatWhyExplanation(explanation, { agents: flags.agents }));
  });
}

/**
 * Explains a waiting run by querying the master, or a running one by querying its agent. Returns undefined if there is
 * nothing to report.
 */
async function explainActiveRun(
  { awaitedSecret, runs: [run], spec }: JobReport,
  { cluster, nowMs }: ServicesSession,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  if (awaitedSecret !== undefined) return undefined;
  if (run?.state === 'running')
    return explainImpairedTasks(cluster.client, { ...spec.run, name: spec.id, taskIds: [run.taskId] }, signal);
  if (run?.state !== 'waiting' || (run.notBefore ?? 0) > nowMs()) return undefined;
  const { cpus, disk, gpus, mem, role } = spec.run;
  const query = buildWhyCall({ cpus: String(cpus), mem: String(mem), disk: String(disk), gpus: String(gpus), role });
  const explanation = await requestPlacementExplanation(cluster.client, query, undefined, signal);
  return { ...explanation, summary: `${spec.id} is waiting for an agent. ${explanation.summary}` };
}

/** Explains a job from its secrets and the state of its last run, without querying the cluster. */
export function explainJob(report: JobReport, nowMs: number): WhyExplanation {
  const { awaitedSecret, secrets, spec } = report;
  if (awaitedSecret !== undefined) return explainUnavailableSecret(`${spec.id} is waiting for a secret`, awaitedSecret);
  const explanation = explainLastRun(report, nowMs);
  const secret = secrets && firstUnavailableSecret(secrets, spec.run.role);
  return secret === undefined
    ? explanation
    : explainUnavailableSecret(`${explanation.summary} New runs cannot start`, secret);
}

function explainLastRun(report: JobReport, nowMs: number): WhyExplanation {
  const {
    nextDueAt,
    runs: [run],
    spec: { id, schedules },
  } = report;
  const never = isSuspended(report) ? `It is suspended until ${sh`mesoctl job resume ${id}`}.` : 'No run is scheduled.';
  const next = nextDueAt === undefined ? never : `Next at ${dueTimeText(nextDueAt, schedules)}.`;
  const run0 = [sh`mesoctl job run ${id}`];
  if (run === undefined)
    return { summary: `${id} has not run yet. ${next}`, first_step: 'Run it now, or wait.', commands: run0 };
  const age = formatAgeSince((run.endedAt ?? run.startedAt ?? run.dueAt) / 1000, nowMs / 1000);
  const because = run.message === undefined || run.message === '' ? '' : `: ${run.message.replace(/\.+$/, '')}`;
  if (run.endedAt === undefined && run.state !== 'missed' && run.state !== 'skipped')
    return {
      summary: `${id} has been ${run.state} for ${age}${because}.`,
      first_step: (run.state === 'waiting' ? remedyForRun(run) : undefined) ?? 'Wait.',
      commands: [run.state === 'waiting' ? sh`mesoctl job show ${id}` : sh`mesoctl job logs -f ${id}`],
    };
  const summary = `The last run of ${id} ${RUN_OUTCOME_PHRASES[run.state] ?? run.state} ${age} ago${because}. ${next}`;
  if (run.state === 'succeeded') return { summary, first_step: 'No action needed.', commands: [] };
  const isUnplaced = run.place === undefined;
  return {
    summary,
    first_step:
      remedyForRun(run) ?? (isUnplaced ? 'Run it now if it is still needed.' : 'Check its logs for the cause.'),
    commands: hasLog(run) ? [sh`mesoctl job logs ${id}`] : run0,
  };
}
