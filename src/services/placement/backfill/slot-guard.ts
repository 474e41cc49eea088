/**
 * Decides, for one placement pass, which launches delay no planned slot. The guard reads the current tasks, so it also
 * works with a plan that predates the pass.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { SCALAR_NAMES } from '../capacity.js';
import type { PlacementDemand, PlanGuard } from '../placement.js';
import { type ResourceProfile, resourceProfileOf, type ScalarMilliAmounts } from '../resource-profile.js';
import { LAUNCH_MS, UNLIMITED_MS } from '../scheduling-policy.js';
import type { Slot } from './planner.js';
import type { RoleLimits } from './role-limits.js';
import type { Load, Timeline, Use } from './timeline.js';

/** By agent id, how many tasks of a claim preemption has made room for. The guard counts them down as they are placed. */
export type Pins = Map<string, number>;

interface GuardInput {
  readonly now: number;
  readonly slots: readonly Slot[];
  /** By claim key, the rank of work that has no slot. */
  readonly ranks: ReadonlyMap<string, number>;
  /** Returns the role's limits with the current tasks. */
  readLimits(): RoleLimits;
  /**
   * Returns the agent's free resources over time, after subtracting its tasks, what other frameworks are inferred to
   * use, and `added` (this pass's launches). Undefined if the agent or its total resources are unknown.
   */
  timelineOf(agentId: string, added: readonly Use[]): Timeline | undefined;
  /**
   * Returns the rule for a run without GPUs on this agent. `none`: no restriction. `reserve`: it must leave the CPUs
   * and memory that are kept for the GPUs. `too-small`: it should wait for another agent.
   */
  gpuRuleOf(demand: PlacementDemand, agentId: string): 'none' | 'reserve' | 'too-small';
  pinsOf(claimKey: string | undefined): Pins | undefined;
  /** Returns, by app id, the instances whose places on the agent are kept for their replacements. */
  readonly vacanciesOn?: (agentId: string) => ReadonlyMap<string, readonly ResourceProfile[]> | undefined;
  readonly offeredOn?: (agentId: string) => ScalarMilliAmounts | undefined;
}

/** Returns a slot's duration: Infinity for an app's instance, and the time limit plus `LAUNCH_MS` for a run's task. */
export function slotDurationOf(isApp: boolean | undefined, limitMs = UNLIMITED_MS): number {
  return isApp === true ? Infinity : Math.min(limitMs, UNLIMITED_MS) + LAUNCH_MS;
}

export class SlotGuard implements PlanGuard {
  /** The slots whose tasks the pass has placed. */
  readonly launched = new Set<Slot>();
  /** True if a slot has kept a task from an offer. */
  hasRefused = false;
  readonly #byWork = new Map<string, Slot[]>();
  readonly #byAgent = new Map<string, Slot[]>();
  readonly #added = new Map<string, Use[]>();
  /** The last timeline of each agent, with the slots that it includes. */
  readonly #timelines = new Map<string, { slots: readonly Slot[]; timeline: Timeline | undefined }>();
  #limits: RoleLimits | undefined;
  /**
   * Cached by claim key: whether a task without a due slot leaves enough quota for the planned slots. A refusal lasts
   * for the pass.
   */
  readonly #leavesQuota = new Map<string, { readonly id: string; readonly fits: boolean }>();

