/**
 * Plays a scenario and checks the invariants of the queue. What runs and what waits is known from the agents alone. The
 * scheduler contributes what it tells users: estimates and the outcomes of runs.
 */
import { setImmediate } from 'node:timers/promises';
import { assertPresent } from '../../../../src/base/assert.js';
import { isRunFinished, queuedAtOf } from '../../../../src/services/records/jobs.js';
import type { QueuedRun } from '../../../../src/services/records/queues.js';
import { START_UNIX_MS } from '../services-simulation.js';
import { Lab, type Machine, PRODUCT, type Task, type TaskOutcome } from './lab.js';
import {
  findHarmlessMachines,
  hasRivalRole,
  holds,
  isWithinLimits,
  latestStartOf,
  limitOf,
  machinesFor,
  mustBeRefused,
  type Snapshot,
  sumOf,
  type Waiting,
  wouldOutlast,
} from './oracle.js';
import { GRACE_SECONDS, type Job, type RunChange, type Scenario, type Size, type Step } from './scenario.js';

export type Invariant =
  | 'no needless wait'
  | 'eventual start'
  | 'limits'
  | 'exactly once'
  | 'whole gang'
  | 'estimate'
  | 'useful preemption'
  | 'hold';

/** The tolerances, in seconds. An estimate has none. */
const SECONDS = {
  betweenChecks: 5,
  /** A new scheduler may hold runs back for 15 s, and the master learns of a changed claim within 5 s. */
  toStart: 20,
  /** The documented times: before a retry, until a lost task is given up, of avoiding an agent, and before maintenance. */
  retry: 60,
  lost: 90 + 600,
  avoided: 600,
  leaving: 600,
  /** How long other roles may overtake a run before its own role shrinks to the fair share, at which it gets a claim. */
  overtaken: 600,
};

/** A single run, an index, or a whole gang. */
interface Unit {
  live: number;
  /** The fates of the tasks of its current launch. */
  fates: TaskOutcome[];
  failures: number;
  ranFor: number;
  /** How often it was requeued at its time limit, and whether it is being requeued on request. */
  requeues: number;
  isRequeued?: boolean;
  /** The time limit that still applies to a task that was being killed when the limit changed. */
  earlierLimit?: number | undefined;
  /** When the scheduler must have put it back into the queue. */
  readyAt: number;
  state: 'open' | 'succeeded' | 'may-fail';
}

interface Run {
  readonly job: Job;
  readonly order: number;
  readonly units: readonly Unit[];
  queued?: QueuedRun | undefined;
  isStopped?: boolean;
  isHeld?: boolean;
  /** When it was submitted or last requeued. Only the scheduler knows that once a failure has met the time limit. */
  queuedAt: number;
  isQueuedAtUnknown?: boolean;
  /** The time of its submission or last launch, and whether another role has competed for its machines since then. */
  waitsSince: number;
  isContested?: boolean;
  couldStartSince?: number | undefined;
  /** The earliest estimate that still binds, and the oracle's own for a run that has nothing ahead of it. */
  estimate?: number | undefined;
  turn?: number | undefined;
  /** An estimate that the manual excuses: by another role or a takeover. Its misses are counted. */
  excused?: number | undefined;
}

export class Session {
  /** How much was checked. */
  readonly counts = {
    seconds: 0,
    runs: 0,
    tasks: 0,
    keptEstimates: 0,
    excusedEstimates: 0,
    excusedMisses: 0,
    yields: 0,
    yieldsForShare: 0,
    preemptions: 0,
    usefulPreemptions: 0,
    holds: 0,
    changedLimits: 0,
    throttles: 0,
    requeuesOnRequest: 0,
    requeuesAtLimit: 0,
    excludedGpus: 0,
    guaranteedTasks: 0,
  };
  readonly history: string[] = [];
  readonly lab: Lab;
  readonly #runs = new Map<string, Run>();
  readonly #repairedAt = new Map<Machine, number>();
  /** When each task died with its agent, or the last takeover since then. */
  readonly #lost = new Map<Task, number>();
  /** When each task was preempted, until a launch justifies that or an event excuses it. */
  readonly #victims = new Map<Task, number>();
  #busyAt = 0;

  constructor(
    private readonly scenario: Scenario,
    product = PRODUCT,
  ) {
    this.lab = new Lab(scenario.policy, this, product);
  }

