/** Mounts and unmounts CSI volumes through the node service of their plugins. See DESIGN.md. */
import { createHash } from 'node:crypto';
import { mkdir, readFile, realpath, rmdir } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { findErrno, getErrorMessage } from '../../../base/error.js';
import { retry } from '../../../base/system/retry.js';
import { CsiError, callCsiPlugin } from '../../../csi/call-plugin.js';
import * as csi from '../../../csi/methods.js';
import type { CsiPlugin, CsiPluginConfig } from '../../../csi/plugin-config.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { Owner } from '../../sandbox/mkdir-beneath.js';
import { mountPointsBelow } from '../../sandbox/mount-points.js';
import type { MountedVolume, MountSettings } from '../drivers/mounted-volume.js';
import {
  type MountProtocol,
  type MountResult,
  SharedMounts,
  type SharedMountsOptions,
} from '../drivers/shared-mounts.js';
import type { UnmountFailure } from '../drivers/unmount-retries.js';
import {
  CSI_VOLUME_FIELD,
  type CsiVolumeRequest,
  describeCsiVolume,
  describeMissingPlugin,
  parseCsiVolume,
} from './csi-request.js';
import { checkAndChown } from './first-access.js';

/** A launch repeats a call this many times, which covers the ten seconds that a plugin may need to restart. */
const REPEATS = { count: 10, delayMs: 1000 };
/** The length of a volume's directory name. Plugins need only accept paths of 128 bytes. */
const HASH_CHARS = 24;

export interface CsiNodeOptions {
  readonly config: CsiPluginConfig;
  /** The directory for the mounts of plugins without a `target_path_root`. */
  readonly directory: string;
  /** Replacements for tests. */
  readonly repeats?: typeof REPEATS | undefined;
  readonly readMountTable?: (() => Promise<string>) | undefined;
}

export type CsiVolumesOptions = CsiNodeOptions & SharedMountsOptions;

export class CsiVolumes extends SharedMounts<CsiVolumeRequest> {
  readonly #config: CsiPluginConfig;

  constructor(options: CsiVolumesOptions) {
    super(new CsiNodeProtocol(options), options);
    this.#config = options.config;
  }

  /** Converts a task's volume into a request for `provide`. Throws LAUNCH_FAILED. */
  parse(volume: mesos.Volume, owner?: Owner): CsiVolumeRequest {
    return parseCsiVolume(volume, this.#config, owner);
  }

  /** Returns the mount points of the volumes that the container does not use. */
  listOtherMountPoints(containerId: string): readonly string[] {
    return this.listOtherIds(containerId).flatMap((id) => [join(id, 'target'), join(id, 'staging')]);
  }
}

/** The `id` of a volume is the directory that contains its two mount points, `staging` and `target`. */
export class CsiNodeProtocol implements MountProtocol<CsiVolumeRequest> {
  readonly field = CSI_VOLUME_FIELD;
  readonly maxUnmountAttempts = Number.POSITIVE_INFINITY;
  readonly describe = describeCsiVolume;

  constructor(private readonly options: CsiNodeOptions) {}

  createId({ driver, name, plugin }: Pick<CsiVolumeRequest, 'driver' | 'name' | 'plugin'>): string {
    const hash = createHash('sha256').update(`${driver}/${name}`).digest('hex').slice(0, HASH_CHARS);
    return resolve(plugin.targetPathRoot ?? join(this.options.directory, driver), hash);
  }

