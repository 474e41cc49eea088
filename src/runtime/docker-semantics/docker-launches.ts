/**
 * Resolves the container and host users for Docker semantics, and persists the settings that exec processes and signals
 * need later. See DESIGN.md.
 */
import { hostname as machineName } from 'node:os';
import { MesoError } from '../../base/error.js';
import { SIGTERM } from '../../base/signals.js';
import type { ContainerSpec, DockerSemanticsSpec } from '../containerizer.js';
import type { LaunchContribution } from '../isolators/isolator.js';
import { CLONE_NEWUSER } from '../isolators/namespaces/clone-flags.js';
import type { ContainerRootfs } from '../launcher/launch-plan.js';
import type { HostRuntime } from '../linux/host-runtime.js';
import type { ContainerStateSection } from '../state/container-state-store.js';
import { findPasswdEntry } from '../users/account-files.js';
import { rootlessUserMap, subordinateUserMap, type UserMap } from '../users/user-map.js';
import type { UserIds } from '../users/users.js';
import { probeIdMappedMounts } from '../volumes/id-mapped-mounts.js';
import { readImageFile } from './image-file.js';
import { type ImageUser, type PasswdAndGroupContents, resolveImageUser } from './image-user.js';

/** The user and hostname of a process, which apply in addition to the image's environment variables. */
export interface ImageUserAndHostname {
  readonly user: ImageUser;
  readonly hostname: string;
}

/** Container settings, persisted as JSON while the container runs. */
interface DockerRecord extends ImageUserAndHostname {
  readonly stopSignal: number;
  readonly addedGroups: readonly string[];
}

export interface ImageUserSetup {
  readonly user: ImageUser;
  /** User namespace mapping. Undefined if the host user is root, in which case the agent's isolation applies. */
  readonly userMap?: UserMap | undefined;
  readonly contribution: LaunchContribution;
}

export type DockerContainerSpec = ContainerSpec & {
  readonly docker: DockerSemanticsSpec;
  readonly root: ContainerRootfs;
};

export function isDockerSpec(spec: ContainerSpec): spec is DockerContainerSpec {
  return spec.docker !== undefined && spec.root !== undefined;
}

export class DockerLaunchPreparer {
  readonly #agent: HostRuntime['agent'];
  readonly #records: ContainerStateSection<DockerRecord>;
  readonly #supervisorPath: string;

  constructor({ agent, stateStore }: Pick<HostRuntime, 'agent' | 'stateStore'>, supervisorPath: string) {
    this.#agent = agent;
    this.#records = stateStore.section('docker-semantics', (stored) => stored as DockerRecord | undefined);
    this.#supervisorPath = supervisorPath;
  }

  /**
   * Resolves the image user and its mapping to `hostUser`, which is undefined for the agent's own user. Throws
   * LAUNCH_FAILED.
   */
  async identify(
    { docker, root, user: rootAlias }: DockerContainerSpec,
    hostUser: UserIds | undefined,
  ): Promise<ImageUserSetup> {
    const files = await readAccountFiles(root.layers);
    const user = resolveImageUser({ ...docker, rootAlias }, files);
    if (this.#agent.uid !== 0) return this.#rootless(docker.user === undefined ? undefined : user, user.home, files);
    if (hostUser === undefined) return { user, contribution: {} };
    const reason = await probeIdMappedMounts(
      [...root.layers.slice(0, 1), ...(root.changesDir ? [root.changesDir] : [])],
      this.#supervisorPath,
    );
    if (reason !== undefined)
      throw new MesoError(
        'LAUNCH_FAILED',
        `the task may not run as root, so its image needs a user namespace, but ${reason}. Use Linux 5.19 or later with a work directory on ext4, XFS or Btrfs, or allow root`,
      );
    return { user, userMap: subordinateUserMap(user, hostUser), contribution: { cloneFlags: CLONE_NEWUSER } };
  }

  /**
   * Sets up the user on a rootless agent. With a single mapped id, an entry point that runs as root fails to drop
   * privileges. Entry points skip that step for other users, so an image that names no user keeps the agent's uid. That
   * uid gets a passwd entry, which programs such as initdb need.
   */
  #rootless(named: ImageUser | undefined, home: string, { passwd }: PasswdAndGroupContents): ImageUserSetup {
    const user = named ?? { ...this.#agent, groups: [], home };
    const needsEntry = named === undefined && findPasswdEntry(passwd, String(user.uid)) === undefined;
    const extended = `${passwd.trimEnd()}\nmesoctl:x:${user.uid}:${user.gid}::${home}:/bin/sh\n`.trimStart();
    const contribution: LaunchContribution = needsEntry ? { files: [['/etc/passwd', extended]] } : {};
    return { user, userMap: rootlessUserMap(user, this.#agent), contribution };
  }

  /** Persists the container's settings. Call it before the container starts. */
  async record(
    { containerId, docker }: DockerContainerSpec,
    user: ImageUser,
    contributions: readonly LaunchContribution[],
  ): Promise<ImageUserAndHostname> {
    const hostname = contributions.find((one) => one.hostname !== undefined)?.hostname ?? machineName();
    const record = { user, hostname, stopSignal: docker.process.stopSignal, addedGroups: docker.addedGroups };
    await this.#records.save(containerId, record);
    return record;
  }

  has(containerId: string): boolean {
    return this.#records.find(containerId) !== undefined;
  }

  /** Returns the settings of an exec process, or undefined if the container that it joins has Mesos semantics. Throws LAUNCH_FAILED. */
  async forExec(
    { execUser, joins = '', user: rootAlias }: ContainerSpec,
    initPid: number,
  ): Promise<ImageUserAndHostname | undefined> {
    const record = this.#records.find(joins);
    if (record === undefined || execUser === undefined) return record;
    const files = await readAccountFiles([`/proc/${initPid}/root`]);
    const user = resolveImageUser({ user: execUser, addedGroups: record.addedGroups, rootAlias }, files);
    if (this.#agent.uid !== 0 && user.uid !== record.user.uid)
      throw new MesoError(
        'LAUNCH_FAILED',
        `cannot run as "${execUser}": on an agent without root, a container has only the user of its task`,
      );
    return { ...record, user };
  }

  /** Replaces SIGTERM with the container's stop signal. */
  translateSignal(containerId: string, signal: number): number {
    return signal === SIGTERM ? (this.#records.find(containerId)?.stopSignal ?? signal) : signal;
  }

  forget(containerId: string): Promise<void> {
    return this.#records.drop(containerId);
  }
}

async function readAccountFiles(layers: readonly string[]): Promise<PasswdAndGroupContents> {
  const [passwd, group] = await Promise.all([
    readImageFile(layers, '/etc/passwd'),
    readImageFile(layers, '/etc/group'),
  ]);
  return { passwd, group };
}
