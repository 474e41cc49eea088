/** Runs the shell blocks of the guides in docs/migrate. */
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { mesoctlPath, projectRoot, StartedProcess } from '../harness/process.mjs';
import type { FrameworkCluster } from './framework-cluster.js';

/** `source` is a page of docs/migrate, as in "toil.md", or one section of it, as in "chronos.md#Its title". */
export function readSection(source: string): string {
  const [name = '', title] = source.split('#');
  const page = readFileSync(join(projectRoot, 'docs/migrate', name), 'utf8');
  const section = title === undefined ? page : page.split(/^##+ /m).find((text) => text.startsWith(`${title}\n`));
  if (section === undefined) throw new Error(`docs/migrate/${name} has no section "${title}"`);
  return section;
}

export function readShellBlocks(source: string): string[] {
  return Array.from(readSection(source).matchAll(/^```sh\n(.*?)^```/gms), ([, code = '']) => code);
}

/** Returns a framework's last block, preceded in a secured cluster by the block that creates its account. */
export function readStartScript(cluster: FrameworkCluster, source: string): string {
  return readShellBlocks(source)
    .slice(cluster.secured ? -2 : -1)
    .join('');
}

/** Replaces the page's example values. A value that the page no longer has is an error, so that none is contacted. */
export function substitute(script: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values).reduce((text, [example, value]) => {
    expect(text).toContain(example);
    return text.replaceAll(example, value);
  }, script);
}

export interface RecipeOptions {
  /** The environment that provides `python`. */
  readonly prefix?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** A script in an administrator's shell, in a copy of the folder `python`. Stopping the cluster kills it. */
export class Recipe {
  readonly directory: string;
  readonly process: StartedProcess;

  constructor(
    private readonly cluster: FrameworkCluster,
    readonly name: string,
    script: string,
    { prefix, env }: RecipeOptions = {},
  ) {
    const cwd = mkdtempSync(join(cluster.daemons.scratchDir, `${name}-`));
    cpSync(join(import.meta.dirname, 'python'), cwd, { recursive: true });
    mkdirSync(join(cwd, 'bin'));
    symlinkSync(mesoctlPath, join(cwd, 'bin/mesoctl'));
    symlinkSync(process.execPath, join(cwd, 'bin/node'));
    if (cluster.env.MESOCTL_CA_FILE) copyFileSync(cluster.env.MESOCTL_CA_FILE, join(cwd, 'ca.pem'));
    const PATH = `${cwd}/bin:${prefix === undefined ? '' : `${prefix}/bin:`}/usr/bin:/bin`;
    this.directory = cwd;
    this.process = new StartedProcess({
      name,
      logPath: join(cwd, 'log'),
      command: 'bash',
      args: ['-ec', `trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT\n${script}`],
      cwd,
      env: { PATH, HOME: cwd, TMPDIR: cwd, PYTHONUNBUFFERED: '1', ...cluster.env, ...env },
    });
  }

  output(): string {
    return readFileSync(this.process.logPath, 'utf8');
  }

  /** Counts the files that begin with `prefix`. The programs' tasks create one named `started-*` at each start. */
  countFiles(prefix: string): number {
    return readdirSync(this.directory).filter((name) => name.startsWith(prefix)).length;
  }

  /** Creates a file that the program or its tasks wait for. */
  touch(name: string): void {
    writeFileSync(join(this.directory, name), '');
  }

  /** Waits for a condition, and fails early if the script exits without it. */
  async until(what: string, probe: () => boolean | Promise<boolean>): Promise<void> {
    const title = `${this.name}: ${what}`;
    await this.cluster.waitFor(
      title,
      () => !this.process.running || probe(),
      () => this.process.log(),
    );
    if (!this.process.running) expect(await probe(), `${title}\n${this.process.log()}`).toBe(true);
  }

  /** Waits until the script has exited with status 0, and returns its output. */
  async succeeded(): Promise<string> {
    await this.until('the script exits', () => !this.process.running);
    expect((await this.process.exited).code, this.process.log()).toBe(0);
    return this.output();
  }
}