  async mount(volume: MountedVolume, request: CsiVolumeRequest, signal: AbortSignal | undefined): Promise<MountResult> {
    const inUse = [...volume.users.values()].find((settings) => settings !== undefined);
    const settings = inUse ?? request.settings;
    requireCompatible(settings, request.settings);
    if (inUse === undefined && volume.needsUnmount) {
      const failure = await this.unmount(volume, (call) => this.#repeat(call, signal));
      if (failure?.isAlreadyUnmounted === false) throw new Error(`cannot undo an earlier mount: ${failure.reason}`);
    }
    if (inUse === undefined || (await this.#findMount(volume, 'target')) === undefined)
      await this.#publish(volume, { ...request, settings }, signal);
    const directory = await this.#findMount(volume, 'target');
    if (directory === undefined)
      throw new Error(
        `the agent sees no mount after NodePublishVolume. Give the plugin's container a shared mount (rshared) of ${dirname(volume.id)}`,
      );
    await this.#rejectUnstagedBind(volume);
    const takesOwnership = inUse === undefined && !settings.readOnly && request.owner?.uid !== 0;
    await checkAndChown(directory, takesOwnership ? request.owner : undefined);
    return { directory, settings };
  }

  async #publish(volume: MountedVolume, request: CsiVolumeRequest, signal: AbortSignal | undefined): Promise<void> {
    const { plugin, publish, settings, stage } = request;
    const stages = await this.#repeat(() => usesStaging(plugin), signal);
    const [staging, target] = [join(volume.id, 'staging'), join(volume.id, 'target')];
    volume.needsUnmount = true;
    // Other users of the host, including tasks without an image, must not reach the volume through this path.
    await mkdir(volume.id, { recursive: true, mode: 0o700 });
    if (stages) {
      await createMountPoint(staging);
      const fields = { ...stage, staging_target_path: staging };
      await this.#repeat(() => callCsiPlugin(plugin, csi.NodeStageVolume, fields), signal);
    }
    if (plugin.targetPathExists) await createMountPoint(target);
    const paths = { staging_target_path: stages ? staging : undefined, target_path: target };
    const fields = { ...publish, ...paths, readonly: settings.readOnly };
    await this.#repeat(() => callCsiPlugin(plugin, csi.NodePublishVolume, fields), signal);
  }

  /** Grows the file system of a published volume, unless the plugin needs no such call. */
  expand(
    { id }: MountedVolume,
    { plugin, publish }: CsiVolumeRequest,
    bytes: number,
    signal: AbortSignal,
  ): Promise<void> {
    return this.#repeat(async () => {
      if (!(await hasCapability(plugin, csi.EXPAND_VOLUME))) return;
      await callCsiPlugin(plugin, csi.NodeExpandVolume, {
        volume_id: publish.volume_id,
        volume_capability: publish.volume_capability,
        volume_path: join(id, 'target'),
        staging_target_path: (await usesStaging(plugin)) ? join(id, 'staging') : undefined,
        capacity_range: { required_bytes: bytes },
      });
    }, signal);
  }

