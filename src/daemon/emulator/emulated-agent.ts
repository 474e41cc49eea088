/**
 * Emulates an agent's side of the master protocol without running anything. A task with the command `sleep SECONDS`
 * finishes after that time; other tasks run until killed. A task's health check passes at once.
 *
 * Invariants, as in a real agent: a task's status updates are sent one at a time and retried until acknowledged; a task
 * is removed when its terminal update is acknowledged; all remaining tasks are reported to a new leader.
 */

import { type Random, randomUuidBytes } from '../../base/random.js';
import { sameBytes } from '../../base/same-bytes.js';
import { readProductVersion } from '../../base/system/product-version.js';
import type { TimerHandle, Timers } from '../../base/timers.js';
import { toRegistrationFields } from '../../wire/agent-features.js';
import type * as link from '../../wire/gen/mesoctl-link.js';
import type { Load, Report_Group } from '../../wire/gen/mesoctl-usage.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { isTerminal } from '../../wire/task-state.js';
import { addAllocation, emptyAmounts, emptyLoad, formatUsageKey, sumScalar } from '../../wire/usage.js';
import type { AgentFrameBody } from '../link/link-protocol.js';
import { UsageReportSchedule } from '../link/usage-schedule.js';
import { EmulatedResources } from './emulated-resources.js';

/** The properties in which an agent differs from the defaults. */
export interface EmulatedMachine extends Pick<mesos.AgentInfo, 'attributes' | 'domain' | 'resources'> {
  /** The agent's IP address, which is also its hostname. Use a loopback address if a scheduler probes its tasks. */
  readonly address?: string;
}

/** State and settings shared by all emulated agents. */
export interface EmulatedAgentContext {
  readonly resources: mesos.Resource[];
  /** Whether to send TASK_STARTING before TASK_RUNNING, as command tasks do. */
  readonly reportsStarting: boolean;
  /**
   * Hostname of all agents, for clients that connect to their tasks. If undefined, each agent gets a unique,
   * unresolvable name.
   */
  readonly hostname?: string | undefined;
  readonly machineOf?: ((agentNumber: number) => EmulatedMachine) | undefined;
  /** Makes each task start after a random delay, and a share of them (0 to 1) fail instead. */
  readonly starts?: { readonly maxDelayMs: number; readonly failureShare: number } | undefined;
  /** Called when a task's state is reported. A task that vanishes with its agent or framework gets TASK_GONE. */
  readonly onTaskState?: ((task: EmulatedTask) => void) | undefined;
  readonly random: Random;
  /** Framework infos by FrameworkID, shared by all agents. */
  readonly frameworks: Map<string, mesos.FrameworkInfo>;
  /** Tasks with an unacknowledged update and the time it was sent, oldest first. */
  readonly unacknowledged: Map<EmulatedTask, number>;
  /** Timers that end a task's start delay or its `sleep`. */
  readonly ends: Timers<EmulatedTask>;
  /** Returns the monotonic time in ms. */
  nowMs(): number;
  unixSeconds(): number;
  /** Returns the task's name, labels, resources and check, reusing the object of an identical task if possible. */
  sharedFieldsOf(task: mesos.TaskInfo): SharedTaskFields;
}

export type SharedTaskFields = Pick<mesos.TaskInfo, 'health_check' | 'labels' | 'name' | 'resources'>;

export interface EmulatedTask {
  readonly agent: EmulatedAgent;
  readonly framework: mesos.FrameworkInfo;
  readonly id: string;
  readonly fields: SharedTaskFields;
  /** Per-agent sequence number, used for the fake container id and pid. */
  readonly serial: number;
  /** How long the task runs, or undefined if it runs until it is killed. */
  readonly lengthMs: number | undefined;
  state: mesos.TaskState;
  /** Unacknowledged updates in order. The first is in flight. */
  updates: mesos.TaskStatus[] | undefined;
  end: TimerHandle | undefined;
}

