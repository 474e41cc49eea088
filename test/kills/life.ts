/**
 * Runs one sequence: launches its tasks, injects its faults, kills the tasks that would not exit, and validates the
 * reported statuses.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Json, TERMINAL_STATES } from '../harness/api.mjs';
import { ordersOf, taskIdsOf } from './orders.js';
import { describePlan, type Plan, type PlannedKill, type Victim } from './plan.js';
import type { KillTestbed } from './site.js';
import { injectKill, type Outcome } from './strike.js';
import { validateStatuses } from './truth.js';

const KILL_AGAIN_MS = 2_000;
const CONTAINER_VICTIMS: ReadonlySet<Victim> = new Set(['supervisor', 'init', 'program']);

export class SequenceRun {
  /** The received statuses, by task id. */
  readonly #told: ReadonlyMap<string, Json[]>;
  readonly #lostServants: number;
  /** Resolves when every fault has been injected or has missed its moment. */
  #blows: Promise<readonly Outcome[]> = Promise.resolve([]);
  #wasKilled = false;
  #wasStruck = false;

  /** `name` is the executor id. Task ids append a number to it. */
  constructor(
    private readonly site: KillTestbed,
    readonly name: string,
    private readonly plan: Plan,
  ) {
    this.#lostServants = site.lostServants;
    this.#told = new Map(taskIdsOf(name, plan).map((taskId) => [taskId, []]));
  }

  /** Whether any of the sequence's tasks has started. */
  get hasBegun(): boolean {
    return [...this.#told.keys()].some((taskId) => this.site.diaries.read(taskId).begins > 0);
  }

  /**
   * Resolves when the scheduler has received all terminal updates. Returns the faults that hit their planned point, and
   * those that found no victim.
   */
  async run(): Promise<{ readonly hit: readonly PlannedKill[]; readonly missed: readonly PlannedKill[] }> {
    const { name, plan, site } = this;
    site.scheduler.listen(name, (status) => void this.#hear(status));
    this.#blows = Promise.all(plan.blows.map((blow) => this.#strike(blow)));
    const diary = (id: string, ofProgram?: boolean) => site.diaries.path(id, ofProgram);
    const orders = ordersOf(name, plan, { diary, filesUrl: site.files.url });
    for (const [at, order] of orders.entries()) {
      if (at > 0) await pause(plan.lastsMs / 3);
      await site.scheduler.launch(name, order);
      site.sightings.report(name, at === 0 ? 'ordered' : 'resizing');
    }
    if (plan.isKilled) void this.#endTasks();
    await site.sightings.of(name, 'told');
    const outcomes = await this.#blows;
    site.scheduler.forget(name);
    const having = (outcome: Outcome) => plan.blows.filter((_, at) => outcomes[at] === outcome);
    return { hit: having('hit'), missed: having('missed') };
  }

  /** Returns a description of each error in the reported statuses. */
  judge(): readonly string[] {
    const { plan, site } = this;
    const wrongs = [...this.#told].flatMap(([taskId, told]) =>
      validateStatuses({
        taskId,
        told: told.map(({ state, reason, message, uuid }) => ({ state, reason, message, uuid })),
        diary: site.diaries.read(taskId),
        wasKilled: this.#wasKilled || (plan.kind === 'group' && this.#hasFallen(taskId)),
        wasStruck: this.#wasStruck,
        lostServant: site.lostServants > this.#lostServants,
      }),
    );
    return wrongs.map((wrong) => `${wrong}\n  ${describePlan(plan)}`);
  }

  /** Whether another task terminated without TASK_FINISHED, which kills the whole group. */
  #hasFallen(taskId: string): boolean {
    const others = [...this.#told].filter(([other]) => other !== taskId).flatMap(([, told]) => told);
    return others.some(({ state }) => TERMINAL_STATES.has(state) && state !== 'TASK_FINISHED');
  }

  async #strike(blow: PlannedKill): Promise<Outcome> {
    const outcome = await injectKill(this.site, this.name, blow);
    if (outcome !== 'missed' && CONTAINER_VICTIMS.has(blow.victim)) this.#wasStruck = true;
    return outcome;
  }

  async #hear(status: Json): Promise<void> {
    this.#told.get(status.task_id.value)?.push(status);
    const isOver = (told: readonly Json[]) => told.some(({ state }) => TERMINAL_STATES.has(state));
    if ([...this.#told.values()].every(isOver)) this.site.sightings.report(this.name, 'told');
    // Faults that are planned before the acknowledgement must be injected first.
    if (TERMINAL_STATES.has(status.state)) await this.#blows;
    await this.site.scheduler.acknowledge(status);
  }

  /** Kills the tasks repeatedly, because an agent that is down misses the request. */
  async #endTasks(): Promise<void> {
    const told = this.site.sightings.of(this.name, 'told').then(() => true);
    await pause(this.plan.lastsMs);
    this.#wasKilled = true;
    do for (const taskId of this.#told.keys()) await this.site.scheduler.kill(taskId);
    while (!(await Promise.race([told, pause(KILL_AGAIN_MS, this.site.scheduler.isClosed, { ref: false })])));
  }
}
