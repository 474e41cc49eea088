/** The stopping instances that wait for the ingresses, and what the ingresses have acknowledged. Nothing is stored. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { TimerHandle } from '../../../base/timers.js';
import type { KnownIngress } from '../../records/routes.js';

export interface IngressBlocker {
  readonly ingress: KnownIngress | undefined;
  readonly timer: TimerHandle;
}

export class IngressWaits {
  routeRevision = 0;
  /** The `routeRevision` for which each instance waits, by app id and instance id. */
  readonly byApp = new Map<string, Map<string, number>>();
  /** The latest `routeRevision` that each ingress serves, by its id. */
  readonly acknowledged = new Map<string, number>();

  add(appId: string, instanceId: string): void {
    getOrInsert(this.byApp, appId, () => new Map()).set(instanceId, ++this.routeRevision);
  }
}
