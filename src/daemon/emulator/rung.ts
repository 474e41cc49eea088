/**
 * One size of a ladder. Agents, tasks, updates, frameworks and roles are added one kind after the other, and each time the masters are measured before and
 * after: the difference is what that kind costs at this size.
 */
import { MesoError } from '../../base/error.js';
import { formatCounted } from '../../base/text/format.js';
import {
  countChangesOfLeader,
  countRegistered,
  EmulatedAgents,
  type EmulatedAgentsOptions,
  untilJoined,
} from './emulated-agents.js';
import { EmulatedFrameworks, type EmulatedFrameworksOptions, nameOf } from './emulated-frameworks.js';
import type { EmulationOptions } from './emulation.js';
import type { MasterProcesses, Masters } from './masters.js';
import { longerPauses, type Pauses, readPauses } from './pauses.js';
import { ownTrafficBytes } from './process-usage.js';
import { Vigil } from './vigil.js';
import { Workload } from './workload.js';

export interface RungOptions extends Pick<EmulationOptions, 'clock' | 'frameworks' | 'signal' | 'workload'> {
  readonly agents: Omit<EmulatedAgentsOptions, 'clock' | 'masters' | 'onFailed'>;
  readonly masters: Masters & { readonly own: MasterProcesses };
  /** For so long the full cluster is watched while nothing happens. */
  readonly restMs: number;
  onStep(step: Step): void;
}

export type Kind = 'agent' | 'task' | 'update' | 'framework' | 'role';
export type Step = Kind | 'rest';

/** Of all that one step has added. */
export interface Cost {
  readonly count: number;
  readonly ms: number;
  /** Of all masters. */
  readonly cpuSeconds: number;
  /** Of the largest, after a collection. */
  readonly heapBytes: number;
  /** Between the masters and the others, both ways. */
  readonly trafficBytes: number;
}

export interface RungResult {
  readonly costs: Readonly<Record<Step, Cost>>;
  /** Of the largest master: the most that was ever resident, and what is kept at the end. */
  readonly memoryBytes: number;
  readonly heapBytes: number;
  readonly pauses: Pauses;
}

/** Enough for processor time that is counted in hundredths of a second. */
const UPDATES = 50_000;
const FRAMEWORKS = 200;
const ROLES = 1_000;
/** For the allocations that a new framework sets off. */
const AFTERMATH_MS = 2_000;

export class Rung {
  readonly #options: RungOptions;
  readonly #vigil: Vigil;
  /** Of the first group, which fills the cluster. */
  readonly #workload: Workload;
  readonly #groups: EmulatedFrameworks[] = [];
  #agents: EmulatedAgents | undefined;
  #heapBytes = 0;
  #pauses: Pauses = {};

