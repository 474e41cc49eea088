/** Finds, stops and starts the projects and apps that use volumes, with the logic of their own buttons. */
import { workloadName } from '../../../base/text/format.js';
import { isReleaseActive } from '../../../services/records/projects.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import { absoluteId } from '../../../services/spec/app-id.js';
import { splitSharedVolume } from '../../../services/spec/shared-volumes.js';
import { changeApp, changeProject } from '../../control/change-services.js';
import type { VolumeUser } from '../../fields/services/backup-commands.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';
import type { VolumeCatalog } from '../../operations/volumes/volume-catalog.js';

export class VolumeUsers {
  constructor(private readonly catalog: Pick<VolumeCatalog, 'callServices'>) {}

  /** Returns the projects and apps that use the volumes, and that have not been told to stop. */
  async listRunning(volumes: readonly VolumeRow[]): Promise<readonly VolumeUser[]> {
    const users: VolumeUser[] = [];
    for (const appId of new Set(volumes.flatMap((row) => (row.state === 'in-use' && row.appId) || []))) {
      const shared = sharedVolumeIn({ appId });
      if (shared === undefined) {
        const instances = (await this.#countInstances(appId)) ?? 0;
        if (instances > 0) users.push({ kind: 'app', name: workloadName(appId), instances });
      } else {
        const { project: name } = splitSharedVolume(shared);
        // The volumes belong to one project, whose stop also stops its apps.
        if (!(await this.#readProject(name))?.stopped) return [{ kind: 'project', name }];
      }
    }
    return users;
  }

  /** Omits the users that have been started or deleted. */
  async filterStopped(users: readonly VolumeUser[] = []): Promise<readonly VolumeUser[]> {
    const stopped: VolumeUser[] = [];
    for (const user of users) {
      const { kind, name } = user;
      if (kind === 'app' ? (await this.#countInstances(name)) === 0 : (await this.#readProject(name))?.stopped)
        stopped.push(user);
    }
    return stopped;
  }

  stop({ kind, name }: VolumeUser): Promise<void> {
    return kind === 'app' ? this.#scale(name, 0, false) : this.#switchProject(name, 'stop');
  }

  /** `force` overrides the deployment that is still stopping an app. */
  start(user: VolumeUser, force = false): Promise<void> {
    return user.kind === 'app'
      ? this.#scale(user.name, user.instances, force)
      : this.#switchProject(user.name, 'start');
  }

  async #scale(app: string, instances: number, force: boolean): Promise<void> {
    const change = { action: 'scale', instances, force } as const;
    await this.catalog.callServices((services, signal) => changeApp(services, { app, change }, signal));
  }

  async #switchProject(project: string, action: 'start' | 'stop'): Promise<void> {
    const found = await this.#readProject(project);
    if (found === undefined || Boolean(found.stopped) === (action === 'stop')) return;
    const change = { action, from: found.release.number, force: isReleaseActive(found.release) };
    await this.catalog.callServices((services, signal) => changeProject(services, { project, change }, signal));
  }

  async #countInstances(app: string): Promise<number | undefined> {
    return (await this.catalog.callServices((services, signal) => services.app(absoluteId(app), signal)))?.spec
      .instances;
  }

  #readProject(name: string) {
    return this.catalog.callServices(({ native }, signal) => native.project({ name }, signal));
  }
}
