/**
 * Publishes a state change synchronously, so that stream events stay in order with the responses and offers of the same
 * step. Without subscribers, only counters and revisions are updated.
 */
import type { Context } from '../step/context.js';
import type { StateChange } from './change.js';
import { updateCountersForChange } from './counts.js';
import { publishToOperators } from './operators.js';
import { publishToWatchers } from './watchers.js';

export function publishChange(context: Context, change: StateChange): void {
  bumpRevisions(context, change);
  updateCountersForChange(context, change);
  if (context.state.operators.size > 0) publishToOperators(context, change);
  if (context.watchers.size > 0) publishToWatchers(context, change);
}

/** Increments the revisions of the agents and frameworks that a change affects, which invalidates cached responses. */
function bumpRevisions(context: Context, change: StateChange): void {
  switch (change.type) {
    case 'usage-changed':
      revise(context, change);
      return;
    case 'offer-made':
    case 'offer-ended':
      revise(context, change.offer);
      return;
    case 'agent-changed':
    case 'agent-volumes-changed':
      context.state.agents.get(change.agentId)?.touch();
      return;
    case 'framework-updated':
    case 'framework-widened':
    case 'framework-changed':
    case 'framework-removed':
      change.framework.touch();
      return;
    default:
  }
}

function revise(
  { state }: Context,
  { agentId, frameworkId }: { readonly agentId: string; readonly frameworkId: string },
) {
  state.agents.get(agentId)?.touch();
  state.frameworks.get(frameworkId)?.touch();
}
