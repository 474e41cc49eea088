/**
 * Simulation of an agent core with minimal executors, containers and master. Each event that can occur between two
 * steps is a method. `settle` runs everything to completion, and `checkFinalState` asserts the final invariants.
 */
import { expect } from 'vitest';
import type {
  AgentEffect,
  OutgoingDriverEvent,
  RecoveredContainerState,
} from '../../../src/daemon/agent/core/protocol.js';
import type * as executor from '../../../src/wire/gen/executor.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import {
  AGENT_ID,
  CoreHarness,
  containerCheckpoint,
  FRAMEWORK_ID,
  runTasks,
  taskInfo,
  welcome,
} from './core-harness.js';

const framework_id = { value: FRAMEWORK_ID };

/** The default executor, which runs task groups and has no process of its own. */
export const BUILT_IN = 'built-in';

/** Executors with a v0 driver. `REPLAYING_DRIVER` also replays acknowledged updates. */
export const DRIVER = 'driver';
export const REPLAYING_DRIVER = 'hoarder';

/** Additional state of an executor with a v0 driver. */
interface Driver {
  readonly containerId: string;
  hasRegistered: boolean;
  /** Whether messages to the driver are being lost without the agent having noticed yet. */
  dropsMessages: boolean;
  /** Reregistration messages in flight. */
  readonly reregistrations: executor.Call_Subscribe[];
  /** The complete history of tasks received, kills received and updates created. */
  readonly launched: Set<string>;
  readonly killed: Set<string>;
  readonly createdUpdates: executor.Call_Update[];
}

/** The process in a container. Like every executor, it retains unacknowledged tasks and updates. */
interface Program {
  readonly executorId: string;
  /** The task ID if this is the process of a group task, which does not connect to the agent. */
  readonly taskId: string | undefined;
  state: 'held' | 'running' | 'over';
  stream: number | undefined;
  readonly driver: Driver | undefined;
  readonly tasks: Map<string, mesos.TaskInfo>;
  readonly live: Set<string>;
  readonly updates: Map<string, executor.Call_Update>;
}

export class ExecutorSimulation {
  #agent = new CoreHarness();
  #isLinked = true;
  #ids = 0;
  #boots = 1;
  readonly #programs = new Map<string, Program>();
  /** Executors that the master knows. */
  #knownExecutors = new Set<string>();
  /** Distinct terminal updates sent for each task, by UUID. */
  readonly #terminalUpdates = new Map<string, Map<string, mesos.TaskState>>();
  /** Tasks whose terminal update was acknowledged, which the master no longer tracks. */
  readonly #settled = new Set<string>();
  readonly #unacknowledged: mesos.TaskStatus[] = [];
  /** Group tasks whose process has started. */
  readonly #begun = new Set<string>();
  /** UUIDs of updates whose acknowledgement reached the agent. */
  readonly #acknowledged = new Set<string>();
  /** Timestamp of the latest forwarded driver update for each task. */
  readonly #newest = new Map<string, number>();
  readonly #driverUpdates = new Set<string>();
  readonly #killed = new Set<string>();

