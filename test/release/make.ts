/** Releases for the cases: a quick one of this checkout, or real ones of clones. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { projectRoot } from '../harness/process.mjs';

export class Release {
  constructor(readonly directory: string) {}

  /** The one file whose name ends so. */
  file(ending: string): string {
    const names = readdirSync(this.directory).filter((name) => name.endsWith(ending));
    if (names.length !== 1) throw new Error(`${names.length} files of the release end in ${ending}`);
    return join(this.directory, names[0] as string);
  }

  /** The Debian package for this machine. */
  get ownDeb(): string {
    return this.file(`_${process.arch === 'x64' ? 'amd64' : 'arm64'}.deb`);
  }

  /** As `mesoctl --version` has it, without the commit. */
  get version(): string {
    return /mesoctl-([^/]+)\.cdx\.json$/.exec(this.file('.cdx.json'))?.[1] ?? '';
  }
}

/** Those between which is upgraded. */
export interface Releases {
  first(): Promise<Release>;
  newest(): Release;
}

/** In a process group of its own, which ends with this process: npm and the compilers would go on. */
async function runMaker(program: string, args: readonly string[]): Promise<void> {
  const maker = execa(program, args, { cwd: projectRoot, detached: true });
  const end = () => maker.pid !== undefined && process.kill(-maker.pid, 'SIGTERM');
  process.once('exit', end);
  await maker.finally(() => process.off('exit', end));
}

export async function releaseCheckout(out: string, flags: readonly string[]): Promise<Release> {
  await runMaker(process.execPath, ['tools/release.mjs', '--out', out, ...flags]);
  return new Release(out);
}

/** As the manual has it, in a new clone at `directory`. `setting`: shell commands that come before. */
export async function releaseClone(
  directory: string,
  commit: string,
  flags: readonly string[],
  setting = 'true',
): Promise<Release> {
  const script = `${setting} && git clone -q --no-checkout "$1" "$2" && cd "$2" && git checkout -q "$3" && shift 3 &&
    npm ci --ignore-scripts --no-audit --no-fund && npm run release -- "$@"`;
  await runMaker('sh', ['-c', script, 'sh', projectRoot, directory, commit, ...flags]);
  return new Release(join(directory, 'release'));
}

export async function git(...args: readonly string[]): Promise<string> {
  return (await execa('git', args, { cwd: projectRoot })).stdout;
}

/** The Debian package of the first commit that makes one. MESOCTL_FIRST_RELEASE names a directory that has it already. */
export async function releaseFirst(directory: string): Promise<Release> {
  const given = process.env.MESOCTL_FIRST_RELEASE;
  if (given !== undefined) return new Release(given);
  const commits = await git('log', '--diff-filter=A', '--format=%H', '--', 'tools/release/deb.mjs');
  return releaseClone(directory, commits.split('\n').at(-1) as string, ['--only=deb', '--arch=x64', '--quick']);
}
