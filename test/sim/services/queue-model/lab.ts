/** The real scheduler, master core and allocator, with agents that run the commands of a scenario in virtual time. */
import { crc32 } from 'node:zlib';
import { assertPresent } from '../../../../src/base/assert.js';
import { seededRandom } from '../../../../src/base/random.js';
import { Timers } from '../../../../src/base/timers.js';
import type { MasterToAgentMessage } from '../../../../src/daemon/master/core/protocol.js';
import { ANONYMOUS_CALLER } from '../../../../src/security/caller.js';
import type { AcceptEffect } from '../../../../src/services/core/protocol/protocol.js';
import { ServicesCore } from '../../../../src/services/core/services-core.js';
import { JobScheduler } from '../../../../src/services/jobs/job-scheduler.js';
import { listUnitsToExtend } from '../../../../src/services/jobs/run-changes.js';
import { agentLimitSecondsOf } from '../../../../src/services/jobs/run-clock.js';
import { measureOffers } from '../../../../src/services/placement/capacity.js';
import { matchOffersInTimeSlices } from '../../../../src/services/placement/matching/match-offers.js';
import { UNLIMITED_WAIT_SECONDS } from '../../../../src/services/spec/job-spec.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import { failureCauseLabel } from '../../../../src/wire/failure-cause.js';
import type * as master from '../../../../src/wire/gen/master.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import type { FakeAgent } from '../../../unit/master/support/fake-agent.js';
import { cpusMem, Harness, type HarnessOptions, resource } from '../../../unit/master/support/harness.js';
import { realAllocator } from '../../../unit/master/support/real-allocator.js';
import { jobSpec } from '../job-simulation.js';
import { MasterLink, PORTS, UnusedCluster } from '../master-link.js';
import { indexOfTask } from '../member-simulation.js';
import { ServicesSimulation, START_UNIX_MS } from '../services-simulation.js';
import {
  GRACE_SECONDS,
  type Job,
  MAINTENANCE_NOTICE_SECONDS,
  type Outage,
  type Policy,
  type RunChange,
  type Size,
} from './scenario.js';

export const PRODUCT = { ServicesCore, JobScheduler, matchOffersInTimeSlices, measureOffers };
export type Product = typeof PRODUCT;

export interface Machine extends Size {
  readonly rack: number;
  readonly agent: FakeAgent;
  gpus: number;
  /** True while one GPU is excluded. `gpus` does not count it, and the agent is otherwise healthy. */
  hasExcludedGpu?: boolean;
  outage?: Outage['do'] | undefined;
  unavailableAt?: number | undefined;
}

export interface Task {
  readonly id: string;
  readonly job: Job;
  readonly index: number;
  readonly machine: Machine;
  readonly launchedAt: number;
  isRunning?: boolean;
  isDying?: boolean;
}

/**
 * `killed` is by the scheduler, `interrupted` by a crash or a drain, and `refused` by a broken agent. A gang member is
 * `undelivered` if its agent crashes before it has reported the task.
 */
export type TaskOutcome = 'succeeded' | 'failed' | 'killed' | 'preempted' | 'interrupted' | 'refused' | 'undelivered';

interface LabObserver {
  launched(task: Task): void;
  preempted(task: Task): void;
  ended(task: Task, outcome: TaskOutcome): void;
  machineChanged(machine: Machine, before: Machine['outage']): void;
}

const MEM_PER_CPU = 1024;
const LAUNCH_SECONDS = 1;
const CAPABILITIES = ['PARTITION_AWARE', 'MULTI_ROLE', 'GPU_RESOURCES'] as const;
const LAUNCH_FAILED = { reason: 'REASON_CONTAINER_LAUNCH_FAILED' } as const;
const MAX_STEPS_PER_SECOND = 300;

export class Lab {
  readonly machines: readonly Machine[];
  readonly tasks = new Map<string, Task>();
  readonly world: ServicesSimulation;
  readonly harness: Harness;
  /** Lets a test inject a fault around an ACCEPT, or lose it by not calling `send`. */
  onAccept = (_accept: AcceptEffect, send: () => void): void => send();
  /** A checksum of the time, agent and name of every launch. A refactoring must not change it. */
  digest = 0;
  readonly #link: MasterLink;
  readonly #timers = new Timers<() => void>();
  readonly #jobs = new Map<string, Job>();
  readonly #flaked = new Set<string>();
  /** The seconds of work that each index or rank has saved. */
  readonly #saved = new Map<string, number>();
  #hasEvents = true;

