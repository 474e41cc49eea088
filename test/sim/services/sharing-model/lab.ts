/** The lab of the queue model, with services and with other frameworks. Times are seconds. */
import type { MasterToAgentMessage } from '../../../../src/daemon/master/core/protocol.js';
import { Resources } from '../../../../src/offers/resources/resources.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { cpusMem, Harness, type HarnessOptions } from '../../../unit/master/support/harness.js';
import { realAllocator } from '../../../unit/master/support/real-allocator.js';
import { Lab, type Machine, PRODUCT } from '../queue-model/lab.js';
import { appSpec } from '../specs.js';
import { Aurora, DecliningFramework, type Framework, Marathon, MEM_PER_CPU } from './frameworks.js';
import type { Cluster, Service, Stream } from './scenario.js';

/** A task that is not one of a run. */
export interface OtherTask {
  readonly id: string;
  /** The name of its service, or `toil`. */
  readonly name: string;
  readonly cpus: number;
  readonly machine: Machine;
  readonly launchedAt: number;
  readonly executor: mesos.ExecutorInfo | undefined;
}

const FRAMEWORKS = { marathon: Marathon, aurora: Aurora, singularity: DecliningFramework };
const MIN_ALLOCATABLE = [cpusMem(0.01, 0), cpusMem(0, 32)].map((resources) => Resources.of(resources));
const START_SECONDS = 5;
const STOP_SECONDS = 2;
const ignore = () => {};

function masterOptions({ isMarked, owner, seed }: Cluster): HarnessOptions {
  return {
    allocator: realAllocator({ seed, minAllocatable: MIN_ALLOCATABLE }),
    config: { longRunningFrameworks: isMarked ? [owner] : undefined, maxCompletedTasksPerFramework: 10 },
  };
}

export class SharedLab extends Lab {
  readonly others = new Map<string, OtherTask>();
  /** Undefined if the built-in scheduler runs the services. */
  readonly owner: Framework | undefined;
  readonly #frameworks: Framework[] = [];
  #toil: { readonly framework: Framework; readonly stream: Stream } | undefined;
  readonly history: string[] = [];
  onLaunch: ((task: OtherTask) => void) | undefined;
  #failovers = 0;

  constructor(private readonly scenario: Cluster) {
    const { agentCpus, agents, cpusByAgent, executorCpus, owner, requestsOffers, role } = scenario;
    super(
      {
        agents: Array.from({ length: agents }, (_, at) => ({ cpus: cpusByAgent?.[at] ?? agentCpus, gpus: 0 })),
        requestsOffers,
      },
      { launched: ignore, preempted: ignore, ended: ignore, machineChanged: ignore },
      PRODUCT,
      masterOptions(scenario),
    );
    this.owner = owner === 'apps' ? undefined : new FRAMEWORKS[owner](this, owner, role);
    if (this.owner === undefined) return;
    this.owner.executorCpus = executorCpus ?? this.owner.executorCpus;
    this.addFramework(this.owner);
  }

  addFramework(framework: Framework): void {
    this.#frameworks.push(framework);
  }

  /** Gives the services' role a guarantee of `cpus`, and of the memory that its tasks need with them. */
  guarantee(cpus: number): void {
    const guarantees = { cpus: { value: cpus }, mem: { value: cpus * MEM_PER_CPU } };
    const update_quota = { force: true, quota_configs: [{ role: this.scenario.role, guarantees }] };
    const outcome = this.harness.operatorCall({ type: 'UPDATE_QUOTA', update_quota });
    if (outcome?.status !== 200) throw new Error(`UPDATE_QUOTA failed: ${JSON.stringify(outcome)}`);
    this.world.post({ kind: 'quotas', quotas: update_quota.quota_configs });
  }

  /** Restarts an empty agent with all its resources statically reserved for the services' role. */
  reserve({ agent }: Machine): void {
    const reservations = [{ type: 'STATIC', role: this.scenario.role } as const];
    agent.disconnect();
    agent.info = { ...agent.info, resources: agent.info.resources?.map((one) => ({ ...one, reservations })) };
    agent.reregister();
  }

  /** Drains the machine for the rest of the scenario. */
  drain(machine: Machine): void {
    this.begin({ do: 'drain', agent: this.machines.indexOf(machine), seconds: 1e6 });
    for (const task of this.others.values())
      if (task.machine === machine)
        this.after(STOP_SECONDS, () => this.end(task, 'TASK_KILLED', 'REASON_AGENT_DRAINING'));
  }

