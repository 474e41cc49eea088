/**
 * The builds of mesoctl that benchmarks can run, by name:
 *
 *   deb, npm, file  This checkout's Debian package, npm package or single executable.
 *   deb@COMMIT      The Debian package of a released commit.
 *   mesoctl         This checkout.
 *   COMMIT, DIR     A checkout of a released commit, or the directory of a built checkout.
 *
 * Packages are built once and cached. They are installed into a temporary directory, so the host does not change.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, copyFileSync, cpSync, existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { mesoctlPath, projectRoot, sweep } from '../harness/process.mjs';
import { Release, releaseCheckout, releasedDeb } from '../release/make.js';
import { checkOutRelease, RELEASE_CACHE, RELEASES, releaseOf } from '../upgrade/released.js';

export interface Build {
  /** The executable that a user runs. */
  readonly command: string;
  /** Its bin/run.js. The single executable has none. */
  readonly binPath: string | undefined;
  /** The Node that runs `binPath`. */
  readonly node: string;
}

const PACKAGES = { deb: 'Debian package', npm: 'npm package', file: 'single executable' };
type PackageKind = keyof typeof PACKAGES;

/** The paths that determine the program. A commit that changes only others needs no new package or measurement. */
const PROGRAM_PATHS = ['bin', 'packaging', 'src', 'tools', 'package.json', 'package-lock.json', ':!*.md'];
/** Holds the directories of `installOnce` as JSON, by name. */
const INSTALLED = 'BENCH_INSTALLED';

const isPackage = (name: string): name is PackageKind => Object.hasOwn(PACKAGES, name);

/** Returns the last commit of a checkout that changed the program, followed by a hash of any uncommitted changes. */
function programRevision(cwd = projectRoot): string {
  const git = (...args: string[]) =>
    execFileSync('git', [...args, '--', ...PROGRAM_PATHS], { cwd, encoding: 'utf8', maxBuffer: 2 ** 28 }).trim();
  const [commit, changes] = [git('log', '-1', '--abbrev=9', '--format=%h'), git('diff', 'HEAD')];
  return changes === '' ? commit : `${commit}-dirty-${createHash('sha256').update(changes).digest('hex').slice(0, 6)}`;
}

/** Returns the variables that the command of an installed build needs. */
export function buildEnvironment(): Record<string, string> {
  const { MESOCTL_PROGRAM_DIR } = process.env;
  return MESOCTL_PROGRAM_DIR === undefined ? {} : { MESOCTL_PROGRAM_DIR };
}

/** Returns a phrase such as "the Debian package of commit 4290e64ec". */
export function describeBuild(name: string): string {
  if (isPackage(name)) return `the ${PACKAGES[name]} of commit ${programRevision()}`;
  if (name.startsWith('deb@')) return `the Debian package of commit ${name.slice('deb@'.length)}`;
  const isReleased = RELEASES.some(({ commit }) => commit === name);
  return `a checkout of commit ${isReleased ? name : programRevision(name === 'mesoctl' ? projectRoot : name)}`;
}

export async function installBuild(name: string): Promise<Build> {
  const node = process.execPath;
  if (name === 'deb' || name.startsWith('deb@')) {
    const root = await installOnce(name, (directory) => installDeb(name, directory));
    const bin = join(root, 'usr/lib/mesoctl/bin');
    return { command: join(root, 'usr/bin/mesoctl'), binPath: join(bin, 'run.js'), node: join(bin, 'node') };
  }
  if (name === 'npm') {
    const prefix = await installOnce(name, async (directory) => {
      const tarball = (await packageCheckout(name)).file('.tgz');
      await execa('npm', ['install', '--global', '--prefix', directory, '--no-audit', '--no-fund', tarball]);
    });
    return { command: join(prefix, 'bin/mesoctl'), binPath: join(prefix, 'lib/node_modules/mesoctl/bin/run.js'), node };
  }
  if (name === 'file') {
    const bin = await installOnce(name, async (directory) =>
      copyFileSync((await packageCheckout(name)).file(`-linux-${process.arch}`), join(directory, 'mesoctl')),
    );
    // Otherwise, the executable would unpack its program into the host's /var/lib.
    process.env.MESOCTL_PROGRAM_DIR = join(bin, 'program');
    return { command: join(bin, 'mesoctl'), binPath: undefined, node };
  }
  const own = name === 'mesoctl' ? mesoctlPath : resolve(name, 'bin/run.js');
  const binPath = existsSync(own) ? own : (await checkOutRelease(releaseOf(name))).binPath;
  return { command: binPath, binPath, node };
}

/**
 * Resolves with a temporary directory that every user can read, which `install` has filled. Child processes reuse the
 * directory, even in a namespace without a network. It is removed when this process exits.
 */
export async function installOnce(name: string, install: (directory: string) => Promise<void>): Promise<string> {
  const readInstalled = (): Record<string, string> => JSON.parse(process.env[INSTALLED] ?? '{}');
  const known = readInstalled()[name];
  if (known !== undefined) return known;
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-installed-'));
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  chmodSync(directory, 0o755);
  await install(directory);
  process.env[INSTALLED] = JSON.stringify({ ...readInstalled(), [name]: directory });
  return directory;
}

/** dpkg runs the maintainer scripts with DPKG_ROOT, under which they change only `root` and start no unit. */
async function installDeb(name: string, root: string): Promise<void> {
  const [, commit] = name.split('@');
  const { ownDeb } = await (commit === undefined
    ? packageCheckout('deb')
    : withScratch((scratch) => releasedDeb(releaseOf(commit), scratch)));
  const places = [`--root=${root}`, `--log=${join(root, 'dpkg.log')}`];
  // The package's dependencies are those of the host, which the new database does not list.
  await execa('dpkg', [...places, '--force-script-chrootless', '--force-depends', '--install', ownDeb]);
}

async function packageCheckout(kind: PackageKind): Promise<Release> {
  const cached = join(RELEASE_CACHE, `bench-${programRevision()}-${kind}-${process.arch}`);
  if (existsSync(cached)) return new Release(cached);
  console.log(`# building ${describeBuild(kind)}`);
  await execa(process.execPath, ['tools/build.mjs'], { cwd: projectRoot });
  await withScratch(async (scratch) => {
    const flags = [`--only=${kind}`, `--arch=${process.arch}`, '--quick'];
    const staged = `${cached}.${process.pid}`;
    cpSync((await releaseCheckout(join(scratch, 'checkout'), flags)).directory, staged, { recursive: true });
    renameSync(staged, cached);
  });
  return new Release(cached);
}

function withScratch<Result>(use: (scratch: string) => Promise<Result>): Promise<Result> {
  const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
  return use(scratch).finally(() => sweep(scratch));
}
