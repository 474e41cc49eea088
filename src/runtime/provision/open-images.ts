/** The agent's image store. Worker processes pull images, and layers are shared between images. See DESIGN.md. */
import { randomUUID } from 'node:crypto';
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { isOutOfDiskSpace } from '../archive/disk-reserve.js';
import { type DiskSpace, readDiskSpace } from '../sandbox/disk-space.js';
import { writableLayersDir } from '../sandbox/paths.js';
import { describeSystemError } from '../util/system-error.js';
import { mayUseCachedImage } from './image-owners.js';
import { ImageFailure } from './image-source.js';
import type {
  ImageLookupRequest,
  ImageProvisioner,
  ImageProvisionerOptions,
  ImageRequest,
  ImageSummary,
  ProvisionedImage,
  StoredImage,
} from './images.js';
import { ImagePuller, type PullRequest } from './pulls.js';
import { canonicalName, parseImageReference, repositoryOf } from './reference.js';
import { Flusher, readBootId } from './store/flusher.js';
import { ImageList, type ListedImage } from './store/image-list.js';
import { ImageUses } from './store/image-uses.js';
import { LayerStore } from './store/layer-store.js';
import { isStoreEntryName, Trash } from './store/trash.js';
import { asSystemImage, isDirectoryImageName, readDirectoryAsImage } from './system-image.js';

/** Below this fraction of free space or inodes, running tasks need the disk more than spare images do. */
const MIN_FREE_FRACTION = 0.02;

function isAlmostFull({ bytes, inodes = bytes }: DiskSpace): boolean {
  return [bytes, inodes].some(({ free, total }) => free < MIN_FREE_FRACTION * total);
}

interface Selection {
  readonly excludedNames?: readonly string[];
  readonly includesSpare?: boolean;
}

/** Creates the image provisioner. It does not access the disk until `recover` is called. */
export function createImageProvisioner(options: ImageProvisionerOptions): ImageProvisioner {
  return new LocalImages(options);
}

class LocalImages implements ImageProvisioner {
  readonly #options: ImageProvisionerOptions;
  readonly #dirs: Readonly<Record<'layers' | 'staging' | 'uses' | 'changes', string>>;
  /** The store and the writable layers have separate trash directories, because they may be on different disks. */
  readonly #trash: Trash;
  readonly #changesTrash: Trash;
  readonly #layers: LayerStore;
  readonly #list: ImageList;
  readonly #uses: ImageUses;
  readonly #flusher: Flusher;
  readonly #pulls: ImagePuller;

