/**
 * A job of a simulated framework: identical tasks in one or more stages, each with the agents that store its input. It
 * decides which task may start on an agent, and does not deal with offers. With delay scheduling, a job skips non-local
 * agents for `delayMs` and then accepts any; each launch resets the wait (Zaharia et al., EuroSys 2010, with one
 * locality level).
 */
import { assert } from '../base/assert.js';
import { getOrInsert } from '../base/get-or-insert.js';
import { type Random, seededRandom } from '../base/random.js';
import type { Resources } from '../offers/resources/resources.js';
import type { LocalitySpec } from './scenario.js';

export interface JobOptions {
  readonly arrivedMs: number;
  /** Tasks per stage. Infinity means an endless backlog. */
  readonly tasks: number;
  readonly stages: number;
  readonly parallelism: number;
  /** The resources of one task, tagged with the framework's role. */
  readonly resources: Resources;
  /** A fixed task duration. If undefined, it is sampled per task. */
  readonly lengthMs: number | undefined;
  readonly locality: LocalitySpec | undefined;
}

export interface JobContext {
  /** Number of agents in the cluster. */
  readonly agents: number;
  readonly seed: number;
}

/** XORed into the seed, so that input locations and durations use different random streams. */
const LOCATION_SEED_SALT = 0x9e3779b9;

/** Whether a task starts on an agent with its input, on another agent, or not yet. */
export type LocalityDecision = 'local' | 'remote' | 'none';

export class SimulatedJob {
  readonly resources: Resources;
  readonly arrivedMs: number;
  readonly lengthMs: number | undefined;
  /** The generator for task durations, sampled in launch order. */
  readonly lengths: Random;
  readonly #locations: Random;
  readonly #agents: number;
  /** Time at which the current stage's tasks became ready. */
  readyMs: number;
  waiting: number;
  running = 0;
  /** The number of `waiting` tasks that were preempted. */
  preempted = 0;
  readonly #rerunLengthsMs: number[] = [];
  #stagesLeft: number;
  /** Tasks by the agent that stores their input. Started tasks are removed lazily. */
  readonly #tasksAt = new Map<number, number[]>();
  /** One flag per task of the stage, set once the task has started. */
  #started = new Uint8Array(0);
  #nextRemote = 0;
  #delayedSinceMs: number | undefined;

  constructor(
    private readonly options: JobOptions,
    { agents, seed }: JobContext,
  ) {
    this.lengths = seededRandom(seed);
    this.#locations = seededRandom(seed ^ LOCATION_SEED_SALT);
    this.#agents = agents;
    this.resources = options.resources;
    this.arrivedMs = options.arrivedMs;
    this.lengthMs = options.lengthMs;
    this.readyMs = options.arrivedMs;
    this.waiting = options.tasks;
    this.#stagesLeft = options.stages - 1;
    this.#placeInputs();
  }

  get canStart(): boolean {
    return this.waiting > 0 && this.running < this.options.parallelism;
  }

  get isDone(): boolean {
    return this.waiting === 0 && this.running === 0 && this.#stagesLeft === 0;
  }

  /** Number of tasks that would be running with unlimited capacity. This is the demand for the ideal share. */
  get wanted(): number {
    return Math.min(this.waiting + this.running, this.options.parallelism);
  }

  /** Starts a task on the agent if one may start there. */
  maybeStart(agent: number, nowMs: number): LocalityDecision {
    assert(this.canStart, 'the job must have a task that can start');
    const placement = this.#choose(agent, nowMs);
    if (placement === 'none') return placement;
    this.waiting--;
    this.running++;
    this.#delayedSinceMs = undefined;
    return placement;
  }

  /** Makes a running task or gang wait again. It keeps its duration. */
  requeue(tasks: number, lengthMs: number): void {
    this.running -= tasks;
    this.waiting += tasks;
    this.preempted += tasks;
    this.#rerunLengthsMs.push(lengthMs);
  }

  /** Returns the duration of a preempted task or gang that starts again, or undefined if none waits. */
  takeRerun(tasks: number): number | undefined {
    if (this.preempted > 0) this.preempted -= tasks;
    return this.#rerunLengthsMs.pop();
  }

  /** Records finished tasks. Returns whether that starts the next stage. */
  endTasks(tasks: number, nowMs: number): boolean {
    this.running -= tasks;
    if (this.waiting > 0 || this.running > 0 || this.#stagesLeft === 0) return false;
    this.#stagesLeft--;
    this.waiting = this.options.tasks;
    this.readyMs = nowMs;
    this.#placeInputs();
    return true;
  }

  /** Cancels the waiting tasks and remaining stages when the framework stops. */
  cancelWaiting(): void {
    this.waiting = 0;
    this.#stagesLeft = 0;
  }

  #choose(agent: number, nowMs: number): LocalityDecision {
    const { locality } = this.options;
    if (locality === undefined) return 'local';
    if (this.#takeTaskAt(agent)) return 'local';
    this.#delayedSinceMs ??= nowMs;
    if (nowMs - this.#delayedSinceMs < locality.delayMs) return 'none';
    while (this.#started[this.#nextRemote] === 1) this.#nextRemote++;
    this.#started[this.#nextRemote] = 1;
    return 'remote';
  }

  #takeTaskAt(agent: number): boolean {
    const tasks = this.#tasksAt.get(agent);
    for (let task = tasks?.pop(); task !== undefined; task = tasks?.pop()) {
      if (this.#started[task] === 1) continue;
      this.#started[task] = 1;
      return true;
    }
    return false;
  }

  #placeInputs(): void {
    const { locality, tasks } = this.options;
    if (locality === undefined) return;
    this.#tasksAt.clear();
    this.#started = new Uint8Array(tasks);
    this.#nextRemote = 0;
    for (let task = 0; task < tasks; task++)
      for (const agent of this.#drawAgents(locality.replicas)) getOrInsert(this.#tasksAt, agent, () => []).push(task);
  }

  #drawAgents(count: number): ReadonlySet<number> {
    const drawn = new Set<number>();
    while (drawn.size < Math.min(count, this.#agents)) drawn.add(Math.floor(this.#locations.next() * this.#agents));
    return drawn;
  }
}