  constructor(
    private readonly policy: Policy,
    private readonly observer: LabObserver,
    product: Product,
    { allocator = realAllocator(), config }: HarnessOptions = {},
  ) {
    const harness = new Harness({ allocator, config: { maxCompletedTasksPerFramework: 10, ...config } });
    this.harness = harness;
    harness.aheadMs = START_UNIX_MS - harness.now().unixMs;
    this.machines = policy.agents.map(({ cpus, gpus }, at) => {
      const agent = harness.agent({
        hostname: `n${at}`,
        ip: `127.0.0.${at + 1}`,
        resources: toResources({ cpus, gpus }),
      });
      agent.features = ['time-limits'];
      agent.info.attributes = [{ name: 'rack', type: 'TEXT', text: { value: `r${at % 2}` } }];
      return { cpus, gpus, rack: at % 2, agent: agent.register() };
    });
    const quota_configs = [
      { role: 'a', limits: toAmounts(policy.roleLimit) },
      { role: 'b', guarantees: toAmounts(policy.guarantee ? { gpus: policy.guarantee } : {}) },
    ];
    this.#operate({ type: 'UPDATE_QUOTA', update_quota: { force: true, quota_configs } });
    if (policy.isRolePreemptible) harness.send({ kind: 'preemptible-roles', roles: new Set(['a']) });
    const minAgentsForRequests = policy.requestsOffers ? 1 : undefined;
    this.world = new ServicesSimulation({
      cluster: new UnusedCluster(),
      hasDigests: true,
      hasRequests: true,
      Core: product.ServicesCore,
      core: { match: product.matchOffersInTimeSlices, measureOffers: product.measureOffers, minAgentsForRequests },
      jobs: () => new product.JobScheduler({ random: seededRandom(1), nextDue }),
      onEffect: (effect) => {
        if (effect.kind === 'roles') this.#link.setRoles(effect.roles);
        else if (effect.kind === 'accept') this.onAccept(effect, () => this.#link.perform(effect));
        else this.#link.perform(effect);
      },
    });
    const capabilities = CAPABILITIES.map((type) => ({ type }));
    const id = { value: 'services-000000000000' };
    this.#link = new MasterLink(harness, this.world, { id, roles: ['*'], capabilities, failover_timeout: 1e6 });
    this.#link.scheduler.wantsDigests = true;
    this.#connect();
  }

  get now(): number {
    return this.harness.nowMs / 1000;
  }

  /** Returns whether the scheduler accepts the run. */
  submit(job: Job): boolean {
    const { account, cpus, gpus, id, indexes, limit, maxActive, nodes, preemptible, priority, rack, role } = job;
    const spec = jobSpec([], {
      ...{ cpus, gpus, nodes, preemptible, priority, role },
      mem: job.mem ?? cpus * MEM_PER_CPU,
      array: indexes === undefined ? undefined : `0-${indexes - 1}${maxActive ? `%${maxActive}` : ''}`,
      constraints: rack === undefined ? [] : [['rack', 'IS', `r${rack}`]],
      retries: job.retries ?? 0,
      timeoutSeconds: limit,
      requeue: job.requeue,
      taskKillGracePeriodSeconds: GRACE_SECONDS,
      maxLaunchDelaySeconds: UNLIMITED_WAIT_SECONDS,
    });
    this.#jobs.set(id, job);
    this.world.submitJobChange({ type: 'put-job', spec: { ...spec, id } });
    this.world.submitJobChange({ type: 'run-job', jobId: id, account });
    this.stepScheduler();
    return this.world.core.jobs.runsOf(id).length > 0;
  }

  /** Returns whether the scheduler accepts the change. */
  change(change: RunChange): boolean {
    const { jobs } = this.world.core;
    const [run] = jobs.runsOf(change.id);
    if (run === undefined) return false;
    const target = { jobId: change.id, runId: run.id, account: 'root', isAdmin: true };
    let id: number;
    if (change.do === 'set') {
      const seconds = agentLimitSecondsOf(run.spec.run, change.limit);
      const extendedTaskIds = listUnitsToExtend(run, change.limit, jobs)
        .map(({ taskId }) => taskId)
        .filter((taskId) => this.#extend(taskId, seconds));
      const limit = { action: 'set', timeoutSeconds: change.limit, extendedTaskIds } as const;
      id = this.world.submitJobChange({ type: 'change-run', ...target, ...limit });
    } else if (change.do === 'stop') id = this.world.submitJobChange({ type: 'stop-run', ...target });
    else if (change.do === 'throttle')
      id = this.world.submitJobChange({
        type: 'change-run',
        ...target,
        action: 'throttle',
        maxActive: change.maxActive,
      });
    else id = this.world.submitJobChange({ type: 'change-run', ...target, action: change.do });
    this.stepScheduler();
    return this.world.jobAnswers.get(id)?.type === 'done';
  }

  #extend(value: string, time_limit_seconds: number): boolean {
    const requestId = this.harness.newId();
    const call = { type: 'RESIZE_TASK', resize_task: { task_id: { value }, time_limit_seconds } } as const;
    this.harness.send({ kind: 'extension-call', requestId, caller: ANONYMOUS_CALLER, call });
    for (const { agent } of this.machines) agent.answerResizes();
    return this.harness.outcome(requestId)?.status === 200;
  }

  takeOver(): void {
    this.#link.scheduler.disconnect();
    this.world.restart();
    this.#connect();
  }

  reconnect(): void {
    this.#link.scheduler.disconnect();
    this.world.post({ kind: 'disconnected' });
    this.world.connect();
    this.#connect();
  }

  #connect(): void {
    const { accountLimit, maxLimit: max_timeout, maxPriority: max_priority } = this.policy;
    const limits = [{ role: 'a', account_limit: toAmounts(accountLimit), max_priority, max_timeout }];
    this.world.post({ kind: 'run-limits', limits });
    this.world.post({ kind: 'quotas', quotas: [{ role: 'a', limits: toAmounts(this.policy.roleLimit) }] });
    this.#link.subscribe();
    this.#postAgents(this.machines);
  }

