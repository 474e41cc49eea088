/**
 * The master's state machine: events in, effects out (base/core.ts). A step handles its events in order, fires due
 * timers, then runs incremental work and the allocator within a budget. If work remains, it requests another step. The
 * core does no I/O, and time and randomness are injected (src/DESIGN.md#cores-and-shells).
 */

import { assert, unreachable } from '../../../base/assert.js';
import type { Instant } from '../../../base/clock.js';
import type { Core } from '../../../base/core.js';
import { runDueTimers } from '../../../base/timers.js';
import { handleLinkClosed } from './agents/connection.js';
import { completeDrains } from './agents/drain.js';
import { handleAgentFrame } from './agents/frames.js';
import { scheduleStuckCheck } from './agents/stuck-agents.js';
import { scheduleDisplacedCheck } from './claims/displaced-tasks.js';
import { setPreemptibleRoles } from './claims/preemption.js';
import { scheduleRecall } from './claims/recall-loans.js';
import { flushBatch } from './events/broadcast.js';
import { publishSecretChanges } from './events/secrets.js';
import { BUSY_STEP_ALLOCATION_LIMIT, DEFAULT_WORK_UNITS_PER_STEP } from './limits.js';
import type { MasterView } from './model/view.js';
import { allocateSlice } from './offers/allocate.js';
import { handleExtensionCall, handleOperatorCall } from './operators/calls.js';
import { handleOperatorClosed, handleOperatorSubscribe, sendOperatorSnapshots } from './operators/subscribers.js';
import { setTeams } from './operators/team-calls.js';
import type { MasterCoreOptions } from './options.js';
import type { MasterEffect, MasterEvent } from './protocol.js';
import { createMasterView } from './read/create-view.js';
import { handleElected } from './registry/election.js';
import { handleSchedulerCall } from './schedulers/calls.js';
import { handleDriverDeactivated, handleDriverMessageLoss } from './schedulers/drivers.js';
import { handleMalformedCall } from './schedulers/refuse-call.js';
import { handleSchedulerBacklog, handleSchedulerClosed, handleSubscribe } from './schedulers/subscribe.js';
import { Context } from './step/context.js';
import { schedulePrivatePortUpdates } from './tasks/private-ports.js';
import { hasOffer } from './tasks/sharing.js';
import {
  handleWatch,
  handleWatchBacklog,
  handleWatchClosed,
  publishProblems,
  publishRunLimits,
} from './watchers/subscribe.js';

const BEFORE_ELECTION: ReadonlySet<MasterEvent['kind']> = new Set<MasterEvent['kind']>([
  'elected',
  'whitelist',
  'preemptible-roles',
  'teams',
  'run-limits',
  'problems',
  'tick',
]);

/** The master's state machine. The first event must be `elected`. */
export interface MasterCore extends Core<MasterEvent, MasterEffect> {
  /** Read-only view of the state. Consistent only between steps. */
  readonly view: MasterView;
}

export function createMasterCore(options: MasterCoreOptions): MasterCore {
  return new MasterSteps(options);
}

class MasterSteps implements MasterCore {
  readonly view: MasterView;
  readonly #context: Context;
  readonly #stepBudget: number;
  #hasMore = false;
  #busySteps = 0;

  constructor(options: MasterCoreOptions) {
    this.#context = new Context(options);
    this.#context.allocator.sharing.findOffersWith((...pair) => hasOffer(this.#context, ...pair));
    this.#stepBudget = options.stepBudget ?? DEFAULT_WORK_UNITS_PER_STEP;
    this.view = createMasterView(this.#context, options);
  }

  step(events: readonly MasterEvent[], now: Instant): readonly MasterEffect[] {
    const context = this.#context;
    context.now = now;
    for (const event of events) this.#handle(event);
    runDueTimers(this.#context.timers, now.monotonicMs);
    const hasJobs = context.work.run(this.#stepBudget);
    completeDrains(context);
    schedulePrivatePortUpdates(context);
    this.#busySteps = events.length < BUSY_STEP_ALLOCATION_LIMIT.events ? 0 : this.#busySteps + 1;
    const hasOffers = allocateSlice(context, this.#busySteps);
    scheduleRecall(context);
    scheduleDisplacedCheck(context);
    scheduleStuckCheck(context);
    for (const group of context.watchers.activeGroups) flushBatch(group);
    sendOperatorSnapshots(context);
    this.#hasMore = hasJobs || hasOffers;
    if (this.#hasMore) context.outbox.push({ type: 'now', kind: 'continue' });
    return context.outbox.take();
  }

  nextDeadlineMs(): number | undefined {
    if (this.#hasMore) return this.#context.now.monotonicMs;
    return this.#context.timers.nextDeadlineMs();
  }

  #handle(event: MasterEvent): void {
    const context = this.#context;
    const isElected = context.state.electedAtUnixMs !== undefined;
    assert(isElected || BEFORE_ELECTION.has(event.kind), 'the master must be elected before it handles this event');
    if ('requestId' in event) context.outbox.openExchange(event.requestId);
    switch (event.kind) {
      case 'elected':
        handleElected(context, event);
        break;
      case 'scheduler-subscribe':
        handleSubscribe(context, event);
        break;
      case 'scheduler-call':
        handleSchedulerCall(context, event);
        break;
      case 'scheduler-call-refused':
        handleMalformedCall(context, event.call, event.rejection);
        break;
      case 'scheduler-closed':
        handleSchedulerClosed(context, event.connectionId, event.overflow ?? false);
        break;
      case 'scheduler-backlog':
        handleSchedulerBacklog(context, event.connectionId, event.high);
        break;
      case 'driver-deactivated':
        handleDriverDeactivated(context, event.connectionId);
        break;
      case 'driver-gap':
        handleDriverMessageLoss(context, event.connectionId);
        break;
      case 'operator-subscribe':
        handleOperatorSubscribe(context, event);
        break;
      case 'operator-closed':
        handleOperatorClosed(context, event.connectionId);
        break;
      case 'operator-call':
        handleOperatorCall(context, event);
        break;
      case 'watch':
        handleWatch(context, event, this.view);
        break;
      case 'watch-closed':
        handleWatchClosed(context, event.connectionId);
        break;
      case 'watch-backlog':
        handleWatchBacklog(context, event.connectionId, event.high);
        break;
      case 'extension-call':
        handleExtensionCall(context, event);
        break;
      case 'agent-frame':
        handleAgentFrame(context, event);
        break;
      case 'agent-link-closed':
        handleLinkClosed(context, event.connectionId);
        break;
      case 'registry-applied':
        context.registry.applied(event.changeId, event.results);
        break;
      case 'secrets-changed':
        publishSecretChanges(context, event.changes);
        break;
      case 'preemptible-roles':
        setPreemptibleRoles(context, event.roles);
        break;
      case 'problems':
        context.listProblems = event.list;
        publishProblems(context);
        break;
      case 'run-limits':
        context.runLimits = event.limits;
        context.deletedAccounts = event.deletedAccounts ?? [];
        publishRunLimits(context);
        break;
      case 'teams':
        setTeams(context, event.teams);
        break;
      case 'whitelist':
        context.allocator.updateWhitelist(event.hostnames);
        context.allocation.requestNow(context.now.monotonicMs, 'all');
        break;
      case 'tick':
        break;
      default:
        unreachable(event);
    }
  }
}
