/**
 * A stand-in for Docker Hub's Debian image, on which the examples' Containerfiles build without a network. It already has
 * their packages, and no package sources. So `apt-get install` succeeds for those packages, and fails for any other.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { findDebianMirror, SUITE } from '../release/bare-debian.js';

/** Files that no test needs. The largest are those of PostgreSQL's JIT compiler. */
const OMITTED = [
  ...['doc', 'info', 'locale', 'man', 'i18n', 'perl'].map((name) => `/usr/share/${name}`),
  ...['libLLVM*', 'libz3*', 'gconv', 'perl'].map((name) => `/usr/lib/*/${name}`),
  ...['bitcode', 'llvmjit*'].map((name) => `/usr/lib/postgresql/*/lib/${name}`),
  ...['/var/lib/postgresql/*', '/etc/apt/sources.list', '/etc/apt/sources.list.d/*'],
];

/** Returns the packages that the `apt-get install` commands of the Containerfiles name. */
export function packagesOf(containerfiles: readonly string[]): readonly string[] {
  const text = containerfiles.map((path) => readFileSync(path, 'utf8').replaceAll('\\\n', ' ')).join('\n');
  const words = [...text.matchAll(/apt-get install ([^&;\n]+)/g)].flatMap(([, list = '']) => list.trim().split(/\s+/));
  return [...new Set(words.filter((word) => !word.startsWith('-')))].sort();
}

/** Resolves with the path of a cached tar archive of the root directory. Only the first call needs the apt mirror. */
export async function installDebianRoot(packages: readonly string[], suite = SUITE): Promise<string> {
  const key = createHash('sha256')
    .update([...packages, ...OMITTED].join())
    .digest('hex')
    .slice(0, 16);
  const path = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'mesoctl-test', `${suite}-${key}.tar`);
  if (existsSync(path)) return path;
  mkdirSync(dirname(path), { recursive: true });
  const staging = `${path}.${process.pid}.tar`;
  const cleanup = `--customize-hook=rm -rf ${OMITTED.map((omitted) => `"$1"${omitted}`).join(' ')}`;
  const options = ['--variant=apt', `--include=${packages.join(',')}`, cleanup];
  try {
    await execa('mmdebstrap', [...options, suite, staging, await findDebianMirror()]);
    renameSync(staging, path);
  } finally {
    rmSync(staging, { force: true });
  }
  return path;
}
