/** Plays the steps of a scenario. Then the faults end, every service must run, and deleting it must leave nothing. */
import type { Settings, Workload } from './definitions.js';
import type { Machine } from './machine.js';
import { Operator } from './operator.js';
import { Violation } from './oracle.js';
import { type MachineAction, type Scenario, type Step, setupOf, type WorkloadAction } from './scenario.js';

export interface Outcome {
  readonly transcript: readonly string[];
  /** The broken invariant, or the message of an unexpected error. Undefined if the scenario has passed. */
  readonly failure?: string;
  readonly error?: Error;
}

const SERVICES = { db: ['db'], etcd: ['etcd-0', 'etcd-1'], shop: ['web', 'worker'] } as const;
/** Exceeds the deadline of a call and the longest pause between retries, several times. */
const RECOVERY_SECONDS = 1800;
const OUTAGE_MS = 20_000;

export async function play({ revocations, seed, steps }: Scenario): Promise<Outcome> {
  const { workloads, ...options } = setupOf(seed);
  const session = new Session(new Operator(options), workloads);
  session.operator.enableRevocations(revocations);
  const { transcript } = session.operator;
  transcript.unshift(JSON.stringify({ ...options, workloads: [...workloads] }));
  try {
    for (const step of steps) session.play(step);
    session.recover();
    session.deleteAll();
    return { transcript };
  } catch (cause) {
    const error = cause as Error;
    return { transcript, error, failure: error instanceof Violation ? error.invariant : error.message };
  }
}

function choose<T>(items: readonly T[], pick: number): T | undefined {
  return items[pick % items.length];
}

class Session {
  /** A snapshot knows neither later volumes nor later deletions, so it is dropped when those may happen. */
  #snapshot: Operator['stored'] | undefined;

  constructor(
    readonly operator: Operator,
    private readonly workloads: ReadonlyMap<Workload, Settings>,
  ) {
    operator.timeline.isNoisy = true;
  }

  play({ do: action, edit, pick = 0, wait = 0 }: Step): void {
    const { operator } = this;
    const { provider, timeline } = operator;
    switch (action) {
      case 'takeover':
        operator.replaceScheduler();
        break;
      case 'election':
        operator.elect();
        break;
      case 'crash':
        operator.effectsUntilCrash = 1 + pick;
        break;
      case 'outage':
        for (const type of ['create', 'expand', 'attach', 'detach', 'delete'] as const)
          provider.fates.set(type, 'unsent');
        timeline.after(OUTAGE_MS, () => provider.fates.clear());
        break;
      case 'full quota':
        provider.quota = 0;
        timeline.after(OUTAGE_MS, () => Object.assign(provider, { quota: Number.POSITIVE_INFINITY }));
        break;
      case 'snapshot':
      case 'restore':
        this.#playSnapshot(action);
        break;
      case 'delete':
      case 'deploy':
      case 'run job':
      case 'start':
      case 'stop':
      case 'task crash':
      case 'wipe':
        this.#changeWorkload(action, pick, edit);
        break;
      default:
        this.#changeMachine(action, pick);
    }
    operator.run(wait);
  }

