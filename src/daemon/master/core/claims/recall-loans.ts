/**
 * Reclaims lent quota by preempting the tasks that borrow it. This serves frameworks that do not send CLAIM calls,
 * whose only sign of demand is that they have not suppressed offers.
 */

import { sortCandidates } from '../../../../offers/claims/victims.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { RECALL_AFTER_MS } from '../../../../offers/timing.js';
import { ANONYMOUS_CALLER } from '../../../../security/caller.js';
import { rescindOffer } from '../offers/outstanding-offers.js';
import type { Context } from '../step/context.js';
import { type TaskCandidate, toCandidates } from './candidates.js';
import { preemptTask } from './preemption.js';

const CLAIMANT = 'the quota guarantee of another role';

/** Schedules a recall if lent resources are needed back. Called in every step, and takes constant time. */
export function scheduleRecall(context: Context): void {
  const { allocator, state } = context;
  if (state.preemption.isRecallScheduled || !allocator.lending.isDue) return;
  state.preemption.isRecallScheduled = true;
  context.after(RECALL_AFTER_MS, () => context.work.add(recallLoans(context)));
}

function* recallLoans(context: Context): Generator<void, void> {
  const { allocator, state } = context;
  const { borrowers, terminating } = state.preemption;
  const candidates: TaskCandidate[] = [];
  // Preempt nothing until all recovered agents have re-registered, because they may have free resources.
  if (allocator.lending.isDue && state.recoveredAgents.size === 0) {
    for (const candidate of toCandidates(context, [[...borrowers]])) {
      if (candidate !== undefined) candidates.push(candidate);
      yield;
    }
    for (const offer of [...state.offers.values()])
      if (offer.lent !== undefined && allocator.lending.includesDue(offer.lent)) rescindOffer(context, offer);
  }
  const victims = allocator.lending.selectDue(
    sortCandidates(
      candidates.filter(({ tasks }) => tasks.every((task) => borrowers.has(task) && !terminating.has(task))),
    ),
    ({ uses }) => Resources.sum(uses.values()),
    Resources.sum(Array.from(terminating.keys(), ({ resources }) => resources)),
  );
  for (const task of victims.flatMap(({ tasks }) => tasks)) preemptTask(context, task, ANONYMOUS_CALLER, CLAIMANT);
  state.preemption.isRecallScheduled = false;
}
