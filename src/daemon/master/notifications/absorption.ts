/** Follows a problem that has left the list because a later cause took over its symptoms. Pure; times are Unix seconds. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { Problem } from '../../../wire/gen/mesoctl-problems.js';
import type { Episode, ProblemState } from '../history/history-log.js';
import { compareCauses } from '../problems/render.js';

/**
 * Extends each absorbed episode beyond its last state, for as long as other problems list its symptoms with gaps of
 * less than `gapSeconds`. An agent that becomes part of a mass loss is absorbed by that loss.
 */
export function extendAbsorbed(problems: readonly Episode[][], gapSeconds: number): Episode[][] {
  // Each symptom has its states by problem id, so that a problem that keeps recurring does not scan its own.
  const statesBySymptom = new Map<string, Map<string, ProblemState[]>>();
  for (const state of problems.flat().flatMap(({ states }) => states))
    for (const { id } of state.problem.symptoms ?? []) {
      const byProblem = getOrInsert(statesBySymptom, id, () => new Map<string, ProblemState[]>());
      getOrInsert(byProblem, state.problem.id, () => []).push(state);
    }
  const massLosses = problems.flat().filter(({ states }) => states[0]?.problem.subject.kind === 'agents');
  const endOf = ({ states, until }: Episode): number => {
    const problem = states.at(-1)?.problem;
    if (problem?.cause === 'MACHINE') return massLosses.find(({ time }) => time === until)?.until ?? until;
    return (problem?.symptoms ?? [])
      .flatMap(({ id }) => [...(statesBySymptom.get(id) ?? [])])
      .flatMap(([problemId, others]) => (problemId === problem?.id ? [] : others))
      .filter((state) => state.until > until && problem !== undefined && canAbsorb(state.problem, problem))
      .sort((a, b) => a.time - b.time)
      .reduce((end, state) => (state.time < end + gapSeconds ? Math.max(end, state.until) : end), until);
  };
  return problems.map((episodes) => episodes.map((episode) => ({ ...episode, until: endOf(episode) })));
}

/** A cause outside the workload, such as a firewall, has really ended if its symptoms move to a less basic cause. */
function canAbsorb(later: Problem, earlier: Problem): boolean {
  if (compareCauses(later, earlier) < 0) return true;
  return ['OTHER', 'RELEASE'].includes(earlier.cause) && (hasSharedCause(later) || !hasSharedCause(earlier));
}

function hasSharedCause({ symptoms = [] }: Problem): boolean {
  return symptoms.some(({ shared_cause }) => shared_cause !== undefined);
}
