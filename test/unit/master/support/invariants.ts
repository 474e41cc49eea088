/** Invariants that must hold between any two steps of a master core. */
import { expect } from 'vitest';
import type {
  FrameworkView,
  MasterView,
  OperationView,
  ResourceTallyView,
  TaskView,
} from '../../../../src/daemon/master/core/model/view.js';
import type { Allocator } from '../../../../src/offers/allocator/allocator.js';
import { Resources } from '../../../../src/offers/resources/resources.js';
import type { Sharing } from '../../../../src/offers/sharing/sharing.js';
import type { Harness } from './harness.js';

const TERMINAL = /TASK_(FINISHED|FAILED|KILLED|LOST|ERROR|DROPPED|GONE|GONE_BY_OPERATOR)$/;

/** Without `allocator`, it must hold nothing for claims, replacements or turns. */
export function checkView(view: MasterView, allocator?: Allocator): void {
  checkResources(view, allocator);
  checkTasks(view);
  checkOffers(view);
  checkInverseOffers(view);
  checkOperations(view);
  for (const agentId of view.agents.keys()) {
    expect(view.recoveredAgents.has(agentId)).toBe(false);
    expect(view.unreachableAgents.has(agentId)).toBe(false);
    expect(view.goneAgents.has(agentId)).toBe(false);
  }
  for (const id of view.lostAgents.keys()) expect(view.unreachableAgents.has(id)).toBe(true);
  for (const id of view.completedFrameworks.keys()) expect(view.frameworks.has(id)).toBe(false);
}

/** Asserts that the allocator and the master account for the same resources, with none lost or counted twice. */
function checkResources(view: MasterView, allocator: Allocator | undefined): void {
  const { agents } = view.allocator();
  const keeps = [...((allocator?.sharing as Sharing | undefined)?.keeps.byAgent.values() ?? [])].flat();
  expect(new Set(agents.keys())).toEqual(new Set(view.agents.keys()));
  for (const agent of view.agents.values()) {
    const held = [...agent.tasks].filter(({ message }) => !TERMINAL.test(message.state)).map(resourcesOf);
    const executors = [...agent.executors].map(({ info }) => Resources.of(info.resources ?? []));
    const used = Resources.sum([...held, ...executors]);
    expect(agent.allocated().equals(used), `${agent.id} uses ${used}, but the master tracks ${agent.allocated()}`).toBe(
      true,
    );
    const known = agents.get(agent.id);
    const sameTotal = known?.total.equals(agent.total) ?? false;
    expect(sameTotal, `${agent.id} has ${agent.total}, the allocator says ${known?.total}`).toBe(true);
    const claimed = allocator?.claims.heldOn(agent.id);
    const kept = keeps.flatMap((keep) =>
      keep.agent.id === agent.id ? keep.held.allocatedTo(keep.client.role.path) : [],
    );
    const expected = Resources.sum([used, agent.offered(), ...kept]).add(
      claimed?.resources.allocatedTo(claimed.role) ?? Resources.empty,
    );
    const isSame = known?.offeredOrAllocated.equals(expected) ?? false;
    expect(isSame, `${agent.id}: allocator ${known?.offeredOrAllocated}, master ${expected}`).toBe(true);
    expect(known?.active).toBe(agent.active);
  }
  const total = Resources.sum(Array.from(view.frameworks.values(), (framework) => framework.allocated()));
  const used = Resources.sum(Array.from(view.agents.values(), (agent) => agent.allocated()));
  expect(total.equals(used)).toBe(true);
  for (const framework of [...view.frameworks.values(), ...view.completedFrameworks.values()]) {
    checkTally(framework.allocatedTally, framework.allocated());
    checkTally(framework.offeredTally, framework.offered());
  }
}

function checkTally(tally: ResourceTallyView, sum: Resources): void {
  for (const name of ['cpus', 'gpus', 'mem', 'disk'] as const) {
    expect(tally[name]).toBe(sum.scalarMilli(name));
    expect(tally.revocable?.[name] ?? 0).toBe(sum.revocable().scalarMilli(name));
  }
}

function resourcesOf({ message }: TaskView): Resources {
  return Resources.of(message.resources ?? []);
}

