/** The pull worker's job: resolves an image and downloads its missing layers concurrently. */
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { Semaphore } from '../../base/system/semaphore.js';
import type { ByteStream } from '../archive/byte-reader.js';
import { isOutOfDiskSpace } from '../archive/disk-reserve.js';
import { parseImageConfig } from './image-config.js';
import type { ImageSource, LayerDescriptor, ResolvedImage } from './image-source.js';
import { findInheritedDirectories } from './layers/inherited-directories.js';
import { storeLayer } from './layers/store-layer.js';
import type { PulledImage, PullJob } from './pull-messages.js';
import { type LayerMetadata, readLayerMetadata } from './store/layer-metadata.js';

/** Number of concurrent layers, so that one can be unpacked while another waits for the network. */
const MAX_CONCURRENT_LAYERS = 3;

export interface PullJobCallbacks {
  onProgress(bytes: number, totalBytes: number | undefined): void;
  /** Resolves to true if the layer is stored. Otherwise this pull has the exclusive right to download it. */
  claim(diffId: string): Promise<boolean>;
  onStored(diffId: string): void;
  /** Tries to free disk space. Resolves to false if it freed none. */
  freeDiskSpace(packedBytes: number): Promise<boolean>;
}

/** Resolves an image and pulls its layers into the store. Throws ImageFailure. */
export async function runPullJob(job: PullJob, source: ImageSource, listener: PullJobCallbacks): Promise<PulledImage> {
  const abort = new AbortController();
  const image = await source.resolve(abort.signal);
  const config = parseImageConfig(image.config);
  const layers = job.skipsLayers === true ? [] : withoutDuplicates(image.layers);
  const progress = new Progress(layers, listener);
  const semaphore = new Semaphore(MAX_CONCURRENT_LAYERS);
  const pullLayer = async (layer: LayerDescriptor): Promise<LayerMetadata> => {
    const releasePermit = await semaphore.take(abort.signal);
    try {
      if (await listener.claim(layer.diffId)) progress.skip(layer);
      else {
        await storeWithEviction(layer, () => source.openLayer(layer, abort.signal), { job, listener, progress });
        listener.onStored(layer.diffId);
      }
      return readLayerMetadata(job.layersDir, layer.diffId);
    } catch (error) {
      abort.abort(error);
      throw error;
    } finally {
      releasePermit();
    }
  };
  const known = await Promise.all(
    layers.map(async (layer) => ({ diffId: layer.diffId, metadata: await pullLayer(layer) })),
  );
  return {
    ...config,
    digest: image.digest,
    indexDigest: image.indexDigest,
    layers: layers.map(({ diffId }) => diffId),
    bytes: known.reduce((sum, { metadata }) => sum + metadata.bytes, 0),
    directories: findInheritedDirectories(job.layersDir, known),
  };
}

/** Stores a layer. If the disk is full, evicts unused images and restarts the download. */
async function storeWithEviction(
  layer: LayerDescriptor,
  open: () => ByteStream,
  {
    job,
    listener,
    progress,
  }: { readonly job: PullJob; readonly listener: PullJobCallbacks; readonly progress: Progress },
): Promise<void> {
  for (;;) {
    const stagingDir = `${job.stagingDir}/${randomUUID()}`;
    let passed = 0;
    const onBytes = (count: number) => {
      passed += count;
      progress.onBytes(count);
    };
    try {
      return await storeLayer(layer, open(), { ...job, stagingDir }, onBytes);
    } catch (error) {
      if (!isOutOfDiskSpace(error)) throw error;
      rmSync(stagingDir, { recursive: true, force: true });
      if (!(await listener.freeDiskSpace(layer.size ?? 0))) throw error;
      progress.onBytes(-passed);
    }
  }
}

/**
 * Keeps only the topmost copy of a repeated layer. It hides the lower copy anyway, and overlayfs rejects duplicates.
 */
function withoutDuplicates(layers: ResolvedImage['layers']): readonly LayerDescriptor[] {
  return layers.filter(({ diffId }, i) => !layers.slice(i + 1).some((upper) => upper.diffId === diffId));
}

class Progress {
  #bytes = 0;
  #total: number | undefined;

  constructor(
    layers: readonly LayerDescriptor[],
    private readonly listener: Pick<PullJobCallbacks, 'onProgress'>,
  ) {
    const sizes = layers.map(({ size }) => size);
    this.#total = sizes.reduce<number | undefined>(
      (sum, size) => (sum === undefined || size === undefined ? undefined : sum + size),
      0,
    );
  }

  readonly onBytes = (count: number): void => {
    this.#bytes += count;
    this.listener.onProgress(this.#bytes, this.#total);
  };

  skip({ size }: LayerDescriptor): void {
    if (this.#total !== undefined) this.#total -= size ?? 0;
  }
}
