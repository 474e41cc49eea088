/**
 * The `MasterView` for a caller with restricted visibility. This is the only place that filters state, for endpoints,
 * calls and streams alike. Data that is not specific to a framework, role or machine (counters, the election time)
 * passes through unchanged.
 */

import { listOperationResources } from '../../../../offers/resources/operations.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { ResourceTally } from '../model/tally.js';
import type {
  AgentAllocationView,
  AgentView,
  ExecutorView,
  FrameworkView,
  MasterView,
  OfferView,
  OperationView,
  TaskView,
} from '../model/view.js';
import type { FrameworkVisibility, ViewAuthorizer } from '../validation/view-authorizer.js';
import {
  FilteredIterable,
  FilteredMap,
  FilteredPagedMap,
  FilteredPages,
  type ItemFilter,
  memoizeFilter,
} from './filtered-collections.js';
import { defineFilteredView } from './filtered-object.js';

/** A caller's view authorizer, with its task and executor filters for one framework. */
interface FrameworkFilters {
  readonly authorizer: ViewAuthorizer;
  readonly tasks: ItemFilter<TaskView>;
  readonly executors: ItemFilter<ExecutorView>;
}

const wrapAllocation = defineFilteredView<AgentAllocationView, FrameworkFilters>()(['revision', 'frameworkId'], {
  tasks: (allocation, { tasks }) => new FilteredMap(allocation.tasks, tasks),
  executors: (allocation, { executors }) => new FilteredMap(allocation.executors, executors),
  used: (allocation, { authorizer }) => authorizer.resources(allocation.used),
});

const wrapFramework = defineFilteredView<FrameworkView, FrameworkFilters>()(
  [
    ...([
      'revision',
      'id',
      'scope',
      'info',
      'suppressedRoles',
      'offerConstraints',
      'connected',
      'active',
      'state',
    ] as const),
    ...(['stateSinceUnixMs', 'removalAtUnixMs', 'recovered', 'registeredAtUnixMs', 'reregisteredAtUnixMs'] as const),
    ...(['unregisteredAtUnixMs', 'offers', 'operations', 'inverseOffers', 'backPressured', 'counts'] as const),
    ...(['pid', 'refusedLaunches', 'calls', 'allocatedTally', 'offeredTally'] as const),
  ],
  {
    roles: ({ roles }, { authorizer }) => roles.filter((role) => authorizer.seesRole(role)),
    tasks: (framework, { tasks }) => new FilteredPagedMap(framework.tasks, tasks),
    unreachableTasks: ({ unreachableTasks }, { tasks }) => new FilteredPagedMap(unreachableTasks, tasks),
    completedTasks: ({ completedTasks }, { tasks }) =>
      Object.assign(new FilteredIterable(() => completedTasks, tasks), {
        pages: new FilteredPages(completedTasks.pages, tasks),
        find: (taskId: string) => {
          const task = completedTasks.find(taskId);
          return task === undefined ? undefined : tasks(task);
        },
      }),
    executors: (framework, { executors }) => new FilteredIterable(() => framework.executors, executors),
    allocations: ({ allocations }, authorizer) =>
      new FilteredPagedMap(
        allocations,
        memoizeFilter((allocation) => wrapAllocation(allocation, authorizer)),
      ),
    sums: (framework) => () => framework.sums(),
    allocated:
      (framework, { authorizer }) =>
      () =>
        authorizer.resources(framework.allocated()),
    offered:
      (framework, { authorizer }) =>
      () =>
        authorizer.resources(framework.offered()),
  },
);

/** Returns the framework filtered for the caller, or undefined if it is hidden. */
export function filterFramework(framework: FrameworkView, authorizer: ViewAuthorizer): FrameworkView | undefined {
  const visibility = authorizer.of(framework.scope);
  if (visibility === undefined) return undefined;
  const filtered = wrapFramework(framework, frameworkFilters(authorizer, visibility));
  return visibility.isFullyVisible
    ? filtered
    : Object.defineProperties(filtered, withoutOtherRoles(framework, authorizer, visibility));
}

/**
 * Returns property overrides that hide other teams' roles in a shared framework. Data that cannot be split by role,
 * such as calls and counters, is omitted.
 */
function withoutOtherRoles(
  framework: FrameworkView,
  authorizer: ViewAuthorizer,
  visibility: FrameworkVisibility,
): PropertyDescriptorMap {
  const overrides: Partial<FrameworkView> = {
    info: visibility.info,
    offerConstraints: undefined,
    offers: new FilteredPagedMap(framework.offers, offerFilter(authorizer)),
    operations: new FilteredMap(framework.operations, (one) => (seesOperation(one, authorizer) ? one : undefined)),
    counts: new Map(),
    refusedLaunches: 0,
    calls: { total: 0, hasEarlier: false, lines: () => [] },
  };
  return {
    ...Object.getOwnPropertyDescriptors(overrides),
    suppressedRoles: { get: () => new Set([...framework.suppressedRoles].filter(visibility.includesRole)) },
    allocatedTally: { get: () => tallyOf(authorizer.resources(framework.allocated())) },
    offeredTally: { get: () => tallyOf(authorizer.resources(framework.offered())) },
  };
}