  /** `run` can repeat the calls. Without it, `UnmountRetries` does. */
  async unmount(
    volume: MountedVolume,
    run = (calls: () => Promise<void>) => calls(),
  ): Promise<UnmountFailure | undefined> {
    const plugin = this.options.config.plugins.get(volume.driver);
    try {
      if (plugin === undefined) throw new Error(describeMissingPlugin(this.options.config));
      await run(() => this.#unpublish(volume, plugin));
      await removeDirectories(volume);
      return undefined;
    } catch (error) {
      const isFinal = plugin === undefined || finalCodeOf(error) !== undefined;
      const isAlreadyUnmounted = isFinal && (await this.#findMount(volume, '').catch(() => volume.id)) === undefined;
      if (isAlreadyUnmounted) await removeDirectories(volume);
      return { reason: getErrorMessage(error), isAlreadyUnmounted };
    }
  }

  async #unpublish(volume: MountedVolume, plugin: CsiPlugin): Promise<void> {
    const { id, name: volume_id } = volume;
    await callCsiPlugin(plugin, csi.NodeUnpublishVolume, { volume_id, target_path: join(id, 'target') }).catch(
      async (error: unknown) => {
        // Some plugins reject the call for a volume that they never published. It may still be staged.
        if (finalCodeOf(error) === undefined || (await this.#findMount(volume, 'target')) !== undefined) throw error;
      },
    );
    await this.#requireUnmounted(volume, 'target');
    if (await usesStaging(plugin))
      await callCsiPlugin(plugin, csi.NodeUnstageVolume, { volume_id, staging_target_path: join(id, 'staging') }).catch(
        (error: unknown) => {
          if (finalCodeOf(error) !== 'NOT_FOUND') throw error;
        },
      );
    await this.#requireUnmounted(volume, 'staging');
  }

  /** A plugin that wrongly believes that a volume is still staged binds the empty staging directory to the target. */
  async #rejectUnstagedBind({ id }: MountedVolume): Promise<void> {
    // The fourth field of a mount is the path of its source within the source's file system.
    const sources = (await this.#readMountTable()).split('\n').map((line) => line.split(' ')[3]);
    if (sources.some((source) => source?.endsWith(`/${basename(id)}/staging`)))
      throw new Error(
        "the plugin published an empty directory of the local disk, because the volume is not staged. Check the plugin's log, and start the task again",
      );
  }

  async #requireUnmounted(volume: MountedVolume, name: string): Promise<void> {
    const left = await this.#findMount(volume, name);
    if (left !== undefined) throw new Error(`the plugin left ${left} mounted. Check the plugin's log, or unmount it`);
  }

  /**
   * Returns the real path of the volume's mount point `name` if something is mounted there, or of any of them if `name`
   * is empty. It reads only the mount table, because accessing a mount could hang.
   */
  async #findMount({ id }: MountedVolume, name: string): Promise<string | undefined> {
    const path = join(await realpath(id).catch(() => id), name);
    return mountPointsBelow(await this.#readMountTable(), path).find((found) => name === '' || found === path);
  }

  #readMountTable(): Promise<string> {
    return this.options.readMountTable?.() ?? readFile('/proc/self/mountinfo', 'utf8');
  }

  /** Repeats a call that has no final result, such as one to a plugin that is restarting. */
  #repeat<T>(call: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const { count, delayMs } = this.options.repeats ?? REPEATS;
    let left = count;
    const shouldRetry = (error: unknown) => {
      if (!(error instanceof CsiError) || error.finalCode !== undefined || left <= 0) return false;
      // A call that timed out is repeated only once, because each attempt takes two minutes.
      left = error.hasTimedOut ? left - count : left - 1;
      return true;
    };
    return retry(call, { delay: delayMs, shouldRetry, ...(signal && { signal }) });
  }
}

/** Throws if a volume that is published with `current` cannot serve a task that wants `wanted`. */
function requireCompatible(current: MountSettings, wanted: MountSettings): void {
  if (current.digest !== wanted.digest)
    throw new Error(
      'another task on this agent uses it with a different access mode, file system type, mount flags or context. Use the same settings, or stop that task first',
    );
  if (current.readOnly && !wanted.readOnly)
    throw new Error('it is mounted read-only for another task on this agent. Use mode RO, or stop that task first');
}

function usesStaging(plugin: CsiPlugin): Promise<boolean> {
  return hasCapability(plugin, csi.STAGE_UNSTAGE_VOLUME);
}

async function hasCapability(plugin: CsiPlugin, type: number): Promise<boolean> {
  const { capabilities = [] } = await callCsiPlugin(plugin, csi.NodeGetCapabilities, {});
  return capabilities.some(({ rpc }) => rpc?.type === type);
}

function finalCodeOf(error: unknown): CsiError['finalCode'] {
  return error instanceof CsiError ? error.finalCode : undefined;
}

/** Does not use `recursive`, which would stat an existing mount. */
async function createMountPoint(path: string): Promise<void> {
  await mkdir(path).catch((error: unknown) => {
    if (findErrno(error) !== 'EEXIST') throw error;
  });
}

/** Removes only empty directories that are not mount points, so it can never delete a volume's files. */
async function removeDirectories({ id }: MountedVolume): Promise<void> {
  for (const path of [join(id, 'target'), join(id, 'staging'), id]) await rmdir(path).catch(() => undefined);
}
