/** Chooses the buttons of a problem, from its suggested commands and its code. Pure. */

import { workloadName } from '../../../base/text/format.js';
import type { ServiceProblem } from '../../../services/records/problems.js';
import type * as wire from '../../../wire/gen/mesoctl-problems.js';
import { type AdviceAction, findAdviceActions } from './advice-actions.js';

/** The problems whose usual remedy is a corrected definition. */
const DEFINITION_CODES: ReadonlySet<string> = new Set<ServiceProblem['code']>([
  'failing',
  'deployment-failed',
  'rolled-back',
  'unplaced',
  'backup-missing',
]);

export function findProblemActions(problem: wire.Problem): readonly AdviceAction[] {
  const { advice, cause, subject, symptoms: [first] = [] } = problem;
  const commands = advice?.commands ?? [];
  if (cause === 'RELEASE') return findAdviceActions(commands, editAction(subject, first?.project));
  // Any other cause lies outside the workloads, so the codes of its symptoms do not say what to do.
  if (cause !== 'OTHER' || first === undefined) return findAdviceActions(commands);
  if (first.code === 'writes-left-behind')
    return [{ table: 'volumes', name: workloadName(first.subject.id), action: 'dismiss' }];
  if (first.code === 'backup-stale' && first.subject.kind === 'job') {
    const backup = { table: 'jobs', name: workloadName(first.subject.id), action: 'backup' } as const;
    return findAdviceActions(commands, [backup]).filter(({ action }) => action !== 'run' && action !== 'retry');
  }
  return findAdviceActions(commands, DEFINITION_CODES.has(first.code) ? editAction(first.subject, first.project) : []);
}

/** A service is edited in the definition of its project. */
function editAction({ id, kind }: wire.Problem['subject'], project: string | undefined): readonly AdviceAction[] {
  if (kind === 'project' || project !== undefined) return [{ table: 'projects', name: project ?? id, action: 'edit' }];
  return kind === 'app' || kind === 'job' ? [{ table: `${kind}s`, name: workloadName(id), action: 'edit' }] : [];
}
