/**
 * Compares a cold `image pull` with containerd's `ctr image pull`, from Debian's registry on loopback. The image has
 * 800 MB in 25,000 files of this host's /usr, in one gzip layer and in five. Its layers are kept in the test cache.
 * Requires root and Debian's containerd and docker-registry.
 * Run: npm run bench -- cold-pull [--rounds 3] [--files 25000] [--without-peer]
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { DockerRegistry } from '../contract/images/docker-registry.js';
import { startCluster } from '../harness/cluster.mjs';
import { TEST_CACHE } from '../harness/conda.js';
import { mesoctlPath, until } from '../harness/process.mjs';
import { digestOf } from '../unit/images/fake-registry.js';
import { parseCount } from './compare.js';
import { recordFigures } from './figures.js';
import { printHeader, printRuns, quantile } from './report.js';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    files: { type: 'string', default: '25000' },
    'without-peer': { type: 'boolean' },
  },
});
const FILES = parseCount('--files', values.files);
const BYTES = 32_000 * FILES;
const LARGE_FILE_BYTES = 200_000;
const LAYER_COUNTS = [1, 5];

const dir = join(TEST_CACHE, `cold-pull-${FILES}`);
const rounds = parseCount('--rounds', values.rounds);

function run(program: string, words: readonly string[], input = ''): string {
  return execFileSync(program, words, { encoding: 'utf8', input, maxBuffer: 1 << 30, stdio: 'pipe' });
}

/** Takes an even sample of the small files, and adds large ones up to the image's size. */
function chooseFiles(): string[] {
  const lines = run('find', ['/usr', '-type', 'f', '-links', '1', '-printf', '%p\\t%s\\n']).trim().split('\n');
  const files = lines.sort().map((line) => ({ path: line.split('\t')[0] ?? '', size: Number(line.split('\t')[1]) }));
  const small = files.filter(({ size }) => size < LARGE_FILE_BYTES);
  const step = Math.max(1, Math.floor(small.length / FILES));
  const chosen = small.filter((_, index) => Math.floor(index / 100) % step === 0).slice(0, FILES);
  let bytes = chosen.reduce((sum, { size }) => sum + size, 0);
  for (const file of files) {
    if (file.size < LARGE_FILE_BYTES || bytes + file.size > BYTES) continue;
    chosen.push(file);
    bytes += file.size;
  }
  console.log(`# ${chosen.length} files, ${Math.round(bytes / 1e6)} MB`);
  return chosen.map(({ path }) => path).sort();
}

function makeLayers(paths: readonly string[], count: number) {
  return Array.from({ length: count }, (_, index) => {
    const file = join(dir, `${index + 1}-of-${count}.tar.gz`);
    if (!existsSync(`${file}.id`)) {
      const own = paths.slice((paths.length * index) / count, (paths.length * (index + 1)) / count);
      run('tar', ['--create', '--gzip', '--verbatim-files-from', '--files-from=-', '--file', file], own.join('\n'));
      writeFileSync(`${file}.id`, digestOf(gunzipSync(readFileSync(file))));
    }
    return { packed: readFileSync(file), diffId: readFileSync(`${file}.id`, 'utf8') };
  });
}

mkdirSync(dir, { recursive: true });
printHeader('a cold pull of a large image');
const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
const registry = await DockerRegistry.start(join(scratch, 'registry'));
/** Each pull has a new store. They are all deleted at the end, because ext4 creates files slowly after a deletion. */
const stops: (() => Promise<unknown>)[] = [() => registry.stop()];

function time(program: string, words: readonly string[]): number {
  run('sync', []);
  const startedMs = performance.now();
  run(program, words);
  return (performance.now() - startedMs) / 1000;
}

async function pullWithAgent(image: string): Promise<number> {
  const cluster = await startCluster({ agents: 1 });
  stops.push(() => cluster.stop());
  return time(process.execPath, [mesoctlPath, 'image', 'pull', image, '--master', cluster.master.address]);
}

async function pullWithContainerd(image: string): Promise<number> {
  const cwd = mkdtempSync(join(scratch, 'containerd-'));
  const [socket, config] = [join(cwd, 'socket'), join(cwd, 'config.toml')];
  writeFileSync(
    config,
    'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]',
  );
  const places = ['--root', join(cwd, 'root'), '--state', join(cwd, 'state'), '--address', socket];
  const daemon = spawn('containerd', ['--config', config, ...places], { stdio: 'ignore' });
  try {
    await until('containerd listens', () => existsSync(socket));
    return time('ctr', ['--address', socket, 'image', 'pull', '--plain-http', image]);
  } finally {
    if (daemon.kill()) await once(daemon, 'exit');
  }
}

try {
  const paths = chooseFiles();
  for (const count of LAYER_COUNTS) await registry.putImage(`layers-${count}`, makeLayers(paths, count));
  for (const count of LAYER_COUNTS) {
    const image = `${registry.name}/layers-${count}:latest`;
    const [ours, theirs]: [number[], number[]] = [[], []];
    for (let round = 0; round < rounds; round++) {
      ours.push(await pullWithAgent(image));
      if (!values['without-peer']) theirs.push(await pullWithContainerd(image));
    }
    const label = `Time to pull an image with ${count === 1 ? 'one layer' : `${count} layers`}, s`;
    for (const seconds of ours) recordFigures({ [label]: seconds });
    for (const seconds of theirs) recordFigures({ [label]: seconds }, 'containerd');
    printRuns(`layers: ${count}, mesoctl`, ours, 's');
    if (theirs.length === 0) continue;
    printRuns(`layers: ${count}, containerd`, theirs, 's');
    console.log(`ratio of the medians: ${(quantile(ours, 0.5) / quantile(theirs, 0.5)).toFixed(2)}`);
  }
} finally {
  for (const stop of stops) await stop();
  rmSync(scratch, { recursive: true, force: true });
}
