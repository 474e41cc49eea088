/** Registry logic that needs no server: endpoints, credentials, challenges and tag suggestions. */
import { describe, expect, test } from 'vitest';
import { parseImageReference } from '../../../src/runtime/provision/reference.js';
import { parseChallenges } from '../../../src/runtime/provision/registry/challenge.js';
import { findCredentials } from '../../../src/runtime/provision/registry/docker-config.js';
import { registryEndpointsOf } from '../../../src/runtime/provision/registry/endpoints.js';
import { findSimilarTags } from '../../../src/runtime/provision/registry/similar-tags.js';

describe('registryEndpointsOf', () => {
  const choice = {
    defaultRegistry: 'https://registry-1.docker.io',
    mirrors: {
      'docker.io': ['https://mirror.lan', 'http://all.lan:80/hub/'],
      'registry.lan:5000': ['http://registry.lan:5000'],
      'https://as.url': ['http://mirror.lan'],
    },
  };
  const textsOf = (name: string, from: Parameters<typeof registryEndpointsOf>[1] = { ...choice, mirrors: {} }) =>
    registryEndpointsOf(parseImageReference(name), from).map(({ origin, repository }) => `${origin} ${repository}`);

  test.each([
    ['alpine', 'https://registry-1.docker.io library/alpine'],
    ['grafana/loki', 'https://registry-1.docker.io grafana/loki'],
    ['docker.io/alpine', 'https://registry-1.docker.io library/alpine'],
    ['registry.lan/web', 'https://registry.lan web'],
    ['registry.lan:5000/web', 'https://registry.lan:5000 web'],
    ['registry.lan:443/web', 'https://registry.lan web'],
    ['registry.lan:80/web', 'http://registry.lan web'],
    ['localhost/web', 'https://localhost web'],
    ['localhost:443/web', 'https://localhost web'],
    ['localhost:5000/web', 'http://localhost:5000 web'],
    ['127.0.0.1:5000/web', 'http://127.0.0.1:5000 web'],
    ['127.0.0.10:5000/web', 'https://127.0.0.10:5000 web'],
    ['notdocker.io/web', 'https://notdocker.io web'],
  ])('resolves %s to %s', (name, place) => {
    expect(textsOf(name)).toEqual([place]);
  });

  test('lists mirrors before the registry', () => {
    expect(textsOf('alpine', choice)).toEqual([
      'https://mirror.lan library/alpine',
      'http://all.lan hub/library/alpine',
      'https://registry-1.docker.io library/alpine',
    ]);
    expect(textsOf('registry.lan:5000/web', choice)).toEqual([
      'http://registry.lan:5000 web',
      'https://registry.lan:5000 web',
    ]);
    expect(textsOf('as.url:443/web', choice)).toEqual(['http://mirror.lan web', 'https://as.url web']);
  });

  test('adds no library/ prefix for a custom default registry, and rejects an invalid one', () => {
    expect(textsOf('alpine', { defaultRegistry: 'http://registry.lan:5000' })).toEqual([
      'http://registry.lan:5000 alpine',
    ]);
    expect(() => textsOf('alpine', { defaultRegistry: 'ftp://x' })).toThrow('invalid registry address');
  });
});

test('a plain HTTP registry has a different name from the HTTPS one on the same host', () => {
  const nameOf = (name: string) =>
    registryEndpointsOf(parseImageReference(name), { defaultRegistry: 'http://hub.lan' }).map((place) => place.name);
  expect(['web', 'a.lan/web', 'a.lan:443/web', 'a.lan:80/web', 'docker.io:80/web'].flatMap(nameOf)).toEqual([
    'hub.lan:80',
    'a.lan',
    'a.lan',
    'a.lan:80',
    'docker.io:80',
  ]);
});

