/**
 * Publishes a state change synchronously, so that stream events stay in order with the responses and offers of the same
 * step. Without subscribers, only counters and revisions are updated.
 */
import type { Context } from '../step/context.js';
import type { StateChange } from './change.js';
import { countChange } from './counts.js';
import { publishToOperators } from './operators.js';
import { bumpRevisions } from './revisions.js';
import { publishToWatchers } from './watchers.js';

export function publishChange(context: Context, change: StateChange): void {
  bumpRevisions(context, change);
  countChange(context, change);
  if (context.state.operators.size > 0) publishToOperators(context, change);
  if (context.watchers.size > 0) publishToWatchers(context, change);
}
