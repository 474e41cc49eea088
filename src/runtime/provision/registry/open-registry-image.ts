/** Opens an image from a Docker or OCI v2 registry, or from one of its mirrors. */
import { computeSha256Digest } from '../digest.js';
import {
  ImageFailure,
  ImageRefusal,
  type ImageSource,
  type LayerDescriptor,
  MissingPlatform,
  type ResolvedImage,
} from '../image-source.js';
import {
  buildLayerDescriptors,
  chooseManifestForPlatform,
  type ImageManifest,
  MANIFEST_MEDIA_TYPES,
  parseManifestOrIndex,
} from '../manifest.js';
import { canonicalName, type ImageReference, isTag } from '../reference.js';
import { BlobDownload } from './blob-download.js';
import { type Credentials, findCredentials } from './docker-config.js';
import { type RegistryAndMirrorSettings, type RegistryEndpoint, registryEndpointsOf } from './endpoints.js';
import { Failover } from './failover.js';
import { ManifestCache } from './manifest-cache.js';
import { RegistryClient } from './registry-client.js';
import { findSimilarTags } from './similar-tags.js';
import type { RequestLimits } from './transport.js';

const MAX_LIST_BYTES = 4 << 20;

/** Serializable pull options, which are sent to the worker. */
export interface RegistryImageOptions extends RegistryAndMirrorSettings {
  readonly reference: ImageReference;
  /** Docker configurations as text. The first with credentials for a registry wins. */
  readonly dockerConfigs: readonly string[];
  /** The results of credential helpers, by registry name. They take precedence over `dockerConfigs`. */
  readonly helperCredentials?: Readonly<Record<string, Credentials>> | undefined;
  /** A directory in the layout of Docker's certs.d. */
  readonly certsDir?: string | undefined;
  readonly manifestCacheDir?: string | undefined;
  /** How long a pull may receive no data before it fails. */
  readonly stallTimeoutMs: number;
}

/**
 * Image data received from one source so far. It is retained between attempts, because manifest requests count against
 * rate limits.
 */
interface PartialImage {
  readonly digest: string;
  readonly indexDigest: string;
  readonly manifest: ImageManifest;
  readonly configDownload: BlobDownload;
  readonly configChunks: Buffer[];
}

const ACCEPTED_MANIFESTS = [...MANIFEST_MEDIA_TYPES, '*/*'].join(', ');
const MAX_MANIFEST_BYTES = 4 << 20;
/** Maximum depth of nested indexes. */
const MAX_INDEXES = 3;

export function openRegistryImage(options: RegistryImageOptions): ImageSource {
  return new RegistryImage(options);
}

class RegistryImage implements ImageSource {
  readonly #options: RegistryImageOptions;
  /** The sources of layers, in order of preference. */
  #sources: readonly RegistryClient[] = [];
  #registry: RegistryClient | undefined;

  constructor(options: RegistryImageOptions) {
    this.#options = options;
  }