const CAPABILITIES = (
  [
    'MULTI_ROLE',
    'HIERARCHICAL_ROLE',
    'RESERVATION_REFINEMENT',
    'RESOURCE_PROVIDER',
    'RESIZE_VOLUME',
    'AGENT_OPERATION_FEEDBACK',
    'AGENT_DRAINING',
    'TASK_RESOURCE_LIMITS',
  ] as const
).map((type) => ({ type }));
const FEATURES = toRegistrationFields({ preemption: true, teams: true, usage: true, 'image-resolution': true });
const MESOS_VERSION = '1.12.0';
const PRODUCT_VERSION = readProductVersion();
const SLEEP = /^sleep (\d+(?:\.\d+)?)$/;

export class EmulatedAgent {
  /** MasterInfo.id of the master that this agent is registered with, if any. */
  masterId: string | undefined;
  readonly machine: EmulatedMachine | undefined;
  readonly #context: EmulatedAgentContext;
  readonly #number: number;
  readonly #ip: string;
  readonly #containerIdPrefix: string;
  readonly #send: (frame: AgentFrameBody) => void;
  /** Tasks by plain task id, which saves memory, or by `keyOf` if another framework already uses that id. */
  readonly #tasks = new Map<string, EmulatedTask>();
  readonly #usageReports = new UsageReportSchedule();
  /** Created for the first operation, because most agents never get one. */
  #resources: EmulatedResources | undefined;
  #meteredAtMs: number;
  #launched = 0;
  #isLost = false;
  #id: mesos.AgentID | undefined;
  /** The active drain. Cleared on re-registration, after which the master resends it if it still applies. */
  #drain: mesos.DrainConfig | undefined;

  constructor(context: EmulatedAgentContext, number: number, send: (frame: AgentFrameBody) => void) {
    this.#context = context;
    this.#number = number;
    this.machine = context.machineOf?.(number);
    this.#ip = this.machine?.address ?? ipOf(number);
    this.#containerIdPrefix = `${number.toString(16).padStart(8, '0')}-0000-4000-8000-`;
    this.#send = send;
    this.#meteredAtMs = context.nowMs();
  }

  get id(): mesos.AgentID | undefined {
    return this.#id;
  }

  get isRegistered(): boolean {
    return this.masterId !== undefined;
  }

