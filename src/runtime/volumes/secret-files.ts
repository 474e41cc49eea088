/**
 * Writes secret volumes to a directory that is private to the agent, in memory if possible, unless a file asks for the
 * disk. The files are deleted once the container has mounted them. Leftovers from a crash are deleted at the next agent
 * start. A file on disk of a container with a root file system lasts as long as that, so that its disk quota counts it.
 */
import { rmSync } from 'node:fs';
import { chmod, chown, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { DEFAULT_SECRET_FILE_MODE, type FileOptions } from '../../wire/file-modes.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { ContainerSpec } from '../containerizer.js';
import { privateDirOf } from '../launcher/launch-plan.js';
import type { Owner } from '../sandbox/mkdir-beneath.js';
import { FILE_COPIES_DIR } from '../sandbox/paths.js';
import { SecretDirectory } from '../state/secret-directory.js';

export class SecretFiles {
  readonly #directory: SecretDirectory;
  readonly #diskDir: string;
  /** Ids of the containers that have secret files. */
  readonly #containerIds = new Set<string>();

  /** `runtimeDir` must be unique to this agent, and `diskDir` to this object. */
  constructor(runtimeDir: string, diskDir: string) {
    this.#directory = new SecretDirectory(runtimeDir, 'secrets');
    this.#directory.clear();
    this.#diskDir = diskDir;
    rmSync(diskDir, { recursive: true, force: true });
  }

  /**
   * Writes each secret volume to a file, and returns the paths. `ownerOf` returns a file's ids on the host, or undefined
   * to leave it to the agent's user. Throws system errors or LAUNCH_FAILED.
   */
  async writeAll(
    { containerId, containerInfo, fileModes, fileOptions, root }: ContainerSpec,
    ownerOf: (options: FileOptions, target: string) => Owner | undefined,
  ): Promise<ReadonlyMap<mesos.Volume, string>> {
    const files = new Map<mesos.Volume, string>();
    for (const [index, volume] of (containerInfo?.volumes ?? []).entries()) {
      const { container_path: target, source } = volume;
      if (source?.secret === undefined) continue;
      if (source.secret.value === undefined)
        throw new MesoError('LAUNCH_FAILED', `container.volumes.source.secret.reference of '${target}' has no value`);
      const options = fileOptions?.get(target) ?? {};
      const owner = ownerOf(options, target);
      const diskDir = root === undefined ? join(this.#diskDir, containerId) : join(privateDirOf(root), FILE_COPIES_DIR);
      const path = await this.write(
        containerId,
        `${index}`,
        source.secret.value.data,
        options.on_disk ? diskDir : undefined,
      );
      await chmod(path, fileModes?.get(target) ?? DEFAULT_SECRET_FILE_MODE);
      if (owner !== undefined) await chown(path, owner.uid, owner.gid);
      files.set(volume, path);
    }
    return files;
  }

  /** Writes one file that only the agent's user can read, and returns its path. */
  async write(containerId: string, name: string, content: Uint8Array | string, diskDir?: string): Promise<string> {
    this.#containerIds.add(containerId);
    const path = join(diskDir ?? this.#directory.create(containerId), name);
    if (diskDir !== undefined) {
      await mkdir(diskDir, { recursive: true, mode: 0o700 });
      // A launch that is retried finds its earlier copy.
      await rm(path, { force: true });
    }
    await writeFile(path, content, { mode: DEFAULT_SECRET_FILE_MODE, flag: 'wx' });
    return path;
  }

  /** Deletes a container's secret files. Does no I/O if it has none. */
  async remove(containerId: string): Promise<void> {
    if (!this.#containerIds.delete(containerId)) return;
    this.#directory.remove(containerId);
    await rm(join(this.#diskDir, containerId), { recursive: true, force: true });
  }
}
