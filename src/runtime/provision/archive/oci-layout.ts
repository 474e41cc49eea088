/** Reads an OCI image layout, in which `index.json` refers to manifests and `blobs/` holds all content by digest. */
import { computeSha256Digest } from '../digest.js';
import { ImageFailure } from '../image-source.js';
import {
  buildLayerDescriptors,
  chooseManifestForPlatform,
  type Descriptor,
  type ImageIndex,
  type ImageManifest,
  parseManifestOrIndex,
} from '../manifest.js';
import { type ArchiveFiles, readArchiveMetadataFile } from './archive-files.js';
import { type ArchivedImage, chooseImage } from './choose-image.js';

/** Maximum depth of nested indexes. */
const MAX_INDEXES = 3;
const NAMES = ['io.containerd.image.name', 'org.opencontainers.image.ref.name'];

export type PlatformChooser = (index: ImageIndex) => Descriptor;

/** Reads an image from an OCI layout. Returns undefined for other formats. Throws ImageFailure. */
export async function readOciLayout(
  files: ArchiveFiles,
  name: string,
  choosePlatform: PlatformChooser = chooseManifestForPlatform,
): Promise<ArchivedImage | undefined> {
  const bytes = await readArchiveMetadataFile(files, 'index.json');
  if (bytes === undefined) return undefined;
  const { digest, manifest } = await findManifest(files, chooseEntry(bytes, name, choosePlatform), choosePlatform);
  const config = await readBlob(files, manifest.config.digest);
  const layers = buildLayerDescriptors(manifest, config).map((layer) => ({
    ...layer,
    file: fileOf(layer.digest ?? ''),
  }));
  return { digest, config, layers };
}

/** Selects an index entry by name, or by platform if no entry has a name. */
function chooseEntry(bytes: Buffer, name: string, choosePlatform: PlatformChooser): Descriptor {
  const index = parseManifestOrIndex(bytes);
  if (index.kind !== 'index') throw new ImageFailure('has an invalid index.json in its archive');
  const named = namesIn(bytes, name);
  const entries = index.entries.map((entry, i) => ({ ...entry, names: named[i] ?? [] }));
  return entries.every(({ names }) => names.length === 0) ? choosePlatform(index) : chooseImage(entries, name);
}

/** Returns the names of each index entry. Some tools annotate full names, others only tags. */
function namesIn(bytes: Buffer, wanted: string): readonly (readonly string[])[] {
  const { manifests } = JSON.parse(bytes.toString('utf8')) as {
    readonly manifests: readonly { readonly annotations?: Readonly<Record<string, unknown>> | null }[];
  };
  const repository = wanted.replace(/(:[^/:]*|@.*)$/, '');
  return manifests.map(({ annotations }) => {
    const names = NAMES.map((key) => annotations?.[key]).filter((name): name is string => typeof name === 'string');
    // Docker and containerd write both forms, and images of different repositories can have the same tag.
    const fullNames = names.filter((name) => /[/:]/.test(name));
    return fullNames.length > 0 ? fullNames : names.map((tag) => `${repository}:${tag}`);
  });
}

async function findManifest(
  files: ArchiveFiles,
  first: Descriptor,
  choosePlatform: PlatformChooser,
): Promise<{ readonly digest: string; readonly manifest: ImageManifest }> {
  let { digest } = first;
  for (let indexes = 0; indexes <= MAX_INDEXES; indexes++) {
    const manifest = parseManifestOrIndex(await readBlob(files, digest));
    if (manifest.kind === 'manifest') return { digest, manifest };
    ({ digest } = choosePlatform(manifest));
  }
  throw new ImageFailure(`has more than ${MAX_INDEXES} nested indexes`);
}

async function readBlob(files: ArchiveFiles, digest: string): Promise<Buffer> {
  const bytes = await readArchiveMetadataFile(files, fileOf(digest));
  if (bytes === undefined) throw new ImageFailure(`has no blob ${digest} in its archive`);
  const found = computeSha256Digest(bytes);
  if (found !== digest)
    throw new ImageFailure(`has a digest mismatch in its archive: expected ${digest}, got ${found}`);
  return bytes;
}

function fileOf(digest: string): string {
  return `blobs/${digest.replace(':', '/')}`;
}