  /** Rejects with the reason of the signal, too. */
  static async run(options: RungOptions): Promise<RungResult> {
    const rung = new Rung(options);
    try {
      return await rung.#run();
    } finally {
      await Promise.all(rung.#groups.map((group) => group.close({ leaves: false })));
      await rung.#agents?.close({ leaves: false });
    }
  }

  private constructor(options: RungOptions) {
    this.#options = options;
    this.#vigil = new Vigil(options.clock, options.signal);
    this.#workload = new Workload({ ...options.workload, tasks: options.workload.slots });
  }

  async #run(): Promise<RungResult> {
    const { agents, masters, restMs, workload } = this.#options;
    const updates = Math.min(UPDATES, workload.slots);
    const roles = Array.from({ length: ROLES }, (_, at) => `more-${at + 1}`);
    await this.#weigh();
    const costs = {
      agent: await this.#measure('agent', agents.count, () => this.#join()),
      task: await this.#measure('task', workload.slots, () => this.#fill()),
      rest: await this.#measure('rest', 1, () => this.#vigil.pause(restMs)),
      update: await this.#measure('update', updates, () => this.#update(updates)),
      framework: await this.#measure('framework', FRAMEWORKS, () => this.#subscribe(FRAMEWORKS, [nameOf(0)])),
      role: await this.#measure('role', ROLES, () => this.#subscribe(1, roles)),
    };
    this.#audit();
    return { costs, memoryBytes: masters.own.usage().peakBytes, heapBytes: this.#heapBytes, pauses: this.#pauses };
  }

  /** Figures of masters that have lost tasks or their leader are not those of this size. */
  #audit(): void {
    const held = this.#agents?.heldTasks() ?? new Map();
    this.#groups[0]?.audit(held);
    const { running, twice } = this.#workload;
    const gone = this.#workload.options.slots - running;
    if (gone > 0) throw new MesoError('OVERLOADED', `the masters have lost ${formatCounted(gone, 'task')}`);
    if (twice > 0) throw new MesoError('OVERLOADED', `${formatCounted(twice, 'task')} ran twice`);
    if (countChangesOfLeader(this.#agents?.registered ?? new Map()) > 0)
      throw new MesoError('OVERLOADED', 'the masters have changed their leader');
  }

  /** What it takes to ask the masters, and the pause of weighing them, count for no step. */
  async #measure(step: Step, count: number, add: () => Promise<unknown>): Promise<Cost> {
    const { masters, onStep, signal } = this.#options;
    const read = () => ({ ...masters.own.usage(), ms: this.#vigil.nowMs, trafficBytes: ownTrafficBytes() });
    onStep(step);
    await readPauses(masters);
    const before = { ...read(), heapBytes: this.#heapBytes };
    await add();
    signal.throwIfAborted();
    const after = read();
    this.#pauses = longerPauses(this.#pauses, await readPauses(masters));
    await this.#weigh();
    return {
      count,
      ms: after.ms - before.ms,
      cpuSeconds: after.cpuSeconds - before.cpuSeconds,
      heapBytes: this.#heapBytes - before.heapBytes,
      trafficBytes: after.trafficBytes - before.trafficBytes,
    };
  }

  /**
   * Afterwards other threads of a master still sweep its heap, and it catches up with its pings. That costs more than 200 frameworks do, and grows with the
   * size as the weighing does: so they get as long again.
   */
  async #weigh(): Promise<void> {
    const { masters, signal } = this.#options;
    const fromMs = this.#vigil.nowMs;
    this.#heapBytes = await masters.own.weighHeap(signal);
    await this.#vigil.pause(this.#vigil.nowMs - fromMs);
    signal.throwIfAborted();
  }

  async #join(): Promise<void> {
    const { agents, clock, masters } = this.#options;
    this.#agents = new EmulatedAgents({ ...agents, masters, clock, onFailed: this.#vigil.fail });
    const { registered } = this.#agents;
    await untilJoined(this.#vigil, agents.count, () => countRegistered(registered));
  }

  async #fill(): Promise<void> {
    const workload = this.#workload;
    this.#addFrameworks({ count: this.#options.frameworks.count, workload });
    const isFull = () => workload.isDone && this.#agents?.unacknowledged === 0;
    await this.#vigil.until(isFull, () => ({ count: workload.started, what: 'tasks have started' }));
  }

  /** Tasks say again that they run, as those do whose health changes. */
  async #update(count: number): Promise<void> {
    const { inFlight } = this.#options.workload;
    const onTheirWay = () => this.#agents?.unacknowledged ?? 0;
    let sent = 0;
    const headway = () => ({ count: sent - onTheirWay(), what: 'updates are acknowledged' });
    for (const task of this.#agents?.tasks() ?? []) {
      if (onTheirWay() >= inFlight && !(await this.#vigil.until(() => onTheirWay() < inFlight, headway))) return;
      task.agent.report(task, 'TASK_RUNNING');
      if (++sent === count) break;
    }
    await this.#vigil.until(() => onTheirWay() === 0, headway);
  }

  /** They want offers, but the cluster is full. */
  async #subscribe(count: number, roles: readonly string[]): Promise<void> {
    const workload = new Workload({ ...this.#options.workload, tasks: 0 });
    const group = this.#addFrameworks({ count, roles, workload, name: (at) => `more-${at + 1}` });
    const subscribed = () => ({ count: group.countSubscribed(), what: 'frameworks have subscribed' });
    await this.#vigil.until(() => subscribed().count === count, subscribed);
    await this.#vigil.pause(AFTERMATH_MS);
  }

  #addFrameworks(own: Pick<EmulatedFrameworksOptions, 'count' | 'name' | 'roles' | 'workload'>): EmulatedFrameworks {
    const { clock, frameworks, masters } = this.#options;
    const group = new EmulatedFrameworks({ ...frameworks, masters, clock, onFailed: this.#vigil.fail, ...own });
    this.#groups.push(group);
    return group;
  }
}