function tallyOf(resources: Resources): ResourceTally {
  const tally = new ResourceTally();
  tally.add(resources);
  return tally;
}

function offerFilter(authorizer: ViewAuthorizer): ItemFilter<OfferView> {
  return (offer) => (authorizer.seesOffer(offer) ? offer : undefined);
}

function frameworkFilters(authorizer: ViewAuthorizer, visibility: FrameworkVisibility): FrameworkFilters {
  return {
    authorizer,
    tasks: (task) => (visibility.seesTask(task) ? task : undefined),
    executors: (executor) => (visibility.seesExecutor(executor) ? executor : undefined),
  };
}

/** Filters an agent for a caller. Agents are always visible, but their tasks, offers and resources may be hidden. */
export const filterAgent = defineFilteredView<AgentView, ViewAuthorizer>()(
  [
    ...(['revision', 'id', 'version', 'mesoctlVersion', 'pid', 'ip', 'port', 'capabilities', 'connected'] as const),
    ...([
      'machineName',
      'platform',
      'containerizers',
      'features',
      'connectionSinceUnixMs',
      'silentSinceUnixMs',
      'active',
      'deactivation',
      'deactivatedSinceUnixMs',
      'full',
      'firewallBlock',
      'stuckSinceUnixMs',
    ] as const),
    ...(['fullSinceUnixMs', 'drainStartUnixMs', 'machine', 'registeredAtUnixMs', 'reregisteredAtUnixMs'] as const),
  ],
  {
    info: ({ info }, authorizer) => authorizer.agentInfo(info),
    limitReadings: () => undefined,
    unansweredPorts: () => undefined,
    abandonedWorkDirs: () => undefined,
    volumeIdentities: ({ volumeIdentities: report }, authorizer) =>
      report && {
        volumes: report.volumes?.filter(({ role }) => authorizer.seesRole(role)),
        mounts: report.mounts?.filter(({ role }) => authorizer.seesRole(role)),
        nodes: report.nodes,
      },
    held: ({ held }, authorizer) => authorizer.resources(held),
    total: ({ total }, authorizer) => authorizer.resources(total),
    tasks: (agent, authorizer) =>
      new FilteredIterable(
        () => agent.tasks,
        (task) => (authorizer.ofFramework(task.frameworkId)?.seesTask(task) === true ? task : undefined),
      ),
    executors: (agent, authorizer) =>
      new FilteredIterable(
        () => agent.executors,
        (executor) =>
          authorizer.ofFramework(executor.frameworkId)?.seesExecutor(executor) === true ? executor : undefined,
      ),
    allocations: ({ allocations }, authorizer) =>
      new FilteredMap(allocations, (allocation) => {
        const visibility = authorizer.ofFramework(allocation.frameworkId);
        return visibility === undefined
          ? undefined
          : wrapAllocation(allocation, frameworkFilters(authorizer, visibility));
      }),
    offers: ({ offers }, authorizer) => new FilteredMap(offers, offerFilter(authorizer)),
    operations: ({ operations }, authorizer) =>
      new FilteredMap(operations, (operation) => (seesOperation(operation, authorizer) ? operation : undefined)),
    allocated: (agent, authorizer) => () => authorizer.resources(agent.allocated()),
    offered: (agent, authorizer) => () => authorizer.resources(agent.offered()),
    others: (agent, authorizer) => () => takenByOthers(agent, authorizer),
  },
);

/**
 * Sums the resources held by hidden frameworks, so that the caller can tell what is free without learning who uses the
 * rest.
 */
function takenByOthers({ allocations, offers }: AgentView, authorizer: ViewAuthorizer): Resources {
  const isVisible = ({ frameworkId }: { readonly frameworkId: string }) =>
    authorizer.ofFramework(frameworkId) !== undefined;
  const used = Array.from(allocations.values(), (allocation) => {
    const taken = authorizer.reserved(allocation.used);
    return isVisible(allocation) ? taken.subtract(authorizer.resources(allocation.used)) : taken;
  });
  const offered = Array.from(offers.values(), (offer) =>
    authorizer.seesOffer(offer) ? Resources.empty : authorizer.reserved(offer.resources),
  );
  return Resources.sum([...used, ...offered]);
}

/**
 * Returns whether the caller may view an operation. If its framework is partly visible, or it has none, visibility
 * depends on the roles of the affected resources.
 */
function seesOperation({ message }: OperationView, authorizer: ViewAuthorizer): boolean {
  if (message.framework_id !== undefined) {
    const visibility = authorizer.ofFramework(message.framework_id.value);
    if (visibility === undefined || visibility.isFullyVisible) return visibility !== undefined;
  }
  const resources = Resources.of(listOperationResources(message.info));
  return authorizer.resources(resources).entries.length === resources.entries.length;
}

