/** Tests that the program uses its V8 code cache to start quickly, and also starts without the cache. */
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { findCommandId } from '../../src/cli/known-config.js';
import { freePorts } from '../harness/cluster.mjs';
import { projectRoot } from '../harness/process.mjs';

/** A copy of the program with the layout of an installed package. */
let home: string;
beforeAll(() => {
  home = mkdtempSync(join(tmpdir(), 'mesoctl-start-'));
  const filter = (path: string) => !path.startsWith(join(projectRoot, 'dist/test'));
  for (const name of ['bin', 'dist', 'package.json', 'oclif.manifest.json'])
    cpSync(join(projectRoot, name), join(home, name), { recursive: true, filter });
  symlinkSync(join(projectRoot, 'node_modules'), join(home, 'node_modules'));
});
afterAll(() => rmSync(home, { recursive: true }));

/** A script that prints the code cache result of each file: false if accepted, true if rejected, null if missing. */
const COUNTING = `
  const { scripts, start } = await import(process.argv[1]);
  process.on('exit', () => console.error(JSON.stringify([...scripts.values()].map((one) => one.cachedDataRejected ?? null))));
  process.argv.splice(1, 1, 'mesoctl', 'task', 'list', '--help');
  await start();`;

function start(): { readonly help: string; readonly refused: ReadonlySet<boolean | null> } {
  const args = ['--input-type=module', '-e', COUNTING, join(home, 'dist/cli/start.cjs')];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  return { help: stdout.split('\n', 1)[0] ?? '', refused: new Set(JSON.parse(stderr)) };
}

