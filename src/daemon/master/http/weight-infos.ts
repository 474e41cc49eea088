/** Lists the configured role weights for the APIs. All other roles have weight 1. */
import type * as mesos from '../../../wire/gen/mesos.js';
import type { MasterHandlerContext } from './handler-context.js';

export function weightInfos(context: MasterHandlerContext): mesos.WeightInfo[] {
  return Array.from(context.view().weights, ([role, weight]) => ({ role, weight }));
}
