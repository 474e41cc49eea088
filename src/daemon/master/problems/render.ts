/**
 * Renders the tracker's problems for one viewer. Severity, start, counts, text and order are computed after filtering,
 * so that they reveal nothing of hidden symptoms. Pure.
 */

import { groupBy } from '../../../base/group-by.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { isSameRoleOrSubrole } from '../../../offers/resources/roles.js';
import type { Problem, Problem_Cause, Symptom } from '../../../wire/gen/mesoctl-problems.js';

/**
 * Returns whether a restricted caller may see the symptoms of a framework, role and user. Where a viewer is optional,
 * undefined means that everything is visible.
 */
export type ProblemViewer = (owner: Pick<Symptom, 'framework_id' | 'role' | 'user'>) => boolean;

/** The sort order of causes, root causes first. A cause can lead only to causes later in the list. */
const CAUSE_ORDER: readonly Problem_Cause[] = [
  'MASTER',
  'MACHINE',
  'FIREWALL',
  'LAUNCHES',
  'REGISTRY',
  'QUOTA',
  'RELEASE',
  'OTHER',
];

/** Returns the viewer that sees a role and its descendants. */
export function viewerOfRole(own: string): ProblemViewer {
  return ({ role }) => role !== undefined && isSameRoleOrSubrole(role, own);
}

/** Returns the problem with only the symptoms that the viewer may see, or undefined if it is hidden entirely. */
export function renderProblem(problem: Problem, viewer?: ProblemViewer): Problem | undefined {
  const { cause, subject } = problem;
  const symptoms = (problem.symptoms ?? []).filter((symptom) => viewer?.(symptom) !== false);
  const omitted = (problem.omitted ?? []).filter((group) => viewer?.(group) !== false);
  const visible = [...symptoms, ...omitted];
  const isPublic = cause === 'MASTER' || cause === 'MACHINE';
  // This problem names a directory of the host, and counts the containers of all roles.
  if (viewer !== undefined && problem.id.startsWith('abandoned/')) return undefined;
  if (viewer !== undefined && !isPublic && visible.length === 0) return undefined;
  const filtered = { ...problem, symptoms, omitted, impact: describeImpact({ ...problem, symptoms, omitted }) };
  const isCritical = visible.some(({ severity }) => severity === 'CRITICAL');
  // The symptoms of a machine's limit are its largest consumers. Only the visible ones may become part of the reason.
  if (isPublic && problem.id.startsWith('limit/'))
    return { ...filtered, reason: [problem.reason, ...symptoms.map(({ title }) => title)].join('; ') };
  if (isPublic || cause === 'FIREWALL') return isCritical ? { ...filtered, severity: 'CRITICAL' } : filtered;
  const [first] = symptoms;
  const hidesReason = cause === 'QUOTA' && viewer?.({ role: subject.id }) === false;
  return {
    ...filtered,
    severity: isCritical ? 'CRITICAL' : 'WARNING',
    since: first === undefined ? problem.since : Math.min(...symptoms.map(({ since }) => since)),
    reason: hidesReason ? undefined : (problem.reason ?? first?.reason),
    advice: hidesReason ? { text: 'Ask an administrator for a higher limit.' } : (problem.advice ?? first?.advice),
  };
}

/** Reduces the reasons of the symptoms, which may quote the output of a task, to what mesoctl itself has observed. */
export function withoutTaskOutput(problem: Problem): Problem {
  const symptoms = problem.symptoms?.map((symptom) => ({ ...symptom, reason: symptom.reason_without_output }));
  return { ...problem, symptoms };
}

/** Returns the visible problems, sorted by `compareProblems`. */
export function renderProblems(problems: Iterable<Problem>, viewer?: ProblemViewer): Problem[] {
  return [...problems].flatMap((problem) => renderProblem(problem, viewer) ?? []).sort(compareProblems);
}

/**
 * Orders by severity, then by cause, then apps first. Among the remaining ties, the oldest comes first, because a
 * failure precedes its consequences.
 */
export function compareProblems(a: Problem, b: Problem): number {
  return (
    compareSeverity(a, b) ||
    compareCauses(a, b) ||
    Number(b.subject.kind === 'app') - Number(a.subject.kind === 'app') ||
    a.since - b.since ||
    (a.id < b.id ? -1 : 1)
  );
}

export function compareCauses(a: Problem, b: Problem): number {
  return CAUSE_ORDER.indexOf(a.cause) - CAUSE_ORDER.indexOf(b.cause);
}

export function compareSeverity(a: Pick<Symptom, 'severity'>, b: Pick<Symptom, 'severity'>): number {
  return Number(b.severity === 'CRITICAL') - Number(a.severity === 'CRITICAL');
}

function describeImpact({ omitted = [], subject, symptoms = [] }: Problem): string | undefined {
  const others = symptoms
    .map((symptom) => symptom.subject)
    .filter(({ id, kind }) => id !== subject.id || kind !== subject.kind);
  const counts = Array.from(
    groupBy(others, ({ kind }) => kind),
    ([kind, all]) => formatCountWithNoun(new Set(all.map(({ id }) => id)).size, kind),
  );
  const more = omitted.reduce((sum, { count }) => sum + count, 0);
  if (more > 0) counts.push(formatCountWithNoun(more, 'more workload'));
  return counts.join(', ').replace(/, ([^,]+)$/, ' and $1') || undefined;
}