it('the CLI starts with a valid, a corrupt or a missing V8 code cache', () => {
  const help = 'List tasks: problems first, then newest.';
  expect(start()).toEqual({ help, refused: new Set([false]) });
  const kept = readdirSync(join(home, 'dist'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.code'),
  );
  for (const name of kept) writeFileSync(join(home, 'dist', name), 'of another version');
  expect(start()).toEqual({ help, refused: new Set([true]) });
  for (const name of kept) rmSync(join(home, 'dist', name));
  expect(start()).toEqual({ help, refused: new Set([null]) });
});

it('V8 accepts the code cache of a worker thread and of the services process', () => {
  const script = `
    const { Script } = await import('node:vm');
    Script.prototype.runInThisContext = function () {
      console.log(this.cachedDataRejected);
      return () => undefined;
    };
    await import(process.argv[1]);`;
  const isRejected = (name: string, ...flags: readonly string[]) => {
    const args = [...flags, '--input-type=module', '-e', script, join(projectRoot, `dist/${name}.js`)];
    return spawnSync(process.execPath, args, { encoding: 'utf8' }).stdout;
  };
  expect(isRejected('raft/node/raft-worker')).toBe('false\n');
  expect(isRejected('services/services-worker', '--max-old-space-size=6000', '--max-semi-space-size=32')).toBe(
    'false\n',
  );
});

it('app list has a code cache for every file, and contacts a master without loading unused built-in modules', async () => {
  const script = `
    const { scripts, start } = await import(process.argv[1]);
    const uncached = () => [...scripts].filter(([, one]) => one.cachedDataRejected !== false).map(([path]) => path);
    process.on('exit', () => console.log(JSON.stringify({ uncached: uncached(), builtins: process.moduleLoadList })));
    process.argv.splice(1, 1, 'mesoctl', 'app', 'list', '--master', '127.0.0.1:' + process.env.PORT, '--timeout', '100ms');
    await start();`;
  const args = ['--input-type=module', '-e', script, join(projectRoot, 'dist/cli/start.cjs')];
  const [port] = await freePorts(1);
  const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8', env: { HOME: home, PORT: `${port}` } });
  const { builtins, uncached } = JSON.parse(stdout);
  expect(uncached).toEqual([]);
  expect(builtins).toContain('NativeModule http');
  expect(builtins).not.toContain('NativeModule tls');
  expect(builtins).not.toContain('NativeModule readline');
  expect(builtins).not.toContain('NativeModule child_process');
});

it('every command of the manifest is found by its file, and other words are not', () => {
  const ids = Object.keys(JSON.parse(readFileSync(join(projectRoot, 'oclif.manifest.json'), 'utf8')).commands);
  expect(ids.map((id) => findCommandId(projectRoot, [...id.split(':'), 'list']))).toEqual(ids);
  for (const argv of [[], ['app'], ['app', 'lits'], ['help', 'app', 'list'], ['app/list'], ['..', 'cli', 'main']])
    expect(findCommandId(projectRoot, argv)).toBeUndefined();
});

it('a command runs without reading the manifest', () => {
  const manifest = join(home, 'oclif.manifest.json');
  renameSync(manifest, `${manifest}.away`);
  onTestFinished(() => renameSync(`${manifest}.away`, manifest));
  const options = { encoding: 'utf8', env: { HOME: home } } as const;
  const { status, stderr } = spawnSync(process.execPath, [join(home, 'bin/run.js'), 'app', 'list', 'extra'], options);
  expect(stderr).toContain('unexpected argument: extra');
  expect(status).toBe(2);
});

it('the services bundle is ASCII, and has only the English messages of zod', () => {
  const text = readFileSync(join(projectRoot, 'dist/services/services-worker.cjs'), 'utf8');
  expect(Buffer.byteLength(text)).toBe(text.length);
  expect(new Set(text.match(/(?<=zod\/v4\/locales\/)\w+/g))).toEqual(new Set(['en']));
});

it('a master gets the heap limit of its launcher unless NODE_OPTIONS sets one, and can still use the code cache', () => {
  const probe = join(home, 'probe.cjs');
  const figures = '[v8.getHeapStatistics().heap_size_limit / 2 ** 20, v8.cachedDataVersionTag()]';
  writeFileSync(
    probe,
    `const v8 = require('v8'); process.on('exit', () => console.error(JSON.stringify(${figures})));`,
  );
  const launcher = join(home, 'mesoctl');
  symlinkSync(join(projectRoot, 'bin/run.js'), launcher);
  const { PATH } = process.env;
  const run = (command: string, args: readonly string[], options = ''): number[] => {
    const env = { PATH, NODE_OPTIONS: `--require ${probe} ${options}` };
    return JSON.parse(spawnSync(command, args, { env, encoding: 'utf8' }).stderr);
  };
  const [limit] = run('sh', ['-c', '. "$0"; node $(heap_flags) -e 0', join(projectRoot, 'bin/heap-flags.sh')]);
  const [, defaultCacheTag] = run('node', ['-e', '0']);
  const args = ['master', 'start', '--help'];
  expect(run(launcher, args)).toEqual([limit, defaultCacheTag]);
  // The young generation consists of three semi-spaces.
  expect(run(launcher, args, '--max-old-space-size=300 --max-semi-space-size=2')[0]).toBe(306);
});

it('the npm package restarts a master with heap flags that its children do not inherit', () => {
  const probe = join(home, 'restart.cjs');
  writeFileSync(
    probe,
    `process.constrainedMemory = () => 600 * 2 ** 20;
    const limitMib = require('v8').getHeapStatistics().heap_size_limit / 2 ** 20;
    process.on('exit', () => console.error(limitMib, process.env.NODE_OPTIONS));`,
  );
  const entry = join(home, 'bin/mesoctl.js');
  cpSync(join(projectRoot, 'packaging/npm-bin.cjs'), entry);
  const env = { NODE_OPTIONS: `--require ${probe} --max-semi-space-size=2` };
  expect(spawnSync(process.execPath, [entry, 'master', 'start', '--help'], { env, encoding: 'utf8' })).toMatchObject({
    status: 0,
    stderr: `306 ${env.NODE_OPTIONS}\n`,
  });
});
