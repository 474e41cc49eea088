/** Builds the error for a missing image, with suggestions from the repository's tags. */
import { ImageRefusal } from '../image-source.js';
import { canonicalName, type ImageReference, isTag } from '../reference.js';
import type { RegistryClient } from './registry-client.js';
import { findSimilarTags } from './similar-tags.js';
import type { RequestLimits } from './transport.js';

const MAX_LIST_BYTES = 4 << 20;

export async function explainMissingImage(
  reference: ImageReference,
  registry: RegistryClient,
  limits: RequestLimits,
): Promise<ImageRefusal> {
  const { digest, tag = 'latest' } = reference;
  const missing = `not found (404) in ${registry.name}`;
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
