/**
 * The `MasterView` for a caller with restricted visibility. This is the only place that filters state, for endpoints,
 * calls and streams alike. Data that is not specific to a framework, role or machine (counters, the election time)
 * passes through unchanged.
 */
import { resourcesIn } from '../../../../offers/resources/operations.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { Tally } from '../model/tally.js';
import type {
  AgentView,
  ExecutorView,
  FrameworkView,
  HoldingView,
  MasterView,
  OfferView,
  OperationView,
  TaskView,
} from '../model/view.js';
import type { Eyes, Sight } from '../validation/eyes.js';
import { SeenBook, SeenIterable, SeenMap, SeenPages, type Show, showOnce } from './seen-book.js';
import { showing } from './seen-part.js';

/** A caller's view authorizer, with its task and executor filters for one framework. */
interface FrameworkEyes {
  readonly eyes: Eyes;
  readonly tasks: Show<TaskView>;
  readonly executors: Show<ExecutorView>;
}

const showHolding = showing<HoldingView, FrameworkEyes>()(['revision', 'frameworkId'], {
  tasks: (holding, { tasks }) => new SeenMap(holding.tasks, tasks),
  executors: (holding, { executors }) => new SeenMap(holding.executors, executors),
  used: (holding, { eyes }) => eyes.resources(holding.used),
});

const showFramework = showing<FrameworkView, FrameworkEyes>()(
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
    roles: ({ roles }, { eyes }) => roles.filter((role) => eyes.seesRole(role)),
    tasks: (framework, { tasks }) => new SeenBook(framework.tasks, tasks),
    unreachableTasks: ({ unreachableTasks }, { tasks }) => new SeenBook(unreachableTasks, tasks),
    completedTasks: ({ completedTasks }, { tasks }) =>
      Object.assign(new SeenIterable(() => completedTasks, tasks), {
        pages: new SeenPages(completedTasks.pages, tasks),
        find: (taskId: string) => {
          const task = completedTasks.find(taskId);
          return task === undefined ? undefined : tasks(task);
        },
      }),
    executors: (framework, { executors }) => new SeenIterable(() => framework.executors, executors),
    holdings: ({ holdings }, eyes) =>
      new SeenBook(
        holdings,
        showOnce((holding) => showHolding(holding, eyes)),
      ),
    sums: (framework) => () => framework.sums(),
    allocated:
      (framework, { eyes }) =>
      () =>
        eyes.resources(framework.allocated()),
    offered:
      (framework, { eyes }) =>
      () =>
        eyes.resources(framework.offered()),
  },
);

/** Returns the framework filtered for the caller, or undefined if it is hidden. */
export function seenFramework(framework: FrameworkView, eyes: Eyes): FrameworkView | undefined {
  const sight = eyes.of(framework.scope);
  if (sight === undefined) return undefined;
  const seen = showFramework(framework, frameworkEyes(eyes, sight));
  return sight.isWhole ? seen : Object.defineProperties(seen, withoutOtherRoles(framework, eyes, sight));
}

/** Overrides for a framework that several teams share. What cannot be split by role, such as its calls and counters, is left out. */
function withoutOtherRoles(framework: FrameworkView, eyes: Eyes, sight: Sight): PropertyDescriptorMap {
  const overrides: Partial<FrameworkView> = {
    info: sight.info,
    offerConstraints: undefined,
    offers: new SeenBook(framework.offers, offersSeen(eyes)),
    operations: new SeenMap(framework.operations, (one) => (seesOperation(one, eyes) ? one : undefined)),
    counts: new Map(),
    refusedLaunches: 0,
    calls: { total: 0, hasEarlier: false, lines: () => [] },
  };
  return {
    ...Object.getOwnPropertyDescriptors(overrides),
    suppressedRoles: { get: () => new Set([...framework.suppressedRoles].filter(sight.includesRole)) },
    allocatedTally: { get: () => tallyOf(eyes.resources(framework.allocated())) },
    offeredTally: { get: () => tallyOf(eyes.resources(framework.offered())) },
  };
}

