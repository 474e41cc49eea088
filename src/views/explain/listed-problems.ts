/**
 * Selects the entries of the leader's problem list that concern an app, a project or a route, so that their views give
 * the same cause and advice as the list. A new kind of symptom needs no code here: it concerns its subject, and the
 * routes in its field `routes`.
 */

import type { AppReport } from '../../services/api/reports.js';
import { SEVERITIES } from '../../services/records/problems.js';
import type { RoutesReport } from '../../services/records/routes.js';
import type { VerdictCode } from '../../services/records/verdict.js';
import { instanceIdPrefix } from '../../services/spec/app-id.js';
import { projectNameOf } from '../../services/spec/project-spec.js';
import { isVolumeOfProject } from '../../wire/app-reservations.js';
import type { Problem, Symptom } from '../../wire/gen/mesoctl-problems.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { type ExplainClient, toEvidence } from './explanation.js';

/** A problem as it concerns one workload or route. */
export interface ListedProblem extends Pick<Problem, 'advice' | 'cause' | 'reason' | 'severity' | 'title'> {
  /** Undefined if the problem is that of a machine on which the workload runs, and does not affect it yet. */
  readonly symptom: Symptom | undefined;
  /** True if the text is that of a cause outside the workload, such as a machine, to which the leader traced the symptom. */
  readonly isRootCause: boolean;
}

/** It receives each symptom, and each problem of a machine, which has no `code`. */
type Concerns = (entry: Pick<Symptom, 'routes' | 'subject'> & { readonly code?: string }) => boolean;
type ServedRoute = Pick<RoutesReport['routes'][number], 'key' | 'servedBy'>;

/** The verdicts that already name a cause. Their advice also has the last resorts, which the list omits. */
const VERDICTS_OF_CAUSE: Readonly<Partial<Record<Problem['cause'], readonly VerdictCode[]>>> = {
  MACHINE: ['agent-unreachable', 'volume-unavailable'],
  REGISTRY: ['image-unavailable'],
  QUOTA: ['over-quota', 'unplaced'],
};
const MAX_SHOWN = 3;
/** An explanation must not wait for the end of an election. */
const TIMEOUT_MS = 2_000;

/** Returns no problems if the leader does not respond, or is too old to list them. */
export async function fetchProblems(
  client: Pick<ExplainClient, 'callExtension'>,
  signal: AbortSignal,
): Promise<readonly Problem[]> {
  const options = { signal, timeoutMs: TIMEOUT_MS };
  const response = await client.callExtension({ type: 'LIST_PROBLEMS' }, options).catch(() => undefined);
  return response?.problems?.problems ?? [];
}

/** Returns the most urgent first. Planned work is left out. */
export function selectProblems(problems: readonly Problem[], concerns: Concerns): readonly ListedProblem[] {
  return problems.flatMap((problem): ListedProblem[] => {
    const { cause, symptoms = [] } = problem;
    const own = symptoms.filter((one) => one.planned !== true && concerns(one));
    if (cause === 'OTHER' || cause === 'RELEASE') {
      const entries = own.map((symptom) => {
        const { advice = problem.advice, reason = problem.reason, severity, title } = symptom;
        return { advice, cause, reason, severity, title, symptom, isRootCause: false };
      });
      // Only the leader knows a shared cause of failing requests, so their own title does not name it.
      const traced = entries.find(({ symptom }) => symptom.shared_cause && symptom.code.startsWith('requests-'));
      return traced ? [{ ...traced, severity: problem.severity, title: problem.title, isRootCause: true }] : entries;
    }
    const [symptom] = own;
    if (symptom === undefined && !(cause === 'MACHINE' && concerns(problem))) return [];
    // The symptom of a machine's limit only names the largest consumer.
    return [{ ...problem, symptom, isRootCause: symptom !== undefined && !problem.id.startsWith('limit/') }];
  });
}

/** A symptom of an ingress that names no routes concerns all that the ingress serves. */
export function concernsRoutes(served: readonly ServedRoute[]): Concerns {
  return ({ routes = [], subject: { id, kind } }) =>
    served.some(({ key, servedBy }) =>
      routes.length > 0 ? routes.includes(key) : kind === 'ingress' && servedBy.includes(id),
    );
}

/** Selects the app, its routes, the volumes that it mounts and the machines on which it runs. */
export function concernsApp({ id: appId, instances = [], routes = [], spec }: AppReport): Concerns {
  // The persistence id of the shared volume `shop:data` is `shop#data#UUID`.
  const owners = [instanceIdPrefix(appId), ...(spec.sharedVolumes ?? []).map(({ volume }) => volume.replace(':', '#'))];
  return (entry) => {
    const { id, kind } = entry.subject;
    if (kind === 'app') return id === appId;
    if (kind === 'volume') return owners.some((owner) => id.startsWith(`${owner}#`));
    if (kind === 'agent') return entry.code === undefined && instances.some(({ place }) => place?.agentId === id);
    return concernsRoutes(routes)(entry);
  };
}

/** Selects the project's apps and jobs, their volumes, its shared volumes and `routes`. */
export function concernsProject(name: string, routes: readonly ServedRoute[]): Concerns {
  return (entry) => {
    const { id, kind } = entry.subject;
    if (kind === 'app' || kind === 'job') return projectNameOf(id) === name;
    return kind === 'volume' ? isVolumeOfProject(id, name) : concernsRoutes(routes)(entry);
  };
}

/** Whether the scheduler's own reports have this problem too. Those are up to 7 s more recent than the list. */
export function isReportedByScheduler({ symptom }: ListedProblem): boolean {
  return symptom !== undefined && Object.hasOwn(SEVERITIES, symptom.code);
}

export function addsToVerdict({ code }: { readonly code: string }, { cause }: ListedProblem): boolean {
  return VERDICTS_OF_CAUSE[cause]?.some((one) => one === code) !== true;
}

export function describeListedProblem({ reason, title }: Pick<Problem, 'reason' | 'title'>): string {
  return `${title}${reason ? `: ${reason.replace(/\.$/, '')}` : ''}.`;
}

export function describeWithSeverity(problem: ListedProblem): string {
  return `${problem.severity === 'CRITICAL' ? 'Problem' : 'Warning'}: ${describeListedProblem(problem)}`;
}

/**
 * Returns the problems as evidence. It has the advice of a cause that explains the workload's failures, or else with
 * `mayAdvise` that of the most urgent problem.
 */
export function explainListedProblems(
  problems: readonly ListedProblem[],
  mayAdvise: boolean,
  maxShown = MAX_SHOWN,
): WhyExplanation | undefined {
  const shown = problems.slice(0, maxShown);
  if (shown.length === 0) return undefined;
  const summary = shown.map(describeWithSeverity).join(' ');
  const cause = shown.find(({ isRootCause, symptom }) => isRootCause || symptom?.code === 'port-unreachable');
  const advice = (cause ?? (mayAdvise ? shown[0] : undefined))?.advice;
  if (advice === undefined) return { summary };
  return toEvidence(summary, { text: advice.text ?? 'Check its details.', commands: advice.commands ?? [] });
}
