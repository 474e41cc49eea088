/** Exposes the core's live state through read-only types. */
import type { MasterView } from '../model/view.js';
import type { MasterCoreOptions } from '../options.js';
import type { Context } from '../step/context.js';
import { mayStartOn } from './claims.js';
import { collectFrameworkGauges, collectMasterGauges } from './gauges.js';

export function createMasterView(context: Context, options: MasterCoreOptions): MasterView {
  const { state } = context;
  const startedAtUnixMs = options.startedAt.unixMs;
  return {
    masterInfo: options.masterInfo,
    startedAtUnixMs,
    get electedAtUnixMs() {
      return state.electedAtUnixMs;
    },
    get term() {
      return state.term;
    },
    agents: state.agents,
    recoveredAgents: state.recoveredAgents,
    unreachableAgents: state.unreachableAgents,
    lostAgents: state.lostAgents,
    goneAgents: state.goneAgents,
    frameworks: state.frameworks,
    completedFrameworks: state.completedFrameworks,
    offers: state.offers,
    inverseOffers: state.inverseOffers,
    get operatorSubscribers() {
      return state.operators.size;
    },
    get watchers() {
      return context.watchers.size;
    },
    weights: state.weights,
    deactivatedAgents: state.deactivatedAgents,
    machines: state.machines,
    get maintenanceSchedule() {
      return state.maintenanceSchedule;
    },
    quotas: state.quotas,
    get counters() {
      return context.counters.all;
    },
    gauges: (nowUnixMs) => collectMasterGauges(context, nowUnixMs, startedAtUnixMs),
    gaugesOfFrameworks: () => collectFrameworkGauges(context),
    taskCounts: state.taskCounts,
    taskEvidence: context.taskEvidence,
    eventCounters: context.eventCounters,
    offerIdOf: (offer) => state.offerIdOf(offer),
    inverseOfferStatuses: () => context.allocator.inverseOfferStatuses(),
    allocator: () => context.allocator.snapshot(),
    isOfferAwaited: (offer) =>
      context.allocator.isAwaited(offer, context.now.monotonicMs, (frameworkId, role) =>
        mayStartOn(context, frameworkId, role, offer.agentId),
      ),
    sharingOf: (id, monotonicMs = context.now.monotonicMs) => context.allocator.sharing.describe(id, monotonicMs),
    claimHolds: () =>
      [...state.claims].flatMap(({ request }) => {
        const { frameworkId, id, name, role } = request;
        const agents = context.allocator.claims.status(request)?.agents ?? [];
        return agents.map(({ agentId, held: own }) => {
          // The claim gets back what a turn leaves unused, so a turn does not interrupt its hold.
          const held = own.add(context.allocator.sharing.turnOn(agentId));
          return { agentId, frameworkId, held, id, name, role };
        });
      }),
    roles: () => context.allocator.roles(),
    totals: () => context.allocator.totals(),
    get allocationRuns() {
      return context.allocator.allocationRuns;
    },
    get allocationDueMs() {
      return context.allocation.currentDueMs;
    },
  };
}
