/**
 * A simulated cluster in virtual time, around the real core and the real placement. Tasks start, answer checks and stop according to their
 * program. It records what is true of each task, so that the invariants do not depend on what the core believes.
 */
import { assertPresent } from '../../../../src/base/assert.js';
import { seededRandom } from '../../../../src/base/random.js';
import { type TimerHandle, Timers } from '../../../../src/base/timers.js';
import type {
  ProbeResult,
  ProbeTarget,
  ServicesEffect,
  ServicesEvent,
} from '../../../../src/services/core/protocol/protocol.js';
import { JobScheduler } from '../../../../src/services/jobs/job-scheduler.js';
import { matchOffersInTimeSlices } from '../../../../src/services/placement/matching/match-offers.js';
import type { SchedulerAgent } from '../../../../src/services/placement/scheduler-agent.js';
import { appIdFromInstanceId, parseTaskId } from '../../../../src/services/records/instance-id.js';
import { assignServicePorts } from '../../../../src/services/spec/network/service-ports.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../../src/wire/task-state.js';
import { buildKillUsageLabels } from '../../../../src/wire/usage.js';
import { secretVariablesOf } from '../fake-secrets.js';
import { ServicesSimulation, type ServicesSimulationOptions } from '../services-simulation.js';
import { CHECK_TIMING, WRONG_COMMAND, WRONG_PATH } from './definitions.js';
import { JobTasks } from './job-tasks.js';
import { AGENT_NAMES, AGENTS, type AgentName, type Program } from './scenario.js';

export interface Task {
  readonly id: string;
  readonly instanceId: string;
  readonly appId: string;
  readonly agent: AgentName;
  readonly program: Program;
  readonly build: number;
  readonly secretVersion: number | undefined;
  readonly hasBadSecret: boolean;
  /** MARATHON_APP_VERSION. As in Marathon, constraints only count tasks that share it. */
  readonly configuration: string;
  /** The command of the health check that the agent runs. */
  readonly checkCommand: string | undefined;
  runningSinceMs?: number;
  /** The task fails its checks until this time. */
  flapsUntilMs?: number;
  /** True once the agent has begun to stop the task. */
  isStopping?: boolean;
  /** True if the task's agent has been unreachable, so the scheduler may have replaced the task. */
  wasLost?: boolean;
  isPulling?: boolean;
  /** The cores that the task is using, which its agent reports if it is killed. */
  cpus?: number;
  agentCheckFailures: number;
}

/** `recovering`: the agent and its tasks are fine, but it has not re-registered with the new master yet. */
export type AgentState = 'active' | 'lost' | 'recovering' | 'drained' | 'maintenance' | 'deactivated' | 'removed';

export interface Observer {
  /** Called before the task is added to `tasks`. */
  launching(task: Task): void;
  effect(effect: ServicesEffect): void;
  /** Called after each step of the core, before its effects are performed. */
  stepped(): void;
}

export interface LiveClusterOptions extends Pick<ServicesSimulationOptions, 'Core'> {
  readonly stopSeconds: number;
  readonly observer: Observer;
}

const CHECK_MS = CHECK_TIMING.intervalSeconds * 1000;
const START_MS = 1_000;
/** A slow pull reports progress at this interval, and takes longer than the launch timeout. */
const PULL_UPDATE_MS = 60_000;
const PULL_UPDATES = 6;
/** The time from a partition until the master marks the agent unreachable. */
const PING_TIMEOUT_MS = 15_000;
const RECOVERY_MS = 12_000;
const MAINTENANCE_NOTICE_MS = 120_000;
const OTHER_RESOURCES: readonly mesos.Resource[] = [
  { name: 'mem', type: 'SCALAR', scalar: { value: 100_000 } },
  { name: 'disk', type: 'SCALAR', scalar: { value: 100_000 } },
  { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 31_000, end: 31_099 }] } },
];

export class LiveCluster {
  readonly world: ServicesSimulation;
  readonly jobs: JobTasks;
  readonly states = new Map<AgentName, AgentState>();
  /** The next task that is launched pulls its image slowly. */
  hasSlowPull = false;
  readonly #options: LiveClusterOptions;
  readonly #tasks = new Map<string, Task>();
  readonly #facts = new Map<AgentName, SchedulerAgent>();
  readonly #probes = new Map<string, ProbeTarget>();
  readonly #agenda = new Timers<() => void>();
  /** The pending transition of each agent. */
  readonly #transitions = new Map<AgentName, TimerHandle>();