  async run(): Promise<void> {
    const { lab } = this;
    const steps = [...this.scenario.steps];
    for (let checks = 1; steps.length > 0 || lab.now <= this.#busyAt + SECONDS.toStart; checks++) {
      lab.advanceTo(Math.min(lab.now + SECONDS.betweenChecks, steps[0]?.at ?? Infinity));
      this.#check();
      if (steps[0] !== undefined && steps[0].at <= lab.now) this.#perform(steps.shift() as Step);
      // The test worker has to respond to its runner.
      if (checks % 1_000 === 0) await setImmediate();
    }
    this.counts.seconds = lab.now;
  }

  #perform(step: Step): void {
    const { lab } = this;
    this.#busyAt = lab.now;
    if (step.do === 'submit') this.#submit({ ...step });
    else if (step.do === 'take-over') {
      this.#victims.clear();
      this.#excuse(() => true);
      this.#restartLostTimers();
      lab.takeOver();
    } else if ('agent' in step) lab.begin(step);
    else this.#change(step);
  }

  #change(change: RunChange): void {
    const run = this.#runs.get(change.id);
    if (run === undefined) return;
    const { job, units } = run;
    const tasks = [...this.lab.tasks.values()].filter((task) => task.job === job);
    const isEnding =
      tasks.some(({ isDying }) => isDying) ||
      units.some(({ fates, readyAt }) => fates.length > 0 || readyAt > this.lab.now);
    // The agents do not show whether the request or the earlier cause then decides the outcome.
    if (change.do === 'requeue' && (isEnding || tasks.length === 0)) return;
    run.isStopped ||= change.do === 'stop';
    if (!this.lab.change(change)) {
      const isRaise = change.do === 'set' && change.limit > limitOf(job, this.scenario.policy);
      if (!run.isStopped && !isEnding && (change.do !== 'set' || isRaise))
        this.#fail('limits', `the action ${change.do} was refused for ${job.id}`);
      return;
    }
    this.#note(`${job.id}: ${change.do}`);
    this.#victims.clear();
    this.#freeLimits(run);
    if (change.do === 'set') this.#setLimit(run, change.limit, tasks);
    else if (change.do === 'throttle') this.#throttle(run, change.maxActive);
    else if (change.do === 'requeue') for (const task of tasks) unitOf(run, task).isRequeued = true;
    else if (change.do !== 'stop') {
      Object.assign(run, { isHeld: change.do === 'pause', couldStartSince: undefined });
      this.counts.holds += Number(run.isHeld);
      this.#release((other) => other === run || (!run.isHeld && this.#mayPrecede(run, other)));
    }
  }

  #setLimit(run: Run, limit: number, tasks: readonly Task[]): void {
    const before = limitOf(run.job, this.scenario.policy);
    for (const task of tasks) if (task.isDying) unitOf(run, task).earlierLimit ??= before;
    for (const unit of run.units) if (unit.state === 'open' && unit.ranFor >= limit) unit.state = 'may-fail';
    run.job.limit = limit;
    this.counts.changedLimits++;
    // A lower limit also lets a waiting run fit in ahead of others.
    this.#release(() => true);
  }

  #throttle(run: Run, maxActive: number): void {
    run.job.maxActive = maxActive;
    this.counts.throttles++;
    this.#arrive(run);
  }

  /** A new scheduler does not know since when a task is unreachable, so it waits the whole time again. */
  #restartLostTimers(): void {
    const { now } = this.lab;
    for (const [task, at] of this.#lost) {
      this.#lost.set(task, now);
      const run = this.#runs.get(task.job.id);
      if (run === undefined) continue;
      const unit = unitOf(run, task);
      unit.readyAt = now + SECONDS.lost + SECONDS.retry;
      unit.ranFor += now - at;
      if (unit.state === 'open' && unit.ranFor >= limitOf(task.job, this.scenario.policy)) unit.state = 'may-fail';
    }
  }

  #submit(job: Job): void {
    const isAccepted = this.lab.submit(job);
    if (isAccepted === mustBeRefused(job, this.scenario.policy))
      this.#fail('limits', `${job.id} was ${isAccepted ? 'accepted' : 'refused'}`);
    if (!isAccepted) return;
    const state = job.quirk === 'typo' ? 'may-fail' : 'open';
    const newUnit = (): Unit => ({ live: 0, fates: [], failures: 0, ranFor: 0, requeues: 0, readyAt: 0, state });
    const units = Array.from({ length: job.indexes ?? 1 }, newUnit);
    const run = { job, order: this.counts.runs++, units, queuedAt: this.lab.now, waitsSince: this.lab.now };
    this.#runs.set(job.id, run);
    this.#arrive(run);
  }

  /* -------------------------------------------------------------- what the agents see */

  launched(task: Task): void {
    const { job, machine } = task;
    this.#note(`${nameOf(task)} starts on ${machine.agent.info.hostname}`);
    const run = this.#runs.get(job.id) ?? this.#fail('exactly once', `${job.id} starts after its end`);
    const unit = unitOf(run, task);
    if (unit.state === 'succeeded' || ++unit.live > (job.nodes ?? 1) || unit.failures > (job.retries ?? 0))
      this.#fail('exactly once', `${nameOf(task)} starts once too often`);
    if (run.isHeld) this.#fail('hold', `${nameOf(task)} starts while it is held`);
    this.#checkDeadlines(run);
    this.#checkLimits(task);
    if (job.nodes !== undefined && unit.live === 1)
      this.lab.after(0, () => {
        if (unit.live + unit.fates.length < (job.nodes ?? 0))
          this.#fail('whole gang', `${job.id} starts only ${unit.live} of its members`);
      });
    this.counts.tasks++;
    if (job.role === 'b' && job.gpus > 0 && this.scenario.policy.guarantee) this.counts.guaranteedTasks++;
    this.counts.usefulPreemptions += this.#dropVictimsOf(job);
    if (run.estimate !== undefined) this.counts.keptEstimates++;
    if (run.excused !== undefined) this.counts.excusedEstimates++;
    if (this.lab.now > (run.excused ?? Infinity)) this.counts.excusedMisses++;
    Object.assign(run, { couldStartSince: undefined, waitsSince: this.lab.now, isContested: false });
    this.#release((other) => other === run);
    this.#excuse((other) => other.job.role !== job.role);
  }

  preempted(task: Task): void {
    this.counts.preemptions++;
    this.#victims.set(task, this.lab.now);
  }

  /** Stops tracking the victims that the job may have preempted, and returns their number. */
  #dropVictimsOf({ priority, role }: Job): number {
    const own = [...this.#victims.keys()].filter(({ job }) =>
      job.role === role ? job.priority < priority : role === 'b',
    );
    for (const task of own) this.#victims.delete(task);
    return own.length;
  }

  ended(task: Task, outcome: TaskOutcome): void {
    const { job, launchedAt, machine } = task;
    const { now } = this.lab;
    this.#note(`${nameOf(task)} ${outcome}`);
    const run = this.#runs.get(job.id) ?? this.#fail('exactly once', `${job.id} ended before its task`);
    const unit = unitOf(run, task);
    unit.fates.push(outcome);
    if (machine.outage === 'crash') {
      unit.readyAt = now + SECONDS.lost + SECONDS.retry;
      this.#lost.set(task, now);
    }
    this.#freeLimits(run);
    if (--unit.live > 0) return;
    const fates = unit.fates.splice(0);
    const first = fates.includes('undelivered') ? 'undelivered' : fates[0];
    if (first !== 'undelivered') unit.ranFor += Math.max(now, unit.readyAt) - launchedAt;
    if (first === 'succeeded') {
      unit.state = 'succeeded';
      return;
    }
    const limit = unit.earlierLimit ?? limitOf(job, this.scenario.policy);
    unit.earlierLimit = undefined;
    if (this.#mayRequeue(run, unit, first === 'killed', limit)) {
      this.#arrive(run);
      return;
    }
    if (first === 'preempted' && !job.preemptible) this.#fail('exactly once', `${nameOf(task)} is not preemptible`);
    const isIncompleteGang = (first === 'refused' || first === 'undelivered') && job.nodes !== undefined;
    const mustNotRestart = isIncompleteGang && !job.retries && !job.preemptible;
    const isCharged = (first === 'failed' && job.quirk !== 'typo') || (first === 'interrupted' && !job.preemptible);
    if (isCharged) unit.readyAt = Math.max(unit.readyAt, now + SECONDS.retry);
    if (isCharged) unit.failures++;
    if (mustNotRestart || unit.failures > (job.retries ?? 0) || unit.ranFor >= limit) unit.state = 'may-fail';
    if (first === 'preempted') unit.ranFor = 0;
    if (first !== 'killed') this.#arrive(run);
  }

  /** Accounts for the end of a unit's last task if that does or may requeue it, and returns whether it has. */
  #mayRequeue(run: Run, unit: Unit, isKilled: boolean, limit: number): boolean {
    const { now } = this.lab;
    const { indexes, requeue = 0 } = run.job;
    const [isLost, isAtLimit] = [unit.readyAt > now, unit.ranFor >= limit];
    const isCertain = !isLost && (unit.isRequeued || (isKilled && isAtLimit && unit.state === 'open'));
    if (run.isStopped || !(unit.isRequeued || (requeue > 0 && (isLost || isAtLimit)))) return false;
    if (unit.isRequeued) this.counts.requeuesOnRequest++;
    else if (!isCertain) unit.state = 'may-fail';
    else if (unit.requeues++ < requeue) this.counts.requeuesAtLimit++;
    else Object.assign(unit, { state: 'may-fail', failures: Infinity });
    Object.assign(unit, { isRequeued: false, ranFor: 0 });
    // The unit may have failed instead, and then waits for its retry.
    if (!isCertain) unit.readyAt = Math.max(unit.readyAt, now + SECONDS.retry);
    if (indexes === undefined) Object.assign(run, isCertain ? { queuedAt: now } : { isQueuedAtUnknown: true });
    return true;
  }

  machineChanged(machine: Machine, before: Machine['outage']): void {
    for (const [task] of this.#lost) if (task.machine === machine && before === 'crash') this.#lost.delete(task);
    this.#note(`${machine.agent.info.hostname}: ${machine.outage ?? 'back'}`);
    if (machine.hasExcludedGpu) this.counts.excludedGpus++;
    if (before === 'break') this.#repairedAt.set(machine, this.lab.now);
    this.#victims.clear();
    this.#release(() => true);
  }

  /* -------------------------------------------------------------- the order */

  /** Whether `a` may rank ahead of `b`. Roles have no fixed order, and that of accounts changes with their usage. */
  #mayPrecede(a: Run, b: Run): boolean {
    if (a.job.role !== b.job.role || a.job.priority > b.job.priority) return true;
    return (
      a.job.priority === b.job.priority &&
      (a.job.account !== b.job.account || (a.queuedAt - b.queuedAt || a.order - b.order) < 0)
    );
  }

  /** Work enters the queue, which ends the estimates behind it. It may also displace work that has preempted. */
  #arrive(run: Run): void {
    this.#dropVictimsOf(run.job);
    this.#release((other) => other === run || this.#mayPrecede(run, other));
  }

  /** Work that waits for an account limit or for `%N` enters the queue when a task under that limit ends. */
  #freeLimits(run: Run): void {
    const { account, maxActive, role } = run.job;
    if (maxActive !== undefined) this.#arrive(run);
    if (role !== 'a' || this.scenario.policy.accountLimit === undefined) return;
    for (const other of this.#runs.values()) if (other.job.account === account && other.queued) this.#arrive(other);
  }

  #release(isAffected: (run: Run) => boolean): void {
    for (const run of this.#runs.values())
      if (isAffected(run)) Object.assign(run, { estimate: undefined, excused: undefined, turn: undefined });
  }

  #excuse(isAffected: (run: Run) => boolean): void {
    for (const run of this.#runs.values())
      if (isAffected(run)) Object.assign(run, { estimate: undefined, excused: run.excused ?? run.estimate });
  }

  /* -------------------------------------------------------------- the invariants */

  #check(): void {
    const { machines, now, tasks, world } = this.lab;
    const { policy } = this.scenario;
    const isUsable = (one: Machine) =>
      now > (this.#repairedAt.get(one) ?? -Infinity) + SECONDS.avoided &&
      (one.outage === undefined || now < (one.unavailableAt ?? 0) - SECONDS.leaving);
    for (const [task, at] of this.#lost) if (now > at + SECONDS.lost) this.#lost.delete(task);
    const lost = [...this.#lost.keys()];
    const snapshot = { now, lost, policy, machines, tasks: [...tasks.values()], usable: machines.filter(isUsable) };
    for (const task of snapshot.tasks)
      if (now > task.launchedAt + limitOf(task.job, policy) + GRACE_SECONDS + SECONDS.betweenChecks)
        this.#fail('limits', `${nameOf(task)} runs beyond its time limit`);
    for (const run of this.#runs.values()) {
      const record = assertPresent(world.core.jobs.runsOf(run.job.id)[0], 'a job must keep its run');
      run.queued = world.core.jobs.queue.find(record.id);
      if (run.isQueuedAtUnknown) run.queuedAt = (queuedAtOf(record) - START_UNIX_MS) / 1000;
      if (isRunFinished(record))
        this.#checkOutcome(run, record.members?.succeeded ?? Number(record.state === 'succeeded'));
      else if (run.units.some(({ readyAt }) => now < readyAt + SECONDS.betweenChecks)) this.#arrive(run);
    }
    for (const [task, at] of this.#victims)
      if (now > at + GRACE_SECONDS + SECONDS.toStart)
        this.#fail('useful preemption', `${nameOf(task)} was preempted at ${at}s for work that has not started`);
    const waiting = [...this.#runs.values()].filter((run) => countWaiting(run) > 0);
    for (const run of waiting) this.#checkWait(run, waiting, snapshot);
    this.#checkProgress(snapshot);
  }

  #checkOutcome({ isStopped, job, units }: Run, reported: number): void {
    const succeeded = units.filter(({ state }) => state === 'succeeded').length * (job.nodes ?? 1);
    if (reported !== succeeded) this.#fail('exactly once', `${job.id} reports ${reported} of ${succeeded} successes`);
    if (!isStopped && units.some(({ state }) => state === 'open'))
      this.#fail('exactly once', `${job.id} ended with an index that was entitled to succeed`);
    this.#runs.delete(job.id);
  }

  #checkWait(run: Run, waiting: readonly Run[], snapshot: Snapshot): void {
    const { job, queued, units } = run;
    const { machines, now, policy } = snapshot;
    const ahead = waiting.filter((other) => other !== run && this.#mayPrecede(other, run));
    const demand = ahead.map((other): Waiting => ({ job: other.job, count: countWaiting(other) }));
    const isReady =
      units.some(({ live, readyAt, state }) => live === 0 && state === 'open' && readyAt <= now) &&
      units.filter(({ live, readyAt }) => live > 0 || readyAt > now).length < (job.maxActive ?? Infinity) &&
      isWithinLimits(job, demand, snapshot);
    const free = isReady ? findHarmlessMachines(job, demand, snapshot) : [];
    // The two invariants conflict when a task ends early. The estimate wins, and the waiting run must name its holder.
    const yields = waiting.some(
      (other) => other.queued?.estimatedStartAt && other.queued.runId === queued?.plan?.yieldsTo,
    );
    const couldStart = free.length >= (job.nodes ?? 1);
    if (couldStart && yields) this.counts.yields++;
    run.couldStartSince = couldStart && !yields ? (run.couldStartSince ?? now) : undefined;
    run.isContested ||= hasRivalRole(job, demand, snapshot);
    // Any launch delays such a run ahead, because it keeps the role above its fair share.
    const needsShare = (other: Run) =>
      other.job.role === job.role && other.isContested && now >= other.waitsSince + SECONDS.overtaken;
    const isOverdue = now - (run.couldStartSince ?? now) > SECONDS.toStart;
    if (isOverdue && ahead.some(needsShare)) {
      this.counts.yieldsForShare++;
      run.couldStartSince = undefined;
    } else if (isOverdue)
      this.#fail('no needless wait', `${job.id} could start on ${free.map(({ agent }) => agent.info.hostname)}`, run);

    const isCalm = machines.every((one) => snapshot.usable.includes(one) && one.outage === undefined);
    const hasLimits = [...this.#runs.values()].every((other) => limitOf(other.job, policy) < Infinity);
    const isFirst = isReady && isCalm && ahead.length === 0 && !yields;
    run.turn = isFirst ? Math.min(run.turn ?? Infinity, latestStartOf(job, snapshot)) : undefined;
    if (!hasLimits || !isCalm) run.estimate = undefined;
    else if (queued?.estimatedStartAt !== undefined)
      run.estimate = Math.min(run.estimate ?? Infinity, (queued.estimatedStartAt - START_UNIX_MS) / 1000);
    const hasGuaranteedRival = job.role !== 'b' && policy.guarantee;
    if (hasGuaranteedRival || ahead.some((other) => other.job.role !== job.role))
      this.#excuse((other) => other === run);
    this.#checkDeadlines(run);
  }

  #checkDeadlines(run: Run): void {
    const { estimate = Infinity, job, turn = Infinity } = run;
    if (this.lab.now > estimate) this.#fail('estimate', `${job.id} was to start by ${estimate}s`, run);
    if (this.lab.now > turn + SECONDS.toStart)
      this.#fail('eventual start', `${job.id} is first, and was overtaken beyond its turn at ${turn}s`, run);
  }

  /** Work is finite, so every run starts and ends if a healthy cluster is never idle beside a run that fits. */
  #checkProgress(snapshot: Snapshot): void {
    const { machines, now, tasks, usable } = snapshot;
    const runs = [...this.#runs.values()];
    const isPaused = ({ queued, units }: Run) =>
      queued?.reason.type === 'backoff' || units.some(({ readyAt }) => readyAt > now);
    const isHealthy =
      usable.length === machines.length &&
      machines.every(({ hasExcludedGpu, outage }) => outage === undefined && !hasExcludedGpu);
    if (tasks.length > 0 || (runs.length > 0 && !isHealthy) || runs.some(isPaused)) this.#busyAt = now;
    if (now <= this.#busyAt + SECONDS.toStart) return;
    const stuck = runs.find(
      ({ isHeld, job }) => !isHeld && machinesFor(job, machines).length > 0 && isWithinLimits(job, [], snapshot),
    );
    if (stuck !== undefined) this.#fail('eventual start', `${stuck.job.id} waits in an idle cluster`, stuck);
  }

  #checkLimits({ job, machine }: Task): void {
    const { accountLimit, guarantee = 0, roleLimit } = this.scenario.policy;
    const tasks = [...this.lab.tasks.values()];
    const check = (what: string, limit: Partial<Size> | undefined, counts: (task: Task) => boolean) => {
      if (
        !holds(
          { cpus: Infinity, gpus: Infinity, ...limit },
          tasks.filter(counts).map((task) => task.job),
        )
      )
        this.#fail('limits', `${job.id} exceeds ${what}`);
    };
    check('its agent', machine, (task) => task.machine === machine);
    check('%N', { cpus: job.cpus * (job.maxActive ?? Infinity) }, (task) => task.job === job);
    check('the limit of its role', roleLimit, (task) => task.job.role === 'a');
    check(
      'the limit of its account',
      accountLimit,
      (task) => task.job.role === 'a' && task.job.account === job.account,
    );
    const gpus = sumOf(this.lab.machines, (agent) => agent.gpus) - guarantee;
    const isFirm = (one: Job) => one.gpus > 0 && one.role !== 'b' && !one.preemptible;
    // Running tasks stay when a GPU is excluded, so only a further one breaks the guarantee.
    if (isFirm(job)) check('what the guarantee leaves', { gpus }, (task) => isFirm(task.job));
    if ((job.rack ?? machine.rack) !== machine.rack) this.#fail('limits', `${job.id} is in the wrong rack`);
    if (wouldOutlast(job, machine, { now: this.lab.now, policy: this.scenario.policy }))
      this.#fail('limits', `${job.id} starts too shortly before maintenance`);
    // A loop of launches would keep the cluster busy forever.
    if (this.counts.tasks > 200 * this.scenario.steps.length) this.#fail('eventual start', 'the launches do not end');
  }

  #note(text: string): void {
    this.#busyAt = this.lab.now;
    this.history.push(`${this.lab.now.toFixed(1)}s ${text}`);
  }

  #fail(invariant: Invariant, text: string, run?: Run): never {
    const said = run?.queued ? `\nThe scheduler says: ${JSON.stringify([run.queued.reason, run.queued.plan])}` : '';
    throw Object.assign(new Error(`at ${this.lab.now}s, ${text}${said}\n${this.history.slice(-25).join('; ')}`), {
      invariant,
    });
  }
}

function unitOf({ job, units }: Run, { index }: Task): Unit {
  return assertPresent(units[job.nodes === undefined ? index : 0], 'a task must have one of the indexes');
}

function countWaiting({ isHeld, isStopped, queued, units }: Run): number {
  const waits = ({ live, state }: Unit) =>
    live === 0 && (state === 'open' || (state === 'may-fail' && queued !== undefined));
  return isStopped || isHeld ? 0 : units.filter(waits).length;
}

function nameOf({ index, job }: Task): string {
  return job.indexes || job.nodes ? `${job.id}[${index}]` : job.id;
}