  constructor(private readonly input: GuardInput) {
    for (const slot of input.slots) {
      getOrInsert(this.#byWork, slot.work.id, () => []).push(slot);
      for (const { id } of slot.agents) getOrInsert(this.#byAgent, id, () => []).push(slot);
    }
  }

  isPlannedOn({ id }: PlacementDemand, agentId: string): boolean {
    return this.#dueSlotOf(id, agentId) !== undefined;
  }

  listDueAgents({ id }: PlacementDemand): readonly string[] {
    const due = this.#byWork.get(id)?.filter((slot) => slot.isDue && !this.launched.has(slot)) ?? [];
    return [...new Set(due.flatMap(({ agents }) => agents.map((agent) => agent.id)))];
  }

  allows(demand: PlacementDemand, agentId: string): boolean {
    // Work always starts where tasks were preempted for it. Otherwise the victims would restart and be preempted again.
    if ((this.input.pinsOf(demand.traits?.claimKey)?.get(agentId) ?? 0) > 0) return true;
    const vacancies = this.input.vacanciesOn?.(agentId);
    if (vacancies?.has(demand.id) === true) return true;
    const profile = resourceProfileOf(demand.spec);
    if (vacancies !== undefined && !this.#leavesPlaces(demand, agentId, [...vacancies.values()].flat())) return false;
    const gpuRule = profile.sparesGpus ? this.input.gpuRuleOf(demand, agentId) : 'none';
    if (gpuRule === 'too-small') return false;
    const isPlanned = this.isPlannedOn(demand, agentId);
    if (!isPlanned && !this.#isWithinLimits(demand)) return false;
    const slots = isPlanned ? [] : this.#slotsToRespect(demand, this.#byAgent.get(agentId));
    if (slots.length === 0 && gpuRule === 'none') return true;
    const fits =
      this.#timelineWith(agentId, slots)?.fits(profile, this.input.now, this.#toUse(demand, profile).endsAt) ?? true;
    this.hasRefused ||= !fits;
    return fits;
  }

  placed(demand: PlacementDemand, agentId: string): void {
    const slot = this.#dueSlotOf(demand.id, agentId) ?? this.#nextSlotOf(demand.id);
    if (slot !== undefined) this.launched.add(slot);
    const pins = this.input.pinsOf(demand.traits?.claimKey);
    pins?.set(agentId, (pins.get(agentId) ?? 0) - 1);
    getOrInsert(this.#added, agentId, () => []).push(this.#toUse(demand, resourceProfileOf(demand.spec)));
    this.#timelines.delete(agentId);
    for (const [key, { fits }] of this.#leavesQuota) if (fits) this.#leavesQuota.delete(key);
  }

  /** Whether a run leaves the places of its role's apps in the offer. A timeline cannot tell, as it lacks other frameworks. */
  #leavesPlaces(demand: PlacementDemand, agentId: string, places: readonly ResourceProfile[]): boolean {
    const profile = resourceProfileOf(demand.spec);
    const own = places.filter(({ role }) => role === profile.role);
    const offered = own.length === 0 || demand.traits?.isLongRunning ? undefined : this.input.offeredOn?.(agentId);
    if (offered === undefined) return true;
    const loads = [profile, ...own, ...(this.#added.get(agentId) ?? [])];
    const fits = SCALAR_NAMES.every(
      (name) =>
        profile.amounts[name] === 0 || loads.reduce((sum, { amounts }) => sum + amounts[name], 0) <= offered[name],
    );
    this.hasRefused ||= !fits;
    return fits;
  }

  #isWithinLimits(demand: PlacementDemand): boolean {
    const { id, spec, traits } = demand;
    if (traits === undefined || this.#nextSlotOf(id)?.isDue === true) return true;
    this.#limits ??= this.input.readLimits();
    if (!this.#limits.appliesTo(resourceProfileOf(spec))) return true;
    const known = this.#leavesQuota.get(traits.claimKey);
    if (known !== undefined && (known.id === id || !known.fits)) return known.fits;
    const fits = this.#fitsBesideSlots(demand, this.#limits);
    this.#leavesQuota.set(traits.claimKey, { id, fits });
    this.hasRefused ||= !fits;
    return fits;
  }

  #fitsBesideSlots(demand: PlacementDemand, current: RoleLimits): boolean {
    const { now, slots: all } = this.input;
    const { amounts, endsAt } = this.#toUse(demand, resourceProfileOf(demand.spec));
    const need = { amounts, nodes: demand.traits?.gangId === undefined ? 1 : demand.waiting.length };
    const slots = this.#slotsToRespect(demand, all).filter(
      ({ agents, work }) => agents.length > 0 && current.appliesTo(work),
    );
    // With no slot to protect, skip the quota check. The master enforces the limit itself, and may have a higher value
    // for it.
    if (slots.length === 0) return true;
    const added = [...this.#added.values()].flat().map((use) => ({ ...use, nodes: 1 }));
    if (!current.hasRoom(need, added)) return false;
    if (current.hasRoom(need, [...added, ...slots.map(({ work }) => work)])) return true;
    const limits = current.copy();
    for (const use of added) limits.reserve(use, now, use.endsAt);
    for (const { start, work } of slots) limits.reserve(work, start, start + work.durationMs);
    return limits.fits(need, now, endsAt);
  }

  #toUse({ traits }: PlacementDemand, { amounts, sparesGpus }: Load): Use {
    return { amounts, sparesGpus, endsAt: this.input.now + slotDurationOf(traits?.isLongRunning, traits?.limitMs) };
  }

  #dueSlotOf(id: string, agentId: string): Slot | undefined {
    return this.#byAgent.get(agentId)?.find((slot) => slot.isDue && slot.work.id === id && !this.launched.has(slot));
  }

  #nextSlotOf(id: string): Slot | undefined {
    return this.#byWork.get(id)?.find((slot) => !this.launched.has(slot));
  }

  #slotsToRespect({ id, traits }: PlacementDemand, slots: readonly Slot[] | undefined): readonly Slot[] {
    if (slots === undefined || traits === undefined) return [];
    const own = this.#nextSlotOf(id);
    const rank = own?.rank ?? this.input.ranks.get(traits.claimKey);
    return slots.filter((slot) => {
      const { isDue, waitWindow, promise, work } = slot;
      if (work.id === id || this.launched.has(slot)) return false;
      const isAhead = work.priority >= traits.priority && slot.rank < (rank ?? Infinity);
      if (traits.isLongRunning !== true) return isAhead || (promise !== undefined && own?.promise !== undefined);
      // Ignore another app's slot once it is due, because placement spreads instances instead of using the slot's
      // agents.
      if (work.durationMs === Infinity) return isAhead && !isDue;
      return work.priority > traits.priority && waitWindow?.cutoff === undefined;
    });
  }

  #timelineWith(agentId: string, slots: readonly Slot[]): Timeline | undefined {
    const known = this.#timelines.get(agentId);
    if (known?.slots.length === slots.length && known.slots.every((slot, i) => slot === slots[i]))
      return known.timeline;
    const timeline = this.input.timelineOf(agentId, this.#added.get(agentId) ?? []);
    for (const { notBefore, start, work } of slots)
      timeline?.reserve(work, start, start + work.durationMs, 1, notBefore);
    this.#timelines.set(agentId, { slots, timeline });
    return timeline;
  }
}
