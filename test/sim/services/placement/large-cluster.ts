/** The real scheduler, master core and allocator on many agents in virtual time. It counts the work that they do. */
import { assertPresent } from '../../../../src/base/assert.js';
import type { ServicesEffect } from '../../../../src/services/core/protocol/protocol.js';
import { measureOffers } from '../../../../src/services/placement/capacity.js';
import { matchOffersInTimeSlices } from '../../../../src/services/placement/matching/match-offers.js';
import type { PlacementInput } from '../../../../src/services/placement/placement.js';
import type { SchedulerAgent } from '../../../../src/services/placement/scheduler-agent.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import type { RunSpec } from '../../../../src/services/spec/job-spec.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import type { FakeAgent } from '../../../unit/master/support/fake-agent.js';
import { cpusMem, Harness, resource } from '../../../unit/master/support/harness.js';
import { realAllocator } from '../../../unit/master/support/real-allocator.js';
import { JobSimulation, jobSpec } from '../job-simulation.js';
import { MasterLink, PORTS, UnusedCluster } from '../master-link.js';
import { appSpec } from '../specs.js';

export const ROLE = 'a';
export const MEM_PER_CPU = 1024;
const DISK = 100_000;
/** The time for which messages are in transit. */
const TICK_MS = 10;
const CAPABILITIES = ['PARTITION_AWARE', 'MULTI_ROLE', 'GPU_RESOURCES'] as const;

export interface MachineSize {
  readonly cpus: number;
  readonly gpus?: number;
  readonly rack?: string;
}

export interface Machine extends MachineSize {
  readonly host: string;
  readonly agent: FakeAgent;
}

export interface RunningTask {
  readonly id: string;
  readonly machine: Machine;
}

const noWork = () => ({ launches: 0, offers: 0, slices: 0, steps: 0, claims: 0, rescinds: 0, maxSlicesInStep: 0 });

export class LargeCluster {
  readonly allocator = realAllocator();
  readonly harness = new Harness({ allocator: this.allocator, config: { agentPingTimeoutMs: 1e9 } });
  readonly world: JobSimulation;
  readonly machines: Machine[] = [];
  readonly tasks = new Map<string, RunningTask>();
  work = noWork();
  /** Returns true for a call that never reaches the master. */
  loses = (_effect: ServicesEffect) => false;
  /** Called after the master has advanced, so that another framework can answer its offers. */
  onTick = () => {};
  readonly #link: MasterLink;
  readonly #byConnection = new Map<number | undefined, Machine>();

  /** Without `hasRequests`, the scheduler takes offers from all agents, as under an older leader. */
  constructor(sizes: readonly MachineSize[], hasRequests = true) {
    this.world = new JobSimulation({
      cluster: new UnusedCluster(),
      hasDigests: true,
      hasRequests,
      core: { measureOffers, match: (input) => this.#match(input), minAgentsForRequests: 1 },
      onStep: (step) => {
        const before = this.work.slices;
        step();
        this.work.steps++;
        this.work.maxSlicesInStep = Math.max(this.work.maxSlicesInStep, this.work.slices - before);
      },
      onEffect: (effect) => {
        if (effect.kind === 'claim') this.work.claims++;
        if (effect.kind === 'roles') this.#link.setRoles(effect.roles);
        else if (!this.loses(effect)) this.#link.perform(effect);
      },
    });
    const capabilities = CAPABILITIES.map((type) => ({ type }));
    const info = { id: { value: 'services' }, roles: ['*'], capabilities, failover_timeout: 1e6 };
    this.#link = new MasterLink(this.harness, this.world, info);
    this.#link.scheduler.wantsDigests = true;
    for (const size of sizes) this.#register(size);
    this.#subscribe();
    this.advance(2_000);
    this.resetWork();
  }

  resetWork(): void {
    this.work = noWork();
  }

  *#match(input: PlacementInput): ReturnType<typeof matchOffersInTimeSlices> {
    const pass = matchOffersInTimeSlices(input);
    for (;;) {
      const { done, value } = pass.next();
      this.work.slices++;
      if (done === true) return value;
      yield;
    }
  }

