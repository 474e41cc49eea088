/**
 * Provisions images before a container is created and releases them after its exit, for all kinds of containers.
 *
 * Invariant: every provisioned image is released when its container exits or fails to launch.
 */

import { getErrorMessage } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { randomUuid } from '../../../base/system/random.js';
import { decodeText } from '../../../base/text/decode-text.js';
import { clampTimerDelay } from '../../../base/timer-delay.js';
import { requireContainerizer, usesDockerDaemon } from '../../../runtime/containerizer-names.js';
import type { ContainerRootfs } from '../../../runtime/launcher/launch-plan.js';
import { type ImageOwners, ownersAfterPull } from '../../../runtime/provision/image-owners.js';
import type {
  ImageDockerSettings,
  ImageProvisioner,
  ImageRequest,
  ProvisionedImage,
  PullProgress,
  StoredImage,
} from '../../../runtime/provision/images.js';
import { isClusterImage } from '../../../wire/cluster-images.js';
import type { ResolvedImage } from '../../../wire/gen/mesoctl-images.js';
import type * as link from '../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { imageOfContainer, isSystemContainer, pullSecretOf } from '../../../wire/system-container.js';
import type { Histogram } from '../../metrics/histogram.js';
import { TimingWindow } from '../../metrics/timing-window.js';
import type { RecoveredContainerState } from '../core/protocol.js';
import type { DockerEngineImages } from './engine-images.js';
import { readSandboxDockerConfigs } from './fetched-logins.js';
import type { ImageRoots } from './image-roots.js';
import { engineImageSource, explained, resolveImage } from './resolve-image.js';

export interface ImageProgress extends PullProgress {
  readonly name: string;
  readonly owners?: ImageOwners;
}

export interface ContainerImagesOptions {
  readonly images: ImageProvisioner;
  readonly roots?: ImageRoots;
  readonly engineImages: Pick<DockerEngineImages, 'declarationsOf' | 'findCached' | 'provide' | 'resolveDigest'>;
  /** The enabled containerizers. A launch that needs another one fails before pulling. */
  readonly containerizers: readonly string[];
  readonly logger: Logger;
  /** Interval between checks of free disk space. */
  readonly watchIntervalMs: number;
}

interface ProvideOptions extends Pick<ImageRequest, 'needsDeclarations' | 'roles'> {
  readonly sandboxDir?: string;
}

interface Measured extends Pick<ImageProgress, 'name' | 'owners'> {
  readonly key: string;
  readonly signal: AbortSignal;
  /** Records the duration of the pull. */
  readonly pulls?: TimingWindow | undefined;
}

export class ContainerImages {
  readonly #images: ImageProvisioner;
  readonly #roots: ImageRoots | undefined;
  readonly #engineImages: ContainerImagesOptions['engineImages'];
  readonly #containerizers: readonly string[];
  readonly #logger: Logger;
  readonly #progress = new Map<string, ImageProgress>();
  /** Pull durations, excluding cache hits. */
  readonly #pulls = new TimingWindow('containerizer/mesos/provisioner/docker_store/image_pull');
  readonly #enginePulls = new TimingWindow('containerizer/docker/image_pull');
  #failed = 0;
  /** Number of containers whose writable layer could not be removed. */
  #leftOver = 0;
  readonly #timer: NodeJS.Timeout;

  constructor({ containerizers, engineImages, images, logger, roots, watchIntervalMs }: ContainerImagesOptions) {
    this.#containerizers = containerizers;
    this.#images = images;
    this.#roots = roots;
    this.#engineImages = engineImages;
    this.#logger = logger;
    this.#timer = setInterval(() => this.freeDiskSpace(), clampTimerDelay(watchIntervalMs));
    this.#timer.unref();
  }

