/**
 * One emulation run. The agents register, then the frameworks launch tasks until the duration has passed or the target
 * counts are reached. Optionally, leader kills, operator activity and probe jobs run at the same time.
 */
import type { Clock } from '../../base/clock.js';
import { AgentsThread, type AgentsThreadOptions } from './agents-thread.js';
import type { Outstanding, Quantiles } from './durations.js';
import { countChangesOfLeader, countRegistered, untilJoined } from './emulated-agents.js';
import { EmulatedFrameworks, nameOf } from './emulated-frameworks.js';
import { type Changes, EmulatedOperator } from './emulated-operator.js';
import type { LeaderEnd, Masters, Usage } from './masters.js';
import { longerPauses, type Pauses, readPauses } from './pauses.js';
import { Probes } from './probes.js';
import { type Headway, Vigil } from './vigil.js';
import { type Tally, Workload, type WorkloadOptions } from './workload.js';

export interface EmulationOptions {
  readonly masters: Masters;
  readonly agents: Omit<AgentsThreadOptions, 'masters' | 'onFailed'>;
  readonly frameworks: { readonly count: number; readonly format: 'json' | 'protobuf' };
  readonly workload: WorkloadOptions;
  /**
   * Duration of the workload, after the agents have registered. If undefined, the run lasts until the target numbers of
   * tasks, kills and probes are reached.
   */
  readonly durationMs: number | undefined;
  readonly kills: Kills | undefined;
  readonly probes: { readonly count: number; readonly lengthMs: number } | undefined;
  /** Interval between rounds of the emulated operator. Undefined disables the operator. */
  readonly churnMs: number | undefined;
  readonly clock: Clock;
  /** Aborting with a MesoError fails the run. Any other reason stops it with partial results. */
  readonly signal: AbortSignal;
  onMoment(moment: Moment): void;
}

export interface Kills {
  readonly how: LeaderEnd;
  /** Delay from the start of the workload to the first kill, and from each recovery to the next kill. */
  readonly afterMs: number;
  /**
   * Number of kills, unlimited if undefined. If a task count is also set, the first delay begins once all tasks have
   * started.
   */
  readonly count: number | undefined;
}

/** A sample of the cluster's state, taken once a second. */
export interface Moment {
  readonly atMs: number;
  readonly agents: number;
  readonly started: number;
  readonly running: number;
  readonly lost: number;
  readonly kills: number;
  readonly masters: Usage | undefined;
  readonly ownCpuSeconds: number;
}

/** Recovery times measured from a leader kill. A time is undefined if the run finished first. */
export interface Failover {
  readonly running: number;
  firstOfferMs?: number | undefined;
  frameworksBackMs?: number | undefined;
  agentsBackMs?: number | undefined;
  /** Time from the kill to the end of the run, if recovery was incomplete. */
  cutShortMs?: number | undefined;
  /** The new leader's longest pauses during recovery. */
  pauses?: Pauses | undefined;
}

export interface EmulationResult {
  /** Samples taken at the start, after all agents registered, and at the end. */
  readonly moments: readonly [Moment, Moment, Moment];
  readonly tasks: Tally;
  /** Time from the second sample until the target number of tasks had started, or until the end of the run. */
  readonly startingMs: number;
  readonly failovers: readonly Failover[];
  /** Number of leader changes that no kill caused. */
  readonly elections: number;
  /** The leader's longest pauses while agents registered, and during the workload excluding failovers. */
  readonly pauses: { readonly joining: Pauses; readonly work: Pauses };
  readonly probes:
    | {
        readonly count: number;
        readonly delays: Quantiles;
        readonly overdue: Outstanding;
        readonly fullness: number | undefined;
      }
    | undefined;
  readonly changes: Changes | undefined;
}

const MOMENT_MS = 1_000;

export class Emulation {
  readonly #options: EmulationOptions;
  readonly #vigil: Vigil;
  readonly #workload: Workload;
  readonly #failovers: Failover[] = [];
  readonly #startMs: number;
  readonly #agents: AgentsThread;
  #frameworks: EmulatedFrameworks | undefined;
  #probes: Probes | undefined;
  #operator: EmulatedOperator | undefined;
  #onOffers: ((leaderId: string | undefined) => void) | undefined;
  #pauses: Pauses = {};
  #recoveries = 0;

