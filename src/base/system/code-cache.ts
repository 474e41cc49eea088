/**
 * Stores V8's compiled code for the files of one entry point, in one file. A cache is executable code, and V8 checks
 * neither its origin nor its contents, so these checks are made here. Any failure only makes the program start slower.
 */
import {
  accessSync,
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { crc32 } from 'node:zlib';

export interface CachedFile {
  readonly code: Buffer;
  /** Covers the source and the code. V8 compares only the length of the source, and trusts damaged code. */
  readonly checksum: number;
}

export interface CodeCache {
  /** False if a failed command wrote the cache, because it has compiled fewer functions than a successful one. */
  readonly isComplete: boolean;
  /** By their paths below dist/. */
  readonly files: Map<string, CachedFile>;
}

export interface CacheDirectories {
  /** The directory that this user writes, if any. */
  readonly own: string | undefined;
  /** The directory of the program's owner, which every user can read. */
  readonly shared: string;
}

/** The first line of a cache file. The code of the files follows it, in the same order. */
interface Index {
  readonly isComplete: boolean;
  readonly files: readonly (readonly [path: string, bytes: number, checksum: number])[];
}

const OTHERS_MAY_WRITE = 0o022;
const EVERYONE_MAY_WRITE = 0o002;

/** The owner of the program keeps the cache in `dist`. Other users keep theirs in the cache directory that `env` names. */
export function findCacheDirectories(dist: string, env: NodeJS.ProcessEnv): CacheDirectories {
  const shared = join(dist, '.code-cache');
  if (isOwnDirectory(dist)) return { own: shared, shared };
  const { HOME: home = '', XDG_CACHE_HOME: cacheHome = '' } = env;
  const name = `mesoctl/code-${crc32(dist).toString(16)}`;
  if (isOwnDirectory(cacheHome)) return { own: join(cacheHome, name), shared };
  // A task's sandbox is used once, and has a disk limit. After `sudo -E`, the home directory is another user's.
  const usesHome = cacheHome === '' && home !== env.MESOS_SANDBOX && isOwnDirectory(home);
  return { own: usesHome ? join(home, '.cache', name) : undefined, shared };
}

function isOwnDirectory(path: string): boolean {
  try {
    if (!isAbsolute(path)) return false;
    accessSync(path, constants.W_OK);
    const { mode, uid } = statSync(path);
    return uid === process.geteuid?.() && (mode & EVERYONE_MAY_WRITE) === 0;
  } catch {
    return false;
  }
}

/** Returns the first trustworthy and well-formed cache of that name, or else an empty one. */
export function readCodeCache({ own, shared }: CacheDirectories, name: string): CodeCache {
  for (const directory of new Set([own ?? shared, shared]))
    try {
      const bytes = isTrustedDirectory(directory, shared) ? readTrusted(directory, name) : undefined;
      if (bytes !== undefined) return decode(bytes);
    } catch {
      // The cache is missing, unreadable or damaged.
    }
  return { isComplete: false, files: new Map() };
}

function readTrusted(directory: string, name: string): Buffer | undefined {
  const file = openSync(join(directory, name), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const found = fstatSync(file);
    return found.isFile() && isTrusted(found) ? readFileSync(file) : undefined;
  } finally {
    closeSync(file);
  }
}

/** The parent of the shared directory is the program itself, so only the parent of a user's cache needs a check. */
function isTrustedDirectory(directory: string, shared: string): boolean {
  return isTrusted(lstatSync(directory)) && (directory === shared || isTrusted(lstatSync(dirname(directory))));
}

/** A symbolic link is never trusted, because its mode lets everyone write. */
function isTrusted({ mode, uid }: Stats): boolean {
  return (uid === 0 || uid === process.geteuid?.()) && (mode & OTHERS_MAY_WRITE) === 0;
}

function decode(bytes: Buffer): CodeCache {
  let end = bytes.indexOf('\n') + 1;
  const index: Index = JSON.parse(bytes.toString('utf8', 0, end));
  const files = new Map<string, CachedFile>();
  for (const [path, length, checksum] of index.files) {
    files.set(path, { code: bytes.subarray(end, end + length), checksum });
    end += length;
  }
  return { isComplete: index.isComplete, files };
}

/** Replaces a cache atomically. `create` is expensive, and is called only if its result could be written and read again. */
export function writeCodeCache({ own, shared }: CacheDirectories, name: string, create: () => CodeCache): void {
  if (own === undefined) return;
  const temporary = join(own, `${name}.${process.pid}`);
  try {
    mkdirSync(own, { recursive: true, mode: own === shared ? 0o755 : 0o700 });
    if (!isTrustedDirectory(own, shared)) return;
    const file = openSync(temporary, 'wx', 0o644);
    try {
      writeFileSync(file, encode(create()));
      renameSync(temporary, join(own, name));
    } finally {
      closeSync(file);
      rmSync(temporary, { force: true });
    }
  } catch {
    // The directory is read-only or full.
  }
}

function encode({ files, isComplete }: CodeCache): Buffer {
  const index: Index = { isComplete, files: Array.from(files, ([path, one]) => [path, one.code.length, one.checksum]) };
  return Buffer.concat([Buffer.from(`${JSON.stringify(index)}\n`), ...Array.from(files.values(), ({ code }) => code)]);
}

export function checksumOf(source: string, code: Buffer): number {
  return crc32(code, crc32(source));
}
