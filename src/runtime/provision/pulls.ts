/**
 * Pulls images into the store with one worker process per pull. Concurrent requests for the same image or layer are
 * deduplicated.
 */

import { createHash, randomUUID } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Semaphore } from '../../base/system/semaphore.js';
import { isClusterImage } from '../../wire/cluster-images.js';
import { mayUseCachedImage, ownersAfterPull, type PullRequester } from './image-owners.js';
import type { ImageProvisionerOptions, ImageRequest } from './images.js';
import type { ImageLocation, PulledImage } from './pull-messages.js';
import { runPullProcess } from './pull-process.js';
import { parseImageReference, repositoryOf } from './reference.js';
import { dockerConfigsByPrecedence, queryCredentialHelper } from './registry/credential-helper.js';
import type { Credentials } from './registry/docker-config.js';
import { registryEndpointsOf } from './registry/endpoints.js';
import { toMasterAccess } from './registry/master-transport.js';
import { type PullWaiter, SharedPulls } from './shared-pulls.js';
import type { Flusher } from './store/flusher.js';
import type { ImageList, ListedImage } from './store/image-list.js';
import { LayerClaims } from './store/layer-claims.js';
import type { LayerStore } from './store/layer-store.js';
import type { Trash } from './store/trash.js';

export type PullRequest = Omit<ImageRequest, 'containerId'>;

/** The names and owners of an image that contains a given layer. They decide who may reuse the layer. */
type LayerOrigin = Pick<ListedImage, 'names' | 'owners'>;

/** Maximum number of concurrent pulls. It allows for a slow registry tying some of them up. */
const MAX_PULLS = 8;
/** Stall timeout of a lookup. It is short, so that the registry's error is reported before the caller's deadline. */
const LOOKUP_STALL_TIMEOUT_MS = 5_000;

export interface ImagePullerOptions
  extends Pick<
    ImageProvisionerOptions,
    'findMasters' | 'registry' | 'mirrors' | 'readDockerConfig' | 'runsHelpers' | 'certsDir' | 'stallTimeoutMs'
  > {
  readonly stagingDir: string;
  readonly manifestCacheDir: string;
  readonly layers: LayerStore;
  readonly list: ImageList;
  readonly trash: Trash;
  readonly flusher: Flusher;
  /** Frees disk space for a layer. Resolves to false if nothing could be evicted. */
  freeDiskSpaceFor(packedBytes: number): Promise<boolean>;
}

export class ImagePuller {
  readonly #options: ImagePullerOptions;
  readonly #claims = new LayerClaims();
  readonly #shared = new SharedPulls();
  readonly #semaphore = new Semaphore(MAX_PULLS);
  /** Limits concurrent lookups separately, so that they do not wait behind pulls, which can take minutes. */
  readonly #lookups = new Semaphore(MAX_PULLS);
  /** The origins of stored layers whose pull is still running or has failed, by diff id. */
  readonly #unlisted = new Map<string, LayerOrigin>();

  constructor(options: ImagePullerOptions) {
    this.#options = options;
  }

  /** Whether a running pull depends on the layer. */
  wants(diffId: string): boolean {
    return this.#claims.wants(diffId);
  }

  /** Forgets the layers of failed pulls. Call it before unreferenced layers are removed. */
  forgetAbandonedLayers(): void {
    for (const diffId of this.#unlisted.keys()) if (!this.wants(diffId)) this.#unlisted.delete(diffId);
  }

  /**
   * Pulls an image and calls `onImage` before a concurrent prune could remove it. Throws ImageFailure or the abort
   * reason.
   */
  pull(
    name: string,
    request: PullRequest,
    onImage: (image: ListedImage) => void,
    signal: AbortSignal,
  ): Promise<ListedImage> {
    const configs = taskConfigsOf(request);
    // Concurrent pulls with the same key share one download. For a pull with credentials or of a cluster image, the key
    // includes the roles, because the pull records only its requester as an owner of the image.
    const secret = createHash('sha256')
      .update(JSON.stringify(configs.length === 0 && !isClusterImage(name) ? [] : [configs, request.roles]))
      .digest('hex');
    const onProgress = (bytes: number, totalBytes?: number) => request.onProgress?.({ bytes, totalBytes });
    return this.#shared.join(
      `${name} ${secret}`,
      (waiter, abort) => this.#run(name, request, waiter, abort),
      { onProgress, onImage },
      signal,
    );
  }

