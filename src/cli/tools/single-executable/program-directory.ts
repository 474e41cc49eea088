/**
 * Manages the directories into which the single executable unpacks itself, one per build. Every start checks all file
 * sizes and atomically replaces wrong files. Concurrent starts are therefore safe, and damage from a crash or a cache
 * cleaner is repaired.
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

export const PROGRAM_DIR_ENV_VAR = 'MESOCTL_PROGRAM_DIR';

export interface PackedProgramManifest {
  /** Directory name, made of the version and a hash of all files. */
  readonly name: string;
  /** Modification time for all files. `/version` reports it as the build time. */
  readonly unixSeconds: number;
  /** The files, in the order in which their contents are packed. */
  readonly files: readonly { readonly path: string; readonly size: number; readonly mode: number }[];
}

const NAME = /^mesoctl-.+-[0-9a-f]{16}$/;
const HOUR_MS = 3_600_000;
/**
 * Age at which a directory is considered unused. Running processes, in any container or on any machine, touch theirs
 * hourly.
 */
const UNUSED_AFTER_MS = 7 * 24 * HOUR_MS;
const OTHERS_MAY_WRITE = 0o022;

/**
 * Returns the parent of the program directories. For root it ignores HOME, which sudo may leave pointing at another
 * user's home.
 */
export function chooseUnpackRoot(env: NodeJS.ProcessEnv, isRoot: boolean): string {
  const [given, cache] = [env[PROGRAM_DIR_ENV_VAR], env.XDG_CACHE_HOME];
  if (given) return resolve(given);
  if (isRoot) return '/var/lib/mesoctl/program';
  return join(cache !== undefined && isAbsolute(cache) ? cache : join(findUserHome(), '.cache'), 'mesoctl');
}

function findUserHome(): string {
  try {
    const home = homedir();
    if (isAbsolute(home)) return home;
  } catch {
    // The user has neither HOME nor an entry in /etc/passwd.
  }
  throw new Error('the current user has no home directory');
}

/** Unpacks missing or damaged files and returns the directory. `readFiles` is called only if a file must be written. */
export function unpackProgramFiles(
  home: string,
  { name, unixSeconds, files }: PackedProgramManifest,
  readFiles: () => Buffer,
): string {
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
    // Use a random suffix, because containers that share this directory may have the same pid.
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

/**
 * Creates a directory with mode 0755 regardless of the umask. This may create /var/lib/mesoctl, which contains other
 * users' sandboxes.
 */
function makeDirectory(path: string): void {
  const umask = process.umask(0o022);
  try {
    mkdirSync(path, { recursive: true, mode: 0o755 });
  } finally {
    process.umask(umask);
  }
}

/**
 * Refuses a directory that another user controls. In a shared location such as /tmp, it could contain a planted
 * program.
 */
function requireOwn(directory: string): void {
  const found = lstatSync(directory);
  const isOwn = found.uid === process.geteuid?.() || found.uid === 0;
  if (!found.isDirectory() || !isOwn || (found.mode & OTHERS_MAY_WRITE) !== 0)
    throw new Error(`${directory} can be modified by other users`);
}

/** Touches the directory hourly until the process exits, to protect it from cleanup. */
export function protectFromCleanup(directory: string): void {
  const touch = () => {
    try {
      utimesSync(directory, new Date(), new Date());
    } catch {
      // The directory belongs to root or is read-only, so this user cannot delete it either.
    }
  };
  touch();
  setInterval(touch, HOUR_MS).unref();
}

/** Deletes the directories of other builds that have been unused for a week. Errors are ignored. */
export function removeUnusedBuilds(home: string, ownDirectory: string, nowMs: number): void {
  try {
    for (const path of readdirSync(home).flatMap((name) => (NAME.test(name) ? join(home, name) : []))) {
      const { uid, mtimeMs } = lstatSync(path);
      if (path !== ownDirectory && uid === process.geteuid?.() && nowMs - mtimeMs > UNUSED_AFTER_MS)
        rmSync(path, { recursive: true, force: true });
    }
  } catch {
    // Another process is cleaning up concurrently.
  }
}
