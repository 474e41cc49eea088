/**
 * The images of an agent's containers: brings each before its container is made and gives it back after its end, whoever the container
 * belongs to.
 *
 * Invariant: an image that was provided is released when its container has ended, or never came to be.
 */
import { MesoError, messageOf } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { randomUuid } from '../../../base/system/random.js';
import { decodeText } from '../../../base/text/decode-text.js';
import { timerDelay } from '../../../base/timer-delay.js';
import type { ContainerRoot } from '../../../runtime/containerizer.js';
import { bringsOwnImage, requireContainerizer } from '../../../runtime/containerizer-names.js';
import type {
  ImageDeclarations,
  ImageRequest,
  Images,
  ProvidedImage,
  PullProgress,
  StoredImage,
} from '../../../runtime/provision/images.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { imageOfContainer, isSystemContainer } from '../../../wire/system-container.js';
import type { Histogram } from '../../metrics/histogram.js';
import { TimingWindow } from '../../metrics/timing-window.js';
import type { ContainerFate } from '../core/protocol.js';
import type { EngineImages } from './engine-images.js';
import { readFetchedConfigs } from './fetched-logins.js';

export interface ImageProgress extends PullProgress {
  readonly name: string;
}

export interface ContainerImagesOptions {
  readonly images: Images;
  readonly engineImages: Pick<EngineImages, 'declarationsOf' | 'provide'>;
  /** Who may make new containers: nobody waits for an image that no container can have. */
  readonly containerizers: readonly string[];
  readonly logger: Logger;
  /** Between two looks whether the disk has room. */
  readonly watchIntervalMs: number;
}

interface Measured {
  readonly key: string;
  readonly name: string;
  readonly signal: AbortSignal;
  /** Where the time goes that it took. */
  readonly pulls?: TimingWindow | undefined;
}

export class ContainerImages {
  readonly #images: Images;
  readonly #engineImages: ContainerImagesOptions['engineImages'];
  readonly #containerizers: readonly string[];
  readonly #logger: Logger;
  readonly #progress = new Map<string, ImageProgress>();
  /** Of images that had to be brought first. */
  readonly #pulls = new TimingWindow('containerizer/mesos/provisioner/docker_store/image_pull');
  readonly #enginePulls = new TimingWindow('containerizer/docker/image_pull');
  #failed = 0;
  /** Containers whose changes of their image could not be removed. */
  #leftOver = 0;
  readonly #timer: NodeJS.Timeout;

  constructor({ containerizers, engineImages, images, logger, watchIntervalMs }: ContainerImagesOptions) {
    this.#containerizers = containerizers;
    this.#images = images;
    this.#engineImages = engineImages;
    this.#logger = logger;
    this.#timer = setInterval(() => this.makeRoom(), timerDelay(watchIntervalMs));
    this.#timer.unref();
  }