  static async run(options: EmulationOptions): Promise<EmulationResult> {
    await readPauses(options.masters);
    const emulation = new Emulation(options);
    const moments = setInterval(() => options.onMoment(emulation.#moment()), MOMENT_MS);
    try {
      return await emulation.#run();
    } finally {
      clearInterval(moments);
      const how = { leaves: options.masters.own === undefined };
      emulation.#operator?.close();
      await Promise.all([emulation.#probes?.close(how), emulation.#frameworks?.close(how)]);
      await emulation.#agents.close(how);
    }
  }

  private constructor(options: EmulationOptions) {
    const { agents, clock, masters, signal, workload } = options;
    this.#options = options;
    this.#vigil = new Vigil(clock, signal);
    this.#workload = new Workload(workload);
    this.#startMs = this.#vigil.nowMs;
    this.#agents = new AgentsThread({ ...agents, masters, onFailed: this.#vigil.fail });
  }

  async #run(): Promise<EmulationResult> {
    const start = this.#moment();
    await untilJoined(this.#vigil, this.#options.agents.count, () => countRegistered(this.#agents.registered));
    const joining = await readPauses(this.#options.masters);
    const joined = this.#moment();
    this.#beginWork();
    await this.#killLeaders();
    await this.#vigil.until(() => false, this.#headway);
    const end = this.#moment();
    this.#frameworks?.audit(this.#agents.ask('heldTasks'));
    const { doneMs = this.#startMs + end.atMs } = this.#workload;
    const probes = this.#probes;
    const result = {
      moments: [start, joined, end] as const,
      tasks: this.#workload.tally(),
      startingMs: doneMs - this.#startMs - joined.atMs,
      failovers: this.#failovers,
      elections: Math.max(0, countChangesOfLeader(this.#agents.registered) - this.#failovers.length),
      probes: probes && {
        count: probes.delays.count,
        delays: probes.delays.quantiles(),
        overdue: probes.overdue(),
        fullness: probes.fullness,
      },
      changes: this.#operator && { ...this.#operator.changes },
    };
    // Do this last, because the workload continues while the masters are scraped.
    await this.#notePauses();
    return { ...result, pauses: { joining, work: this.#pauses } };
  }

  #beginWork(): void {
    const { agents, churnMs, clock, durationMs, frameworks, kills, masters, probes, workload } = this.#options;
    const vigil = this.#vigil;
    const endMs = vigil.nowMs + (durationMs ?? 0);
    const isAllThere = () => this.#headway() === undefined && this.#recoveries >= (kills?.count ?? 0);
    vigil.isDone = durationMs === undefined ? isAllThere : () => vigil.nowMs >= endMs;
    const common = { ...frameworks, masters, workload: this.#workload, clock, onFailed: vigil.fail };
    this.#frameworks = new EmulatedFrameworks({ ...common, onOffers: (leaderId) => this.#onOffers?.(leaderId) });
    this.#probes = probes && new Probes({ ...common, ...probes });
    if (churnMs === undefined) return;
    this.#operator = new EmulatedOperator({
      masters,
      everyMs: churnMs,
      agentIds: this.#agents.ask('ids'),
      roles: Array.from({ length: frameworks.count }, (_, at) => nameOf(at)),
      workload,
      random: agents.random,
    });
    this.#operator.ended.catch(vigil.fail);
  }

  /** Returns progress towards the target number of tasks or probes, or undefined if the run is not waiting for any. */
  readonly #headway = (): Headway | undefined => {
    const { durationMs, probes, workload } = this.#options;
    if (durationMs !== undefined) return undefined;
    const restMs = workload.meanLengthMs;
    const probed = this.#probes?.delays.count ?? 0;
    const lacksProbes = probed < (probes?.count ?? 0);
    if (lacksProbes && this.#probes?.haveBegun === true) return { count: probed, what: 'probes have finished', restMs };
    const lacksTasks = lacksProbes || (workload.tasks !== undefined && !this.#workload.isDone);
    return lacksTasks ? { count: this.#workload.started, what: 'tasks have started', restMs } : undefined;
  };

  async #killLeaders(): Promise<void> {
    const { kills, workload } = this.#options;
    if (kills === undefined) return;
    if (kills.count !== undefined && workload.tasks !== undefined)
      await this.#vigil.until(() => this.#workload.isDone, this.#headway);
    while (this.#recoveries !== kills.count && (await this.#vigil.pause(kills.afterMs, this.#headway)))
      await this.#failOver(kills.how);
  }

  async #failOver(how: LeaderEnd): Promise<void> {
    const { agents, frameworks, masters, signal } = this.#options;
    const vigil = this.#vigil;
    const leader = await masters.own?.findLeader(signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
    await this.#notePauses();
    if (leader === undefined || vigil.isOver) return;
    const killedMs = vigil.nowMs;
    leader.end(how);
    const failover: Failover = { running: this.#workload.running };
    this.#failovers.push(failover);
    const note = (what: 'agentsBackMs' | 'firstOfferMs' | 'frameworksBackMs', isThere: boolean) => {
      if (isThere) failover[what] ??= vigil.nowMs - killedMs;
    };
    // Buffered offers from the killed leader may still arrive.
    this.#onOffers = (leaderId) => note('firstOfferMs', leaderId !== leader.id);
    const agentsBack = () => countRegistered(this.#agents.registered, leader.id);
    const frameworksBack = () => this.#frameworks?.countSubscribed(leader.id) ?? 0;
    const isRecovered = () => {
      note('frameworksBackMs', frameworksBack() === frameworks.count);
      note('agentsBackMs', agentsBack() === agents.count);
      return failover.frameworksBackMs !== undefined && failover.agentsBackMs !== undefined;
    };
    const isBack = await vigil.until(isRecovered, () => ({
      count: agentsBack() + frameworksBack(),
      what: 'agents and frameworks have come back',
    }));
    if (!isBack) failover.cutShortMs = vigil.nowMs - killedMs;
    // Skip the old leader, which cannot respond if it was stopped. A single master leads again, and this scrape only
    // starts its measurement.
    const others = masters.addresses.filter((one) => one !== leader.address);
    if (others.length === 0) await readPauses(masters);
    else failover.pauses = await readPauses({ ...masters, addresses: others });
    leader.resume();
    this.#recoveries += 1;
  }

  async #notePauses(): Promise<void> {
    this.#pauses = longerPauses(this.#pauses, await readPauses(this.#options.masters));
  }

  #moment(): Moment {
    const { lost, running, started } = this.#workload;
    const { system, user } = process.cpuUsage();
    return {
      atMs: this.#vigil.nowMs - this.#startMs,
      agents: countRegistered(this.#agents.registered),
      started,
      running,
      lost,
      kills: this.#failovers.length,
      masters: this.#options.masters.own?.usage(),
      ownCpuSeconds: (system + user) / 1e6,
    };
  }
}
