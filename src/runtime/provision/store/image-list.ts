/** The index of stored images by digest and name. It is one file that only the agent writes, by atomic replacement. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { writeDurably } from '../../../base/system/durable-file.js';
import { type ImageOwners, mayUseCachedImage, ownersAfterPull, type PullRequester } from '../image-owners.js';
import type { PulledImage } from '../pull-messages.js';
import { canonicalName, parseImageReference, repositoryOf } from '../reference.js';

/** Records the index digest that a tag resolved to. The tag may since have moved to another image. */
interface TagDigest {
  readonly tag: string;
  readonly digest: string;
  /**
   * The roles that may rely on this entry. Set only if a task paired the tag and digest, as in `web:1@sha256:...`,
   * which no registry has confirmed.
   */
  readonly roles?: ImageOwners;
}

export interface ListedImage extends Omit<PulledImage, 'indexDigest'> {
  readonly names: readonly string[];
  /**
   * The index digests that the image's tags resolved to. Releases before 0.3.0 ignore this field, and drop it when they
   * pull the image again.
   */
  readonly tagDigests?: readonly TagDigest[] | undefined;
  readonly owners?: ImageOwners;
  readonly pulledAtMs: number;
  readonly lastUsedAtMs: number;
  /** The id of the boot in which the image was pulled. Cleared once its layers are synced to disk. */
  readonly unflushedIn?: string | undefined;
}

const FORMAT = 1;

export class ImageList {
  readonly #file: string;
  readonly #images = new Map<string, ListedImage>();
  #saved: Promise<void> = Promise.resolve();

  #bootId = '';

  constructor(storeDir: string) {
    this.#file = join(storeDir, 'images.json');
  }

  /**
   * Loads the index, treating a missing or corrupt file as empty. Unsynced images from an earlier boot are dropped and
   * will be pulled again.
   */
  async load(bootId: string): Promise<void> {
    this.#bootId = bootId;
    try {
      const { format, images } = JSON.parse(await readFile(this.#file, 'utf8')) as {
        readonly format: number;
        readonly images: readonly ListedImage[];
      };
      const whole = images.filter(({ unflushedIn = bootId }) => unflushedIn === bootId);
      if (format === FORMAT) for (const image of whole) this.#images.set(image.digest, image);
    } catch {
      // The images can be pulled again.
    }
  }

  all(): readonly ListedImage[] {
    return [...this.#images.values()];
  }

  hasLayer(diffId: string): boolean {
    return this.all().some(({ layers }) => layers.includes(diffId));
  }

  /**
   * Finds an image by name. A `REPOSITORY@DIGEST` name also matches an image that was pulled by tag, if DIGEST is that
   * image's index digest or manifest digest.
   */
  find(name: string): ListedImage | undefined {
    const [repository, wanted] = name.split('@');
    const hasDigest = ({ digest, names, tagDigests = [] }: ListedImage) =>
      [...tagDigests, ...names.map((tag) => ({ tag, digest }))].some(
        (one) => one.digest === wanted && repositoryOf(one.tag) === repository,
      );
    return this.all().find(({ names }) => names.includes(name)) ?? this.all().find(hasDigest);
  }

  /** Returns the latest digest recorded for a tag, among the entries on which `roles` may rely. */
  findDigestOf(tag: string, roles: readonly string[]): string | undefined {
    return [...this.all()]
      .sort((a, b) => a.pulledAtMs - b.pulledAtMs)
      .flatMap(({ tagDigests = [] }) => tagDigests)
      .findLast((one) => one.tag === tag && mayUseCachedImage(one.roles, roles))?.digest;
  }

  /** Adds an image under the canonical form of the name `written`, and removes that name from any other image. */
  add(written: string, { indexDigest, ...image }: PulledImage, requester: PullRequester, nowMs: number): ListedImage {
    const reference = parseImageReference(written);
    const name = canonicalName(reference);
    for (const other of this.all())
      this.#images.set(other.digest, { ...other, names: other.names.filter((known) => known !== name) });
    const cached = this.#images.get(image.digest);
    const names = [...(cached?.names ?? []), name];
    const owners = ownersAfterPull(requester, cached);
    const tag = canonicalName({ ...reference, digest: undefined });
    const roles = reference.digest === undefined ? undefined : requester.roles;
    const added = indexDigest === undefined ? [] : [{ tag, digest: indexDigest, roles }];
    const others = cached?.tagDigests?.filter((one) => JSON.stringify(one) !== JSON.stringify(added[0])) ?? [];
    const tagDigests = [...others, ...added];
    const listed = {
      ...image,
      names,
      tagDigests,
      owners,
      pulledAtMs: nowMs,
      lastUsedAtMs: nowMs,
      unflushedIn: this.#bootId,
    };
    this.#images.set(image.digest, listed);
    return listed;
  }

  touch(digest: string, nowMs: number): void {
    const image = this.#images.get(digest);
    if (image !== undefined) this.#images.set(digest, { ...image, lastUsedAtMs: nowMs });
  }

  remove(digest: string): void {
    this.#images.delete(digest);
  }

  unflushed(): readonly ListedImage[] {
    return this.all().filter(({ unflushedIn }) => unflushedIn !== undefined);
  }

  /** Marks images as synced, unless they were pulled again in the meantime. */
  markFlushed(written: readonly ListedImage[]): void {
    for (const { digest, pulledAtMs } of written) {
      const image = this.#images.get(digest);
      if (image?.pulledAtMs === pulledAtMs) this.#images.set(digest, { ...image, unflushedIn: undefined });
    }
  }

  /** Resolves when the current index is durable. */
  save(): Promise<void> {
    this.#saved = this.#saved.catch(() => undefined).then(() => this.#write());
    return this.#saved;
  }

  #write(): Promise<void> {
    return writeDurably(this.#file, JSON.stringify({ format: FORMAT, images: this.all() }));
  }
}
