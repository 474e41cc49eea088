/** The real scheduler core on fake machines, whose tasks write rows or run the real backup program. */
import { assertPresent } from '../../../../src/base/assert.js';
import { formatUuid, randomUuidBytes, seededRandom } from '../../../../src/base/random.js';
import { Restic } from '../../../../src/runtime/volumes/backup/restic.js';
import { runBackup } from '../../../../src/runtime/volumes/backup/run-backup.js';
import type { ServicesEffect, ServicesEvent } from '../../../../src/services/core/protocol/protocol.js';
import { JobScheduler } from '../../../../src/services/jobs/job-scheduler.js';
import { isReleaseActive } from '../../../../src/services/records/projects.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import { BACKUP_PLAN_VARIABLE, type BackupPlan } from '../../../../src/wire/backup-task.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../../src/wire/task-state.js';
import { ROLE, volumeIdsIn } from '../reserving-cluster.js';
import { ResidentSimulation } from '../resident-simulation.js';
import type { ServicesSimulationOptions } from '../services-simulation.js';
import { type IdentityFile, SimulatedDisk } from '../simulated-disks.js';
import type { DeployedService, Oracle, Writer } from './oracle.js';
import { BACKUP_SECRET, HOST_PATH, type Program } from './project-file.js';
import { type Directory, hasFiles, toArchive } from './rows.js';

export interface Machine {
  readonly host: string;
  /** `HOST-N`. A machine that was marked as gone returns with a new id. */
  agentId: string;
  state: 'up' | 'drained' | 'unreachable' | 'gone';
  /** Volumes by persistence id, and host paths. */
  readonly directories: Map<string, Directory>;
  readonly disk: SimulatedDisk;
  /** The volumes in the last snapshot of the disk, by persistence id. */
  savedDisk?: ReadonlyMap<string, Pick<Directory, 'isEmptied' | 'rows'> & { readonly identity: IdentityFile }>;
}

export type WorldObserver = Pick<Oracle, 'check' | 'cloned' | 'dataLost' | 'machineLeft' | 'taskStarted' | 'write'>;

/** Each pause of `rest` outlasts a release's stability period, and the scheduler's waits of one minute. */
const PAUSE_MS = 61_000;
/** Enough for three crashes and the rollback that follows. */
const MAX_PAUSES = 6;

export class World extends ResidentSimulation {
  readonly machines: readonly Machine[];
  readonly #oracle: WorldObserver;
  readonly #log: (line: string) => void;
  /** The effects that the machines have yet to see. */
  readonly #effects: ServicesEffect[];
  readonly #writers = new Map<string, Writer>();
  readonly #backups = new Map<
    string,
    { readonly plan: BackupPlan; readonly machine: Machine; readonly task: mesos.TaskInfo }
  >();
  /** Counts the effects on machines, except for the crashes that follow the end of a release. */
  #changes = 0;
  #snapshot: World['stored'] | undefined;

