/**
 * Writes a layer directory in overlayfs format: a whiteout is a 0:0 device, and an opaque directory has an extended
 * attribute. Nothing is written outside the directory (directory-stack.ts).
 *
 * Names may be arbitrary bytes (raw-name.ts). Calls follow the archive's order, and later entries replace earlier ones.
 */
import {
  closeSync,
  constants,
  copyFileSync,
  fchmodSync,
  fchownSync,
  futimesSync,
  lchownSync,
  linkSync,
  lstatSync,
  lutimesSync,
  openSync,
  rmSync,
  type Stats,
  symlinkSync,
} from 'node:fs';
import { posix } from 'node:path';
import { ArchiveFailure } from '../../archive/archive-failure.js';
import { DirectoryStack } from '../../archive/directory-stack.js';
import { DiskReserve } from '../../archive/disk-reserve.js';
import { invalidFileNameError, quoteTruncatedPath, splitEntryPath } from '../../archive/entry-path.js';
import { isSameFile, resolveDirectorySymlinks } from '../../archive/links.js';
import { encodeRawPath } from '../../archive/raw-name.js';
import { writeAt } from '../../fetcher/sandbox-tree.js';
import { describeSystemError } from '../../util/system-error.js';
import type { ExtendedAttribute, LayerMetadata, OwnerAndMode } from '../store/layer-metadata.js';
import type { DeviceNodeMaker, DeviceNodeSpec } from './node-maker.js';

const { O_CREAT, O_EXCL, O_NOFOLLOW, O_WRONLY } = constants;
const WHITEOUT: DeviceNodeSpec = { mode: constants.S_IFCHR, major: 0, minor: 0 };

export interface InodeMetadata extends OwnerAndMode {
  readonly mtimeSecs: number;
}

export class LayerTreeWriter {
  readonly #written: DirectoryStack;
  /** A second stack, for resolving the sources of hard links. */
  readonly #named: DirectoryStack;
  readonly #reserve: DiskReserve;
  readonly #directories = new Map<string, InodeMetadata>();
  readonly #implied = new Set(['']);
  readonly #opaque = new Set<string>();
  readonly #attributes = new Map<string, ExtendedAttribute[]>();
  /** Only root can change owners and create devices. */
  readonly #isRoot = process.getuid?.() === 0;

  constructor(
    directory: string,
    private readonly nodes: DeviceNodeMaker,
  ) {
    this.#written = new DirectoryStack(directory);
    this.#named = new DirectoryStack(directory);
    this.#reserve = new DiskReserve(`/proc/self/fd/${this.#written.root}`);
  }