  /** Ends all faults, and deploys each workload once more. */
  recover(): void {
    const { operator } = this;
    const { machines, provider, timeline } = operator;
    operator.log('> The faults end');
    timeline.isNoisy = false;
    operator.effectsUntilCrash = Number.POSITIVE_INFINITY;
    for (const machine of machines) {
      this.#heal(machine);
      this.#reactivate(machine);
    }
    operator.run(RECOVERY_SECONDS, () => provider.unfinishedCalls === 0);
    this.#followAdvice();
    for (const [name, first] of this.workloads) this.#start(name, { ...first, avoids: undefined });
    const expected = [...this.workloads.keys()].flatMap((name) => SERVICES[name]).sort();
    const isRunning = () => operator.running.map((one) => one.split(' ')[0]).join() === expected.join();
    if (!operator.run(RECOVERY_SECONDS, isRunning)) this.#fail('progress', `only [${operator.running}] run`);
    if (!operator.run(RECOVERY_SECONDS, () => isRunning() && this.#findLeftover() === undefined))
      this.#fail(...(this.#findLeftover() ?? ['progress', `only [${operator.running}] keep running`]));
  }

  /**
   * A machine that has returned under a new agent id proves nothing about a volume that it no longer reports. One that was
   * away keeps the stale mounts of volumes that were deleted meanwhile. The operator resolves both.
   */
  #followAdvice(): void {
    const { operator } = this;
    operator.run(90);
    for (const { place } of operator.core.view.networkReservations().filter(({ isStranded }) => isStranded)) {
      const machine = operator.machineOf(place.host);
      operator.log(`> restart ${place.host}, and release the volumes of ${place.agentId}`);
      operator.cutPower(machine);
      operator.request(() => ({ type: 'power-off', agentId: place.agentId }));
      operator.reconnect(machine);
    }
    operator.run(5);
    // Several machines can have a stale mount of one volume, which the scheduler deletes one at a time.
    for (let round = 0; round < operator.machines.length && this.#deleteStaleMounts(); round++) operator.run(70);
    if (operator.restoreCount === 0) return;
    // The operator acts on a failed attach, which can come minutes after the restore.
    operator.run(90);
    this.#detachUnknownNodes();
    for (const name of this.workloads.keys()) this.#acceptNewerDisks(name);
  }

  /** Returns whether there were any. */
  #deleteStaleMounts(): boolean {
    const { operator } = this;
    const stale = operator.core.view
      .orphans()
      .filter(({ agentId }) => operator.machineOf(agentId).wasLost)
      .filter(({ volumes }) => volumes.some(({ id }) => operator.oracle.isReleased(id)));
    for (const { agentId, instanceId } of stale)
      operator.request(() => ({ type: 'delete-orphan', agentId, instanceId }));
    return stale.length > 0;
  }

  /** A restored record lacks the attachment to a machine that had freed all its resources. The operator ends it at the provider. */
  #detachUnknownNodes(): void {
    const { core, provider } = this.operator;
    for (const one of core.view.allReservations().flatMap(({ networkVolumes = [] }) => networkVolumes))
      if (one.failure?.operation === 'attach') provider.volumes.get(one.provider?.id ?? '')?.attachments.clear();
    this.operator.run(90);
  }

