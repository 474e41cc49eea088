/** How an agent chooses between the registry and its cache when it looks up an image. */
import { expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { engineImageSource, resolveImage } from '../../../src/daemon/agent/images/resolve-image.js';
import { ImageRefusal } from '../../../src/runtime/provision/image-source.js';

const REQUEST = { name: 'registry.test/web:1', roles: [] };
const digest = `sha256:${'a'.repeat(64)}`;

it.each([
  ['web:1', { digest: 'cached' }, 'current'],
  ['web:1', { digest: 'cached', isLocal: true }, 'cached'],
  [`web@${digest}`, { digest: 'cached' }, 'cached'],
  [`web@${digest}`, undefined, 'current'],
])('resolves %s, with %j in the cache, to the %s digest', async (name, cached, expected) => {
  const source = { findCached: () => cached, lookUp: async () => ({ digest: 'current' }) };
  expect(await resolveImage(source, { ...REQUEST, name }, 60_000)).toEqual({
    outcome: 'FOUND',
    digest: expected,
    exposed_ports: [],
  });
});

it.each([
  [new Error('failed'), 'UNAVAILABLE', 'failed'],
  [new ImageRefusal('failed'), 'REFUSED', 'failed'],
  [new MesoError('LAUNCH_FAILED', 'failed', { cause: new ImageRefusal('') }), 'REFUSED', 'failed'],
  [new MesoError('LAUNCH_FAILED', 'failed', { suggestions: ['log in'] }), 'UNAVAILABLE', 'failed. Try: log in'],
])('reports %s as %s, with the cached image if there is one', async (error, outcome, message) => {
  const lookUp = () => Promise.reject(error);
  expect(await resolveImage({ lookUp }, REQUEST, 60_000)).toEqual({ outcome, message });
  const result = await resolveImage({ lookUp, findCached: () => ({ digest }) }, REQUEST, 60_000);
  expect(result).toMatchObject({ outcome, digest, is_cached: true });
});

it.each([
  [true, 80, 81, [80]],
  [true, undefined, 81, [81]],
  [true, undefined, undefined, []],
  [false, 80, 81, []],
])(
  'if ports are wanted (%s), prefers that of Docker Engine (%s) to that of the registry (%s)',
  async (wantsPorts, cached, remote, ports) => {
    const find = (name: string, port: number | undefined) =>
      port && name === `registry.test/web@${digest}` ? { exposedPorts: [{ port }] as never } : undefined;
    const source = engineImageSource(
      { resolveDigest: async () => ({ digest, platforms: [] }), findCached: async ({ name }) => find(name, cached) },
      { lookUp: async ({ name }) => find(name, remote) ?? Promise.reject(new Error('unreachable')) },
    );
    expect(await resolveImage(source, { ...REQUEST, wantsPorts }, 60_000)).toEqual({
      outcome: 'FOUND',
      digest,
      exposed_ports: ports.map((port) => ({ port })),
    });
  },
);
