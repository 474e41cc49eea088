/** Image resolution against a fake registry: manifests, invalid images and mirrors. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { lacksPlatform } from '../../../src/runtime/provision/image-source.js';
import { ownPlatform } from '../../../src/runtime/provision/platform.js';
import { collect, descriptorOf, digestOf, FakeRegistry, OCI } from './fake-registry.js';

const { signal } = new AbortController();
const INDEX = `${OCI}.index.v1+json`;
const DOCKER = 'application/vnd.docker';
let registry: FakeRegistry;

beforeEach(async () => {
  registry = await FakeRegistry.start();
});
afterEach(() => {
  vi.unstubAllEnvs();
  registry.close();
});

const resolve = (name = 'shop/web:1', options = {}) => registry.open(name, options).resolve(signal);

describe('an image is resolved', () => {
  test('by its tag, with configuration and layers', async () => {
    const image = registry.putImage('shop/web', '1');
    const source = registry.open(`${registry.name}/shop/web:1`);
    const found = await source.resolve(signal);
    expect(found).toMatchObject({ digest: image.digest, config: image.config.bytes });
    expect(found.layers.map(({ diffId }) => diffId)).toEqual(image.diffIds);
    const layers = await Promise.all(found.layers.map((layer) => collect(source.openLayer(layer, signal))));
    expect(layers).toEqual(image.layers.map(({ bytes }) => bytes));
  });

  test('by its digest, even if the tag has moved', async () => {
    const { digest } = registry.putImage('shop/web', '1', ['old']);
    registry.putImage('shop/web', '1', ['new']);
    expect((await resolve(`shop/web:1@${digest}`)).digest).toBe(digest);
    expect((await resolve()).digest).not.toBe(digest);
  });

  test('as latest if it has no tag, from a Docker-format manifest', async () => {
    const { config, layers } = registry.putImage('shop/web', 'latest');
    const manifest = {
      config: descriptorOf(config, `${DOCKER}.container.image.v1+json`),
      layers: layers.map((layer) => descriptorOf(layer, `${DOCKER}.image.rootfs.diff.tar.gzip`)),
    };
    const text = registry.putManifest('shop/web', 'latest', manifest, `${DOCKER}.distribution.manifest.v2+json`);
    expect((await resolve('shop/web')).digest).toBe(digestOf(text));
  });

  test('for the host platform, including from a nested index', async () => {
    const { architecture } = ownPlatform();
    const [ours, foreign] = ['ours', 'foreign'].map((tag) => registry.putImage('shop/web', tag, [tag]));
    const entry = (image: typeof ours, platform?: object) => ({
      ...descriptorOf({ digest: image?.digest ?? '', bytes: Buffer.alloc(9) }, `${OCI}.manifest.v1+json`),
      platform,
    });
    const manifests = [
      entry(foreign, { os: 'linux', architecture: 'mips' }),
      entry(foreign, { os: 'unknown', architecture: 'unknown' }),
      entry(foreign, { os: { toString: 1 }, architecture: '\u001b[31m' }),
      entry(foreign),
      entry(foreign, { os: 'linux', architecture, variant: 'v99' }),
      entry(ours, { os: 'linux', architecture }),
    ];
    const inner = registry.putManifest('shop/web', 'inner', { manifests }, INDEX);
    expect((await resolve('shop/web:inner')).digest).toBe(ours?.digest);
    const described = descriptorOf({ digest: digestOf(inner), bytes: Buffer.from(inner) }, INDEX);
    const outer = { manifests: [{ ...described, platform: null }] };
    registry.putManifest('shop/web', 'outer', outer, INDEX);
    expect((await resolve('shop/web:outer')).digest).toBe(ours?.digest);
    const others = registry.putManifest('shop/web', 'others', { manifests: manifests.slice(0, 3) }, INDEX);
    expect(await resolve(`shop/web:others@${digestOf(others)}`).catch(lacksPlatform)).toBe(true);
    expect(await resolve('shop/web:others').catch(lacksPlatform)).toBe(false);
    await expect(resolve('shop/web:others')).rejects.toThrow(
      `has no manifest for this host's platform linux/${architecture}; available: linux/mips, unknown/unknown`,
    );
  });

  test('through the proxy in http_proxy', async () => {
    const { digest } = registry.putImage('shop/web', '1');
    const defaultRegistry = `http://${await FakeRegistry.nobody()}`;
    const proxied: string[] = [];
    registry.guard = (request) => {
      proxied.push(request.url ?? '');
      request.url = new URL(request.url ?? '').pathname;
      return false;
    };
    vi.stubEnv('no_proxy', '');
    vi.stubEnv('http_proxy', `http://${registry.name}`);
    expect((await resolve('shop/web:1', { defaultRegistry })).digest).toBe(digest);
    expect(proxied[0]).toBe(`${defaultRegistry}/v2/shop/web/manifests/1`);
  });
});

describe('image resolution fails', () => {
  test.each([
    ['1', 'with --pull'],
    ['2', 'check the image name'],
  ])('for a missing digest of the tag %s, and advises "%s"', async (tag, advice) => {
    registry.putImage('shop/web', '1');
    const remedy = expect.stringContaining(advice);
    await expect(resolve(`shop/web:${tag}@sha256:${'0'.repeat(64)}`)).rejects.toMatchObject({ remedy });
  });

  test('for an unknown tag, and lists the available tags', async () => {
    registry.serve('/v2/shop/web/tags/list', '{"name":"shop/web","tags":["1.8.1","1.8.2","bad tag"]}');
    await expect(resolve('shop/web:1.9')).rejects.toMatchObject({
      message: `not found (404) in ${registry.name}. The repository exists; similar tags: 1.8.2, 1.8.1`,
      remedy: 'check the tag: the closest match is shop/web:1.8.2',
    });
    await expect(resolve('shop/wep:1.9')).rejects.toMatchObject({ message: `not found (404) in ${registry.name}` });
  });

  test.each<[string, object, string]>([
    ['schema 1', { schemaVersion: 1, fsLayers: [] }, 'schema 1'],
    ['a manifest and an index at once', { manifests: [] }, 'malformed manifest'],
    ['neither', { layers: undefined }, 'malformed manifest'],
    [
      'a Helm chart',
      { config: { ...sample(), mediaType: 'application/vnd.cncf.helm.config.v1+json' } },
      'not a container image',
    ],
    ['a configuration without digest', { config: { ...sample(), digest: '../../etc' } }, 'malformed manifest'],
    [
      'a huge configuration',
      { config: { ...sample(), size: 2 ** 40 } },
      'configuration that is too large (1099511627776 bytes)',
    ],
    ['no layers', { layers: [] }, 'has 0 layers'],
    ['too many layers', { layers: Array.from({ length: 600 }, sampleLayer) }, 'has 600 layers'],
    [
      'an encrypted layer',
      { layers: [{ ...sampleLayer(), mediaType: `${OCI}.layer.v1.tar+encrypted` }] },
      'unsupported media type',
    ],
    ['a layer of negative size', { layers: [{ ...sampleLayer(), size: -1 }] }, 'malformed manifest'],
    ['more layers than are configured', { layers: [sampleLayer(), sampleLayer(), sampleLayer()] }, 'lists 2'],
  ])('for an unusable manifest: %s', async (_what, change, message) => {
    const { manifest } = registry.putImage('shop/web', '1');
    registry.putManifest('shop/web', '1', { ...manifest, ...change });
    await expect(resolve()).rejects.toThrow(message);
  });

  test('for corrupted or oversized content', async () => {
    const { config, digest } = registry.putImage('shop/web', '1');
    registry.serve(`/v2/shop/web/blobs/${config.digest}`, Buffer.alloc(config.bytes.length));
    await expect(resolve()).rejects.toThrow(`has a digest mismatch in ${registry.name}: expected ${config.digest}`);
    registry.serve(`/v2/shop/web/manifests/${digest}`, '{}');
    await expect(resolve(`shop/web@${digest}`)).rejects.toThrow(
      `has a digest mismatch in ${registry.name}: expected ${digest}`,
    );
    registry.serve('/v2/shop/web/manifests/1', 'no JSON');
    await expect(resolve()).rejects.toThrow('has a malformed manifest');
    registry.serve('/v2/shop/web/manifests/1', Buffer.alloc(5 << 20));
    await expect(resolve()).rejects.toThrow('exceeds 4194304 bytes');
  });

  test('for another operating system or an invalid configuration', async () => {
    for (const [text, message] of [
      ['{"os":"windows"}', 'is built for "windows", not for linux'],
      ['{"rootfs":{"diff_ids":["../x","y"]}}', 'has a malformed configuration'],
      ['', 'has a malformed configuration'],
    ] as const) {
      const { manifest } = registry.putImage('shop/web', '1');
      const config = registry.putBlob('shop/web', Buffer.from(text));
      registry.putManifest('shop/web', '1', { ...manifest, config: descriptorOf(config, `${OCI}.config.v1+json`) });
      await expect(resolve()).rejects.toThrow(message);
    }
  });

  test('if the registry is unreachable', async () => {
    const name = await FakeRegistry.nobody();
    await expect(resolve(`${name}/shop/web:1`)).rejects.toThrow(`cannot be pulled from ${name}: connection refused`);
  });
});

describe('mirrors', () => {
  let mirror: FakeRegistry;
  let nobody: string;
  beforeEach(async () => {
    nobody = await FakeRegistry.nobody();
    mirror = await FakeRegistry.start();
  });
  afterEach(() => mirror.close());

  const choice = () => ({ mirrors: { [registry.name]: [`http://${nobody}`, `http://${mirror.name}/cache`] } });

  test('are tried first for manifests and layers', async () => {
    const { digest, layers } = mirror.putImage('cache/shop/web', '1');
    const source = registry.open('shop/web:1', choice());
    const found = await source.resolve(signal);
    expect(found.digest).toBe(digest);
    expect(await collect(source.openLayer(found.layers[0] ?? { diffId: '' }, signal))).toEqual(layers[0]?.bytes);
    expect(registry.asked).toEqual([]);
  });

  test('fall back to the registry if a layer download is interrupted', async () => {
    const { layers } = registry.putImage('shop/web', '1', ['base'.repeat(1000)]);
    mirror.putImage('cache/shop/web', '1', ['base'.repeat(1000)]);
    const [layer] = layers;
    mirror.answer(`/v2/cache/shop/web/blobs/${layer?.digest}`, (request, response) => {
      if (request.headers.range !== undefined) response.writeHead(404).end();
      else response.write(layer?.bytes.subarray(0, 10), () => setTimeout(() => response.destroy(), 20));
    });
    const source = registry.open('shop/web:1', choice());
    const found = await source.resolve(signal);
    expect(await collect(source.openLayer(found.layers[0] ?? { diffId: '' }, signal))).toEqual(layer?.bytes);
    expect(registry.asked).toEqual([`GET /v2/shop/web/blobs/${layer?.digest}`]);
  });

  test("do not receive the registry's credentials, and are listed in the error if all fail", async () => {
    const auth = Buffer.from('me:secret').toString('base64');
    const dockerConfigs = [JSON.stringify({ auths: { [registry.name]: { auth } } })];
    await expect(resolve('shop/web:1', { ...choice(), dockerConfigs })).rejects.toThrow(
      `not found (404) in ${registry.name}; mirrors: cannot be pulled from ${nobody}: connection refused; not found (404) in ${mirror.name}`,
    );
    expect(mirror.asked.join()).not.toContain('Basic');
    expect(registry.asked.join()).toContain(`Basic ${auth}`);
  });
});

function sample(): object {
  return { mediaType: `${OCI}.config.v1+json`, digest: digestOf(''), size: 1 };
}

function sampleLayer(): object {
  return { ...sample(), mediaType: `${OCI}.layer.v1.tar` };
}
