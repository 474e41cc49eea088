/** The copy before a pause, on a real file system. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { cloneVolume, copyNameOf, packClone } from '../../src/runtime/volumes/transfer/clone-volume.js';
import { packVolume } from '../../src/runtime/volumes/transfer/pack-volume.js';
import { preCopyVolumes } from '../../src/runtime/volumes/transfer/pre-copy.js';
import { until } from '../harness/process.mjs';
import { WAIT } from './postgres.js';

const WRITE_MAPPED = `import mmap
file = open('mapped', 'r+b'); page = mmap.mmap(file.fileno(), 0)
page[0] = 49; print(flush=True); open('../go').read(); page[0] = 50; open('../done', 'w')`;

function createVolume(names: readonly string[]) {
  const root = fs.mkdtempSync(`${tmpdir()}/mesoctl-pre-copy-`);
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const [directory, cloneDir] = [fs.mkdtempSync(`${root}/`), fs.mkdtempSync(`${root}/`)];
  for (const name of names) fs.writeFileSync(`${directory}/${name}`, 'old');
  return { directory, cloneDir, excludedNames: [], user: undefined, hasReflinks: false, maxBytes: 1 << 20 };
}

it('copies only the changed files again, however they were changed', { timeout: 300_000 }, async () => {
  const part = createVolume(['same', 'written', 'backdated', 'replaced', 'deleted', 'linked', 'mapped']);
  const cwd = part.directory;
  await execa('mkfifo', ['../go', '../done'], { cwd });
  const mapper = execa('python3', ['-c', WRITE_MAPPED], { cwd });
  await once(mapper.stdout, 'data');
  await until('the files have settled', () => Date.now() - fs.statSync(`${cwd}/mapped`).ctimeMs > 2_100, WAIT);
  const copyOf = (name: string) => `${part.cloneDir}/${copyNameOf(fs.statSync(`${cwd}/${name}`, { bigint: true }))}`;
  // The mapped page is written again right after it has been copied.
  const onProgress = () => {
    if (fs.existsSync(copyOf('mapped')) && fs.existsSync(`${cwd}/../go`))
      execFileSync('sh', ['-ec', 'echo >../go; cat ../done; rm ../go'], { cwd });
  };
  expect(await preCopyVolumes({ parts: [part], settledAtMs: Date.now(), maxRecopyMs: 60_000 }, onProgress)).toBe(true);
  const copy = copyOf('same');
  fs.utimesSync(copy, 0, 0);
  await mapper;
  const changes = `printf new >written; touch -r backdated time; printf new >backdated; touch -r time backdated
    rm replaced deleted; printf new >replaced; ln linked link`;
  await execa('sh', ['-ec', changes], { cwd });
  cloneVolume(part);
  expect(Buffer.concat([...packClone(part.cloneDir)]).equals(Buffer.concat([...packVolume(part)]))).toBe(true);
  expect(fs.statSync(copy).mtimeMs).toBe(0);
});

it('keeps no copy of a recently changed file, and stops if such files take too long', {
  timeout: 300_000,
}, async () => {
  const settledAtMs = Date.now();
  const part = createVolume(['recent']);
  expect(await preCopyVolumes({ parts: [part], settledAtMs, maxRecopyMs: 60_000 }, () => undefined)).toBe(true);
  expect(fs.readdirSync(part.cloneDir)).toEqual(['pre-copies']);
  expect(await preCopyVolumes({ parts: [part], settledAtMs, maxRecopyMs: 0 }, () => undefined)).toBe(false);
});

it('continues if files disappear', { timeout: 300_000 }, async () => {
  const names = ['a', 'b', 'c'];
  const part = createVolume(names);
  const removeAll = () => {
    for (const name of names) fs.rmSync(`${part.directory}/${name}`, { force: true });
  };
  expect(await preCopyVolumes({ parts: [part], settledAtMs: Date.now(), maxRecopyMs: 60_000 }, removeAll)).toBe(true);
  expect(cloneVolume(part)).toEqual({ entries: 1, bytes: 0 });
});
