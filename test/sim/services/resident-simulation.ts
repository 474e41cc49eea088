/**
 * A simulation for apps with persistent volumes. It uses the real placement, and agents with disks that are reported to
 * the core.
 */

import { assertPresent } from '../../../src/base/assert.js';
import type { Resources } from '../../../src/offers/resources/resources.js';
import { readPod } from '../../../src/services/formats/marathon/read-pod.js';
import { matchOffersInTimeSlices } from '../../../src/services/placement/matching/match-offers.js';
import type { SchedulerAgent } from '../../../src/services/placement/scheduler-agent.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ReservingCluster, ROLE, volumeIdsIn } from './reserving-cluster.js';
import { ServicesSimulation, type ServicesSimulationOptions } from './services-simulation.js';
import { type SimulatedDisk, toRefusal, volumeUsesOf } from './simulated-disks.js';
import { appSpec } from './specs.js';

/** What an instance reserves, apart from its CPUs. */
export interface Footprint {
  readonly mem?: number;
  /** Host ports; 0 is any port. */
  readonly ports?: readonly number[];
  /** Volume sizes in MB, by name. */
  readonly volumes?: Readonly<Record<string, number>>;
}

/** Returns an app that by default has a 100 MB persistent volume at "data" and one port. */
export function residentSpec(
  id: string,
  given: Partial<AppSpec> = {},
  { mem, ports = [0], volumes = { data: 100 } }: Footprint = {},
): AppSpec {
  const volumeOf = ([containerPath, size]: [string, number]) =>
    ({ containerPath, mode: 'RW', persistent: { size, type: 'root', constraints: [] } }) as const;
  return appSpec(id, {
    role: ROLE,
    ...(mem && { mem }),
    container: { type: 'MESOS', volumes: Object.entries(volumes).map(volumeOf) },
    portDefinitions: ports.map((port) => ({ port, protocol: 'tcp' })),
    requirePorts: ports.some((port) => port > 0),
    upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 },
    unreachableStrategy: 'disabled',
    ...given,
  });
}

/** Returns the equivalent pod with two containers, whose names differ in each version. */
export function residentPodSpec(
  id: string,
  given: Partial<AppSpec> = {},
  { mem = 64, ports = [0], volumes = { data: 100 } }: Footprint = {},
): AppSpec {
  const container = (name: string) => ({
    name: `${name}${String(given.env?.VERSION ?? '')
      .slice(-3)
      .replace('.', '')}`,
    exec: { command: { shell: 'sleep 1000' } },
    resources: { cpus: 0.2, mem: mem / 2 },
    volumeMounts: Object.keys(volumes).map((volume) => ({ name: volume, mountPath: volume })),
  });
  const endpoints = ports.map((hostPort, i) => ({ name: i === 0 ? 'http' : `port${i}`, hostPort }));
  const persistent = Object.entries(volumes).map(([name, size]) => ({ name, persistent: { size } }));
  const containers = [{ ...container('main'), endpoints }, container('side')];
  const spec = readPod({ id, role: ROLE, containers, volumes: persistent });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return { ...spec, ...given };
}

export class ResidentSimulation extends ServicesSimulation {
  declare readonly cluster: ReservingCluster;
  readonly #facts = new Map<string, SchedulerAgent>();
  /** What the event stream last reported about each agent's reservations. */
  readonly #reported = new Map<
    string,
    { readonly total: Resources; readonly hasPendingOperations: boolean; readonly identities: string | undefined }
  >();
  /** The identity files by agent id. An agent without an entry behaves like one of an earlier release. */
  readonly disks = new Map<string, SimulatedDisk>();
  /** False for a master of an earlier release, whose event stream omits reservations. */
  reportsReservations = true;
  /** While true, changes of reservations are not reported, although offers and operation statuses arrive. */
  isStreamStalled = false;

  constructor(options: ServicesSimulationOptions = {}) {
    super({ ...options, cluster: new ReservingCluster(), core: { match: matchOffersInTimeSlices, ...options.core } });
    this.cluster.onAllocated = () => this.#reportChangedReservations();
    this.cluster.onLaunched = (tasks, executor) => this.#admit(tasks, executor);
  }

  #admit(tasks: readonly mesos.TaskInfo[], executor: mesos.ExecutorInfo | undefined): void {
    const refused = this.#diskOf(tasks[0]?.agent_id.value ?? '')?.admit(volumeUsesOf(tasks, executor), tasks) ?? [];
    for (const { task_id } of refused.length > 0 ? tasks : [])
      this.cluster.update(task_id.value, 'TASK_FAILED', toRefusal(refused));
  }

  #diskOf(agentId: string): SimulatedDisk | undefined {
    const [disk, total] = [this.disks.get(agentId), this.cluster.speculativeTotal(agentId)];
    disk?.follow(total, () => volumeIdsIn(total.toWire()));
    return disk;
  }

  #reportChangedReservations(): void {
    if (this.isStreamStalled || !this.reportsReservations) return;
    const changed = [...this.#facts.values()].filter(({ id }) => {
      const last = this.#reported.get(id);
      return (
        last?.hasPendingOperations !== this.cluster.hasPendingOperations(id) ||
        !last.total.equals(this.cluster.speculativeTotal(id)) ||
        last.identities !== JSON.stringify(this.#diskOf(id)?.identities)
      );
    });
    if (changed.length > 0) this.#report(changed, false);
  }

  #report(agents: readonly SchedulerAgent[], isWhole: boolean): void {
    const changed = agents.map((agent) => {
      if (!this.reportsReservations) return agent;
      const [total, hasPendingOperations] = [
        this.cluster.speculativeTotal(agent.id),
        this.cluster.hasPendingOperations(agent.id),
      ];
      const volumes = this.#diskOf(agent.id)?.identities;
      this.#reported.set(agent.id, { total, hasPendingOperations, identities: JSON.stringify(volumes) });
      const reserved = agent.isRecovered ? [] : total.reserved().toWire();
      return { ...agent, reserved, hasPendingOperations, ...(volumes && !agent.isAway && { volumes }) };
    });
    this.post({ kind: 'agents', changed, gone: [], isWhole });
  }

  override restart(): void {
    super.restart();
    this.#report([...this.#facts.values()], true);
  }

  addAgent(id: string, cpus = 4): void {
    this.cluster.addAgent(id, cpus);
    this.tellOf(id);
  }

  tellOf(id: string, changes: Partial<SchedulerAgent> = {}): void {
    const facts = { id, host: id, isDraining: false, attributes: [], ...changes };
    this.#facts.set(id, facts);
    this.#report([facts], false);
  }

  markGone(id: string): void {
    this.cluster.loseAgent(id, 'gone');
    this.#unlist(id);
  }

  /** Shuts an agent down as for maintenance: its tasks are lost, and the master removes it. */
  shutDown(id: string): void {
    const tasks = [...this.cluster.tasks.values()].filter(({ agentId }) => agentId === id);
    this.cluster.loseAgent(id, 'unreachable');
    for (const task of tasks) this.cluster.tasks.delete(task.id);
    this.cluster.agents.delete(id);
    this.#unlist(id);
  }

  /** Moves the disk of a removed agent to a new agent. */
  moveDisk(from: string, to: string): void {
    this.copyDisk(from, to);
    this.cluster.totals.delete(from);
  }

  copyDisk(from: string, to: string): void {
    this.addAgent(to);
    this.cluster.totals.set(to, assertPresent(this.cluster.totals.get(from), from));
  }

  #unlist(id: string): void {
    this.#facts.delete(id);
    this.post({ kind: 'agents', changed: [], gone: [id], isWhole: false });
  }
}
