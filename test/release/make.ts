/** Builds the releases under test: a quick one of this checkout, or real ones of fresh clones. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { projectRoot } from '../harness/process.mjs';
import { copyCheckout } from '../other-node/copy-checkout.js';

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

/** Packages the current build of this checkout, with uncommitted changes, in a copy at `directory`. */
export async function releaseCheckout(directory: string, flags: readonly string[]): Promise<Release> {
  await git('clone', '--quiet', '--shared', '--no-checkout', projectRoot, directory);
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
  setting = 'true',
): Promise<Release> {
  const script = `${setting} && git clone -q --no-checkout "$1" "$2" && cd "$2" && git checkout -q "$3" && shift 3 &&
    npm ci --ignore-scripts --no-audit --no-fund && npm run release -- "$@"`;
  await runBuild(directory, 'sh', ['-c', script, 'sh', projectRoot, directory, commit, ...flags]);
  return new Release(join(directory, 'release'));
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
