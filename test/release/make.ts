/** Builds the releases under test: a quick one of this checkout, or real ones of fresh clones. */
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { projectRoot } from '../harness/process.mjs';
import { copyCheckout } from '../other-node/copy-checkout.js';
import { RELEASE_CACHE, type Release as ReleasedCommit } from '../upgrade/released.js';

export class Release {
  constructor(readonly directory: string) {}

  /** Returns the path of the only release file whose name has the suffix `ending`. */
  file(ending: string): string {
    const names = readdirSync(this.directory).filter((name) => name.endsWith(ending));
    if (names.length !== 1) throw new Error(`${names.length} files of the release end in ${ending}`);
    return join(this.directory, names[0] as string);
  }

  /** The Debian package for this machine. */
  get ownDeb(): string {
    return this.file(`_${process.arch === 'x64' ? 'amd64' : 'arm64'}.deb`);
  }

  /** The version that `mesoctl --version` prints, without the commit. */
  get version(): string {
    return /mesoctl-([^/]+)\.cdx\.json$/.exec(this.file('.cdx.json'))?.[1] ?? '';
  }
}

/** The two releases that upgrade tests switch between. */
export interface Releases {
  first(): Promise<Release>;
  newest(): Release;
}

/**
 * The build gets a TMPDIR next to `directory`. Its processes inherit that path, so `sweep` of the parent directory
 * kills npm and the compilers of an interrupted build, and removes their files.
 */
async function runBuild(directory: string, program: string, args: readonly string[]): Promise<void> {
  const TMPDIR = `${directory}.tmp`;
  mkdirSync(TMPDIR);
  await execa(program, args, { env: { TMPDIR } });
}

/**
 * Packages the current build of this checkout, with uncommitted changes, in a copy at `directory`. With the `tag` of its
 * version, the files have the names of a published release.
 */
export async function releaseCheckout(directory: string, flags: readonly string[], tag?: string): Promise<Release> {
  await git('clone', '--quiet', '--shared', '--no-checkout', projectRoot, directory);
  if (tag !== undefined) await git('-C', directory, 'tag', '--force', tag);
  await copyCheckout(directory);
  // The test runner has built dist/ already. An empty build script keeps the release from building it again.
  writeFileSync(join(directory, 'tools/build.mjs'), '');
  await runBuild(directory, process.execPath, [join(directory, 'tools/release.mjs'), ...flags]);
  return new Release(join(directory, 'release'));
}

/**
 * Builds a release of `commit` in a new clone at `directory`, as the manual describes. `setting` is run first, by the
 * same shell.
 */
export async function releaseClone(
  directory: string,
  commit: string,
  flags: readonly string[],
  { setting = 'true', tag }: { readonly setting?: string; readonly tag?: string } = {},
): Promise<Release> {
  const script = `${setting} && git clone -q --no-checkout "$1" "$2" && cd "$2" && git checkout -q "$3" && shift 3 &&
    ${tag === undefined ? '' : `git tag --force ${tag} &&`} npm ci --ignore-scripts --no-audit --no-fund && npm run release -- "$@"`;
  await runBuild(directory, 'sh', ['-c', script, 'sh', projectRoot, directory, commit, ...flags]);
  return new Release(join(directory, 'release'));
}

/** Returns the Debian package of a released commit, with its published version. It is cached with the release's build. */
export async function releasedDeb({ commit, version }: ReleasedCommit, scratch: string): Promise<Release> {
  const cached = join(RELEASE_CACHE, `${commit}-deb-${process.arch}`);
  if (!existsSync(cached)) {
    const flags = ['--only=deb', `--arch=${process.arch}`, '--quick'];
    const built = await releaseClone(join(scratch, commit), commit, flags, { tag: `v${version.split('+')[0]}` });
    const staged = `${cached}.${process.pid}`;
    cpSync(built.directory, staged, { recursive: true });
    // Another test file may have filled the cache in the meantime.
    await rename(staged, cached).catch(() => rm(staged, { recursive: true }));
  }
  return new Release(cached);
}

export async function git(...args: readonly string[]): Promise<string> {
  return (await execa('git', args, { cwd: projectRoot })).stdout;
}

/**
 * Builds the Debian package of the first commit that supports one, unless MESOCTL_FIRST_RELEASE names a prebuilt copy.
 */
export async function releaseFirst(directory: string): Promise<Release> {
  const given = process.env.MESOCTL_FIRST_RELEASE;
  if (given !== undefined) return new Release(given);
  const commits = await git('log', '--diff-filter=A', '--format=%H', '--', 'tools/release/deb.mjs');
  return releaseClone(directory, commits.split('\n').at(-1) as string, ['--only=deb', '--arch=x64', '--quick']);
}
