/**
 * Builds of the released commits, made from this repository's history and cached for all checkouts of the user. A build
 * needs the network only if the packages installed here no longer satisfy the release's package.json.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { projectRoot } from '../harness/process.mjs';

export interface Release {
  readonly commit: string;
  /** The version that its daemons report. */
  readonly version: string;
  /** Whether it has apps, jobs and accounts. */
  readonly hasServices: boolean;
  /** Whether it has secrets, routes, scopes, Compose files, batch jobs and volume transfers. */
  readonly hasSecrets?: boolean;
  /** Whether it has teams, single sign-on, project releases, pushed images, backups, usage, history and the native API. */
  readonly hasTeams?: boolean;
  /** Whether it has leases, suspended runs, the definition keys of level 7, request counts and renewable tokens. */
  readonly hasLeases?: boolean;
}

export const RELEASE_0_1: Release = { commit: '650408f', version: '0.1.0', hasServices: false };
export const RELEASE_0_2: Release = { commit: '30911955', version: '0.2.0+3091195', hasServices: true };
export const RELEASE_0_2_SECRETS: Release = {
  commit: '142d5a1c5',
  version: '0.2.0+142d5a1',
  hasServices: true,
  hasSecrets: true,
};
export const RELEASE_0_3: Release = {
  commit: '84104da84',
  version: '0.3.0+84104da',
  hasServices: true,
  hasSecrets: true,
  hasTeams: true,
};
export const RELEASE_0_4: Release = {
  commit: '4290e64ec',
  version: '0.4.0+4290e64',
  hasServices: true,
  hasSecrets: true,
  hasTeams: true,
  hasLeases: true,
};
export const RELEASES: readonly Release[] = [RELEASE_0_1, RELEASE_0_2, RELEASE_0_2_SECRETS, RELEASE_0_3, RELEASE_0_4];

export interface ReleasedCheckout extends Release {
  readonly dir: string;
  readonly binPath: string;
}

/** The timeout of a hook that may have to build a release, or wait for another worker's build. */
export const BUILD_TIMEOUT_MS = 20 * 60_000;

export const RELEASE_CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'mesoctl-test');

/** The devDependencies that a build uses. */
const BUILD_TOOLS = /^(typescript|esbuild|oclif|@types\/.*)$/;
/** A release gets these from this checkout, because its own versions predate this Node. Its packages had a newer SQLite too. */
const NATIVE_ADDONS = ['better-sqlite3', 'node-pty'];
/** Written last. A directory without this file is the remainder of an interrupted build. */
const COMPLETE_MARKER = '.complete';

/** Returns the release that a recording script was given on its command line. */
export function releaseOf(commit: string | undefined): Release {
  const release = RELEASES.find((one) => one.commit === commit);
  if (release === undefined) throw new Error(`Name a released commit: ${RELEASES.map((one) => one.commit).join(', ')}`);
  return release;
}

/** Returns the cached build of a release, and builds it first if necessary. Callers must not change the directory. */
export async function checkOutRelease(release: Release): Promise<ReleasedCheckout> {
  const dir = join(RELEASE_CACHE, `${release.commit}-node-${process.version}-${process.arch}`);
  const isBuilt = () => existsSync(join(dir, COMPLETE_MARKER));
  if (!isBuilt()) {
    mkdirSync(RELEASE_CACHE, { recursive: true });
    await withLock(`${dir}.lock`, async () => {
      if (!isBuilt()) await build(release, dir);
    });
  }
  return { ...release, dir, binPath: join(dir, 'bin/run.js') };
}

