/** Lists the configured role weights for the APIs. All other roles have weight 1. */
import type * as mesos from '../../../wire/gen/mesos.js';
import type { MasterSite } from './site.js';

export function weightInfos(site: MasterSite): mesos.WeightInfo[] {
  return Array.from(site.view().weights, ([role, weight]) => ({ role, weight }));
}
