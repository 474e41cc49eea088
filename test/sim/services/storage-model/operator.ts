/** Sends the requests of the commands to the scheduler, and tells the oracle what the operator has consented to. */
import { assertPresent } from '../../../../src/base/assert.js';
import type { AppChangeResult, ServicesChange } from '../../../../src/services/core/protocol/protocol.js';
import type { ReservationStatus } from '../../../../src/services/records/reservations.js';
import type { ProjectSimulation } from '../projects/project-simulation.js';
import { CLASS, type Settings, toApp, toProject, type Workload } from './definitions.js';
import { PLUGIN } from './provider.js';
import { type ClusterOptions, StorageCluster } from './storage-cluster.js';

export class Operator extends StorageCluster {
  /** The settings of the workloads that exist. */
  readonly deployed = new Map<Workload, Settings>();

  constructor(options: ClusterOptions = {}) {
    super(options);
    const failover = options.failsOver && ({ failsOver: true, test: { at: 0, fences: true } } as const);
    const storageClass = { name: CLASS, plugin: PLUGIN, parameters: {}, fsType: 'xfs', ...failover };
    this.oracle.allowsFencing = options.failsOver === true;
    this.stored.set(`storage-class ${CLASS}`, { kind: 'storage-class', storageClass });
    this.restart();
    this.run(1);
  }

  /** Sends a request, and repeats it if a crash has lost the response. */
  request(build: () => ServicesChange): AppChangeResult {
    for (;;) {
      this.settle();
      const id = this.ask(build());
      this.settle();
      const result = this.answers.get(id);
      if (result?.type === 'refused') this.log(`Error: ${result.message}`);
      if (result !== undefined && result.type !== 'stale') return result;
    }
  }

  changeProject(change: Parameters<ProjectSimulation['request']>[0]): AppChangeResult {
    const basedOn = () => this.core.view.projects.get('shop')?.[0].number ?? null;
    return this.request(() => ({ type: 'project', name: 'shop', basedOn: basedOn(), force: true, ...change }));
  }

  /** Deploys the workload with its previous settings, apart from `edit`. */
  deploy(name: Workload, edit: Settings = {}): AppChangeResult {
    const settings = { ...this.deployed.get(name), ...edit };
    const result =
      name === 'shop'
        ? this.changeProject({ action: 'deploy', spec: toProject(settings), prune: [] })
        : this.#changeApp(name, toApp(name, settings));
    if (result.type !== 'refused') this.deployed.set(name, settings);
    return result;
  }

  /** Deletes the workload with its volumes. */
  delete(name: Workload): AppChangeResult {
    const consent = () => this.reservationsOf(name).forEach((one) => void this.#consent(one));
    consent();
    this.deployed.delete(name);
    const result =
      name === 'shop' ? this.changeProject({ action: 'delete', deletesVolumes: true }) : this.#changeApp(name, null);
    consent();
    return result;
  }

  wipe(reservation: ReservationStatus): AppChangeResult {
    this.#consent(reservation);
    const instances = [reservation.instanceId];
    return this.request(() => ({ type: 'kill', instances, scale: false, wipe: true, force: true }));
  }

  runJob(): void {
    this.submitJobChange({ type: 'run-job', jobId: 'shop.report' });
  }

  /** Does the first part of `agent drain`. */
  evacuate(host: string): void {
    const machine = this.machineOf(host);
    const { agentId } = machine;
    this.setMode(machine, 'deactivated');
    this.run(10, () => this.core.view.agents.get(agentId)?.isDraining === true);
    this.request(() => ({ type: 'evacuate', agentId, action: 'move' }));
  }

  /** Switches the machine off, and says so. */
  powerOff(host: string): AppChangeResult {
    const machine = this.machineOf(host);
    this.cutPower(machine);
    this.markGone(machine);
    this.run(10, () => !this.core.view.agents.has(machine.agentId));
    return this.request(() => ({ type: 'power-off', agentId: machine.agentId }));
  }

  /** Replaces the records by an earlier copy of `stored`. */
  restoreSnapshot(snapshot: Operator['stored']): void {
    this.stored.clear();
    for (const [key, record] of snapshot) this.stored.set(key, record);
    this.clusterId += '+';
    this.restoreCount++;
    this.elect();
  }

  reservationsOf(name: Workload): readonly ReservationStatus[] {
    return this.core.view.allReservations().filter(({ appId }) => appId.startsWith(`/${name}`));
  }

  /** Returns the first reservation of the workload that has a network volume, together with that volume. */
  volumeOf(name: Workload) {
    const found = this.reservationsOf(name).find(({ networkVolumes }) => networkVolumes !== undefined);
    const reservation = assertPresent(found, `${name} has a network volume`);
    return { reservation, ...assertPresent(reservation.networkVolumes?.[0], 'the list is never empty') };
  }

  /** The tasks that can write to all their volumes, as "SERVICE HOST", sorted. */
  get running(): readonly string[] {
    return [...this.processes.values()]
      .filter(({ machine, mounts }) => mounts.every((mount) => machine.canWrite(mount)))
      .map(({ machine, service }) => `${service} ${machine.host}`)
      .sort();
  }

  /** The instances and shared volumes that have reserved resources, as "APP HOST", sorted. */
  get reserved(): readonly string[] {
    const present = this.machines.filter(({ link }) => link !== 'gone');
    return present
      .flatMap(({ agentId, host }) => {
        const text = JSON.stringify(this.cluster.speculativeTotal(agentId).reserved().toWire());
        return Array.from(new Set(text.match(/[^"]+\.instance-[^"]+/g)), (id) => `${id.split('.')[0]} ${host}`);
      })
      .sort();
  }

  /** What is left of all workloads at the provider, on the agents and in the scheduler's records. */
  get remains(): readonly string[] {
    const present = this.machines.filter(({ link }) => link !== 'gone');
    return [
      ...[...this.provider.volumes.values()].flatMap(({ id, isStray }) => (isStray ? [] : id)),
      ...this.reserved.map((one) => `reservation of ${one}`),
      ...present.flatMap(({ host, mounts }) => Array.from(mounts.keys(), (id) => `mount of ${id} on ${host}`)),
      ...this.core.view.allReservations().flatMap((one) => (one.networkVolumes ? `record of ${one.instanceId}` : [])),
    ];
  }

  #changeApp(name: Workload, spec: ReturnType<typeof toApp> | null): AppChangeResult {
    const id = `/${name}`;
    const basedOn = () => this.core.view.apps.get(id)?.version ?? null;
    return this.request(() => ({ type: 'apps', apps: [{ id, spec, basedOn: basedOn() }], force: true }));
  }

  #consent({ networkVolumes = [] }: ReservationStatus): void {
    for (const { id } of networkVolumes) this.oracle.release(id);
  }
}
