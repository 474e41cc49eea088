/**
 * An outstanding inverse offer, which asks a framework to vacate an agent before maintenance. The framework, the agent
 * and the allocator track it until it is answered or rescinded. There is at most one per framework and agent.
 */
import type { TimerHandle } from '../../../../base/timers.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { InverseOfferView } from './view.js';

export class InverseOfferRecord implements InverseOfferView {
  timeout: TimerHandle | undefined;

  constructor(
    readonly id: string,
    readonly frameworkId: string,
    readonly agentId: string,
    readonly message: mesos.InverseOffer,
  ) {}
}
