/**
 * Agents that go into maintenance. Ten minutes before it begins nothing more is placed there, and what runs there is replaced: the old one goes
 * when its replacement is ready. What is left is stopped just in time to end in order.
 *
 * Windows that had begun before we heard of them stop nobody: such entries stay behind when a machine has long been back.
 */

import { graceSecondsOf } from '../spec/app-traits.js';
import type { AppBook } from './app-book.js';
import type { Context } from './context.js';
import { put, stop } from './instances.js';
import type { Instance } from './model.js';
import type { AgentFacts } from './protocol.js';

export const LEAVES_WITHIN_MS = 600_000;
/** Of agents, where the app names none. */
const USUAL_GRACE_SECONDS = 5;
const SPARE_MS = 10_000;
/** Instances that one step looks at. */
const UNITS = 1_000;

export function changeAgents(
  context: Context,
  event: { readonly changed: readonly AgentFacts[]; readonly gone: readonly string[]; readonly isWhole: boolean },
): void {
  const { agents } = context.books;
  const known = event.isWhole ? new Map(agents) : agents;
  if (event.isWhole) agents.clear();
  for (const agent of event.changed) {
    const before = known.get(agent.id);
    const awaySince = agent.isAway === true ? (before?.awaySince ?? context.now.unixMs) : undefined;
    agents.set(agent.id, { ...agent, awaySince });
    if (before?.unavailableAt !== agent.unavailableAt) foresee(context, agent);
    if (mayHaveBecomeUsable(before, agent)) context.placing.reconsiderOffers();
  }
  for (const id of event.gone) agents.delete(id);
}

/** An offer can arrive before this update, and is then declined for a reason that no longer holds. */
function mayHaveBecomeUsable(before: AgentFacts | undefined, after: AgentFacts): boolean {
  if (after.hasEngine === true && before?.hasEngine !== true) return true;
  if (before?.lacksDockerSemantics === true && after.lacksDockerSemantics !== true) return true;
  if (before?.isDraining === true && !after.isDraining) return true;
  return before?.unavailableAt !== undefined && before.unavailableAt !== after.unavailableAt;
}

/** Its next window has become another. */
function foresee(context: Context, { id, unavailableAt }: AgentFacts): void {
  const leftMs = unavailableAt === undefined ? 0 : unavailableAt - LEAVES_WITHIN_MS - context.now.unixMs;
  if (leftMs <= 0) markAll(context, id);
  else
    context.after(leftMs, () => {
      if (context.books.agents.get(id)?.unavailableAt === unavailableAt) markAll(context, id);
    });
}

/** All instances are looked at once, for however many agents that change meanwhile. */
function markAll(context: Context, agentId: string): void {
  context.leavingAgents.add(agentId);
  context.works.begin('leaving', mark(context));
}

function* mark(context: Context): Generator<void, void> {
  const { books, leavingAgents } = context;
  const agentIds = new Set(leavingAgents);
  let seen = 0;
  for (const appId of books.apps.keys()) {
    const book = books.book(appId);
    for (const instance of book?.instances.values() ?? []) {
      if (book !== undefined && agentIds.has(instance.place?.agentId ?? '')) markOne(context, book, instance);
      if (++seen % UNITS === 0) yield;
    }
  }
  for (const id of agentIds) leavingAgents.delete(id);
}

/** Also one that was placed while nobody knew. */
export function markOne(context: Context, book: AppBook, instance: Instance): void {
  const { now, books } = context;
  const at = books.agents.get(instance.place?.agentId ?? '')?.unavailableAt;
  const leavingAt = at !== undefined && at - LEAVES_WITHIN_MS <= now.unixMs ? at : undefined;
  if (instance.leavingAt === leavingAt) return;
  put(context, book, { ...instance, leavingAt });
  if (leavingAt === undefined || leavingAt <= now.unixMs) return;
  book.losses++;
  const graceSeconds = graceSecondsOf((book.appOf(instance.version) ?? book.app).spec) ?? USUAL_GRACE_SECONDS;
  context.after(leavingAt - graceSeconds * 1000 - SPARE_MS - now.unixMs, () => {
    const current = book.instances.get(instance.id);
    if (current?.incarnation === instance.incarnation && current.leavingAt === leavingAt)
      stop(context, book, { ...current, isRetired: true }, 0);
  });
}