  /** Containers of an earlier agent process. Where that fails, images do, but the agent goes on. */
  async recover(fates: ReadonlyMap<string, ContainerFate>): Promise<void> {
    const running = [...fates].filter(([, { state }]) => state === 'running').map(([containerId]) => containerId);
    await this.#images.recover(new Set(running)).catch((error: unknown) => {
      this.#logger.error({ reason: messageOf(error) }, 'the images of this agent cannot be used');
    });
  }

  /**
   * What it is made of and what its volumes show; undefined: it sees the file system of the machine, or that of an image which a Docker engine has.
   * `sandboxDir`: where credentials may lie that came with its files. Throws as `Images.provide` does, and LAUNCH_FAILED.
   */
  async provide(
    containerId: string,
    container: mesos.ContainerInfo | undefined,
    signal: AbortSignal,
    { needsDeclarations, sandboxDir }: Pick<ImageRequest, 'needsDeclarations'> & { readonly sandboxDir?: string } = {},
  ): Promise<ProvidedImage | undefined> {
    requireContainerizer(container, this.#containerizers);
    if (container !== undefined && bringsOwnImage(container)) {
      const name = container.docker?.image ?? '';
      await this.#measure({ key: containerId, name, signal, pulls: this.#enginePulls }, (onProgress) =>
        this.#engineImages.provide(container, { onProgress, sandboxDir }, signal),
      );
      return undefined;
    }
    const fetchedConfigs = await readFetchedConfigs(sandboxDir);
    const provide = (image: mesos.Image | undefined, isVolume: boolean) => {
      const isSystem = !isVolume && isSystemContainer(container);
      const name = image?.docker?.name;
      if (name === undefined) return undefined;
      const dockerConfig = textOf(image?.docker?.config?.value?.data);
      const cached = image?.cached !== false;
      return this.#measure({ key: containerId, name, signal }, (onProgress) =>
        this.#images.provide(
          {
            containerId,
            isSystem,
            isVolume,
            name,
            dockerConfig,
            fetchedConfigs,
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
    return root;
  }

  /** For nobody yet. Asks the registry even if it is here. Throws as `Images.pull` does. */
  pull(name: string, dockerConfig: Uint8Array | undefined, signal: AbortSignal): Promise<StoredImage> {
    return this.#measure({ key: randomUuid(), name, signal }, (onProgress) =>
      this.#images.pull({ name, dockerConfig: textOf(dockerConfig), cached: false, onProgress }, signal),
    );
  }

  list(): Promise<readonly StoredImage[]> {
    return this.#images.list();
  }

  /** Removes what no container uses but the named ones. Returns what went. */
  prune(excludedNames: readonly string[]): Promise<readonly StoredImage[]> {
    return this.#images.prune(excludedNames);
  }

  /** Under way, each image once. */
  pulls(): readonly ImageProgress[] {
    return [...new Map(Array.from(this.#progress.values(), (progress) => [progress.name, progress])).values()];
  }

  /** What a container has; undefined: it sees the file system of the machine. */
  find(containerId: string): ProvidedImage | undefined {
    return this.#images.find(containerId);
  }

  /** Returns what the image declares that was provided for the container. */
  async declarationsOf(containerId: string, container: mesos.ContainerInfo | undefined): Promise<ImageDeclarations> {
    if (bringsOwnImage(container)) return this.#engineImages.declarationsOf(container?.docker?.image ?? '');
    return this.find(containerId)?.runtime.declarations ?? {};
  }

  /** What those of its volumes show that are images, in their order. */
  findVolumes(containerId: string): readonly ContainerRoot[] {
    return this.#images.findVolumes(containerId).map(({ root }) => root);
  }

  /** How far the image of a container is; undefined: none is being pulled for it. */
  progressOf(containerId: string): ImageProgress | undefined {
    return this.#progress.get(containerId);
  }

  /** Its container is no more, or never was. */
  release(containerId: string): void {
    this.#images.release(containerId).catch((error: unknown) => {
      this.#leftOver += 1;
      this.#logger.warn(
        { containerId, reason: messageOf(error) },
        'what a container changed in its image is left over',
      );
    });
  }

  /** Removes what nobody uses, if the disk has too little room. */
  makeRoom(): void {
    this.#images.makeRoom().catch((error: unknown) => {
      this.#logger.warn({ reason: messageOf(error) }, 'images that nobody uses cannot be removed');
    });
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #measure<T>(
    { key, name, pulls = this.#pulls, signal }: Measured,
    bring: (onProgress: (progress: PullProgress) => void) => Promise<T>,
  ): Promise<T> {
    const beganAtMs = performance.now();
    let isPulled = false;
    try {
      const image = await bring((progress) => {
        isPulled = true;
        this.#progress.set(key, { ...progress, name });
      });
      if (isPulled) pulls.record(performance.now() - beganAtMs);
      return image;
    } catch (error) {
      // Those of engines are not counted in Mesos.
      if (!signal.aborted && pulls === this.#pulls) this.#failed += 1;
      throw explained(error);
    } finally {
      this.#progress.delete(key);
    }
  }

  /** For Prometheus, by who pulls. */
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

/** With what to do about it in its words: those are all that leaves the agent. */
function explained(error: unknown): unknown {
  if (!(error instanceof MesoError) || error.suggestions.length === 0) return error;
  return new MesoError(error.code, `${error.message}. Try: ${error.suggestions.join(', or ')}`, { cause: error });
}

/** A file as somebody saved it. What is no text is no Docker configuration either, which the pull tells. */
function textOf(data: Uint8Array | undefined): string | undefined {
  const text = data === undefined ? undefined : decodeText(data);
  return isRejection(text) ? '' : text;
}