function tallyOf(resources: Resources): Tally {
  const tally = new Tally();
  tally.add(resources);
  return tally;
}

function offersSeen(eyes: Eyes): Show<OfferView> {
  return (offer) => (eyes.seesOffer(offer) ? offer : undefined);
}

function frameworkEyes(eyes: Eyes, sight: Sight): FrameworkEyes {
  return {
    eyes,
    tasks: (task) => (sight.seesTask(task) ? task : undefined),
    executors: (executor) => (sight.seesExecutor(executor) ? executor : undefined),
  };
}

/** Filters an agent for a caller. Agents are always visible, but their tasks, offers and resources may be hidden. */
export const seenAgent = showing<AgentView, Eyes>()(
  [
    ...(['revision', 'id', 'version', 'mesoctlVersion', 'pid', 'ip', 'port', 'capabilities', 'connected'] as const),
    ...([
      'containerizers',
      'hasDockerSemantics',
      'connectionSinceUnixMs',
      'active',
      'deactivation',
      'deactivatedSinceUnixMs',
      'full',
    ] as const),
    ...(['fullSinceUnixMs', 'drainStartUnixMs', 'machine', 'registeredAtUnixMs', 'reregisteredAtUnixMs'] as const),
  ],
  {
    info: ({ info }, eyes) => eyes.agentInfo(info),
    total: ({ total }, eyes) => eyes.resources(total),
    tasks: (agent, eyes) =>
      new SeenIterable(
        () => agent.tasks,
        (task) => (eyes.ofFramework(task.frameworkId)?.seesTask(task) === true ? task : undefined),
      ),
    executors: (agent, eyes) =>
      new SeenIterable(
        () => agent.executors,
        (executor) => (eyes.ofFramework(executor.frameworkId)?.seesExecutor(executor) === true ? executor : undefined),
      ),
    holdings: ({ holdings }, eyes) =>
      new SeenMap(holdings, (holding) => {
        const sight = eyes.ofFramework(holding.frameworkId);
        return sight === undefined ? undefined : showHolding(holding, frameworkEyes(eyes, sight));
      }),
    offers: ({ offers }, eyes) => new SeenMap(offers, offersSeen(eyes)),
    operations: ({ operations }, eyes) =>
      new SeenMap(operations, (operation) => (seesOperation(operation, eyes) ? operation : undefined)),
    allocated: (agent, eyes) => () => eyes.resources(agent.allocated()),
    offered: (agent, eyes) => () => eyes.resources(agent.offered()),
    others: (agent, eyes) => () => takenByOthers(agent, eyes),
  },
);

/**
 * Sums the resources held by hidden frameworks, so that the caller can tell what is free without learning who uses the
 * rest.
 */
function takenByOthers({ holdings, offers }: AgentView, eyes: Eyes): Resources {
  const isSeen = ({ frameworkId }: { readonly frameworkId: string }) => eyes.ofFramework(frameworkId) !== undefined;
  const used = Array.from(holdings.values(), (holding) => {
    const taken = eyes.reserved(holding.used);
    return isSeen(holding) ? taken.subtract(eyes.resources(holding.used)) : taken;
  });
  const offered = Array.from(offers.values(), (offer) =>
    eyes.seesOffer(offer) ? Resources.empty : eyes.reserved(offer.resources),
  );
  return Resources.sum([...used, ...offered]);
}

/** An operation is visible with its whole framework. Otherwise the roles of the resources that it changes decide. */
function seesOperation({ message }: OperationView, eyes: Eyes): boolean {
  if (message.framework_id !== undefined) {
    const sight = eyes.ofFramework(message.framework_id.value);
    if (sight === undefined || sight.isWhole) return sight !== undefined;
  }
  const resources = Resources.of(resourcesIn(message.info));
  return eyes.resources(resources).entries.length === resources.entries.length;
}

