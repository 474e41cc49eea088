/**
 * The invariants of persistent volumes. The rules independently track what users have requested, and check every effect
 * of the scheduler against that record and against the resources that the agents have confirmed.
 */
import { Resources } from '../../../src/offers/resources/resources.js';
import type { ServicesChange, ServicesEffect, StoredRecord } from '../../../src/services/core/protocol/protocol.js';
import { appIdFromInstanceId, parseTaskId } from '../../../src/services/records/instance-id.js';
import { type Instance, liveTaskIds } from '../../../src/services/records/instances.js';
import { outlivesApp, type Reservation } from '../../../src/services/records/reservations.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import {
  declaredPortsOf,
  isResidentApp,
  persistentVolumesOf,
  volumeKindOf,
} from '../../../src/services/spec/app-traits.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import { Violation } from './chaos.js';
import { volumeIdsIn } from './reserving-cluster.js';
import { ResidentSimulation } from './resident-simulation.js';
import type { ServicesSimulationOptions } from './services-simulation.js';

const AMOUNTS = ['cpus', 'mem', 'disk', 'ports'] as const;

export class VolumeRules<World extends ResidentSimulation = ResidentSimulation> {
  readonly world: World;
  /** The instances and single volumes whose data a user has asked to delete. */
  readonly #doomed = new Set<string>();
  /** Instances whose record was lost, as after a snapshot restore. */
  readonly #forgotten = new Set<string>();
  /** For each reservation that was created for an import, whether the import has finished. */
  readonly #imports = new Map<string, boolean>();
  /** The apps that a user has deleted one by one. */
  readonly #deletedApps = new Set<string>();
  /** Every definition that a user has submitted. */
  readonly #requested: AppSpec[] = [];

  constructor(
    options: ServicesSimulationOptions,
    createWorld = (all: ServicesSimulationOptions) => new ResidentSimulation(all) as World,
  ) {
    this.world = createWorld({ ...options, onEffect: (effect) => this.#check(effect) });
  }

  ask(change: ServicesChange): number {
    if (change.type === 'project' && change.action === 'deploy')
      for (const { kind, spec } of Object.values(change.spec.services)) if (kind === 'app') this.#requested.push(spec);
    if (change.type === 'project' && change.action === 'delete' && change.deletesVolumes)
      for (const { instanceId } of this.world.core.view.allReservations()) this.#doomed.add(instanceId);
    if (change.type === 'kill' && change.wipe) for (const id of change.instances) this.#doomed.add(id);
    if (change.type === 'delete-orphan') for (const id of change.volumeIds ?? [change.instanceId]) this.#doomed.add(id);
    if (change.type === 'apps') for (const { id, spec } of change.apps) if (spec === null) this.#deletedApps.add(id);
    if (change.type === 'finish-import') this.#imports.set(change.instanceId, true);
    if (change.type === 'apps') this.#requested.push(...change.apps.flatMap(({ spec }) => spec ?? []));
    return this.world.ask(change);
  }

  /** Requests the deletion of every orphan. */
  deleteOrphans(): void {
    for (const { agentId, instanceId, isPartial, volumes } of this.world.core.view.orphans())
      this.ask({
        type: 'delete-orphan',
        agentId,
        instanceId,
        volumeIds: isPartial ? volumes.map(({ id }) => id) : undefined,
      });
  }

  /** Reports every import as complete. */
  finishImports(insteadOf?: string): void {
    for (const { appId, instanceId, isImporting } of this.world.core.view.allReservations())
      if (isImporting) this.ask({ type: 'finish-import', appId, instanceId, insteadOf });
  }

  /** Fails over to a store that has no record of the instance. */
  forget(instanceId: string): void {
    this.#forgotten.add(instanceId);
    for (const kind of ['instance', 'reservation']) this.world.stored.delete(`${kind} ${instanceId}`);
    this.world.restart();
  }

  /** Moves every staging task to TASK_RUNNING. */
  startStagingTasks(): void {
    this.world.settle();
    for (const { id, state } of [...this.world.cluster.tasks.values()])
      if (state === 'TASK_STAGING') this.world.cluster.update(id, 'TASK_RUNNING');
  }

  #check(effect: ServicesEffect): void {
    if (effect.kind === 'put') this.#checkRecord(effect.record);
    if (effect.kind === 'remove' && effect.name.kind === 'app') this.#doom(effect.name.id);
    if (effect.kind === 'remove' && effect.name.kind === 'reservation') this.#checkRemoval(effect.name.id);
    if (effect.kind === 'accept') for (const operation of effect.operations) this.#checkOperation(operation);
  }

  #checkRecord(record: StoredRecord): void {
    if (record.kind === 'app' && record.app.isDeleting) this.#doom(record.app.spec.id);
    if (record.kind === 'instance') this.#checkStop(record.instance);
    if (
      record.kind === 'reservation' &&
      record.reservation.incarnation === 0 &&
      (record.reservation.size === undefined || record.reservation.isImporting === true) &&
      !this.#imports.has(record.reservation.instanceId)
    )
      this.#imports.set(record.reservation.instanceId, false);
  }

