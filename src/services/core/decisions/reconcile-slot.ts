/**
 * Decides what an `instances: all` app launches and stops on one agent. Pure.
 *
 * Invariants: an instance is queued only on an agent that has none, not even a stopping or unreachable one. A task that
 * has been ready is stopped only while its agent is the one being updated.
 */
import { type Instance, isCompleted, isQueued } from '../../records/instances.js';
import type { SlotState } from '../state/agent-slots.js';
import { createAgeComparator } from './victims.js';

export type AgentAvailability =
  | 'active'
  /** Deactivated, draining or about to enter maintenance. Its tasks keep running, but no new one can start. */
  | 'unschedulable'
  /** Expected to reconnect soon, for example after a leader change. What is known about it may be incomplete. */
  | 'disconnected'
  | 'unreachable'
  /** Not in the master's agent list. */
  | 'unlisted';

/** The inputs that all slots of an app share. */
export interface SlotPlan {
  /** The current configuration. */
  readonly target: string;
  /** The previous configuration, as long as vacant agents get it instead of `target`. */
  readonly fallback: string | undefined;
  /** True if the rollout is blocked, paused, failed or cancelled, or `target` lacks a secret or is in a crash loop. No running task is replaced then. */
  readonly isHalted: boolean;
}

export interface Slot {
  readonly availability: AgentAvailability;
  readonly instances: readonly Instance[];
  /** Whether the agent meets the constraints of the current configuration. */
  readonly isEligible: boolean;
  /** The configuration for a new instance. Undefined if the agent gets none. */
  readonly launchConfigId: string | undefined;
  /** True for the one agent that is being updated. */
  readonly isUpdating: boolean;
  /** True if an offer for the waiting instance should have arrived by now. */
  readonly isOverdue: boolean;
}

export interface SlotDecision {
  readonly state: SlotState | undefined;
  readonly launch?: string | undefined;
  readonly end?: readonly Instance[] | undefined;
}

export function reconcileSlot(slot: Slot, plan: SlotPlan): SlotDecision {
  const end = slot.availability === 'disconnected' ? [] : instancesToEnd(slot, plan);
  if (end.length > 0) return { state: 'pending', end };
  if (slot.instances.length === 0 && slot.launchConfigId !== undefined)
    return { state: 'pending', launch: slot.launchConfigId };
  if (isFallbackUnplaceable(slot, plan)) return { state: 'pending', end: slot.instances, launch: plan.target };
  return { state: stateOf(slot, plan) };
}

/** Whether the agent is too full for the previous configuration. The current one may be smaller, so it is tried instead. */
function isFallbackUnplaceable(
  { availability, instances, isEligible, isOverdue }: Slot,
  { isHalted, target }: SlotPlan,
): boolean {
  const isOldWaiting = instances.every((instance) => isQueued(instance) && instance.configId !== target);
  const mayLaunch = isEligible && availability === 'active' && !isHalted;
  return isOverdue && isOldWaiting && mayLaunch;
}

function instancesToEnd(slot: Slot, { fallback, isHalted, target }: SlotPlan): readonly Instance[] {
  const { availability, instances, isEligible, isUpdating, launchConfigId } = slot;
  const mayLaunch = ({ configId }: Instance) =>
    instances.length === 1 &&
    launchConfigId !== undefined &&
    (configId === launchConfigId || (configId === target && isEligible));
  // Also remove a finished instance whose agent has left the cluster, because no status update will remove it.
  const withdrawn = instances.filter((instance) =>
    instance.finished === undefined ? isQueued(instance) && !mayLaunch(instance) : availability === 'unlisted',
  );
  if (withdrawn.length > 0 || isHalted || !isConnected(availability)) return withdrawn;
  const tasks = instances.filter(hasConfirmedTask);
  const isOutdated = ({ configId }: Instance) => configId !== target && configId !== fallback;
  if (!isUpdating || (isEligible && availability !== 'active'))
    return tasks.filter((one) => one.hasBeenReady !== true && !isCompleted(one) && isOutdated(one));
  const current = tasks
    .filter(({ configId }) => isEligible && configId === target)
    .sort(createAgeComparator('OLDEST_FIRST'));
  const survivor = current.find(({ isReady }) => isReady) ?? current[0];
  return tasks.filter((instance) => instance !== survivor);
}

function stateOf(slot: Slot, { target }: SlotPlan): SlotState | undefined {
  const { availability, instances, isEligible, isOverdue, isUpdating } = slot;
  const [first] = instances;
  if (first === undefined) return isUpdating && availability === 'disconnected' ? 'pending' : undefined;
  if (availability === 'unreachable' || (!isConnected(availability) && instances.every(isUnreachable)))
    return undefined;
  if (instances.some(({ phase }) => phase === 'stopping')) return 'pending';
  if (isQueued(first)) return waitingStateOf(first, isOverdue, target);
  const isConfirmed = instances.every(hasConfirmedTask);
  if (isConnected(availability) && isConfirmed && !isEligible) return 'excluded';
  if (instances.length === 1 && first.configId === target)
    return (first.isReady || isCompleted(first)) && isConfirmed ? 'ready' : 'pending';
  return isConfirmed ? outdatedStateOf(slot) : 'unconfirmed';
}

function waitingStateOf({ notBefore, configId }: Instance, isOverdue: boolean, target: string): SlotState {
  if (isOverdue) return 'full';
  // An old instance in a crash loop must not delay the update that may fix it.
  return configId !== target && notBefore !== undefined ? 'broken' : 'pending';
}

function outdatedStateOf({ availability, instances }: Slot): SlotState {
  if (!isConnected(availability)) return 'unconfirmed';
  if (availability === 'unschedulable') return 'deferred';
  return instances.some(({ isReady }) => isReady) ? 'outdated' : 'broken';
}

function isConnected(availability: AgentAvailability): boolean {
  return availability === 'active' || availability === 'unschedulable';
}

function isUnreachable({ phase }: Instance): boolean {
  return phase === 'unreachable' || phase === 'replaced';
}

/** Whether the task is placed, starting, running or finished. Running counts only once a status update confirms it. */
function hasConfirmedTask({ finished, phase, task }: Instance): boolean {
  const isLaunching = phase === 'placed' || phase === 'starting';
  const isRunning = phase === 'running' && task !== undefined;
  return finished !== undefined || isLaunching || isRunning;
}
