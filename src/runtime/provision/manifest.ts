/**
 * Parses and validates untrusted Docker (schema 2) and OCI manifests, indexes and layer lists. Pure except for reading
 * the host's platform.
 */

import { fieldsOf } from '../../base/json-object.js';
import { describePlatform, listLinuxPlatforms, type Platform, rankPlatform } from '../../wire/image-platform.js';
import { type AlternativeBlobSources, ImageFailure, type LayerDescriptor } from './image-source.js';
import { ownPlatform } from './platform.js';
import { isDigest } from './reference.js';

/** An OCI descriptor, which refers to a blob by its digest. */
export interface Descriptor extends AlternativeBlobSources {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

export interface ImageManifest {
  readonly kind: 'manifest';
  readonly config: Descriptor;
  /** The layers, base layer first. */
  readonly layers: readonly Descriptor[];
}

/** An index of the per-platform manifests of an image. */
export interface ImageIndex {
  readonly kind: 'index';
  readonly entries: readonly (Descriptor & { readonly platform?: Platform | undefined })[];
}

type Fields = Readonly<Record<string, unknown>>;

export const MANIFEST_MEDIA_TYPES = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
] as const;

const CONFIG_TYPES: readonly string[] = [
  'application/vnd.oci.image.config.v1+json',
  'application/vnd.docker.container.image.v1+json',
  // Docker before 1.10 used these.
  'application/octet-stream',
  '',
];
/** Matches the prefix of layer media types. The suffix is ignored, because compression is detected from the content. */
const LAYER_TYPE = /^application\/vnd\.(oci\.image\.layer|docker\.image\.rootfs)\./;
const MAX_URLS = 8;
/** Limit on layers, as protection against malicious images. Build tools stop at 127. */
export const MAX_LAYERS = 500;
const MAX_CONFIG_BYTES = 16 << 20;

/**
 * Parses a manifest or index. The structure decides which, because media types are often wrong or missing. Throws
 * ImageFailure.
 */
export function parseManifestOrIndex(bytes: Buffer): ImageManifest | ImageIndex {
  const fields = fieldsOf(parseJson(bytes, 'manifest'));
  if (fields.schemaVersion === 1 || Array.isArray(fields.fsLayers))
    throw new ImageFailure(
      'is stored in schema 1, which is no longer supported',
      'push the image again in a current format, for example with `skopeo copy --format v2s2`',
    );
  const [isIndex, isManifest] = [Array.isArray(fields.manifests), Array.isArray(fields.layers)];
  // Reject a document that is both, because different tools would see different images.
  if (isIndex === isManifest || (fields.schemaVersion ?? 2) !== 2) throw malformed('manifest');
  return isIndex ? readIndex(fields) : readImage(fields);
}

function readIndex(fields: Fields): ImageIndex {
  const entries = listOf(fields.manifests).map((entry) => ({ ...readDescriptor(entry), platform: platformOf(entry) }));
  return { kind: 'index', entries };
}

function readImage(fields: Fields): ImageManifest {
  const config = readDescriptor(fields.config);
  if (!CONFIG_TYPES.includes(config.mediaType))
    throw new ImageFailure(
      `is not a container image: its configuration has the media type ${quoted(config.mediaType)}`,
    );
  if (config.size > MAX_CONFIG_BYTES)
    throw new ImageFailure(`has a configuration that is too large (${config.size} bytes)`);
  const layers = listOf(fields.layers).map(readDescriptor);
  const encrypted = layers.find(({ mediaType }) => mediaType.endsWith('+encrypted'));
  if (encrypted !== undefined)
    throw new ImageFailure(
      `has a layer with the unsupported media type ${quoted(encrypted.mediaType)}`,
      'push the image without encryption',
    );
  if (layers.length === 0 || layers.length > MAX_LAYERS)
    throw new ImageFailure(`has ${layers.length} layers, but 1 to ${MAX_LAYERS} are supported`);
  return { kind: 'manifest', config, layers };
}

