/**
 * Simulation around an agent core: a host whose containers outlive the agent, a checkpoint, and a master that records
 * the updates it receives. Each fault that can occur between two steps is a method; the `check*` methods assert the
 * invariants.
 */
import { expect } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import type { AgentCore } from '../../../src/daemon/agent/core/agent-core.js';
import { createAgentCore } from '../../../src/daemon/agent/core/agent-core.js';
import type {
  AgentEffect,
  AgentEvent,
  AgentToMasterMessage,
  CheckRequest,
  RecoveredContainerState,
} from '../../../src/daemon/agent/core/protocol.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import { MemoryCheckpointStore } from '../../harness/memory-checkpoint.js';
import {
  AGENT_ID,
  BOOT_ID,
  changesOf,
  containerCheckpoint,
  FRAMEWORK_ID,
  frameworkInfo,
  type MasterBody,
  runTasks,
  taskInfo,
  welcome,
} from './core-harness.js';

interface SimulatedContainer {
  readonly id: string;
  readonly taskId: string;
  state: 'making' | 'held' | 'running' | 'ended' | 'never-began';
  waitStatus?: number;
  /** CPUs that the container may currently use. */
  cpus: number;
}

interface MasterTask {
  readonly id: string;
  /** Terminal update acknowledged. */
  settled: boolean;
  killed: boolean;
  /** Whether the agent was asked to preempt the task. */
  preempted: boolean;
  /** CPUs that the master has allocated to the task. */
  cpus: number;
  /** Whether a resize request is unanswered on the current link. */
  isResizing: boolean;
  /** Distinct updates in order of their first arrival. */
  readonly updates: Map<string, mesos.TaskStatus>;
  /** Seen and not yet acknowledged. */
  readonly unacknowledged: mesos.TaskStatus[];
}

const HEALTH_CHECK = {
  type: 'TCP' as const,
  tcp: { port: 1 },
  delay_seconds: 0,
  interval_seconds: 0,
  grace_period_seconds: 0,
  consecutive_failures: 2,
};

type Resize = Extract<AgentEffect, { readonly kind: 'resize-task' }>;

/** The point in a step at which the agent crashes. */
export type CrashPoint = 'before-commit' | 'after-commit';

export class AgentSimulation {
  readonly containers = new Map<string, SimulatedContainer>();
  readonly tasks = new Map<string, MasterTask>();
  /** Number of times that each task's command was started. */
  readonly runs = new Map<string, number>();
  readonly #store = new MemoryCheckpointStore();
  readonly #failedLaunches = new Set<string>();
  /** UUIDs of all updates that were ever checkpointed. */
  readonly #durableUpdates = new Set<string>();
  #core: AgentCore | undefined;
  #events: AgentEvent[] = [];
  #monotonicMs = 0;
  #seed = 0;
  #linkUp = false;
  #crashAt: CrashPoint | undefined;
  /** Pending check requests. An agent crash discards them. */
  #checks: CheckRequest[] = [];
  /** Container resizes in progress. */
  #resizes: Resize[] = [];
  #resizeCount = 0;
  /** Number of failed health checks per task. */
  readonly #failures = new Map<string, number>();
  /** Frames of the master that the agent has not read yet. */
  #inbox: MasterBody[] = [];

  constructor() {
    this.startAgent();
  }