/** A task is live, unreachable or completed; live ones are on exactly one agent. */
function checkTasks(view: MasterView): void {
  const onAgents = new Set<TaskView>();
  for (const agent of view.agents.values()) for (const task of agent.tasks) onAgents.add(task);
  let live = 0;
  for (const framework of view.frameworks.values()) {
    live += framework.tasks.size;
    for (const task of framework.tasks.values()) expect(onAgents.has(task)).toBe(true);
    checkTaskLocations(framework);
  }
  expect(onAgents.size).toBe(live);
  for (const framework of view.completedFrameworks.values()) {
    expect(framework.tasks.size + framework.unreachableTasks.size + framework.offers.size).toBe(0);
    expect([...framework.executors]).toEqual([]);
  }
}

function checkTaskLocations(framework: FrameworkView): void {
  const completed = new Set(framework.completedTasks);
  for (const { location } of completed) expect(location).toBe('completed');
  for (const { location } of framework.tasks.values()) expect(location).toBe('live');
  for (const { location } of framework.unreachableTasks.values()) expect(location).toBe('unreachable');
  for (const [id, task] of framework.tasks) {
    expect(framework.unreachableTasks.has(id)).toBe(false);
    expect(completed.has(task)).toBe(false);
  }
  for (const task of framework.unreachableTasks.values()) expect(completed.has(task)).toBe(false);
}

/** Asserts that each offer is in all indexes, and has a connected agent and an active framework. */
function checkOffers(view: MasterView): void {
  let byFrameworks = 0;
  let byAgents = 0;
  for (const framework of view.frameworks.values()) byFrameworks += framework.offers.size;
  for (const agent of view.agents.values()) byAgents += agent.offers.size;
  expect([byFrameworks, byAgents]).toEqual([view.offers.size, view.offers.size]);
  for (const offer of view.offers.values()) {
    expect(view.frameworks.get(offer.frameworkId)?.offers.get(offer.id)).toBe(offer);
    expect(view.frameworks.get(offer.frameworkId)?.active).toBe(true);
    expect(view.agents.get(offer.agentId)?.connected).toBe(true);
  }
}

/** Asserts that each inverse offer is in all indexes and is unique for its active framework and agent. */
function checkInverseOffers(view: MasterView): void {
  const pairs = new Set<string>();
  for (const offer of view.inverseOffers.values()) {
    const framework = view.frameworks.get(offer.frameworkId);
    expect(framework?.inverseOffers.get(offer.id)).toBe(offer);
    expect([framework?.active, view.agents.get(offer.agentId)?.active]).toEqual([true, true]);
    expect(view.agents.get(offer.agentId)?.machine?.unavailability).toEqual(offer.message.unavailability);
    pairs.add(`${offer.frameworkId} ${offer.agentId}`);
  }
  expect(pairs.size).toBe(view.inverseOffers.size);
  let byFrameworks = 0;
  for (const framework of view.frameworks.values()) byFrameworks += framework.inverseOffers.size;
  expect(byFrameworks).toBe(view.inverseOffers.size);
}

/** Asserts that each operation of a framework is also tracked by an agent. */
function checkOperations(view: MasterView): void {
  const known = new Set<OperationView>();
  for (const { operations } of view.agents.values()) for (const operation of operations.values()) known.add(operation);
  for (const framework of view.frameworks.values())
    for (const operation of framework.operations.values()) expect(known.has(operation)).toBe(true);
  for (const framework of view.completedFrameworks.values()) expect(framework.operations.size).toBe(0);
}

/** Asserts that the registry and the view agree. Requires that no proposal is pending. */
export function checkRegistry({ core, store }: Harness): void {
  const { view } = core;
  const state = store.state();
  expect(new Set(state.agents.keys())).toEqual(new Set([...view.agents.keys(), ...view.recoveredAgents.keys()]));
  expect(new Set(state.unreachable.keys())).toEqual(new Set(view.unreachableAgents.keys()));
  expect(new Set(state.gone.keys())).toEqual(new Set(view.goneAgents.keys()));
  for (const [id, { disconnectedAt }] of state.frameworks) {
    expect(view.frameworks.has(id)).toBe(true);
    if (view.frameworks.get(id)?.connected === true) expect(disconnectedAt).toBeUndefined();
  }
  for (const id of view.frameworks.keys()) expect(state.tombstones.has(id)).toBe(false);
  expect(view.deactivatedAgents).toEqual(state.deactivated);
  for (const agent of view.agents.values()) expect(agent.deactivation).toEqual(state.deactivated.get(agent.id));
  expect(view.machines).toEqual(state.machines);
  expect(view.maintenanceSchedule).toEqual(state.schedule);
  expect(view.quotas).toEqual(state.quotas);
}