/** Selects the index entry that best matches this host's platform. Throws `Failure` if none matches. */
export function chooseManifestForPlatform(
  { entries }: ImageIndex,
  own = ownPlatform(),
  Failure = ImageFailure,
): Descriptor {
  const ranked = entries.flatMap((entry) => {
    // An entry without a platform is the last resort.
    const rank = entry.platform === undefined ? Number.POSITIVE_INFINITY : rankPlatform(entry.platform, own);
    return rank === undefined ? [] : [{ entry, rank }];
  });
  const best = ranked.reduce<(typeof ranked)[number] | undefined>(
    (first, next) => (first === undefined || next.rank < first.rank ? next : first),
    undefined,
  );
  if (best !== undefined) return best.entry;
  const offered = new Set(
    entries.flatMap(({ platform }) => (platform === undefined ? [] : describePlatform(platform))),
  );
  const failure = new Failure(
    `has no manifest for this host's platform ${describePlatform(own)}; available: ${[...offered].slice(0, 10).join(', ') || 'none'}`,
  );
  failure.offeredPlatforms = listLinuxPlatforms(entries.flatMap(({ platform }) => platform ?? []));
  throw failure;
}

/** Pairs the manifest's layers with the diff ids from the image configuration. Throws ImageFailure. */
export function buildLayerDescriptors({ layers: listed }: ImageManifest, config: Buffer): LayerDescriptor[] {
  const diffIds = parseDiffIds(config);
  // Docker ignores the media types of layers, and containerd skips entries that are not layers, such as attestations.
  const layers =
    listed.length === diffIds.length ? listed : listed.filter(({ mediaType }) => LAYER_TYPE.test(mediaType));
  if (layers.length === 0 || diffIds.length !== layers.length)
    throw new ImageFailure(`has ${layers.length} layers, but its configuration lists ${diffIds.length}`);
  return layers.map((layer, i) => ({ ...layer, diffId: diffIds[i] ?? '' }));
}

/** Returns the digests of the uncompressed layers, base layer first. Throws ImageFailure. */
export function parseDiffIds(config: Buffer): readonly string[] {
  const { os, rootfs } = fieldsOf(parseJson(config, 'configuration'));
  if (typeof os === 'string' && os !== '' && os.toLowerCase() !== 'linux')
    throw new ImageFailure(`is built for ${quoted(os)}, not for linux`);
  const diffIds = listOf(fieldsOf(rootfs).diff_ids);
  if (!diffIds.every(isDigest)) throw malformed('configuration');
  return diffIds;
}

function readDescriptor(value: unknown): Descriptor {
  const { data, digest, mediaType = '', size, urls } = fieldsOf(value);
  if (!isDigest(digest) || typeof mediaType !== 'string' || !Number.isSafeInteger(size) || Number(size) < 0)
    throw malformed('manifest');
  const embedded = typeof data === 'string' ? Buffer.from(data, 'base64') : undefined;
  return {
    digest,
    mediaType,
    size: Number(size),
    data: embedded?.length === size ? embedded : undefined,
    urls: listOf(urls)
      .filter((url) => typeof url === 'string')
      .slice(0, MAX_URLS),
  };
}

function platformOf(entry: unknown): Platform | undefined {
  const { architecture, os, variant } = fieldsOf(fieldsOf(entry).platform);
  if (!architecture && !os) return undefined;
  return {
    os: wordOf(os || 'linux'),
    architecture: wordOf(architecture),
    variant: variant ? wordOf(variant) : undefined,
  };
}

/** Sanitizes a platform field, which may appear in error messages. */
function wordOf(value: unknown): string {
  return typeof value === 'string' && /^[\w.-]{1,32}$/.test(value) ? value : 'unknown';
}

function parseJson(bytes: Buffer, what: string): unknown {
  try {
    return JSON.parse(bytes.toString('utf8'));
  } catch {
    throw malformed(what);
  }
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function malformed(what: string): ImageFailure {
  return new ImageFailure(`has a malformed ${what}`);
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 100));
}