function ofFrameworks<Item extends { readonly frameworkId: string }>(authorizer: ViewAuthorizer): ItemFilter<Item> {
  return (item) => (authorizer.ofFramework(item.frameworkId) === undefined ? undefined : item);
}

const wrapCluster = defineFilteredView<Omit<MasterView, 'maintenanceSchedule'>, ViewAuthorizer>()(
  [
    ...(['masterInfo', 'startedAtUnixMs', 'electedAtUnixMs', 'term', 'unreachableAgents', 'goneAgents'] as const),
    ...(['operatorSubscribers', 'watchers', 'deactivatedAgents', 'counters', 'taskCounts', 'eventCounters'] as const),
    ...(['allocationRuns', 'allocationDueMs'] as const),
  ],
  {
    agents: ({ agents }, authorizer) =>
      new FilteredPagedMap(
        agents,
        memoizeFilter((agent) => filterAgent(agent, authorizer)),
      ),
    // Failures are visible under the same rule as in the list of problems.
    taskEvidence: ({ taskEvidence }, authorizer) => ({
      unready: new Set<TaskView>(),
      kills: new Map(),
      registries: new Map(),
      losses: new Map(),
      failures: new FilteredMap(taskEvidence.failures, (group) =>
        authorizer.seesSymptom({ ...group, framework_id: group.frameworkId }) ? group : undefined,
      ),
    }),
    recoveredAgents: ({ recoveredAgents }, authorizer) =>
      new FilteredMap(recoveredAgents, (info) => authorizer.agentInfo(info)),
    lostAgents: ({ lostAgents }, authorizer) =>
      new FilteredMap(lostAgents, (lost) => ({
        ...lost,
        info: authorizer.agentInfo(lost.info),
        total: lost.total === undefined ? undefined : authorizer.resources(lost.total),
      })),
    frameworks: ({ frameworks }, authorizer) => new FilteredMap(frameworks, frameworkFilter(authorizer)),
    completedFrameworks: ({ completedFrameworks }, authorizer) =>
      new FilteredMap(completedFrameworks, frameworkFilter(authorizer)),
    offers: ({ offers }, authorizer) => new FilteredMap(offers, offerFilter(authorizer)),
    inverseOffers: ({ inverseOffers }, authorizer) => new FilteredMap(inverseOffers, ofFrameworks(authorizer)),
    weights: ({ weights }, authorizer) =>
      new FilteredMap(weights, (weight, role) => (authorizer.seesRole(role) ? weight : undefined)),
    quotas: ({ quotas }, authorizer) =>
      new FilteredMap(quotas, (quota, role) => (authorizer.seesQuota(role) ? quota : undefined)),
    machines: ({ machines }, authorizer) => (authorizer.may('get_maintenance_statuses') ? machines : new Map()),
    inverseOfferStatuses: (view, authorizer) => () =>
      authorizer.may('get_maintenance_statuses') ? view.inverseOfferStatuses() : new Map(),
    roles: (view, authorizer) => () =>
      view.roles().flatMap((role) => {
        if (!authorizer.seesRole(role.name)) return [];
        return authorizer.seesQuota(role.name)
          ? role
          : { ...role, guarantee: undefined, limit: undefined, lent: undefined };
      }),
    gauges: (view, authorizer) => (nowUnixMs) =>
      new Map([...view.gauges(nowUnixMs)].filter(([name]) => seesGauge(name, authorizer))),
    gaugesOfFrameworks: () => () => [],
    offerIdOf: (view) => (offer) => view.offerIdOf(offer),
    allocator: (view) => () => view.allocator(),
    isOfferAwaited: (view) => (offer) => view.isOfferAwaited(offer),
    claimHolds: () => () => [],
    sharingOf: () => () => [],
    totals: (view) => () => view.totals(),
  },
);

/** Matches the names of per-role allocator gauges. A role may contain slashes. */
const ROLE_GAUGE = /\/roles\/(.+)\/(?:shares\/dominant|active|resources\/[^/]+\/\w+)$/;

function seesGauge(name: string, authorizer: ViewAuthorizer): boolean {
  const role = ROLE_GAUGE.exec(name)?.[1];
  return role === undefined ? !name.includes('/roles/') : authorizer.seesRole(role);
}

function frameworkFilter(authorizer: ViewAuthorizer): ItemFilter<FrameworkView> {
  return memoizeFilter((framework) => filterFramework(framework, authorizer));
}

/** Returns `view` filtered for a caller. `authorizer` must look up frameworks in the same view. */
export function filterCluster(view: MasterView, authorizer: ViewAuthorizer): MasterView {
  // The schedule can be replaced, so this getter must not be cached like the others.
  const maintenanceSchedule = {
    get: () => (authorizer.may('get_maintenance_schedules') ? view.maintenanceSchedule : undefined),
  };
  return Object.defineProperty(wrapCluster(view, authorizer), 'maintenanceSchedule', maintenanceSchedule) as MasterView;
}