  /**
   * Recovers the images of an earlier process's containers. On failure, images are unusable but the agent continues.
   */
  async recover(containerStates: ReadonlyMap<string, RecoveredContainerState>): Promise<void> {
    const running = [...containerStates]
      .filter(([, { state }]) => state === 'running')
      .map(([containerId]) => containerId);
    await this.#roots?.load();
    await this.#images.recover(new Set(running)).catch((error: unknown) => {
      this.#logger.error({ reason: getErrorMessage(error) }, 'failed to recover the image store');
    });
  }

  /**
   * Provisions a container's root image and image volumes. Returns undefined if it uses the host file system or runs in
   * Docker Engine. `sandboxDir` is searched for fetched registry credentials. Throws LAUNCH_FAILED and the errors of
   * `ImageProvisioner.provide`.
   */
  async provide(
    containerId: string,
    container: mesos.ContainerInfo | undefined,
    signal: AbortSignal,
    { needsDeclarations, roles = [], sandboxDir }: ProvideOptions = {},
  ): Promise<ProvisionedImage | undefined> {
    requireContainerizer(container, this.#containerizers);
    const fetchedConfigs = await readSandboxDockerConfigs(sandboxDir);
    const ownersWith = (name: string, dockerConfig: string | undefined) =>
      ownersAfterPull({
        roles,
        hasCredentials: isClusterImage(name) || dockerConfig !== undefined || fetchedConfigs.length > 0,
      });
    if (container !== undefined && usesDockerDaemon(container)) {
      const name = container.docker?.image ?? '';
      const dockerConfig = textOf(pullSecretOf(container)?.value?.data);
      const owners = ownersWith(name, dockerConfig);
      await this.#measure({ key: containerId, name, owners, signal, pulls: this.#enginePulls }, (onProgress) =>
        this.#engineImages.provide(container, { dockerConfig, onProgress, roles, sandboxDir }, signal),
      );
      return undefined;
    }
    const provide = (image: mesos.Image | undefined, isVolume: boolean) => {
      const isSystem = !isVolume && isSystemContainer(container);
      const name = image?.docker?.name;
      if (name === undefined) return undefined;
      const dockerConfig = textOf(image?.docker?.config?.value?.data);
      const cached = image?.cached !== false;
      return this.#measure({ key: containerId, name, owners: ownersWith(name, dockerConfig), signal }, (onProgress) =>
        this.#images.provide(
          {
            containerId,
            isSystem,
            isVolume,
            name,
            dockerConfig,
            fetchedConfigs,
            // Uses the default role if there is none, because the masters let a pull without roles read every cluster
            // image.
            roles: roles.length === 0 && isClusterImage(name) ? ['*'] : roles,
            cached,
            needsDeclarations,
            onProgress,
          },
          signal,
        ),
      );
    };
    const root = await provide(imageOfContainer(container), false);
    for (const { image } of container?.volumes ?? []) await provide(image, true);
    this.recordUse(containerId);
    return root;
  }

  /**
   * Pulls an image without a container, contacting the registry even if it is cached. Throws the errors of
   * `ImageProvisioner.pull`.
   */
  pull(
    name: string,
    dockerConfig: Uint8Array | undefined,
    signal: AbortSignal,
    roles: readonly string[] = [],
  ): Promise<StoredImage> {
    const owners = ownersAfterPull({ roles, hasCredentials: isClusterImage(name) || dockerConfig !== undefined });
    return this.#measure({ key: randomUuid(), name, owners, signal }, (onProgress) =>
      this.#images.pull({ name, dockerConfig: textOf(dockerConfig), roles, cached: false, onProgress }, signal),
    );
  }

  /** Answers the master's ResolveImage with the containerizer that would run the task. Never rejects. */
  resolve({ docker_config, request }: link.ResolveImage): Promise<ResolvedImage> {
    const { name, prefers_engine, pull, role, timeout_ms = 0, wants_ports: wantsPorts } = request;
    const lookup = { name, roles: [role], dockerConfig: textOf(docker_config), wantsPorts };
    const usesEngine = prefers_engine === true && !isClusterImage(name) && this.#containerizers.includes('docker');
    const source = usesEngine ? engineImageSource(this.#engineImages, this.#images) : this.#images;
    const pullAhead = async (_: unknown, signal: AbortSignal) => {
      const owners = ownersAfterPull({
        ...lookup,
        hasCredentials: isClusterImage(name) || docker_config !== undefined,
      });
      const pulls = usesEngine ? this.#enginePulls : this.#pulls;
      await this.#measure<unknown>({ key: randomUuid(), name, owners, pulls, signal }, (onProgress) =>
        usesEngine
          ? this.#engineImages.provide({ type: 'DOCKER', docker: { image: name } }, { ...lookup, onProgress }, signal)
          : this.#images.pull({ ...lookup, cached: true, onProgress }, signal),
      );
      return {};
    };
    if (pull === true) return resolveImage({ lookUp: pullAhead }, lookup, timeout_ms);
    return resolveImage(request.skips_cache ? { lookUp: source.lookUp.bind(source) } : source, lookup, timeout_ms);
  }

  list(): Promise<readonly StoredImage[]> {
    return this.#images.list();
  }

  /** Removes unused images except `excludedNames`, and returns the removed ones. */
  prune(excludedNames: readonly string[]): Promise<readonly StoredImage[]> {
    return this.#images.prune(excludedNames);
  }

  /** Returns the pulls in progress, one per image, that `isVisible` accepts. */
  pulls(isVisible: (pull: ImageProgress) => boolean = () => true): readonly ImageProgress[] {
    const visible = [...this.#progress.values()].filter(isVisible);
    return [...new Map(visible.map((progress) => [progress.name, progress])).values()];
  }

  /** Returns the container's image, or undefined if it uses the host file system. */
  find(containerId: string): ProvisionedImage | undefined {
    return this.#images.find(containerId);
  }

  /** Returns the declarations of the image that was provisioned for the container. */
  async declarationsOf(containerId: string, container: mesos.ContainerInfo | undefined): Promise<ImageDockerSettings> {
    if (usesDockerDaemon(container)) return this.#engineImages.declarationsOf(container?.docker?.image ?? '');
    return this.find(containerId)?.runtime.declarations ?? {};
  }

  /** Returns the root file systems of the container's image volumes, in order. */
  findVolumes(containerId: string): readonly ContainerRootfs[] {
    return this.#images.findVolumes(containerId).map(({ root }) => root);
  }

  /** Returns the container's pull progress, or undefined if nothing is being pulled. */
  progressOf(containerId: string): ImageProgress | undefined {
    return this.#progress.get(containerId);
  }

  /** Records that an app will need the container's image again. By default, records all containers. */
  recordUse(containerId?: string): void {
    void this.#roots?.record(containerId);
  }

  /** Releases the images of a container that exited or failed to launch. */
  release(containerId: string): void {
    this.#images.release(containerId).catch((error: unknown) => {
      this.#leftOver += 1;
      this.#logger.warn(
        { containerId, reason: getErrorMessage(error) },
        'failed to remove the writable image layer of a container',
      );
    });
  }

  /** Removes unused images if disk space is low. */
  freeDiskSpace(): void {
    this.#roots?.expire();
    this.#images.freeDiskSpace().catch((error: unknown) => {
      this.#logger.warn({ reason: getErrorMessage(error) }, 'failed to garbage-collect unused images');
    });
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #measure<T>(
    { key, name, owners, pulls = this.#pulls, signal }: Measured,
    bring: (onProgress: (progress: PullProgress) => void) => Promise<T>,
  ): Promise<T> {
    const beganAtMs = performance.now();
    let isPulled = false;
    try {
      const image = await bring((progress) => {
        isPulled = true;
        this.#progress.set(key, { ...progress, name, owners });
      });
      if (isPulled) pulls.record(performance.now() - beganAtMs);
      return image;
    } catch (error) {
      // Mesos does not count failed Docker Engine pulls.
      if (!signal.aborted && pulls === this.#pulls) this.#failed += 1;
      throw explained(error);
    } finally {
      this.#progress.delete(key);
    }
  }

  /** Returns the Prometheus histograms of pull durations, by containerizer. */
  pullTimes(): readonly (readonly [labels: { readonly containerizer: string }, times: Histogram])[] {
    return [
      [{ containerizer: 'mesos' }, this.#pulls.histogram],
      [{ containerizer: 'docker' }, this.#enginePulls.histogram],
    ];
  }

  collect(into: Map<string, number>): void {
    this.#pulls.collect(into);
    this.#enginePulls.collect(into);
    into.set('containerizer/mesos/provisioner/docker_store/image_pull_failures', this.#failed);
    into.set('containerizer/mesos/provisioner/remove_container_errors', this.#leftOver);
  }
}

/** Decodes a Docker configuration. Invalid text becomes an empty string, which the pull rejects. */
function textOf(data: Uint8Array | undefined): string | undefined {
  const text = data === undefined ? undefined : decodeText(data);
  return isRejection(text) ? '' : text;
}
