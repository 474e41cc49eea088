/** Builds the layers of this tier's images, as uncompressed tar archives. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { machine } from 'node:os';
import { join, normalize } from 'node:path';
import { type TarEntry, tar } from '../unit/fetcher/archives.js';

const MAX_LAYER_BYTES = 1 << 29;

/** Returns the path of a file in test/images/files. */
export function sourcePath(name: string): string {
  return join(import.meta.dirname, 'files', name);
}

export function copy(name: string, path: string, mode = 0o644): TarEntry {
  return { path, data: readFileSync(sourcePath(name)), mode };
}

export function directory(path: string, mode = 0o755, uid = 0, gid = uid): TarEntry {
  return { path, type: '5', mode, uid, gid };
}

export function symlink(path: string, linkPath: string): TarEntry {
  return { path, type: '2', linkPath, mode: 0o777 };
}

/** A shell and the standard utilities, without /etc/passwd. */
export function busyboxLayer(): Buffer {
  const applets = execFileSync('/bin/busybox', ['--list'], { encoding: 'utf8' }).trim().split('\n');
  return tar([
    ...['bin', 'etc', 'run'].map((path) => directory(path)),
    directory('root', 0o700),
    directory('tmp', 0o1777),
    { path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 },
    ...applets.filter((name) => name !== 'busybox').map((name) => symlink(`bin/${name}`, 'busybox')),
  ]);
}

/** Absolute paths of files that Debian packages have installed on this machine. */
export interface InstalledFiles {
  /** Programs and loadable modules. The shared libraries that they need are added. */
  readonly binaries: readonly string[];
  /** Other files, and whole directories. */
  readonly data?: readonly string[];
  /** Patterns for tar's `--exclude`. */
  readonly exclude?: readonly string[];
}

/**
 * Returns the loader and the libraries that the binaries need. Debian's directory is searched first, because this machine's
 * ld.so.cache may prefer another compiler's libstdc++, which the loader would not find in a root without that cache.
 */
export function findSharedLibraries(binaries: readonly string[]): string[] {
  const env = { ...process.env, LD_LIBRARY_PATH: `/lib/${machine()}-linux-gnu` };
  return execFileSync('ldd', binaries, { encoding: 'utf8', env }).match(/\/\S+(?= \(0x)/g) ?? [];
}

/** Symbolic links are replaced by their targets, which often lie outside the listed paths. */
export function installedLayer({ binaries, data = [], exclude = [] }: InstalledFiles): Buffer {
  const linked = findSharedLibraries(binaries);
  // Docker refuses a layer that has a path twice.
  const others = [...binaries, ...linked.map(normalize)].filter(
    (path) => !data.some((one) => path.startsWith(`${one}/`)),
  );
  const paths = new Set([...others, ...data].map((path) => path.slice(1)));
  const options = ['--dereference', '--hard-dereference', ...exclude.map((pattern) => `--exclude=${pattern}`)];
  return execFileSync('tar', ['-c', '-C', '/', ...options, ...paths], { maxBuffer: MAX_LAYER_BYTES });
}
