/** Which roles may use the cached images and layers that were pulled with credentials. */
import { randomUUID } from 'node:crypto';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ImageProvisioner } from '../../../src/runtime/provision/images.js';
import { digestOf, type FakeImage, FakeRegistry, OCI } from '../../unit/images/fake-registry.js';
import { base, createScratchPerTest, failure, inStore, never, open, upper } from './store-fixture.js';

createScratchPerTest();

const AUTH = Buffer.from('bob:secret').toString('base64');
const REFUSED = failure(/is private or does not exist/);

let registry: FakeRegistry;
let images: ImageProvisioner;
let image: FakeImage;

const reopen = () => open({ registry: `http://${registry.name}` });
const login = () => JSON.stringify({ auths: { [registry.name]: { auth: AUTH } } });
const layerRequests = () => registry.asked.filter((line) => line.includes(image.layers[0]?.digest ?? '')).length;

function pull(name: string, role: string | undefined, dockerConfig?: string, cached = true) {
  return images.pull({ name, roles: role === undefined ? [] : [role], dockerConfig, cached }, never);
}

beforeEach(async () => {
  registry = await FakeRegistry.start();
  image = registry.putImage('private/app', '1', [base, upper]);
  registry.guard = ({ headers, url = '' }, response) => {
    const isRefused = url.startsWith('/v2/private/') && headers.authorization !== `Basic ${AUTH}`;
    if (isRefused) response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
    return isRefused;
  };
  images = await reopen();
});
afterEach(() => registry.close());

test.each(['tag', 'digest'])('another role cannot use a private image by %s, also after a restart', async (kind) => {
  const name = kind === 'tag' ? 'private/app:1' : `private/app@${image.digest}`;
  await pull(name, 'b', login());
  await expect(pull(name, 'a')).rejects.toEqual(REFUSED);
  images = await reopen();
  for (const isVolume of [false, true])
    await expect(
      images.provide({ containerId: randomUUID(), name, isVolume, roles: ['a'], cached: true }, never),
    ).rejects.toEqual(REFUSED);
  registry.close();
  expect(await pull(name, 'b')).toMatchObject({ digest: image.digest, owners: ['b'] });
});

test('a role to which the registry grants the manifest becomes an owner without downloading layers', async () => {
  await pull('private/app:1', 'b', login());
  const before = layerRequests();
  expect(await pull('private/app:1', 'c', login())).toMatchObject({ owners: ['b', 'c'] });
  expect(layerRequests()).toBe(before);
});

test('concurrent pulls succeed only for the roles that have credentials', async () => {
  const results = await Promise.allSettled([
    pull('private/app:1', 'b', login()),
    pull('private/app:1', 'a'),
    pull('private/app:1', 'c', login()),
  ]);
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
  expect((await images.list())[0]?.owners?.toSorted()).toEqual(['b', 'c']);
});

test('a pull with credentials and without a role gives the image to no role', async () => {
  await pull('private/app:1', undefined, login());
  await expect(pull('private/app:1', 'a')).rejects.toEqual(REFUSED);
});

test('a public image loses its owners with an anonymous pull, and gains none afterwards', async () => {
  registry.putImage('public/app', '1', [base]);
  expect((await pull('public/app:1', 'b', login())).owners).toEqual(['b']);
  expect((await pull('public/app:1', 'a')).owners).toBeUndefined();
  expect((await pull('public/app:1', 'b', login(), false)).owners).toBeUndefined();
});

test('a manifest in another repository gets a private layer only if that repository has it', async () => {
  await pull('private/app:1', 'b', login());
  registry.putBlob('public/copy', image.config.bytes);
  registry.putManifest('public/copy', '1', image.manifest);
  await expect(pull('public/copy:1', 'a')).rejects.toEqual(failure(/public\/copy/));
  for (const { bytes } of image.layers) registry.putBlob('public/copy', bytes);
  expect((await pull('public/copy:1', 'a')).digest).toBe(image.digest);
  expect(inStore('layers')).toHaveLength(2);
});

test("a role's private repositories share their layers", async () => {
  registry.putImage('private/other', '1', [base]);
  await pull('private/app:1', 'b', login());
  const before = layerRequests();
  await pull('private/other:1', 'b', login());
  expect(layerRequests()).toBe(before);
});

test('finds a cached tag by both of its digests, also after the tag has moved and after a restart', async () => {
  const platform = { os: 'linux', architecture: process.arch === 'x64' ? 'amd64' : process.arch };
  const manifests = [{ mediaType: `${OCI}.manifest.v1+json`, digest: image.digest, size: 1, platform }];
  const index = digestOf(registry.putManifest('private/app', '1', { manifests }, `${OCI}.index.v1+json`));
  await pull('private/app:1', 'b', login());
  expect(images.findCached({ name: 'private/app:1', roles: ['b'] })).toMatchObject({ digest: index });
  expect(images.findCached({ name: 'private/app:1', roles: ['a'] })).toBeUndefined();
  const moved = registry.putImage('private/app', '1', [base]);
  await pull('private/app:1', 'b', login(), false);
  registry.close();
  images = await reopen();
  expect(await pull(`private/app:1@${index}`, 'b')).toMatchObject({ digest: image.digest });
  expect(await pull(`private/app@${moved.digest}`, 'b')).toMatchObject({ digest: moved.digest });
  await expect(pull(`private/other@${index}`, 'b')).rejects.toEqual(failure(/cannot be pulled/));
});

test('the tag in a pinned name counts only for the role that wrote it', async () => {
  const { digest } = registry.putImage('public/app', 'old', [base]);
  await pull(`public/app:1@${digest}`, 'a');
  const digestFor = (role: string) => images.findCached({ name: 'public/app:1', roles: [role] })?.digest;
  expect([digestFor('a'), digestFor('b')]).toEqual([digest, undefined]);
  expect(await images.prune(['public/app:1'])).toEqual([]);
});
