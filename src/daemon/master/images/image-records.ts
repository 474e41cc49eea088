/** Reads the registry records of pushed images, which every master has. */
import { isRejection } from '../../../base/rejection.js';
import { secretAllowsRole } from '../../../security/secrets/secret-rules.js';
import { type ClusterImageName, parseClusterImageName, type SizedBlob } from '../../../wire/cluster-images.js';
import { type ClusterImage, StoredImage, StoredRepository } from '../../../wire/gen/mesoctl-images.js';
import type { ClusterImages } from '../core/cluster-images.js';
import { TypedRecords } from '../registry/decoded-records.js';
import type { RecordStore } from '../registry/record-store.js';

export const IMAGE_RECORDS = new TypedRecords('image', StoredImage);
export const REPOSITORY_RECORDS = new TypedRecords('image-repository', StoredRepository);

export function imageIdOf({ digest, repository }: ClusterImageName): string {
  return `${repository}@${digest}`;
}

export function blobsOf({ blobs = [] }: StoredImage): readonly SizedBlob[] {
  // The cast is safe: the image size limit keeps every `size` small enough to be decoded as a number, not a bigint.
  return blobs as SizedBlob[];
}

export function totalSizeOf(blobs: readonly SizedBlob[]): number {
  return blobs.reduce((sum, { size }) => sum + size, 0);
}

interface CommittedBlob extends SizedBlob {
  readonly repositories: Set<string>;
}

export class ImageCatalog implements ClusterImages {
  #blobs: Map<string, CommittedBlob> | undefined;

  constructor(private readonly records: RecordStore) {
    records.onChange((changed) => {
      if (changed.some(({ kind }) => kind === 'image')) this.#blobs = undefined;
    });
  }

  /** The blobs of all images, by digest. */
  get blobs(): ReadonlyMap<string, CommittedBlob> {
    if (this.#blobs !== undefined) return this.#blobs;
    this.#blobs = new Map();
    for (const image of this.all())
      for (const blob of blobsOf(image)) {
        const known = this.#blobs.get(blob.digest) ?? { ...blob, repositories: new Set() };
        known.repositories.add(image.repository);
        this.#blobs.set(blob.digest, known);
      }
    return this.#blobs;
  }

  all(): readonly StoredImage[] {
    return IMAGE_RECORDS.all(this.records);
  }

  /** Returns a repository's roles and tags. Both are empty if it does not exist. */
  repository(name: string) {
    const { roles = [], tags = [] } = REPOSITORY_RECORDS.find(this.records, name) ?? {};
    return { roles, tags };
  }

  find(name: string): StoredImage | undefined {
    const parsed = parseClusterImageName(name);
    if (isRejection(parsed)) return undefined;
    const { repository, tag = 'latest' } = parsed;
    const digest = parsed.digest ?? this.repository(repository).tags.find((one) => one.name === tag)?.digest;
    return IMAGE_RECORDS.find(this.records, imageIdOf({ repository, digest }));
  }

  findForRole(name: string, role: string): StoredImage | undefined {
    const image = this.find(name);
    return image && secretAllowsRole(this.repository(image.repository).roles, role) ? image : undefined;
  }

  describe(image: StoredImage): ClusterImage {
    const { digest, pushed_at, pushed_by, repository } = image;
    const { roles, tags } = this.repository(repository);
    const ownTags = tags.flatMap((tag) => (tag.digest === digest ? tag.name : []));
    return { repository, digest, tags: ownTags, roles, size: totalSizeOf(blobsOf(image)), pushed_at, pushed_by };
  }
}
