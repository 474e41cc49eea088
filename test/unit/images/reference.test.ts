/** Parsing of image references, compatible with Mesos. */
import { describe, expect, test } from 'vitest';
import { canonicalName, parseImageReference } from '../../../src/runtime/provision/reference.js';

const SUM = `sha256:${'ab'.repeat(32)}`;

describe('parseImageReference', () => {
  test.each([
    ['busybox', undefined, 'busybox', undefined, undefined],
    ['busybox:latest', undefined, 'busybox', 'latest', undefined],
    ['shop/web:1.9', undefined, 'shop/web', '1.9', undefined],
    ['localhost/web', 'localhost', 'web', undefined, undefined],
    ['localhost:5000', undefined, 'localhost', '5000', undefined],
    ['localhost:5000/a/b', 'localhost:5000', 'a/b', undefined, undefined],
    ['registry.lan/shop/web:1', 'registry.lan', 'shop/web', '1', undefined],
    ['[::1]:5000/web:1', '[::1]:5000', 'web', '1', undefined],
    [`registry.lan/web@${SUM}`, 'registry.lan', 'web', undefined, SUM],
    [`web:1@${SUM}`, undefined, 'web', '1', SUM],
  ])('parses %s', (name, registry, repository, tag, digest) => {
    const reference = parseImageReference(name);
    expect(reference).toEqual({ registry, repository, tag, digest });
    expect(canonicalName(reference)).toBe(name === `web:1@${SUM}` ? `web@${SUM}` : name);
  });

  test.each([
    ['', 'repository'],
    ['a@b@c', 'more than one @'],
    ['web@sha256:12', 'digest'],
    ['../../etc', 'registry'],
    ['a/../b', 'repository'],
    ['a/..', 'repository'],
    ['/a', 'repository'],
    ['a//b', 'repository'],
    ['a/', 'repository'],
    ['web:', 'tag'],
    ['web:a b', 'tag'],
    ['a b', 'repository'],
    ['a?b=c', 'repository'],
    ['host.lan:port/web', 'registry'],
    ['a@b.lan/web', 'digest'],
    ['../web', 'registry'],
  ])('rejects %j', (name, what) => {
    expect(() => parseImageReference(name)).toThrow(what);
  });

  test('rejects a name longer than 512 characters', () => {
    expect(() => parseImageReference('a'.repeat(600))).toThrow('512 characters');
  });
});