  /** Replaces the master by one that has only the registry. Agents and schedulers reconnect at once. */
  failOver(): void {
    const { harness } = this;
    this.advanceTo(this.now);
    const masterId = `m${++this.#failovers + 1}`;
    const options = {
      ...masterOptions(this.scenario),
      masterId,
      store: harness.store,
      atMs: harness.nowMs,
      elect: false,
    };
    const { allocator, core, masterInfo } = new Harness(options);
    // The fake agents and schedulers are bound to their harness, so the new master moves into it.
    Object.assign(harness, { allocator, core, masterInfo }).elect();
    for (const { agent } of this.machines) agent.connect().reregister();
    this.reconnect();
    for (const framework of this.#frameworks) framework.resubscribe();
  }

  startToil(stream: Stream): void {
    const framework = new DecliningFramework(this, 'toil', stream.role);
    this.#frameworks.push(framework);
    this.#toil = { framework, stream };
    for (let job = 0; job < 8; job++) framework.want({ name: `toil ${job}`, cpus: stream.cpus });
  }

  /** Creates or changes an app of the built-in scheduler. */
  putApp({ cpus, instances, name }: Service, more: Parameters<typeof appSpec>[1] = {}): void {
    const id = `/${name}`;
    const before = this.world.core.view.apps.get(id);
    const spec = appSpec(id, { ...before?.spec, cpus, instances, mem: cpus * MEM_PER_CPU, role: this.scenario.role });
    const apps = [{ id, spec: { ...spec, ...more }, basedOn: before?.version ?? null }];
    this.world.ask({ type: 'apps', apps, force: true });
    this.stepScheduler();
  }

  end(task: OtherTask, state: mesos.TaskState, reason?: mesos.TaskStatus_Reason): void {
    const { executor, id, machine } = task;
    if (!this.others.delete(id)) return;
    this.note(`${task.name} ${state} on ${machine.agent.info.hostname}`);
    machine.agent.update(id, state, { reason });
    if (executor === undefined) return;
    const executor_exited = { framework_id: { value: this.owner?.scheduler.id ?? '' }, ...executor, status: 0 };
    this.after(0.5, () => {
      machine.agent.executors.delete(executor.executor_id.value);
      machine.agent.frame({ executor_exited });
    });
  }

  isRunning({ launchedAt }: OtherTask): boolean {
    return this.now >= launchedAt + START_SECONDS;
  }

  note(text: string): void {
    this.history.push(`${this.now.toFixed(1)}s ${text}`);
  }

  protected override stepOthers(): boolean {
    return this.#frameworks.some((framework) => framework.step());
  }

  protected override obey(machine: Machine, message: MasterToAgentMessage): void {
    super.obey(machine, message);
    const task = this.others.get(message.kill_task?.task_id.value ?? '');
    if (task !== undefined) this.after(STOP_SECONDS, () => this.end(task, 'TASK_KILLED'));
  }

  protected override launch(machine: Machine, info: mesos.TaskInfo): void {
    const { executor, resources = [], task_id } = info;
    const name = /^(s\d+|toil)/.exec(info.name)?.[0];
    this.note(`${name ?? info.name} starts on ${machine.agent.info.hostname}`);
    if (name === undefined) {
      super.launch(machine, info);
      return;
    }
    const cpus = Resources.of([...resources, ...(executor?.resources ?? [])]).scalar('cpus');
    const task = { id: task_id.value, name, cpus, machine, launchedAt: this.now, executor };
    this.others.set(task.id, task);
    // A new leader learns the age of a task from this time.
    const timestamp = this.harness.now().unixMs / 1000;
    this.after(
      START_SECONDS,
      () => this.others.has(task.id) && machine.agent.update(task.id, 'TASK_RUNNING', { timestamp }),
    );
    this.onLaunch?.(task);
    if (name !== 'toil' || this.#toil === undefined) return;
    const { framework, stream } = this.#toil;
    framework.want({ name: `toil ${this.history.length + 8}`, cpus });
    this.after(stream.seconds * (1 - (this.history.length % 5) / 8), () => this.end(task, 'TASK_FINISHED'));
  }
}
