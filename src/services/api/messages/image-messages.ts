/** Messages about the digests to which images are pinned. Pure. */
import { replaceControlChars } from '../../../base/text/sanitize.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { digestOf, type ImageDigests, imagesOf } from '../../spec/image-digests.js';

interface PinnedImages {
  readonly spec: Pick<AppSpec, 'container' | 'pod'>;
  readonly imageDigests?: ImageDigests | undefined;
}

/** Abbreviates a digest to its first 12 hex digits, as Docker does. */
export function shortDigest(digest: string): string {
  return digest.replace(/^\w+:/, '').slice(0, 12);
}

/** Lists the images of both versions whose digest differs, such as `web:1 3f2a9c01b7de -> 90ce41d2a6f8`. Returns '' if there are none. */
export function describeDigestChanges(before: PinnedImages, after: PinnedImages): string {
  const namesOf = ({ spec }: PinnedImages) => new Set(imagesOf(spec).map(({ name }) => name));
  const changes = [...namesOf(after)].flatMap((name) => {
    const [old, now] = [before, after].map(({ imageDigests }) =>
      shortDigest(digestOf(imageDigests, name) ?? 'unpinned'),
    );
    return old !== now && namesOf(before).has(name) ? `${replaceControlChars(name)} ${old} -> ${now}` : [];
  });
  return changes.join(', ');
}
