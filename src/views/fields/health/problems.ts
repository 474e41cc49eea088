/** Builds problem list entries and merges app and job problems with cluster problems. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import type { SeenMembers } from '../../../client/operator-client.js';
import type { ProblemsReport } from '../../../services/api/reports.js';
import type { Response_Why } from '../../../wire/gen/mesoctl-api.js';
import { replaceControlChars } from '../../text/width.js';
import { computeFailureTolerance, failureToleranceText, filterVoterRows, memberRows } from '../cluster/member-rows.js';
import type { Problem, ProblemList } from '../rows.js';

type ServiceProblem = ProblemsReport['problems'][number];

const TABLES = { project: 'projects', app: 'apps', job: 'jobs', volume: 'agents', agent: 'agents' } as const;

/** A connected master that is busy for a moment is no problem. */
const MASTER_SILENT_SECONDS = 5;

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
  if (kind === 'agent') return sh`mesoctl agent show ${id}`;
  if (kind !== 'app') return sh`mesoctl why ${kind} ${id}`;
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

/**
 * Lists the masters that the leader has lost. Other masters do not know that, and the views already report a missing
 * leader. An entry keeps its time from `before`.
 */
export function masterProblems(seen: SeenMembers, now: number, before: readonly Problem[]): readonly Problem[] {
  const rows = memberRows(seen);
  const tolerance = failureToleranceText(computeFailureTolerance(filterVoterRows(rows)));
  const lost = rows.filter(
    ({ member, state }) =>
      state === 'disconnected' || (state === 'silent' && (member.silent_seconds ?? 0) >= MASTER_SILENT_SECONDS),
  );
  return lost.map(({ member: { id, name, raft_address, silent_seconds = 0 } }) => ({
    severity: 'bad',
    text: replaceControlChars(`master ${name} is unreachable`),
    since: before.find(({ key }) => key === id)?.since ?? now - silent_seconds,
    table: 'masters',
    key: id,
    details: [
      replaceControlChars(`Cause: the leader gets no response from ${raft_address}. ${tolerance}.`),
      'Next: mesoctl master list',
    ],
  }));
}

/** Merges two problem lists. Those of `head` come first, but its warnings follow the serious problems of `tail`. */
export function mergeProblems(head: ProblemList, tail: ProblemList, limit: number): ProblemList {
  if (head.total === 0) return tail;
  const all = [...head.first.slice(0, limit), ...tail.first];
  const first = all.sort((a, b) => Number(a.severity === 'waiting') - Number(b.severity === 'waiting'));
  return { total: head.total + tail.total, first: first.slice(0, limit) };
}

/** An explanation from the master, or one derived locally from a task's state. */
export type WhyExplanation = Response_Why;
