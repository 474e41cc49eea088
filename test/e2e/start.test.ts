/** Tests that the program uses its V8 code cache to start quickly, and also starts without the cache. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { findCommandId } from '../../src/cli/known-config.js';
import { freePorts } from '../harness/cluster.mjs';
import { projectRoot } from '../harness/process.mjs';

/** A copy of the program with the layout of an installed package. */
let home: string;
beforeAll(() => {
  home = mkdtempSync(join(tmpdir(), 'mesoctl-start-'));
  const filter = (path: string) => !['dist/test', 'dist/.code-cache'].includes(relative(projectRoot, path));
  for (const name of ['bin', 'dist', 'package.json', 'oclif.manifest.json'])
    cpSync(join(projectRoot, name), join(home, name), { recursive: true, filter });
  symlinkSync(join(projectRoot, 'node_modules'), join(home, 'node_modules'));
});
afterAll(() => rmSync(home, { recursive: true }));

/** Prints which built-in modules were loaded, and for each file its source's size and whether V8 took its code from a cache. */
const PROBE = `
  const vm = require('node:vm');
  const { Script } = vm;
  const { runInThisContext } = Script.prototype;
  const isCached = [];
  const sizes = [];
  vm.Script = new Proxy(Script, { construct: (_, args) => (sizes.push(args[0].length), new Script(...args)) });
  Script.prototype.runInThisContext = function () {
    isCached.push(this.cachedDataRejected === false);
    return runInThisContext.call(this);
  };
  process.on('exit', () => console.error('\\n' + JSON.stringify({ isCached, sizes, builtins: process.moduleLoadList })));`;

interface Start {
  readonly stdout: string;
  readonly isCached: ReadonlySet<boolean>;
  readonly sizes: readonly number[];
  readonly builtins: readonly string[];
}

function runNode(args: readonly string[]): Start {
  const probe = join(home, 'cache-probe.cjs');
  writeFileSync(probe, PROBE);
  const { stdout, stderr } = spawnSync(process.execPath, ['-r', probe, ...args], {
    encoding: 'utf8',
    env: { HOME: home },
  });
  const { builtins, isCached, sizes } = JSON.parse(stderr.trimEnd().split('\n').at(-1) ?? '');
  return { stdout, isCached: new Set(isCached), sizes, builtins };
}

const start = (...args: readonly string[]) => runNode([join(home, 'bin/run.js'), ...args]);
const [NONE, ALL] = [new Set([false]), new Set([true])];

it('the first run of a command writes the code cache that the second uses, without loading unused built-in modules', async () => {
  const [port] = await freePorts(1);
  for (const noun of ['task', 'app']) {
    const list = () => start(noun, 'list', '--master', `127.0.0.1:${port}`, '--timeout', '100ms');
    expect(list().isCached).toContain(false);
    const { builtins, isCached } = list();
    expect(isCached).toEqual(ALL);
    expect(builtins).toContain('NativeModule http');
    for (const unused of ['tls', 'crypto', 'readline', 'child_process'])
      expect(builtins).not.toContain(`NativeModule ${unused}`);
  }
});

// One careless import can add hundreds of kilobytes, such as the validators of all calls with their regular expression engine.
it.each(['app', 'task', 'agent', 'job', 'project', 'problem'])('%s list loads at most 1.6 MB of code', async (noun) => {
  const [port] = await freePorts(1);
  const { builtins, sizes } = start(noun, 'list', '--master', `127.0.0.1:${port}`, '--timeout', '100ms');
  const total = sizes.reduce((sum, size) => sum + size, 0);
  expect(builtins).toContain('NativeModule http');
  expect(total).toBeGreaterThan(500_000);
  expect(total).toBeLessThan(1_600_000);
});

it('a worker thread and the services process use the code cache of their first start, whatever their heap limits', () => {
  const load = (name: string, ...flags: readonly string[]) => {
    // A worker stops with an error outside its daemon, so its top level is not run.
    const skip = `require('node:vm').Script.prototype.runInThisContext = ((run) => function () {
      run.call(this);
      return () => undefined;
    })(require('node:vm').Script.prototype.runInThisContext);
    import(process.argv[1]);`;
    return runNode([...flags, '-e', skip, join(home, `dist/${name}.js`)]).isCached;
  };
  expect([load('raft/node/raft-worker'), load('raft/node/raft-worker')]).toEqual([NONE, ALL]);
  expect(load('services/services-worker', '--max-old-space-size=3000')).toEqual(NONE);
  expect(load('services/services-worker', '--max-old-space-size=6000', '--max-semi-space-size=32')).toEqual(ALL);
});

it("a command that changes V8's flags leaves a code cache that the next command can use", () => {
  rmSync(join(home, 'dist/.code-cache'), { recursive: true, force: true });
  // The command changes a flag before it rejects the address.
  start('emulate', '--master', 'no:address');
  expect(start('--version').isCached).toEqual(ALL);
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