  /** An agent has one outage at a time. */
  begin({ agent: at, do: kind, seconds }: Outage): void {
    const machine = this.machines[at];
    if (machine === undefined || machine.outage !== undefined || machine.hasExcludedGpu) return;
    if (kind === 'exclude') {
      if (machine.gpus === 0) return;
      this.#excludeGpu(machine, true);
      this.after(seconds, () => this.#excludeGpu(machine, false));
      return;
    }
    const notice = kind === 'maintain' ? MAINTENANCE_NOTICE_SECONDS : 0;
    if (kind === 'maintain') {
      this.#schedule(machine, this.now + notice);
      this.after(notice, () => this.#setOutage(machine, 'crash'));
    }
    this.#setOutage(machine, kind);
    this.after(notice + seconds, () => {
      if (kind === 'maintain') this.#schedule(machine, undefined);
      this.#setOutage(machine, undefined);
    });
  }

  /** Restarts the agent. The excluded GPU is the one that tasks take last, so it has a task only if all are in use. */
  #excludeGpu(machine: Machine, isExcluded: boolean): void {
    const { agent } = machine;
    // The fake agent already has the tasks of these messages, and a new connection would discard them.
    for (const message of agent.messages.splice(0)) this.obey(machine, message);
    const users = [...this.tasks.values()].filter((task) => task.machine === machine && task.job.gpus > 0);
    machine.hasExcludedGpu = isExcluded;
    machine.gpus += isExcluded ? -1 : 1;
    const victim = users.reduce((sum, { job }) => sum + job.gpus, 0) > machine.gpus ? users.at(-1) : undefined;
    agent.disconnect();
    agent.info = { ...agent.info, resources: toResources(machine) };
    // The agent registers with the task, which thus exceeds its GPUs, and reports its end afterwards.
    agent.reregister().answerReconciliation();
    if (victim !== undefined) this.#end(victim, 'interrupted', 'TASK_FAILED', { reason: 'REASON_RESOURCES_UNKNOWN' });
    this.#postAgents([machine]);
    this.observer.machineChanged(machine, undefined);
  }

  #setOutage(machine: Machine, outage: Machine['outage']): void {
    const { agent, outage: before } = machine;
    const agent_id = { value: agent.id };
    const tasks = [...this.tasks.values()].filter((task) => task.machine === machine);
    machine.outage = outage;
    if (outage === 'crash') {
      agent.disconnect();
      for (const task of tasks) {
        const isUndelivered = task.job.nodes !== undefined && !task.isRunning;
        if (isUndelivered) agent.tasks.delete(task.id);
        this.#end(task, isUndelivered ? 'undelivered' : 'interrupted', 'TASK_FAILED');
      }
    } else if (outage === 'drain') {
      this.#operate({ type: 'DRAIN_AGENT', drain_agent: { agent_id } });
      for (const task of tasks) this.#kill(task, 'interrupted', 'REASON_AGENT_DRAINING');
    } else if (before === 'crash') {
      agent.reregister().answerReconciliation();
      for (const id of [...agent.tasks.keys()])
        agent.update(id, 'TASK_FAILED', { reason: 'REASON_EXECUTOR_TERMINATED' });
    } else if (before === 'drain') this.#operate({ type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id } });
    if ((outage ?? before) !== 'break') this.#postAgents([machine]);
    this.observer.machineChanged(machine, before);
  }