  get #configuredResources(): mesos.Resource[] {
    return this.machine?.resources ?? this.#context.resources;
  }

  register(): void {
    if (this.#isLost) return;
    const number = this.#number;
    const register = {
      agent_info: {
        id: this.#id,
        hostname: this.machine?.address ?? this.#context.hostname ?? `emulated-${number}.invalid`,
        port: 5051,
        resources: this.#configuredResources,
        attributes: this.machine?.attributes,
        domain: this.machine?.domain,
      },
      version: MESOS_VERSION,
      mesoctl_version: PRODUCT_VERSION,
      ip: this.#ip,
      capabilities: CAPABILITIES,
      ...FEATURES,
    };
    if (this.#id === undefined) {
      this.#send({ register });
      return;
    }
    const tasks = [...this.#tasks.values()];
    const frameworks = [...new Set(tasks.map(({ framework }) => framework))];
    const described = tasks.map((task) => this.#describe(task));
    this.#send({
      reregister: {
        frameworks,
        tasks: described,
        drain_config: this.#drain,
        ...register,
        ...this.#resources?.describe(),
      },
    });
  }

  /** Returns the tasks that are active or have unacknowledged updates. */
  tasks(): Iterable<EmulatedTask> {
    return this.#tasks.values();
  }

  unregister(): void {
    if (this.isRegistered) this.#send({ unregister: {} });
  }

  /** Drops all tasks and never responds again, like a machine that has lost power. */
  lose(): void {
    this.#isLost = true;
    this.masterId = undefined;
    for (const task of this.#tasks.values()) this.#drop(task);
  }

  receive(frame: link.MasterFrame): void {
    if (this.#isLost) return;
    if (frame.acknowledge_update !== undefined) this.#onAcknowledged(frame.acknowledge_update);
    else if (frame.run_tasks !== undefined) this.#run(frame.run_tasks);
    else if (frame.ping !== undefined) this.#onPing(frame.ping);
    else if (frame.registered !== undefined) this.#onRegistered(frame.registered);
    else if (frame.kill_task !== undefined) this.#kill(frame.kill_task);
    else if (frame.resolve_image !== undefined)
      this.#send({ image_resolved: { id: frame.resolve_image.id, image: { outcome: 'FOUND' } } });
    else if (frame.reconcile_tasks !== undefined) this.#reconcile(frame.reconcile_tasks);
    else if (frame.update_framework !== undefined) this.#resendUpdates(frame.update_framework.framework_info.id?.value);
    else if (frame.shutdown_framework !== undefined)
      this.#shutdownFramework(frame.shutdown_framework.framework_id.value);
    else if (frame.drain_agent !== undefined) this.#beginDrain(frame.drain_agent);
    else if (frame.usage_interval_ms !== undefined)
      this.#usageReports.start(frame.usage_interval_ms, this.#context.nowMs(), this.#context.random);
    else this.#receiveOperation(frame);
  }

  #receiveOperation({ acknowledge_operation, apply_operation, reconcile_operations }: link.MasterFrame): void {
    if (acknowledge_operation !== undefined) this.#resources?.acknowledge(acknowledge_operation);
    if (apply_operation === undefined && reconcile_operations === undefined) return;
    this.#resources ??= new EmulatedResources(this.#configuredResources, this.#id, this.#context.random, this.#send);
    if (apply_operation !== undefined) this.#resources.apply(apply_operation);
    if (reconcile_operations !== undefined) this.#resources.reconcile(reconcile_operations);
  }

  /** Starts a task whose start delay has passed, or finishes a running one. */
  advance(task: EmulatedTask): void {
    const { ends, nowMs, random, starts } = this.#context;
    if (task.state === 'TASK_RUNNING') this.report(task, 'TASK_FINISHED');
    else if (starts !== undefined && random.next() < starts.failureShare) this.report(task, 'TASK_FAILED');
    else {
      task.end = task.lengthMs === undefined ? undefined : ends.arm(nowMs() + task.lengthMs, task);
      this.report(task, 'TASK_RUNNING');
      if (task.fields.health_check !== undefined) this.#reportHealthy(task);
    }
  }

  /** Queues a health result behind the task's unacknowledged TASK_RUNNING. */
  #reportHealthy(task: EmulatedTask): void {
    const status = this.#statusOf(task, 'TASK_RUNNING', randomUuidBytes(this.#context.random));
    status.reason = 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED';
    status.healthy = true;
    task.updates?.push(status);
  }

  reportUsageIfDue(nowMs: number): void {
    const usage = this.isRegistered ? this.#usageReports.poll(nowMs, () => this.#meter(nowMs)) : undefined;
    if (usage !== undefined) this.#send({ usage });
  }

  /** Pretends that each running task has used half of its resources since the previous report. */
  #meter(nowMs: number): Report_Group[] {
    const seconds = (nowMs - this.#meteredAtMs) / 1000;
    this.#meteredAtMs = nowMs;
    const groups = new Map<string, Report_Group & { load: Load }>();
    for (const { fields, framework, id, state } of this.#tasks.values()) {
      if (state !== 'TASK_RUNNING') continue;
      const key = formatUsageKey(idOf(framework).value, id, fields);
      const group = groups.get(key) ?? { key, amounts: emptyAmounts(), load: emptyLoad() };
      groups.set(key, group);
      const { amounts, load } = group;
      addAllocation(amounts, fields.resources, seconds);
      amounts.used_cpu_seconds = amounts.allocated_cpu_seconds / 2;
      amounts.used_mem_mb_seconds = amounts.allocated_mem_mb_seconds / 2;
      load.steady_requested_cpus += sumScalar(fields.resources, 'cpus');
      load.cpus = load.steady_requested_cpus / 2;
      load.steady_cpus = load.cpus;
      load.mem_mb += sumScalar(fields.resources, 'mem') / 2;
      load.steady_instances = ++load.instances;
    }
    return [...groups.values()];
  }

  /** Sets a task's state and queues a status update. Does nothing if the task is already terminal. */
  report(task: EmulatedTask, state: mesos.TaskState, preemption?: link.Preemption): void {
    if (isTerminal(task.state)) return;
    if (isTerminal(state)) this.#context.ends.cancel(task.end);
    task.state = state;
    this.#context.onTaskState?.(task);
    task.updates ??= [];
    const status = this.#statusOf(task, state, randomUuidBytes(this.#context.random));
    if (this.#drain !== undefined) status.reason = 'REASON_AGENT_DRAINING';
    if (preemption !== undefined) {
      status.reason = 'REASON_CONTAINER_PREEMPTED';
      status.message = preemption.message;
    }
    if (task.updates.push(status) === 1) this.repeat(task);
  }

  /** Sends the task's oldest unacknowledged update. */
  repeat(task: EmulatedTask): void {
    const { unacknowledged, nowMs } = this.#context;
    const status = task.updates?.[0];
    unacknowledged.delete(task);
    if (status === undefined || !this.isRegistered) return;
    unacknowledged.set(task, nowMs());
    this.#send({ status_update: { framework_id: idOf(task.framework), status, latest_state: task.state } });
  }

  #onRegistered({ agent_id, master_info }: link.Registered): void {
    if (this.isRegistered) return;
    this.#id = agent_id;
    this.masterId = master_info.id;
    this.#usageReports.stop();
    this.#drain = undefined;
    this.#send({ update_agent: { total_resources: this.#resources?.total ?? this.#configuredResources } });
    this.#resendUpdates(undefined);
  }

  #onPing({ connected }: link.Ping): void {
    this.#send({ pong: {} });
    if (connected || !this.isRegistered) return;
    this.masterId = undefined;
    this.register();
  }

  #run({ framework_info, tasks = [] }: link.RunTasks): void {
    const { ends, frameworks, nowMs, random, reportsStarting, sharedFieldsOf, starts } = this.#context;
    const frameworkId = idOf(framework_info).value;
    const framework = frameworks.get(frameworkId) ?? framework_info;
    frameworks.set(frameworkId, framework);
    for (const info of tasks) {
      if (this.#find(frameworkId, info.task_id.value) !== undefined) continue;
      const seconds = SLEEP.exec(info.command?.value ?? '')?.[1];
      const task: EmulatedTask = {
        agent: this,
        framework,
        id: info.task_id.value,
        fields: sharedFieldsOf(info),
        serial: ++this.#launched,
        lengthMs: seconds === undefined ? undefined : Number(seconds) * 1000,
        state: 'TASK_STAGING',
        updates: undefined,
        end: undefined,
      };
      this.#tasks.set(this.#tasks.has(task.id) ? keyOf(frameworkId, task.id) : task.id, task);
      if (this.#drain !== undefined) {
        this.report(task, 'TASK_LOST');
        continue;
      }
      if (reportsStarting) this.report(task, 'TASK_STARTING');
      if (starts === undefined) this.advance(task);
      else task.end = ends.arm(nowMs() + random.next() * starts.maxDelayMs, task);
    }
  }

  #onAcknowledged({ framework_id, task_id, uuid }: link.AcknowledgeUpdate): void {
    const task = this.#find(framework_id.value, task_id.value);
    if (task === undefined || !sameBytes(task.updates?.[0]?.uuid, uuid)) return;
    task.updates?.shift();
    if (task.updates?.length === 0) task.updates = undefined;
    this.repeat(task);
    if (task.updates === undefined && isTerminal(task.state)) this.#drop(task);
  }

  #kill({ framework_id, preemption, task_id }: link.KillTask): void {
    const task = this.#find(framework_id.value, task_id.value);
    if (task === undefined) this.#reportUnknownTask(framework_id, task_id, 'TASK_LOST');
    else this.report(task, 'TASK_KILLED', preemption);
  }

  #beginDrain({ config }: link.DrainAgent): void {
    this.#drain = config;
    for (const task of this.#tasks.values()) this.report(task, 'TASK_KILLED');
  }

  #reconcile({ tasks = [] }: link.ReconcileTasks): void {
    for (const { framework_id, partition_aware, task_id } of tasks)
      if (this.#find(framework_id.value, task_id.value) === undefined)
        this.#reportUnknownTask(framework_id, task_id, partition_aware === true ? 'TASK_DROPPED' : 'TASK_LOST');
  }

  /** Sends a terminal status update for a task that this agent does not have. */
  #reportUnknownTask(framework_id: mesos.FrameworkID, task_id: mesos.TaskID, state: mesos.TaskState): void {
    const status = {
      task_id,
      state,
      source: 'SOURCE_AGENT',
      reason: 'REASON_RECONCILIATION',
      agent_id: this.#id,
      timestamp: this.#context.unixSeconds(),
      uuid: undefined,
    } as const;
    this.#send({ status_update: { framework_id, status, latest_state: state } });
  }

  /** Resends the pending updates of one framework, or of all frameworks if `frameworkId` is undefined. */
  #resendUpdates(frameworkId: string | undefined): void {
    this.#resources?.resendResults();
    for (const task of this.#tasks.values())
      if (task.updates !== undefined && (frameworkId === undefined || frameworkId === task.framework.id?.value))
        this.repeat(task);
  }

  #shutdownFramework(frameworkId: string): void {
    this.#context.frameworks.delete(frameworkId);
    for (const task of this.#tasks.values()) if (task.framework.id?.value === frameworkId) this.#drop(task);
  }

  #find(frameworkId: string, taskId: string): EmulatedTask | undefined {
    const task = this.#tasks.get(taskId);
    return task?.framework.id?.value === frameworkId ? task : this.#tasks.get(keyOf(frameworkId, taskId));
  }

  #drop(task: EmulatedTask): void {
    if (!isTerminal(task.state)) {
      task.state = 'TASK_GONE';
      this.#context.onTaskState?.(task);
    }
    this.#context.ends.cancel(task.end);
    this.#context.unacknowledged.delete(task);
    this.#tasks.delete(this.#tasks.get(task.id) === task ? task.id : keyOf(idOf(task.framework).value, task.id));
  }

  /**
   * Builds a status with all the fields that a real agent sends for a command task. Executor and container fields are a
   * quarter of the frame.
   */
  #statusOf({ id, serial }: EmulatedTask, state: mesos.TaskState, uuid?: Uint8Array): mesos.TaskStatus {
    return {
      task_id: { value: id },
      state,
      source: 'SOURCE_EXECUTOR',
      agent_id: this.#id,
      executor_id: { value: id },
      timestamp: this.#context.unixSeconds(),
      uuid,
      container_status: {
        container_id: { value: `${this.#containerIdPrefix}${String(serial).padStart(12, '0')}` },
        network_infos: [{ ip_addresses: [{ protocol: 'IPv4', ip_address: this.#ip }] }],
        executor_pid: serial,
      },
    };
  }

  #describe(task: EmulatedTask): mesos.Task {
    const { framework, id, fields, state, updates } = task;
    const last = this.#statusOf(task, state);
    if (state === 'TASK_RUNNING' && fields.health_check !== undefined) last.healthy = true;
    const hasStarted = this.#context.reportsStarting && state !== 'TASK_STARTING';
    return {
      name: fields.name,
      task_id: { value: id },
      framework_id: idOf(framework),
      agent_id: this.#id ?? { value: '' },
      state,
      resources: fields.resources,
      labels: fields.labels,
      health_check: fields.health_check,
      statuses: hasStarted ? [{ ...last, state: 'TASK_STARTING', healthy: undefined }, last] : [last],
      status_update_state: updates?.[0]?.state,
      status_update_uuid: updates?.[0]?.uuid,
    };
  }
}

/** Returns a fake IP address for an agent, from a reserved range (RFC 1112). */
function ipOf(number: number): string {
  return `240.${(number >> 16) & 255}.${(number >> 8) & 255}.${number & 255}`;
}

function idOf({ id = { value: '' } }: mesos.FrameworkInfo): mesos.FrameworkID {
  return id;
}

/** Returns a task's map key. It is unambiguous because ids contain no slash. */
function keyOf(frameworkId: string, taskId: string): string {
  return `${frameworkId}/${taskId}`;
}
