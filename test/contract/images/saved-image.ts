/** Builds image archives in the `docker save` and other formats from layer tars. */
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import type { TarEntry } from '../../unit/fetcher/archives.js';

const OWN_ARCHITECTURE = process.arch === 'x64' ? 'amd64' : process.arch;

export function digestOf(data: Buffer): string {
  return `sha256:${createHash('sha256').update(data).digest('hex')}`;
}

export interface ImageParts {
  /** Uncompressed tars, base layer first. */
  readonly layers: readonly Buffer[];
  readonly config?: object;
  readonly created?: string;
  readonly architecture?: string;
  /** One entry for each layer. Without it, podman cannot build more than one step on the image. */
  readonly history?: readonly object[];
}

export function configOf({
  architecture = OWN_ARCHITECTURE,
  config = {},
  created = '2024-01-02T03:04:05Z',
  history,
  layers,
}: ImageParts): Buffer {
  const rootfs = { type: 'layers', diff_ids: layers.map(digestOf) };
  return Buffer.from(JSON.stringify({ architecture, os: 'linux', created, config, rootfs, history }));
}

/** Returns the files of a `docker save` archive. `images` is keyed by image name. */
export function savedFiles(images: Readonly<Record<string, ImageParts>>): TarEntry[] {
  const files = new Map<string, Buffer>();
  const list = Object.entries(images).map(([name, image]) => {
    const config = configOf(image);
    const Config = `${digestOf(config).slice(7)}.json`;
    const Layers = image.layers.map((layer) => `${digestOf(layer).slice(7)}/layer.tar`);
    files.set(Config, config);
    for (const [i, file] of Layers.entries()) files.set(file, image.layers[i] ?? Buffer.alloc(0));
    return { Config, RepoTags: [name], Layers };
  });
  files.set('manifest.json', Buffer.from(JSON.stringify(list)));
  return Array.from(files, ([path, data]) => ({ path, data }));
}

/** Returns the files of an OCI image layout. `images` is keyed by tag. */
export function ociFiles(images: Readonly<Record<string, ImageParts>>): TarEntry[] {
  const blobs = new Map<string, Buffer>();
  const put = (bytes: Buffer, mediaType: string) => {
    const digest = digestOf(bytes);
    blobs.set(`blobs/${digest.replace(':', '/')}`, bytes);
    return { mediaType: `application/vnd.oci.image.${mediaType}`, digest, size: bytes.length };
  };
  const manifests = Object.entries(images).map(([tag, image]) => {
    const config = put(configOf(image), 'config.v1+json');
    const layers = image.layers.map((layer) => put(gzipSync(layer), 'layer.v1.tar+gzip'));
    const manifest = put(Buffer.from(JSON.stringify({ schemaVersion: 2, config, layers })), 'manifest.v1+json');
    return { ...manifest, annotations: { 'org.opencontainers.image.ref.name': tag } };
  });
  const index = Buffer.from(JSON.stringify({ schemaVersion: 2, manifests }));
  return [...Array.from(blobs, ([path, data]) => ({ path, data })), { path: 'index.json', data: index }];
}

/** Returns the files of the legacy format without a manifest, in which each layer names its parent. */
export function oldFiles(repository: string, tag: string, { config, layers }: ImageParts): TarEntry[] {
  const idOf = (i: number) => (i < 0 ? '' : `${i}`.repeat(64));
  const files = layers.flatMap((data, i) => [
    { path: `${idOf(i)}/json`, data: JSON.stringify({ id: idOf(i), parent: idOf(i - 1), config }) },
    { path: `${idOf(i)}/layer.tar`, data },
  ]);
  return [
    { path: 'repositories', data: JSON.stringify({ [repository]: { [tag]: idOf(layers.length - 1) } }) },
    ...files,
  ];
}