  /** Reads an image's manifest and configuration, and stores nothing. Throws like `pull`. */
  async lookUp(request: PullRequest, signal: AbortSignal): Promise<PulledImage> {
    const releasePermit = await this.#lookups.take(signal);
    const stagingDir = join(this.#options.stagingDir, randomUUID());
    try {
      await mkdir(stagingDir, { mode: 0o700 });
      const place = await this.#locate(request, signal, LOOKUP_STALL_TIMEOUT_MS);
      const job = { place, stagingDir, layersDir: this.#options.layers.directory, skipsLayers: true };
      return await runPullProcess(job, undefined, signal);
    } finally {
      releasePermit();
      this.#options.trash.take(stagingDir);
    }
  }

  async #run(name: string, request: PullRequest, waiter: PullWaiter, signal: AbortSignal): Promise<ListedImage> {
    const { flusher, layers, list, trash } = this.#options;
    const releasePermit = await this.#semaphore.take(signal);
    const pull = this.#claims.begin();
    const stagingDir = join(this.#options.stagingDir, randomUUID());
    const requester = this.#requesterOf(request);
    try {
      await mkdir(stagingDir, { mode: 0o700 });
      const pulled = await runPullProcess(
        { place: await this.#locate(request, signal), stagingDir, layersDir: layers.directory },
        {
          onProgress: (bytes, totalBytes) => waiter.onProgress(bytes, totalBytes),
          claim: (diffId) =>
            this.#claims.claim(pull, diffId, async () => this.#mayReuse(diffId, name, requester) && layers.has(diffId)),
          onStored: (diffId) => {
            this.#unlisted.set(diffId, { names: [name], owners: ownersAfterPull(requester) });
            this.#claims.stored(diffId);
          },
          freeDiskSpace: (packedBytes) => this.#options.freeDiskSpaceFor(packedBytes),
        },
        signal,
      );
      const image = list.add(request.name, pulled, requester, Date.now());
      for (const diffId of image.layers) this.#unlisted.delete(diffId);
      waiter.onImage(image);
      await list.save();
      flusher.schedule();
      return image;
    } finally {
      this.#claims.end(pull);
      releasePermit();
      trash.take(stagingDir);
    }
  }

  #requesterOf(request: PullRequest): PullRequester {
    const isArchive = this.#options.registry.startsWith('/');
    // Treat a cluster image like an image pulled with credentials, because the masters authorize each pull of it by
    // role.
    const hasCredentials = isClusterImage(request.name) || (!isArchive && taskConfigsOf(request).length > 0);
    return { roles: request.roles ?? [], hasCredentials };
  }

  /**
   * Whether a pull may reuse a stored layer without downloading it. The layer must come from an image that the roles
   * may use, or from the same repository. A matching diff id is not enough, because any image can list any diff id.
   */
  #mayReuse(diffId: string, name: string, { roles }: PullRequester): boolean {
    const listed = this.#options.list.all().filter(({ layers }) => layers.includes(diffId));
    const repository = repositoryOf(name);
    return [...listed, this.#unlisted.get(diffId)].some(
      (origin) =>
        origin !== undefined &&
        (mayUseCachedImage(origin.owners, roles) || origin.names.some((other) => repositoryOf(other) === repository)),
    );
  }

  async #locate(
    request: PullRequest,
    signal: AbortSignal,
    stallTimeoutMs = this.#options.stallTimeoutMs,
  ): Promise<ImageLocation> {
    const { certsDir, manifestCacheDir, mirrors, readDockerConfig, registry, runsHelpers } = this.#options;
    const reference = parseImageReference(request.name);
    if (isClusterImage(request.name)) {
      const route = this.#options.findMasters?.() ?? { addresses: [], trust: undefined };
      const masters = toMasterAccess(route, request.roles ?? []);
      return { kind: 'registry', reference, masters, defaultRegistry: registry, dockerConfigs: [], stallTimeoutMs };
    }
    if (registry.startsWith('/')) return { kind: 'archive', directory: registry, reference };
    const choice = { defaultRegistry: registry, mirrors };
    const sources = { taskConfigs: taskConfigsOf(request), agentConfig: await readDockerConfig?.(), runsHelpers };
    const helperCredentials: Record<string, Credentials> = {};
    for (const endpoint of registryEndpointsOf(reference, choice)) {
      const credentials = await queryCredentialHelper(sources, endpoint, signal);
      if (credentials !== undefined) helperCredentials[endpoint.name] = credentials;
    }
    return {
      kind: 'registry',
      reference,
      ...choice,
      dockerConfigs: dockerConfigsByPrecedence(sources),
      helperCredentials,
      certsDir,
      manifestCacheDir,
      stallTimeoutMs,
    };
  }
}

function taskConfigsOf({ dockerConfig, fetchedConfigs = [] }: PullRequest): readonly string[] {
  return dockerConfig === undefined ? fetchedConfigs : [dockerConfig, ...fetchedConfigs];
}
