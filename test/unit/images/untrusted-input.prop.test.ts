/** Parsers of untrusted registry input either succeed or throw `ImageFailure`. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ImageFailure } from '../../../src/runtime/provision/image-source.js';
import {
  buildLayerDescriptors,
  chooseManifestForPlatform,
  parseManifestOrIndex,
} from '../../../src/runtime/provision/manifest.js';
import { canonicalName, parseImageReference } from '../../../src/runtime/provision/reference.js';
import { parseChallenges } from '../../../src/runtime/provision/registry/challenge.js';
import { findCredentials } from '../../../src/runtime/provision/registry/docker-config.js';
import { digestOf, OCI } from './fake-registry.js';

/** Returns the result of `read`, or undefined if it throws `ImageFailure`. */
function tryParse<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof ImageFailure) return undefined;
    throw error;
  }
}

const blob = { mediaType: `${OCI}.layer.v1.tar`, digest: digestOf(''), size: 1 };
const manifest = { schemaVersion: 2, config: { ...blob, mediaType: `${OCI}.config.v1+json` }, layers: [blob, blob] };
const index = { schemaVersion: 2, manifests: [{ ...blob, platform: { os: 'linux', architecture: 'amd64' } }] };
const config = { os: 'linux', rootfs: { diff_ids: [blob.digest, blob.digest] } };

/** Generates copies of `value` with one part replaced by arbitrary JSON. */
function mutated(value: unknown): fc.Arbitrary<unknown> {
  if (typeof value !== 'object' || value === null) return fc.oneof(fc.constant(value), fc.jsonValue());
  const places = Object.entries(value).map(([key, part]) =>
    mutated(part).map((other) => (Array.isArray(value) ? value.with(Number(key), other) : { ...value, [key]: other })),
  );
  return fc.oneof(fc.jsonValue(), ...places.map((arbitrary) => ({ arbitrary, weight: 3 })));
}

const bytesOf = (value: unknown) => Buffer.from(JSON.stringify(value));

test('mutated manifests and configurations are rejected or yield valid digests', async () => {
  await fc.assert(
    fc.property(fc.oneof(mutated(manifest), mutated(index)), mutated(config), (written, configured) => {
      const found = tryParse(() => parseManifestOrIndex(bytesOf(written)));
      if (found?.kind === 'index') tryParse(() => chooseManifestForPlatform(found));
      const layers =
        found?.kind === 'manifest' ? tryParse(() => buildLayerDescriptors(found, bytesOf(configured))) : undefined;
      for (const { diffId, digest } of layers ?? [])
        expect([diffId, digest].join()).toMatch(/^(,?sha256:[0-9a-f]{64}){2}$/);
    }),
  );
});

test('image references round-trip through their canonical name', async () => {
  const piece = fc.stringMatching(/^[a-z0-9.:@/_-]{0,12}$/);
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string(),
        fc.array(piece).map((pieces) => pieces.join('')),
      ),
      (name) => {
        const reference = tryParse(() => parseImageReference(name));
        if (reference === undefined) return;
        const { tag, ...others } = reference;
        const again = parseImageReference(canonicalName(reference));
        expect(again).toEqual(others.digest === undefined ? reference : { ...others, tag: undefined });
        expect(canonicalName(reference).split('/')).not.toContain('..');
      },
    ),
  );
});

test('arbitrary challenges and Docker configurations cause no unexpected errors', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.jsonValue(), (header, value) => {
      parseChallenges(header);
      tryParse(() => findCredentials([header], { name: 'registry.lan', repository: 'web' }));
      tryParse(() =>
        findCredentials([JSON.stringify({ auths: value, credHelpers: value })], {
          name: 'registry.lan',
          repository: 'web',
        }),
      );
    }),
  );
});
