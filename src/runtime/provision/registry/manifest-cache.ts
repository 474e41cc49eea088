/**
 * Keeps downloaded manifests on disk, because Docker Hub counts each download against a pull allowance. Concurrent pull
 * workers share the directory without a lock: a damaged or missing file fails its digest check and is downloaded again.
 */
import { mkdir, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { computeSha256Digest } from '../digest.js';

const MAX_FILES = 1_000;
const MAX_FILE_BYTES = 64 << 10;

/** The manifests of one repository. Entries are not shared, because any registry can name the digest of a private image. */
export class ManifestCache {
  readonly #prefix: string;

  constructor(
    private readonly directory: string,
    repository: string,
    private readonly maxFiles = MAX_FILES,
  ) {
    this.#prefix = hash(repository);
  }

  async hasEntries(): Promise<boolean> {
    const names = await readdir(this.directory).catch(() => []);
    return names.some((name) => name.startsWith(this.#prefix));
  }

  async read(digest: string): Promise<Buffer | undefined> {
    const path = this.#pathOf(digest);
    const bytes = await readFile(path).catch(() => undefined);
    if (bytes === undefined || computeSha256Digest(bytes) !== digest) return undefined;
    await utimes(path, new Date(), new Date()).catch(() => undefined);
    return bytes;
  }

  /** Stores a manifest, and evicts the least recently used ones. Never rejects. */
  async write(bytes: Buffer): Promise<void> {
    if (bytes.length > MAX_FILE_BYTES) return;
    try {
      await mkdir(this.directory, { recursive: true, mode: 0o700 });
      await writeFile(this.#pathOf(computeSha256Digest(bytes)), bytes, { mode: 0o600 });
      const paths = (await readdir(this.directory)).map((name) => join(this.directory, name));
      if (paths.length <= this.maxFiles) return;
      const files = await Promise.all(paths.map(async (path) => ({ path, usedMs: (await stat(path)).mtimeMs })));
      for (const { path } of files.sort((a, b) => b.usedMs - a.usedMs).slice(this.maxFiles)) await rm(path);
    } catch {
      // The disk is full, or another worker is evicting. Neither must fail the pull.
    }
  }

  /** The digest comes from a registry, so it is hashed before it becomes part of a path. */
  #pathOf(digest: string): string {
    return join(this.directory, `${this.#prefix}-${hash(digest)}`);
  }
}

function hash(text: string): string {
  return computeSha256Digest(Buffer.from(text)).slice('sha256:'.length);
}
