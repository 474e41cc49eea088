/** What all sessions share: the lab, queries about the tasks on its agents, and deadlines. Times are seconds. */
import type { Machine } from '../queue-model/lab.js';
import { sumOf } from '../queue-model/oracle.js';
import type { Job, Size } from '../queue-model/scenario.js';
import { type OtherTask, SharedLab } from './lab.js';
import type { Cluster } from './scenario.js';

export type Invariant =
  | 'replacement'
  | 'update'
  | 'extra instance'
  | 'fair share'
  | 'gang'
  | 'idle resources'
  | 'growth'
  | 'drain'
  | 'exit'
  | 'new job'
  | 'arrangement'
  | 'single offer';

export interface Outcome {
  readonly failure?: Invariant | 'error' | undefined;
  readonly message?: string;
  /** How often each invariant was checked. */
  readonly checks: Partial<Record<Invariant, number>>;
  /** See `Lab.digest`. Undefined after a failure. */
  readonly digest?: number;
  /** How long the gang of a `gang` step has waited, if it has started. */
  readonly gangWait?: number | undefined;
}

export abstract class BaseSession {
  protected readonly lab: SharedLab;

  constructor(
    cluster: Cluster,
    protected readonly checks: Outcome['checks'],
  ) {
    this.lab = new SharedLab(cluster);
  }

  get digest(): number {
    return this.lab.digest;
  }

  /** Called after each second that `until` lets pass. */
  protected sample(): void {}

  protected submit(id: string, job: Partial<Job> & Pick<Job, 'role'> & Pick<Size, 'cpus'>): void {
    this.lab.submit({ do: 'submit', id, account: 'ann', priority: 50, gpus: 0, seconds: 30, ...job });
  }

  protected tasksOf(name: string): OtherTask[] {
    return [...this.lab.others.values()].filter((task) => task.name === name);
  }

  protected runsOf(id: string) {
    return [...this.lab.tasks.values()].filter(({ job }) => job.id === id);
  }

  protected serviceCpus(machine?: Machine): number {
    const tasks = [...this.lab.others.values()].filter((task) => task.name !== 'toil');
    return sumOf(tasks, (task) => (task.machine === (machine ?? task.machine) ? task.cpus : 0));
  }

  /** Returns the CPUs that the tasks which never finish leave on the machine. */
  protected roomOn(machine: Machine): number {
    const long = sumOf(this.runsOf('long'), (task) => (task.machine === machine ? task.job.cpus : 0));
    return machine.cpus - this.serviceCpus(machine) - long;
  }

  /** Lets up to `seconds` pass, and returns whether `isDone` became true. */
  protected until(seconds: number, isDone = () => false): boolean {
    const lab = this.lab;
    for (const end = lab.now + seconds; !isDone();) {
      if (lab.now >= end) return false;
      lab.advanceTo(Math.min(end, lab.now + 1));
      this.sample();
    }
    return true;
  }

  protected expect(invariant: Invariant, seconds: number, isDone: () => boolean, text: string): void {
    const { history, now: start } = this.lab;
    this.checks[invariant] = (this.checks[invariant] ?? 0) + 1;
    if (this.until(seconds, isDone)) return;
    const events = [
      ...history.filter((line) => Number.parseFloat(line) <= start).slice(-15),
      '...',
      ...history.slice(-10),
    ];
    const message = `${text} between ${start.toFixed(1)}s and ${this.lab.now.toFixed(1)}s\n${events.join('; ')}`;
    throw Object.assign(new Error(message), { invariant });
  }
}
