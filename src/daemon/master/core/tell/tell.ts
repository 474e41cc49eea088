/**
 * Publishes a state change synchronously, so that stream events stay in order with the responses and offers of the same
 * step. Without subscribers, only counters and revisions are updated.
 */
import type { Context } from '../step/context.js';
import type { Change } from './change.js';
import { countChange } from './counts.js';
import { tellOperators } from './operators.js';
import { reviseHolders } from './revisions.js';
import { tellWatchers } from './watchers.js';

export function tell(context: Context, change: Change): void {
  reviseHolders(context, change);
  countChange(context, change);
  if (context.state.operators.size > 0) tellOperators(context, change);
  if (context.watchers.size > 0) tellWatchers(context, change);
}
