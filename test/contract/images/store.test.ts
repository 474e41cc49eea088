/** The image store of an agent with its real pull processes. test/containers/image-store.test.ts has the cases that need root. */
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { tar } from '../../unit/fetcher/archives.js';
import { FakeRegistry } from '../../unit/images/fake-registry.js';
import { savedFiles } from './saved-image.js';
import {
  app,
  base,
  createScratchPerTest,
  ENDED,
  failure,
  inStore,
  LIVES,
  never,
  open,
  request,
  save,
  scratch,
  upper,
} from './store-fixture.js';

createScratchPerTest();

describe('an image', () => {
  test('shares layers, and is pruned with its unshared layers once it is unused', async () => {
    const other = tar([{ path: 'other', data: 'other' }]);
    save('app', app);
    save('other', { layers: [base, other] });
    save('kept', { layers: [tar([{ path: 'kept', data: 'kept' }])] });
    const images = await open({ excludedImages: ['kept'] });
    for (const name of ['app', 'kept']) await images.pull({ name, cached: true }, never);
    await images.provide(request('c1', 'other'), never);
    expect(inStore('layers')).toHaveLength(4);
    const gone = await images.prune([]);
    expect(gone.map(({ names }) => names)).toEqual([['app']]);
    expect(inStore('layers')).toHaveLength(3);
    expect((await images.list()).map(({ containers, names }) => [names, containers])).toEqual([
      [['kept'], []],
      [['other'], ['c1']],
    ]);
    await images.release('c1');
    expect(await images.prune(['other'])).toEqual([]);
    expect(await images.prune([])).toMatchObject([{ names: ['other'], createdAtMs: Date.UTC(2024, 0, 2, 3, 4, 5) }]);
    expect([inStore('layers').length, inStore('staging')]).toEqual([1, []]);
    await vi.waitFor(() => expect(inStore('trash')).toEqual([]), { timeout: 60_000 });
  });

  test('is pulled again if a task disables caching, and the old version stays while in use', async () => {
    save('app', { layers: [base] });
    const images = await open();
    const old = await images.provide(request('c1', 'app'), never);
    save('app', app);
    expect((await images.provide(request('c2', 'app'), never)).digest).toBe(old.digest);
    expect((await images.provide(request('c3', 'app', false), never)).digest).not.toBe(old.digest);
    expect((await images.provide(request('c4', 'app'), never)).digest).not.toBe(old.digest);
    await images.prune([]);
    expect((await images.list()).map(({ containers, names }) => [names, containers])).toEqual([
      [[], ['c1', 'c2']],
      [['app'], ['c3', 'c4']],
    ]);
  });

  test('stays attached only to the containers that survive an agent restart', async () => {
    save('app', app);
    const first = await open();
    const provided = await first.provide(request(LIVES, 'app'), never);
    await first.provide(request(ENDED, 'app'), never);
    mkdirSync(join(scratch, 'store/staging', randomUUID(), 'tree'), { recursive: true });
    mkdirSync(join(scratch, 'store/layers', 'a'.repeat(64), 'tree'), { recursive: true });
    // Unrelated files in these directories must survive recovery.
    const theirs = ['store/layers', 'store/staging', 'store/trash', 'work/provisioner/roots'].map((dir) =>
      join(scratch, dir, 'mine'),
    );
    for (const path of theirs) mkdirSync(path, { recursive: true });
    const second = await open({}, [LIVES, 'never had one']);
    expect(second.find(LIVES)).toEqual(provided);
    expect(second.find(ENDED)).toBeUndefined();
    expect(readdirSync(join(scratch, 'work/provisioner/roots'))).toEqual([LIVES, 'mine']);
    expect([inStore('staging'), inStore('layers').length]).toEqual([['mine'], 3]);
    await vi.waitFor(
      () => expect([...inStore('trash'), ...readdirSync(join(scratch, 'work/provisioner/trash'))]).toEqual(['mine']),
      {
        timeout: 60_000,
      },
    );
    expect(await second.prune([])).toEqual([]);
    expect(theirs.filter(existsSync)).toEqual(theirs);
  });

  test('is pulled again if the store was emptied externally', async () => {
    save('app', app);
    const images = await open();
    await images.provide(request('c1', 'app'), never);
    for (const hex of inStore('layers')) rmSync(join(scratch, 'store/layers', hex), { recursive: true });
    await images.provide(request('c2', 'app'), never);
    expect(inStore('layers')).toHaveLength(2);
    rmSync(join(scratch, 'store'), { recursive: true });
    await images.provide(request('c3', 'app'), never);
    await images.release('c3');
    expect([inStore('layers').length, inStore('staging'), inStore('uses')]).toEqual([2, [], []]);
    for (const dir of ['layers', 'staging']) rmSync(join(scratch, 'store', dir), { recursive: true });
    writeFileSync(join(scratch, 'store/staging'), '');
    await expect(images.provide(request('c4', 'app'), never)).rejects.toEqual(
      failure(/^image app cannot be stored: file already exists$/),
    );
  });

  test('is discarded if it was not flushed to disk before a reboot', async () => {
    save('app', app);
    await (await open()).pull({ name: 'app', cached: true }, never);
    expect(await (await open()).list()).toHaveLength(1);
    const file = join(scratch, 'store/images.json');
    writeFileSync(file, readFileSync(file, 'utf8').replace(/"unflushedIn":"[^"]*"/, '"unflushedIn":"an earlier one"'));
    expect(await (await open()).list()).toEqual([]);
    expect(inStore('layers')).toEqual([]);
  });

  test('survives low disk space if it is needed, and pruning if it is required', async () => {
    const needs = new Map<string, 'required' | 'spare'>();
    const images = await open({ diskHeadroom: 1, findNeeds: () => needs });
    for (const name of ['required', 'spare', 'unneeded'] as const) {
      save(name, { layers: [tar([{ path: name }])] });
      const { digest } = await images.pull({ name, cached: true }, never);
      if (name !== 'unneeded') needs.set(digest, name);
    }
    await images.freeDiskSpace();
    expect(await images.prune([])).toMatchObject([{ names: ['spare'] }]);
    expect(await images.list()).toMatchObject([{ names: ['required'] }]);
  });

  test('is evicted when disk space is low, unless it is in use', async () => {
    for (const name of ['one', 'two', 'three']) save(name, { layers: [tar([{ path: name }])] });
    const all = await open({ diskHeadroom: 1 });
    for (const name of ['one', 'two', 'three']) await all.provide(request(name, name), never);
    await all.release('one');
    await all.release('two');
    await all.freeDiskSpace();
    expect((await all.list()).map(({ names }) => names)).toEqual([['three']]);
  });

  test('leaves no files behind if a layer does not match its digest', async () => {
    const files = savedFiles({ app: { layers: [base, upper] } });
    const wrong = files.map((file) => (file.data === upper ? { ...file, data: base } : file));
    writeFileSync(join(scratch, 'archives/app.tar'), tar(wrong));
    const images = await open();
    await expect(images.provide(request('c1', 'app'), never)).rejects.toEqual(
      failure(/^image app has a layer diff ID mismatch/),
    );
    await expect(images.provide(request('c1', 'no/such'), never)).rejects.toEqual(
      failure(/^image no\/such not found in/),
    );
    expect([inStore('staging'), inStore('uses'), readdirSync(join(scratch, 'work/provisioner/roots'))]).toEqual([
      [],
      [],
      [],
    ]);
    expect(await images.list()).toEqual([]);
  });
});

describe('an archive', () => {
  test('may be compressed as a whole, and may have a layer with megabytes of padding', async () => {
    const padded = { layers: [Buffer.concat([base, Buffer.alloc(3 << 20)])] };
    writeFileSync(join(scratch, 'archives/app.tar'), gzipSync(tar(savedFiles({ app: padded }))));
    await (await open()).pull({ name: 'app', cached: false }, never);
    expect(inStore('layers')).toHaveLength(1);
  });

  test('has a large layer verified to its last byte', async () => {
    const data = randomBytes((20 << 20) + 1);
    const large = tar([{ path: 'large', data }]);
    const changed = tar([{ path: 'large', data: Buffer.from(data).fill(~(data.at(-1) ?? 0), data.length - 1) }]);
    const files = savedFiles({ app: { layers: [large] } });
    const wrong = files.map((file) => (file.data === large ? { ...file, data: changed } : file));
    const images = await open();
    writeFileSync(join(scratch, 'archives/app.tar'), tar(wrong));
    await expect(images.pull({ name: 'app', cached: false }, never)).rejects.toEqual(failure(/diff ID mismatch/));
    writeFileSync(join(scratch, 'archives/app.tar'), tar(files));
    await images.pull({ name: 'app', cached: false }, never);
    expect(readFileSync(join(scratch, 'store/layers', ...inStore('layers'), 'tree/large')).equals(data)).toBe(true);
  });
});

describe('an image pull', () => {
  let registry: FakeRegistry;

  beforeEach(async () => {
    registry = await FakeRegistry.start();
  });
  afterEach(() => registry.close());

  const asked = (what: string) => registry.asked.filter((line) => line.includes(what)).length;

  test('is shared by concurrent requests, and downloads a common layer only once', async () => {
    registry.putImage('app', 'latest', [base.toString(), upper.toString()]);
    registry.putImage('other', 'latest', [base.toString(), tar([{ path: 'other' }]).toString()]);
    const images = await open({ registry: `http://${registry.name}` });
    const seen: number[] = [];
    const onProgress = ({ bytes }: { readonly bytes: number }) => seen.push(bytes);
    const names = Array.from({ length: 20 }, (_, i) => (i % 4 === 0 ? 'other' : 'app'));
    const all = await Promise.all(
      names.map((name, i) => images.provide({ ...request(`c${i}`, name), onProgress }, never)),
    );
    expect(new Set(all.map(({ digest }) => digest)).size).toBe(2);
    expect([asked('/app/manifests/'), asked('/other/manifests/'), asked('/blobs/')]).toEqual([1, 1, 5]);
    expect(inStore('layers')).toHaveLength(3);
  });

  test('is cancelled when its last waiter aborts, and keeps completed layers for the next pull', async () => {
    // A layer appears on disk before the worker reports it. The worker downloads three layers at a time, so its request
    // for the fourth proves that the agent has received the report of the first.
    const uppers = ['a', 'b', 'c'].map((path) => tar([{ path }]));
    const image = registry.putImage('app', 'latest', [base, ...uppers].map(String));
    const slow = image.layers.slice(1).map(({ bytes, digest }) => ({ bytes, path: `/v2/app/blobs/${digest}` }));
    for (const { bytes, path } of slow)
      registry.answer(path, (_request, response) => {
        response.writeHead(200, { 'content-length': bytes.length }).flushHeaders();
      });
    const images = await open({ registry: `http://${registry.name}` });
    const [one, other] = [new AbortController(), new AbortController()];
    const waiting = [one, other].map(({ signal }, i) => images.provide(request(`c${i}`, 'app'), signal));
    const ends = waiting.map((pull) => pull.catch((error: unknown) => error));
    await vi.waitFor(() => expect(slow.map(({ path }) => asked(path))).toEqual([1, 1, 1]), { timeout: 60_000 });
    one.abort(new Error('killed'));
    expect(await ends[0]).toMatchObject({ message: 'killed' });
    await vi.waitFor(() => expect(inStore('layers')).toHaveLength(1), { timeout: 60_000 });
    other.abort(new Error('killed, too'));
    expect(await ends[1]).toMatchObject({ message: 'killed, too' });
    await vi.waitFor(() => expect(inStore('staging')).toEqual([]), { timeout: 60_000 });
    for (const { bytes, path } of slow) registry.serve(path, bytes);
    await images.provide(request('c3', 'app'), never);
    expect(asked(`/blobs/${image.layers[0]?.digest}`)).toBe(1);
  });

  test('reports a corrupt layer and discards it', async () => {
    const image = registry.putImage('app', 'latest', [base.toString()]);
    const { bytes = Buffer.alloc(0), digest = '' } = image.layers[0] ?? {};
    const images = await open({ registry: `http://${registry.name}` });
    const cases: readonly (readonly [served: Buffer, complaint: RegExp])[] = [
      // A different timestamp in the gzip header changes the digest but not the content.
      [Buffer.from(bytes).fill(1, 4, 5), /^image app has a layer digest mismatch: expected sha256:\w+, got sha256:/],
      [Buffer.concat([bytes.subarray(0, 40), Buffer.alloc(bytes.length - 40, 'x')]), /^image app has a layer/],
      [Buffer.alloc(bytes.length, 'x'), /^image app has a layer that cannot be unpacked/],
    ];
    for (const [served, complaint] of cases) {
      registry.serve(`/v2/app/blobs/${digest}`, served);
      const error = await images.provide(request('c1', 'app'), never).catch((thrown: unknown) => thrown);
      expect(error).toEqual(failure(complaint));
      expect([inStore('layers'), inStore('staging')]).toEqual([[], []]);
    }
  });
});