  constructor(options: LiveClusterOptions) {
    this.#options = options;
    this.world = new ServicesSimulation({
      ...options,
      core: { match: matchOffersInTimeSlices, assignServicePorts },
      jobs: () => new JobScheduler({ random: seededRandom(1), nextDue }),
      arrange: (events) => [events.map(withOtherResources)],
      onEffect: (effect) => this.#perform(effect),
      onStep: (step) => {
        step();
        options.observer.stepped();
      },
    });
    this.jobs = new JobTasks(this.world);
    this.world.cluster.dying = new Set();
    for (const name of AGENT_NAMES) {
      this.world.cluster.addAgent(name, AGENTS[name].size === 'small' ? 1.5 : 1000, { rack: AGENTS[name].rack });
      this.#setState(name, 'active');
    }
    this.#runChecks();
  }

  get nowMs(): number {
    return this.world.elapsedMs;
  }

  /** Returns the tasks of an app that have not ended, including those on lost agents. */
  tasksOf(appId: string): readonly Task[] {
    return [...this.#tasks.values()].filter((task) => task.appId === appId);
  }

  task(id: string): Task | undefined {
    return this.#tasks.get(id);
  }

  advance(ms: number): void {
    const { world } = this;
    const endMs = this.nowMs + ms;
    do {
      world.settle();
      const due = [endMs, this.#agenda.nextDeadlineMs() ?? endMs, world.core.nextDeadlineMs() ?? endMs];
      world.advance(Math.min(...due) - this.nowMs);
      for (let run = this.#agenda.pop(this.nowMs); run !== undefined; run = this.#agenda.pop(this.nowMs)) run();
    } while (this.nowMs < endMs);
    world.settle();
  }

  #after(ms: number, run: () => void): TimerHandle {
    return this.#agenda.arm(this.nowMs + ms, run);
  }

  /* -------------------------------------------------------------- agents */

  lose(name: AgentName): void {
    this.#setState(name, 'lost');
    this.#agent(name).standing = 'silent';
    for (const task of this.#tasksOn(name)) task.wasLost = true;
    this.#transitions.set(
      name,
      this.#after(PING_TIMEOUT_MS, () => this.#markUnreachable(name)),
    );
  }

  /**
   * The master also reports tasks that terminated during the partition as unreachable, because it has not received
   * their updates.
   */
  #markUnreachable(name: AgentName): void {
    const { cluster } = this.world;
    cluster.loseAgent(name, 'unreachable');
    this.#publish(name, { ...assertPresent(this.#facts.get(name), name), isUnreachable: true });
    const ended = [...cluster.tasks.values()].filter(({ agentId, state }) => agentId === name && isTerminal(state));
    if (ended.length > 0) cluster.reconcile(ended.map(({ agentId, id }) => ({ taskId: id, agentId })));
  }

  drain(name: AgentName): void {
    this.#setState(name, 'drained');
    this.#agent(name).standing = 'draining';
    for (const task of this.#tasksOn(name)) this.#stop(task, { reason: 'REASON_AGENT_DRAINING' });
  }

  deactivate(name: AgentName): void {
    this.#setState(name, 'deactivated');
    this.#agent(name).standing = 'draining';
  }

  /** Removes the agent with its tasks. `restore` then adds it as an empty agent. */
  remove(name: AgentName): void {
    this.#agenda.cancel(this.#transitions.get(name));
    this.states.set(name, 'removed');
    this.#facts.delete(name);
    for (const { id } of this.#tasksOn(name)) this.#tasks.delete(id);
    this.world.cluster.loseAgent(name, 'gone');
    this.world.post({ kind: 'agents', changed: [], gone: [name], isWhole: false });
  }

  maintain(name: AgentName): void {
    this.#setState(name, 'maintenance');
  }

  restore(name: AgentName): void {
    const before = this.states.get(name);
    this.#setState(name, 'active');
    if (before === 'lost' || before === 'recovering') this.world.cluster.returnAgent(name);
    else this.#agent(name).standing = 'registered';
  }

  /** Another process becomes the scheduler. `late` re-registers some seconds afterwards. */
  takeOver(late?: AgentName): void {
    if (late !== undefined) {
      this.#setState(late, 'recovering');
      this.#agent(late).standing = 'silent';
      this.#transitions.set(
        late,
        this.#after(RECOVERY_MS, () => this.restore(late)),
      );
    }
    this.#probes.clear();
    this.world.replaceScheduler();
    this.world.post({ kind: 'agents', changed: [...this.#facts.values()], gone: [], isWhole: true });
  }

  #setState(name: AgentName, state: AgentState): void {
    this.#agenda.cancel(this.#transitions.get(name));
    this.states.set(name, state);
    const facts: SchedulerAgent = {
      id: name,
      host: name,
      attributes: this.#agent(name).attributes,
      isDraining: state === 'drained' || state === 'deactivated',
      isAway: state === 'lost' || state === 'recovering' || undefined,
      unavailableAt: state === 'maintenance' ? this.world.unixMs + MAINTENANCE_NOTICE_MS : undefined,
    };
    this.#publish(name, facts);
  }

  #publish(name: AgentName, facts: SchedulerAgent): void {
    this.#facts.set(name, facts);
    this.jobs.setConnected(name, facts.isAway !== true);
    this.world.post({ kind: 'agents', changed: [facts], gone: [], isWhole: false });
  }

  #agent(name: AgentName) {
    return assertPresent(this.world.cluster.agents.get(name), name);
  }

  #tasksOn(name: AgentName): readonly Task[] {
    return [...this.#tasks.values()].filter(({ agent }) => agent === name);
  }

  /* -------------------------------------------------------------- tasks */

  finish(task: Task): void {
    this.#update(task, 'TASK_FINISHED');
  }

  crash(task: Task): void {
    this.#update(task, 'TASK_FAILED', { message: 'Command exited with status 1' });
  }

  #update(task: Task, state: mesos.TaskState, more: Partial<mesos.TaskStatus> = {}): void {
    if (isTerminal(state)) this.#tasks.delete(task.id);
    this.world.cluster.update(task.id, state, more);
  }

  #perform(effect: ServicesEffect): void {
    this.#options.observer.effect(effect);
    if (effect.kind === 'probe') this.#probes.set(effect.target.instanceId, effect.target);
    if (effect.kind === 'accept')
      for (const info of effect.operations.flatMap(({ launch }) => launch?.task_infos ?? [])) {
        if (this.jobs.owns(info)) this.#after(0, () => this.jobs.start(info));
        else this.#launch(info);
      }
    if (effect.kind === 'kill') this.jobs.kill(effect.taskId);
    const killed = effect.kind === 'kill' ? this.#tasks.get(effect.taskId) : undefined;
    if (killed !== undefined && this.#facts.get(killed.agent)?.isAway !== true) this.#stop(killed);
  }

  #launch({ agent_id, command, health_check, task_id: { value: id } }: mesos.TaskInfo): void {
    const agent = agent_id.value as AgentName;
    const variable = (name: string) => command?.environment?.variables?.find((it) => it.name === name)?.value ?? '';
    const { instanceId } = assertPresent(parseTaskId(id), id);
    const [secret] = secretVariablesOf({ command }).map((name) => this.world.secrets.resolve(name));
    const task: Task = {
      id,
      instanceId,
      appId: appIdFromInstanceId(instanceId),
      agent,
      program: (command?.value === 'good' ? (secret?.value ?? 'good') : command?.value) as Program,
      secretVersion: secret?.version,
      hasBadSecret: secret !== undefined && secret.value !== 'good',
      build: Number(variable('BUILD')),
      configuration: variable('MARATHON_APP_VERSION'),
      checkCommand: health_check?.command?.value,
      agentCheckFailures: 0,
      isPulling: this.hasSlowPull,
    };
    // The master drops a launch for an agent that is not registered.
    if (this.#agent(agent).standing !== 'registered') return;
    this.#options.observer.launching(task);
    this.#tasks.set(id, task);
    this.#after(START_MS, () => this.#start(task, task.isPulling === true ? PULL_UPDATES : 0));
    this.hasSlowPull = false;
  }

  #start(task: Task, updatesLeft: number): void {
    if (task.isStopping === true || !this.#tasks.has(task.id)) return;
    task.isPulling = updatesLeft > 0;
    if (task.isPulling) {
      this.#update(task, 'TASK_STARTING', { message: `Downloading image: ${PULL_UPDATES - updatesLeft} GB so far` });
      this.#after(PULL_UPDATE_MS, () => this.#start(task, updatesLeft - 1));
    } else if (task.program === 'crashing') this.crash(task);
    else {
      task.runningSinceMs = this.nowMs;
      this.#update(task, 'TASK_RUNNING');
    }
  }

  #stop(task: Task, more: Partial<mesos.TaskStatus> = {}): void {
    if (task.isStopping === true) return;
    task.isStopping = true;
    const ms = task.runningSinceMs === undefined ? 0 : this.#options.stopSeconds * 1000;
    const labels = buildKillUsageLabels(task.id, task.cpus);
    this.#after(ms, () =>
      this.#update(task, 'TASK_KILLED', labels.length > 0 ? { ...more, labels: { labels } } : more),
    );
  }

  /* -------------------------------------------------------------- checks */

  #isWell({ flapsUntilMs = 0, program }: Task): boolean {
    return program === 'good' && flapsUntilMs <= this.nowMs;
  }

  #runChecks(): void {
    const results: ProbeResult[] = [];
    for (const task of this.#tasks.values()) {
      if (task.runningSinceMs === undefined) continue;
      if (task.checkCommand !== undefined && task.isStopping !== true) this.#runAgentCheck(task, task.runningSinceMs);
      const target = this.#probes.get(task.instanceId);
      if (target !== undefined && target.incarnation === parseTaskId(task.id)?.incarnation)
        for (const check of target.checks) results.push(this.#probe(task, target, check));
    }
    if (results.length > 0) this.world.post({ kind: 'probed', results });
    this.#after(CHECK_MS, () => this.#runChecks());
  }

  #probe(
    task: Task,
    { incarnation, instanceId }: ProbeTarget,
    { check, definition }: ProbeTarget['checks'][number],
  ): ProbeResult {
    const probed = { instanceId, incarnation, check };
    if (this.states.get(task.agent) === 'lost') return { ...probed, isGood: false, cause: 'connection timed out' };
    if (this.#isWell(task) && definition.path !== WRONG_PATH) return { ...probed, isGood: true, status: 200 };
    const status = definition.path === WRONG_PATH ? 404 : 500;
    return { ...probed, isGood: false, status, cause: `status ${status}` };
  }

  /** As in Mesos, the agent reports changes and failures, ignores failures in the grace period, and kills the task itself. */
  #runAgentCheck(task: Task, runningSinceMs: number): void {
    const wasHealthy = this.world.cluster.tasks.get(task.id)?.healthy;
    if (this.#isWell(task) && task.checkCommand !== WRONG_COMMAND) {
      task.agentCheckFailures = 0;
      if (wasHealthy !== true) this.#update(task, 'TASK_RUNNING', { healthy: true });
      return;
    }
    if (wasHealthy === undefined && this.nowMs - runningSinceMs < CHECK_TIMING.gracePeriodSeconds * 1000) return;
    const failure = { healthy: false, reason: 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED' } as const;
    this.#update(task, 'TASK_RUNNING', failure);
    if (++task.agentCheckFailures <= CHECK_TIMING.maxConsecutiveFailures) return;
    // The flapping now lasts until the task has ended, because a task that is being stopped is not checked again.
    if (task.flapsUntilMs !== undefined && task.flapsUntilMs > this.nowMs) task.flapsUntilMs = Number.POSITIVE_INFINITY;
    this.#stop(task, { healthy: false });
  }
}

/** The fake cluster only accounts for CPUs, but the real placement also needs memory, disk and ports. */
function withOtherResources(event: ServicesEvent): ServicesEvent {
  if (event.kind !== 'offers') return event;
  const offers = event.offers.map((offer) => ({
    ...offer,
    resources: [...(offer.resources ?? []), ...OTHER_RESOURCES],
  }));
  return { ...event, offers };
}