  constructor(
    seed: number,
    hosts: readonly string[],
    oracle: WorldObserver,
    log: (line: string) => void,
    { onEffect, ...hooks }: Pick<ServicesSimulationOptions, 'core' | 'crashes' | 'onEffect' | 'onStep'> = {},
  ) {
    const [random, effects] = [seededRandom(seed), [] as ServicesEffect[]];
    const uuid = () => formatUuid(randomUuidBytes(random));
    super({
      ...hooks,
      seed,
      core: { uuid, ...hooks.core },
      jobs: () => new JobScheduler({ random, nextDue }),
      onEffect: (effect) => {
        onEffect?.(effect);
        if (['accept', 'free-resources', 'pull-image'].includes(effect.kind)) effects.push(effect);
      },
    });
    [this.#oracle, this.#effects, this.#log] = [oracle, effects, log];
    this.clusterId = uuid();
    this.secrets.set(BACKUP_SECRET, '');
    this.secrets.setRoles(BACKUP_SECRET, [ROLE]);
    this.machines = hosts.map((host) => {
      const directories = new Map<string, Directory>();
      const disk = new SimulatedDisk(
        ROLE,
        () => this.unixMs,
        (id) => hasFiles(directories.get(id)),
      );
      this.disks.set(`${host}-1`, disk);
      return { host, agentId: `${host}-1`, state: 'up', directories, disk };
    });
    for (const { agentId } of this.machines) this.addAgent(agentId);
    this.#updateDirectories();
    // A new term gets the cluster's id and the whole list of agents.
    this.restart();
  }

  override tellOf(...[id, changes]: Parameters<ResidentSimulation['tellOf']>): void {
    super.tellOf(id, { host: hostOf(id), ...changes });
  }

  /** Gives each cluster its own framework id, and lets host names outlast agent ids. */
  override post(...events: readonly ServicesEvent[]): void {
    const [frameworkId = ''] = this.clusterId?.split('+') ?? [];
    for (const event of events) {
      for (const offer of event.kind === 'offers' ? event.offers : [])
        Object.assign(offer, { hostname: hostOf(offer.agent_id.value), framework_id: { value: frameworkId } });
      super.post(event.kind === 'connected' ? { ...event, frameworkId } : event);
    }
  }

  /** Also starts the launched tasks, so that they can start between two requests of a command. */
  override settle(): void {
    for (super.settle(); this.#effects.length > 0; super.settle())
      for (const effect of this.#effects.splice(0)) this.#perform(effect);
  }

  /** Skips time. The deadlines within it are handled together at its end. */
  skip(ms: number): void {
    this.elapsedMs += ms;
    this.settle();
  }

  /** Runs until nothing is in progress, or until a pause has changed nothing. */
  async rest(): Promise<void> {
    this.settle();
    for (let pauses = 0; pauses < MAX_PAUSES; pauses++) {
      await this.runBackups();
      if (!this.#isBusy()) break;
      const before = this.#changes;
      this.skip(PAUSE_MS);
      if (this.#changes === before) break;
    }
    this.elapsedMs += 10;
  }

  /** The tasks that write rows, including those on unreachable machines. */
  get writers(): readonly Writer[] {
    for (const id of this.#writers.keys()) if (!this.#isLive(id)) this.#writers.delete(id);
    return [...this.#writers.values()];
  }

  get reachableWriters(): readonly Writer[] {
    return this.writers.filter(({ host }) => this.machineOf(host).state === 'up');
  }

  /** The definitions of the services, as `app show` prints them. */
  get deployed(): readonly DeployedService[] {
    return [...this.core.view.apps.values()]
      .filter(({ isDeleting }) => !isDeleting)
      .map(({ spec }) => ({ ...JSON.parse(String(spec.env.PROGRAM)), instances: spec.instances }));
  }

  saveSnapshot(): void {
    this.#snapshot = new Map(this.stored);
  }

  /** Returns false if there is no snapshot, or if a machine is away, on which the scheduler cannot see newer copies. */
  restoreSnapshot(): boolean {
    if (this.#snapshot === undefined || this.machines.some(({ state }) => state !== 'up')) return false;
    this.stored.clear();
    for (const [key, record] of this.#snapshot) this.stored.set(key, record);
    // A restore changes the id of the cluster, but not that of the framework.
    this.clusterId += '+';
    this.restoreCount++;
    this.restart();
    return true;
  }

  /** Lets a running task write a row, which its agent records. */
  write(writer: Writer): void {
    this.#oracle.write(writer);
    this.#recordWrites(writer);
  }

  /** Ends the tasks that share a volume with the writer, as the loss of their files would. */
  crashUsersOf({ mounts }: Writer): void {
    const isUser = (writer: Writer) => writer.mounts.some((one) => mounts.some((it) => it.directory === one.directory));
    for (const { taskId } of this.writers.filter(isUser)) this.cluster.update(taskId, 'TASK_KILLED');
  }

  saveDisks(): void {
    for (const machine of this.machines) {
      const saved = [...machine.disk.files].flatMap(([id, identity]) => {
        const { isEmptied, rows } = machine.directories.get(id) ?? {};
        return rows === undefined ? [] : [[id, { identity, isEmptied, rows }] as const];
      });
      machine.savedDisk = new Map(saved);
    }
  }

  /** Reboots the machine with the saved content of its volumes. Those that were created since stay as they are. */
  returnToSavedDisk(machine: Machine, isHeld: boolean): void {
    this.settle();
    this.#oracle.check();
    this.setState(machine, 'unreachable');
    this.skip(1000);
    for (const [id, { identity, isEmptied, rows }] of machine.savedDisk ?? []) {
      const directory = machine.directories.get(id);
      if (directory === undefined) continue;
      machine.disk.files.set(id, identity);
      Object.assign(directory, { isEmptied, rows });
      this.#oracle.dataLost(directory, isHeld);
    }
    this.setState(machine, 'up');
  }

  machineOf(hostOrId: string): Machine {
    const machine = this.machines.find(({ host }) => host === hostOf(hostOrId));
    return assertPresent(machine, hostOrId);
  }

  setState(machine: Machine, state: Machine['state'], { keepsTasks = false } = {}): void {
    const { agentId, host, state: before } = machine;
    machine.state = state;
    if (state !== 'up') this.#oracle.machineLeft(host);
    if (state === 'gone') this.markGone(agentId);
    else if (before === 'gone') {
      machine.agentId = `${agentId}1`;
      this.cluster.addAgent(machine.agentId, 4);
      this.cluster.totals.set(machine.agentId, this.cluster.speculativeTotal(agentId));
      this.disks.delete(agentId);
      this.disks.set(machine.agentId, machine.disk);
      this.tellOf(machine.agentId);
    } else if (state === 'up') {
      this.tellOf(agentId);
      this.cluster.returnAgent(agentId);
    } else {
      const isDraining = state === 'drained';
      if (isDraining) assertPresent(this.cluster.agents.get(agentId), agentId).standing = 'draining';
      else this.cluster.loseAgent(agentId, 'unreachable');
      this.tellOf(agentId, isDraining ? { isDraining } : { isAway: true, isUnreachable: true });
      for (const task of [...this.cluster.tasks.values()])
        if (task.agentId === agentId && !keepsTasks)
          this.cluster.update(task.id, isDraining ? 'TASK_KILLED' : 'TASK_GONE');
    }
  }

  #recordWrites({ host, mounts }: Writer): void {
    const { directories, disk } = this.machineOf(host);
    for (const [id, directory] of directories)
      if (mounts.some((one) => one.directory === directory)) disk.recordWrite(id);
  }

  #isLive(taskId: string): boolean {
    return !isTerminal(this.cluster.tasks.get(taskId)?.state ?? 'TASK_GONE');
  }

  #isReleasing(): boolean {
    return [...this.core.view.projects.values()].some(([latest]) => isReleaseActive(latest));
  }

  #isBusy(): boolean {
    const { jobs, view } = this.core;
    return (
      this.#isReleasing() ||
      [...jobs.jobs.keys()].some((id) => jobs.runsOf(id).some(({ endedAt }) => endedAt === undefined)) ||
      [...view.apps.keys()].some((id) => [...view.instancesOf(id).values()].some(({ isReady }) => !isReady))
    );
  }

  #perform(effect: ServicesEffect): void {
    this.#changes++;
    if (effect.kind === 'pull-image') this.post({ kind: 'image-pulled', id: effect.id });
    if (effect.kind !== 'accept' && effect.kind !== 'free-resources') return;
    if (effect.operations.some(({ type }) => type !== 'LAUNCH')) this.#updateDirectories();
    for (const task of effect.operations.flatMap(({ launch }) => launch?.task_infos ?? []))
      if (this.#isLive(task.task_id.value)) this.#start(task);
  }

  #updateDirectories(): void {
    for (const { agentId, directories, host } of this.machines) {
      const ids = [HOST_PATH, ...volumeIdsIn(this.cluster.speculativeTotal(agentId).toWire())];
      for (const id of ids)
        if (!directories.has(id)) directories.set(id, { host, instance: /^shop_.*#(.+)/.exec(id)?.[1], rows: [] });
      for (const [id, directory] of directories) if (!ids.includes(id)) directory.isDestroyed = directories.delete(id);
    }
  }

  #start(task: mesos.TaskInfo): void {
    const { agent_id, command, container, resources } = task;
    const taskId = task.task_id.value;
    const machine = this.machineOf(agent_id.value);
    const read = (name: string) => command?.environment?.variables?.find((one) => one.name === name)?.value;
    this.cluster.update(taskId, 'TASK_RUNNING');
    const plan = read(BACKUP_PLAN_VARIABLE);
    if (plan !== undefined) {
      this.#backups.set(taskId, { plan: JSON.parse(plan), machine, task });
      return;
    }
    const program: Program = JSON.parse(read('PROGRAM') ?? '');
    const mounts = Object.entries(program.mounts).map(([path, volume]) => {
      const { host_path, source } = container?.volumes?.find((one) => one.container_path === path) ?? {};
      const from = host_path ?? source?.sandbox_path?.path ?? path;
      const id = resources?.find(({ disk }) => disk?.volume?.container_path === from)?.disk?.persistence?.id ?? from;
      return { path, volume, directory: assertPresent(machine.directories.get(id), `${taskId} lacks ${path}`) };
    });
    const writer = { taskId, host: machine.host, program, mounts };
    const contents = mounts.map(({ directory, volume }) => `${volume}=[${directory.rows}]`);
    this.#log(`${program.service}:${program.image} starts on ${machine.host} with ${contents.join(' ')}`);
    this.#oracle.taskStarted(
      writer,
      this.deployed.find(({ service }) => service === program.service),
    );
    this.#recordWrites(writer);
    this.#writers.set(taskId, writer);
    if (!program.crashes) return;
    if (!this.#isReleasing()) this.#changes--;
    this.cluster.update(taskId, 'TASK_FAILED', { message: 'Command exited with status 1' });
  }

  async runBackups(): Promise<void> {
    for (const [taskId, { machine, plan, task }] of this.#backups) {
      this.#backups.delete(taskId);
      if (!this.#isLive(taskId)) continue;
      const clone = async () => {
        const directories = plan.volumes.map(({ id }) => assertPresent(machine.directories.get(id), `no volume ${id}`));
        const copies = directories.map(({ rows }) => rows);
        const readIdentities = () => plan.volumes.map(({ id }) => machine.disk.identities.find((one) => one.id === id));
        const found = readIdentities();
        const refused = machine.disk.admit(new Map(plan.volumes.map(({ id }) => [id, 'clone'])), [task]);
        if (refused.length > 0) throw new Error('a volume has lost data');
        this.#oracle.cloned(directories);
        return {
          pauseMs: 1,
          sizes: directories.map((one) => ({ entries: hasFiles(one) ? 2 : 1, bytes: one.rows.length * 32 })),
          identities: readIdentities().map((raised, index) => ({ found: found[index], raised })),
          async *read(index: number) {
            yield toArchive(copies[index] ?? []);
          },
          close: () => {},
        };
      };
      const run = { role: ROLE, createsRepository: false, restic: new Restic({}), sleep: async () => {} };
      try {
        const status = await runBackup({ ...plan, ...run, clone, log: this.#log });
        if (status === 0) this.cluster.update(taskId, 'TASK_FINISHED');
        else this.cluster.update(taskId, 'TASK_FAILED', { message: `Command exited with status ${status}` });
      } catch (error) {
        if (error instanceof TypeError) throw error;
        this.#log(`The backup failed: ${error}`);
        this.cluster.update(taskId, 'TASK_FAILED', { message: 'Command exited with status 1' });
      }
      this.skip(1);
    }
  }
}

function hostOf(agentId: string): string {
  return agentId.replace(/-\d+$/, '');
}