describe('findCredentials', () => {
  const pair = (text: string) => Buffer.from(text).toString('base64');
  const placeOf = (name: string, repository = 'web') => ({ name, repository });
  const config = JSON.stringify({
    auths: {
      'https://index.docker.io/v1/': { auth: pair('hub:pw:1') },
      'registry.lan:5000': { username: 'a', password: 'b' },
      'safe.lan:443': { username: 'a', password: 'tls' },
      'http://open.lan': { username: 'a', password: 'open' },
      'token.lan': { identitytoken: 'id', auth: pair('<token>:') },
      'ready.lan': { registrytoken: 'reg' },
      'empty.lan': {},
      'https://empty.lan/v1/': {},
    },
    credsStore: 'desktop',
    credHelpers: { 'cloud.lan': 'cloud' },
  });

  test.each([
    ['registry-1.docker.io', { basic: 'hub:pw:1' }],
    ['registry.lan:5000', { basic: 'a:b' }],
    ['registry.lan', undefined],
    ['safe.lan', { basic: 'a:tls' }],
    ['safe.lan:80', undefined],
    ['open.lan:80', { basic: 'a:open' }],
    ['open.lan', undefined],
    ['docker.io:80', undefined],
    ['token.lan', { basic: '<token>:', identityToken: 'id' }],
    ['ready.lan', { registryToken: 'reg' }],
    ['empty.lan', { helper: 'desktop' }],
    ['cloud.lan', { helper: 'cloud' }],
    ['evil-docker.io', undefined],
    ['docker.io.evil.lan', undefined],
  ])('returns only the entry that matches %s', (registry, credentials) => {
    expect(findCredentials([config], placeOf(registry))).toEqual(credentials);
  });

  test('prefers the longest matching repository prefix, as podman does', () => {
    const auths = {
      'quay.lan': { auth: pair('all:1') },
      'quay.lan/shop': { auth: pair('shop:1') },
      'quay.lan/shop/web': { auth: pair('web:1') },
      'only.lan/shop': { auth: pair('shop:2') },
      'old.lan/v1/': { auth: pair('old:1') },
    };
    const find = (name: string, repository: string) =>
      findCredentials([JSON.stringify({ auths })], placeOf(name, repository))?.basic;
    expect(['shop/web', 'shop/db', 'shopping/x'].map((repository) => find('quay.lan', repository))).toEqual([
      'web:1',
      'shop:1',
      'all:1',
    ]);
    expect([find('only.lan', 'shop/web'), find('only.lan', 'web'), find('old.lan', 'web')]).toEqual([
      'shop:2',
      undefined,
      'old:1',
    ]);
    expect(findCredentials(['{"auths": null}'], placeOf('quay.lan'))).toBe(undefined);
  });

  test.each([
    ['registry.lan', 'https://registry.lan', 'registry.lan'],
    ['registry-1.docker.io', 'docker.io', 'https://index.docker.io/v1/'],
  ])('prefers the key that docker login writes for %s', (name, other, exact) => {
    const auths = { [other]: { auth: pair('a:old') }, [exact]: { auth: pair('a:new') } };
    expect(findCredentials([JSON.stringify({ auths })], placeOf(name))).toEqual({ basic: 'a:new' });
  });

  test('reads the legacy format, and uses the first configuration with credentials', () => {
    const old = JSON.stringify({ 'https://registry.lan/v2/': { auth: pair('old:1'), email: 'a@b' } });
    expect(findCredentials([old, config], placeOf('registry.lan'))).toEqual({ basic: 'old:1' });
    expect(findCredentials([old, config], placeOf('registry.lan:5000'))).toEqual({ basic: 'a:b' });
    const later = JSON.stringify({ auths: { 'empty.lan': { auth: pair('c:d') } } });
    expect(findCredentials([config, later], placeOf('empty.lan'))).toEqual({ basic: 'c:d' });
  });

  test.each(['secret', '"secret"', '[]', 'null', '{"auths":["secret"]}'])(
    'rejects the configuration %j without quoting it',
    (text) => {
      expect(() => findCredentials([text], placeOf('registry.lan'))).toThrow(
        /^cannot be pulled: .* not a valid Docker configuration$/,
      );
    },
  );
});

test('parseChallenges handles quoting, several schemes and malformed headers', () => {
  expect(parseChallenges('Bearer realm="https://a/t?x=1",service="s, \\"1\\"",scope="repository:a/b:pull"')).toEqual([
    { scheme: 'bearer', parameters: { realm: 'https://a/t?x=1', service: 's, "1"', scope: 'repository:a/b:pull' } },
  ]);
  expect(parseChallenges('Basic realm="x", BEARER Realm = y ,service=z').map(({ scheme }) => scheme)).toEqual([
    'basic',
    'bearer',
  ]);
  expect(parseChallenges('')).toEqual([]);
  expect(parseChallenges('=,="').length).toBe(0);
});

test.each([
  ['1.9', ['1.10', '1.8.2', '1.8.1']],
  ['latest', ['1.10', '1.8.2', '1.8.1']],
  ['0.1', ['1.8.2', '1.8.1', '1.7']],
  ['1.8', ['1.8.2', '1.8.1', '1.7']],
])('the tags suggested for %s are %j', (missing, near) => {
  expect(findSimilarTags(missing, ['1.7', '1.10', '1.8.1', '1.8.2'])).toEqual(near);
});