  async resolve(signal: AbortSignal): Promise<ResolvedImage> {
    const { certsDir, dockerConfigs, helperCredentials = {}, reference, stallTimeoutMs } = this.#options;
    const fromHelpers = new Map(Object.entries(helperCredentials));
    const credentialsFor = (endpoint: RegistryEndpoint) =>
      fromHelpers.get(endpoint.name) ?? findCredentials(dockerConfigs, endpoint);
    const clients = registryEndpointsOf(reference, this.#options).map(
      (endpoint) => new RegistryClient(endpoint, { certsDir, credentialsFor, masters: this.#options.masters }),
    );
    this.#registry = clients.at(-1);
    const failover = new Failover(clients, this.#registry, { signal, stallTimeoutMs });
    const partials = new Map<RegistryClient, PartialImage>();
    for (;;) {
      const { client, fail, limits } = await failover.next();
      const received = () => partials.get(client)?.configDownload.received ?? 0;
      const before = received();
      try {
        const partial = partials.get(client) ?? (await this.#fetchManifest(client, limits));
        partials.set(client, partial);
        const image = await fetchConfig(partial, client, limits);
        this.#sources = failover.remaining;
        return image;
      } catch (error) {
        fail(error, received() > before);
      }
    }
  }

  async *openLayer(
    { data, digest = '', size = 0, urls }: LayerDescriptor,
    signal: AbortSignal,
  ): AsyncGenerator<Buffer> {
    const download = new BlobDownload({ data, digest, size, urls });
    const failover = new Failover(this.#sources, this.#registry, {
      signal,
      stallTimeoutMs: this.#options.stallTimeoutMs,
    });
    for (;;) {
      const { client, fail, limits } = await failover.next();
      const before = download.received;
      try {
        return yield* download.restFrom(client, limits);
      } catch (error) {
        fail(error, download.received > before);
      }
    }
  }

  async #fetchManifest(registry: RegistryClient, limits: RequestLimits): Promise<PartialImage> {
    const { digest, tag = 'latest' } = this.#options.reference;
    let wanted: { readonly digest?: string | undefined } = { digest };
    let indexDigest: string | undefined;
    for (let indexes = 0; indexes <= MAX_INDEXES; indexes++) {
      const bytes = await this.#readManifest(registry, wanted.digest ?? tag, limits);
      const found = computeSha256Digest(bytes);
      indexDigest ??= found;
      if (wanted.digest !== undefined) verify(bytes, wanted.digest, registry);
      const manifest = parseManifestOrIndex(bytes);
      if (manifest.kind === 'manifest')
        return {
          digest: found,
          indexDigest,
          manifest,
          configDownload: new BlobDownload(manifest.config),
          configChunks: [],
        };
      wanted = chooseManifestForPlatform(manifest, undefined, digest === undefined ? ImageFailure : MissingPlatform);
    }
    throw new ImageFailure(`has more than ${MAX_INDEXES} nested indexes`);
  }

  async #readManifest(registry: RegistryClient, version: string, limits: RequestLimits): Promise<Buffer> {
    const { manifestCacheDir: directory, reference } = this.#options;
    const cache =
      directory === undefined ? undefined : new ManifestCache(directory, `${registry.name}/${reference.repository}`);
    if (cache !== undefined && (await cache.hasEntries())) {
      // Ask even for a digest: the registry decides whether it still exists, and whether these credentials may read it.
      const digest = await registry.readDigest(`manifests/${version}`, ACCEPTED_MANIFESTS, limits);
      const cached = digest === undefined ? undefined : await cache.read(digest);
      if (cached !== undefined) return cached;
    }
    const found = await findManifest(registry, version, limits);
    if (found === undefined) throw await explainMissingImage(reference, registry, limits);
    await cache?.write(found);
    return found;
  }
}

function findManifest(registry: RegistryClient, version: string, limits: RequestLimits): Promise<Buffer | undefined> {
  return registry.read(`manifests/${version}`, ACCEPTED_MANIFESTS, MAX_MANIFEST_BYTES, limits);
}

async function fetchConfig(
  partial: PartialImage,
  registry: RegistryClient,
  limits: RequestLimits,
): Promise<ResolvedImage> {
  const { configChunks, configDownload, digest, indexDigest, manifest } = partial;
  for await (const chunk of configDownload.restFrom(registry, limits)) configChunks.push(chunk);
  const config = Buffer.concat(configChunks);
  verify(config, manifest.config.digest, registry);
  return { digest, indexDigest, config, layers: buildLayerDescriptors(manifest, config) };
}

function verify(bytes: Buffer, digest: string, registry: RegistryClient): void {
  const found = computeSha256Digest(bytes);
  if (found !== digest)
    throw new ImageFailure(`has a digest mismatch in ${registry.name}: expected ${digest}, got ${found}`);
}

/** Builds the error for a missing image, with suggestions from the repository's tags. */
async function explainMissingImage(
  reference: ImageReference,
  registry: RegistryClient,
  limits: RequestLimits,
): Promise<ImageRefusal> {
  const { digest, tag = 'latest' } = reference;
  const missing = `not found (404) in ${registry.name}`;
  const tagged = digest === undefined ? undefined : await findManifest(registry, tag, limits).catch(() => undefined);
  if (tagged !== undefined && computeSha256Digest(tagged) !== digest)
    return new ImageRefusal(
      `${missing}: the pinned digest is gone, but the tag ${tag} exists`,
      'deploy the tag with --pull to run its new image',
    );
  const tags = await readTags(registry, limits);
  if (tags === undefined) return new ImageRefusal(missing, 'check the image name');
  const near = findSimilarTags(tag, tags);
  const [nearest] = near;
  if (nearest === undefined) return new ImageRefusal(`${missing}. The repository exists, but has no tags`);
  const name = canonicalName({ ...reference, tag: nearest, digest: undefined });
  return new ImageRefusal(
    `${missing}. The repository exists; similar tags: ${near.join(', ')}`,
    `check the ${digest === undefined ? 'tag' : 'digest'}: the closest match is ${name}`,
  );
}

/** Returns the repository's tags, or undefined if it does not exist or cannot be listed. */
async function readTags(registry: RegistryClient, limits: RequestLimits): Promise<readonly string[] | undefined> {
  try {
    const list = await registry.read('tags/list', 'application/json', MAX_LIST_BYTES, limits);
    if (list === undefined) return undefined;
    const { tags } = JSON.parse(list.toString('utf8')) as { readonly tags?: unknown };
    return Array.isArray(tags) ? tags.filter((tag) => typeof tag === 'string' && isTag(tag)) : [];
  } catch {
    return undefined;
  }
}
