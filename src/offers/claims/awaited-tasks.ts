/** Rule 3: a claim keeps resources idle only while it waits for tasks that will end (DESIGN.md, "Awaited tasks"). */
import type { Ledger } from '../allocator/ledger.js';
import { Resources } from '../resources/resources.js';
import { HOLD_TIMEOUT } from '../timing.js';
import type { Claim, Hold } from './claim.js';
import type { RunningUse } from './types.js';

/** Returns the age up to which a task of the framework is expected to finish. It is 0 until one has finished. */
function longestTaskMs({ frameworks }: Ledger, frameworkId: string): number {
  return 2 * (frameworks.get(frameworkId)?.longestFinishedMs ?? 0);
}

/** Pauses the holds that wait for tasks which are not expected to end, and resumes them once those exit. */
export function updatePauses(ledger: Ledger, claim: Claim, nowMs: number): void {
  const { holds, overdueAgents } = claim;
  for (const [agent, atMs] of overdueAgents) if (nowMs - atMs >= HOLD_TIMEOUT.firstMs) overdueAgents.delete(agent);
  if (holds.size === 0) return;
  claim.holdingSinceMs ??= nowMs;
  claim.firstHeldAtMs ??= nowMs;
  const waitedMs = nowMs - claim.holdingSinceMs;
  const claimAgeMs = nowMs - claim.firstHeldAtMs;
  const isInTime = waitedMs < claim.timeoutMs;
  // Reading the tasks is expensive, so a claim that is in time does it once for each review.
  const isKnown = ledger.frameworks.size === 1 || claim.awaitedAtRevision === claim.revision;
  if (isInTime && isKnown && !claim.hasHold((hold) => hold.isPaused)) return;
  claim.awaitedAtRevision = claim.revision;
  // Another framework's task may be a service. Only finished tasks show otherwise, so restarts do not extend the hold.
  const mayFinish = ({ ageMs, frameworkId }: RunningUse) =>
    frameworkId === claim.client.frameworkId ||
    ageMs < longestTaskMs(ledger, frameworkId) ||
    Math.max(ageMs, claimAgeMs) < HOLD_TIMEOUT.firstMs;
  // After the timeout, wait only for a task that has started since (unless the claim is a gang, only up to the age
  // `HOLD_TIMEOUT.maxMs`).
  const maxAgeMs = Math.min(waitedMs - claim.timeoutMs, claim.request.together ? Infinity : HOLD_TIMEOUT.maxMs);
  const isAwaited = (use: RunningUse) =>
    (Number.isFinite(use.leftMs) && use.leftMs > -HOLD_TIMEOUT.firstMs) ||
    (mayFinish(use) && (isInTime || use.ageMs < maxAgeMs));
  const overdue = new Set(
    [...holds.values()].filter((hold) => hold.pinned === 0 && !fitsAfter(hold, isAwaited, nowMs)),
  );
  for (const hold of holds.values()) hold.isPaused = claim.request.together ? overdue.size > 0 : overdue.has(hold);
  for (const { agent } of overdue) overdueAgents.set(agent, nowMs);
  if (overdue.size > 0 || isInTime) return;
  // If any agents were overdue, raise the timeout, so that the next attempt can wait for tasks that run this long.
  if (overdueAgents.size > 0) claim.timeoutMs = Math.min(HOLD_TIMEOUT.maxMs, 2 * waitedMs);
  claim.holdingSinceMs = nowMs;
  overdueAgents.clear();
}

/** Whether the hold could make a ready offer once the matching uses have terminated. */
export function fitsAfter(hold: Hold, matches: (use: RunningUse) => boolean, nowMs: number): boolean {
  const { agent, claim } = hold;
  const ending = claim.request.usesOn(agent.id, nowMs).filter(matches);
  const freed = Resources.sum(ending.map(({ resources }) => resources));
  return hold.isEnough(claim.piece.measure(agent.total, agent.allocated, freed));
}