/** The lock holder exits when its stdin closes, so a killed worker cannot leave a stale lock. */
async function withLock(path: string, body: () => Promise<void>): Promise<void> {
  const holder = spawn('flock', [path, 'sh', '-c', 'echo locked; exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(holder, 'exit');
  const isLocked = await Promise.race([once(holder.stdout, 'data').then(() => true), exited.then(() => false)]);
  if (!isLocked) throw new Error(`flock failed to lock ${path}`);
  try {
    await body();
  } finally {
    holder.stdin.end();
    await exited;
  }
}

async function build(release: Release, dir: string): Promise<void> {
  rmSync(dir, { recursive: true, force: true });
  mkdirSync(dir);
  const archive = join(dir, 'release.tar');
  await run(projectRoot, 'git', 'archive', `--output=${archive}`, release.commit);
  await run(dir, 'tar', '-xf', archive, '--exclude=test');
  rmSync(archive);
  skipTypeCheck(dir);
  const modules = join(dir, 'node_modules');
  const canBorrowPackages = areDependenciesInstalled(dir);
  if (canBorrowPackages) symlinkSync(join(projectRoot, 'node_modules'), modules);
  else await installPackages(dir);
  await run(dir, process.execPath, 'tools/build.mjs');
  if (release === RELEASE_0_1) await pointManifestAtBuild(dir);
  // The build asks git for its commit, and an unpacked archive has no repository.
  const [, buildCommit] = release.version.split('+');
  if (buildCommit !== undefined) writeFileSync(join(dir, 'dist/commit'), buildCommit);
  if (canBorrowPackages) {
    // The cache outlives this checkout, so it gets its own copy of the packages that the release loads at run time.
    rmSync(modules);
    await run(projectRoot, 'cp', '-RL', '--parents', ...runtimePackages(dir), dir);
  }
  writeFileSync(join(dir, COMPLETE_MARKER), '');
}

async function installPackages(dir: string): Promise<void> {
  await run(dir, 'npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund');
  for (const folder of NATIVE_ADDONS.map((name) => join('node_modules', name))) {
    rmSync(join(dir, folder), { recursive: true, force: true });
    await run(projectRoot, 'cp', '-RL', folder, join(dir, folder));
  }
}

/** On a Node that can run TypeScript, the tsconfig.json of 0.1.0 makes oclif list the commands of src/ instead of dist/. */
async function pointManifestAtBuild(dir: string): Promise<void> {
  for (const name of ['tsconfig.json', 'oclif.manifest.json']) rmSync(join(dir, name));
  await run(dir, process.execPath, 'node_modules/oclif/bin/run.js', 'manifest');
}

/** The types were checked before the commit was released. */
function skipTypeCheck(dir: string): void {
  const path = join(dir, 'tsconfig.json');
  writeFileSync(path, readFileSync(path, 'utf8').replace('"compilerOptions": {', '$& "noCheck": true,'));
}

/** Returns whether this checkout's node_modules satisfies what the release in `dir` needs to be built and to run. */
function areDependenciesInstalled(dir: string): boolean {
  const { dependencies, devDependencies } = readPackage(dir);
  const tools = Object.entries(devDependencies ?? {}).filter(([name]) => BUILD_TOOLS.test(name));
  return [...Object.entries(dependencies ?? {}), ...tools].every(([name, range]) => {
    const installed = join(projectRoot, 'node_modules', name);
    if (NATIVE_ADDONS.includes(name)) return true;
    return existsSync(installed) && isWithin(readPackage(installed).version ?? '', range);
  });
}

/** Returns the top-level folders of node_modules that hold the release's direct and indirect dependencies. */
function runtimePackages(dir: string): readonly string[] {
  const found = new Set<string>();
  const visit = ({ dependencies, optionalDependencies }: Package, dependent: string): void => {
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
      const folder = resolvePackage(name, dependent);
      if (folder === undefined || found.has(folder)) continue;
      found.add(folder);
      visit(readPackage(join(projectRoot, folder)), folder);
    }
  };
  visit(readPackage(dir), '.');
  return [...found].filter((folder) => !folder.includes('/node_modules/'));
}

/** Looks a package up as Node does. `from` and the result are relative to the project root. */
function resolvePackage(name: string, from: string): string | undefined {
  const folder = join(from, 'node_modules', name);
  if (existsSync(join(projectRoot, folder))) return folder;
  return from === '.' ? undefined : resolvePackage(name, dirname(from));
}

interface Package {
  readonly version?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

function readPackage(dir: string): Package {
  return JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8')) as Package;
}

/** Supports the two range forms that package.json uses: `^1.2.3` and `1.2.3`. */
function isWithin(version: string, range: string): boolean {
  if (!range.startsWith('^')) return version === range;
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(Number);
  const [wantedMajor = 0, wantedMinor = 0, wantedPatch = 0] = range.slice(1).split('.').map(Number);
  if (major !== wantedMajor) return false;
  if (major === 0) return minor === wantedMinor && patch >= wantedPatch;
  return minor > wantedMinor || (minor === wantedMinor && patch >= wantedPatch);
}

async function run(cwd: string, command: string, ...args: readonly string[]): Promise<void> {
  try {
    await promisify(execFile)(command, args, { cwd, maxBuffer: 64 * 1024 * 1024 });
  } catch (error) {
    const { message, stdout = '' } = error as Error & { readonly stdout?: string };
    throw new Error(`Failed to build a release: ${message}${stdout}`);
  }
}
