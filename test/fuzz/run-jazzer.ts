/** Compiles a fuzz target into a directory, and runs Jazzer.js on it. */
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, transform } from 'esbuild';
import { execa } from 'execa';
import { applyChanges, type SourceChange } from '../harness/planted.js';
import { projectRoot } from '../harness/process.mjs';
import { loadTarget, type TargetName } from './fuzz-target.js';
import { install } from './install-jazzer.js';

const MAX_INPUT_BYTES = 8192;
/** An input that takes this long is reported as a hang. */
const INPUT_TIMEOUT_MS = 60_000;

export interface FuzzResult {
  readonly hasPassed: boolean;
  /** The inputs that failed. libFuzzer stops at the first. */
  readonly findings: readonly Buffer[];
  /** The number of covered edges after the initial corpus, and at the end. */
  readonly edges: { readonly initial: number; readonly final: number };
  readonly log: string;
}

/**
 * Writes the target's modules, seeds and dictionary into the empty `directory`, and resolves with the arguments of
 * Jazzer.js. The modules are not bundled, because Jazzer.js selects by path what it instruments.
 */
export async function prepareTarget(
  name: TargetName,
  directory: string,
  changes: readonly SourceChange[] = [],
): Promise<readonly string[]> {
  const { dictionary, seeds, sources } = await loadTarget(name);
  const write = (path: string, data: string | Buffer) => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), data);
  };
  const changed = applyChanges(changes);
  for (const path of await listModules(`test/fuzz/targets/${name}.ts`)) {
    const sourcefile = join(projectRoot, path);
    const { code } = await transform(changed.get(relative('src', path)) ?? readFileSync(sourcefile, 'utf8'), {
      loader: 'ts',
      sourcefile,
      sourcemap: 'inline',
      define: { 'import.meta.url': JSON.stringify(pathToFileURL(sourcefile)) },
    });
    write(path.replace(/\.ts$/, '.js'), code);
  }
  write('package.json', '{"type":"module"}');
  symlinkSync(join(projectRoot, 'node_modules'), join(directory, 'node_modules'));
  write('main.js', `import { target } from './test/fuzz/targets/${name}.js';\nexport const fuzz = target.check;\n`);
  for (const [index, seed] of seeds().entries()) write(`seeds/${index}`, seed);
  const escaped = dictionary.map((token) => Buffer.from(token, 'latin1').toString('hex').replace(/../g, '\\x$&'));
  write('dictionary', escaped.map((token) => `"${token}"\n`).join(''));
  mkdirSync(join(directory, 'findings'));
  return [
    join(directory, 'main.js'),
    ...sources.map((path) => `--includes=${join(directory, 'src', path)}`),
    // The detectors look for injection into paths and commands, and would report every archive with a chosen name.
    '--disableBugDetectors=.*',
    `--timeout=${INPUT_TIMEOUT_MS}`,
    '--',
    `-dict=${join(directory, 'dictionary')}`,
    `-artifact_prefix=${join(directory, 'findings/')}`,
    `-max_len=${MAX_INPUT_BYTES}`,
  ];
}

/** Lists `entry` and the modules of this project that it imports, relative to the project root. */
async function listModules(entry: string): Promise<readonly string[]> {
  const options = { absWorkingDir: projectRoot, format: 'esm', packages: 'external', platform: 'node' } as const;
  const { metafile } = await build({ ...options, entryPoints: [entry], bundle: true, write: false, metafile: true });
  return Object.keys(metafile.inputs);
}

export interface FuzzOptions {
  /** An empty directory, which the caller deletes. */
  readonly directory: string;
  /** A directory that is read in addition to the seeds, and receives the inputs that increase the coverage. */
  readonly corpus?: string | undefined;
  /** Options of libFuzzer, which must limit the run. */
  readonly flags: readonly string[];
  readonly changes?: readonly SourceChange[];
  readonly signal: AbortSignal;
}

export async function runJazzer(name: TargetName, options: FuzzOptions): Promise<FuzzResult> {
  const { directory, corpus = join(directory, 'corpus'), flags, changes, signal } = options;
  const [program, ...command] = await install();
  const args = await prepareTarget(name, directory, changes);
  mkdirSync(corpus, { recursive: true });
  const { failed, stderr } = await execa(program, [...command, ...args, ...flags, corpus, join(directory, 'seeds')], {
    cwd: directory,
    env: { TMPDIR: directory },
    cancelSignal: signal,
    reject: false,
  });
  const edges = Array.from(stderr.matchAll(/^#\d+\s.* cov: (\d+)/gm), ([, count]) => Number(count));
  // libFuzzer also saves slow inputs, which only show that the machine was busy.
  const failures = readdirSync(join(directory, 'findings')).filter((file) => !file.startsWith('slow-unit-'));
  return {
    hasPassed: !failed,
    findings: failures.map((file) => readFileSync(join(directory, 'findings', file))),
    edges: { initial: edges[0] ?? 0, final: edges.at(-1) ?? 0 },
    log: stderr.replace(/^(#\d+\s+(NEW|REDUCE|pulse)|".*# Uses:).*\n/gm, ''),
  };
}
