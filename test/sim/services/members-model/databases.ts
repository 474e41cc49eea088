/** The programs that the members run: how they answer checks, and how `db` elects its primary. */
import type { Random } from '../../../../src/base/random.js';
import type { Directory } from '../data-model/rows.js';
import type { MemberProgram, Service } from './project-file.js';

export type CheckOutcome = 'passed' | 'failed' | 'silent';

export interface MemberTask {
  readonly id: string;
  /** Such as "db-0", with the index from the task's environment. */
  readonly name: string;
  readonly index: number;
  readonly host: string;
  readonly program: MemberProgram;
  readonly directory: Directory;
}

export class Databases {
  /** The processes that exist, by task id, whatever the master knows of them. */
  readonly tasks = new Map<string, MemberTask>();
  /** The running tasks that fail their health check for a reason of their own. */
  readonly sick = new Set<MemberTask>();
  primary: MemberTask | undefined;
  /** A former primary that has not yet noticed its demotion. */
  stalePrimary: MemberTask | undefined;

  constructor(
    private readonly random: Random,
    private readonly isIsolated: (host: string) => boolean,
    private readonly countOf: (service: Service) => number,
  ) {}

  membersOf(service: Service): readonly MemberTask[] {
    return [...this.tasks.values()].filter(({ program }) => program.service === service);
  }

  isHealthy(task: MemberTask): boolean {
    if (!this.#works(task)) return false;
    if (task.program.service === 'db') return true;
    const peers = this.isIsolated(task.host) ? [task] : this.#connected('etcd');
    return peers.length > this.countOf('etcd') / 2;
  }

  claimsLeadership(task: MemberTask): boolean {
    return task === this.primary || task === this.stalePrimary;
  }

  /** Replaces a primary that has failed, or with `isSwitchover` any primary. Returns whether anything has changed. */
  elect(isSwitchover = false): boolean {
    const { primary, random, stalePrimary } = this;
    const candidates = this.#connected('db');
    if (stalePrimary !== undefined && random.next() < 0.5) this.stalePrimary = undefined;
    if (!isSwitchover && primary !== undefined && candidates.includes(primary)) return stalePrimary !== undefined;
    const others = candidates.filter((one) => one !== primary);
    if (primary !== undefined && random.next() < 0.4) this.stalePrimary = primary;
    this.primary = random.next() < 0.3 ? undefined : others[Math.floor(random.next() * others.length)];
    return primary !== undefined || others.length > 0;
  }

  #works(task: MemberTask): boolean {
    return !task.program.hangs && !this.sick.has(task);
  }

  #connected(service: Service): readonly MemberTask[] {
    return this.membersOf(service).filter((task) => this.#works(task) && !this.isIsolated(task.host));
  }
}