  #checkOperation({
    create,
    destroy,
    grow_volume,
    launch,
    launch_group: group,
    type,
    unreserve,
  }: mesos.Offer_Operation): void {
    if (type === 'SHRINK_VOLUME') throw new Violation('a volume is shrunk');
    for (const id of volumeIdsIn(destroy?.volumes?.filter(isOwn))) this.#checkDestroy(id);
    for (const id of volumeIdsIn(create?.volumes?.filter(isOwn))) this.#checkCreate(id);
    for (const volume of destroy?.volumes?.filter(isShared) ?? []) this.#checkSharedDestroy(volume);
    for (const volume of create?.volumes?.filter(isShared) ?? []) this.#checkSharedCreate(ownerOf(volume));
    if (grow_volume !== undefined) this.#checkGrowth(grow_volume);
    if (unreserve !== undefined) this.#checkUnreserve(unreserve.resources ?? []);
    for (const task of launch?.task_infos ?? []) this.#checkLaunch([task], []);
    if (group !== undefined) this.#checkLaunch(group.task_group.tasks ?? [], group.executor.resources ?? []);
  }

  #checkLaunch(tasks: readonly mesos.TaskInfo[], ofExecutor: readonly mesos.Resource[]): void {
    const all = [...ofExecutor, ...tasks.flatMap((task) => task.resources ?? [])];
    const resources = all.filter(isOwn);
    for (const { value: taskId } of tasks.map(({ task_id }) => task_id)) {
      if (this.world.cluster.launches.has(taskId)) throw new Violation(`${taskId} is launched twice`);
      for (const volume of all.filter(isShared)) this.#checkSharedMount(taskId, ownerOf(volume));
      const id = parseTaskId(taskId)?.instanceId;
      if (id === undefined) continue;
      if (this.#imports.get(id) === false) throw new Violation(`${taskId} starts on half-imported data`);
      const spec = this.#specOf(id, this.world.core.view.instancesOf(appIdFromInstanceId(id)).get(id)?.configId);
      if (
        spec === undefined ||
        missingVolumeMb(spec, resources) > 0 ||
        all.filter(isShared).length !== (spec.sharedVolumes?.length ?? 0) ||
        volumeIdsIn(resources).some((one) => instanceOf(one) !== id)
      )
        throw new Violation(`${taskId} starts without its volumes at their full size`);
      if (AMOUNTS.some((name) => amountIn(resources, name) !== amountOf(spec, name)))
        throw new Violation(`${taskId} starts with other resources than its definition has`);
      this.#checkOneKind(taskId, spec);
    }
  }

  /** A task without a volume must not write elsewhere while another of its app already uses the volume, or the reverse. */
  #checkOneKind(taskId: string, spec: AppSpec): void {
    for (const { configId, id, phase } of this.world.core.view.instancesOf(spec.id).values())
      if (phase !== 'waiting' && volumeKindOf(this.#specOf(id, configId) ?? spec) !== volumeKindOf(spec))
        throw new Violation(`${taskId} starts before ${id} has stopped`);
  }

  #checkSharedMount(taskId: string, copy: string): void {
    const finished = [...this.#imports].filter(([id, isDone]) => isDone && isSameVolume(id, copy));
    const isLatest = finished.length === 0 ? !this.#imports.has(copy) : finished.at(-1)?.[0] === copy;
    if (!isLatest || this.#recordOf(copy)?.state !== 'created')
      throw new Violation(`${taskId} starts on ${copy}, which does not have the current data`);
  }

  #checkSharedDestroy(volume: mesos.Resource): void {
    const copy = ownerOf(volume);
    if (!this.#doomed.has(copy) || this.#recordOf(copy)?.state !== 'released')
      throw new Violation(`${copy} is destroyed without a stored request`);
    const { tasks, users } = this.world.cluster;
    if (users.get(volume.disk?.persistence?.id ?? '')?.some((id) => !isTerminal(tasks.get(id)?.state ?? 'TASK_GONE')))
      throw new Violation(`${copy} is destroyed while a task uses it`);
  }

  /** The disks of gone agents count, because a set must wait for them. */
  #checkSharedCreate(copy: string): void {
    if (this.#recordOf(copy) === undefined) throw new Violation(`${copy} is created before it is stored`);
    const others = [...this.world.cluster.totals.values()].flatMap((total) =>
      total.toWire().filter(isShared).map(ownerOf),
    );
    if (!this.#imports.has(copy) && others.some((id) => isSameVolume(id, copy) && !this.#doomed.has(id)))
      throw new Violation(`${copy} is created empty, although its data exists`);
  }

  /** An update may stop a task only if the agent has confirmed everything that its replacement needs. */
  #checkStop({ appId, id, isRetired, phase, configId }: Instance): void {
    const { view } = this.world.core;
    const [app, stored] = [view.apps.get(appId), this.world.stored.get(`instance ${id}`)];
    if (phase !== 'stopping' || !isRetired || stored?.kind !== 'instance' || stored.instance.phase !== 'running')
      return;
    if (app === undefined || app.isDeleting || configId === app.lastConfigChangeAt) return;
    if (volumeKindOf(this.#specOf(id, configId) ?? app.spec) !== volumeKindOf(app.spec) || !isResidentApp(app.spec))
      return;
    const inUse = view.reservationsOf(appId).filter(({ instanceId }) => this.#recordOf(instanceId)?.isSpare !== true);
    const isSpare = view.reservationsOf(appId).some((one) => one.instanceId === id && one.isSpare);
    if (isSpare || Math.max(inUse.length, view.instancesOf(appId).size) > app.spec.instances) return;
    const held = this.#heldBy(id);
    const growth = (name: string) => (name === 'disk' ? missingVolumeMb(app.spec, held) : 0);
    if (AMOUNTS.some((name) => amountIn(held, name) < amountOf(app.spec, name) + growth(name)))
      throw new Violation(`${id} is stopped before its reservation holds the new configuration`);
  }

  #checkUnreserve(resources: readonly mesos.Resource[]): void {
    const id = ownerOf(resources[0]);
    if (this.#doomed.has(id)) return;
    if (this.#forgotten.has(id)) throw new Violation(`the orphan ${id} is unreserved without a request`);
    const rollout = this.world.core.view.rolloutOf(appIdFromInstanceId(id));
    const before = rollout?.state === 'rolling' ? this.#specOf(id, rollout.from) : undefined;
    const mem = amountIn(resources, 'mem');
    if (
      before !== undefined &&
      this.#recordOf(id)?.state === 'created' &&
      mem > 0 &&
      amountIn(this.#heldBy(id), 'mem') - mem < before.mem
    )
      throw new Violation(`${id} releases memory that a rollback needs`);
  }

  #checkGrowth({ addition, volume }: mesos.Offer_Operation_GrowVolume): void {
    const size = Resources.of([volume, addition]).scalar('disk');
    const asked = this.#requestedFor(ownerOf(volume)).flatMap(persistentVolumesOf);
    if (!asked.some(({ persistent }) => persistent.size === size))
      throw new Violation(`${ownerOf(volume)} grows to ${size} MB without a request`);
  }

  /** Releases delete apps too, but never their data. */
  #doom(appId: string): void {
    if (appId.startsWith('/shop/') && !this.#deletedApps.has(appId)) return;
    for (const id of this.world.cluster.reserved().toWire().map(ownerOf))
      if (appIdFromInstanceId(id) === appId && !this.#forgotten.has(id)) this.#doomed.add(id);
  }

  /** A reservation record must outlive its volumes, which would otherwise become orphans. */
  #checkRemoval(instanceId: string): void {
    if (volumeIdsIn(this.#heldBy(instanceId)).length > 0)
      throw new Violation(`${instanceId} is removed, but its volume still exists`);
  }

  #checkDestroy(id: string): void {
    if (!this.#doomed.has(instanceOf(id)) && !this.#doomed.has(id))
      throw new Violation(`${id} is destroyed without a request`);
    const { releasedVolumes = [], state } = this.#recordOf(instanceOf(id)) ?? {};
    if (state !== 'released' && !releasedVolumes.includes(id.split('#')[1] ?? ''))
      throw new Violation(`${id} is destroyed, and the store says ${state}`);
  }

  /** Checks a new volume. Starting an instance on an empty volume while its data exists elsewhere amounts to data loss. */
  #checkCreate(volumeId: string): void {
    const id = instanceOf(volumeId);
    if (this.#recordOf(id) === undefined) throw new Violation(`${volumeId} is created before it is stored`);
    const existing = new Set(volumeIdsIn(this.world.cluster.reserved().toWire().filter(isOwn)).map(instanceOf));
    if (existing.has(id) || this.#imports.has(id)) return;
    const others = [...existing].filter(
      (other) =>
        appIdFromInstanceId(other) === appIdFromInstanceId(id) &&
        !this.#doomed.has(other) &&
        !this.#forgotten.has(other),
    );
    if (this.#requestedFor(id).every(({ instances }) => instances <= others.length))
      throw new Violation(`${volumeId} is created in addition to ${others.join()}`);
  }

  /** Checks that exactly the desired tasks run, and that the agents' reservations match those of the apps. */
  checkConverged(): void {
    const { cluster, core } = this.world;
    const running = [...cluster.tasks.values()].filter(({ state }) => !isTerminal(state)).map(({ id }) => id);
    const orphans = core.view.orphans().flatMap(({ instanceId, isPartial }) => (isPartial ? [] : instanceId));
    if (orphans.some((id) => !this.#forgotten.has(id))) throw new Violation(`leaked reservations among ${orphans}`);
    const appless = core.view.allReservations().filter((one) => outlivesApp(one) && one.state === 'created');
    const kept = [...orphans, ...appless.map(({ instanceId }) => instanceId)];
    const wanted: string[] = [];
    for (const { isDeleting, spec } of core.view.apps.values()) {
      const instances = [...core.view.instancesOf(spec.id).values()];
      if (isDeleting || instances.length !== spec.instances || instances.some(({ isReady }) => !isReady))
        throw new Violation(
          `${spec.id} wants ${spec.instances}: ${JSON.stringify([instances, core.view.reservationsOf(spec.id)])}`,
        );
      wanted.push(...instances.flatMap(liveTaskIds));
      const homes = core.view.reservationsOf(spec.id).filter(({ state }) => state === 'created');
      kept.push(...homes.map(({ instanceId }) => instanceId));
      const hosts = new Set(homes.map(({ place }) => place.host));
      if (spec.constraints.length > 0 && hosts.size < homes.length) throw new Violation(`${spec.id} is not UNIQUE`);
      for (const home of homes) this.#checkNoSurplus(spec, home);
    }
    const reserved = cluster.reserved().toWire();
    expectSame('tasks', running, wanted);
    expectSame('reservations', [...new Set(reserved.map(ownerOf))], kept);
    const withData = kept.filter((id) => this.#recordOf(id)?.place.volumes?.length !== 0);
    expectSame('volumes', [...new Set(reserved.filter(({ disk }) => disk?.persistence).map(ownerOf))], withData);
    if (core.view.deployments.size > 0) throw new Violation('a deployment never ends');
  }

  #checkNoSurplus(spec: AppSpec, { instanceId, releasedVolumes }: Reservation): void {
    if (releasedVolumes !== undefined) throw new Violation(`the deleted volumes of ${instanceId} remain`);
    // A stopped app and a halted rollout may still be rolled back.
    if (spec.instances === 0 || (this.world.core.view.rolloutOf(spec.id)?.state ?? 'returned') !== 'returned') return;
    const held = this.#heldBy(instanceId);
    const leaked = AMOUNTS.find(
      (name) => amountIn(held, name) > amountOf(spec, name) + (name === 'disk' ? missingVolumeMb(spec, held) : 0),
    );
    if (leaked !== undefined) throw new Violation(`${instanceId} leaks reserved ${leaked}`);
  }

  #recordOf(instanceId: string): Reservation | undefined {
    const record = this.world.stored.get(`reservation ${instanceId}`);
    return record?.kind === 'reservation' ? record.reservation : undefined;
  }

  #specOf(instanceId: string, version: string | undefined): AppSpec | undefined {
    return this.world.core.view
      .versionsOf(appIdFromInstanceId(instanceId))
      .find(({ lastConfigChangeAt }) => lastConfigChangeAt === version)?.spec;
  }

  #requestedFor(instanceId: string): readonly AppSpec[] {
    return this.#requested.filter(({ id }) => id === appIdFromInstanceId(instanceId));
  }

  #heldBy(instanceId: string): readonly mesos.Resource[] {
    return this.world.cluster
      .reserved()
      .toWire()
      .filter((resource) => ownerOf(resource) === instanceId);
  }
}

/** Returns the id of the instance that a volume was created for. */
function instanceOf(volumeId: string): string {
  const [app, , uuid] = volumeId.split('#');
  return `${app}.instance-${uuid}`;
}

function isShared({ shared }: mesos.Resource): boolean {
  return shared !== undefined;
}

function isOwn(resource: mesos.Resource): boolean {
  return !isShared(resource);
}

function isSameVolume(copy: string, other: string): boolean {
  return appIdFromInstanceId(copy) === appIdFromInstanceId(other);
}

function ownerOf(resource: mesos.Resource | undefined): string {
  return (resource?.reservations?.[0] ?? resource?.reservation)?.labels?.labels?.[1]?.value ?? '';
}

function amountOf(spec: AppSpec, name: (typeof AMOUNTS)[number]): number {
  return name === 'ports' ? declaredPortsOf(spec).length : spec[name];
}

/** Returns the amount of a scalar outside volumes, or the number of ports. */
function amountIn(resources: readonly mesos.Resource[], name: string): number {
  const amounts = resources
    .filter((one) => one.name === name && one.disk === undefined)
    .flatMap(
      ({ ranges, scalar }) =>
        ranges?.range?.map(({ begin, end }) => Number(end) - Number(begin) + 1) ?? scalar?.value ?? 0,
    );
  return Math.round(amounts.reduce((sum, amount) => sum + amount, 0) * 1000) / 1000;
}

/** Returns by how much the volumes among `resources` fall short of the definition. */
function missingVolumeMb(spec: AppSpec, resources: readonly mesos.Resource[]): number {
  const sizeOf = (path: string) =>
    resources.find(({ disk }) => disk?.volume?.container_path === path)?.scalar?.value ?? 0;
  return persistentVolumesOf(spec).reduce(
    (sum, { containerPath, persistent }) => sum + Math.max(0, persistent.size - sizeOf(containerPath)),
    0,
  );
}

function expectSame(what: string, found: readonly string[], wanted: readonly string[]): void {
  const [a, b] = [[...found].sort().join(), [...wanted].sort().join()];
  if (a !== b) throw new Violation(`${what}: agents have ${a}, apps have ${b}`);
}
