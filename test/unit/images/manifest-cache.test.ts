/** Docker Hub counts a GET of a manifest as a pull, but not a HEAD: https://docs.docker.com/docker-hub/usage/pulls/ */
import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { isRateLimited } from '../../../src/runtime/provision/image-source.js';
import { ManifestCache } from '../../../src/runtime/provision/registry/manifest-cache.js';
import { digestOf, FakeRegistry } from './fake-registry.js';

let registry: FakeRegistry;
let manifestCacheDir: string;
let digest: string;

const resolve = (name = 'shop/web:1') => registry.open(name, { manifestCacheDir }).resolve(AbortSignal.timeout(60_000));
const countDownloads = () => registry.asked.filter((line) => /^GET .*\/manifests\//.test(line)).length;
const cachedFiles = () => readdirSync(manifestCacheDir).map((name) => join(manifestCacheDir, name));

function answerWith(status: number, headers = {}, method?: string): void {
  registry.guard = (request, response) => {
    if (method !== undefined && request.method !== method) return false;
    response.writeHead(status, headers).end();
    return true;
  };
}

beforeEach(async () => {
  registry = await FakeRegistry.start();
  manifestCacheDir = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
  ({ digest } = registry.putImage('shop/web', '1'));
  await resolve();
});

afterEach(() => {
  registry.close();
  rmSync(manifestCacheDir, { recursive: true });
});

it('downloads a manifest once, until its tag moves', async () => {
  for (const name of ['shop/web:1', `shop/web@${digest}`]) expect((await resolve(name)).digest).toBe(digest);
  expect(countDownloads()).toBe(1);
  const moved = registry.putImage('shop/web', '1', ['new']);
  expect([(await resolve()).digest, countDownloads()]).toEqual([moved.digest, 2]);
});

it.each([
  ['refuses HEAD', 405],
  ['names no digest', 200],
])('downloads it again from a registry that %s', async (_, status) => {
  answerWith(status, {}, 'HEAD');
  expect([(await resolve()).digest, countDownloads()]).toEqual([digest, 2]);
});

it('replaces a damaged copy', async () => {
  for (const path of cachedFiles()) writeFileSync(path, '{');
  await resolve();
  expect([(await resolve()).digest, countDownloads()]).toEqual([digest, 2]);
});

it('does not answer for a digest that the registry has deleted', async () => {
  registry.answer(`/v2/shop/web/manifests/${digest}`, (_, response) => response.writeHead(404).end());
  await expect(resolve(`shop/web@${digest}`)).rejects.toThrow('not found');
});

it('does not give a manifest to another repository that names its digest', async () => {
  const own = registry.putImage('ads/web', '1', ['other']);
  await resolve('ads/web:1');
  answerWith(200, { 'docker-content-digest': digest }, 'HEAD');
  expect((await resolve('ads/web:1')).digest).toBe(own.digest);
});

it.each([
  [429, true],
  [503, false],
])('status %i is a rate limit: %s', async (status, expected) => {
  answerWith(status, { 'retry-after': '3600' });
  expect(await resolve().catch(isRateLimited)).toBe(expected);
});

it('evicts the least recently used manifest', async () => {
  const cache = new ManifestCache(manifestCacheDir, 'repository', 2);
  for (const path of cachedFiles()) rmSync(path);
  for (const text of ['a', 'b']) await cache.write(Buffer.from(text));
  for (const path of cachedFiles()) utimesSync(path, 1, 1);
  await cache.read(digestOf('a'));
  await cache.write(Buffer.from('c'));
  const kept = await Promise.all(['a', 'b', 'c'].map((text) => cache.read(digestOf(text))));
  expect(kept.map((bytes) => bytes?.toString())).toEqual(['a', undefined, 'c']);
});
