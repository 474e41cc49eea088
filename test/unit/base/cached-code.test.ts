import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Script } from 'node:vm';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CachedCodeLoader } from '../../../src/base/system/cached-code.js';

let root: string;
let dist: string;
let home: string;
let cacheFile: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'mesoctl-code-'));
  [dist, home] = [join(root, 'dist'), join(root, 'home')];
  cacheFile = join(dist, '.code-cache/list.code');
  for (const directory of [dist, home]) mkdirSync(directory, { mode: 0o755 });
  writeFileSync(join(dist, 'list.cjs'), `exports.run = (name) => require(name).value;`);
  writeFileSync(join(dist, 'chunk-a.cjs'), `exports.value = 'a1';`);
  writeFileSync(join(dist, 'chunk-b.cjs'), `exports.value = 'b1';`);
});

afterEach(() => {
  vi.restoreAllMocks();
  rmSync(root, { recursive: true });
});

/** Runs the entry point as a new process would. Returns its result, and whether each of its two files came from a cache. */
function run({ chunk = 'a', env = { HOME: home } as NodeJS.ProcessEnv, isComplete = true } = {}) {
  const runs = vi.spyOn(Script.prototype, 'runInThisContext').mockClear();
  const loader = new CachedCodeLoader(dist, env);
  const value = (loader.load('list.cjs') as { run(name: string): string }).run(`./chunk-${chunk}.cjs`);
  loader.save({ isComplete });
  return [value, ...runs.mock.contexts.map((script) => (script as Script).cachedDataRejected === false)];
}

const [COMPILED, CACHED] = [
  ['a1', false, false],
  ['a1', true, true],
];

/** The test's user cannot give a directory away, but one that everyone can write counts as another's too. */
const giveProgramAway = () => chmodSync(dist, 0o777);

it('the first run writes the cache into the program, and later runs only read it', () => {
  expect(run()).toEqual(COMPILED);
  const { ino } = statSync(cacheFile);
  expect(run()).toEqual(CACHED);
  expect(statSync(cacheFile).ino).toBe(ino);
  expect(readdirSync(join(dist, '.code-cache'))).toEqual(['list.code']);
  expect(readdirSync(home)).toEqual([]);
});

it('a changed source of the same length is compiled again', () => {
  run();
  writeFileSync(join(dist, 'chunk-a.cjs'), `exports.value = 'a2';`);
  expect(run()).toEqual(['a2', true, false]);
  expect(run()).toEqual(['a2', true, true]);
});

it('a cache keeps the files of other runs, until they are removed from the program', () => {
  run();
  expect(run({ chunk: 'b' })).toEqual(['b1', true, false]);
  expect(run()).toEqual(CACHED);
  rmSync(join(dist, 'chunk-b.cjs'));
  writeFileSync(join(dist, 'chunk-a.cjs'), `exports.value = 'a2';`);
  run();
  expect(readFileSync(cacheFile, 'latin1').split('\n')[0]).not.toContain('chunk-b');
});

it("the first successful run replaces a failed run's cache", () => {
  run({ isComplete: false });
  const written = readFileSync(cacheFile);
  expect(run({ isComplete: false })).toEqual(CACHED);
  expect(readFileSync(cacheFile)).toEqual(written);
  run();
  expect(readFileSync(cacheFile)).not.toEqual(written);
});

it.each([
  ['empty', () => Buffer.alloc(0)],
  ['cut off', (bytes: Buffer) => bytes.subarray(0, -9)],
  ['changed in its code', (bytes: Buffer) => bytes.fill('x', bytes.lastIndexOf('a1'), bytes.lastIndexOf('a1') + 1)],
  ['of another format', () => Buffer.from('{"files":[7]}\n')],
])('a cache that is %s is not used, and is repaired', (_, damage) => {
  run();
  writeFileSync(cacheFile, damage(readFileSync(cacheFile)));
  expect(run()).toEqual(['a1', expect.any(Boolean), false]);
  expect(run()).toEqual(CACHED);
});

function giveAway(path: string): void {
  if (process.geteuid?.() === 0) chownSync(path, 1, 1);
  else vi.spyOn(process as { geteuid(): number }, 'geteuid').mockReturnValue(statSync(path).uid + 1);
}

function replaceByLink(path: string): void {
  renameSync(path, join(root, 'target'));
  symlinkSync(join(root, 'target'), path);
}

it.each(
  Object.entries({
    'its group can write': (path: string) => chmodSync(path, 0o775),
    'everyone can write': (path: string) => chmodSync(path, 0o757),
    'another user owns': giveAway,
    'is a symbolic link': replaceByLink,
  }).flatMap(([name, change]) => ['.code-cache', '.code-cache/list.code'].map((path) => ({ change, name, path }))),
)('a cache is not loaded from a $path that $name', ({ change, path }) => {
  run();
  change(join(dist, path));
  expect(run()).toEqual(COMPILED);
});

it("a user who does not own the program reads its cache, and adds to it in the user's own", () => {
  run();
  const shared = readFileSync(cacheFile);
  giveProgramAway();
  expect(run()).toEqual(CACHED);
  expect(readdirSync(home)).toEqual([]);
  run({ chunk: 'b' });
  expect([run(), run({ chunk: 'b' })]).toEqual([CACHED, ['b1', true, true]]);
  expect(readdirSync(join(home, '.cache/mesoctl'))).toEqual([expect.stringMatching(/^code-/)]);
  expect(readFileSync(cacheFile)).toEqual(shared);
});

it("a user's cache is not loaded through a replaced parent directory", () => {
  giveProgramAway();
  run();
  replaceByLink(join(home, '.cache/mesoctl'));
  expect(run()).toEqual(COMPILED);
});

it("a task's sandbox gets no cache", () => {
  giveProgramAway();
  run({ env: { HOME: home, MESOS_SANDBOX: home } });
  expect(readdirSync(home)).toEqual([]);
});

it('XDG_CACHE_HOME replaces the home directory', () => {
  giveProgramAway();
  const env = { HOME: home, XDG_CACHE_HOME: root };
  expect([run({ env }), run({ env })]).toEqual([COMPILED, CACHED]);
  expect([existsSync(join(root, 'mesoctl')), readdirSync(home)]).toEqual([true, []]);
});

it.each([
  ['is missing', () => rmSync(home, { recursive: true })],
  ['is shared, like /tmp', () => chmodSync(home, 0o1777)],
  ["is another user's", () => giveAway(home)],
  ['has a file in place of .cache', () => writeFileSync(join(home, '.cache'), '')],
])('if the home directory %s, the program runs without a cache', (_, change) => {
  giveProgramAway();
  change();
  expect([run(), run()]).toEqual([COMPILED, COMPILED]);
});