function ofFrameworks<Item extends { readonly frameworkId: string }>(eyes: Eyes): Show<Item> {
  return (item) => (eyes.ofFramework(item.frameworkId) === undefined ? undefined : item);
}

const showCluster = showing<Omit<MasterView, 'maintenanceSchedule'>, Eyes>()(
  [
    ...(['masterInfo', 'startedAtUnixMs', 'electedAtUnixMs', 'term', 'unreachableAgents', 'goneAgents'] as const),
    ...(['operatorSubscribers', 'watchers', 'deactivatedAgents', 'counters', 'taskCounts', 'happenings'] as const),
    ...(['allocationRuns', 'allocationDueMs'] as const),
  ],
  {
    agents: ({ agents }, eyes) =>
      new SeenBook(
        agents,
        showOnce((agent) => seenAgent(agent, eyes)),
      ),
    recoveredAgents: ({ recoveredAgents }, eyes) => new SeenMap(recoveredAgents, (info) => eyes.agentInfo(info)),
    lostAgents: ({ lostAgents }, eyes) =>
      new SeenMap(lostAgents, (lost) => ({
        ...lost,
        info: eyes.agentInfo(lost.info),
        total: lost.total === undefined ? undefined : eyes.resources(lost.total),
      })),
    frameworks: ({ frameworks }, eyes) => new SeenMap(frameworks, frameworksSeen(eyes)),
    completedFrameworks: ({ completedFrameworks }, eyes) => new SeenMap(completedFrameworks, frameworksSeen(eyes)),
    offers: ({ offers }, eyes) => new SeenMap(offers, offersSeen(eyes)),
    inverseOffers: ({ inverseOffers }, eyes) => new SeenMap(inverseOffers, ofFrameworks(eyes)),
    weights: ({ weights }, eyes) => new SeenMap(weights, (weight, role) => (eyes.seesRole(role) ? weight : undefined)),
    quotas: ({ quotas }, eyes) => new SeenMap(quotas, (quota, role) => (eyes.seesQuota(role) ? quota : undefined)),
    machines: ({ machines }, eyes) => (eyes.may('get_maintenance_statuses') ? machines : new Map()),
    inverseOfferStatuses: (view, eyes) => () =>
      eyes.may('get_maintenance_statuses') ? view.inverseOfferStatuses() : new Map(),
    roles: (view, eyes) => () =>
      view.roles().flatMap((role) => {
        if (!eyes.seesRole(role.name)) return [];
        return eyes.seesQuota(role.name) ? role : { ...role, guarantee: undefined, limit: undefined };
      }),
    gauges: (view, eyes) => (nowUnixMs) =>
      new Map([...view.gauges(nowUnixMs)].filter(([name]) => seesGauge(name, eyes))),
    gaugesOfFrameworks: () => () => [],
    offerIdOf: (view) => (offer) => view.offerIdOf(offer),
    allocator: (view) => () => view.allocator(),
    totals: (view) => () => view.totals(),
  },
);

/** Matches the names of the allocator's gauges of one role. A role may contain slashes. */
const ROLE_GAUGE = /\/roles\/(.+)\/(?:shares\/dominant|active|resources\/[^/]+\/\w+)$/;

function seesGauge(name: string, eyes: Eyes): boolean {
  const role = ROLE_GAUGE.exec(name)?.[1];
  return role === undefined ? !name.includes('/roles/') : eyes.seesRole(role);
}

function frameworksSeen(eyes: Eyes): Show<FrameworkView> {
  return showOnce((framework) => seenFramework(framework, eyes));
}

/** Returns `view` filtered for a caller. `eyes` must look up frameworks in the same view. */
export function seenCluster(view: MasterView, eyes: Eyes): MasterView {
  // The schedule can be replaced, so this getter must not be cached like the others.
  const maintenanceSchedule = {
    get: () => (eyes.may('get_maintenance_schedules') ? view.maintenanceSchedule : undefined),
  };
  return Object.defineProperty(showCluster(view, eyes), 'maintenanceSchedule', maintenanceSchedule) as MasterView;
}