  /** A restored record lacks the later mounts of a volume that no agent has mounted. The operator adopts its own ID. */
  #acceptNewerDisks(name: Workload): void {
    const { operator } = this;
    const refused = operator.reservationsOf(name).flatMap(({ appId, instanceId, networkVolumes = [] }) =>
      networkVolumes.flatMap(({ epoch = 0, name, provider }) => {
        const stored = operator.provider.volumes.get(provider?.id ?? '');
        return (stored?.identity?.epoch ?? 0) > epoch ? { appId, instanceId, name, providerId: stored?.id ?? '' } : [];
      }),
    );
    if (refused.length === 0) return;
    this.#changeWorkload('stop', [...this.workloads.keys()].indexOf(name), undefined);
    operator.run(30);
    for (const volume of refused) operator.request(() => ({ type: 'adopt-volume', ...volume }));
  }

  deleteAll(): void {
    const { operator } = this;
    operator.log('> Everything is deleted');
    for (const name of this.workloads.keys()) operator.delete(name);
    if (operator.run(RECOVERY_SECONDS, () => operator.remains.length === 0)) return;
    const isLeaked = [...operator.provider.volumes.values()].some(({ isStray }) => !isStray);
    this.#fail(isLeaked ? 'no leaked volume' : 'no leftover reservation', `${operator.remains} remain`);
  }

  /** Returns what exists although no running task needs it. */
  #findLeftover(): ConstructorParameters<typeof Violation> | undefined {
    const { machines, processes, provider } = this.operator;
    const used = new Map([...processes.values()].flatMap(({ machine, mounts }) => mounts.map((one) => [one, machine])));
    for (const { attachments, id, isStray } of provider.volumes.values()) {
      const holder = [...used].find(([{ request }]) => request.providerId === id)?.[1];
      if (holder === undefined && !isStray) return ['no leaked volume', `no task uses ${id}`];
      for (const [nodeId, attachment] of attachments)
        if (nodeId !== holder?.nodeId && !attachment.isStray) return ['no leaked volume', `${nodeId} still has ${id}`];
    }
    for (const { host, mounts } of machines)
      for (const [id, mount] of mounts) if (!used.has(mount)) return ['no leftover reservation', `${host} has ${id}`];
    const { reserved } = this.operator;
    const needed = processes.size + [...used.keys()].filter(({ request }) => request.id.startsWith('shop')).length;
    return reserved.length === needed ? undefined : ['no leftover reservation', `[${reserved}] are reserved`];
  }

  #fail(...[invariant, message]: ConstructorParameters<typeof Violation>): never {
    for (const one of this.operator.core.view.allReservations()) {
      const { appId, isMissing, isStranded, move, moveObstacle, networkVolumes, place, restoreHold, state } = one;
      const status = { move, isStranded, isMissing, moveObstacle, restoreHold, networkVolumes };
      this.operator.log(`${appId} is ${state} on ${place.agentId}: ${JSON.stringify(status)}`);
    }
    const { view } = this.operator.core;
    for (const { id, phase, place } of [...view.apps.keys()].flatMap((app) => [...view.instancesOf(app).values()]))
      this.operator.log(`${id} is ${phase} on ${place?.agentId}`);
    throw new Violation(invariant, message);
  }

  #playSnapshot(action: 'restore' | 'snapshot'): void {
    const { operator } = this;
    if (action === 'snapshot') {
      const volumes = operator.core.view.allReservations().flatMap(({ networkVolumes = [] }) => networkVolumes);
      const count = [...this.workloads].reduce(
        (sum, [name, { second }]) => sum + (name === 'etcd' ? 2 : 1) * (second ? 2 : 1),
        0,
      );
      const isComplete = volumes.length === count && volumes.every(({ epoch }) => epoch !== undefined);
      if (!isComplete || operator.core.view.allReservations().some(({ state }) => state === 'released')) return;
      operator.log('> snapshot');
      this.#snapshot = new Map(operator.stored);
    } else if (this.#snapshot !== undefined) {
      operator.log('> restore');
      for (const machine of operator.machines) operator.reconnect(machine);
      operator.restoreSnapshot(this.#snapshot);
    }
  }

  #start(name: Workload, edit: Settings): void {
    const { operator } = this;
    operator.deploy(name, { ...edit, instances: SERVICES[name].length });
    if (name === 'shop') operator.changeProject({ action: 'start' });
  }

  #changeWorkload(action: WorkloadAction, pick: number, edit: Settings | undefined): void {
    const { operator } = this;
    const name = choose([...this.workloads.keys()], pick) as Workload;
    if (action !== 'deploy' && !operator.deployed.has(name)) return;
    operator.log(`> ${action} ${name} ${JSON.stringify(edit) ?? ''}`);
    if (action === 'delete' || action === 'wipe') this.#snapshot = undefined;
    if (action === 'deploy') {
      for (const [other, first] of this.workloads) if (!operator.deployed.has(other)) operator.deploy(other, first);
      if (edit !== undefined) operator.deploy(name, edit);
    } else if (action === 'delete') operator.delete(name);
    else if (action === 'run job') operator.runJob();
    else if (action === 'start') this.#start(name, {});
    else if (action === 'stop' && name === 'shop') operator.changeProject({ action });
    else if (action === 'stop') operator.deploy(name, { instances: 0 });
    else if (action === 'task crash') operator.exit(choose([...operator.processes.keys()], pick) ?? '', 'TASK_FAILED');
    else if (name !== 'shop') {
      const reservation = choose(operator.reservationsOf(name), pick >> 1);
      if (reservation !== undefined) operator.wipe(reservation);
    }
  }

  #changeMachine(action: MachineAction, pick: number): void {
    const { operator } = this;
    const machine = choose(this.#listCandidates(action, pick), pick);
    if (machine === undefined) return;
    operator.log(`> ${action} ${machine.host}`);
    if (action === 'heal') this.#heal(machine);
    else if (action === 'reactivate') this.#reactivate(machine);
    else if (action === 'evacuate') operator.evacuate(machine.host);
    else if (action === 'drain') operator.setMode(machine, 'drained');
    else if (action === 'maintenance') operator.setMaintenance(machine, operator.unixMs + 120_000);
    else if (action === 'partition') operator.partition(machine);
    else if (action === 'power cut') operator.cutPower(machine);
    else if (action === 'agent gone') operator.markGone(machine);
    else if (action === 'power-off') operator.powerOff(machine.host);
    else machine.fault = action;
  }

  #listCandidates(action: MachineAction, pick: number): readonly Machine[] {
    const { machines } = this.operator;
    const connected = machines.filter(({ link }) => link === 'connected');
    const inUse = connected.filter(({ mounts }) => mounts.size > 0);
    switch (action) {
      case 'heal':
        return machines.filter(({ fault, link }) => link !== 'connected' || fault !== undefined);
      case 'reactivate':
        return connected.filter(({ mode, unavailableAt }) => mode !== 'active' || unavailableAt !== undefined);
      case 'agent gone':
      case 'power-off':
        return connected.length < machines.length ? machines.filter((one) => !connected.includes(one)) : inUse;
      case 'empty disk':
      case 'hanging mount':
      case 'refused mount':
        return connected;
      default:
        return inUse.length > 0 && pick < 9 ? inUse : connected;
    }
  }

  #heal(machine: Machine): void {
    machine.fault = undefined;
    this.operator.reconnect(machine);
  }

  #reactivate(machine: Machine): void {
    if (machine.mode !== 'active') this.operator.setMode(machine, 'active');
    if (machine.unavailableAt !== undefined) this.operator.setMaintenance(machine, undefined);
  }
}