  /** Normalizes an entry's name and resolves this layer's symbolic links in its parent directories. The other methods follow no links. */
  resolve(path: string): string {
    const components = componentsOf(posix.normalize(path));
    const parents = resolveDirectorySymlinks(this.#written, components.slice(0, -1), { isRootFileSystem: true });
    return [...parents, ...components.slice(-1)].join('/') || '.';
  }

  /** Creates a file and returns its descriptor for `write` and `closeFile`. */
  createFile(path: string): number {
    return this.#make(path, (entryPath) => openSync(entryPath, O_CREAT | O_EXCL | O_NOFOLLOW | O_WRONLY, 0o600));
  }

  write(file: number, data: Uint8Array, position: number): void {
    this.#reserve.spend(data.length, 0);
    writeAt(file, data, position);
  }

  closeFile(file: number, metadata: InodeMetadata | undefined): void {
    if (metadata !== undefined) this.#own(file, metadata, 0o600);
    closeSync(file);
  }

  /** Copies an immutable file, as a reflink if the file system supports it. */
  copyFile(path: string, source: Buffer, size: number, metadata: InodeMetadata): void {
    this.#reserve.spend(size, 0);
    const file = this.#make(path, (entryPath) => {
      copyFileSync(source, entryPath, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE);
      return openSync(entryPath, O_NOFOLLOW | constants.O_RDONLY);
    });
    this.closeFile(file, metadata);
  }

  /** Removes a path recursively. */
  remove(path: string): void {
    const components = componentsOf(path);
    if (this.#lstat(components) !== undefined) this.#remove(components);
  }

  /**
   * Creates a directory. `finish` applies its metadata, because new entries change its mtime and its mode may deny
   * writes.
   */
  async makeDirectory(path: string, metadata: InodeMetadata): Promise<void> {
    const components = componentsOf(path);
    const existing = components.length === 0 ? undefined : this.#lstat(components);
    if (existing?.isDirectory() === false) this.#remove(components);
    this.#enter(components);
    this.#directories.set(components.join('/'), metadata);
    this.#implied.delete(components.join('/'));
    if (existing !== undefined && isWhiteout(existing)) await this.#makeOpaque(components);
  }

  /** Creates a symbolic link with any target. */
  makeLink(path: string, target: string, { gid, mtimeSecs, uid }: InodeMetadata): void {
    this.#make(path, (entryPath) => {
      symlinkSync(encodeRawPath(target), entryPath);
      if (this.#isRoot) lchownSync(entryPath, uid, gid);
      lutimesSync(entryPath, mtimeSecs, mtimeSecs);
    });
  }

  /** Creates a hard link to a file of this layer. */
  makeHardLink(path: string, existing: string): void {
    const [parents, name] = splitPath(existing);
    const source = () => this.#named.entryPath(this.#named.enter(parents), name);
    try {
      if (isSameFile(source(), this.#locate(componentsOf(path)))) return;
      // Removing the existing entry closes the source's directory descriptors.
      const entryPath = this.#free(path);
      linkSync(source(), entryPath);
    } catch (error) {
      throw failureOf('link to', existing, error);
    }
  }

  async makeDevice(path: string, device: DeviceNodeSpec, { gid, mtimeSecs, uid }: InodeMetadata): Promise<void> {
    const entryPath = this.#free(path);
    try {
      await this.nodes.makeDevice(entryPath, device);
      if (this.#isRoot) lchownSync(entryPath, uid, gid);
      lutimesSync(entryPath, mtimeSecs, mtimeSecs);
    } catch (error) {
      throw failureOf('create', path, error);
    }
  }

  /** Hides a path of lower layers. An entry of this layer with the same name remains, regardless of archive order. */
  async makeWhiteout(path: string): Promise<void> {
    const components = componentsOf(path);
    const existing = this.#lstat(components);
    if (existing === undefined) await this.nodes.makeDevice(this.#locate(components), WHITEOUT);
    else if (existing.isDirectory()) await this.#makeOpaque(components);
  }

  /** Marks a directory as opaque, which hides its content in lower layers. */
  async hideBelow(path: string): Promise<void> {
    await this.#makeOpaque(componentsOf(path));
  }

  /**
   * Sets an extended attribute. It is skipped if the file system lacks support or a non-root agent lacks permission.
   */
  async setAttribute(path: string, name: string, value: string): Promise<void> {
    const components = componentsOf(path);
    try {
      await this.nodes.setAttribute(this.#locate(components), name, encodeRawPath(value));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOTSUP' || (code === 'EPERM' && !this.#isRoot)) return;
      throw failureOf(`set the extended attribute ${name} on`, path, error);
    }
    const file = components.join('/');
    this.#attributes.set(file, [...(this.#attributes.get(file) ?? []), { path: file, name, value }]);
  }

  /** Applies the deferred directory metadata and returns the layer's metadata. */
  finish(): Omit<LayerMetadata, 'bytes'> {
    const deepestFirst = [...this.#directories].sort(([a], [b]) => depthOf(b) - depthOf(a));
    for (const [path, metadata] of deepestFirst) {
      if (!this.#isDirectory(path)) continue;
      this.#own(this.#written.enter(componentsOf(path)), metadata, 0o700);
    }
    const isDirectory = (path: string) => this.#isDirectory(path);
    return {
      implied: [...this.#implied].filter(isDirectory),
      opaque: [...this.#opaque].filter(isDirectory),
      attributes: [...this.#attributes.values()].flat(),
    };
  }

  close(): void {
    this.#written.close();
    this.#named.close();
  }

  async #makeOpaque(components: readonly string[]): Promise<void> {
    const directory = this.#enter(components);
    const name = this.#isRoot ? 'trusted.overlay.opaque' : 'user.overlay.opaque';
    await this.nodes.setAttribute(this.#written.entryPath(directory, '.'), name, Buffer.from('y'));
    this.#opaque.add(components.join('/'));
  }

  /**
   * Applies owner, mode and mtime. Without root, the mode bits in `minMode` are added so that the agent can still copy
   * and delete the entry.
   */
  #own(descriptor: number, { gid, mode, mtimeSecs, uid }: InodeMetadata, minMode: number): void {
    if (this.#isRoot) fchownSync(descriptor, uid, gid);
    fchmodSync(descriptor, this.#isRoot ? mode : mode | minMode);
    futimesSync(descriptor, mtimeSecs, mtimeSecs);
  }

  /**
   * Creates a file system entry by calling `make`, which must throw EEXIST if the path exists. In that case, removes
   * the old entry and retries. Conflicts are rare, so the path is not checked first.
   */
  #make<T>(path: string, make: (entryPath: Buffer) => T): T {
    this.#reserve.spend(0, 1);
    try {
      try {
        return make(this.#locate(componentsOf(path)));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
        return make(this.#free(path));
      }
    } catch (error) {
      throw failureOf('create', path, error);
    }
  }

  /** Removes any existing entry at `path` and returns the location for a new one. */
  #free(path: string): Buffer {
    const components = componentsOf(path);
    if (components.length === 0) throw invalidFileNameError(path);
    this.#reserve.spend(0, 1);
    if (this.#lstat(components) !== undefined) this.#remove(components);
    return this.#locate(components);
  }

  #lstat(components: readonly string[]): Stats | undefined {
    return lstatSync(this.#locate(components), { throwIfNoEntry: false });
  }

  #remove(components: readonly string[]): void {
    this.#named.leave();
    rmSync(this.#locate(components), { recursive: true });
    this.#attributes.delete(components.join('/'));
  }

  /** Whether a path is still a directory. Later entries may have replaced it or a parent. */
  #isDirectory(path: string): boolean {
    const [parents, name] = splitPath(path);
    try {
      return lstatSync(this.#named.entryPath(this.#named.enter(parents), name)).isDirectory();
    } catch {
      return false;
    }
  }

  #locate(components: readonly string[]): Buffer {
    return this.#written.entryPath(this.#enter(components.slice(0, -1)), components.at(-1) ?? '.');
  }

  #enter(components: readonly string[]): number {
    try {
      return this.#written.enter(components, (made) => {
        this.#reserve.spend(0, 1);
        this.#implied.add(made.join('/'));
        this.#opaque.delete(made.join('/'));
      });
    } catch (error) {
      throw failureOf('open directory', components.join('/'), error);
    }
  }
}

export function isWhiteout(stats: Stats): boolean {
  return stats.isCharacterDevice() && stats.rdev === 0;
}

function splitPath(path: string): readonly [parents: readonly string[], name: string] {
  const components = componentsOf(path);
  return [components.slice(0, -1), components.at(-1) ?? '.'];
}

function componentsOf(path: string): readonly string[] {
  return splitEntryPath('layer', path);
}

function depthOf(path: string): number {
  return path === '' ? 0 : path.split('/').length;
}

function failureOf(what: string, path: string, error: unknown): ArchiveFailure {
  if (error instanceof ArchiveFailure) return error;
  return new ArchiveFailure(`cannot ${what} ${quoteTruncatedPath(path)}: ${describeSystemError(error)}`, {
    cause: error,
  });
}