  /** Launches `count` tasks. Several tasks form a group. */
  run(executorId: string, count: number): void {
    if (!this.#isLinked) return;
    const ids = Array.from({ length: count }, () => `t${++this.#ids}`);
    const isBuiltIn = executorId === BUILT_IN;
    const kind = isBuiltIn ? ({ type: 'DEFAULT' } as const) : { command: { value: 'p' } };
    const info = { executor_id: { value: executorId }, framework_id, ...kind };
    const launch_executor = !this.#knownExecutors.has(executorId);
    this.#knownExecutors.add(executorId);
    for (const id of ids) this.#terminalUpdates.set(id, new Map());
    const tasks = ids.map((id) => taskInfo(id, { ...(isBuiltIn ? {} : { command: undefined }), executor: info }));
    this.#frame(runTasks(tasks, { executor: info, launch_executor, group: isBuiltIn || count > 1 }));
  }

  /** With `maxGraceMs`, the kill is a preemption. */
  kill(pick: number, maxGraceMs?: number): void {
    const live = [...this.#terminalUpdates.keys()].filter((id) => !this.#settled.has(id));
    const id = live[pick % Math.max(1, live.length)];
    if (!this.#isLinked || id === undefined) return;
    this.#killed.add(id);
    const preemption = maxGraceMs === undefined ? undefined : { message: 'Preempted', max_grace_ms: maxGraceMs };
    this.#frame({ kill_task: { framework_id, task_id: { value: id }, preemption } });
  }

  shutdown(executorId: string): void {
    if (this.#isLinked) this.#frame({ shutdown_executor: { framework_id, executor_id: { value: executorId } } });
  }

  /** Starts a drain, which lasts until a master registers the agent without repeating it. */
  drain(ms: number): void {
    if (this.#isLinked) this.#frame({ drain_agent: { config: { max_grace_period: { nanoseconds: ms * 1e6 } } } });
  }

  /** Shuts down the framework. No updates are expected for its tasks afterwards. */
  removeFramework(): void {
    this.join();
    this.#terminalUpdates.clear();
    this.#unacknowledged.length = 0;
    this.#frame({ shutdown_framework: { framework_id } });
  }

  /** Advances one container: its process starts, subscribes, sends a status update or exits. */
  progress(pick: number): void {
    const [id, program] = this.#pick(pick);
    if (program === undefined) return;
    if (program.state === 'held') this.#post({ kind: 'container-starting', checkpoint: containerCheckpoint(id) });
    else if (program.taskId !== undefined) this.#end(id, program, pick % 3 === 0 ? 1 << 8 : 0);
    else if (program.driver !== undefined) this.#drive(program, program.driver, pick);
    else if (program.stream === undefined) this.#subscribe(program);
    else this.#sendUpdate(program, pick);
  }

  /** Breaks an executor's connection. With a v0 driver, the agent only notices on the next call of this method. */
  breakConnection(pick: number): void {
    const [, program] = this.#pick(pick);
    if (program?.driver?.dropsMessages === true) this.#reportDisconnect(program, program.driver);
    else if (program?.driver?.hasRegistered === true) program.driver.dropsMessages = true;
    if (program?.stream === undefined) return;
    const id = program.stream;
    program.stream = undefined;
    this.#post({ kind: 'executor-stream-closed', id });
  }

  /** Terminates a process regardless of its tasks. */
  end(pick: number): void {
    const [id, program] = this.#pick(pick);
    if (program?.state === 'running') this.#end(id, program);
  }

  acknowledge(): void {
    const status = this.#unacknowledged.shift();
    if (status === undefined || !this.#isLinked) return;
    if (isTerminal(status.state)) this.#settled.add(status.task_id.value);
    this.#acknowledged.add(textOf(status.uuid));
    this.#agent.acknowledge(status);
    this.#react();
  }

  unlink(): void {
    if (!this.#isLinked) return;
    this.#post({ kind: 'link-lost' });
    this.#isLinked = false;
  }

  /** Reregisters the agent. If `pick` is odd, a process exits between the registration and its response. */
  join(pick = 0): void {
    if (this.#isLinked) return;
    this.#isLinked = true;
    this.#post({ kind: 'link-up', welcome: welcome() });
    this.wait(0);
    if (pick % 2 === 1) this.end(pick);
    const { master_info } = welcome();
    this.#frame({ registered: { agent_id: { value: AGENT_ID }, master_info, reregistered: true } });
  }

  wait(ms: number): void {
    this.#agent.advance(ms);
    this.#react();
  }

  /**
   * Restarts the agent. Containers that had not started never do. If `pick` is 8 or more, processes exit in different
   * ways while the agent is down; 15 also reboots the host.
   */
  restart(pick = 0): void {
    const containerStates = new Map<string, RecoveredContainerState>();
    if (pick === 15) this.#boots++;
    for (const [id, program] of this.#programs) {
      program.stream = undefined;
      if (program.driver !== undefined) program.driver.dropsMessages = false;
      program.driver?.reregistrations.splice(0);
      const recovered =
        pick === 15 ? undefined : recoveredStateOf(id, program, pick < 8 ? 0 : pick + containerStates.size);
      if (recovered !== undefined) containerStates.set(id, recovered);
      if (program.state === 'held') this.#programs.delete(id);
      else if (recovered?.state !== 'running') program.state = 'over';
    }
    this.#isLinked = true;
    this.#agent = this.#agent.restart({ containerStates, seed: ++this.#ids + 2, bootId: `boot-${this.#boots}` });
    this.#react();
  }

  /** Restores all driver connections, then asserts that no driver missed a launch, kill or acknowledgement. */
  checkDrivers(): void {
    const programs = [...this.#programs.values()];
    for (const program of programs)
      if (program.driver?.dropsMessages === true) this.#reportDisconnect(program, program.driver);
    for (let round = 0; round < 20; round++) {
      for (const program of programs)
        while (program.driver?.reregistrations.length) this.#return(program, program.driver);
      this.wait(250);
    }
    for (const { driver, executorId, state, updates } of programs) {
      const executor = this.#agent.core.view.frameworks.get(FRAMEWORK_ID)?.executors.get(executorId);
      if (driver?.hasRegistered !== true || state !== 'running') continue;
      expect([...updates.values()]).toEqual([]);
      for (const { state, taskId } of executor?.tasks.values() ?? []) {
        const isEnding = this.#agent.store
          .read()
          .executors.some((row) => row.container_id.value === driver.containerId && row.kill_intent);
        if (isTerminal(state) || isEnding) continue;
        expect(driver.launched).toContain(taskId);
        if (this.#killed.has(taskId)) expect(driver.killed).toContain(taskId);
      }
    }
  }

  settle(): void {
    this.join();
    for (let round = 0; round < 100 && !this.#isQuiescent(); round++) {
      for (const id of this.#knownExecutors) this.shutdown(id);
      for (let i = 0; i < this.#programs.size; i++) this.progress(i);
      this.wait(2_000);
      while (this.#unacknowledged.length > 0) this.acknowledge();
    }
  }

  #isQuiescent(): boolean {
    return this.#knownExecutors.size === 0 && this.#agent.store.read().executors.length === 0;
  }

  checkFinalState(): void {
    expect([...this.#knownExecutors]).toEqual([]);
    expect(this.#agent.store.read()).toMatchObject({
      frameworks: [],
      executors: [],
      tasks: [],
      updates: [],
      containers: [],
    });
    for (const [id, terminalUpdates] of this.#terminalUpdates) {
      const states = [...terminalUpdates.values()];
      // TASK_DROPPED may be repeated for a task that never reached the agent.
      const isOnce = states.length === 1 || (states.length > 1 && states.every((state) => state === 'TASK_DROPPED'));
      expect([id, states, isOnce]).toEqual([id, states, true]);
    }
  }

  #pick(pick: number): [string, Program | undefined] {
    const live = [...this.#programs].filter(([, { state }]) => state !== 'over');
    return live[pick % Math.max(1, live.length)] ?? ['', undefined];
  }

  #drive(program: Program, driver: Driver, pick: number): void {
    if (!driver.hasRegistered) {
      driver.hasRegistered = true;
      this.#call(program, 0, { type: 'SUBSCRIBE', subscribe: {} });
    } else if (driver.reregistrations.length > 0) this.#return(program, driver);
    else this.#sendUpdate(program, pick);
  }

  #return(program: Program, driver: Driver): void {
    this.#call(program, 0, { type: 'SUBSCRIBE', subscribe: driver.reregistrations.shift() }, true);
  }

  /**
   * Reports the broken connection to the agent. Delivers reregistrations first, so that none spans two disconnections.
   */
  #reportDisconnect(program: Program, driver: Driver): void {
    while (driver.reregistrations.length > 0) this.#return(program, driver);
    driver.dropsMessages = false;
    this.#post({ kind: 'driver-lost', containerId: driver.containerId });
  }

  #subscribe(program: Program): void {
    const id = ++this.#ids;
    program.stream = id;
    const subscribe = {
      unacknowledged_tasks: [...program.tasks.values()],
      unacknowledged_updates: [...program.updates.values()],
    };
    this.#call(program, id, { type: 'SUBSCRIBE', subscribe });
  }

  #sendUpdate(program: Program, pick: number): void {
    const task = [...program.live][pick % Math.max(1, program.live.size)];
    if (task === undefined) return;
    const state = pick % 3 === 0 ? 'TASK_RUNNING' : 'TASK_FINISHED';
    if (state === 'TASK_FINISHED') program.live.delete(task);
    const uuid = new Uint8Array(16).fill(++this.#ids & 255);
    uuid[0] = this.#ids >> 8;
    const timestamp = this.#agent.unixMs / 1000 + this.#ids / 1e6;
    const update = { status: { task_id: { value: task }, state, uuid, timestamp, source: 'SOURCE_EXECUTOR' } } as const;
    program.driver?.createdUpdates.push(update);
    if (program.driver !== undefined) this.#driverUpdates.add(textOf(uuid));
    // A driver does not know when what it sends is lost.
    const isLost = program.driver?.dropsMessages === true && pick % 2 === 0;
    program.updates.set(textOf(uuid), update);
    if (!isLost) this.#call(program, ++this.#ids, { type: 'UPDATE', update });
  }

  #call(
    { driver, executorId }: Program,
    id: number,
    lastOutputLine: Pick<executor.Call, 'type' | 'subscribe' | 'update'>,
    isReregistration = false,
  ): void {
    const call = { framework_id, executor_id: { value: executorId }, ...lastOutputLine };
    const from = driver && { pid: driver.containerId, isEncrypted: false, containerId: undefined };
    this.#post(
      from === undefined ? { kind: 'executor-call', id, call } : { kind: 'driver-call', from, call, isReregistration },
    );
  }

  #end(id: string, program: Program, waitStatus = 0): void {
    program.state = 'over';
    program.driver?.reregistrations.splice(0);
    this.#post({ kind: 'container-terminated', termination: { containerId: id, waitStatus } });
  }

  #post(event: Parameters<CoreHarness['post']>[0]): void {
    this.#agent.post(event);
    this.#react();
  }

  #frame(frame: Parameters<CoreHarness['frame']>[0]): void {
    this.#agent.frame(frame);
    this.#react();
  }

  #react(): void {
    const effects = this.#agent.effects;
    this.#agent.effects = [];
    this.#checkGroups();
    for (const effect of effects) this.#perform(effect);
  }

  /**
   * Asserts that no task of a group runs before all are launched, and that the executor runs while any task is live.
   */
  #checkGroups(): void {
    for (const { executors, tasks } of this.#agent.core.view.frameworks.values()) {
      const live = [...tasks.values()].filter(({ executorId, state }) => executorId === BUILT_IN && !isTerminal(state));
      const groupOf = (task: (typeof live)[number]) => (task as { readonly group?: string }).group;
      for (const task of live.filter(({ state }) => state === 'TASK_RUNNING'))
        for (const other of live)
          if (groupOf(other) === groupOf(task)) expect(other.container.phase).not.toBe('launching');
      const executor = executors.get(BUILT_IN);
      if (live.length > 0) expect(executor?.container.phase).toBe('running');
    }
  }

  #perform(effect: AgentEffect): void {
    switch (effect.kind) {
      case 'launch': {
        const { containerId, executor, task, within } = effect.launch;
        const executorId = executor?.executor_id.value ?? within?.executorId ?? '';
        const taskId = within === undefined ? undefined : task.task_id.value;
        const memory = { tasks: new Map(), live: new Set<string>(), updates: new Map() };
        const driver = executorId === DRIVER || executorId === REPLAYING_DRIVER ? createDriver(containerId) : undefined;
        this.#programs.set(containerId, { executorId, taskId, state: 'held', stream: undefined, driver, ...memory });
        break;
      }
      case 'release-launch': {
        const program = this.#programs.get(effect.containerId);
        if (program !== undefined) program.state = 'running';
        if (program?.taskId !== undefined) {
          expect(this.#begun).not.toContain(program.taskId);
          this.#begun.add(program.taskId);
        }
        this.#post({ kind: 'container-launched', containerId: effect.containerId, pid: 1 });
        break;
      }
      case 'abort-launch':
        if (this.#programs.get(effect.containerId)?.state !== 'held') break;
        this.#programs.delete(effect.containerId);
        this.#post({ kind: 'container-launch-failed', containerId: effect.containerId, message: 'given up' });
        break;
      case 'destroy-container': {
        const program = this.#programs.get(effect.containerId);
        if (program?.state === 'running') this.#end(effect.containerId, program);
        break;
      }
      case 'resize-container':
        this.#post({ kind: 'container-resized', containerId: effect.containerId, failure: undefined });
        break;
      case 'end-executor-stream':
        for (const program of this.#programs.values()) if (program.stream === effect.stream) program.stream = undefined;
        break;
      case 'send-to-executor':
        for (const program of this.#programs.values())
          if (program.stream === effect.stream) receiveEvent(program, effect.event);
        break;
      case 'send-to-driver': {
        const program = this.#programs.get(effect.outgoing.to.pid);
        if (program?.state === 'running' && program.driver?.dropsMessages === false)
          receiveDriverEvent(program, program.driver, effect.outgoing.event);
        break;
      }
      case 'dismiss-driver':
        throw new Error('every driver here is expected');
      case 'send':
        if (this.#isLinked) this.#onFrame(effect.frame);
        break;
      default:
    }
  }

  #onFrame(frame: Extract<AgentEffect, { kind: 'send' }>['frame']): void {
    if ('executor_exited' in frame && frame.executor_exited !== undefined)
      this.#knownExecutors.delete(frame.executor_exited.executor_id.value);
    if ('reregister' in frame && frame.reregister !== undefined)
      this.#knownExecutors = new Set(frame.reregister.executor_infos?.map(({ executor_id }) => executor_id.value));
    if (!('status_update' in frame) || frame.status_update === undefined) return;
    const { status } = frame.status_update;
    this.#unacknowledged.push(status);
    if (this.#driverUpdates.has(textOf(status.uuid))) this.#checkUpdateOrder(status);
    if (status.state === 'TASK_DROPPED')
      for (const { driver } of this.#programs.values())
        expect(driver?.launched ?? []).not.toContain(status.task_id.value);
    if (isTerminal(status.state))
      this.#terminalUpdates.get(status.task_id.value)?.set(textOf(status.uuid), status.state);
  }

  /** Asserts that an update was not already acknowledged and is not older than one already forwarded. */
  #checkUpdateOrder({ task_id: { value: id }, timestamp = 0, uuid }: mesos.TaskStatus): void {
    expect(this.#acknowledged).not.toContain(textOf(uuid));
    expect(timestamp).toBeGreaterThanOrEqual(this.#newest.get(id) ?? 0);
    this.#newest.set(id, timestamp);
  }
}

function createDriver(containerId: string): Driver {
  const memory = { reregistrations: [], launched: new Set<string>(), killed: new Set<string>(), createdUpdates: [] };
  return { containerId, hasRegistered: false, dropsMessages: false, ...memory };
}

function receiveDriverEvent(program: Program, driver: Driver, event: OutgoingDriverEvent['event']): void {
  if (event.type === 'REREGISTERED') return;
  if (event.type === 'RECONNECT') {
    const updates =
      program.executorId === REPLAYING_DRIVER ? driver.createdUpdates.toReversed() : [...program.updates.values()];
    driver.reregistrations.push({ unacknowledged_tasks: [...program.tasks.values()], unacknowledged_updates: updates });
    return;
  }
  expect(event.type).not.toMatch(/LAUNCH_GROUP|HEARTBEAT/);
  if (event.kill !== undefined) driver.killed.add(event.kill.task_id.value);
  if (event.launch !== undefined) {
    expect(driver.launched).not.toContain(event.launch.task.task_id.value);
    driver.launched.add(event.launch.task.task_id.value);
  }
  receiveEvent(program, event);
}

function receiveEvent(program: Program, { acknowledged, launch, launch_group, type }: executor.Event): void {
  for (const task of launch_group?.task_group.tasks ?? (launch === undefined ? [] : [launch.task])) {
    program.tasks.set(task.task_id.value, task);
    program.live.add(task.task_id.value);
  }
  if (acknowledged !== undefined) {
    program.tasks.delete(acknowledged.task_id.value);
    program.updates.delete(textOf(acknowledged.uuid));
  } else if (type === 'SHUTDOWN') program.live.clear();
}

/** Returns a container's state at recovery, or undefined if it left no trace. */
function recoveredStateOf(containerId: string, { state }: Program, pick: number): RecoveredContainerState | undefined {
  const ended = (termination: {
    readonly waitStatus?: number;
    readonly finishedAtMs?: number;
  }): RecoveredContainerState => ({
    state: 'ended',
    termination: { containerId, ...termination },
  });
  // The supervisor may have started and then exited without running the command.
  if (state === 'held') return pick % 2 === 0 ? undefined : ended({ finishedAtMs: 1 });
  if (state === 'over') return ended({ waitStatus: 0 });
  return [{ state: 'running', pid: 1 } as const, ended({ waitStatus: 0 }), ended({ waitStatus: 256 }), undefined][
    pick % 4
  ];
}

function textOf(uuid: Uint8Array | undefined): string {
  return Buffer.from(uuid ?? []).toString('hex');
}
