/**
 * Reads the `docker save` format from before Docker 1.10, which Mesos requires. `repositories` names the top layer, and
 * each layer its parent. The format has no digests, so layers are read once to compute them.
 */
import { computeSha256Digest, DigestHasher } from '../digest.js';
import { ImageFailure } from '../image-source.js';
import { MAX_LAYERS } from '../manifest.js';
import type { ImageReference } from '../reference.js';
import { type ArchiveFiles, readArchiveMetadataFile } from './archive-files.js';
import type { ArchivedImage } from './choose-image.js';

type Fields = Readonly<Record<string, unknown>>;

/** Reads an image from a legacy archive. Returns undefined for other formats. Throws ImageFailure. */
export async function readLegacyArchive(
  files: ArchiveFiles,
  reference: ImageReference,
): Promise<ArchivedImage | undefined> {
  const repositories = await readJson(files, 'repositories');
  if (repositories === undefined) return undefined;
  const { registry, repository, tag = 'latest' } = reference;
  const tags = (repositories[repository] ?? repositories[`${registry}/${repository}`]) as Fields | undefined;
  const top = tags?.[tag];
  if (typeof top !== 'string')
    throw new ImageFailure(
      `not found in the archive, which contains ${Object.keys(repositories).slice(0, 5).join(', ')}`,
    );
  const layers = await Promise.all((await chainFrom(files, top)).map((id) => describeLayer(files, `${id}/layer.tar`)));
  const diffIds = layers.map(({ diffId }) => diffId);
  const described = { ...(await readJson(files, `${top}/json`)), rootfs: { type: 'layers', diff_ids: diffIds } };
  const config = Buffer.from(JSON.stringify(described));
  return { digest: computeSha256Digest(config), config, layers };
}

/** Returns the layer ids from the base layer up to `top`. */
async function chainFrom(files: ArchiveFiles, top: string): Promise<readonly string[]> {
  const chain: string[] = [];
  for (let id: unknown = top; typeof id === 'string' && id !== '';) {
    if (chain.length >= MAX_LAYERS) throw new ImageFailure(`has more than ${MAX_LAYERS} layers`);
    chain.unshift(id);
    const layer = await readJson(files, `${id}/json`);
    if (layer === undefined) throw new ImageFailure(`has no layer ${JSON.stringify(id)} in its archive`);
    id = layer.parent;
  }
  return chain;
}

async function describeLayer(files: ArchiveFiles, file: string): Promise<ArchivedImage['layers'][number]> {
  const found = files.find(file);
  if (found === undefined) throw new ImageFailure(`has no file ${JSON.stringify(file)} in its archive`);
  const sum = new DigestHasher();
  for await (const chunk of found.bytes()) sum.add(chunk);
  return { file, diffId: sum.take(), size: found.size };
}

async function readJson(files: ArchiveFiles, name: string): Promise<Fields | undefined> {
  const bytes = await readArchiveMetadataFile(files, name);
  if (bytes === undefined) return undefined;
  try {
    const value: unknown = JSON.parse(bytes.toString('utf8'));
    if (typeof value === 'object' && value !== null) return value as Fields;
  } catch {
    // The error below covers invalid JSON too.
  }
  throw new ImageFailure(`has an invalid ${JSON.stringify(name)} in its archive`);
}
