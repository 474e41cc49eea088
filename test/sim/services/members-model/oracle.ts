/**
 * Judges the five invariants of members by the tasks that run, their rows, and the scheduler's input and output. Of the
 * scheduler's state it reads only the definitions that `app show` prints.
 */
import type { Scope } from '../../../../src/wire/gen/mesoctl-scopes.js';
import type { Directory } from '../data-model/rows.js';
import type { CheckOutcome, MemberTask } from './databases.js';
import type { MemberCluster } from './member-cluster.js';
import { SERVICES, type Service } from './project-file.js';

export type Invariant =
  | 'an index belongs to the data'
  | 'an index has one task'
  | 'one member at a time'
  | 'the leader goes last'
  | 'a drain stops all or none'
  | 'the name leads to the leader'
  | 'progress';

export class Violation extends Error {
  constructor(
    readonly invariant: Invariant,
    message: string,
  ) {
    super(message);
  }
}

export interface CheckResult {
  readonly task: MemberTask;
  readonly isLeaderCheck: boolean;
  readonly outcome: CheckOutcome;
}

/** What the scheduler has been told about a task that has not ended, and whether it has decided to kill it. */
interface Knowledge {
  readonly task: MemberTask;
  isReady?: boolean;
  hasBeenReady?: true;
  /** Whether the latest health check has failed. */
  isFailing?: boolean;
  isUnreachable?: boolean;
  isKilled?: true;
  /** The latest result of the leader check. Undefined if this scheduler has none, or no longer checks. */
  leaderResult?: CheckOutcome | undefined;
  /** The configuration for which the leader was stopped while this task ran. */
  outlivedLeaderIn?: string | undefined;
}

export class Oracle {
  /** By task id. */
  #known = new Map<string, Knowledge>();
  #snapshot: { readonly known: readonly Knowledge[]; readonly holder: MemberTask | undefined } | undefined;
  /** The name of the member that has written each row. */
  readonly #authors: string[] = [];
  /** The newest copy of each member's data, by its name, unless the operator has deleted it. */
  readonly #data = new Map<string, Directory>();
  /** The task ids to which each name leads in the last scope. */
  #backends = new Map<string, readonly string[]>();
  #holder: MemberTask | undefined;
  /** Where the results of the current step allow the name to lead. Undefined stands for no member. */
  #allowed: readonly (MemberTask | undefined)[] = [undefined];

  constructor(
    /** The operations and situations that have occurred. */
    readonly covered: Set<string>,
    private readonly log: (line: string) => void,
  ) {}

  get holder(): MemberTask | undefined {
    return this.#holder;
  }

  isReady({ id }: MemberTask): boolean {
    return this.#known.get(id)?.isReady === true;
  }

  backendsOf(name: string): readonly string[] {
    return this.#backends.get(name) ?? [];
  }

