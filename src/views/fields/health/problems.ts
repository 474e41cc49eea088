/** Builds problem list entries and merges app and job problems with cluster problems. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import type { ProblemsReport } from '../../../services/api/reports.js';
import type { Response_Why } from '../../../wire/gen/mesoctl-api.js';
import { replaceControlChars } from '../../text/width.js';
import type { Problem, ProblemList } from '../rows.js';

type ServiceProblem = ProblemsReport['problems'][number];

const TABLES = { app: 'apps', job: 'jobs', volume: 'agents' } as const;

export const NO_PROBLEMS: ProblemList = { total: 0, first: [] };

export function serviceProblemList({ problems, total }: ProblemsReport): ProblemList {
  return { total, first: problems.map(entryOf) };
}

function entryOf(problem: ServiceProblem): Problem {
  const { agentId, cause, id, kind, severity, since, summary } = problem;
  const headline = replaceControlChars(`${kind} ${id} ${summary}`);
  const explanation = cause === undefined ? [] : [`Cause: ${replaceControlChars(cause)}`];
  return {
    severity,
    text: headline,
    since: since / 1000,
    table: TABLES[kind],
    key: agentId ?? id,
    ...(kind === 'volume' && { isVolume: true }),
    details: [...explanation, `Next: ${suggestCommandForProblem(problem)}`],
  };
}

/** Returns the command that fixes the problem if there is a single fix, otherwise the command that explains it. */
export function suggestCommandForProblem({ code, id, kind }: Pick<ServiceProblem, 'code' | 'id' | 'kind'>): string {
  if (kind === 'volume') return 'mesoctl volume list --orphaned';
  if (kind === 'job') return sh`mesoctl why job ${id}`;
  const name = id.slice(1);
  return code === 'outdated' ? sh`mesoctl app resume ${name}` : sh`mesoctl why app ${name}`;
}

/** Builds the entry for an unresponsive scheduler. Without it, the list would imply that all apps are healthy. */
export function unresponsiveSchedulerProblem(reason: string, since: number): Problem {
  return {
    severity: 'unknown',
    text: 'the state of apps and jobs is unknown',
    since,
    table: 'apps',
    key: '',
    details: [`Cause: ${replaceControlChars(reason)}`, 'Next: mesoctl app list'],
  };
}

/** Merges two problem lists. App and job problems come first, but their warnings follow serious cluster problems. */
export function mergeProblems(services: ProblemList, cluster: ProblemList, limit: number): ProblemList {
  if (services.total === 0) return cluster;
  const all = [...services.first.slice(0, limit), ...cluster.first];
  const first = all.sort((a, b) => Number(a.severity === 'waiting') - Number(b.severity === 'waiting'));
  return { total: services.total + cluster.total, first: first.slice(0, limit) };
}

/** An explanation from the master, or one derived locally from a task's state. */
export type WhyExplanation = Response_Why;
