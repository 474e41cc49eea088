/** Runs the operator's commands through the product's own command code, and lets time pass. */
import { MesoError } from '../../../../src/base/error.js';
import { restartApp, rollBackApp, scaleApp } from '../../../../src/cli/workloads/app/change-apps.js';
import { backUpVolumes } from '../../../../src/cli/workloads/volume/backup-volume.js';
import { deleteVolume } from '../../../../src/cli/workloads/volume/delete-volume.js';
import { exportVolume } from '../../../../src/cli/workloads/volume/export-volume.js';
import { importVolume } from '../../../../src/cli/workloads/volume/import-volume.js';
import { restoreVolumes } from '../../../../src/cli/workloads/volume/restore-volume.js';
import type { ActionRequest } from '../../../../src/services/api/changes.js';
import { ServicesClient } from '../../../../src/services/api/services-client.js';
import { instanceReference, toVolumeRows, type VolumeRow } from '../../../../src/views/fields/services/volume-rows.js';
import { ADDRESS, Boundary, COMMON_FLAGS, NO_TIMEOUT } from '../data-model/boundary.js';
import { Repository } from '../data-model/repository.js';
import type { Machine } from '../data-model/world.js';
import { Drain } from './drain.js';
import { MemberCluster } from './member-cluster.js';
import { Oracle } from './oracle.js';
import { FIRST_FILE, type ProjectFile, type Service, toProjectDocument } from './project-file.js';

const FLAGS = { ...COMMON_FLAGS, force: false, replace: false, finish: false, 'accept-data-risk': false };
/** The interval between rounds of checks while something changes. It grows while nothing does. */
const TICK_MS = 1000;
const MAX_TICK_MS = 130_000;

export class Operator {
  /** The commands and accidents, each followed by its indented output and effects. */
  readonly transcript: string[] = [];
  readonly covered = new Set<string>();
  readonly #print = (line: string) => void this.transcript.push(`    ${line}`);
  readonly oracle = new Oracle(this.covered, this.#print);
  readonly #services = new ServicesClient({ address: ADDRESS });
  readonly #boundary: Boundary;
  /** The drains that have not exited. */
  drains: readonly Drain[] = [];
  file = FIRST_FILE;

  constructor(
    private seed: number,
    private readonly hasBackup: boolean,
  ) {
    const cluster = new MemberCluster(seed, this.oracle, this.#print);
    this.#boundary = new Boundary(cluster, new Repository(), this.#print, () => {});
    this.#boundary.pause = async (_ms: number, signal?: AbortSignal) =>
      this.drains.find((drain) => drain.signal === signal)?.pause() ?? void this.cluster.tick(TICK_MS);
    cluster.settle();
  }

  get cluster(): MemberCluster {
    return this.#boundary.world as MemberCluster;
  }

  get release() {
    return this.cluster.core.view.projects.get('shop')?.[0];
  }

  /** Records an event that is no command. */
  note(event: string, object = ''): void {
    this.transcript.push(`# ${event} ${object}`);
    this.covered.add(event);
  }

  /** Lets up to `limitMs` pass. Returns true as soon as `isDone` does. */
  async wait(limitMs: number, isDone = () => false): Promise<boolean> {
    const { cluster } = this;
    const endMs = cluster.elapsedMs + limitMs;
    cluster.settle();
    for (let ms = TICK_MS; !isDone();) {
      if (cluster.elapsedMs >= endMs) return false;
      const hasChanged = cluster.tick(Math.min(ms, endMs - cluster.elapsedMs));
      for (const drain of this.drains) await drain.proceed();
      this.drains = this.drains.filter(({ outcome }) => outcome === undefined);
      ms = hasChanged ? TICK_MS : Math.min(ms * 8, MAX_TICK_MS);
    }
    return true;
  }

  /** Loses every machine, and starts a new cluster. Only the backups and the operator's file remain. */
  rebuildCluster(): void {
    const { elapsedMs } = this.cluster;
    this.note('rebuild');
    this.oracle.clusterLost([...this.cluster.databases.tasks.values()]);
    this.#boundary.world = new MemberCluster(++this.seed, this.oracle, this.#print);
    this.cluster.skip(elapsedMs + 60_000);
  }

  async drain(machine: Machine): Promise<void> {
    this.transcript.push(`mesoctl agent drain ${machine.host}`);
    if (this.drains.length > 0) this.covered.add('two drains');
    const drain = new Drain(machine, this.cluster, this.#services, this.oracle, this.#print);
    this.drains = [...this.drains, drain];
    await drain.proceed();
    this.drains = this.drains.filter(({ outcome }) => outcome === undefined);
  }

  deploy(file: ProjectFile, options: { readonly accept_data_risk?: true; readonly no_start?: true } = {}) {
    return this.#run('project deploy', JSON.stringify({ ...file, ...options }), async () => {
      const documents = [toProjectDocument(file, this.hasBackup)];
      await this.#services.native.apply({ documents, allow_missing_secrets: true, ...options }, NO_TIMEOUT);
      this.file = file;
    });
  }

  changeProject(action: 'abort' | 'restart' | 'rollback' | 'start' | 'stop'): Promise<boolean> {
    const request = { kind: 'project', name: 'shop', action, ...(action === 'stop' && { force: true }) };
    return this.#run(`project ${action}`, 'shop', () =>
      this.#services.native.act(request as ActionRequest, NO_TIMEOUT),
    );
  }