  constructor(options: ImageProvisionerOptions) {
    const { logger, storeDir, workDir } = options;
    const inStore = (name: string) => join(storeDir, name);
    const [layersDir, stagingDir, usesDir] = [inStore('layers'), inStore('staging'), inStore('uses')];
    const changesDir = writableLayersDir(workDir);
    this.#options = options;
    this.#dirs = { layers: layersDir, staging: stagingDir, uses: usesDir, changes: changesDir };
    this.#trash = new Trash(inStore('trash'), logger);
    this.#changesTrash = new Trash(join(workDir, 'provisioner/trash'), logger);
    this.#layers = new LayerStore(layersDir, this.#trash);
    this.#list = new ImageList(storeDir);
    this.#uses = new ImageUses({ usesDir, layersDir, changesDir, trash: this.#changesTrash });
    this.#flusher = new Flusher(storeDir, this.#list);
    this.#pulls = new ImagePuller({
      ...options,
      stagingDir,
      manifestCacheDir: inStore('manifests'),
      layers: this.#layers,
      list: this.#list,
      trash: this.#trash,
      flusher: this.#flusher,
      freeDiskSpaceFor: (packedBytes) => this.#freeDiskSpaceFor(packedBytes),
    });
  }

  async recover(containerIds: ReadonlySet<string>): Promise<void> {
    await this.#makeDirectories();
    await Promise.all([this.#trash.open(), this.#changesTrash.open(), this.#list.load(await readBootId())]);
    if (this.#list.unflushed().length > 0) this.#flusher.schedule();
    await this.#uses.recover(containerIds);
    // Delete the staging directories of pulls that an agent restart interrupted.
    const left = (await readdir(this.#dirs.staging)).filter(isStoreEntryName);
    for (const name of left) this.#trash.take(join(this.#dirs.staging, name));
    await this.#removeLayers();
  }

  /** Creates the store's directories, which an operator may also have deleted to free space. */
  async #makeDirectories(): Promise<void> {
    await mkdir(this.#options.storeDir, { recursive: true, mode: 0o700 });
    await Promise.all(Object.values(this.#dirs).map((dir) => mkdir(dir, { recursive: true, mode: 0o700 })));
  }

  async provide(request: ImageRequest, signal: AbortSignal): Promise<ProvisionedImage> {
    const { containerId, isSystem, isVolume } = request;
    if (isSystem === true && isDirectoryImageName(request.name))
      return this.#provideDirectory(containerId, request.name, signal);
    const useId = isVolume === true ? randomUUID() : containerId;
    const name = nameOf(request);
    try {
      const hold = (image: ListedImage) =>
        this.#uses.hold(
          useId,
          name,
          isSystem === true ? asSystemImage(image) : image,
          isVolume === true ? containerId : undefined,
        );
      const image = await this.#obtain(name, request, hold, signal);
      this.#list.touch(image.digest, Date.now());
      this.#flusher.schedule();
      return await this.#uses.prepare(useId, image, signal);
    } catch (error) {
      await this.#uses.discard(useId);
      throw asMesoError(name, error);
    }
  }

  async #provideDirectory(containerId: string, path: string, signal: AbortSignal): Promise<ProvisionedImage> {
    try {
      const image = await readDirectoryAsImage(path, signal);
      this.#uses.hold(containerId, path, image);
      return await this.#uses.prepare(containerId, image, signal);
    } catch (error) {
      await this.#uses.discard(containerId);
      throw asMesoError(path, error);
    }
  }

  find(containerId: string): ProvisionedImage | undefined {
    return this.#uses.find(containerId);
  }

  findVolumes(containerId: string): readonly ProvisionedImage[] {
    return this.#uses.findVolumes(containerId);
  }

  async release(containerId: string): Promise<void> {
    await this.#uses.release(containerId);
  }

  async pull(request: PullRequest, signal: AbortSignal): Promise<StoredImage> {
    const name = nameOf(request);
    try {
      return this.#describe(await this.#obtain(name, request, () => undefined, signal));
    } catch (error) {
      throw asMesoError(name, error);
    }
  }

  findCached(request: ImageLookupRequest): ImageSummary | undefined {
    const name = nameOf(request);
    const digest = name.split('@')[1] ?? this.#list.findDigestOf(name, request.roles);
    const image = this.#list.find(digest === undefined ? name : `${repositoryOf(name)}@${digest}`);
    if (image === undefined || !mayUseCachedImage(image.owners, request.roles)) return undefined;
    const isLocal = this.#options.registry.startsWith('/');
    const { exposedPorts, platform } = image.runtime;
    return { digest: isLocal ? undefined : digest, exposedPorts, platform, isLocal };
  }

  async lookUp(request: ImageLookupRequest, signal: AbortSignal): Promise<ImageSummary> {
    // If images come from local archives, skip the lookup unless ports are needed: it is slow and yields no digest.
    if (this.#options.registry.startsWith('/') && request.wantsPorts !== true) return {};
    try {
      await this.#makeDirectories();
      const { indexDigest, runtime } = await this.#pulls.lookUp({ ...request, cached: false }, signal);
      return { digest: indexDigest, exposedPorts: runtime.exposedPorts, platform: runtime.platform };
    } catch (error) {
      throw asMesoError(request.name, error);
    }
  }

  async list(): Promise<readonly StoredImage[]> {
    return this.#list.all().map((image) => this.#describe(image));
  }

  async prune(excludedNames: readonly string[]): Promise<readonly StoredImage[]> {
    const unused = this.#unused({ excludedNames, includesSpare: true });
    await this.#remove(unused);
    return unused.map((image) => this.#describe(image));
  }

  async freeDiskSpace(): Promise<void> {
    const hasHeadroom = ({ usedFraction }: DiskSpace) => usedFraction + this.#options.diskHeadroom <= 1;
    await this.#removeUntil(hasHeadroom);
    await this.#removeUntil((space) => hasHeadroom(space) || !isAlmostFull(space), { includesSpare: true });
  }

  /**
   * Evicts images to free `packedBytes`. The unpacked size is unknown, so a pull may call this repeatedly. Returns
   * false if nothing could be evicted.
   */
  async #freeDiskSpaceFor(packedBytes: number): Promise<boolean> {
    const { bytes: before } = await readDiskSpace(this.#options.storeDir);
    const isEnough = ({ bytes }: DiskSpace) => bytes.free > before.free + packedBytes;
    return (await this.#removeUntil(isEnough)) || this.#removeUntil(isEnough, { includesSpare: true });
  }

  /** Evicts least recently used images until `isEnough` holds. Returns whether anything was removed. */
  async #removeUntil(isEnough: (space: DiskSpace) => boolean, selection: Selection = {}): Promise<boolean> {
    const hasEnough = async () => isEnough(await readDiskSpace(this.#options.storeDir));
    if (await hasEnough()) return false;
    let hasRemoved = await this.#removeLayers();
    await this.#trash.empty();
    for (const image of [...this.#unused(selection)].sort((a, b) => a.lastUsedAtMs - b.lastUsedAtMs)) {
      if (await hasEnough()) return hasRemoved;
      await this.#remove(this.#unused(selection).filter(({ digest }) => digest === image.digest));
      await this.#trash.empty();
      hasRemoved = true;
    }
    return hasRemoved;
  }

  /** Finds or pulls an image. `hold` is called before a concurrent prune could remove it. */
  async #obtain(
    name: string,
    request: PullRequest,
    hold: (image: ListedImage) => void,
    signal: AbortSignal,
  ): Promise<ListedImage> {
    const stored = request.cached ? this.#list.find(name) : undefined;
    const isIncomplete = request.needsDeclarations === true && stored?.runtime.declarations === undefined;
    const known = !isIncomplete && mayUseCachedImage(stored?.owners, request.roles ?? []) ? stored : undefined;
    if (known !== undefined) hold(known);
    if (known !== undefined && (await this.#layers.hasAll(known.layers))) return known;
    await this.#makeDirectories();
    try {
      return await this.#pulls.pull(name, request, hold, signal);
    } catch (error) {
      // Completed layers are retained for the next attempt, unless the disk is full.
      if (isOutOfDiskSpace(error)) await this.#removeLayers();
      throw error;
    }
  }

  /** Returns the images that may be removed. Every kind of collection starts here. */
  #unused({ excludedNames = [], includesSpare = false }: Selection): readonly ListedImage[] {
    const needs = this.#options.findNeeds?.();
    const excluded = new Set([...excludedNames, ...this.#options.excludedImages].map((name) => nameOf({ name })));
    const isRetained = ({ digest, names, tagDigests = [] }: ListedImage) =>
      this.#uses.containersOf(digest).length > 0 ||
      (includesSpare ? needs?.get(digest) === 'required' : needs?.has(digest)) ||
      names.some((name) => excluded.has(name)) ||
      tagDigests.some(
        (one) => excluded.has(one.tag) && this.#list.findDigestOf(one.tag, one.roles ?? []) === one.digest,
      );
    return this.#list.all().filter((image) => !isRetained(image));
  }

  async #remove(images: readonly ListedImage[]): Promise<void> {
    for (const { digest } of images) this.#list.remove(digest);
    await this.#list.save();
    await this.#removeLayers();
  }

  /** Removes unreferenced layers and returns whether there were any. */
  async #removeLayers(): Promise<boolean> {
    this.#pulls.forgetAbandonedLayers();
    return this.#layers.removeUnless(
      (diffId) => this.#list.hasLayer(diffId) || this.#uses.hasLayer(diffId) || this.#pulls.wants(diffId),
    );
  }

  #describe({ bytes, createdAtMs, digest, lastUsedAtMs, names, owners, runtime }: ListedImage): StoredImage {
    const containers = this.#uses.containersOf(digest);
    return { names, digest, bytes, createdAtMs, lastUsedAtMs, containers, owners, exposedPorts: runtime.exposedPorts };
  }
}

function nameOf({ name }: Pick<ImageRequest, 'name'>): string {
  try {
    return canonicalName(parseImageReference(name));
  } catch (error) {
    throw asMesoError(name, error);
  }
}

function asMesoError(name: string, error: unknown): unknown {
  const isSystemError = error instanceof Error && 'syscall' in error;
  if (isSystemError)
    return new MesoError('IMAGE_FAILED', `image ${name} cannot be stored: ${describeSystemError(error)}`, {
      cause: error,
    });
  if (!(error instanceof ImageFailure)) return error;
  const suggestions = error.remedy === undefined ? [] : [error.remedy];
  return new MesoError('IMAGE_FAILED', `image ${name} ${error.message}`, { cause: error, suggestions });
}