  /** Returns the names of the wanted members that the scheduler cannot regard as ready. */
  listMissing(service: Service, cluster: MemberCluster): readonly string[] {
    const ready = [...this.#known.values()].flatMap(({ isReady, task }) => (isReady ? task.name : []));
    const wanted = Array.from({ length: cluster.countOf(service) }, (_, index) => `${service}-${index}`);
    return wanted.filter((name) => !ready.includes(name));
  }

  /* ---------------------------------------------------------------- indexes */

  taskStarted(task: MemberTask, running: Iterable<MemberTask>): void {
    const { directory, host, name } = task;
    const twin = [...running].find((other) => other.name === name);
    if (twin) throw new Violation('an index has one task', `${name} starts on ${host}, and still runs on ${twin.host}`);
    if (!Number.isInteger(task.index)) throw new Violation('an index belongs to the data', `${name} has no index`);
    const author = directory.rows.map((row) => this.#authors[row]).find((other) => other !== name);
    if (author) throw new Violation('an index belongs to the data', `${name} starts on the data of ${author}`);
    const before = this.#data.get(name);
    if (before !== undefined && directory.rows.length === 0)
      throw new Violation('an index belongs to the data', `${name} starts empty, but has data on ${before.host}`);
    if (directory.rows.length === 0 && this.#authors.includes(name)) this.covered.add('start after a deletion');
    if (before !== undefined && before !== directory) this.covered.add('start on a copy');
    directory.rows = [...directory.rows, this.#authors.push(name) - 1];
    this.#data.set(name, directory);
    this.#known.set(task.id, { task });
  }

  /** A member may start empty before the command has exited, so the consent holds from its start, unless it is refused. */
  async deleteVolume(directory: Directory | undefined, send: () => Promise<boolean>): Promise<void> {
    const [name] = [...this.#data].find(([, newest]) => newest === directory) ?? [];
    this.#data.delete(name ?? '');
    if (!(await send()) && name !== undefined && directory !== undefined) this.#data.set(name, directory);
  }

  /** The backup has the data of the members that were running, so only the others may start empty. */
  clusterLost(running: readonly MemberTask[]): void {
    for (const name of this.#data.keys()) if (!running.some((task) => task.name === name)) this.#data.delete(name);
    this.#known.clear();
    this.#setHolder(undefined);
    this.#snapshot = undefined;
  }

  /* ---------------------------------------------------------------- what the scheduler knows */

  statusReceived(taskId: string, state: 'live' | 'unreachable' | 'ended'): void {
    const known = this.#known.get(taskId);
    if (known === undefined) return;
    if (state === 'ended') {
      this.#known.delete(taskId);
      this.#disallow(known.task);
    }
    known.isUnreachable = state === 'unreachable';
    if (known.isUnreachable) known.isReady = false;
  }

  /** The scheduler may forget an unreachable task that it does not want any more, and kill it when it returns. */
  forgetAbandoned(cluster: MemberCluster): void {
    for (const { isKilled, isUnreachable, task } of this.#known.values())
      if (isUnreachable && (isKilled || task.index >= cluster.countOf(task.program.service)))
        this.statusReceived(task.id, 'ended');
  }

  resultReceived({ isLeaderCheck, outcome, task }: CheckResult): void {
    const known = this.#known.get(task.id);
    if (known === undefined) return;
    if (isLeaderCheck) this.#followLeaderResult(known, outcome);
    else if (!known.isUnreachable) {
      known.isReady = outcome === 'passed' && !known.isKilled;
      known.isFailing = outcome !== 'passed';
      if (known.isReady) known.hasBeenReady = true;
    }
  }

  leaderCheckChanged({ id }: MemberTask): void {
    const known = this.#known.get(id);
    if (known !== undefined) known.leaderResult = undefined;
  }

  schedulerReplaced(): void {
    for (const known of this.#known.values()) known.leaderResult = undefined;
  }

  snapshotSaved(): void {
    this.#snapshot = { known: Array.from(this.#known.values(), (known) => ({ ...known })), holder: this.#holder };
  }

  /** The scheduler forgets the tasks that have started since the snapshot, and may kill them in any order. */
  snapshotRestored(): void {
    this.#known = new Map(this.#snapshot?.known.map((known) => [known.task.id, { ...known }]));
    this.#setHolder(this.#snapshot?.holder);
  }

  /* ---------------------------------------------------------------- stops */

  /** Judges the KILLs of one step. One that is repeated, or was lost in a crash, counts when it was first decided. */
  killsSent(taskIds: readonly string[], cluster: MemberCluster): void {
    const victims = taskIds.flatMap((id) => this.#known.get(id) ?? []).filter(({ isKilled }) => !isKilled);
    for (const victim of victims) Object.assign(victim, { isKilled: true, isReady: false });
    for (const victim of victims) {
      const { host, index, name, program } = victim.task;
      this.log(`KILL ${name}`);
      if (index >= cluster.countOf(program.service)) this.covered.add('stop of a surplus member');
      else {
        this.#checkPeers(victim, cluster);
        if (cluster.conditionOf(host).mode === 'active') this.#checkOrder(victim, cluster);
        else this.#checkWholeAgent(victim, victims.length);
      }
    }
  }

  /** DRAIN_AGENT kills what is left on the agent, so the same rule applies. */
  drainSent(host: string, cluster: MemberCluster): void {
    for (const known of this.#known.values()) {
      const { index, program } = known.task;
      if (known.task.host !== host || known.isKilled || known.isUnreachable) continue;
      if (index < cluster.countOf(program.service)) this.#checkPeers(known, cluster);
    }
  }

  /** A drain may fail only because of a member that is missing, and has to name it. */
  drainFailed(message: string, cluster: MemberCluster): void {
    const disconnected = [...this.#known.values()].filter(({ task }) => cluster.conditionOf(task.host).fault);
    const missing = [
      ...SERVICES.flatMap((service) => this.listMissing(service, cluster)),
      ...disconnected.map(({ task }) => task.name),
    ];
    if (!missing.some((name) => message.includes(name)))
      throw new Violation('progress', `a drain fails without naming one of the missing members [${missing}]`);
  }

  #checkPeers({ hasBeenReady, task }: Knowledge, cluster: MemberCluster): void {
    const missing = this.listMissing(task.program.service, cluster).filter((name) => name !== task.name);
    if (missing.length === 0) return;
    if (hasBeenReady) throw new Violation('one member at a time', `${task.name} is stopped without ${missing}`);
    this.covered.add('stop of a member that was never ready');
  }

  /** An update that stops a member after the leader, although both ran, has stopped the leader too early. */
  #checkOrder({ hasBeenReady, isFailing, outlivedLeaderIn, task }: Knowledge, cluster: MemberCluster): void {
    const configId = cluster.core.view.apps.get(`/shop/${task.program.service}`)?.lastConfigChangeAt;
    if (outlivedLeaderIn === configId)
      throw new Violation('the leader goes last', `${task.name} is updated after the leader`);
    // A leader that is not ready blocks the others, so it may go first.
    if (!hasBeenReady || isFailing) return;
    // The name may be moving in this very step.
    if (task !== this.#holder || this.#allowed.some((other) => other !== task)) return;
    this.covered.add('update of the leader');
    for (const other of this.#known.values())
      if (other.task.program.service === task.program.service) other.outlivedLeaderIn = configId;
  }

  #checkWholeAgent({ hasBeenReady, task }: Knowledge, stoppedCount: number): void {
    if (stoppedCount > 1) this.covered.add('drain of two members');
    if (task === this.#holder) this.covered.add('drain of the leader');
    const left = [...this.#known.values()].find((other) => other.task.host === task.host && !other.isKilled);
    if (left !== undefined && hasBeenReady)
      throw new Violation('a drain stops all or none', `${task.name} is stopped without ${left.task.name}`);
  }

  /* ---------------------------------------------------------------- names */

  scopeSent({ services = [] }: Scope): void {
    this.#backends = new Map();
    for (const { names = [], ports = [] } of services) {
      const ids = ports.flatMap(({ backends = [] }) => backends.map(({ task_id }) => task_id));
      for (const name of names) this.#backends.set(name, ids);
    }
    for (const [name, ids] of this.#backends) {
      if (!/-\d+$/.test(name)) continue;
      if (ids.length > 1) throw new Violation('an index has one task', `${name} leads to ${ids.length} tasks`);
      const actual = this.#known.get(ids[0] ?? '')?.task.name ?? name;
      if (actual !== name) throw new Violation('an index belongs to the data', `${name} leads to ${actual}`);
    }
  }

  /** Called after each step. Compares the last scope with the results that the scheduler has received. */
  checkLeaderName(): void {
    const ids = this.backendsOf('db-leader');
    const known = this.#known.get(ids[0] ?? '');
    const nameOf = (task: MemberTask | undefined) => task?.name ?? 'no member';
    if (known?.task !== this.#holder) this.log(`db-leader leads to ${nameOf(known?.task)}`);
    if (ids.length > (known ? 1 : 0) || !this.#allowed.includes(known?.task)) {
      const message = `db-leader leads to [${known?.task.name ?? ids}] instead of ${this.#allowed.map(nameOf).join(' or ')}`;
      throw new Violation('the name leads to the leader', message);
    }
    if (known && known.leaderResult !== 'passed') this.covered.add(`the name stays with ${describeSilence(known)}`);
    this.#setHolder(known?.task);
  }

  #followLeaderResult(known: Knowledge, outcome: CheckOutcome): void {
    known.leaderResult = outcome;
    if (outcome === 'failed') this.#disallow(known.task);
    if (outcome !== 'passed') return;
    const others = [...this.#known.values()].filter((other) => other !== known && other.task.program.service === 'db');
    if (others.some(({ leaderResult }) => leaderResult === 'passed')) {
      this.covered.add('two members pass');
      this.#allowed = [undefined];
    } else if (others.every(({ leaderResult }) => leaderResult !== undefined)) {
      if (others.some(({ leaderResult, task }) => task === this.#holder && leaderResult === 'silent'))
        this.covered.add('the name leaves a silent holder');
      this.#allowed = [known.task];
    }
    // A member without a result may pass too, so the scheduler may wait for it.
    else this.#allowed = [...this.#allowed, known.task];
  }

  #disallow(task: MemberTask): void {
    this.#allowed = this.#allowed.map((other) => (other === task ? undefined : other));
  }

  #setHolder(task: MemberTask | undefined): void {
    this.#holder = task;
    this.#allowed = [task];
  }
}

function describeSilence({ isKilled, isUnreachable, leaderResult }: Knowledge): string {
  if (isUnreachable) return 'an unreachable holder';
  if (leaderResult === 'silent') return 'a silent holder';
  return isKilled ? 'a stopping holder' : 'a stored holder';
}
