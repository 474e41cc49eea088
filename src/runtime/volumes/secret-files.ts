/**
 * Writes secret volumes to a directory that is private to the agent, in memory if possible. The files are deleted once
 * the container has mounted them. Leftovers from a crash are deleted at the next agent start.
 */
import { chmod, chown, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { DEFAULT_SECRET_FILE_MODE } from '../../wire/file-modes.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { ContainerSpec } from '../containerizer.js';
import type { Owner } from '../sandbox/mkdir-beneath.js';
import { SecretDirectory } from '../state/secret-directory.js';

export class SecretFiles {
  readonly #directory: SecretDirectory;
  /** Ids of the containers that have secret files. */
  readonly #containerIds = new Set<string>();

  /** `runtimeDir` must be unique to this agent. */
  constructor(runtimeDir: string) {
    this.#directory = new SecretDirectory(runtimeDir, 'secrets');
    this.#directory.clear();
  }

  /** Writes each secret volume to a file of `owner`, and returns the paths. Throws system errors or LAUNCH_FAILED. */
  async writeAll(
    { containerId, containerInfo, fileModes }: Pick<ContainerSpec, 'containerId' | 'containerInfo' | 'fileModes'>,
    owner: Owner,
  ): Promise<ReadonlyMap<mesos.Volume, string>> {
    const files = new Map<mesos.Volume, string>();
    for (const [index, volume] of (containerInfo?.volumes ?? []).entries()) {
      const { container_path: target, source } = volume;
      if (source?.secret === undefined) continue;
      if (source.secret.value === undefined)
        throw new MesoError('LAUNCH_FAILED', `container.volumes.source.secret.reference of '${target}' has no value`);
      const path = await this.write(containerId, `${index}`, source.secret.value.data);
      await chmod(path, fileModes?.get(target) ?? DEFAULT_SECRET_FILE_MODE);
      if (process.geteuid?.() === 0) await chown(path, owner.uid, owner.gid);
      files.set(volume, path);
    }
    return files;
  }

  /** Writes one file that only the agent's user can read, and returns its path. */
  async write(containerId: string, name: string, content: Uint8Array | string): Promise<string> {
    this.#containerIds.add(containerId);
    const path = join(this.#directory.create(containerId), name);
    await writeFile(path, content, { mode: DEFAULT_SECRET_FILE_MODE, flag: 'wx' });
    return path;
  }

  /** Deletes a container's secret files. Does no I/O if it has none. */
  async remove(containerId: string): Promise<void> {
    if (this.#containerIds.delete(containerId)) this.#directory.remove(containerId);
  }
}
