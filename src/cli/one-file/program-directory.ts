/**
 * Where the one file keeps its program: a directory for each build, below a home. Every start looks at the sizes of all files and writes those that
 * are wrong, each by a rename. So starts may meet, and what a crash or a cleaner of caches has left is mended.
 */
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';

export const PROGRAM_DIR = 'MESOCTL_PROGRAM_DIR';

export interface Contents {
  /** Of the directory: the version, and a hash of all files. */
  readonly name: string;
  /** Of all files: `/version` tells it as the time of the build. */
  readonly unixSeconds: number;
  /** Their bytes are packed in this order. */
  readonly files: readonly { readonly path: string; readonly size: number; readonly mode: number }[];
}

const NAME = /^mesoctl-.+-[0-9a-f]{16}$/;
const HOUR_MS = 3_600_000;
/** Who runs a program sets the time of its directory every hour, from whatever machine or container. */
const UNUSED_AFTER_MS = 7 * 24 * HOUR_MS;
const OTHERS_MAY_WRITE = 0o022;

/** That of root does not depend on HOME, which sudo may have left as somebody else's. */
export function chooseHome(env: NodeJS.ProcessEnv, isRoot: boolean): string {
  const [given, cache] = [env[PROGRAM_DIR], env.XDG_CACHE_HOME];
  if (given) return resolve(given);
  if (isRoot) return '/var/lib/mesoctl/program';
  return join(cache !== undefined && isAbsolute(cache) ? cache : join(findUserHome(), '.cache'), 'mesoctl');
}

function findUserHome(): string {
  try {
    const home = homedir();
    if (isAbsolute(home)) return home;
  } catch {
    // Neither HOME nor an entry in /etc/passwd.
  }
  throw new Error('this user has no home');
}

/** Returns the directory, which is whole then. `readFiles` is called only if something has to be written. */
export function unpack(home: string, { name, unixSeconds, files }: Contents, readFiles: () => Buffer): string {
  const directory = join(home, name);
  makeDirectory(directory);
  requireOwn(directory);
  let bytes: Buffer | undefined;
  let end = 0;
  for (const { path, size, mode } of files) {
    end += size;
    const target = join(directory, path);
    if (statSync(target, { throwIfNoEntry: false })?.size === size) continue;
    bytes ??= readFiles();
    makeDirectory(dirname(target));
    // Not by the pid: containers that share a home have the same.
    const temporary = `${target}.${crypto.randomUUID()}`;
    try {
      writeFileSync(temporary, bytes.subarray(end - size, end));
      chmodSync(temporary, mode);
      utimesSync(temporary, unixSeconds, unixSeconds);
      renameSync(temporary, target);
    } finally {
      rmSync(temporary, { force: true });
    }
  }
  return directory;
}

/** Whatever the umask: /var/lib/mesoctl may be made here, and tasks of other users have their sandboxes below it. */
function makeDirectory(path: string): void {
  const umask = process.umask(0o022);
  try {
    mkdirSync(path, { recursive: true, mode: 0o755 });
  } finally {
    process.umask(umask);
  }
}

/** In a home such as /tmp somebody else may have been there first, with a program of theirs. */
function requireOwn(directory: string): void {
  const found = lstatSync(directory);
  const isOwn = found.uid === process.geteuid?.() || found.uid === 0;
  if (!found.isDirectory() || !isOwn || (found.mode & OTHERS_MAY_WRITE) !== 0)
    throw new Error(`others may change ${directory}`);
}

/** Until the process ends. */
export function keepInUse(directory: string): void {
  const touch = () => {
    try {
      utimesSync(directory, new Date(), new Date());
    } catch {
      // It is root's, or read-only: we could not remove it either.
    }
  };
  touch();
  setInterval(touch, HOUR_MS).unref();
}

/** Programs of other builds that nobody has run for a week. What cannot be removed stays. */
export function removeUnused(home: string, ownDirectory: string, nowMs: number): void {
  try {
    for (const path of readdirSync(home).flatMap((name) => (NAME.test(name) ? join(home, name) : []))) {
      const { uid, mtimeMs } = lstatSync(path);
      if (path !== ownDirectory && uid === process.geteuid?.() && nowMs - mtimeMs > UNUSED_AFTER_MS)
        rmSync(path, { recursive: true, force: true });
    }
  } catch {
    // Another start is at it.
  }
}