  restartApp(service: Service): Promise<boolean> {
    return this.#run('app restart', service, () => restartApp(`shop/${service}`, FLAGS));
  }

  rollBackApp(service: Service): Promise<boolean> {
    return this.#run('app rollback', service, () => rollBackApp(`shop/${service}`, undefined, FLAGS));
  }

  scaleApp(service: Service, count: number): Promise<boolean> {
    return this.#run('app scale', `${service} ${count}`, () => scaleApp(`shop/${service}`, count, FLAGS));
  }

  async listVolumes(): Promise<readonly VolumeRow[]> {
    return toVolumeRows((await this.#services.volumes(NO_TIMEOUT)).volumes);
  }

  async deleteVolume(row: VolumeRow): Promise<void> {
    const directory = this.cluster.machineOf(row.host).directories.get(row.id);
    const flags = { ...FLAGS, agent: row.state === 'orphaned' ? row.agentId : undefined, confirm: row.appId?.slice(1) };
    const args = `${row.reference} on ${row.host} (${row.state})`;
    await this.oracle.deleteVolume(directory, () =>
      this.#run('volume delete', args, () => deleteVolume(instanceReference(row), flags)),
    );
  }

  async moveVolume({ host, reference }: VolumeRow, agent: string): Promise<void> {
    if (await this.#run('volume export', `${reference} on ${host}`, () => exportVolume(reference, 'moved.tar', FLAGS)))
      await this.#run('volume import', `${reference} --agent ${agent}`, () =>
        importVolume(reference, 'moved.tar', { ...FLAGS, agent }),
      );
  }

  async backUp(): Promise<void> {
    await this.#run('volume backup', 'shop', () => backUpVolumes('shop', FLAGS));
    await this.cluster.runBackups();
  }

  restoreVolumes(reference: string, agent?: string): Promise<boolean> {
    return this.#run('volume restore', `${reference}${agent ? ` --agent ${agent}` : ''}`, () =>
      restoreVolumes(reference, undefined, { ...FLAGS, agent, replace: true }),
    );
  }

  /** Returns false if the command is refused. */
  async #run(command: string, args: string, send: () => Promise<unknown>): Promise<boolean> {
    const { cluster } = this;
    this.transcript.push(`mesoctl ${command} ${args}`);
    cluster.settle();
    // A crash would drop the response, which the boundary expects.
    const { crashesBefore } = cluster;
    cluster.crashesBefore = undefined;
    try {
      await send();
      this.covered.add(command);
      return true;
    } catch (error) {
      if (!(error instanceof MesoError) || error.code === 'INTERNAL') throw error;
      this.#print([`Error: ${error.message}`, ...error.suggestions].join(' | Try: '));
      return false;
    } finally {
      cluster.crashesBefore = crashesBefore;
    }
  }
}