  #register(size: MachineSize): Machine {
    const { cpus, gpus = 0, rack } = size;
    const host = `n${this.machines.length}`;
    const resources = [...cpusMem(cpus, cpus * MEM_PER_CPU), resource('disk', DISK), PORTS];
    const agent = this.harness.agent({
      hostname: host,
      ip: `127.1.${this.machines.length >> 8}.${this.machines.length & 255}`,
      resources: gpus > 0 ? [...resources, resource('gpus', gpus)] : resources,
    });
    agent.info.attributes = rack === undefined ? [] : [{ name: 'rack', type: 'TEXT', text: { value: rack } }];
    const machine = { ...size, host, agent: agent.register() };
    this.machines.push(machine);
    this.#byConnection.set(agent.connectionId, machine);
    return machine;
  }

  #subscribe(): void {
    this.#link.subscribe();
    this.world.post({ kind: 'agents', changed: this.machines.map(describe), gone: [], isWhole: true });
  }

  addMachine(size: MachineSize): Machine {
    const machine = this.#register(size);
    this.world.post({ kind: 'agents', changed: [describe(machine)], gone: [], isWhole: false });
    return machine;
  }

  takeOver(): void {
    this.world.restart();
    this.#subscribe();
  }

  /** Creates or changes an app. */
  deploy(name: string, changes: Partial<AppSpec>): void {
    const id = `/${name}`;
    const basedOn = this.world.core.view.apps.get(id)?.version ?? null;
    const spec = appSpec(id, { role: ROLE, cpus: 1, mem: 32, ...changes });
    this.world.ask({ type: 'apps', apps: [{ id, spec, basedOn }], force: true });
  }

  submit(id: string, run: Partial<RunSpec> = {}): void {
    this.world.submitJobChange({ type: 'put-job', spec: { ...jobSpec([], { role: ROLE, mem: 32, ...run }), id } });
    this.world.submitJobChange({ type: 'run-job', jobId: id });
  }

  tasksOf(name: string): readonly RunningTask[] {
    return [...this.tasks.values()].filter(({ id }) => id.startsWith(`${name}.`));
  }

  hostsOf(name: string): readonly string[] {
    return this.tasksOf(name).map(({ machine }) => machine.host);
  }

  end(task: RunningTask | undefined, state: mesos.TaskState = 'TASK_FINISHED', more = {}): void {
    const { id, machine } = assertPresent(task, 'the task exists');
    this.tasks.delete(id);
    machine.agent.update(id, state, more);
  }

  advance(ms: number): void {
    const { harness, world } = this;
    for (const endMs = harness.nowMs + ms; harness.nowMs < endMs;) {
      world.advance(TICK_MS);
      harness.advance(TICK_MS);
      this.onTick();
      this.#runAgents();
      for (const { offers, rescind } of this.#link.scheduler.history.splice(0)) {
        this.work.offers += offers?.offers?.length ?? 0;
        if (rescind !== undefined) this.work.rescinds++;
      }
      this.#link.deliver();
    }
  }

  /** Advances until this many tasks run, for at most a minute. */
  advanceUntil(tasks: number): void {
    for (let ms = 0; this.tasks.size < tasks; ms += TICK_MS) {
      if (ms > 60_000) throw new Error(`only ${this.tasks.size} of ${tasks} tasks have started`);
      this.advance(TICK_MS);
    }
  }

  #runAgents(): void {
    for (const effect of this.harness.effects.splice(0)) {
      if (effect.kind !== 'agent-message') continue;
      const machine = assertPresent(this.#byConnection.get(effect.connectionId), 'the agent is connected');
      const { kill_task, run_tasks } = effect.message;
      machine.agent.carryOut();
      for (const { task_id } of run_tasks?.tasks ?? []) {
        this.work.launches++;
        this.tasks.set(task_id.value, { id: task_id.value, machine });
        machine.agent.update(task_id.value, 'TASK_RUNNING');
      }
      const killed = this.tasks.get(kill_task?.task_id.value ?? '');
      if (killed) this.end(killed, 'TASK_KILLED', { reason: kill_task?.preemption && 'REASON_CONTAINER_PREEMPTED' });
    }
  }
}

function describe({ agent, cpus, gpus = 0, host }: Machine): SchedulerAgent {
  const total = { cpus, mem: cpus * MEM_PER_CPU, disk: DISK, gpus };
  return { id: agent.id, host, isDraining: false, attributes: agent.info.attributes ?? [], total };
}

/** Returns equal agents in three racks, which register rack by rack. */
export function machines(length: number, cpus: number): readonly MachineSize[] {
  return Array.from({ length }, (_, i) => ({ cpus, rack: `r${Math.floor((3 * i) / length)}` }));
}

export const WITH_VOLUME: Partial<AppSpec> = {
  container: {
    type: 'MESOS',
    volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 100, type: 'root', constraints: [] } }],
  },
  upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
};