  startAgent(): void {
    this.#seed += 1;
    this.#core = createAgentCore({
      config: { executorShutdownGracePeriodMs: 5_000, registrationBackoffFactorMs: 1_000 },
      agentInfo: { hostname: 'h', port: 5051, resources: [] },
      version: '1.12.0',
      ip: '127.0.0.1',
      bootId: BOOT_ID,
      random: seededRandom(this.#seed * 7919),
      startedAt: this.#now(),
    });
    const checkpoint = this.#store.read();
    const containerStates = new Map<string, RecoveredContainerState>();
    const known = new Set(checkpoint.containers.map((container) => container.container_id.value));
    for (const container of [...this.containers.values()]) {
      const isUnreleased = container.state === 'making' || container.state === 'held';
      if (!known.has(container.id)) {
        // An orphan container is destroyed. It must never have run, or must have exited already.
        expect(container.state).not.toBe('running');
        if (isUnreleased) this.containers.delete(container.id);
      } else if (isUnreleased || container.state === 'never-began') {
        container.state = 'never-began';
        containerStates.set(container.id, {
          state: 'ended',
          termination: { containerId: container.id, finishedAtMs: 1 },
        });
      } else if (container.state === 'running') containerStates.set(container.id, { state: 'running', pid: 1 });
      else
        containerStates.set(container.id, {
          state: 'ended',
          termination: { containerId: container.id, waitStatus: container.waitStatus, startedAtMs: 1, finishedAtMs: 2 },
        });
    }
    this.#step({ kind: 'recovered', checkpoint, containerStates });
  }

  /** Simulates SIGKILL of the agent. */
  crash(): void {
    this.#core = undefined;
    this.#events = [];
    this.#inbox = [];
    this.#checks = [];
    // Some resizes took effect before the crash without being reported.
    for (const resize of this.#resizes.splice(0)) if ((resize.uuid[1] ?? 0) % 2 === 0) this.#applySize(resize);
    this.#losesLink();
    this.#crashAt = undefined;
  }

  get isUp(): boolean {
    return this.#core !== undefined;
  }

  crashInNextStep(point: CrashPoint): void {
    this.#crashAt = point;
  }

  connect(): void {
    if (this.#linkUp || this.#core === undefined) return;
    this.#linkUp = true;
    this.#events.push({ kind: 'link-up', welcome: welcome() });
  }

  disconnect(): void {
    if (!this.#linkUp) return;
    this.#losesLink();
    this.#inbox = [];
    this.#events.push({ kind: 'link-lost' });
  }

  launch(taskId: string, twice: boolean): void {
    if (this.#core?.view.registered !== true || !this.#linkUp || this.tasks.has(taskId)) return;
    this.tasks.set(taskId, {
      id: taskId,
      settled: false,
      killed: false,
      preempted: false,
      updates: new Map(),
      unacknowledged: [],
      ...ALLOCATED,
    });
    const order = runTasks([taskInfo(taskId, { health_check: HEALTH_CHECK })], {
      framework_info: frameworkInfo(['PARTITION_AWARE', 'TASK_KILLING_STATE']),
    });
    this.#inbox.push(...(twice ? [order, order] : [order]));
  }

  kill(taskId: string): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || !this.#linkUp || this.#core?.view.registered !== true) return;
    task.killed = true;
    this.#inbox.push({ kill_task: { framework_id: { value: FRAMEWORK_ID }, task_id: { value: taskId } } });
  }

  preempt({ id, taskId }: SimulatedContainer): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || this.#core === undefined) return;
    task.preempted = true;
    const ids = { frameworkId: FRAMEWORK_ID, executorId: taskId, containerId: id };
    this.#events.push({ kind: 'preempt', ...ids, message: 'others need it' });
  }

  /** Requests a resize. The master allocates the larger of the two sizes until the agent reports the result. */
  resize(taskId: string, cpus: number): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || task.isResizing || !this.#linkUp || this.#core?.view.registered !== true) return;
    this.#resizeCount += 1;
    task.isResizing = true;
    task.cpus = Math.max(task.cpus, cpus);
    const ids = { framework_id: { value: FRAMEWORK_ID }, task_id: { value: taskId } };
    const uuid = new Uint8Array(16).fill(this.#resizeCount);
    this.#inbox.push({ resize_task: { ...ids, uuid, resources: cpusOf(cpus) } });
  }

  /** Completes or rejects the oldest pending resize. */
  answerResize(isRefused: boolean): void {
    const resize = this.#resizes.shift();
    if (resize === undefined) return;
    if (!isRefused) this.#applySize(resize);
    const failure = isRefused ? 'in use' : undefined;
    this.#events.push({ kind: 'task-resized', uuid: resize.uuid, failure });
  }

  #applySize({ containerId, size }: Resize): void {
    const container = this.containers.get(containerId);
    if (container?.state !== 'running') return;
    container.cpus = size.requests.cpus;
    this.#checkAllocated(container);
  }

  /** No task may use what the master believes to be free. */
  #checkAllocated({ cpus, taskId }: SimulatedContainer): void {
    const booked = this.tasks.get(taskId)?.cpus ?? 0;
    expect([taskId, cpus, cpus <= booked]).toEqual([taskId, cpus, true]);
  }

  #losesLink(): void {
    this.#linkUp = false;
    for (const task of this.tasks.values()) task.isResizing = false;
  }

  acknowledge(taskId: string, twice: boolean): void {
    const task = this.tasks.get(taskId);
    const status = task?.unacknowledged.shift();
    if (task === undefined || status?.uuid === undefined || !this.#linkUp) return;
    if (isTerminal(status.state)) task.settled = true;
    const frame: MasterBody = {
      acknowledge_update: { framework_id: { value: FRAMEWORK_ID }, task_id: { value: taskId }, uuid: status.uuid },
    };
    this.#inbox.push(...(twice ? [frame, frame] : [frame]));
  }

  /** Moves a container to its next state. A container can also exit while the agent is down. */
  progress(container: SimulatedContainer, waitStatus: number): void {
    switch (container.state) {
      case 'making':
        if (this.#core === undefined) return;
        container.state = 'held';
        this.#events.push({ kind: 'container-starting', checkpoint: containerCheckpoint(container.id) });
        break;
      case 'running':
        this.#endContainer(container, waitStatus);
        break;
      default:
    }
  }

  /** Completes the oldest pending check. */
  answerCheck(succeeded: boolean): void {
    const check = this.#checks.shift();
    if (check === undefined) return;
    const taskId = check.task.task_id.value;
    if (!succeeded) this.#failures.set(taskId, (this.#failures.get(taskId) ?? 0) + 1);
    const { containerId, kind } = check;
    this.#events.push({
      kind: 'check-ended',
      containerId,
      taskId,
      check: kind,
      result: { kind: 'connected', succeeded },
    });
  }

  /** Fails a container launch with a host error. */
  failLaunch(container: SimulatedContainer): void {
    if (container.state !== 'making' || this.#core === undefined) return;
    this.containers.delete(container.id);
    this.#failedLaunches.add(container.taskId);
    this.#events.push({ kind: 'container-launch-failed', containerId: container.id, message: 'no luck' });
  }

  /** Advances the clock by `ms`, then processes all pending events in one batch. */
  run(ms: number): void {
    this.#monotonicMs += ms;
    if (this.#core === undefined) return;
    const frames = this.#inbox.map(
      (body): AgentEvent => ({
        kind: 'frame',
        frame: { ...body, channel: 1, sequence: 1, term: 1 },
      }),
    );
    this.#inbox = [];
    const events = [...this.#events, ...frames];
    this.#events = [];
    this.#step(...events, { kind: 'tick' });
  }

  /** Runs until the agent is up and connected, and every task is terminal and acknowledged. */
  settle(): void {
    this.#crashAt = undefined;
    if (this.#core === undefined) this.startAgent();
    this.agreeOnSizes();
    for (let round = 0; round < 200; round++) {
      this.connect();
      for (const container of [...this.containers.values()])
        if (!this.#hasToKill(container)) this.progress(container, 0);
      this.run(1_000);
      for (const task of this.tasks.values()) while (task.unacknowledged.length > 0) this.acknowledge(task.id, false);
      if ([...this.tasks.values()].every((task) => task.settled) && this.#inbox.length === 0) break;
    }
    this.run(1_000);
  }

  /** Completes pending resizes, then asserts that master, agent and host agree on the size of each task. */
  agreeOnSizes(): void {
    this.#crashAt = undefined;
    if (this.#core === undefined) this.startAgent();
    for (let round = 0; round < 6; round++) {
      this.connect();
      this.run(20);
      while (this.#resizes.length > 0) this.answerResize(false);
    }
    const known = this.#core?.view.frameworks.get(FRAMEWORK_ID)?.tasks;
    for (const container of this.containers.values()) {
      const task = known?.get(container.taskId);
      if (container.state !== 'running' || task === undefined || this.#core?.view.registered !== true) continue;
      const cpus = task.info.resources?.[0]?.scalar?.value;
      expect([container.taskId, cpus, this.tasks.get(container.taskId)?.cpus]).toEqual([
        container.taskId,
        container.cpus,
        container.cpus,
      ]);
    }
  }

  /** Whether the agent has checkpointed a kill intent. It must then kill the container without the test's help. */
  #hasToKill({ id, state }: SimulatedContainer): boolean {
    return (
      state === 'running' &&
      this.#store
        .read()
        .executors.some(({ container_id, kill_intent }) => container_id.value === id && kill_intent !== undefined)
    );
  }

  /** Asserts the invariants that hold once the simulation is quiescent. */
  checkFinalState(): void {
    for (const task of this.tasks.values()) this.#checkTask(task);
    const live = [...this.containers.values()].filter(({ state }) => state !== 'ended' && state !== 'never-began');
    expect(live).toEqual([]);
    expect(this.#store.read()).toMatchObject({ frameworks: [], tasks: [], updates: [], containers: [] });
    expect(this.#core?.view.pendingUpdates).toBe(0);
    expect(this.#core?.nextDeadlineMs()).toBeGreaterThan(0);
  }

  #checkTask(task: MasterTask): void {
    const statuses = [...task.updates.values()];
    // Health checks repeat TASK_RUNNING, so collapse consecutive equal states.
    const states = statuses.map(({ state }) => state).filter((state, i) => state !== statuses[i - 1]?.state);
    const diedOfHealth = statuses.some(({ healthy, state }) => healthy === false && isTerminal(state));
    if (diedOfHealth) expect(this.#failures.get(task.id)).toBeGreaterThanOrEqual(HEALTH_CHECK.consecutive_failures);
    task.killed ||= diedOfHealth;
    const order = ['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLING'];
    const ends = states.filter(isTerminal);
    expect([task.id, states.slice(0, states.length - ends.length)]).toEqual([
      task.id,
      order.filter((state) => states.includes(state as mesos.TaskState)),
    ]);
    // TASK_DROPPED for a task that never arrived may be repeated after a restart; other terminal states may not.
    const isUnknown = ends.every((state) => state === 'TASK_DROPPED');
    expect([task.id, isUnknown ? 1 : ends.length]).toEqual([task.id, 1]);
    expect([task.id, (this.runs.get(task.id) ?? 0) <= 1]).toEqual([task.id, true]);
    this.#checkTerminalState(task, ends[0]);
  }

  /** Asserts that the reported terminal state matches what happened on the host. */
  #checkTerminalState(task: MasterTask, end: mesos.TaskState | undefined): void {
    const ran = [...this.containers.values()].find(({ state, taskId }) => state === 'ended' && taskId === task.id);
    if (end === 'TASK_GONE') {
      expect([task.id, task.preempted, ran?.waitStatus === 0]).toEqual([task.id, true, false]);
      return;
    }
    // A task that never ran was killed or never arrived. It may be TASK_FAILED only if its launch failed.
    const without = this.#failedLaunches.has(task.id) ? ['TASK_FAILED'] : [];
    if (ran === undefined) expect([...without, 'TASK_DROPPED', 'TASK_KILLED']).toContain(end);
    else if (!task.killed)
      expect([task.id, end]).toEqual([task.id, ran.waitStatus === 0 ? 'TASK_FINISHED' : 'TASK_FAILED']);
    else expect(['TASK_FINISHED', 'TASK_FAILED', 'TASK_KILLED']).toContain(end);
    if (end === 'TASK_KILLED') expect(task.killed).toBe(true);
  }

  #now() {
    return { monotonicMs: this.#monotonicMs, unixMs: 1_700_000_000_000 + this.#monotonicMs };
  }

  #step(...events: AgentEvent[]): void {
    const effects = this.#core?.step(events, this.#now()) ?? [];
    const crashAt = this.#crashAt;
    for (const effect of effects) if (effect.type === 'now') this.#perform(effect);
    if (crashAt === 'before-commit') {
      this.crash();
      return;
    }
    const changes = changesOf(effects);
    this.#store.write(changes);
    for (const change of changes)
      if (change.kind === 'put-update') this.#durableUpdates.add(uuidText(change.update.status.uuid));
    if (crashAt === 'after-commit') {
      this.crash();
      return;
    }
    for (const effect of effects) if (effect.type === 'afterPersist') this.#perform(effect);
  }

  #perform(effect: AgentEffect): void {
    if (effect.type === 'persist') return;
    if (effect.kind === 'launch') {
      const { containerId: id, task } = effect.launch;
      this.containers.set(id, { id, taskId: task.task_id.value, state: 'making', cpus: 1 });
    } else if (effect.kind === 'check') this.#checks.push(effect.check);
    else if (effect.kind === 'resize-task') this.#resizes.push(effect);
    else if (effect.kind === 'resize-container') {
      const container = this.containers.get(effect.containerId);
      if (container?.state === 'running') container.cpus = effect.size.requests.cpus;
    } else if (effect.kind === 'send') this.#onFrame(effect.frame);
    else if (effect.kind === 'reconnect') this.disconnect();
    else if ('containerId' in effect) this.#onContainerEffect(effect.kind, this.containers.get(effect.containerId));
  }

  #onContainerEffect(kind: AgentEffect['kind'], container: SimulatedContainer | undefined): void {
    if (container === undefined) return;
    const isUnreleased = container.state === 'making' || container.state === 'held';
    if (kind === 'abort-launch' && isUnreleased) {
      this.containers.delete(container.id);
      this.#events.push({ kind: 'container-launch-failed', containerId: container.id, message: 'given up' });
    } else if (kind === 'release-launch' && container.state === 'held') {
      const known = this.#store.read().containers.some(({ container_id: id }) => id.value === container.id);
      expect([container.taskId, known]).toEqual([container.taskId, true]);
      container.state = 'running';
      this.runs.set(container.taskId, (this.runs.get(container.taskId) ?? 0) + 1);
      this.#events.push({ kind: 'container-launched', containerId: container.id, pid: 1 });
    } else if (kind === 'terminate-container')
      this.#events.push({ kind: 'container-signalled', containerId: container.id });
    else if (kind === 'destroy-container' && container.state === 'running') this.#endContainer(container, 9);
  }

  #endContainer(container: SimulatedContainer, waitStatus: number): void {
    container.state = 'ended';
    container.waitStatus = waitStatus;
    this.#events.push({ kind: 'container-terminated', termination: { containerId: container.id, waitStatus } });
  }

  #onFrame(frame: AgentToMasterMessage): void {
    if (!this.#linkUp) return;
    const { master_info: masterInfo } = welcome();
    if (frame.register !== undefined || frame.reregister !== undefined)
      this.#inbox.push({ registered: { agent_id: { value: AGENT_ID }, master_info: masterInfo, reregistered: true } });
    if (frame.reregister !== undefined || frame.register !== undefined)
      this.#reconcile(new Set(frame.reregister?.tasks?.map((task) => task.task_id.value)));
    for (const task of frame.reregister?.tasks ?? []) this.#takeSize(task.task_id, task.resources);
    const resized = frame.task_resized;
    if (resized !== undefined) this.#takeSize(resized.task_id, resized.resources);
    const status = frame.status_update?.status;
    if (status !== undefined) this.#onStatus(status);
  }

  #takeSize({ value: taskId }: mesos.TaskID, resources: readonly mesos.Resource[] = []): void {
    const task = this.tasks.get(taskId);
    if (task === undefined) return;
    task.isResizing = false;
    task.cpus = resources[0]?.scalar?.value ?? task.cpus;
    for (const container of this.containers.values())
      if (container.taskId === taskId && container.state === 'running') this.#checkAllocated(container);
  }

  #reconcile(reported: ReadonlySet<string>): void {
    const missing = [...this.tasks.values()].filter((task) => !task.settled && !reported.has(task.id));
    this.#inbox.push({
      reconcile_tasks: {
        tasks: missing.map(({ id }) => ({
          framework_id: { value: FRAMEWORK_ID },
          task_id: { value: id },
          partition_aware: true,
        })),
      },
    });
  }

  #onStatus(status: mesos.TaskStatus): void {
    const task = this.tasks.get(status.task_id.value);
    // The agent may respond to a kill for a completed task, which the master no longer tracks.
    if (task === undefined) return;
    const key = uuidText(status.uuid);
    if (status.state !== 'TASK_DROPPED')
      expect([status.state, this.#durableUpdates.has(key)]).toEqual([status.state, true]);
    if (!(task.settled && status.state === 'TASK_DROPPED') && !task.updates.has(key)) task.updates.set(key, status);
    if (!task.unacknowledged.some(({ uuid }) => uuidText(uuid) === key)) task.unacknowledged.push(status);
  }
}

const ALLOCATED = { cpus: 1, isResizing: false };

function cpusOf(value: number): mesos.Resource[] {
  return [{ name: 'cpus', type: 'SCALAR', scalar: { value } }];
}

function uuidText(uuid: Uint8Array | undefined): string {
  return Buffer.from(uuid ?? []).toString('hex');
}
