/** Implements `project show` and `why project`. */

import { getErrorMessage } from '../../../base/error.js';
import { withJobName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { toUngroupedProblem } from '../../../services/api/messages/symptom.js';
import type { ProjectResource } from '../../../services/api/projects.js';
import { projectNameOf } from '../../../services/spec/project-spec.js';
import { explainVerdict, withEvidence } from '../../../views/explain/explanation.js';
import {
  addsToVerdict,
  concernsProject,
  describeWithSeverity,
  explainListedProblems,
  fetchProblems,
  isReportedByScheduler,
  type ListedProblem,
  selectProblems,
} from '../../../views/explain/listed-problems.js';
import { projectDetails } from '../../../views/fields/details/project.js';
import { releaseVerdictOf } from '../../../views/fields/services/project-rows.js';
import { fetchProject } from '../../../views/operations/projects/session.js';
import { printExplanation } from '../../shared/logs/print-explanation.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../../shared/output/output-format.js';
import { type ServicesSession, send, withServicesSession } from '../../shared/sessions/services-session.js';
import {
  parseWhySubject,
  rejectInapplicableTaskFlags,
  type TaskFlags,
  type WhyAppFlags,
} from '../../shared/sessions/why-request.js';
import { suggestionsOf } from '../../shared/waiting/wait-reports.js';
import type { AppShowFlags } from '../app/show-app.js';

export function showProject(name: string, flags: AppShowFlags & { readonly definition?: boolean }): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async (session) => {
    const { console, nowMs } = session;
    const project = await fetchProject(name, session);
    if (flags.definition) {
      const { withImageCheckKey } = await import('../../../services/formats/native/image-check.js');
      return console.print(await formatJsonOrYaml('yaml', withImageCheckKey(project.definition)));
    }
    if (format === 'name') return console.print(`${project.name}\n`);
    if (format === 'json' || format === 'yaml') return console.print(await formatJsonOrYaml(format, project));
    await console.print(formatDetails(projectDetails(project), nowMs() / 1000));
    const isOk = project.verdict.state === 'ok';
    // The project has been printed, so a failure to list its problems does not fail the command.
    const warnings = isOk
      ? await fetchWarnings(project.name, project.verdict, session).then(
          (problems) => problems.map(describeWithSeverity),
          (error: unknown) => [`Cannot list the project's problems: ${getErrorMessage(error)}`],
        )
      : [];
    for (const warning of warnings) console.printMessage(`\n${warning}`);
    if (warnings.length > 0) console.hint(`\nNext: ${sh`mesoctl why project ${project.name}`}`);
    const next = isOk ? [] : suggestionsOf(project.verdict).slice(0, 2);
    if (next.length > 0) console.hint(`\nNext: ${withJobName(next, project.verdict.subject).join('   or   ')}`);
  });
}

export function runWhyProject(name: string | undefined, flags: WhyAppFlags & TaskFlags): Promise<void> {
  const { reference } = parseWhySubject({ kind: 'project', id: name }) ?? { reference: '' };
  rejectInapplicableTaskFlags('project', flags);
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async (session) => {
    const { name: id, release, verdict: current } = await fetchProject(reference, session);
    // If the services are healthy but the last release has not succeeded, as after a rollback, explains that release.
    const verdict =
      current.state === 'ok' && release.verdict.state !== 'ok'
        ? releaseVerdictOf({ release, verdict: current })
        : current;
    const problems = await fetchWarnings(id, verdict, session);
    const mayAdvise = verdict.advice === undefined || problems.some(isReportedByScheduler);
    const explanation = withEvidence(
      explainVerdict(verdict),
      explainListedProblems(problems, mayAdvise, problems.length),
    );
    if (format === 'name') return session.console.print(`${verdict.code}\n`);
    const subject = { kind: 'project', id, state: release.state } as const;
    const task = verdict.subject.task ?? problems.find(({ symptom }) => symptom?.task_id)?.symptom?.task_id;
    const explained = { subject, explanation, verdict, task };
    return printExplanation(explained, { agents: false, format }, session);
  });
}

/**
 * Returns the project's problems that its verdict does not explain, with causes outside the project first, and then by
 * severity. The scheduler's own report is more recent than the leader's list, which therefore only adds to it.
 */
async function fetchWarnings(name: string, verdict: ProjectResource['verdict'], session: ServicesSession) {
  const { cluster, services } = session;
  const [report, { routes }, list] = await send(session, (signal) =>
    Promise.all([services.problems(signal), services.routes(signal), fetchProblems(cluster.client, signal)]),
  );
  const concerns = concernsProject(
    name,
    routes.filter(({ app }) => projectNameOf(app) === name),
  );
  const reported = selectProblems((report?.problems ?? []).map(toUngroupedProblem), concerns);
  const isCurrent = ({ symptom }: ListedProblem) =>
    reported.some((one) => one.symptom?.subject.id === symptom?.subject.id);
  const listed = selectProblems(list, concerns).filter(
    (one) => !isReportedByScheduler(one) || (one.isRootCause && addsToVerdict(verdict, one) && isCurrent(one)),
  );
  const rankOf = ({ isRootCause, severity }: ListedProblem) => (isRootCause ? 0 : severity === 'CRITICAL' ? 1 : 2);
  return [...reported.filter((one) => addsToProjectVerdict(verdict, one)), ...listed].sort(
    (a, b) => rankOf(a) - rankOf(b),
  );
}

/** A verdict other than `ok` explains the scheduler's problems, except those of requests and of ingresses. */
function addsToProjectVerdict({ state }: ProjectResource['verdict'], { symptom }: ListedProblem): boolean {
  if (state === 'ok' || symptom?.code.startsWith('requests-')) return true;
  return symptom?.shared_cause?.subject.kind === 'ingress' && state !== 'pending';
}
