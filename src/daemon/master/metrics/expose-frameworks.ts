/**
 * Per-framework Prometheus metrics, with the same figures as framework lists. `task launch` frameworks are excluded,
 * because there may be thousands per hour.
 */
import type * as api from '../../../wire/gen/mesoctl-api.js';
import { int64ToNumber } from '../../../wire/int64.js';
import { LAUNCH_LABEL } from '../../../wire/launch-label.js';
import type { Exposition } from '../../metrics/exposition.js';
import type { FrameworkView, MasterView } from '../core/model/view.js';
import { frameworkUsage } from '../core/read/extension.js';
import { type EntityMetric, MAX_SERIES_ENTITIES, samplesOf } from './series.js';

interface Listed {
  readonly framework: FrameworkView;
  readonly usage: api.FrameworkUsage;
  readonly isWaiting: boolean;
}

const READINGS: readonly EntityMetric<Listed>[] = [
  ['connected', 'Whether the scheduler of the framework is there.', ({ framework }) => (framework.connected ? 1 : 0)],
  ['waiting', 'Whether the framework would take anything and has no offer.', ({ isWaiting }) => (isWaiting ? 1 : 0)],
  ['tasks', 'Tasks of the framework that are there.', ({ usage }) => usage.tasks],
  ['offers', 'Offers that the framework holds.', ({ usage }) => usage.offers],
  ['dominant_share_ratio', 'Largest part of any resource that the framework has.', ({ usage }) => usage.dominant_share],
  ['offers_sent_total', 'Offers to the framework.', ({ usage }) => count(usage.offers_sent)],
  ['offers_accepted_total', 'Offers that the framework accepted.', ({ usage }) => count(usage.offers_accepted)],
  ['offers_declined_total', 'Offers that the framework declined.', ({ usage }) => count(usage.offers_declined)],
  ['tasks_failed_total', 'Tasks of the framework that ended badly.', ({ usage }) => count(usage.tasks_failed)],
];

export function exposeFrameworks(into: Exposition, view: MasterView): void {
  const listed = listFrameworks(view);
  const labelsOf = ({ framework: { id, info } }: Listed) => ({ framework: info.name, framework_id: id });
  for (const [name, help, read] of READINGS)
    into.add(`mesoctl_master_framework_${name}`, help, samplesOf(listed, labelsOf, read));
}

function listFrameworks(view: MasterView): readonly Listed[] {
  const listed: Listed[] = [];
  const totals = view.totals();
  const { waitingFrameworks } = view.allocator();
  for (const framework of view.frameworks.values()) {
    if (listed.length === MAX_SERIES_ENTITIES) break;
    if (framework.info.labels?.labels?.some(({ key }) => key === LAUNCH_LABEL) === true) continue;
    const isWaiting = waitingFrameworks.has(framework.id);
    listed.push({ framework, usage: frameworkUsage(framework, totals), isWaiting });
  }
  return listed;
}

function count(value: api.FrameworkUsage['offers_sent']): number {
  return int64ToNumber(value ?? 0);
}