  #schedule(machine: Machine, at: number | undefined): void {
    machine.unavailableAt = at;
    const windows = this.machines.flatMap(({ agent: { info, ip }, unavailableAt }) => {
      if (unavailableAt === undefined) return [];
      const start = { nanoseconds: toUnixMs(unavailableAt) * 1e6 };
      return { machine_ids: [{ hostname: info.hostname, ip }], unavailability: { start } };
    });
    this.#operate({ type: 'UPDATE_MAINTENANCE_SCHEDULE', update_maintenance_schedule: { schedule: { windows } } });
  }

  #operate(call: master.Call): void {
    const outcome = this.harness.operatorCall(call);
    if (outcome?.status !== 200) throw new Error(`${call.type} failed: ${JSON.stringify(outcome)}`);
  }

  #postAgents(machines: readonly Machine[]): void {
    const changed = machines.map(({ agent: { id, info }, cpus, gpus, outage, unavailableAt }) => ({
      id,
      host: info.hostname,
      attributes: info.attributes ?? [],
      total: { cpus, gpus, mem: cpus * MEM_PER_CPU, disk: 0 },
      isDraining: outage === 'drain',
      isAway: outage === 'crash' || undefined,
      unavailableAt: unavailableAt && toUnixMs(unavailableAt),
    }));
    this.world.post({ kind: 'agents', changed, gone: [], isWhole: machines === this.machines });
    this.#hasEvents = true;
  }

  /** Advances to `seconds`, from one deadline to the next. Messages take no time. */
  advanceTo(seconds: number): void {
    const harness = this.harness;
    const maxSteps = MAX_STEPS_PER_SECOND * (1 + seconds - this.now);
    for (let steps = 0; steps < maxSteps; steps++) {
      const dueAt = (one: { nextDeadlineMs(): number | undefined }) => one.nextDeadlineMs() ?? Infinity;
      this.#timers.pop(harness.nowMs)?.();
      if (dueAt(harness.core) <= harness.nowMs) harness.send({ kind: 'tick' });
      for (const machine of this.machines)
        for (const message of machine.agent.messages.splice(0)) this.obey(machine, message);
      if (this.stepOthers()) continue;
      if (this.#link.deliver() || this.#hasEvents || dueAt(this.world.core) <= harness.nowMs) {
        this.stepScheduler();
        continue;
      }
      const nextMs = Math.min(dueAt(harness.core), dueAt(this.world.core), dueAt(this.#timers));
      harness.nowMs = Math.max(harness.nowMs, Math.min(nextMs, seconds * 1000));
      if (nextMs <= seconds * 1000) continue;
      // The harness records everything, which weeks of virtual time cannot afford.
      for (const list of [harness.effects, ...harness.schedulers.map(({ history }) => history)]) list.length = 0;
      for (const map of [harness.requests, harness.answers]) map.clear();
      return;
    }
    throw new Error('the scheduler and the master keep each other busy');
  }

  stepScheduler(): void {
    this.#hasEvents = false;
    this.world.elapsedMs = this.harness.nowMs;
    this.world.settle();
  }

  /** Lets the other frameworks of a subclass handle their events. Returns whether they had any. */
  protected stepOthers(): boolean {
    return false;
  }

  protected obey(machine: Machine, { kill_task, ping, run_tasks }: MasterToAgentMessage): void {
    if (ping !== undefined && machine.outage !== 'crash') machine.agent.pong();
    if (ping?.connected === false) machine.agent.reregister();
    for (const info of run_tasks?.tasks ?? []) {
      this.digest = crc32(`${this.harness.nowMs} ${machine.agent.info.hostname} ${info.name}\n`, this.digest);
      this.launch(machine, info);
    }
    const task = this.tasks.get(kill_task?.task_id.value ?? '');
    if (task === undefined) return;
    if (kill_task?.preemption === undefined) this.#kill(task, 'killed', undefined);
    else this.#kill(task, 'preempted', 'REASON_CONTAINER_PREEMPTED');
  }

  protected launch(machine: Machine, { name, task_id: { value: id } }: mesos.TaskInfo): void {
    const job = assertPresent(this.#jobs.get(name), 'a task must have a job');
    const task: Task = { id, job, index: indexOfTask(id), machine, launchedAt: this.now };
    this.tasks.set(id, task);
    this.observer.launched(task);
    this.after(LAUNCH_SECONDS, () => {
      const labels = { labels: [failureCauseLabel('sandbox')] };
      if (machine.outage === 'break') this.#end(task, 'refused', 'TASK_FAILED', { ...LAUNCH_FAILED, labels });
      else if (job.quirk === 'typo') this.#end(task, 'failed', 'TASK_FAILED', LAUNCH_FAILED);
      if (!this.tasks.has(id) || task.isDying) return;
      task.isRunning = true;
      machine.agent.update(id, 'TASK_RUNNING');
      const seconds = job.seconds * (job.indexes ? 1 - (task.index % 5) / 8 : 1);
      this.after(Math.max(1, seconds - (this.#saved.get(`${job.id} ${task.index}`) ?? 0)), () => this.#exit(task));
    });
  }

  /** The ranks of a gang finish together, and hang if one is missing. */
  #exit(task: Task): void {
    const { id, index, job } = task;
    const ranks = job.nodes === undefined ? [task] : [...this.tasks.values()].filter((other) => other.job === job);
    if (!this.tasks.has(id) || ranks.filter(({ isDying }) => !isDying).length < (job.nodes ?? 1)) return;
    if (job.quirk === 'flaky' && (job.nodes !== undefined || index === 0) && !this.#flaked.has(job.id)) {
      this.#flaked.add(job.id);
      this.#end(task, 'failed', 'TASK_FAILED', { message: 'Command exited with status 1' });
    } else for (const rank of ranks) this.#end(rank, 'succeeded', 'TASK_FINISHED');
  }

  #kill(task: Task, outcome: TaskOutcome, reason: mesos.TaskStatus_Reason | undefined): void {
    if (task.isDying) return;
    task.isDying = true;
    const key = `${task.job.id} ${task.index}`;
    if (task.job.requeue && task.isRunning)
      this.#saved.set(key, (this.#saved.get(key) ?? 0) + this.now - task.launchedAt - LAUNCH_SECONDS);
    if (outcome === 'preempted') this.observer.preempted(task);
    this.after(task.job.quirk === 'stubborn' ? GRACE_SECONDS : 0.1, () =>
      this.#end(task, outcome, 'TASK_KILLED', { reason }),
    );
  }

  #end(task: Task, outcome: TaskOutcome, state: mesos.TaskState, more?: Partial<mesos.TaskStatus>): void {
    if (!this.tasks.delete(task.id)) return;
    this.observer.ended(task, outcome);
    if (task.machine.outage !== 'crash') task.machine.agent.update(task.id, state, more);
  }

  after(seconds: number, run: () => void): void {
    this.#timers.arm(this.harness.nowMs + Math.round(seconds * 1000), run);
  }
}

function toUnixMs(seconds: number): number {
  return START_UNIX_MS + seconds * 1000;
}

function toResources({ cpus, gpus }: Size): mesos.Resource[] {
  return [...cpusMem(cpus, cpus * MEM_PER_CPU), PORTS, ...(gpus > 0 ? [resource('gpus', gpus)] : [])];
}

function toAmounts(size: Partial<Size> = {}): Record<string, mesos.Value_Scalar> {
  return Object.fromEntries(Object.entries(size).map(([name, value]) => [name, { value }]));
}
